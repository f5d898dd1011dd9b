package scrub

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"
	"time"

	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/executor/distribution"
	"datapunk/executor/verify"
	"datapunk/index/column"
	"datapunk/kv"
	"datapunk/server/maintenance"
)

// copyID is the storage of a copy, with its Raft group in the upper half. A later copy has a higher storage.
type copyID uint64

func idOf(group kv.GroupID, storage kv.StorageID) copyID { return copyID(group)<<32 | copyID(storage) }

func (id copyID) storage() kv.StorageID { return kv.StorageID(id) }

// dataCopy is an index, or those column segments of a table that one build has written.
type dataCopy struct {
	id       copyID
	subject  // the index, or the table
	table    *desc.Relation
	segments maintenance.Segments // zero for an index
	urgent   bool                 // it does not wait for idle time
}

// progress is what the scrubber has done with a copy since the start.
type progress struct {
	index     verify.IndexPass
	segment   int          // the number of the next one
	began     kv.Timestamp // of the present pass, or 0
	notBefore time.Time    // the next pass
	again     bool         // it differs, as did the one that it has replaced
	abandoned bool         // it is out of use, and could not be replaced
}

// recheckNaps is the least time between two passes over a copy, in multiples of autovacuum_naptime.
const recheckNaps = 60

// tables yields the permanent and unlogged relations that store rows, in all databases. That loads every catalog.
func (s *Scrubber) tables() iter.Seq[subject] {
	return s.tablesOf(s.Node.Catalog.Databases(store.Every))
}

// tablesOf is tables for some databases.
func (s *Scrubber) tablesOf(databases []*desc.Database) iter.Seq[subject] {
	return func(yield func(subject) bool) {
		for _, d := range databases {
			snapshot, err := s.Node.Catalog.Latest(d.OID)
			if err != nil {
				continue
			}
			for o := range snapshot.All(desc.ClassRelation) {
				r := o.(*desc.Relation)
				if r.OID >= desc.FirstUser && r.HasRows() && r.Storage != 0 && r.Partition == nil && r.Persistence != desc.Temp &&
					!yield(subject{d, snapshot, r}) {
					return
				}
			}
		}
	}
}

// copies lists this node's column segments, and optionally the indexes, of the databases whose catalogs are loaded. The others are
// checked when they are next used.
func (s *Scrubber) copies(ctx context.Context, indexes bool) (list []dataCopy) {
	for t := range s.tablesOf(s.Node.Catalog.Loaded()) {
		for _, segments := range s.Node.SegmentsOf(ctx, t.database.OID, t.relation) {
			for _, storage := range segments.Newest.Storages() {
				list = append(list, dataCopy{id: idOf(segments.Group, storage), subject: t, table: t.relation, segments: segments})
			}
		}
		if indexes {
			list = append(list, indexesOf(t)...)
		}
	}
	return list
}

func indexesOf(t subject) (list []dataCopy) {
	for _, oid := range t.relation.Indexes {
		if x := t.catalog.Relation(oid); x != nil && oid != t.relation.Primary && !x.Index.Invalid && !t.database.NoConnect {
			list = append(list, dataCopy{id: idOf(kv.MetaGroup, kv.StorageID(x.Storage)), subject: subject{t.database, t.catalog, x}, table: t.relation})
		}
	}
	return list
}

// due lists the copies to work on: the urgent ones, those that were never compared, newest first, and those that have changed since,
// oldest first. It forgets the copies that are gone.
func (s *Scrubber) due(ctx context.Context) []dataCopy {
	list, live := s.copies(ctx, true), map[copyID]bool{}
	for i := range list {
		c := &list[i]
		live[c.id], c.urgent = true, s.replaced[c.object()] || c.segments.Newest != nil && c.segments.Newest.Withheld()
	}
	maps.DeleteFunc(s.progress, func(id copyID, _ *progress) bool { return !live[id] })
	s.addUnloaded(live)
	s.mu.Lock()
	maps.DeleteFunc(s.record.Verified, func(id copyID, _ kv.Timestamp) bool { return !live[id] })
	s.mu.Unlock()
	indexes := s.checksReplicated()
	list = slices.DeleteFunc(list, func(c dataCopy) bool { return c.segments.Newest == nil && !indexes || !s.isDue(c) })
	rank := func(c dataCopy) int {
		if c.urgent {
			return 0
		}
		return 1
	}
	slices.SortFunc(list, func(a, b dataCopy) int {
		return cmp.Or(rank(a)-rank(b), cmp.Compare(s.record.Verified[a.id], s.record.Verified[b.id]), cmp.Compare(b.id.storage(), a.id.storage()))
	})
	return list
}

// minRemembered is the size of a copy below which its check is forgotten when its catalog is evicted, so that the record does not
// grow with the number of databases.
const minRemembered = 1 << 20

// addUnloaded adds the verified copies that may belong to a database whose catalog is not loaded.
func (s *Scrubber) addUnloaded(live map[copyID]bool) {
	segments := s.Node.SegmentStorages()
	slices.Sort(segments)
	var indexes []uint32
	for id := range s.record.Verified {
		if _, found := slices.BinarySearch(segments, id.storage()); found {
			live[id] = true
		} else if !live[id] && s.Node.Tables.StorageSize(uint32(id.storage())) >= minRemembered {
			indexes = append(indexes, uint32(id.storage()))
		}
	}
	for storage := range s.Node.Catalog.DatabasesOf(indexes) {
		live[idOf(kv.MetaGroup, kv.StorageID(storage))] = true
	}
}

// isDue needs no I/O. A copy of before the start is due until its first step has looked for changes.
func (s *Scrubber) isDue(c dataCopy) bool {
	p := s.progress[c.id]
	verified, known := s.record.Verified[c.id]
	switch {
	case p != nil && (p.abandoned || s.now().Before(p.notBefore) && !(c.urgent && known)):
		return false
	case !known || c.urgent:
		return true
	case c.segments.Group != kv.MetaGroup:
		return false
	}
	db, ok := kv.As[kv.VersionedDB](s.Node.DB)
	return p == nil || p.began != 0 || p.notBefore.IsZero() || !ok || c.segments.Newest == nil && distribution.Placed(s.Node.DB, c.table) ||
		slices.ContainsFunc(c.inputs(), func(id kv.StorageID) bool { return db.StorageVersion(id) > verified })
}

// inputs are the storages whose changes can make a copy wrong. Scans read changed rows in place of the segments', so those do not count.
func (c dataCopy) inputs() []kv.StorageID {
	if c.segments.Newest != nil {
		return []kv.StorageID{c.id.storage()}
	}
	return []kv.StorageID{c.id.storage(), kv.StorageID(c.table.Storage)}
}

// changedSince reports whether the inputs of a copy have changed after a snapshot, and returns the present one.
func (s *Scrubber) changedSince(ctx context.Context, c dataCopy, since kv.Timestamp) (changed bool, now kv.Timestamp, _ error) {
	txn, end := kv.Begin(s.Node.DB, kv.TxnOptions{ReadOnly: true})
	defer end()
	view, err := txn.View(ctx)
	if err != nil {
		return false, 0, err
	}
	defer view.Close()
	for _, id := range c.inputs() {
		if n, err := column.CountChanges(ctx, view, id.Span(), since, 1); n > 0 || err != nil {
			return true, view.Snapshot(), err
		}
	}
	return false, view.Snapshot(), nil
}
