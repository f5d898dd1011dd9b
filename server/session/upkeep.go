package session

import (
	"context"
	"errors"
	"strconv"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/tally"
	"datapunk/internal/knob"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/setting"
	"datapunk/types"
	"datapunk/types/datetime"
)

// upkeep is when a table's statistics are gathered without being asked: as autovacuum's settings say, unless the
// table has its own.
type upkeep struct {
	on        bool
	threshold float64            // rows that have changed
	scale     float64            // and the share of all that has
	nap       datetime.Timestamp // between two times, unless the table has grown
	log       int64              // ms from which on there is a line in the log, below 0: none
}

func (e *Engine) upkeep() upkeep {
	c := e.Configuration
	return upkeep{on: knob.Autovacuum.In(c) && knob.TrackCounts.In(c), threshold: float64(knob.AutovacuumAnalyzeThreshold.In(c)),
		scale: knob.AutovacuumAnalyzeScaleFactor.In(c), nap: datetime.Timestamp(knob.AutovacuumNaptime.In(c) * 1e6), log: knob.LogAutovacuumMinDuration.In(c)}
}

// of is the upkeep of a table with parameters of its own.
func (u upkeep) of(r *desc.Relation) upkeep {
	for _, o := range r.Options {
		name, value, _ := strings.Cut(o, "=")
		x, _ := strconv.ParseFloat(value, 64)
		switch name {
		case "autovacuum_enabled":
			on, _ := setting.ParseBool(value)
			u.on = u.on && on
		case "autovacuum_analyze_threshold":
			u.threshold = x
		case "autovacuum_analyze_scale_factor":
			u.scale = x
		case "log_autovacuum_min_duration":
			u.log = int64(x)
		}
	}
	return u
}

// Untended tells whether there is anything to do for the tables of a database.
func (e *Engine) Untended(database types.OID) bool {
	return e.Stale(database) != nil || e.unsegmented(database) != nil
}

// Stale lists the tables of a database that have changed much since their statistics were gathered.
func (e *Engine) Stale(database types.OID) (list []*desc.Relation) {
	snapshot, err := e.Catalog.Latest(database)
	if err != nil || e.Follows() {
		return nil // dropped, or the leader's to gather
	}
	all := e.upkeep()
	for o := range snapshot.All(desc.ClassRelation) {
		r := o.(*desc.Relation)
		if r.OID >= desc.FirstUser && r.HasRows() && r.Persistence != desc.Temp && e.counts.stale(r.Storage, e.Now(), all.of(r)) &&
			e.Now() >= e.counts.retry(r.Storage) {
			list = append(list, r)
		}
	}
	return list
}

// Upkept is something that was done for a table without being asked.
type Upkept struct {
	Table     string // database.schema.table
	LogFrom   int64  // ms from which on it is to be logged, below 0: never
	Hit, Read int64  // bytes of the table's blocks that were in memory, and on disk
	Size      int64  // bytes
	Cleaned   kv.Cleaned
}

func (e *Engine) upkept(database *desc.Database, snapshot catalog.Snapshot, r *desc.Relation) *Upkept {
	name := database.Name + "." + snapshot.Schema(r.Schema).Name + "." + r.Name
	return &Upkept{Table: name, LogFrom: e.upkeep().of(r).log, Size: e.storageSize(r.Storage)}
}

// Tend gathers the statistics of the stale tables of the session's database, each in a transaction of its own. around
// does what it is given, and may look at its time.
func (s *Session) Tend(ctx context.Context, around func(table *Upkept, do func() error) error) error {
	snapshot, err := s.engine.Catalog.Latest(s.database.OID)
	if err != nil {
		return nil // dropped
	}
	for _, r := range s.engine.Stale(s.database.OID) {
		if snapshot.Relation(r.OID) == nil {
			continue
		}
		what := s.engine.upkept(s.database, snapshot, r)
		err := around(what, func() error { return s.tend(ctx, r, what) })
		var e *pgerr.Error
		if errors.As(err, &e) && e.Code == pgerr.LockNotAvailable {
			continue // in use: next time
		}
		if errors.Is(err, kv.ErrCorrupt) || pgerr.Is(err, pgerr.DataCorrupted) { // the next rounds get to the other tables
			s.engine.counts.failed(r.Storage, s.engine.Now()+segmentFailed)
		}
		if err != nil {
			return err
		}
	}
	return s.statement(ctx, s.tendSegments)
}

func (s *Session) tend(ctx context.Context, r *desc.Relation, what *Upkept) error {
	blocks := func() tally.Blocks {
		s.engine.collect()
		return s.engine.tally.Relation(tally.ID{Database: s.database.OID, Relation: r.OID}).Blocks
	}
	before := blocks()
	err := s.statement(ctx, func(ctx context.Context) error {
		s.begin()
		defer s.end()
		if err := s.analyzeTable(ctx, r, func(t *tally.Total) *tally.Upkeep { return &t.AutoAnalyze }); err != nil {
			return err
		}
		return s.commit(ctx)
	})
	after := blocks()
	what.Read = after.Disk - before.Disk
	what.Hit = after.Touched - before.Touched - what.Read
	return err
}

// Cleaned lists the tables behind whose changes the store has cleaned up, and counts it as their vacuuming.
func (e *Engine) Cleaned() (list []*Upkept) {
	cleaned := e.DB.Cleaned()
	if len(cleaned) == 0 {
		return nil
	}
	all := e.storages()
	for storage, c := range cleaned {
		owner, ok := all[storage]
		if !ok {
			continue
		}
		snapshot, err := e.Catalog.Latest(owner.Database)
		if err != nil {
			continue // dropped
		}
		r := snapshot.Relation(owner.Relation)
		database, _ := snapshot.Get(desc.ClassDatabase, owner.Database).(*desc.Database)
		if r == nil || !r.HasRows() || r.OID < desc.FirstUser || database == nil {
			continue
		}
		e.tally.Keep(owner, func(t *tally.Total) { t.Vacuumed(&t.AutoVacuum, e.Now()) })
		what := e.upkept(database, snapshot, r)
		what.Cleaned = c
		list = append(list, what)
	}
	return list
}
