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

// BenchmarkCommit gives the processor time of a record of 300 bytes, over all members and their readers.
func BenchmarkCommit(b *testing.B) {
	for _, c := range [][2]int{{1, 1}, {1, 8}, {3, 1}, {3, 8}, {3, 32}} {
		b.Run(fmt.Sprintf("members=%d/proposers=%d", c[0], c[1]), func(b *testing.B) {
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
			b.ReportMetric(float64((processorTime()-before).Microseconds())/float64(b.N), "cpu-µs/op")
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
