package session

import (
	"context"
	"errors"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/executor/ddl"
	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/integrity"
	"datapunk/types"
	"datapunk/types/datetime"
)

// Integrity is the node's knowledge of damaged files.
type Integrity interface {
	// Damage lists what has been found.
	Damage() []kv.CorruptionError
	// CheckOnline verifies all files and tables of the running node, and reports each fault.
	CheckOnline(ctx context.Context, report func(format string, args ...any)) error
}

// Objects lists the owners of all storages.
func (e *Engine) Objects() integrity.Objects {
	return integrity.List(e.Catalog, &e.Maintenance.Segments)
}

func (e *Engine) damage() []kv.CorruptionError {
	if e.Integrity == nil {
		return nil
	}
	return e.Integrity.Damage()
}

// selfRepairing reports whether the node has other members to repair itself from.
func (s *Session) selfRepairing() bool {
	m, err := s.member()
	return err == nil && len(m.Members()) > 1
}

// corruptionError translates kv.ErrCorrupt.
func (s *Session) corruptionError(err error) *pgerr.Error {
	damage, ok := errors.AsType[*kv.CorruptionError](err)
	if !ok {
		return pgerr.Newf(pgerr.DataCorrupted, "%v", err)
	}
	e := s.engine.Objects().ClientError(damage, s.database.Name)
	if s.selfRepairing() {
		e.Hint = integrity.MemberAdvice
	}
	return e
}

// corruptionView is datapunk.corruption: a row for each known damage and each object that it may affect.
var corruptionView = ownView{
	columns: []format.Column{
		{Name: "file", Type: types.Text}, {Name: "file_offset", Type: types.Int8}, {Name: "reason", Type: types.Text},
		{Name: "detected", Type: types.Timestamptz}, {Name: "kind", Type: types.Text}, {Name: "datname", Type: types.Name},
		{Name: "relation", Type: types.Text}, {Name: "advice", Type: types.Text},
	},
	rows: func(s *Session, _ context.Context, _ func(string) bool, add func(row ...any)) error {
		var objects integrity.Objects
		for _, d := range s.engine.damage() {
			if objects == nil {
				objects = s.engine.Objects()
			}
			affected := slices.DeleteFunc(objects.Affected(&d), func(o integrity.Object) bool {
				return o.Kind != integrity.System && o.Database != s.database.Name && !s.superuser()
			})
			if len(affected) == 0 {
				affected = integrity.Objects{{}}
			}
			for _, o := range affected {
				advice := o.Advice()
				if s.selfRepairing() {
					advice = integrity.MemberAdvice
				}
				add(d.File, nullIf(d.Offset, -1), d.Reason, int64(datetime.TimestampOf(d.Detected)),
					nullIf(string(o.Kind), ""), nullIf(o.Database, ""), nullIf(o.Name, ""), advice)
			}
		}
		return nil
	},
}

func nullIf[T comparable](value, null T) any {
	if value == null {
		return nil
	}
	return value
}

// checkOnline is CALL datapunk.check.
func (s *Session) checkOnline(ctx context.Context, _ given) error {
	if err := s.alone("datapunk.check"); err != nil { // its sessions would wait for this one's locks
		return err
	}
	faults := 0
	err := s.engine.Integrity.CheckOnline(ctx, func(format string, args ...any) {
		faults++
		s.sendLine("WARNING", pgerr.Newf(pgerr.DataCorrupted, format, args...))
	})
	if err == nil && faults > 0 {
		return pgerr.Newf(pgerr.DataCorrupted, "%d faults found", faults)
	}
	return err
}

func (s *Session) sendLine(severity string, e *pgerr.Error) {
	e.Severity = severity
	s.notice(e)
}

// repairIndex is CALL datapunk.repair_index.
func (s *Session) repairIndex(ctx context.Context, args given) error {
	const name = "datapunk.repair_index"
	if err := errors.Join(s.notOnStandby(name), s.alone(name)); err != nil {
		return err
	}
	snapshot, err := s.snapshot()
	if err != nil {
		return err
	}
	var targets integrity.Objects
	objects := slices.DeleteFunc(s.engine.Objects(), func(o integrity.Object) bool { return o.Database != s.database.Name || !o.Derived() })
	if args[0].Null(0) {
		for _, d := range s.engine.damage() {
			targets = append(targets, objects.Affected(&d)...)
		}
	} else if targets, err = s.derivedFrom(snapshot, args.text(0), objects); err != nil {
		return err
	}
	done := map[types.OID]bool{}
	for _, o := range targets {
		if r := snapshot.Relation(o.Relation); done[o.Relation] || r == nil || r.Persistence == desc.Temp {
			continue
		}
		if err := s.rebuildDerived(ctx, o); err != nil {
			return err
		}
		done[o.Relation] = true
		s.sendLine("NOTICE", pgerr.Newf(pgerr.SuccessfulCompletion, "rebuilt %v", o))
	}
	if len(done) == 0 {
		s.sendLine("NOTICE", pgerr.New(pgerr.SuccessfulCompletion, "there is nothing to rebuild"))
	}
	return nil
}

// derivedFrom selects the named index, or the indexes and column segments of the named table, with those of its partitions.
func (s *Session) derivedFrom(snapshot catalog.Snapshot, name string, objects integrity.Objects) (integrity.Objects, error) {
	schema, relation, err := tableName(name)
	if err != nil {
		return nil, err
	}
	rel, err := s.binder("", snapshot, nil, false).Named(&pg.RangeVar{Schemaname: schema, Relname: relation, Location: -1})
	switch {
	case err != nil:
		return nil, err
	case rel.Index == nil && !rel.HasRows():
		return nil, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a table, materialized view or index", rel.Name)
	case rel.Persistence == desc.Temp:
		return nil, pgerr.Newf(pgerr.FeatureNotSupported, "cannot repair temporary relation \"%s\"", rel.Name).WithHint("Use REINDEX.")
	case rel.Index != nil && snapshot.Relation(rel.Index.Table).Primary == rel.OID:
		return nil, pgerr.Newf(pgerr.WrongObjectType, "index \"%s\" holds the rows of its table, and cannot be rebuilt", rel.Name).
			WithHint("%s", integrity.Object{}.Advice())
	}
	var wanted []types.OID
	for _, r := range append(system.PartitionFamily(snapshot, rel), rel) {
		wanted = append(append(wanted, r.OID), r.Indexes...)
	}
	return slices.DeleteFunc(objects, func(o integrity.Object) bool { return !slices.Contains(wanted, o.Relation) }), nil
}

// rebuildDerived rebuilds an index or a table's column segments from the rows, and commits.
func (s *Session) rebuildDerived(ctx context.Context, o integrity.Object) error {
	err := s.Maintenance().InNewTxn(ctx, func(x *ddl.Executor) error {
		r := x.Writer.Snapshot().Relation(o.Relation)
		if r == nil {
			return nil // dropped meanwhile
		}
		if o.Kind == integrity.Index {
			_, err := x.Reindex(r.Index.Table, r.OID)
			return err
		}
		// Dropped first, since new segments would take over those of the old ones in which no row has changed.
		rows := kv.StorageID(r.Storage)
		for old := s.engine.Maintenance.Segments.Newest(rows); old != nil; old = s.engine.Maintenance.Segments.Newest(rows) {
			if err := s.engine.Maintenance.DropSegmentsOf(ctx, rows, old, kv.Wait{Timeout: s.current().lockTimeout}); err != nil {
				return err
			}
		}
		return s.Maintenance().BuildSegments(ctx, r)
	})
	if err == nil {
		err = s.commit(ctx)
	}
	s.begin()
	return err
}

// Rebuild rebuilds derived data of the session's database.
func (s *Session) Rebuild(ctx context.Context, o integrity.Object) error {
	return s.statement(ctx, func(ctx context.Context) error {
		s.begin()
		defer s.end()
		return s.rebuildDerived(ctx, o)
	})
}
