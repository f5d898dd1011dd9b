package consensus

import (
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

func processorTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// BenchmarkCommit gives the processor time of a record of 300 bytes, over all members and their readers. Proposers work
// for so many microseconds before each record, which is not counted.
func BenchmarkCommit(b *testing.B) {
	for _, c := range [][3]int{{1, 1}, {1, 8}, {1, 8, 100}, {3, 1}, {3, 2, 100}, {3, 8}, {3, 8, 100}, {3, 32}, {3, 32, 100}} {
		b.Run(fmt.Sprintf("members=%d/proposers=%d/work=%d", c[0], c[1], c[2]), func(b *testing.B) {
			r := newRig(b, c[0], time.Second)
			leader, tenure := r.leader()
			record, first := make([]byte, 300), leader.Status().Last
			var commits sync.Mutex
			var all sync.WaitGroup
			var done atomic.Int64
			b.ReportAllocs()
			b.ResetTimer()
			before := processorTime()
			for range c[1] {
				all.Go(func() {
					for done.Add(1) <= int64(b.N) {
						for start := time.Now(); time.Since(start) < time.Duration(c[2])*time.Microsecond; {
						}
						commits.Lock()
						ticket := tenure.Propose(record[:20], record[20:])
						commits.Unlock()
						if err := tenure.Await(b.Context(), ticket, Committed); err != nil {
							b.Error(err)
							return
						}
					}
				})
			}
			all.Wait()
			b.StopTimer()
			b.ReportMetric(float64((processorTime()-before).Microseconds())/float64(b.N)-float64(c[2]), "cpu-µs/op")
			b.ReportMetric(float64(b.N)/float64(leader.Status().Last-first), "records/entry")
		})
	}
}

// BenchmarkIdle gives the processor time that three members take in a second without records.
func BenchmarkIdle(b *testing.B) {
	newRig(b, 3, time.Second)
	time.Sleep(2 * time.Second)
	before := processorTime()
	for b.Loop() {
		time.Sleep(time.Second)
	}
	b.ReportMetric(float64((processorTime()-before).Microseconds())/float64(b.N), "cpu-µs/s")
}
