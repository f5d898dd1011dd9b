package gc

import (
	"bytes"

	"datapunk/kv"
	"datapunk/kv/mvcc"
	"datapunk/kv/store"

	"github.com/cockroachdb/pebble/v2"
)

// pruner removes, key by key, the versions that no snapshot at or above safe can see.
type pruner struct {
	gc      *Collector
	it      *pebble.Iterator
	garbage sink
	// survivors, if not nil, receives the versions that are not garbage.
	survivors *store.Replacement
	safe      kv.Timestamp
	// stop is called every stopEvery versions. An error from it ends the pruning.
	stop  func() error
	stats kv.VacuumStats
	// steps and read are the number and the bytes of the versions examined, removals and bytes of those removed.
	steps                 int
	read, removals, bytes int64
	held                  int64 // tombstones that only HoldTombstones keeps

	prefix []byte
	// pending holds a key's tombstone and the garbage versions below it, until it is known whether a pin or fork
	// retains an older version. In that case the tombstone must stay to hide it.
	pending []removal
}

// sink receives the garbage that a pruner finds, in key order.
type sink interface {
	add(version []byte) error
	// flushIfFull is called after the last version of each key.
	flushIfFull() error
}

// removal is a version that is garbage.
type removal struct {
	key      []byte
	valueLen int
}

const stopEvery = 1 << 10 // versions between two checks for cancellation

// prune creates a pruner over span at the current GC horizon, calls run with it, and closes it. The pruner passes the
// garbage that it finds to w, and is returned for its statistics.
func (g *Collector) prune(span kv.Span, w sink, stop func() error, run func(*pruner) error) (*pruner, error) {
	// Register as a reader, so that mvcc.Runs keeps the entries of aborted large transactions until the iterator is
	// closed. Without its entry an aborted version would count as committed.
	slot := g.Slots.Add()
	defer g.Slots.Remove(slot)
	scope := g.scopeOf(span)
	slot.Confine(scope)
	g.Slots.Enter(slot, 0)
	c, err := g.newPruner(spanOptions(span), w, g.Slots.AdvanceScope(scope), stop)
	if err != nil {
		return nil, err
	}
	return c, c.close(run(c))
}

// scopeOf returns the scope whose GC horizon applies to a span that lies within one storage. For other spans it returns
// nil, which stands for the store-wide horizon.
func (g *Collector) scopeOf(span kv.Span) *mvcc.Scope {
	if !withinStorage(span) {
		return nil
	}
	return g.Slots.ScopeOf(kv.StorageOf(span.Start))
}

func withinStorage(span kv.Span) bool {
	return len(span.Start) >= kv.StorageLen && span.End != nil && bytes.Compare(span.End, kv.StorageOf(span.Start).Span().End) <= 0
}

func spanOptions(span kv.Span) *pebble.IterOptions {
	opts := pebble.IterOptions{LowerBound: store.AppendBare(nil, span.Start)}
	if span.End != nil {
		opts.UpperBound = store.AppendBare(nil, span.End)
	}
	return &opts
}

func (g *Collector) newPruner(opts *pebble.IterOptions, w sink, safe kv.Timestamp, stop func() error) (*pruner, error) {
	if err := g.Store.Failed(); err != nil {
		return nil, err
	}
	it, err := g.Store.NewIter(opts)
	if err != nil {
		return nil, store.Wrap("vacuum", err)
	}
	return &pruner{gc: g, it: it, garbage: w, safe: safe, stop: stop}, nil
}

// keyState is what a pruner has learned from the newer versions of the current key.
type keyState struct {
	retained  mvcc.Moments
	successor kv.Timestamp // of the last committed version
	replaced  bool         // a version that has not aborted was met
	seen      bool         // a version at or below the safe horizon was met
	hides     bool         // an older version than that one is retained
}

// key prunes the versions of the iterator's current key, moves to the next key, and reports whether there is one.
func (c *pruner) key() (more bool, err error) {
	full := c.it.Key()
	n := store.Split(full)
	c.prefix = append(c.prefix[:0], full[:n]...)
	k := keyState{retained: c.gc.Retention.Moments(kv.StorageOf(c.prefix))}
	if k.retained != nil && c.survivors != nil { // a pending tombstone could not be copied in order
		return false, errNotWorthwhile
	}
	c.pending = c.pending[:0]
	for more = true; more; more = c.it.Next() {
		key := c.it.Key()
		if store.Split(key) != n || !bytes.Equal(key[:n], c.prefix) {
			break
		}
		if c.steps++; c.steps%stopEvery == 0 {
			if err := c.stop(); err != nil {
				return false, err
			}
		}
		c.read += int64(len(key) + valueLen(c.it))
		before := c.removals
		if err := c.version(key, &k); err != nil {
			return false, err
		}
		if c.survivors != nil && c.removals == before {
			value, err := c.it.ValueAndErr()
			if err == nil {
				err = c.survivors.Keep(key, value)
			}
			if err != nil {
				return false, store.Wrap("vacuum", err)
			}
		}
	}
	if err := c.it.Error(); err != nil {
		return false, store.Wrap("vacuum", err)
	}
	if err := c.removePending(k.hides); err != nil {
		return false, err
	}
	return more, c.garbage.flushIfFull()
}

// version removes the iterator's current version if it is garbage.
func (c *pruner) version(key []byte, k *keyState) error {
	ts, kind, versioned := store.Version(key)
	if !versioned {
		return nil
	}
	at, fate := c.gc.Runs.Fate(ts, kind)
	if fate == mvcc.InProgress {
		k.replaced = true
		return nil
	}
	needed := fate != mvcc.Aborted && (!k.seen || k.retained.Needs(at, k.successor))
	if fate != mvcc.Aborted {
		k.successor = at
	}
	if needed && k.seen {
		k.hides = true
		return nil
	}
	if !needed {
		c.stats.Dead++
		c.stats.Removed++
		return c.remove(key, valueLen(c.it))
	}
	stored, err := c.it.ValueAndErr()
	if err != nil {
		return store.Wrap("vacuum", err)
	}
	flags, _, _, err := mvcc.ParseValue(stored)
	if err != nil {
		return err
	}
	newest, deleted := !k.replaced, flags&mvcc.Deleted != 0
	switch {
	case newest && !deleted:
		c.stats.Rows++
	case !newest:
		c.stats.Dead++
	}
	k.replaced, k.seen = true, at <= c.safe
	switch {
	case !k.seen || !newest || !deleted:
		return nil
	case c.gc.tombstones.has(c.prefix, at):
		c.held++
		return nil
	}
	return c.removeTombstone(key, k.retained != nil) // older versions go with it
}

// removeTombstone removes a tombstone that is the newest version of its key, unless it hides a row in a compressed
// segment or one that a fork inherits from its parent. mayHide says that a pin or fork may retain an older version of
// the key; the decision is then left to removePending.
func (c *pruner) removeTombstone(version []byte, mayHide bool) error {
	if c.gc.Retention.Segments(kv.StorageOf(version)) != nil { // scans of its segments have to find every deletion
		return nil
	}
	inherited, err := c.gc.Reader.GetInherited(store.UserKey(version))
	switch {
	case err != nil || inherited.OK:
		return err
	case mayHide:
		c.pending = append(c.pending, removal{key: bytes.Clone(version)})
		return nil
	}
	return c.remove(version, 0)
}

func (c *pruner) removePending(keepTombstone bool) error {
	list := c.pending
	c.pending = c.pending[:0]
	for i, r := range list {
		if i == 0 && keepTombstone {
			continue
		}
		if err := c.remove(r.key, r.valueLen); err != nil {
			return err
		}
	}
	return nil
}

func valueLen(it *pebble.Iterator) int {
	v := it.LazyValue()
	return v.Len()
}

func (c *pruner) remove(version []byte, valueLen int) error {
	if len(c.pending) > 0 { // the deleter needs the versions in order
		c.pending = append(c.pending, removal{bytes.Clone(version), valueLen})
		return nil
	}
	c.bytes += int64(len(version) + valueLen)
	c.removals++
	return c.garbage.add(version)
}

func (c *pruner) close(err error) error {
	if e := c.it.Close(); err == nil {
		err = store.Wrap("vacuum", e)
	}
	return err
}
