package mvcc

import (
	"bytes"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"datapunk/kv"
	"datapunk/kv/store"
)

// NewestVersions calls visit with the newest committed version of each key in a span, tombstones included, until visit
// returns false. The version is nil if a large transaction in progress has written the key, and for the last key if more than
// maxVersions were read.
// Both arguments are valid only during the call. Inherited rows are not visited. The result is the number of store entries stepped over.
func (r *Reader) NewestVersions(span kv.Span, reverse bool, maxVersions int, visit func(key []byte, v *Version) bool) (passed int, err error) {
	if err := r.Store.Unreadable(); err != nil {
		return 0, err
	}
	id := storageOf(span.Start)
	it, err := r.Store.NewIter(&pebble.IterOptions{KeyTypes: pebble.IterKeyTypePointsOnly,
		LowerBound: store.AppendBare(nil, span.Start), UpperBound: store.AppendBare(nil, span.End)})
	if err != nil {
		return 0, store.Wrap("open iterator", err)
	}
	defer func() {
		r.countLookup(it, id)
		passed, err = steps(it), errors.Join(err, store.WrapRead(id, it.Close()))
	}()
	first, step := it.First, it.Next
	if reverse {
		first, step = it.Last, it.Prev
	}
	var key []byte
	var newest Version
	for ok := first(); ok; {
		key = append(key[:0], store.UserKey(it.Key())...)
		committed, inProgress := false, false
		for ; ok && bytes.Equal(store.UserKey(it.Key()), key); ok = step() {
			if maxVersions--; maxVersions < 0 {
				visit(key, nil)
				return 0, nil
			}
			ts, kind, versioned := store.Version(it.Key())
			at, fate := r.Runs.Fate(ts, kind)
			inProgress = inProgress || versioned && fate == InProgress
			if !versioned || fate != RunCommitted || committed && !reverse { // in reverse, the newest version comes last
				continue
			}
			stored, err := it.ValueAndErr()
			if err != nil {
				return 0, store.WrapRead(id, err)
			}
			flags, _, payload, err := ParseValue(stored)
			if err != nil {
				return 0, err
			}
			committed, newest = true, Version{TS: at, Flags: flags &^ HasCommand, Value: append(newest.Value[:0], payload...)}
		}
		if it.Error() != nil || inProgress && !visit(key, nil) || !inProgress && committed && !visit(key, &newest) {
			break
		}
	}
	return 0, nil
}
