package gc

import (
	"bytes"
	"slices"
	"sync"
	"time"

	"datapunk/kv"
	"datapunk/kv/mvcc"
	"datapunk/kv/store"

	"github.com/cockroachdb/pebble/v2"
)

const (
	keyQueueSize  = 1 << 15               // the capacity of keyQueue
	collectBudget = 20 * time.Millisecond // for each round, which is at most a tenth of a core
	// While more than keyBacklog keys are queued, a round may take up to backlogBudget. A key that finds the queue full
	// is collected as part of a span, which costs far more.
	keyBacklog    = keyQueueSize / 8
	backlogBudget = 150 * time.Millisecond
	lookupBatch   = 512 // keys whose versions are read from the store together, in key order
	budgetCheck   = 32  // keys between two reads of the clock
)

// keyQueue is a ring buffer of the keys whose older versions may be garbage, in commit order. When it is full, further
// keys are queued as spans in the spanQueue instead.
type keyQueue struct {
	sync.Mutex
	ring  []queuedKey
	first int
	n     int
	// held has the keys that were set aside because an old snapshot still needs their versions, although it does not
	// affect other scopes (mvcc.Scope). Left in the ring, they would block the keys of those scopes.
	held []heldKeys
}

// heldKeys lists the keys of one scope that wait for its GC horizon to advance, in commit order. The list is never
// empty.
type heldKeys struct {
	scope *mvcc.Scope
	keys  []queuedKey
}

type queuedKey struct {
	key []byte
	at  kv.Timestamp
}

func (t *keyQueue) add(key []byte, at kv.Timestamp) (room bool) {
	t.Lock()
	defer t.Unlock()
	if t.n == len(t.ring) {
		return false
	}
	e := &t.ring[(t.first+t.n)%len(t.ring)]
	e.key, e.at = append(e.key[:0], key...), at
	t.n++
	return true
}

// budget returns the time that a round of collection may take.
func (t *keyQueue) budget() time.Duration {
	t.Lock()
	defer t.Unlock()
	if t.n > keyBacklog {
		return backlogBudget
	}
	return collectBudget
}

// each calls fn for all queued keys. The caller holds the lock.
func (t *keyQueue) each(fn func(*queuedKey)) {
	for i := range t.n {
		fn(&t.ring[(t.first+i)%len(t.ring)])
	}
	for _, h := range t.held {
		for i := range h.keys {
			fn(&h.keys[i])
		}
	}
}

// take dequeues the next key to collect into e, and reports whether there was one. It prefers a key that was set aside
// and that its scope's GC horizon has now passed. Otherwise it takes the head of the ring, unless that was written
// after limit.
func (t *keyQueue) take(e *queuedKey, round *mvcc.Round, limit kv.Timestamp) bool {
	t.Lock()
	defer t.Unlock()
	for i := range t.held {
		if h := &t.held[i]; h.keys[0].at <= round.Safe(h.scope) {
			*e, h.keys[0] = h.keys[0], queuedKey{}
			if h.keys = h.keys[1:]; len(h.keys) == 0 {
				t.held = slices.Delete(t.held, i, i+1)
			}
			return true
		}
	}
	head := &t.ring[t.first]
	if t.n == 0 || head.at > limit {
		return false
	}
	e.key, e.at = append(e.key[:0], head.key...), head.at
	t.first = (t.first + 1) % len(t.ring)
	t.n--
	return true
}

// hold sets a key aside until the GC horizon of its scope passes it. It returns false if there is no room: all scopes
// together may hold as many keys as the ring.
func (t *keyQueue) hold(scope *mvcc.Scope, e queuedKey) (room bool) {
	t.Lock()
	defer t.Unlock()
	total, own := 0, len(t.held)
	for i, h := range t.held {
		if total += len(h.keys); h.scope == scope {
			own = i
		}
	}
	if total >= len(t.ring) {
		return false
	}
	if own == len(t.held) {
		t.held = append(t.held, heldKeys{scope: scope})
	}
	t.held[own].keys = append(t.held[own].keys, queuedKey{bytes.Clone(e.key), e.at})
	return true
}

// count returns the number of queued keys in a storage.
func (t *keyQueue) count(id kv.StorageID) (n int64) {
	t.Lock()
	defer t.Unlock()
	t.each(func(e *queuedKey) {
		if len(e.key) > 0 && kv.StorageOf(e.key) == id {
			n++
		}
	})
	return n
}

// forget removes the keys of a span that has been vacuumed up to the horizon safe.
func (t *keyQueue) forget(span kv.Span, safe kv.Timestamp) {
	t.Lock()
	defer t.Unlock()
	t.each(func(e *queuedKey) {
		if e.at <= safe && within(e.key, span) {
			e.key = e.key[:0]
		}
	})
}

// within reports whether a key is in a span.
func within(key []byte, span kv.Span) bool {
	return bytes.Compare(key, span.Start) >= 0 && (span.End == nil || bytes.Compare(key, span.End) < 0)
}

// CollectKeys removes the old versions of queued keys, until its time budget is spent. The row cache usually knows
// these versions, which saves a read. storeSafe is the store-wide GC horizon, from Slots.Advance. Calls must be
// serialized.
func (g *Collector) CollectKeys(storeSafe kv.Timestamp) (err error) {
	defer g.compactCollected()
	w := &deleter{gc: g, batch: g.Store.NewBatch(), unordered: true}
	defer func() { err = w.end(err) }()
	var c *pruner // for the keys whose versions the cache does not know
	defer func() {
		if c != nil {
			err = c.close(err)
		}
	}()
	var unknown []keyLookup
	lookUp := func() (err error) {
		if c == nil && len(unknown) > 0 {
			if c, err = g.newPruner(&pebble.IterOptions{UseL6Filters: true}, w, 0, func() error { return nil }); err != nil {
				return err
			}
		}
		err, unknown = g.pruneKeys(c, unknown), unknown[:0]
		return err
	}
	var next queuedKey
	var versioned []byte
	var old []mvcc.Stored
	start, round, limit := g.Clock.Now(), g.Slots.NewRound(storeSafe), max(storeSafe, g.Slots.Limit())
	for n := 1; n%budgetCheck != 0 || g.Clock.Now().Sub(start) < g.keys.budget(); n++ {
		if !g.keys.take(&next, round, limit) {
			break
		}
		key, at := next.key, next.at
		if len(key) == 0 {
			continue // vacuumed
		}
		scope := g.Slots.ScopeOf(kv.StorageOf(key))
		safe := round.Safe(scope)
		if at > safe {
			if !g.keys.hold(scope, next) {
				g.enqueueAsSpan(key, at, at)
			}
			continue
		}
		cache := g.Cache
		head, found, known := cache.Newest(key)
		if known && found && head.TS != at {
			continue // replaced again, so a later entry covers it
		}
		if known && found && head.Flags&mvcc.Deleted == 0 {
			var all bool
			if old, all = cache.Garbage(old[:0], key, safe, g.Retention); all {
				for _, v := range old {
					versioned = store.AppendVersion(versioned[:0], key, v.TS, v.Kind)
					if err := w.add(versioned); err != nil {
						return err
					}
				}
				continue
			}
		}
		if unknown = append(unknown, keyLookup{store.AppendBare(make([]byte, 0, len(key)+1), key), safe}); len(unknown) == lookupBatch {
			if err := lookUp(); err != nil {
				return err
			}
		}
	}
	return lookUp()
}

// keyLookup is a key whose garbage the row cache could not list, with the GC horizon of its storage.
type keyLookup struct {
	bare []byte
	safe kv.Timestamp
}

// pruneKeys reads the versions of keys from the store, and removes the garbage. In key order each seek stays in the
// files of the last one, and the deletions enter the memtable without a full search. A prefix seek lets Pebble use the
// sstables' Bloom filters.
func (g *Collector) pruneKeys(c *pruner, keys []keyLookup) error {
	slices.SortFunc(keys, func(a, b keyLookup) int { return store.Comparer.Compare(a.bare, b.bare) })
	for _, k := range slices.CompactFunc(keys, func(a, b keyLookup) bool { return bytes.Equal(a.bare, b.bare) }) {
		if c.safe = k.safe; !c.it.SeekPrefixGE(k.bare) {
			continue
		}
		before := c.bytes
		if _, err := c.key(); err != nil {
			return err
		}
		if key := store.UserKey(k.bare); kv.IsOverflow(key) {
			g.overflows.collect(kv.StorageOf(key), c.bytes-before)
		}
	}
	return nil
}

// overflowGarbage counts the bytes of collected large values since the last request for a compaction.
type overflowGarbage struct {
	collected map[kv.StorageID]int64
	total     int64
}

// worthCompaction is the size of collected large values that triggers a compaction. It keeps updates of a small table
// from forcing constant flushes.
const worthCompaction = 32 << 20

func (o *overflowGarbage) collect(id kv.StorageID, bytes int64) {
	if o.collected == nil {
		o.collected = map[kv.StorageID]int64{}
	}
	o.collected[id] += bytes
	o.total += bytes
}

// compactCollected requests the compaction of deleted large values. Their tombstones are too few to trigger one.
func (g *Collector) compactCollected() {
	o := &g.overflows
	if o.total < worthCompaction {
		return
	}
	for id, bytes := range o.collected {
		g.Space.NoteGarbage(id.Span(), bytes)
	}
	o.collected, o.total = nil, 0
}
