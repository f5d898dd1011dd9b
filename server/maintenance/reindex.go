package maintenance

import (
	"context"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/executor/ddl"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/parser"
	"datapunk/types"
)

// Reindex runs REINDEX. Several tables, or CONCURRENTLY, use transactions of their own. record is told each index.
func (m Runner) Reindex(ctx context.Context, sql string, n *pg.ReindexStmt, record func(index desc.ID, tag string)) (string, error) {
	if err := m.env.PreventOnStandby("REINDEX"); err != nil {
		return "", err
	}
	concurrently, verbose := false, false
	params := slices.DeleteFunc(slices.Clone(n.Params), func(p *pg.Node) bool { return p.GetDefElem().Defname == "tablespace" })
	if err := m.boolOptions(sql, "REINDEX", params, map[string]*bool{"concurrently": &concurrently, "verbose": &verbose}); err != nil {
		return "", err
	}
	what := map[pg.ReindexObjectType]string{pg.ReindexObjectType_REINDEX_OBJECT_SCHEMA: "SCHEMA", pg.ReindexObjectType_REINDEX_OBJECT_SYSTEM: "SYSTEM",
		pg.ReindexObjectType_REINDEX_OBJECT_DATABASE: "DATABASE"}[n.Kind]
	if concurrently {
		if err := m.env.PreventInBlock("REINDEX CONCURRENTLY"); err != nil {
			return "", err
		}
	}
	if what != "" {
		if err := m.env.PreventInBlock("REINDEX " + what); err != nil {
			return "", err
		}
	}
	m.env.Begin()
	w, err := m.env.CatalogWriter()
	if err != nil {
		return "", err
	}
	r := reindexRun{Runner: m, verbose: verbose, concurrently: concurrently, record: record}
	for _, p := range n.Params {
		if p.GetDefElem().Defname != "tablespace" {
			continue
		}
		if r.space, err = ddlbind.New(m.env.Binder(sql, w.Snapshot())).Tablespace(parser.ConstText(p.GetDefElem().Arg)); err != nil {
			return "", err
		}
		if err := m.env.DDL(ctx, w).MayPlace(r.space); err != nil {
			return "", err
		}
	}
	if what != "" {
		list, err := m.tablesToReindex(w.Snapshot(), what, n.Name, concurrently)
		if err != nil {
			return "", err
		}
		for _, table := range list {
			if err := m.InNewTxn(ctx, func(x *ddl.Executor) error { return r.table(ctx, x, table, 0) }); err != nil {
				return "", err
			}
		}
		return "REINDEX", nil
	}
	rel, err := m.ownedRelation(sql, w.Snapshot(), n.Relation, n.Kind == pg.ReindexObjectType_REINDEX_OBJECT_INDEX)
	switch {
	case err != nil:
		return "", err
	case rel.OID < desc.FirstUser && concurrently:
		return "", pgerr.New(pgerr.FeatureNotSupported, "cannot reindex system catalogs concurrently")
	case rel.OID < desc.FirstUser && r.space != 0:
		return "", pgerr.Newf(pgerr.FeatureNotSupported, "cannot move system relation \"%s\"", firstIndex(w.Snapshot(), rel).Name)
	case concurrently && r.space == desc.GlobalSpace:
		return "", pgerr.New(pgerr.FeatureNotSupported, "cannot move non-shared relation to tablespace \"pg_global\"")
	case rel.OID < desc.FirstUser:
		return "REINDEX", nil // computed, with no index of its own
	case rel.Index != nil && w.Snapshot().Relation(rel.Index.Table).Partition != nil:
		if err := m.env.PreventInBlock("REINDEX INDEX"); err != nil {
			return "", pgerr.Of(err).WithWhere("while reindexing partitioned index \"%s.%s\"", w.Snapshot().Schema(rel.Schema).Name, rel.Name)
		}
		for _, part := range system.PartitionFamily(w.Snapshot(), rel) {
			if w.Snapshot().Relation(part.Index.Table).Partition != nil {
				continue
			}
			if err := m.InNewTxn(ctx, func(x *ddl.Executor) error { return r.table(ctx, x, part.Index.Table, part.OID) }); err != nil {
				return "", err
			}
		}
		return "REINDEX", nil
	case rel.Index != nil:
		return "REINDEX", r.table(ctx, m.env.DDL(ctx, w), rel.Index.Table, rel.OID)
	case rel.Partition != nil:
		if err := m.env.PreventInBlock("REINDEX TABLE"); err != nil {
			return "", pgerr.Of(err).WithWhere("while reindexing partitioned table \"%s.%s\"", w.Snapshot().Schema(rel.Schema).Name, rel.Name)
		}
		for _, leaf := range rel.Partitions(w.Snapshot()) {
			if err := m.InNewTxn(ctx, func(x *ddl.Executor) error { return r.table(ctx, x, leaf.OID, 0) }); err != nil {
				return "", err
			}
		}
		return "REINDEX", nil
	case len(rel.Indexes) == 0 && system.LongRows(w.Snapshot(), rel):
		return "REINDEX", nil
	case len(rel.Indexes) == 0:
		text := "table \"%s\" has no indexes to reindex"
		if concurrently {
			text = "table \"%s\" has no indexes that can be reindexed concurrently"
		}
		e := pgerr.Newf(pgerr.SuccessfulCompletion, text, rel.Name)
		e.Severity = "NOTICE"
		m.env.Notice(e)
		return "REINDEX", nil
	}
	return "REINDEX", r.table(ctx, m.env.DDL(ctx, w), rel.OID, 0)
}

// ownedRelation finds a table or an index that the user may maintain.
func (m Runner) ownedRelation(sql string, snapshot catalog.Snapshot, name *pg.RangeVar, index bool) (*desc.Relation, error) {
	rel, err := m.env.Binder(sql, snapshot).Named(name)
	if err != nil {
		return nil, err
	}
	switch {
	case index && rel.Index == nil:
		return nil, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not an index", rel.Name)
	case !index && !rel.HasRows():
		return nil, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a table or materialized view", rel.Name)
	}
	return rel, privilege.MayMaintain(snapshot, m.env.User.OID, rel)
}

// tablesToReindex lists the tables of REINDEX SCHEMA, SYSTEM or DATABASE.
func (m Runner) tablesToReindex(snapshot catalog.Snapshot, what, name string, concurrently bool) ([]types.OID, error) {
	schema, maintainer := types.OID(0), privilege.Inherits(snapshot, m.env.User.OID, desc.MaintainRole)
	if what == "SCHEMA" {
		o, ok := snapshot.Find(desc.Lookup{Class: desc.ClassSchema, Name: name}).(*desc.Schema)
		if !ok {
			return nil, pgerr.Newf(pgerr.InvalidSchemaName, "schema \"%s\" does not exist", name)
		}
		if !maintainer && !privilege.Inherits(snapshot, m.env.User.OID, o.Owner) {
			return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of schema %s", name)
		}
		schema = o.OID
	} else {
		if what == "SYSTEM" && concurrently {
			return nil, pgerr.New(pgerr.FeatureNotSupported, "cannot reindex system catalogs concurrently")
		}
		if name != "" && name != m.env.Database.Name {
			return nil, pgerr.New(pgerr.FeatureNotSupported, "can only reindex the currently open database")
		}
		if !maintainer && !privilege.Inherits(snapshot, m.env.User.OID, m.env.Database.Owner) {
			return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of database %s", m.env.Database.Name)
		}
		if concurrently && !compat.ReindexUserTables.In(snapshot.Level()) {
			m.env.Warn("cannot reindex system catalogs concurrently, skipping all")
		}
	}
	var list []types.OID
	for o := range snapshot.All(desc.ClassRelation) {
		if r := o.(*desc.Relation); r.OID >= desc.FirstUser && r.HasRows() && len(r.Indexes) > 0 && what != "SYSTEM" &&
			(schema == 0 || r.Schema == schema) && (r.Persistence != desc.Temp || r.Schema == m.env.TempSchema(snapshot.Schema)) {
			list = append(list, r.OID)
		}
	}
	return list, nil
}

// reindexRun is one REINDEX.
type reindexRun struct {
	Runner
	verbose, concurrently bool
	space                 types.OID // where the indexes are to be then, or 0
	record                func(index desc.ID, tag string)
}

// firstIndex returns the first index of a relation, or the relation.
func firstIndex(snapshot catalog.Snapshot, rel *desc.Relation) *desc.Relation {
	if len(rel.Indexes) > 0 {
		return snapshot.Relation(rel.Indexes[0])
	}
	return rel
}

// table builds one index of a table or all of them.
func (r reindexRun) table(ctx context.Context, x *ddl.Executor, on, index types.OID) error {
	rel := x.Writer.Snapshot().Relation(on)
	if rel == nil {
		return nil
	}
	if r.space != 0 {
		if err := x.MoveIndexes(rel, index, r.space); err != nil {
			return err
		}
	}
	var names []string
	if r.concurrently && rel.Persistence != desc.Temp {
		for _, oid := range rel.Indexes {
			if index != 0 && oid != index {
				continue
			}
			c := x.Writer.Snapshot().Relation(oid)
			if rel.ExclusionConstraint(oid) != nil {
				if index != 0 {
					return pgerr.New(pgerr.FeatureNotSupported, "concurrent index creation for exclusion constraints is not supported")
				}
				e := pgerr.Newf(pgerr.FeatureNotSupported, "cannot reindex exclusion constraint index \"%s.%s\" concurrently, skipping", x.Writer.Snapshot().Schema(c.Schema).Name, c.Name)
				e.Severity = "WARNING"
				r.env.Notice(e)
				continue
			}
			names = append(names, c.Name)
			if err := r.swapConcurrently(ctx, oid); err != nil {
				return err
			}
		}
	} else {
		var err error
		if names, err = x.Reindex(on, index); err != nil {
			return err
		}
	}
	snapshot, err := r.env.Catalog()
	if err != nil {
		return err
	}
	for _, name := range names {
		if built := snapshot.RelationNamed(rel.Schema, name); built != nil {
			r.record(built.ID(), "REINDEX")
		}
		if r.verbose {
			e := pgerr.Newf(pgerr.SuccessfulCompletion, "index \"%s\" was reindexed", name)
			e.Severity = "INFO"
			r.env.Notice(e)
		}
	}
	return nil
}

// swapConcurrently builds a replacement index without blocking writers, swaps the two, and drops the old one.
func (r reindexRun) swapConcurrently(ctx context.Context, index types.OID) error {
	replacement, err := r.startReindex(ctx, index)
	if err != nil || replacement == 0 {
		return err
	}
	return r.buildIndex(ctx, &Build{Index: replacement, Replaces: index})
}

// startReindex creates the empty replacement of an index in a new transaction. It returns 0 if there is nothing to rebuild.
func (m Runner) startReindex(ctx context.Context, index types.OID) (replacement types.OID, err error) {
	err = m.InNewTxn(ctx, func(x *ddl.Executor) (err error) {
		replacement, err = authorized(x).StartReindex(index)
		return err
	})
	return replacement, err
}

// authorized lets an executor create and drop the replacement of an index, for which the checked right to maintain it suffices.
func authorized(x *ddl.Executor) *ddl.Executor {
	if privilege.Superuser(x.Writer.Snapshot(), desc.Superuser) {
		x.User = desc.Superuser
	}
	return x
}
