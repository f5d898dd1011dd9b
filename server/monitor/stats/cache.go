package stats

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/tally"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/datetime"
)

// cache holds the statistics that a transaction has read, so that its queries agree (stats_fetch_consistency).
type cache struct {
	relations map[types.OID]relationStats
	functions map[types.OID]functionStats
	databases map[types.OID]tally.Database
	// takenAt is the time of a full snapshot, or 0.
	takenAt datetime.Timestamp
}

// relationStats are what is known of a table or an index at one moment.
type relationStats struct {
	tally.Total
	live, dead, changed int64 // rows
	lookedUp            int64 // rows that its indexes have led to
}

// functionStats are the calls of a function, if there were any.
type functionStats struct {
	tally.Calls
	called bool
}

// cached returns the transaction's cache; a new one each time if stats_fetch_consistency is none.
func (x *Reader) cached(snapshot catalog.Snapshot) *cache {
	consistency := setting.StatsFetchConsistency.In(x.env)
	if x.cache != nil && consistency != "none" {
		return x.cache
	}
	x.node.Collect()
	f := &cache{relations: map[types.OID]relationStats{}, functions: map[types.OID]functionStats{}, databases: map[types.OID]tally.Database{}}
	x.cache = f
	if consistency != "snapshot" {
		return f
	}
	for o := range snapshot.All(desc.ClassRelation) {
		x.relationStats(snapshot, o.ID().OID)
	}
	for o := range snapshot.All(desc.ClassProc) {
		x.functionStats(snapshot, o.ID().OID)
	}
	for o := range snapshot.All(desc.ClassDatabase) {
		x.databaseStats(snapshot, o.ID().OID)
	}
	f.takenAt = x.node.Now()
	return f
}

// ClearSnapshot implements pg_stat_clear_snapshot.
func (x *Reader) ClearSnapshot() { x.cache = nil }

func (x *Reader) relationStats(snapshot catalog.Snapshot, oid types.OID) relationStats {
	all, r := x.cached(snapshot), snapshot.Relation(oid)
	f, known := all.relations[oid]
	if known || all.takenAt != 0 || r == nil {
		return f
	}
	e := x.node
	f.Total = e.Tally.Relation(tally.ID{Database: x.env.Database.OID, Relation: oid})
	if oid >= desc.FirstUser && r.HasRows() {
		f.live = max(int64(e.Tables.Provider(snapshot, nil).Rows(oid))-f.Before.Live, 0)
		f.changed = max(e.Tables.Rows.Changed(r.Storage)-f.Before.Changed, 0)
		f.dead = e.DB.Dead(kv.StorageID(r.Storage))
		for _, index := range r.Indexes {
			f.lookedUp += e.Tally.Relation(tally.ID{Database: x.env.Database.OID, Relation: index}).Fetched
		}
	}
	all.relations[oid] = f
	return f
}

func (x *Reader) functionStats(snapshot catalog.Snapshot, oid types.OID) functionStats {
	all := x.cached(snapshot)
	f, known := all.functions[oid]
	if known || all.takenAt != 0 || snapshot.Get(desc.ClassProc, oid) == nil {
		return f
	}
	f.Calls, f.called = x.node.Tally.Called(tally.ID{Database: x.env.Database.OID, Relation: oid})
	all.functions[oid] = f
	return f
}

func (x *Reader) databaseStats(snapshot catalog.Snapshot, oid types.OID) tally.Database {
	all := x.cached(snapshot)
	f, known := all.databases[oid]
	if known || all.takenAt != 0 {
		return f
	}
	f = x.node.Tally.Database(oid)
	f.Times = f.Times.Plus(x.openSessionTimes(oid))
	all.databases[oid] = f
	return f
}
