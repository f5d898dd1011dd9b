package governor

import (
	"context"
	"encoding/binary"
	"iter"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/executor/largeobject"
	"datapunk/internal/clock"
	"datapunk/kv"
	"datapunk/types"
)

const (
	measureInterval = 10 * time.Second
	// minFlushInterval protects the store from writers that keep hitting a limit.
	minFlushInterval = 250 * time.Millisecond
)

// storageUse is an upper bound on a pool's size. The store only knows the size of files, so later writes count uncompressed until a
// flush. No write is refused before that.
type storageUse struct {
	measured    atomic.Int64
	committed   atomic.Int64 // since the last flush
	uncommitted atomic.Int64
}

func (u *storageUse) estimate() int64 {
	return u.measured.Load() + u.committed.Load() + u.uncommitted.Load()
}

// storageMeter measures the pools that limit storage.
type storageMeter struct {
	turn     chan struct{} // a mutex whose wait can be cancelled
	census   atomic.Pointer[census]
	earliest time.Duration // for the next flush
}

// census is what a measurement has learnt about storages.
type census struct {
	policy    *policy
	began     time.Duration
	flushed   bool
	relations map[kv.StorageID]storedRelation
}

type storedRelation struct {
	owner types.OID
	index bool
}

func (p *policy) storagePools(owner, database types.OID) []*pool {
	if owner == privilege.DatabaseOwner {
		owner = p.owners[database]
	}
	return p.poolsOf(p.scopesOf(owner, database), func(l *Limits) bool { return l.MaxStorage >= 0 })
}

func (g *Governor) measureInBackground() {
	select {
	case g.storage.turn <- struct{}{}:
		defer func() { <-g.storage.turn }()
		_ = g.measure(false) // only a flush fails, and the next writer reports that
	default:
	}
}

// remeasure returns after a measurement that began after the call.
func (g *Governor) remeasure(ctx context.Context, flush bool) error {
	m, asked := &g.storage, g.now()
	select {
	case m.turn <- struct{}{}:
		defer func() { <-m.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if c := m.census.Load(); c != nil && c.began > asked && (c.flushed || !flush) {
		return nil
	}
	if flush {
		if err := clock.Sleep(ctx, g.Clock, m.earliest-g.now()); err != nil {
			return err
		}
	}
	return g.measure(flush)
}

// measure sums the files of all relations by pool. It flushes the memtables for a pool that is new, and if asked to for one that seems
// full and has commits in them. The caller has the turn.
func (g *Governor) measure(flush bool) error {
	m, p := &g.storage, g.policy.Load()
	c := &census{policy: p, began: g.now(), flushed: flush, relations: map[kv.StorageID]storedRelation{}}
	if !p.limitsStorage {
		m.census.Store(c)
		return nil
	}
	last, committed, needsFlush := m.census.Load(), map[*pool]int64{}, false
	for scope, pool := range p.pools {
		if limit := p.limits[scope].MaxStorage; limit >= 0 {
			committed[pool] = pool.stored.committed.Load()
			isNew := last == nil || last.policy.limits[scope] == nil || last.policy.limits[scope].MaxStorage < 0
			needsFlush = needsFlush || isNew || flush && committed[pool] > 0 && pool.stored.estimate() > limit
		}
	}
	if needsFlush {
		if err := g.DB.Checkpoint(); err != nil {
			return err
		}
	}
	for _, d := range g.Catalogs.Loaded() { // only these get writes
		if snapshot, err := g.Catalog(d.OID); err == nil {
			maps.Insert(c.relations, storagesOf(snapshot))
		}
	}
	sizes := map[*pool]int64{}
	for database := range p.databases {
		g.measureDatabase(c, database, sizes)
	}
	for pool, n := range committed {
		if pool.stored.measured.Store(sizes[pool]); needsFlush {
			pool.stored.committed.Add(-n)
		}
	}
	m.census.Store(c)
	if now := g.now(); flush && needsFlush {
		m.earliest = now + max(4*(now-c.began), minFlushInterval)
	} else if flush {
		m.earliest = now + 4*(now-c.began)
	}
	return nil
}

// storagesOf iterates over the storages of a catalog's tables and indexes.
func storagesOf(snapshot catalog.Snapshot) iter.Seq2[kv.StorageID, storedRelation] {
	return func(yield func(kv.StorageID, storedRelation) bool) {
		for o := range snapshot.All(desc.ClassRelation) {
			table := o.(*desc.Relation)
			if table.Storage == 0 || table.Index != nil {
				continue
			}
			parts := append([]types.OID{table.OID}, table.Indexes...)
			if table.Dataflow != nil { // it counts as a part of its view
				table = snapshot.Relation(table.Dataflow.View)
			}
			for _, oid := range parts {
				if r := snapshot.Relation(oid); r != nil && r.Storage != 0 && (oid == table.OID || r.Storage != table.Storage) &&
					!yield(kv.StorageID(r.Storage), storedRelation{table.Owner, r.Index != nil}) {
					return
				}
			}
		}
	}
}

// ownedRun is a run of consecutive storages with one owner.
type ownedRun struct {
	first, last kv.StorageID
	owner       types.OID
}

type ownedRunsKey struct{}

func ownedRuns(snapshot catalog.Snapshot) any {
	var runs []ownedRun
	all := maps.Collect(storagesOf(snapshot))
	for _, id := range slices.Sorted(maps.Keys(all)) {
		if n := len(runs) - 1; n >= 0 && runs[n].last+1 == id && runs[n].owner == all[id].owner {
			runs[n].last = id
		} else {
			runs = append(runs, ownedRun{id, id, all[id].owner})
		}
	}
	return runs
}

func (g *Governor) measureDatabase(c *census, database types.OID, sizes map[*pool]int64) {
	runs, err := g.Catalogs.Derive(database, ownedRunsKey{}, ownedRuns)
	if err != nil {
		return // dropped meanwhile
	}
	add := func(owner types.OID, span kv.Span) {
		if pools := c.policy.storagePools(owner, database); len(pools) > 0 {
			size := g.DB.ApproximateSize(span)
			for _, p := range pools {
				sizes[p] += size
			}
		}
	}
	for _, r := range runs.([]ownedRun) {
		add(r.owner, kv.Span{Start: r.first.Span().Start, End: r.last.Span().End})
		add(r.owner, kv.Span{Start: r.first.Overflow().Span().Start, End: r.last.Overflow().Span().End})
	}
	largeObjects := func(database types.OID) []byte {
		return binary.BigEndian.AppendUint32(kv.StoragePrefix(nil, largeobject.Storage), uint32(database))
	}
	add(desc.Superuser, kv.Span{Start: largeObjects(database), End: largeObjects(database + 1)})
}
