package partition

import (
	"bytes"

	"datapunk/kv"
	"datapunk/kv/mvcc"
	"datapunk/kv/store"

	"github.com/cockroachdb/pebble/v2"
)

// cleaner removes versions that no view at or above safe needs, key by key.
type cleaner struct {
	set   *Set
	it    *pebble.Iterator
	waste *waste
	safe  kv.Timestamp
	// stop, asked every now and then, ends it early.
	stop  func() error
	stats kv.VacuumStats
	bytes int64 // of the versions removed
	steps int

	prefix []byte
	// pending are a tombstone and the garbage below it, until it is known whether the tombstone hides a retained version.
	pending []removal
}

// removal is a version that is garbage.
type removal struct {
	key      []byte
	valueLen int
}

const stopEvery = 1 << 10 // versions between two questions to stop

// clean lets run add what no view can need of a span to the waste.
func (s *Set) clean(span kv.Span, w *waste, stop func() error, run func(*cleaner) error) (*cleaner, error) {
	// The slot keeps the entries of aborted runs until the iterator is closed:
	// without its entry an aborted version would count as committed.
	slot := s.Slots.Add()
	defer s.Slots.Remove(slot)
	s.Slots.Enter(slot, 0)
	c, err := s.newCleaner(spanOptions(span), w, s.Slots.Advance(), stop)
	if err != nil {
		return nil, err
	}
	return c, c.close(run(c))
}

func spanOptions(span kv.Span) *pebble.IterOptions {
	opts := pebble.IterOptions{LowerBound: store.AppendBare(nil, span.Start)}
	if span.End != nil {
		opts.UpperBound = store.AppendBare(nil, span.End)
	}
	return &opts
}

func (s *Set) newCleaner(opts *pebble.IterOptions, w *waste, safe kv.Timestamp, stop func() error) (*cleaner, error) {
	if err := s.Store.Failed(); err != nil {
		return nil, err
	}
	it, err := s.Store.NewIter(opts)
	if err != nil {
		return nil, store.Wrap("vacuum", err)
	}
	return &cleaner{set: s, it: it, waste: w, safe: safe, stop: stop}, nil
}

// all cleans every key.
func (c *cleaner) all() (err error) {
	for more := c.it.First(); more && err == nil; {
		more, err = c.key()
	}
	return err
}

// key cleans the key on which the iterator stands, and moves behind it; more = false: there is none.
func (c *cleaner) key() (more bool, err error) {
	full := c.it.Key()
	n := store.Split(full)
	c.prefix = append(c.prefix[:0], full[:n]...)
	seen := false // a version at or below the safe horizon was met
	newest := true
	retained, hides := c.set.Retention.Moments(storageOf(c.prefix)), false
	var successor kv.Timestamp
	c.pending = c.pending[:0]
	for more = true; more; more = c.it.Next() {
		if c.steps++; c.steps%stopEvery == 0 {
			if err := c.stop(); err != nil {
				return false, err
			}
		}
		key := c.it.Key()
		if store.Split(key) != n || !bytes.Equal(key[:n], c.prefix) {
			break
		}
		ts, kind, versioned := store.Version(key)
		if !versioned {
			continue
		}
		at, fate := c.set.Runs.Fate(ts, kind)
		if fate == mvcc.InProgress {
			newest = false
			continue
		}
		needed := fate != mvcc.Aborted && (!seen || retained.Needs(at, successor))
		if fate != mvcc.Aborted {
			successor = at
		}
		if needed && seen {
			hides = true
			continue
		}
		if !needed {
			c.stats.Dead++
			c.stats.Removed++
			if err := c.remove(key, valueLen(c.it)); err != nil {
				return false, err
			}
			continue
		}
		stored, err := c.it.ValueAndErr()
		if err != nil {
			return false, store.Wrap("vacuum", err)
		}
		flags, _, _, err := mvcc.ParseValue(stored)
		if err != nil {
			return false, err
		}
		switch deleted := flags&mvcc.Deleted != 0; {
		case newest && !deleted:
			c.stats.Rows++
		case !newest:
			c.stats.Dead++
		}
		if at <= c.safe {
			seen = true
			if newest && flags&mvcc.Deleted != 0 && !c.set.kept.has(c.prefix, at) { // what it hides goes with it
				if err := c.removeTombstone(key, retained != nil); err != nil {
					return false, err
				}
			}
		}
		newest = false
	}
	if err := c.it.Error(); err != nil {
		return false, store.Wrap("vacuum", err)
	}
	if err := c.removePending(hides); err != nil {
		return false, err
	}
	return more, c.waste.full()
}

// removeTombstone removes the newest version of a key, unless it hides an inherited row. If it may hide a retained version, the
// decision is left to removePending.
func (c *cleaner) removeTombstone(version []byte, mayHide bool) error {
	if c.set.Retention.Segments(storageOf(version)) != nil { // scans of its segments have to find every deletion
		return nil
	}
	inherited, err := c.set.Reader.GetInherited(store.UserKey(version))
	switch {
	case err != nil || inherited.OK:
		return err
	case mayHide:
		c.pending = append(c.pending, removal{key: bytes.Clone(version)})
		return nil
	}
	return c.remove(version, 0)
}

func (c *cleaner) removePending(keepTombstone bool) error {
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

func (c *cleaner) remove(version []byte, valueLen int) error {
	if len(c.pending) > 0 { // the waste takes versions in order
		c.pending = append(c.pending, removal{bytes.Clone(version), valueLen})
		return nil
	}
	c.bytes += int64(len(version) + valueLen)
	return c.waste.add(version)
}

func (c *cleaner) close(err error) error {
	if e := c.it.Close(); err == nil {
		err = store.Wrap("vacuum", e)
	}
	return err
}
