package governor

import (
	"context"
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"datapunk/internal/budget"
	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
	"datapunk/internal/testsize"
	"datapunk/internal/wait"
	"datapunk/types"
)

const simulatedCores = 4

// simulation is a node on synctest's fake clock, whose processors are a semaphore.
type simulation struct {
	*Governor
	ctx        context.Context
	processors chan struct{}
	used       atomic.Int64
}

func role(oid types.OID) Scope { return Scope{Kind: OfRole, Role: oid} }

func simulate(t *testing.T, limits map[Scope]Limits, test func(*testing.T, *simulation)) {
	synctest.Test(t, func(t *testing.T) {
		s := &simulation{ctx: t.Context(), processors: make(chan struct{}, simulatedCores)}
		s.Governor = New(Options{Clock: clock.Wall{}, Memory: budget.New(0), Cores: func() int64 { return simulatedCores },
			ProcessCPU: func() time.Duration { return time.Duration(s.used.Load()) }})
		s.state.Store(0)
		s.set(limits)
		go s.Run(s.ctx)
		test(t, s)
	})
}

func (s *simulation) set(limits map[Scope]Limits) {
	p := newPolicy()
	p.configured, p.roles, p.databases[1] = true, map[types.OID]string{1: "a", 2: "b"}, "d"
	for scope, l := range limits {
		l.MaxStorage = -1
		p.add(scope, l)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.install(p)
}

type cancellable struct {
	context.Context
	cancel context.CancelCauseFunc
}

func (c cancellable) Cancel(cause error) { c.cancel(cause) }

// statement runs work in a new session of a role.
func (s *simulation) statement(ctx context.Context, role types.OID, work func(*Task)) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	task := s.NewTask(new(wait.Tracker))
	defer task.Close()
	task.Begin(cancellable{ctx, cancel}, Identity{role, role, 1}, false)
	defer task.End()
	if err := task.Admit(Statement{}); err != nil {
		return err
	}
	work(task)
	return task.Finish()
}

// clients repeats a statement in n sessions for a while.
func (s *simulation) clients(n int, role types.OID, d time.Duration, work func(*Task)) {
	ctx, cancel := context.WithTimeout(s.ctx, d)
	defer cancel()
	var all sync.WaitGroup
	for range n {
		all.Go(func() {
			for ctx.Err() == nil && s.statement(ctx, role, work) == nil {
			}
		})
	}
	all.Wait()
}

// compute uses a processor until the statement ends, and counts the milliseconds.
func (s *simulation) compute(task *Task, ms *atomic.Int64) {
	for task.ctx.Err() == nil {
		s.processors <- struct{}{}
		time.Sleep(time.Millisecond)
		<-s.processors
		s.used.Add(int64(time.Millisecond))
		ms.Add(1)
		task.Pace(task.ctx)
	}
}

func wantNear(t *testing.T, what string, got, want, tolerance float64) {
	t.Helper()
	if math.Abs(got-want) > tolerance*want {
		t.Errorf("%s: got %.2f, want %.2f", what, got, want)
	}
}

func TestRates(t *testing.T) {
	testsize.Slow(t)
	simulate(t, map[Scope]Limits{role(1): {MaxQPS: 50, QueueTimeout: time.Second}, role(2): {MaxIngestBytes: 1e6, QueueTimeout: 1}}, func(t *testing.T, s *simulation) {
		var statements, bytes atomic.Int64
		s.clients(8, 1, 10*time.Second, func(*Task) { statements.Add(1) })
		wantNear(t, "statements", float64(statements.Load()), 500, 0.02)
		s.clients(8, 2, 10*time.Second, func(task *Task) { task.unpaidBytes.Add(5000); bytes.Add(5000) })
		wantNear(t, "bytes", float64(bytes.Load()), 1e7, 0.02)
	})
}

func TestCPUShares(t *testing.T) {
	testsize.Slow(t)
	for name, c := range map[string]struct {
		shares, clients [2]int
		want            [2]float64 // processors
	}{
		"alone":             {[2]int{20, 0}, [2]int{8, 0}, [2]float64{4, 0}},
		"beside full load":  {[2]int{20, 0}, [2]int{8, 4}, [2]float64{0.8, 3.2}},
		"beside light load": {[2]int{20, 0}, [2]int{8, 1}, [2]float64{4 - headroom, 1}},
		"in proportion":     {[2]int{10, 30}, [2]int{8, 8}, [2]float64{1, 3}},
	} {
		simulate(t, map[Scope]Limits{role(1): {CPUShare: int64(c.shares[0])}, role(2): {CPUShare: int64(c.shares[1])}}, func(t *testing.T, s *simulation) {
			var ms [2]atomic.Int64
			var all sync.WaitGroup
			for i := range ms {
				all.Go(func() {
					s.clients(c.clients[i], types.OID(i+1), 4*time.Second, func(task *Task) { s.compute(task, &ms[i]) })
				})
			}
			all.Wait()
			for i := range ms {
				wantNear(t, name, float64(ms[i].Load())/4000, c.want[i], 0.15)
			}
			var accounted time.Duration
			s.tick()
			for _, u := range s.Usage() {
				accounted += u.CPU
			}
			wantNear(t, name+", accounted", float64(accounted), float64(s.used.Load()), 0.02)
		})
	}
}

// TestCPUShareOnBusyMachine gives half of the processors to another process. The starved client's small usage must not pass for a small demand.
func TestCPUShareOnBusyMachine(t *testing.T) {
	testsize.Slow(t)
	simulate(t, map[Scope]Limits{role(1): {CPUShare: 10}}, func(t *testing.T, s *simulation) {
		for range simulatedCores / 2 {
			s.processors <- struct{}{}
		}
		var heavy, light atomic.Int64
		var all sync.WaitGroup
		all.Go(func() { s.clients(16, 1, 5*time.Second, func(task *Task) { s.compute(task, &heavy) }) })
		s.clients(1, 2, 5*time.Second, func(task *Task) { s.compute(task, &light) })
		all.Wait()
		wantNear(t, "milliseconds", float64(light.Load()), 5000, 0.25)
	})
}

func TestQueue(t *testing.T) {
	testsize.Slow(t)
	simulate(t, map[Scope]Limits{role(1): {MaxConcurrency: 1, MaxQueued: 3, QueueTimeout: 2500 * time.Millisecond}}, func(t *testing.T, s *simulation) {
		var all sync.WaitGroup
		start := time.Now()
		for i, wantEnd := range []float64{1, 2, 3, 2.5, 0} { // the fourth times out, and the fifth finds the queue full
			all.Go(func() {
				err := s.statement(s.ctx, 1, func(*Task) { time.Sleep(time.Second) })
				if end := time.Since(start).Seconds(); end != wantEnd || pgerr.Is(err, pgerr.ConfigurationLimitExceeded) != (i >= 3) {
					t.Errorf("statement %d ended after %v s with %v", i, end, err)
				}
			})
			synctest.Wait()
		}
		all.Wait()
	})
}

// TestSlotsUnderRandomWaits checks that lock waits, cancels and timeouts neither leak a slot nor exceed the limit beyond a yield point.
func TestSlotsUnderRandomWaits(t *testing.T) {
	testsize.Slow(t)
	limit := Limits{MaxConcurrency: 3, MaxQueued: 20, QueueTimeout: time.Hour}
	simulate(t, map[Scope]Limits{role(1): limit, {Kind: OfDatabase, Database: 1}: limit, {Kind: OfNode}: limit}, func(t *testing.T, s *simulation) {
		var all sync.WaitGroup
		var working atomic.Int64
		for seed := range uint64(500) {
			random := rand.New(rand.NewPCG(seed, 0))
			upTo := func(ms int) time.Duration { return time.Duration(1+random.IntN(ms)) * time.Millisecond }
			all.Go(func() {
				time.Sleep(upTo(1000))
				ctx, cancel := context.WithTimeout(s.ctx, upTo(100))
				defer cancel()
				_ = s.statement(ctx, types.OID(1+seed%2), func(task *Task) {
					waiting := task.waits.Begin(wait.Event(random.IntN(int(wait.NumEvents))))
					time.Sleep(upTo(10))
					waiting.End()
					time.Sleep(quantum)
					if task.Pace(ctx); ctx.Err() == nil {
						if n := working.Add(1); n > limit.MaxConcurrency {
							t.Errorf("%d statements work at once", n)
						}
						time.Sleep(upTo(10))
						working.Add(-1)
					}
				})
			})
		}
		all.Wait()
		for _, q := range s.Quotas(Identity{}) {
			if q.Active != 0 || q.Queued != 0 {
				t.Errorf("%s is left with %d active and %d queued", q.Name, q.Active, q.Queued)
			}
		}
	})
}

// TestLateAdmission checks that neither a lock wait nor a message without admission evades a concurrency limit.
func TestLateAdmission(t *testing.T) {
	testsize.Slow(t)
	for _, admitted := range []bool{false, true} {
		simulate(t, map[Scope]Limits{role(1): {MaxConcurrency: 1}}, func(t *testing.T, s *simulation) {
			var all sync.WaitGroup
			var ms, refused atomic.Int64
			deadline, stop := context.WithTimeout(s.ctx, 3*time.Second)
			defer stop()
			for range 3 {
				all.Go(func() {
					ctx, cancel := context.WithCancelCause(deadline)
					task := s.NewTask(new(wait.Tracker))
					task.Begin(cancellable{ctx, cancel}, Identity{1, 1, 1}, false)
					defer task.End()
					if admitted && task.Admit(Statement{}) == nil {
						waiting := task.waits.Begin(wait.AdvisoryLock)
						time.Sleep(time.Millisecond)
						waiting.End()
					}
					if s.compute(task, &ms); pgerr.Is(context.Cause(ctx), pgerr.ConfigurationLimitExceeded) {
						refused.Add(1)
					}
				})
				synctest.Wait()
			}
			all.Wait()
			wantNear(t, "milliseconds", float64(ms.Load()), 3000, 0.1)
			wantNear(t, "refused", float64(refused.Load()), 2, 0)
			wantNear(t, "active", float64(s.Quotas(Identity{})[0].Active), 0, 0)
		})
	}
}

func TestRunawayWithStalledClient(t *testing.T) {
	testsize.Slow(t)
	simulate(t, map[Scope]Limits{role(1): {MaxConcurrency: 1, Runaway: time.Second}}, func(t *testing.T, s *simulation) {
		_ = s.statement(s.ctx, 1, func(task *Task) {
			defer task.waits.Begin(wait.ClientWrite).End()
			time.Sleep(2 * time.Second)
			if err := s.statement(s.ctx, 1, func(*Task) {}); err != nil {
				t.Error(err)
			}
		})
		wantNear(t, "active", float64(s.Quotas(Identity{})[0].Active), 0, 0)
	})
}

func TestJobsWait(t *testing.T) {
	testsize.Slow(t)
	simulate(t, map[Scope]Limits{role(1): {MaxQPS: 1}}, func(t *testing.T, s *simulation) {
		_ = s.statement(s.ctx, 1, func(task *Task) {
			if client, job := task.Admit(Statement{}), task.Admit(Statement{Job: true}); client == nil || job != nil {
				t.Errorf("the client got %v, and the job %v", client, job)
			}
		})
	})
}

func TestCooldown(t *testing.T) {
	testsize.Slow(t)
	limits := map[Scope]Limits{role(1): {Runaway: time.Second, RunawayAction: "cooldown"}, {Kind: OfBackground}: {CPUShare: 5}}
	simulate(t, limits, func(t *testing.T, s *simulation) {
		var own, others atomic.Int64
		var all sync.WaitGroup
		all.Go(func() { s.clients(3, 2, 3*time.Second, func(task *Task) { s.compute(task, &others) }) })
		s.clients(1, 1, 3*time.Second, func(task *Task) { s.compute(task, &own) })
		all.Wait()
		wantNear(t, "milliseconds", float64(own.Load()), 1000+2000*0.05*simulatedCores, 0.1)
	})
}

func TestOverlappingMemoryLimits(t *testing.T) {
	testsize.Slow(t)
	simulate(t, map[Scope]Limits{role(1): {MaxMemory: 60}, {Kind: OfDatabase, Database: 1}: {MaxMemory: 100}}, func(t *testing.T, s *simulation) {
		_ = s.statement(s.ctx, 1, func(first *Task) {
			_ = s.statement(s.ctx, 2, func(second *Task) {
				a, b := first.Memory(), second.Memory()
				if a.Reserve(61) == nil || a.Reserve(60) != nil || b.Reserve(41) == nil || b.Reserve(40) != nil || s.Memory.Used() != 100 {
					t.Error("the limits do not both apply")
				}
			})
		})
		for _, q := range s.Quotas(Identity{}) {
			wantNear(t, q.Name, float64(q.Memory), 0, 0)
		}
	})
}
