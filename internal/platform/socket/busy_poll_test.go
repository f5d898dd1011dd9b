package socket

import (
	"sync/atomic"
	"testing"
	"time"

	"datapunk/internal/clock"
)

func TestBusyPoll(t *testing.T) {
	now, active := clock.NewManual(time.Unix(0, 0)), new(atomic.Pointer[busyPoller])
	// converse lets each connection wait for 10,000 messages in turn. It returns how many polling found, and the time spent on that.
	converse := func(thinkTime time.Duration, connections ...*busyPoller) (found int, spent time.Duration) {
		start := now.Now()
		for range 10_000 {
			for _, p := range connections {
				arrival := now.Now().Add(thinkTime)
				if p.poll(func() bool { now.Advance(5 * time.Microsecond); return !now.Now().Before(arrival) }) {
					found++
				}
			}
		}
		return found, now.Now().Sub(start)
	}
	a, b := &busyPoller{clock: now, active: active}, &busyPoller{clock: now, active: active}
	if _, spent := converse(time.Millisecond, a); spent > 10_000*time.Microsecond/2 {
		t.Errorf("polling a slow peer took %v", spent)
	}
	if found, _ := converse(20*time.Microsecond, a); found < 9_500 {
		t.Errorf("polling found only %d messages of a fast peer", found)
	}
	if found, _ := converse(20*time.Microsecond, a, b); found > 2*sampleEvery {
		t.Errorf("polling found %d messages although two connections were active", found)
	}
}
