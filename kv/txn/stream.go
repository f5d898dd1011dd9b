package txn

import (
	"context"

	"datapunk/kv"
	"datapunk/kv/mvcc"
	"datapunk/kv/stream"
)

func (t *txn) Streamed() bool {
	t.XID()
	return t.log.On() && !t.options.Local
}

func (t *txn) Note(note []byte, landmark bool) error {
	if err := t.writable(); err != nil {
		return err
	} else if !t.Streamed() {
		t.syncs = true // programs commit a logical message to make earlier asynchronous commits durable
		return nil
	}
	if landmark {
		t.log.Landmark()
	}
	return t.log.Add(kv.StepNote, nil, note)
}

// step records the creation or the drop of storage id in the commit stream, if the transaction is being recorded there.
func (t *txn) step(kind kv.StepKind, id kv.StorageID) error {
	if !t.Streamed() {
		return nil
	}
	return t.log.Add(kind, kv.StoragePrefix(nil, id), nil)
}

// stepOf returns how a write with the given flags is recorded in the commit stream: as a delete or as a put.
func stepOf(f mvcc.Flags) kv.StepKind {
	if f&mvcc.Deleted != 0 {
		return kv.StepDelete
	}
	return kv.StepPut
}

// commitStream implements kv.Stream. It extends package stream with the operations that need transactions or the WAL.
type commitStream struct {
	*stream.Stream
	db *DB
}

// Stream implements kv.DB.
func (db *DB) Stream() kv.Stream { return commitStream{db.pipeline.Stream, db} }

func (c commitStream) Flush() error { return c.db.pipeline.SyncLog() }

func (c commitStream) Hold(ctx context.Context, name string, note []byte, seen func(kv.Timestamp) error) (from kv.Position, err error) {
	if err := c.Claim(name, note); err != nil {
		return 0, err
	}
	defer func() {
		if err != nil {
			_ = c.Release(name) // if the store has failed, the claim was never durable anyway
		}
	}()
	pipeline := c.db.pipeline
	if err := pipeline.OutwaitWriters(ctx); err != nil {
		return 0, err
	}
	slot := pipeline.Slots.Add() // holds back garbage collection until the snapshot below has been used
	defer pipeline.Slots.Remove(slot)
	pipeline.Slots.Enter(slot, 0)
	from, snapshot := pipeline.Mark()
	if err := c.Flush(); err != nil {
		return 0, err
	}
	if err := pipeline.Oracle.WaitVisible(ctx, snapshot, c.db.store.Failed); err != nil {
		return 0, err
	}
	if seen != nil {
		if err := seen(snapshot); err != nil {
			return 0, err
		}
	}
	return from, c.synced(c.Stream.Advance(name, from, nil))
}

// synced completes a change to the holds, the positions from which readers such as replication slots retain the stream.
// It replicates the holds and waits until they are durable. err is the result of the change; if it is not nil, synced
// only returns it.
func (c commitStream) synced(err error) error {
	if err := c.announced(err); err != nil {
		return err
	}
	return c.Flush()
}

// announced is like synced, but does not wait for durability: it only proposes the changed holds (the positions that
// readers retain) to the followers. If err is not nil, it only returns err.
func (c commitStream) announced(err error) error {
	if err != nil {
		return err
	}
	return c.db.pipeline.AnnounceHolds()
}

func (c commitStream) Share(of, name string, note []byte) (kv.Position, error) {
	from, err := c.Stream.Share(of, name, note)
	return from, c.synced(err)
}

func (c commitStream) Advance(name string, to kv.Position, note []byte) error {
	defer c.db.pipeline.SyncSoon()
	return c.announced(c.Stream.Advance(name, to, note))
}

func (c commitStream) Lose(name string) error    { return c.synced(c.Stream.Lose(name)) }
func (c commitStream) Release(name string) error { return c.synced(c.Stream.Release(name)) }
