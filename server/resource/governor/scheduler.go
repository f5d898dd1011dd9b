package governor

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"
)

const (
	tickInterval = 50 * time.Millisecond
	// messageCost stands for the work that no pacer sees: the protocol, the kernel and the commit.
	messageCost = 50 * time.Microsecond
	// headroom multiplies the demand of unthrottled work, so that it can grow from tick to tick.
	headroom = 1.5
	// idleDemand is the part of a processor below which an account counts as idle.
	idleDemand = 0.002
	// negligibleDemand is the part of a processor that others may use while a pool still counts as alone.
	negligibleDemand = 0.01
	// congested is the efficiency below which the process has all the CPU time that it can get. Above it, the scheduler probes for more,
	// by probeStep of the processors at each tick.
	congested, probeStep = 0.8, 0.01
	// commitDemand is the processors kept free for an account that always has a commit in progress. A starved writer uses little CPU time,
	// and mostly waits for the goroutines that write the log.
	commitDemand = 0.5
	// decay is the part of a demand that is remembered for another tick. A rise counts at once.
	decay    = 0.8
	permille = 1000
)

// scheduler is the state of rebalance.
type scheduler struct {
	at, cpu time.Duration // the time and the process's CPU time at the last tick
	// unavailable is the processors that the process does not get, for example because others run on the machine.
	unavailable float64
	// overhead is the processors in use outside statements, smoothed: for commits, compaction and garbage collection.
	overhead float64
	// efficiency is the part of running time, in thousandths, that goroutines have lately spent on a processor. Go has no CPU clock for
	// a goroutine, so its elapsed time is scaled by this.
	efficiency atomic.Int64
}

// rebalance sets the rates of the CPU buckets. A pool is backlogged if it wants its share or more. Backlogged pools divide what all other
// work leaves over in proportion to their shares, and none gets less than its share. The caller holds mu.
func (g *Governor) rebalance(now time.Duration) {
	cores := float64(max(g.Cores(), 1))
	busy, demands := g.sampleDemand(now, cores), map[*pool]float64{}
	for _, a := range busy {
		for _, p := range a.binding.cpu {
			demands[p] += a.demand
		}
	}
	backlogged := map[*pool]bool{}
	for p, demand := range demands {
		backlogged[p] = p.share() > 0 && (p.throttled.Swap(false) || demand >= p.share()*cores)
	}
	spare, total, weights, weighed := cores-g.scheduler.unavailable-headroom*g.scheduler.overhead, 0.0, 0.0, map[*pool]bool{}
	for _, a := range busy {
		total += a.demand
		if p := bottleneck(a.binding.cpu, backlogged); p == nil {
			spare -= headroom * a.demand
		} else if !weighed[p] {
			weights, weighed[p] = weights+p.share(), true
		}
	}
	for _, p := range g.pools {
		share, rate := p.share(), 0.0
		if alone := total-demands[p] < negligibleDemand && (weights == 0 || backlogged[p] && len(weighed) == 1); share > 0 && share < 1 && !alone {
			rate = max(share*cores, spare*share/max(weights, share))
		}
		p.cpu.setRate(rate, cpuBurst.Seconds()*max(rate, 1), now)
	}
}

func (p *pool) share() float64 { return float64(p.limits.Load().CPUShare) / 100 }

// bottleneck returns the backlogged pool with the smallest share, or nil.
func bottleneck(pools []*pool, backlogged map[*pool]bool) *pool {
	if pools = slices.DeleteFunc(slices.Clone(pools), func(p *pool) bool { return !backlogged[p] }); len(pools) == 0 {
		return nil
	}
	return slices.MinFunc(pools, func(a, b *pool) int { return cmp.Compare(a.share(), b.share()) })
}

// sampleDemand apportions the process's CPU time since the last tick by running time, and returns the accounts that are not idle.
func (g *Governor) sampleDemand(now time.Duration, cores float64) (busy []*account) {
	s, cpu := &g.scheduler, g.ProcessCPU()
	elapsed, used := float64(max(now-s.at, time.Millisecond)), float64(cpu-s.cpu)
	s.at, s.cpu = now, cpu
	running := 0.0
	for _, a := range g.accounts {
		running += float64(a.running.Load() - a.ran)
	}
	s.overhead = decay*s.overhead + (1-decay)*max(used-running, 0)/elapsed
	efficiency := min((used+1)/(running+1), 1)
	if s.unavailable = max(s.unavailable-probeStep*cores, 0); efficiency < congested {
		s.unavailable = max(cores-used/elapsed, 0)
	}
	s.efficiency.Store(max(int64(efficiency*permille), 1))
	for _, a := range g.accounts {
		ran := a.running.Load() - a.ran
		own := time.Duration(float64(ran) * efficiency)
		a.ran, a.cpu = a.ran+ran, a.cpu+own
		demand := float64(own+time.Duration(a.messages.Swap(0))*messageCost) / elapsed
		demand += commitDemand * min(float64(a.committing.Swap(0))/elapsed, 1)
		if a.demand = max(demand, decay*a.demand); a.demand < idleDemand && demand == 0 {
			a.demand = 0
			continue
		}
		if busy = append(busy, a); a.binding.low {
			g.lastRequest.Store(int64(now))
		}
	}
	return busy
}
