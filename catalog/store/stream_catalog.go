package store

import (
	"context"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/note"
	"datapunk/kv"
	"datapunk/types"
)

// keyLen is the length of a descriptor's key.
const keyLen = kv.StorageLen + 16

// write stores a descriptor, or deletes it if value is nil. It notes the previous value in the change stream, so that readers
// of the stream can reconstruct earlier catalogs from the latest.
func write(ctx context.Context, txn kv.Txn, key, value []byte) (err error) {
	if err := txn.LockRow(ctx, key, kv.Exclusive, kv.Wait{}); err != nil {
		return err
	}
	var before kv.Latest
	if txn.Streamed() {
		if before, err = txn.Latest(ctx, key); err != nil {
			return err
		}
	}
	if value == nil {
		err = txn.Delete(key, nil)
	} else {
		err = txn.Put(key, value)
	}
	if err != nil || !txn.Streamed() {
		return err
	}
	return txn.Note(note.Append(nil, note.Replaced, before.Value), true)
}

// Past is the catalog of one database at a position of the change stream. A reader of the stream advances it by Apply.
type Past struct {
	store *Store
	now   *snapshot
}

// Past reconstructs the catalog at a stream position by undoing all later changes. The caller must ensure that the stream is
// retained from that position on.
func (s *Store) Past(ctx context.Context, database types.OID, at kv.Position) (*Past, error) {
	latest, err := s.latest(database)
	if err != nil {
		return nil, err
	}
	stream := s.db.Stream()
	if err := stream.Flush(); err != nil { // makes all commits in latest readable
		return nil, err
	}
	_, end := stream.Ends()
	p := &Past{s, latest}
	undone := map[[keyLen]byte]bool{} // the first change after the position has the old value
	var steps kv.StepReader
	return p, stream.Landmarks(ctx, at, end, func(e *kv.Entry) error {
		var key [keyLen]byte
		for steps.Reset(e); ; {
			step, err := steps.Next()
			if step == nil {
				return err
			}
			if step.Kind != kv.StepNote {
				copy(key[:], step.Key)
			} else if kind, before := note.Split(step.Value); kind == note.Replaced && !undone[key] {
				undone[key] = true
				if _, err := p.set(key[:], before); err != nil {
					return err
				}
			}
		}
	})
}

// Snapshot returns the catalog after the steps applied so far.
func (p *Past) Snapshot() catalog.Snapshot { return p.now }

// Apply applies a write to Storage. It reports whether that changed an object of the database itself rather than a shared one.
func (p *Past) Apply(step *kv.Step) (own bool, err error) {
	if step.Kind == kv.StepDelete {
		return p.set(step.Key, nil)
	}
	return p.set(step.Key, step.Value)
}

// set installs a stored descriptor, or removes the object if value is empty.
func (p *Past) set(key, value []byte) (own bool, err error) {
	c, err := readChange(key, nil)
	if err != nil || c.id.Class == desc.ClassStatistics || c.database != 0 && c.database != p.now.database {
		return false, err
	}
	if c, err = readChange(key, value); err != nil {
		return false, err
	}
	next := p.store.edit(p.now)
	next.state(c.id.Class).apply(c)
	p.now = next.snapshot
	return c.database != 0, nil
}
