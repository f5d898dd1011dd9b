package maintenance

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"datapunk/internal/clock"
	"datapunk/internal/testsize"
)

// TestAwaitIdle: the work after a load waits for the statements that follow it, but not beyond the next round.
func TestAwaitIdle(t *testing.T) {
	testsize.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		check := func(ctx context.Context, busyFor, want time.Duration) {
			t.Helper()
			start := time.Now()
			awaitIdle(ctx, clock.Wall{}, time.Second, start.Add(10*time.Second), func() bool { return time.Since(start) < busyFor })
			if waited := time.Since(start); waited != want {
				t.Errorf("waited %v in virtual time, want %v", waited, want)
			}
		}
		check(t.Context(), 3*time.Second, 3*time.Second)
		check(t.Context(), time.Hour, 10*time.Second)
		stopped, stop := context.WithCancel(t.Context())
		stop()
		check(stopped, time.Hour, 0)
	})
}
