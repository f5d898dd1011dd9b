package ranked

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"datapunk/kv"
)

func TestBacklog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, xid := NewBacklog(), kv.XID(0)
		commit := func(ctx context.Context, storage uint32, entries, limit int, want time.Duration) {
			t.Helper()
			xid++
			b.Add(Writes{xid, storage, limit, entries})
			begun := time.Now()
			if b.Throttle(ctx, xid); time.Since(begun) != want {
				t.Errorf("waited %v, want %v", time.Since(begun), want)
			}
		}
		cancelled, cancel := context.WithCancel(t.Context())
		cancel()
		commit(t.Context(), 1, 100, 100, 0)
		commit(t.Context(), 2, 100, 100, 0)
		commit(t.Context(), 1, 2, 100, 2*waitPerEntry) // no merger runs
		commit(t.Context(), 1, 5000, 0, 0)
		commit(cancelled, 1, 5000, 100, 0)
		none := func(uint32) bool { return false }
		go func() {
			for b.Await(t.Context(), time.Hour) {
				b.BeginPasses(none)
				time.Sleep(time.Second)
				b.EndPasses(none)
			}
		}()
		synctest.Wait()
		commit(t.Context(), 1, 5000, 100, 2*time.Second) // the running pass may have missed them
		if synctest.Wait(); b.Throttling() {
			t.Error("still throttling after the merge")
		}
	})
}
