package subscriber

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"datapunk/catalog"
	"datapunk/internal/clock"
	"datapunk/types"
)

// idle is a catalog without databases that counts how often it is asked.
type idle struct {
	catalog.Store
	asked atomic.Int64
}

func (c *idle) Version() uint64 { c.asked.Add(1); return 1 }

func (c *idle) Latest(types.OID) (catalog.Snapshot, error) { return nil, errAgain }

func (c *idle) Await(ctx context.Context, _ uint64) error {
	<-ctx.Done()
	return ctx.Err()
}

// TestIdle: without a subscription nothing wakes while the catalog stays as it is.
func TestIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &idle{}
		ctx, stop := context.WithTimeout(t.Context(), time.Minute)
		defer stop()
		New(Node{Catalog: c, Clock: clock.Wall{}}).Run(ctx)
		if n := c.asked.Load(); n != 1 {
			t.Errorf("the catalog was asked %d times", n)
		}
	})
}
