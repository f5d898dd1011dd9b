package session

import (
	"context"
	"runtime/metrics"

	"datapunk/types/datetime"
)

// Go gives a goroutine that never waits as much of a processor as it takes, while transactions queue for the others. So a long scan
// looks now and then whether they do, and rests for a multiple of the time that it has worked. It always goes on afterwards.
const (
	// headStart is how long a scan works before it first looks, and stint how long between two looks. Both are in µs.
	headStart, stint = 10_000, 1000
	// restFactor is that multiple. mostRest bounds a rest: the scan may have waited for its client, and not worked.
	restFactor, mostRest = 3, 20_000
)

// GiveWay is op.Session's.
func (o operators) GiveWay(ctx context.Context, since datetime.Timestamp) datetime.Timestamp {
	e := o.s.engine
	return giveWay(since, e.Now, func() bool { return e.writers.busy(e.Now) && crowded(e.Cores) },
		func(micros int64) { _ = e.sleep(ctx, micros) }) // the scan finds out itself that its statement is to stop
}

// giveWay rests if a stint is over and the processors are wanted. It tells when the present stint began.
func giveWay(since datetime.Timestamp, now func() datetime.Timestamp, wanted func() bool, rest func(micros int64)) datetime.Timestamp {
	if since == 0 {
		return now() + headStart
	}
	worked := int64(now() - since)
	if worked < stint {
		return since
	}
	if wanted() {
		rest(min(restFactor*worked, mostRest))
	}
	return now()
}

// crowded tells whether no core is free. A node has more of Go's processors than cores, so a goroutine that Go calls running may well
// wait in the kernel's queue. The caller is one of those that run.
func crowded(cores int) bool {
	samples := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}, {Name: "/sched/goroutines/running:goroutines"}}
	metrics.Read(samples)
	return samples[0].Value.Uint64() > 0 || samples[1].Value.Uint64() >= uint64(max(cores, 2))
}
