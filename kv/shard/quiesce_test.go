package shard

import (
	"context"
	"errors"
	"testing"
	"time"

	"datapunk/kv"
)

func TestOnlyQuiesceIgnoresLostLeases(t *testing.T) {
	c := newCluster(t)
	g := c.DB.grantor.Load()
	g.mu.Lock()
	g.quiet = c.DB.node.now().Add(time.Hour)
	g.mu.Unlock()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	check(c.DB.Quiesce(ctx, 1, func() error { return nil }))

	ctx, cancel = context.WithTimeout(ctx, 20*time.Millisecond)
	defer cancel()
	tx := c.session().Begin(kv.TxnOptions{})
	defer tx.Rollback()
	if err := tx.LockRelation(ctx, placementLock(1), kv.AccessExclusive, kv.Wait{}); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a strong lock before the leases have ended: %v", err)
	}
}
