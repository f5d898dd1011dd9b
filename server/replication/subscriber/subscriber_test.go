package subscriber

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/internal/clock"
	"datapunk/internal/testsize"
	"datapunk/kv"
	"datapunk/server/replication/decode"
)

// idle is a catalog without databases that counts how often it is asked.
type idle struct {
	catalog.Store
	asked atomic.Int64
}

func (c *idle) Version() uint64 { c.asked.Add(1); return 1 }

func (c *idle) Databases(func(*desc.Database, *store.Summary) bool) []*desc.Database { return nil }

func (c *idle) Await(ctx context.Context, _ uint64) error {
	<-ctx.Done()
	return ctx.Err()
}

// TestIdle: without a subscription nothing wakes while the catalog stays as it is.
func TestIdle(t *testing.T) {
	testsize.Slow(t)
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

// still is a node with the usual settings and no commits.
type still struct{ kv.Stream }

func (still) Ends() (written, durable kv.Position) { return 0, 0 }

func (still) Setting(name string) string {
	return map[string]string{"wal_receiver_timeout": "60000", "wal_receiver_status_interval": "10"}[name]
}

// quiet is a publisher that speaks only when it is asked to.
type quiet struct {
	net.Conn
	round *round
}

func (q quiet) Write(m []byte) (int, error) {
	if m[len(m)-1] != 0 {
		q.round.waiting.Store(decode.Micros(time.Now()))
	}
	return len(m), nil
}

// TestQuietPublisher: one that has nothing to send is asked for an answer before it is given up.
func TestQuietPublisher(t *testing.T) {
	testsize.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		q := quiet{round: &round{}}
		q.round.worker = &worker{Workers: New(Node{Catalog: &idle{}, Stream: still{}, Clock: clock.Wall{}, Settings: still{}})}
		q.round.version.Store(1)
		time.Sleep(time.Second) // the clock begins at 2000, which is 0
		q.round.waiting.Store(decode.Micros(time.Now()))
		ctx, stop := context.WithTimeout(t.Context(), 5*time.Minute)
		defer stop()
		if err := q.round.confirm(ctx, &feed{conn: q}); err != nil {
			t.Error(err)
		}
	})
}
