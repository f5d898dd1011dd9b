package scrub

import (
	"context"
	"maps"
	"math"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/access"
	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/kv"
	"datapunk/server/maintenance"
	"datapunk/server/node/identity"
)

// This file keeps the indexes of earlier releases out of plans until they have been checked. A reset or a branch can bring one
// back at any time, so a check applies to a storage, and to what is forked from it afterwards.

// oldCheck says that an index was compared with the rows in the storage Table, by the time At.
type oldCheck struct {
	Table kv.StorageID `json:"table"`
	At    kv.Timestamp `json:"at"`
}

// checkedCell has the checks by the storage of the index. It is replicated, since followers compare no indexes.
const checkedCell identity.Cell[map[kv.StorageID]oldCheck] = "checked indexes"

// suspectIndex reports whether an earlier release may have written other entries than this one would: from wrong segments, or by
// other case rules and functions.
func suspectIndex(c catalog.Snapshot, table *desc.Relation, x *desc.IndexDef) bool {
	affected := func(n int16) bool { return n > 0 && maintenance.IsAffected(c, &table.Columns[n-1]) }
	computed := func(stored string) bool {
		return stored != "" && (mayHaveChanged(c, table, stored) || slices.ContainsFunc(token.Columns(stored), affected))
	}
	return x.Method != "btree" || x.HasDerivedKey() || computed(x.Predicate) || slices.ContainsFunc(x.Include, affected) ||
		slices.ContainsFunc(x.Keys, func(k desc.IndexKey) bool { return affected(k.Column) || computed(k.Expr) })
}

// descends reports whether a storage, or one from which it was forked, meets a condition. until is the time up to which the contents
// were inherited.
func (s *Scrubber) descends(storage uint32, from func(id kv.StorageID, until kv.Timestamp) bool) bool {
	for id, until, ok := kv.StorageID(storage), kv.Timestamp(math.MaxInt64), true; ok; id, until, ok = s.Origin(id) {
		if from(id, until) {
			return true
		}
	}
	return false
}

// awaitsCheck reports whether an index is suspect, has entries of an earlier release, and has not been compared with its rows since.
func (s *Scrubber) awaitsCheck(c catalog.Snapshot, x *desc.Relation) bool {
	if x.OID >= s.record.Old || x.OID < desc.FirstUser || x.Storage == 0 { // these fields of the record never change
		return false
	}
	table := c.Relation(x.Index.Table)
	isOld := func(id kv.StorageID, until kv.Timestamp) bool {
		return id <= s.record.OldStorage || until <= s.record.OldUntil
	}
	if table == nil || table.Primary == x.OID || !suspectIndex(c, table, x.Index) || !s.descends(x.Storage, isOld) {
		return false
	}
	checks := *s.checked.Load()
	return !s.descends(x.Storage, func(id kv.StorageID, until kv.Timestamp) bool {
		check, found := checks[id]
		return found && check.At <= until &&
			s.descends(table.Storage, func(id kv.StorageID, until kv.Timestamp) bool { return id == check.Table && check.At <= until })
	})
}

// withholds implements maintenance.Node.WithholdsIndex. A primary key has no nulls, and so no zeros. Queries may need a ranked index
// to run at all.
func (s *Scrubber) withholds(c catalog.Snapshot, x *desc.Relation) bool {
	if x.Index.Primary || x.Index.Invalid || x.Index.Unused || !s.awaitsCheck(c, x) || access.Ranked(x.Index.Method) != nil {
		return false
	}
	s.wanted.Store(true)
	return true
}

// checkOldIndexes compares those that await it, without waiting for idle time.
func (s *Scrubber) checkOldIndexes(ctx context.Context) {
	if s.record.Old == 0 {
		return
	}
	s.wanted.Store(false)
	if s.shareChecks(ctx); !s.checksReplicated() {
		return
	}
	defer s.shareChecks(ctx)
	tables := s.tablesOf(s.Node.Catalog.Loaded()) // a plan that wants an index of another database loads its catalog
	if state, err := sharedCell.Load(s.Node.DB); err != nil || !state.Upgraded {
		tables = s.tables()
	}
	for t := range tables {
		for _, c := range indexesOf(t) {
			if !s.awaitsCheck(c.catalog, c.relation) {
				continue
			}
			if _, verified := s.record.Verified[c.id]; verified { // with other rows
				s.change(func(r *record) { delete(r.Verified, c.id) })
				delete(s.progress, c.id)
			}
			result := unfinished
			for result == unfinished && ctx.Err() == nil {
				result = s.step(ctx, c)
			}
			if result == finished {
				s.addChecks(map[kv.StorageID]oldCheck{c.id.storage(): {kv.StorageID(c.table.Storage), s.Node.DB.Visible()}})
			}
		}
	}
}

// addChecks lets plans use more indexes.
func (s *Scrubber) addChecks(more map[kv.StorageID]oldCheck) {
	known := *s.checked.Load()
	all := maps.Clone(known)
	for id, check := range more {
		if check.At > all[id].At {
			all[id] = check
		}
	}
	if !maps.Equal(all, known) {
		s.checked.Store(&all)
		s.Node.IndexReleases.Add(1)
	}
}

// shareChecks reads the stored checks, and stores this node's. After an error, the next call tries again.
func (s *Scrubber) shareChecks(ctx context.Context) {
	stored, _ := checkedCell.Load(s.Node.DB)
	s.addChecks(stored)
	if all := *s.checked.Load(); !maps.Equal(all, stored) && s.checksReplicated() {
		_ = checkedCell.Update(ctx, s.Node.DB, func(stored *map[kv.StorageID]oldCheck) error { *stored = all; return nil })
	}
}
