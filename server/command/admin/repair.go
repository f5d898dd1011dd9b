package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/maintenance/integrity"
	"datapunk/server/maintenance/scrub"
	"datapunk/types"
)

// Integrity is the node's knowledge of damaged files and wrong copies.
type Integrity interface {
	// Damage lists what has been found.
	Damage() []kv.CorruptionError
	// CheckOnline verifies all files and tables of the running node, and reports each fault.
	CheckOnline(ctx context.Context, report func(format string, args ...any)) error
	Scrubber() *scrub.Scrubber
}

// selfRepairing reports whether the node has other members to repair itself from.
func (a *Admin) selfRepairing() bool {
	m, err := a.member()
	return err == nil && len(m.Members()) > 1
}

// CorruptionError translates kv.ErrCorrupt.
func (a *Admin) CorruptionError(err error) *pgerr.Error {
	damage, ok := errors.AsType[*kv.CorruptionError](err)
	if !ok {
		return pgerr.Newf(pgerr.DataCorrupted, "%v", err)
	}
	e := a.objects().ClientError(damage, a.env.Database.Name)
	if a.selfRepairing() {
		e.Hint = integrity.MemberAdvice
	}
	return e
}

// Corruption implements datapunk.Admin.
func (a *Admin) Corruption() (rows []ext.Row, err error) {
	var objects integrity.Objects
	for _, d := range a.damage() {
		if objects == nil {
			objects = a.objects()
		}
		affected := slices.DeleteFunc(objects.Affected(&d), func(o integrity.Object) bool {
			return o.Kind != integrity.System && o.Database != a.env.Database.Name && !a.env.Superuser()
		})
		if len(affected) == 0 {
			affected = integrity.Objects{{}}
		}
		for _, o := range affected {
			advice := o.Advice()
			if a.selfRepairing() {
				advice = integrity.MemberAdvice
			}
			rows = append(rows, ext.Row{d.File, ext.NullIf(d.Offset, -1), d.Reason, d.Detected,
				ext.NullIf(string(o.Kind), ""), ext.NullIf(o.Database, ""), ext.NullIf(o.Name, ""), advice})
		}
	}
	return rows, nil
}

// Check implements datapunk.Admin.
func (a *Admin) Check() error {
	if err := a.env.PreventInBlock("datapunk.check"); err != nil { // its sessions would wait for this one's locks
		return err
	}
	faults := 0
	err := a.node.Integrity.CheckOnline(a.ctx, func(format string, args ...any) {
		faults++
		a.env.Notice(&pgerr.Error{Severity: "WARNING", Code: pgerr.DataCorrupted, Message: fmt.Sprintf(format, args...)})
	})
	if err == nil && faults > 0 {
		return pgerr.Newf(pgerr.DataCorrupted, "%d faults found", faults)
	}
	return err
}

// AcknowledgeFindings implements datapunk.Admin.
func (a *Admin) AcknowledgeFindings() error {
	const name = "datapunk.acknowledge_findings"
	if err := errors.Join(a.env.PreventOnStandby(name), a.env.PreventInBlock(name)); err != nil {
		return err
	} else if a.env.ReadOnly {
		return pgerr.Newf(pgerr.ReadOnlySqlTransaction, "cannot execute %s in a read-only transaction", name)
	}
	return a.node.Integrity.Scrubber().Acknowledge(a.ctx)
}

// ScrubberMetrics implements datapunk.Admin.
func (a *Admin) ScrubberMetrics() ([]ext.Row, error) {
	s := a.node.Integrity.Scrubber().Status(a.ctx)
	return []ext.Row{{s.Verified, s.Differed, s.Rebuilt, int64(s.Pending)}}, nil
}

// RepairIndex implements datapunk.Admin.
func (a *Admin) RepairIndex(relation string) error {
	const name = "datapunk.repair_index"
	if err := errors.Join(a.env.PreventOnStandby(name), a.env.PreventInBlock(name)); err != nil {
		return err
	}
	snapshot, err := a.env.Catalog()
	if err != nil {
		return err
	}
	var targets integrity.Objects
	objects := slices.DeleteFunc(a.objects(), func(o integrity.Object) bool { return o.Database != a.env.Database.Name || !o.Derived() })
	if relation == "" {
		for _, d := range a.damage() {
			targets = append(targets, objects.Affected(&d)...)
		}
	} else if targets, err = a.derivedFrom(snapshot, relation, objects); err != nil {
		return err
	}
	done := map[types.OID]bool{}
	for _, o := range targets {
		if r := snapshot.Relation(o.Relation); done[o.Relation] || r == nil || r.Persistence == desc.Temp {
			continue
		}
		if err := a.Rebuild(o); err != nil {
			return err
		}
		done[o.Relation] = true
		a.inform("NOTICE", "rebuilt %v", o)
	}
	if len(done) == 0 {
		a.inform("NOTICE", "there is nothing to rebuild")
	}
	return nil
}

// derivedFrom selects the named index, or the indexes and column segments of the named table, with those of its partitions.
func (a *Admin) derivedFrom(snapshot catalog.Snapshot, name string, objects integrity.Objects) (integrity.Objects, error) {
	schema, relation, err := tableName(name)
	if err != nil {
		return nil, err
	}
	rel, err := a.env.Binder("", snapshot).Named(&pg.RangeVar{Schemaname: schema, Relname: relation, Location: -1})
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

// Rebuild rebuilds an index or a table's column segments from the rows, and commits.
func (a *Admin) Rebuild(o integrity.Object) error {
	rebuild := a.env.Maintenance.RebuildSegments
	if o.Kind == integrity.Index {
		rebuild = a.env.Maintenance.RebuildIndex
	}
	err := rebuild(a.ctx, o.Relation)
	if err == nil {
		err = a.env.Commit(a.ctx)
	}
	a.env.Begin()
	return err
}

func (a *Admin) objects() integrity.Objects {
	return integrity.List(a.node.Catalog, &a.node.Maintenance.Segments)
}

func (a *Admin) damage() []kv.CorruptionError {
	if a.node.Integrity == nil {
		return nil
	}
	return a.node.Integrity.Damage()
}
