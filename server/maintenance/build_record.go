package maintenance

import (
	"context"
	"encoding/binary"

	"datapunk/executor/backfill"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types"
)

// Build is the durable record of a concurrent index build (docs/format/catalog.md). It is committed with the invalid index, and
// deleted with the last step or after an error. A record that a new primary finds is therefore that of an interrupted build.
type Build struct {
	Database types.OID `json:"database"`
	Index    types.OID `json:"index"`
	// Replaces is the index that REINDEX rebuilds. Once Exchanged is set, Index only needs to be dropped: it has the old
	// entries, or its build has failed.
	Replaces   types.OID `json:"replaces,omitempty"`
	Exchanged  bool      `json:"exchanged,omitempty"`
	SearchPath string    `json:"search_path"`
	// NoWait marks the rebuild before a move, which does not wait for older snapshots, and leaves no index after an error.
	NoWait bool `json:"no_wait,omitempty"`
	// Attempts counts the resumptions since the last checkpoint.
	Attempts int `json:"attempts,omitempty"`
	backfill.Checkpoint
}

func (b *Build) key() []byte {
	return binary.BigEndian.AppendUint32(recordPrefix(b.Database), uint32(b.Index))
}

func (b *Build) id() any { return b.Index }

// discard leaves only the steps that drop the index, and gives them attempts of their own.
func (b *Build) discard() {
	if !b.Exchanged {
		b.Exchanged, b.Attempts = true, 0
	}
}

// update fails if DROP INDEX CONCURRENTLY has deleted the record.
func (b *Build) update(ctx context.Context, txn kv.Txn) error {
	if stored, err := lockRecord(ctx, txn, b); err != nil {
		return err
	} else if !stored.Found {
		return pgerr.Newf(pgerr.UndefinedObject, "index with OID %d was dropped meanwhile", b.Index)
	}
	return putRecord(ctx, txn, b)
}

func (b *Build) delete(ctx context.Context, txn kv.Txn) error { return deleteRecord(ctx, txn, b) }

// AbandonBuild deletes the record of a failed build.
func (e *Node) AbandonBuild(ctx context.Context, b *Build) { e.abandon(ctx, b.delete) }

// InterruptedBuilds lists the recorded builds that no session is running.
func (e *Node) InterruptedBuilds(ctx context.Context) ([]*Build, error) {
	return interrupted[Build](ctx, e)
}
