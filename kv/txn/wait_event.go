package txn

import (
	"context"

	"datapunk/internal/wait"
	"datapunk/kv"
	"datapunk/kv/commit"
)

// awaitDurable waits until a commit is durable, and reports the wait event.
func (t *txn) awaitDurable(ctx context.Context, c *commit.Command) error {
	if c.Durability != kv.Async {
		event := wait.WALSync
		if c.Proposed() && c.Durability != kv.LocalSync {
			event = wait.Raft
		}
		defer wait.Begin(ctx, event).End()
	}
	return t.s.db.pipeline.Wait(c)
}
