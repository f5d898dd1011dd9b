package mvcc

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"slices"

	"datapunk/internal/meter"
	"datapunk/kv"
	"datapunk/kv/store"

	"github.com/cockroachdb/pebble/v2"
)

// Visibility says which versions a reader sees: the commits at or below Snapshot, and the uncommitted writes that
// transaction Owner has spilled to the store in commands before Command.
type Visibility struct {
	Snapshot kv.Timestamp
	Owner    uint64
	Command  uint32
}

// All is a snapshot above every commit.
const All = ^kv.Timestamp(0)

// Reader reads versions from the store.
type Reader struct {
	Store     *store.Store
	Runs      *Runs
	Retention *Retention
	Slots     *Slots
	Meter     *meter.Meter // or nil

	parent  *Reader // the reader from which WithMeter derived this one
	touched readStats
}

// Found is the result of a point read.
type Found struct {
	OK      bool // some version is visible, perhaps a tombstone
	Flags   Flags
	Value   []byte
	TS      kv.Timestamp
	Own     bool
	Command uint32
}

func (r *Reader) point(key []byte) (*pebble.Iterator, []byte, error) {
	if err := r.Store.Unreadable(); err != nil {
		return nil, nil, err
	}
	bare := store.AppendBare(make([]byte, 0, len(key)+1), key)
	it, err := r.Store.NewIter(&pebble.IterOptions{UseL6Filters: true})
	if err != nil {
		return nil, nil, store.Wrap("open iterator", err)
	}
	return it, bare, nil
}

// Get reads the visible version of a key, without the row cache.
func (r *Reader) Get(key []byte, vis Visibility) (f Found, err error) {
	it, bare, err := r.point(key)
	if err != nil {
		return f, err
	}
	defer func() {
		r.countLookup(it, storageOf(key))
		if e := it.Close(); err == nil {
			err = store.WrapRead(storageOf(key), e)
		}
	}()
	for ok := it.SeekPrefixGE(bare); ok; ok = it.Next() {
		ts, kind, versioned := store.Version(it.Key())
		if !versioned {
			continue
		}
		at, own, seen, _ := r.Runs.resolve(ts, kind, vis.Owner)
		if !seen || (!own && at > vis.Snapshot) {
			continue
		}
		stored, err := it.ValueAndErr()
		if err != nil {
			return f, store.WrapRead(storageOf(key), err)
		}
		flags, command, payload, err := ParseValue(stored)
		if err != nil {
			return f, err
		}
		if own && command >= vis.Command {
			continue
		}
		return Found{OK: true, Flags: flags, Value: bytes.Clone(payload), TS: at, Own: own, Command: command}, nil
	}
	if err := it.Error(); err != nil {
		return f, store.WrapRead(storageOf(key), err)
	}
	return r.GetInherited(key)
}

// Chain reads a key's committed versions for the row cache, newest first, down to the first that snap sees. floor is
// that version's timestamp, or 0 if no view can need an older one. If sure is false, the result must not be cached,
// because a large transaction that is still in progress has spilled a version of the key to the store.
func (r *Reader) Chain(key []byte, snap kv.Timestamp) (chain []Version, floor kv.Timestamp, sure bool, err error) {
	it, bare, err := r.point(key)
	if err != nil {
		return nil, 0, false, err
	}
	defer func() {
		r.countLookup(it, storageOf(key))
		if e := it.Close(); err == nil {
			err = store.WrapRead(storageOf(key), e)
		}
	}()
	return r.chain(nil, it, bare, snap)
}

// Chains reads the version chains of several ascending keys of one storage, each down to the version that snap sees. It
// calls found for each cacheable chain, which is valid only during the call.
func (r *Reader) Chains(keys [][]byte, snap kv.Timestamp, found func(i int, chain []Version, floor kv.Timestamp)) (err error) {
	it, bare, err := r.point(keys[0])
	if err != nil {
		return err
	}
	defer func() {
		r.countLookup(it, storageOf(keys[0]))
		if e := it.Close(); err == nil {
			err = store.WrapRead(storageOf(keys[0]), e)
		}
	}()
	var spare []Version
	for i, key := range keys {
		bare = store.AppendBare(bare[:0], key)
		chain, floor, sure, err := r.chain(spare, it, bare, snap)
		if err != nil {
			return err
		}
		if sure {
			found(i, chain, floor)
		}
		spare = chain
	}
	return nil
}

// chain reads a key's versions from an open iterator, down to the one that snap sees. It reuses the memory of spare and
// its values.
func (r *Reader) chain(spare []Version, it *pebble.Iterator, bare []byte, snap kv.Timestamp) ([]Version, kv.Timestamp, bool, error) {
	chain, sure := spare[:0], true
	for ok := it.SeekPrefixGE(bare); ok; ok = it.Next() {
		ts, kind, versioned := store.Version(it.Key())
		if !versioned {
			continue
		}
		at, _, seen, certain := r.Runs.resolve(ts, kind, 0)
		sure = sure && certain
		if !seen {
			continue
		}
		if n := len(chain); n > 0 && chain[n-1].TS == at {
			continue // an earlier command of the same large transaction
		}
		stored, err := it.ValueAndErr()
		if err != nil {
			return nil, 0, false, store.WrapRead(storageOf(bare), err)
		}
		flags, _, payload, err := ParseValue(stored)
		if err != nil {
			return nil, 0, false, err
		}
		value := []byte{}
		if len(chain) < len(spare) {
			value = spare[len(chain)].Value[:0]
		}
		chain = append(chain, Version{TS: at, Flags: flags&^HasCommand | cached(kind, ts, at), Value: append(value, payload...)})
		if at <= snap {
			return chain, r.floor(it, storageOf(bare), at), sure, nil
		}
	}
	if err := it.Error(); err != nil {
		return nil, 0, false, store.WrapRead(storageOf(bare), err)
	}
	f, err := r.GetInherited(bare[:len(bare)-1])
	if f.OK {
		chain = append(chain, Version{TS: Inherited, Value: f.Value})
	}
	return chain, 0, sure, err
}

// floor returns the floor argument for Cache.Fill, for a version chain that ends at the iterator's current version,
// whose timestamp is at. The result is at if the key has older versions, and 0 if the chain is complete. Older versions
// that are inherited from a parent, or kept only for a durable snapshot (pin) or a fork, do not count once the GC
// horizon has passed at: no view reads them, and they are not garbage.
func (r *Reader) floor(it *pebble.Iterator, id kv.StorageID, at kv.Timestamp) kv.Timestamp {
	passed := at <= r.Slots.Safe()
	if it.Next() {
		if older, _, _ := store.Version(it.Key()); passed && r.Retention.Moments(id).Needs(older, at) {
			return 0
		}
	} else if it.Error() == nil && (passed || !r.Retention.Inherits(id)) {
		return 0
	}
	return at
}

// Following reads ahead for the row cache. It calls add with the newest version of each key after key in the same
// storage, until add returns false or it has examined the number of versions given by most. It includes tombstones, and
// omits keys whose newest version is not committed. add gets a floor of 0 if no view can need an older version, and its
// key and value are valid only during the call. The result is the number of store entries stepped over.
func (r *Reader) Following(key []byte, most int, add func(key []byte, v Version, floor kv.Timestamp) bool) (passed int, err error) {
	if err := r.Store.Unreadable(); err != nil {
		return 0, err
	}
	if r.Retention.Inherits(storageOf(key)) {
		return r.inheritedFollowing(key, most, add)
	}
	it, err := r.Store.NewIter(&pebble.IterOptions{KeyTypes: pebble.IterKeyTypePointsOnly,
		LowerBound: store.AppendBare(nil, key), UpperBound: store.AppendBare(nil, NextStorage(key))})
	if err != nil {
		return 0, store.Wrap("open iterator", err)
	}
	last := append([]byte(nil), key...)
	var row Version // the newest version of last
	held, more := false, true
	give := func(floor kv.Timestamp) {
		if held {
			held, more = false, add(last, row, floor)
		}
	}
	n, safe, retained := 0, r.Slots.Safe(), r.Retention.Moments(storageOf(key))
	for ok := it.First(); ok && more; ok = it.Next() {
		if n++; n > most {
			held = false // the last key may have an older version, so its floor is unknown
			break
		}
		ts, kind, versioned := store.Version(it.Key())
		if !versioned {
			continue
		}
		at, _, seen, sure := r.Runs.resolve(ts, kind, 0)
		if user := it.Key()[:store.Split(it.Key())-1]; bytes.Equal(user, last) {
			if held && row.TS <= safe && retained.Needs(ts, row.TS) { // kept only for a pin or fork
				give(0)
			}
			give(row.TS) // the key has an older version, so its chain is incomplete
			continue
		} else if give(0); !more {
			break
		} else {
			last = append(last[:0], user...)
		}
		if !seen || !sure {
			continue // an older version may be the visible one, which is left to a point read
		}
		stored, err := it.ValueAndErr()
		if err != nil {
			return 0, errors.Join(store.WrapRead(storageOf(key), err), it.Close())
		}
		flags, _, payload, err := ParseValue(stored)
		if err != nil {
			return 0, errors.Join(err, it.Close())
		}
		row = Version{TS: at, Flags: flags&^HasCommand | cached(kind, ts, at), Value: append(row.Value[:0], payload...)}
		held = true
	}
	if more && it.Error() == nil {
		give(0)
	}
	r.countLookup(it, storageOf(key))
	return steps(it), store.WrapRead(storageOf(key), it.Close())
}

// steps returns how many internal entries an iterator has passed, including Pebble's own tombstones.
func steps(it *pebble.Iterator) int {
	s := it.Stats()
	return s.ForwardStepCount[pebble.InternalIterCall] + s.ReverseStepCount[pebble.InternalIterCall]
}

// cached returns the row cache flags for a version that is stored under the timestamp stored and became visible at the
// timestamp at. They mark the versions spilled by a large transaction, whose keys in the store differ from ordinary
// ones, so that Cache.Garbage knows how to delete them.
func cached(kind store.Kind, stored, at kv.Timestamp) Flags {
	switch {
	case kind == store.Committed:
		return 0
	case at == stored: // its entry in Runs is gone, so it counts as committed at its stored timestamp
		return provisional
	}
	return unresolved
}

// After appends to dst the first key in [key, end) that has any version, visible or not, or end if there is none. It
// also returns the number of store entries that it stepped over.
func (r *Reader) After(dst, key, end []byte) (first []byte, passed int, err error) {
	if err := r.Store.Unreadable(); err != nil {
		return nil, 0, err
	}
	it, err := r.Store.NewIter(&pebble.IterOptions{KeyTypes: pebble.IterKeyTypePointsOnly,
		LowerBound: store.AppendBare(nil, key), UpperBound: store.AppendBare(nil, end)})
	if err != nil {
		return nil, 0, store.Wrap("open iterator", err)
	}
	if it.First() {
		full := it.Key()
		dst = append(dst, full[:store.Split(full)-1]...)
	} else {
		dst = append(dst, end...)
	}
	passed, err = steps(it), store.WrapRead(storageOf(key), it.Close())
	if err == nil && r.Retention.Inherits(storageOf(key)) {
		dst, more, err := r.inheritedAfter(dst, key)
		return dst, passed + more, err
	}
	return dst, passed, err
}

// NextStorage is the first key of the storage after a key's.
func NextStorage(key []byte) []byte {
	return binary.BigEndian.AppendUint32(nil, binary.BigEndian.Uint32(key)+1)
}

// Iter iterates over the visible rows of a span. The results of Row are valid until the next move.
type Iter struct {
	r       *Reader
	it      *pebble.Iterator
	vis     Visibility
	reverse bool
	started bool
	placed  bool   // in a forward scan, the iterator is already on the next candidate
	bare    []byte // scratch buffer for the keys of seeks
	bounds  []byte
	prefix  []byte // in a reverse scan, the key prefix of the candidate row
	found   Found  // in a reverse scan, the newest visible version of that key so far
	value   []byte

	key    []byte
	row    Found
	newest kv.Timestamp // the newest commit among the rows read so far
	tooNew int          // versions that a forward scan has skipped as newer than the snapshot

	since      kv.Timestamp // if not 0, only rows changed or deleted after it are returned
	tombstones bool         // nextOwn returns tombstones too
	overlay    *overlay     // merges in the inherited rows; nil if there are none, or since is set
	compressed bool         // the storage is compressed, so the bounds must exclude the keys of its segments

	ctx     context.Context // or nil
	moves   int
	metered metered
	storage kv.StorageID
}

// cancelCheckKeys is the number of keys between two checks of the context.
const cancelCheckKeys = 1 << 12

// canceled returns the error of i.ctx. To stay cheap, it checks the context only once in cancelCheckKeys calls.
func (i *Iter) canceled() error {
	if i.moves++; i.moves%cancelCheckKeys != 0 || i.ctx == nil {
		return nil
	}
	return i.ctx.Err()
}

// Passed returns how many entries of the store the iterator has passed, dead ones included.
func (i *Iter) Passed() int {
	if i.overlay != nil {
		return steps(i.it) + i.overlay.parent.Passed()
	}
	return steps(i.it)
}

// TooNew returns how many versions a forward scan has skipped as newer than the snapshot.
func (i *Iter) TooNew() int { return i.tooNew }

// SetContext sets a context that can cancel a move that passes many dead versions.
func (i *Iter) SetContext(ctx context.Context) { i.ctx = ctx }

// Reached returns the iterator's current key, or nil at an end.
func (i *Iter) Reached() []byte {
	if !i.it.Valid() {
		return nil
	}
	return store.UserKey(i.it.Key())
}

// nextsBeforeSeek is how many versions are stepped over before a seek is tried.
const nextsBeforeSeek = 4

// NewIter returns an iterator that is positioned before the first row.
func (r *Reader) NewIter(span kv.Span, vis Visibility, reverse bool) (*Iter, error) {
	return r.open(span, vis, reverse, 0)
}

// Since returns an iterator over the rows that were written or deleted after a timestamp. A block property filter skips
// older blocks.
func (r *Reader) Since(span kv.Span, vis Visibility, since kv.Timestamp) (*Iter, error) {
	return r.open(span, vis, false, since)
}

func (r *Reader) open(span kv.Span, vis Visibility, reverse bool, since kv.Timestamp) (*Iter, error) {
	if err := r.Store.Unreadable(); err != nil {
		return nil, err
	}
	opts := pebble.IterOptions{KeyTypes: pebble.IterKeyTypePointsOnly}
	if since != 0 {
		opts.PointKeyFilters = store.Between(since+1, All)
	}
	i := &Iter{r: r, vis: vis, reverse: reverse, since: since, tombstones: since != 0, storage: storageOf(span.Start)}
	i.compressed = r.Retention.Segments(i.storage) != nil
	opts.LowerBound, opts.UpperBound = i.encodeBounds(span)
	var err error
	if i.it, err = r.Store.NewIter(&opts); err != nil {
		return nil, store.Wrap("open iterator", err)
	}
	if since == 0 && r.Retention.Inherits(i.storage) {
		if err := i.openOverlay(span); err != nil {
			return nil, errors.Join(err, i.Close())
		}
	}
	return i, nil
}

// encodeBounds converts a span to the lower and upper bound of a Pebble iterator. The results are valid until the next
// call, which suffices because Pebble copies them.
func (i *Iter) encodeBounds(span kv.Span) (low, high []byte) {
	if i.compressed {
		span = belowSegments(span)
	}
	i.bounds = slices.Grow(i.bounds[:0], len(span.Start)+len(span.End)+2)
	if span.Start != nil {
		i.bounds = store.AppendBare(i.bounds, span.Start)
		low = i.bounds
	}
	if n := len(i.bounds); span.End != nil {
		i.bounds = store.AppendBare(i.bounds, span.End)
		high = i.bounds[n:]
	}
	return slices.Clip(low), high
}

// Again positions the iterator before the first row of another span.
func (i *Iter) Again(span kv.Span) {
	i.it.SetBounds(i.encodeBounds(span))
	i.started, i.placed = false, false
	if o := i.overlay; o != nil {
		o.parent.Again(rekeySpan(span, o.storage))
		o.restart()
	}
}

// Close closes the iterator.
func (i *Iter) Close() error {
	i.UpdateMeter()
	i.r.totals().note(i.it, i.storage, false)
	err := store.WrapRead(i.storage, i.it.Close())
	if i.overlay != nil {
		err = errors.Join(err, i.overlay.parent.Close())
	}
	return err
}

// Row returns the current key and version.
func (i *Iter) Row() (key []byte, row *Found) { return i.key, &i.row }

// Next moves to the next row in the iterator's direction.
func (i *Iter) Next() (bool, error) {
	if i.overlay != nil {
		return i.nextMerged()
	}
	return i.nextOwn()
}

// nextOwn moves to the next row that the storage has itself, ignoring rows from a parent or from compressed segments.
func (i *Iter) nextOwn() (bool, error) {
	if i.reverse {
		return i.prev()
	}
	var ok bool
	if !i.started {
		i.started = true
		ok = i.it.First()
	} else if i.placed {
		i.placed = false
		ok = i.it.Valid()
	} else {
		ok = i.skip()
	}
	for ok {
		if err := i.canceled(); err != nil {
			return false, err
		}
		full := i.it.Key()
		ts, kind, versioned := store.Version(full)
		if !versioned {
			ok = i.it.Next()
			continue
		}
		at, own, seen := ts, false, true
		if kind != store.Committed {
			at, own, seen, _ = i.r.Runs.resolve(ts, kind, i.vis.Owner)
		}
		if !seen || (!own && at > i.vis.Snapshot) {
			if seen {
				i.tooNew++
			}
			ok = i.older(full, ts)
			continue
		}
		stored, err := i.it.ValueAndErr()
		if err != nil {
			return false, store.WrapRead(i.storage, err)
		}
		flags, command, payload, err := ParseValue(stored)
		if err != nil {
			return false, err
		}
		if own && command >= i.vis.Command {
			ok = i.it.Next()
			continue
		}
		if !own {
			i.newest = max(i.newest, at)
		}
		if !i.tombstones && flags&Deleted != 0 || i.since != 0 && !own && at <= i.since {
			ok = i.skip()
			continue
		}
		i.key = full[: store.Split(full)-1 : store.Split(full)-1]
		i.row = Found{OK: true, Flags: flags, Value: payload, TS: at, Own: own, Command: command}
		return true, nil
	}
	return false, store.WrapRead(i.storage, i.it.Error())
}

// Fill appends up to limit rows to a batch, going forward, and reports whether the span has ended. It is Next in a
// loop, with a fast path for the usual key, whose first version is visible and live.
func (i *Iter) Fill(b *kv.Batch, limit int) (end bool, err error) {
	if i.overlay != nil {
		return i.fillMerged(b, limit)
	}
	for first := true; !b.Full(limit); first = false {
		if !first {
			if !i.it.Next() {
				return true, store.WrapRead(i.storage, i.it.Error())
			}
			full, last := i.it.Key(), b.Key(b.Len()-1)
			key := full[:max(store.Split(full)-1, 0)]
			if bytes.Equal(key, last) {
				if !i.skip() {
					return true, store.WrapRead(i.storage, i.it.Error())
				}
			} else if ts, kind, versioned := store.Version(full); versioned {
				own, seen := false, true
				if kind != store.Committed {
					ts, own, seen, _ = i.r.Runs.resolve(ts, kind, i.vis.Owner)
				}
				if seen && !own && ts <= i.vis.Snapshot {
					stored, err := i.it.ValueAndErr()
					if err != nil {
						return false, store.WrapRead(i.storage, err)
					}
					flags, _, payload, err := ParseValue(stored)
					if err != nil {
						return false, err
					}
					if flags&Deleted == 0 {
						i.newest = max(i.newest, ts)
						b.Append(key, payload)
						continue
					}
				}
			}
			i.placed = true // nextOwn starts with the current entry
		}
		ok, err := i.nextOwn()
		if err != nil || !ok {
			return !ok, err
		}
		b.Append(i.key, i.row.Value)
	}
	return false, nil
}

// Newest returns the newest commit timestamp among the other transactions' rows and tombstones read so far.
func (i *Iter) Newest() kv.Timestamp { return i.newest }

// older skips the versions of the current key that are newer than the snapshot, first by stepping and then by a seek.
// full and ts are the current entry's encoded key and timestamp. If the reader's transaction has spilled writes to the
// store, it moves by one entry only, since those writes are visible despite their newer timestamps.
func (i *Iter) older(full []byte, ts kv.Timestamp) bool {
	if ts <= i.vis.Snapshot || i.vis.Snapshot == All || i.vis.Owner != 0 {
		return i.it.Next()
	}
	i.bare = append(i.bare[:0], full[:store.Split(full)]...)
	n := len(i.bare)
	for range nextsBeforeSeek {
		if !i.it.Next() {
			return false
		}
		k := i.it.Key()
		if store.Split(k) != n || !bytes.Equal(k[:n], i.bare) {
			return true
		}
		if ts, _, _ := store.Version(k); ts <= i.vis.Snapshot {
			return true
		}
	}
	i.bare = store.AppendVersion(i.bare[:0], i.bare[:n-1], i.vis.Snapshot, store.Committed)
	return i.it.SeekGE(i.bare)
}

// skip moves to the first version of the next key.
func (i *Iter) skip() bool {
	full := i.it.Key()
	i.bare = append(i.bare[:0], full[:store.Split(full)]...)
	n := len(i.bare)
	for range nextsBeforeSeek {
		if !i.it.Next() {
			return false
		}
		k := i.it.Key()
		if store.Split(k) != n || !bytes.Equal(k[:n], i.bare) {
			return true
		}
	}
	return i.it.NextPrefix()
}

// prev moves backwards. A key's versions then come oldest first, so the last visible one before the key changes is the
// result.
func (i *Iter) prev() (bool, error) {
	var ok bool
	if !i.started {
		i.started = true
		ok = i.it.Last()
	} else {
		ok = i.it.Valid()
	}
	for ok {
		i.prefix = append(i.prefix[:0], i.it.Key()[:store.Split(i.it.Key())]...)
		n := len(i.prefix)
		i.found = Found{}
		for ok {
			if err := i.canceled(); err != nil {
				return false, err
			}
			full := i.it.Key()
			if store.Split(full) != n || !bytes.Equal(full[:n], i.prefix) {
				break
			}
			if ts, kind, versioned := store.Version(full); versioned {
				at, own, seen, _ := i.r.Runs.resolve(ts, kind, i.vis.Owner)
				if seen && (own || at <= i.vis.Snapshot) {
					stored, err := i.it.ValueAndErr()
					if err != nil {
						return false, store.WrapRead(i.storage, err)
					}
					flags, command, payload, err := ParseValue(stored)
					if err != nil {
						return false, err
					}
					if !own || command < i.vis.Command {
						i.value = append(i.value[:0], payload...)
						i.found = Found{OK: true, Flags: flags, TS: at, Own: own, Command: command}
					}
				}
			}
			ok = i.it.Prev()
		}
		if !ok && i.it.Error() != nil {
			break // a newer version of the key may be in the block that cannot be read
		}
		if !i.found.Own {
			i.newest = max(i.newest, i.found.TS)
		}
		if i.found.OK && (i.found.Flags&Deleted == 0 || i.tombstones) {
			i.key, i.row = i.prefix[:n-1:n-1], i.found
			i.row.Value = i.value
			return true, nil
		}
	}
	return false, store.WrapRead(i.storage, i.it.Error())
}

// SeekAfter positions the iterator so that Next returns the first row after a key, in its direction.
func (i *Iter) SeekAfter(key []byte) {
	if o := i.overlay; o != nil {
		o.parent.SeekAfter(Rekey(nil, key, o.storage))
		o.restart()
	}
	i.bare = store.AppendBare(i.bare[:0], key)
	i.started = true
	if i.reverse {
		i.it.SeekLT(i.bare)
		return
	}
	// The least key above is the key with a zero appended.
	i.bare = append(i.bare, 0)
	i.it.SeekGE(i.bare)
	i.placed = true
}
