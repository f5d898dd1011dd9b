package session

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/tally"
	"datapunk/internal/knob"
	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/datetime"
)

// figures are the statistics that a transaction has looked at. It sees them again as they were, so that its queries agree
// with each other (stats_fetch_consistency).
type figures struct {
	relations map[types.OID]relationFigures
	functions map[types.OID]functionFigures
	databases map[types.OID]tally.Database
	// whole is when all were taken at once, or 0. What is not among them was not there then.
	whole datetime.Timestamp
}

// relationFigures are what is known of a table or an index at one moment.
type relationFigures struct {
	tally.Total
	live, dead, changed int64 // rows
	lookedUp            int64 // rows that its indexes have led to
}

// functionFigures are the calls of a function, if there were any.
type functionFigures struct {
	tally.Calls
	called bool
}

// seen gives the transaction's figures. They are new for each look if none are to be kept.
func (x state) seen(snapshot catalog.Snapshot) *figures {
	consistency := knob.StatsFetchConsistency.In(x.s)
	if x.s.figures != nil && consistency != "none" {
		return x.s.figures
	}
	x.s.engine.collect()
	f := &figures{relations: map[types.OID]relationFigures{}, functions: map[types.OID]functionFigures{}, databases: map[types.OID]tally.Database{}}
	x.s.figures = f
	if consistency != "snapshot" {
		return f
	}
	for o := range snapshot.All(desc.ClassRelation) {
		x.relationFigures(snapshot, o.ID().OID)
	}
	for o := range snapshot.All(desc.ClassProc) {
		x.functionFigures(snapshot, o.ID().OID)
	}
	for o := range snapshot.All(desc.ClassDatabase) {
		x.databaseFigures(snapshot, o.ID().OID)
	}
	f.whole = x.s.engine.Now()
	return f
}

// ForgetFigures is pg_stat_clear_snapshot.
func (x state) ForgetFigures() { x.s.figures = nil }

func (x state) relationFigures(snapshot catalog.Snapshot, oid types.OID) relationFigures {
	all, r := x.seen(snapshot), snapshot.Relation(oid)
	f, known := all.relations[oid]
	if known || all.whole != 0 || r == nil {
		return f
	}
	e := x.s.engine
	f.Total = e.tally.Relation(tally.ID{Database: x.s.database.OID, Relation: oid})
	if oid >= desc.FirstUser && r.HasRows() {
		f.live = max(int64(statistics{e, snapshot, nil}.Rows(oid))-f.Before.Live, 0)
		f.changed = max(e.counts.changed(r.Storage)-f.Before.Changed, 0)
		f.dead = e.DB.Dead(kv.StorageID(r.Storage))
		for _, index := range r.Indexes {
			f.lookedUp += e.tally.Relation(tally.ID{Database: x.s.database.OID, Relation: index}).Fetched
		}
	}
	all.relations[oid] = f
	return f
}

func (x state) functionFigures(snapshot catalog.Snapshot, oid types.OID) functionFigures {
	all := x.seen(snapshot)
	f, known := all.functions[oid]
	if known || all.whole != 0 || snapshot.Get(desc.ClassProc, oid) == nil {
		return f
	}
	f.Calls, f.called = x.s.engine.tally.Called(tally.ID{Database: x.s.database.OID, Relation: oid})
	all.functions[oid] = f
	return f
}

func (x state) databaseFigures(snapshot catalog.Snapshot, oid types.OID) tally.Database {
	all := x.seen(snapshot)
	f, known := all.databases[oid]
	if known || all.whole != 0 {
		return f
	}
	f = x.s.engine.tally.Database(oid)
	f.Times = f.Times.Plus(x.living(oid))
	all.databases[oid] = f
	return f
}
