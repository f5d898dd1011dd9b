package txn

import (
	"encoding/binary"
	"slices"

	"datapunk/kv"
	"datapunk/kv/mvcc"
	"datapunk/kv/store"
)

func (t *txn) ReadOverflow(key []byte, use func([]byte) error) (bool, error) {
	b, o := t.written(key, noLimit)
	if o != nil && o.flags&mvcc.Deleted != 0 { // large values are immutable, so an earlier command may still read it
		b, o = t.written(key, o.command)
	}
	switch {
	case o != nil:
		return true, use(b.value(o))
	case t.fault != nil:
		return false, t.fault
	}
	return t.reader().ReadOverflow(key, use)
}

func (t *txn) HasOverflow(id kv.StorageID) bool { return t.db().pipeline.HasOverflow(id) }

func (*txn) CanOverflow(kv.StorageID) bool { return true }

// UpgradeFormat raises the directory's format, so that older programs refuse it.
func (db *DB) UpgradeFormat(format int) error { return db.store.UpgradeFormat(format) }

func (t *txn) NewValueID() kv.ValueID {
	t.values++
	return kv.MakeValueID(t.db().pipeline.Oracle.Visible(), t.XID(), t.values)
}

func (t *txn) Decoded() bool { return t.Streamed() && t.db().pipeline.Stream.HeldBySlot() }

// useFormat is called before a key is written. It upgrades the directory's format if older releases would misread the
// key's storage.
func (t *txn) useFormat(key []byte) error {
	switch id := kv.StorageID(binary.BigEndian.Uint32(key)); {
	case id == kv.PlacementStorage:
		return t.db().store.UpgradeFormat(store.FormatGroups)
	case kv.IsOverflow(key):
		return t.db().pipeline.UseOverflow(id)
	}
	return nil
}

// coalesce merges a non-empty, ascending list of spans into at most two: one for ordinary storages, and one for
// overflow storages, which hold large values. The ids of the two kinds are far apart, so a single span would cover many
// unrelated storages.
func coalesce(spans []kv.Span) []kv.Span {
	out := slices.Clone(spans[:1])
	for _, span := range spans[1:] {
		if last := &out[len(out)-1]; kv.IsOverflow(last.Start) == kv.IsOverflow(span.Start) {
			last.End = span.End
		} else {
			out = append(out, span)
		}
	}
	return out
}

// unusedOverflow reports whether a span begins in the overflow storage of a table that has never had a large value. Its
// size must then be reported as 0, whereas Pebble's estimate would include the surrounding sstable block.
func (db *DB) unusedOverflow(span kv.Span) bool {
	return kv.IsOverflow(span.Start) && !db.pipeline.HasOverflow(kv.StorageID(binary.BigEndian.Uint32(span.Start)))
}
