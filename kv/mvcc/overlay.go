package mvcc

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"

	"datapunk/kv"
	"datapunk/kv/store"

	"github.com/cockroachdb/pebble/v2"
)

// A fork (a copy-on-write copy of a storage) is read as an overlay on its parent: the fork's own versions, tombstones
// included, hide the rows that the parent had when it was forked. Readers get the parent's other rows under the fork's
// keys, as versions with the timestamp Inherited. In the same way, a compressed storage is an overlay of recent changes
// on its immutable columnar segments.

// base iterates over the rows that a storage inherits: for a fork, those of its parent, and for a compressed storage,
// those in its segments.
type base interface {
	Next() (bool, error)
	Row() (key []byte, row *Found)
	Fill(b *kv.Batch, limit int) (end bool, err error)
	Again(kv.Span)
	SeekAfter(key []byte)
	Passed() int
	UpdateMeter()
	Close() error
	SetContext(context.Context)
}

// openBase opens an iterator over the rows that a span inherits, from a fork's parent or from a compressed storage's
// segments. It also returns the storage id with which the iterator's keys begin.
func (r *Reader) openBase(span kv.Span, reverse bool) (base, kv.StorageID, error) {
	id := storageOf(span.Start)
	if s := r.Retention.Segments(id); s != nil {
		it, err := newSegmentIter(s, span, reverse)
		return it, id, err
	}
	origin, _ := r.Retention.Origin(id)
	it, err := r.NewIter(rekeySpan(span, origin.Storage), Visibility{Snapshot: origin.At}, reverse)
	return it, origin.Storage, err
}

// Rekey appends to dst a copy of key in which the storage id prefix is replaced by id. It translates keys between a
// fork and its parent.
func Rekey(dst, key []byte, id kv.StorageID) []byte {
	return append(kv.StoragePrefix(dst, id), key[kv.StorageLen:]...)
}

// rekeySpan translates a span to the same key range in storage id. The span is first cut off at the end of the storage
// in which it starts.
func rekeySpan(span kv.Span, id kv.StorageID) kv.Span {
	out := kv.Span{Start: Rekey(nil, span.Start, id), End: kv.StoragePrefix(nil, id+1)}
	if len(span.End) >= kv.StorageLen && storageOf(span.End) == storageOf(span.Start) {
		out.End = Rekey(out.End[:0], span.End, id)
	}
	return out
}

// GetInherited returns the row for key from its storage's parent or compressed segments, if there are any.
func (r *Reader) GetInherited(key []byte) (Found, error) {
	if s := r.Retention.Segments(storageOf(key)); s != nil {
		return getCompressed(s, key)
	}
	origin, ok := r.Retention.Origin(storageOf(key))
	if !ok {
		return Found{}, nil
	}
	f, err := r.Get(Rekey(make([]byte, 0, len(key)), key, origin.Storage), Visibility{Snapshot: origin.At})
	if err != nil || !f.OK || f.Flags&Deleted != 0 {
		return Found{}, err
	}
	return Found{OK: true, Value: f.Value, TS: Inherited}, nil
}

// inheritedFollowing implements the row cache's read-ahead (see Following) for a fork or a compressed storage. It calls
// add for the rows after key that come from the parent or the segments, and that the storage has neither overwritten
// nor deleted.
func (r *Reader) inheritedFollowing(key []byte, most int, add func([]byte, Version, kv.Timestamp) bool) (passed int, err error) {
	id := storageOf(key)
	span := kv.Span{Start: append(bytes.Clone(key), 0), End: NextStorage(key)}
	own, err := r.Store.NewIter(&pebble.IterOptions{KeyTypes: pebble.IterKeyTypePointsOnly,
		LowerBound: store.AppendBare(nil, span.Start), UpperBound: store.AppendBare(nil, span.End)})
	if err != nil {
		return 0, store.Wrap("open iterator", err)
	}
	defer func() { err = errors.Join(err, store.WrapRead(id, own.Close())) }()
	base, _, err := r.openBase(span, false)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, base.Close()) }()
	var bare []byte
	ownLeft := own.First()
	for range most {
		if ok, err := base.Next(); err != nil || !ok {
			return base.Passed(), err
		}
		parentKey, row := base.Row()
		bare = append(Rekey(bare[:0], parentKey, id), 0)
		if ownLeft && store.Comparer.Compare(own.Key(), bare) < 0 {
			ownLeft = own.SeekGE(bare)
		}
		if err := own.Error(); err != nil {
			return 0, store.WrapRead(id, err)
		}
		if ownLeft && bytes.Equal(own.Key()[:store.Split(own.Key())], bare) {
			continue
		}
		if !add(bare[:len(bare)-1], Version{TS: Inherited, Value: row.Value}, 0) {
			break
		}
	}
	return base.Passed(), nil
}

// inheritedAfter completes After for a fork or a compressed storage. first is the first key at or after key among the
// storage's own versions. The result is the earlier of first and the first such key in the storage's ancestors or
// segments, along with the number of store entries stepped over.
func (r *Reader) inheritedAfter(first, key []byte) ([]byte, int, error) {
	if s := r.Retention.Segments(storageOf(key)); s != nil {
		it, err := newSegmentIter(s, kv.Span{Start: key, End: first}, false)
		if err != nil {
			return nil, 0, err
		}
		_, found, err := it.nextKey()
		if found {
			first = append(first[:0], it.key...)
		}
		return first, 0, err
	}
	origin, _ := r.Retention.Origin(storageOf(key))
	span := rekeySpan(kv.Span{Start: key, End: first}, origin.Storage)
	found, passed, err := r.After(nil, span.Start, span.End)
	if err == nil && !bytes.Equal(found, span.End) {
		first = Rekey(first[:0], found, storageOf(key))
	}
	return first, passed, err
}

// overlay is the state of an Iter that merges a storage's own versions with the rows that it inherits from a fork's
// parent or from compressed segments.
type overlay struct {
	parent         base
	storage        kv.StorageID // the storage id in the keys that parent returns
	own, inherited mergeInput
	key            []byte // the current inherited row's key, with the fork's storage id
}

// mergeInput is the next row of one side of the merge.
type mergeInput struct {
	read, ok bool
	key      []byte
	row      Found
}

// openOverlay sets up a new iterator over a fork or a compressed storage, so that it merges in the rows of the parent
// or of the segments.
func (i *Iter) openOverlay(span kv.Span) error {
	parent, storage, err := i.r.openBase(span, i.reverse)
	if err == nil {
		i.overlay, i.tombstones = &overlay{parent: parent, storage: storage}, true
	}
	return err
}

func (o *overlay) restart() { o.own.read, o.inherited.read = false, false }

// advance fetches the next row of each merge input, the storage's own rows and the inherited ones, if that input's
// previous row has been consumed.
func (i *Iter) advance() (err error) {
	o := i.overlay
	if !o.own.read {
		if o.own.ok, err = i.nextOwn(); err != nil {
			return err
		}
		o.own.read, o.own.key, o.own.row = true, i.key, i.row
	}
	if !o.inherited.read {
		o.parent.SetContext(i.ctx)
		if o.inherited.ok, err = o.parent.Next(); err != nil {
			return err
		}
		key, row := o.parent.Row()
		o.inherited.read, o.inherited.key, o.inherited.row.Value = true, key, row.Value
	}
	return nil
}

// nextMerged moves to the next row, merging the storage's own rows with the inherited ones.
func (i *Iter) nextMerged() (bool, error) {
	for o := i.overlay; ; {
		if err := i.advance(); err != nil || !o.own.ok && !o.inherited.ok {
			return false, err
		}
		order := -1 // how the own row's key compares with the inherited row's, in scan direction
		if !o.own.ok {
			order = 1
		} else if o.inherited.ok {
			if order = bytes.Compare(o.own.key[kv.StorageLen:], o.inherited.key[kv.StorageLen:]); i.reverse {
				order = -order
			}
		}
		o.own.read, o.inherited.read = order > 0, order < 0
		switch {
		case order > 0:
			o.key = Rekey(o.key[:0], o.inherited.key, i.storage)
			i.key, i.row = o.key, Found{OK: true, Value: o.inherited.row.Value, TS: Inherited}
			return true, nil
		case o.own.row.Flags&Deleted == 0:
			i.key, i.row = o.own.key, o.own.row
			return true, nil
		}
	}
}

// fillMerged implements Fill for a fork or a compressed storage, merging its own rows with the inherited ones. Once the
// own rows are exhausted, it lets the parent's iterator fill the batch directly, which is faster.
func (i *Iter) fillMerged(b *kv.Batch, limit int) (end bool, err error) {
	o := i.overlay
	for !b.Full(limit) {
		if o.own.read && !o.own.ok && !o.inherited.read {
			first := len(b.Keys)
			rows := b.Len()
			o.parent.SetContext(i.ctx)
			end, err = o.parent.Fill(b, limit)
			for _, next := range b.KeyEnds[rows:] {
				binary.BigEndian.PutUint32(b.Keys[first:], uint32(i.storage))
				first = int(next)
			}
			o.inherited.read, o.inherited.ok = end, false
			return end, err
		}
		if ok, err := i.nextMerged(); err != nil || !ok {
			return !ok, err
		}
		if !i.row.Own {
			i.newest = max(i.newest, i.row.TS)
		}
		b.Append(i.key, i.row.Value)
	}
	return false, nil
}

// CanMove reports whether the iterator can be reused for another span (see Again). It cannot move into or out of a fork
// or a compressed storage.
func (i *Iter) CanMove(span kv.Span) bool {
	id := storageOf(span.Start)
	return id == i.storage || i.overlay == nil && !i.compressed && !i.r.Retention.Inherits(id)
}
