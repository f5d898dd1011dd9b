package parallel

import (
	"runtime/metrics"
	"sync/atomic"

	"datapunk/types/datetime"
)

// WriteLoad detects a high rate of write transactions, under which a query uses only half of the processors.
type WriteLoad struct {
	commits      atomic.Int64
	last, before atomic.Int64 // when the last two rounds of them ended
}

// busy is two rounds of so many commits within so many µs.
const roundCommits, busyWithin = 64, 500_000

// Committed counts a write transaction.
func (w *WriteLoad) Committed(now func() datetime.Timestamp) {
	if w.commits.Add(1)%roundCommits == 0 {
		w.before.Store(w.last.Swap(int64(now())))
	}
}

// Busy reports whether the commit rate is high.
func (w *WriteLoad) Busy(now func() datetime.Timestamp) bool {
	return int64(now())-w.before.Load() < busyWithin
}

// Go returns a goroutine that never waits as much of a processor as it takes, while transactions queue for the others. So a long
// scan looks now and then whether they do, and pauses for a multiple of the time that it has worked. It always goes on afterwards.
const (
	// A scan first checks after headStart, and then after each quantum. Both are in µs.
	headStart, quantum = 10_000, 1000
	// pauseFactor is the ratio of pause to work. maxPause bounds it, since the scan may have been waiting for its client.
	pauseFactor, maxPause = 3, 20_000
)

// Throttle pauses if a quantum has passed and the processors are wanted. It returns the start of the current quantum.
func Throttle(since datetime.Timestamp, now func() datetime.Timestamp, wanted func() bool, rest func(micros int64)) datetime.Timestamp {
	if since == 0 {
		return now() + headStart
	}
	worked := int64(now() - since)
	if worked < quantum {
		return since
	}
	if wanted() {
		rest(min(pauseFactor*worked, maxPause))
	}
	return now()
}

// Saturated reports whether no core is free. A node has more of Go's processors than cores, so a goroutine that Go calls running may
// well wait in the kernel's queue. The caller is one of those that run.
func Saturated(cores int) bool {
	samples := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}, {Name: "/sched/goroutines/running:goroutines"}}
	metrics.Read(samples)
	return samples[0].Value.Uint64() > 0 || samples[1].Value.Uint64() >= uint64(max(cores, 2))
}
