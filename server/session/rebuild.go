package session

import (
	"context"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/executor/ddl"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// reindexStmt runs REINDEX: one table or index in the transaction, several, or beside
// writers, in their own.
func (s *Session) reindexStmt(ctx context.Context, sql string, n *pg.ReindexStmt) (string, error) {
	if err := s.notOnStandby("REINDEX"); err != nil {
		return "", err
	}
	concurrently, verbose := false, false
	params := slices.DeleteFunc(slices.Clone(n.Params), func(p *pg.Node) bool { return p.GetDefElem().Defname == "tablespace" })
	if err := s.flags(sql, "REINDEX", params, map[string]*bool{"concurrently": &concurrently, "verbose": &verbose}); err != nil {
		return "", err
	}
	what := map[pg.ReindexObjectType]string{pg.ReindexObjectType_REINDEX_OBJECT_SCHEMA: "SCHEMA", pg.ReindexObjectType_REINDEX_OBJECT_SYSTEM: "SYSTEM",
		pg.ReindexObjectType_REINDEX_OBJECT_DATABASE: "DATABASE"}[n.Kind]
	if concurrently {
		if err := s.alone("REINDEX CONCURRENTLY"); err != nil {
			return "", err
		}
	}
	if what != "" {
		if err := s.alone("REINDEX " + what); err != nil {
			return "", err
		}
	}
	s.begin()
	w, err := s.changes()
	if err != nil {
		return "", err
	}
	r := rebuilding{s: s, verbose: verbose, concurrently: concurrently}
	for _, p := range n.Params {
		if p.GetDefElem().Defname != "tablespace" {
			continue
		}
		if r.space, err = ddlbind.New(s.binder(sql, w.Snapshot(), nil, false)).Tablespace(parser.ConstText(p.GetDefElem().Arg)); err != nil {
			return "", err
		}
		if err := s.ddl(ctx, w).MayPlace(r.space); err != nil {
			return "", err
		}
	}
	if what != "" {
		list, err := s.reindexed(w.Snapshot(), what, n.Name, concurrently)
		if err != nil {
			return "", err
		}
		for _, table := range list {
			if err := s.next(ctx, func(x *ddl.Executor) error { return r.table(ctx, x, table, 0) }); err != nil {
				return "", err
			}
		}
		return "REINDEX", nil
	}
	rel, err := s.owned(sql, w.Snapshot(), n.Relation, n.Kind == pg.ReindexObjectType_REINDEX_OBJECT_INDEX)
	switch {
	case err != nil:
		return "", err
	case rel.OID < desc.FirstUser && concurrently:
		return "", pgerr.New(pgerr.FeatureNotSupported, "cannot reindex system catalogs concurrently")
	case rel.OID < desc.FirstUser && r.space != 0:
		return "", pgerr.Newf(pgerr.FeatureNotSupported, "cannot move system relation \"%s\"", indexed(w.Snapshot(), rel).Name)
	case concurrently && r.space == desc.GlobalSpace:
		return "", pgerr.New(pgerr.FeatureNotSupported, "cannot move non-shared relation to tablespace \"pg_global\"")
	case rel.OID < desc.FirstUser:
		return "REINDEX", nil // computed, with no index of its own
	case rel.Index != nil && w.Snapshot().Relation(rel.Index.Table).Partition != nil:
		if err := s.alone("REINDEX INDEX"); err != nil {
			return "", pgerr.Of(err).WithWhere("while reindexing partitioned index \"%s.%s\"", w.Snapshot().Schema(rel.Schema).Name, rel.Name)
		}
		for _, part := range system.PartitionFamily(w.Snapshot(), rel) {
			if w.Snapshot().Relation(part.Index.Table).Partition != nil {
				continue
			}
			if err := s.next(ctx, func(x *ddl.Executor) error { return r.table(ctx, x, part.Index.Table, part.OID) }); err != nil {
				return "", err
			}
		}
		return "REINDEX", nil
	case rel.Index != nil:
		return "REINDEX", r.table(ctx, s.ddl(ctx, w), rel.Index.Table, rel.OID)
	case rel.Partition != nil:
		if err := s.alone("REINDEX TABLE"); err != nil {
			return "", pgerr.Of(err).WithWhere("while reindexing partitioned table \"%s.%s\"", w.Snapshot().Schema(rel.Schema).Name, rel.Name)
		}
		for _, leaf := range rel.Partitions(w.Snapshot()) {
			if err := s.next(ctx, func(x *ddl.Executor) error { return r.table(ctx, x, leaf.OID, 0) }); err != nil {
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
		s.notice(e)
		return "REINDEX", nil
	}
	return "REINDEX", r.table(ctx, s.ddl(ctx, w), rel.OID, 0)
}

// owned finds a table or an index that is the user's.
func (s *Session) owned(sql string, snapshot catalog.Snapshot, name *pg.RangeVar, index bool) (*desc.Relation, error) {
	rel, err := s.binder(sql, snapshot, nil, false).Named(name)
	if err != nil {
		return nil, err
	}
	word := "table"
	switch {
	case index && rel.Index == nil:
		return nil, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not an index", rel.Name)
	case index:
		word = "index"
	case !rel.HasRows():
		return nil, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a table or materialized view", rel.Name)
	}
	if !privilege.Inherits(snapshot, s.user.OID, rel.Owner) {
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of %s %s", word, rel.Name)
	}
	return rel, nil
}

// reindexed lists the tables of REINDEX SCHEMA, SYSTEM or DATABASE.
func (s *Session) reindexed(snapshot catalog.Snapshot, what, name string, concurrently bool) ([]types.OID, error) {
	schema := types.OID(0)
	if what == "SCHEMA" {
		o, ok := snapshot.Find(desc.Lookup{Class: desc.ClassSchema, Name: name}).(*desc.Schema)
		if !ok {
			return nil, pgerr.Newf(pgerr.InvalidSchemaName, "schema \"%s\" does not exist", name)
		}
		if !privilege.Inherits(snapshot, s.user.OID, o.Owner) {
			return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of schema %s", name)
		}
		schema = o.OID
	} else {
		if what == "SYSTEM" && concurrently {
			return nil, pgerr.New(pgerr.FeatureNotSupported, "cannot reindex system catalogs concurrently")
		}
		if name != "" && name != s.database.Name {
			return nil, pgerr.New(pgerr.FeatureNotSupported, "can only reindex the currently open database")
		}
		if !privilege.Inherits(snapshot, s.user.OID, s.database.Owner) {
			return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of database %s", s.database.Name)
		}
		if concurrently {
			s.warn("cannot reindex system catalogs concurrently, skipping all")
		}
	}
	var list []types.OID
	for o := range snapshot.All(desc.ClassRelation) {
		if r := o.(*desc.Relation); r.OID >= desc.FirstUser && r.HasRows() && len(r.Indexes) > 0 && what != "SYSTEM" &&
			(schema == 0 || r.Schema == schema) && (r.Persistence != desc.Temp || r.Schema == s.temp.Find(snapshot.Schema)) {
			list = append(list, r.OID)
		}
	}
	return list, nil
}

// rebuilding is how indexes are built anew.
type rebuilding struct {
	s                     *Session
	verbose, concurrently bool
	space                 types.OID // where the indexes are to be then, or 0
}

// indexed is the first index of a relation, or the relation.
func indexed(snapshot catalog.Snapshot, rel *desc.Relation) *desc.Relation {
	if len(rel.Indexes) > 0 {
		return snapshot.Relation(rel.Indexes[0])
	}
	return rel
}

// table builds one index of a table or all of them.
func (r rebuilding) table(ctx context.Context, x *ddl.Executor, on, index types.OID) error {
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
			if rel.Excluding(oid) != nil {
				if index != 0 {
					return pgerr.New(pgerr.FeatureNotSupported, "concurrent index creation for exclusion constraints is not supported")
				}
				e := pgerr.Newf(pgerr.FeatureNotSupported, "cannot reindex exclusion constraint index \"%s.%s\" concurrently, skipping", x.Writer.Snapshot().Schema(c.Schema).Name, c.Name)
				e.Severity = "WARNING"
				r.s.notice(e)
				continue
			}
			names = append(names, c.Name)
			if err := r.beside(ctx, oid); err != nil {
				return err
			}
		}
	} else {
		var err error
		if names, err = x.Reindex(on, index); err != nil {
			return err
		}
	}
	for _, name := range names {
		if r.verbose {
			e := pgerr.Newf(pgerr.SuccessfulCompletion, "index \"%s\" was reindexed", name)
			e.Severity = "INFO"
			r.s.notice(e)
		}
	}
	return nil
}

// beside builds an index beside writers: a twin of it, whose entries it then gets.
func (r rebuilding) beside(ctx context.Context, index types.OID) error {
	var twin types.OID
	if err := r.s.next(ctx, func(x *ddl.Executor) (err error) {
		twin, err = x.Twin(index)
		return err
	}); err != nil || twin == 0 {
		return err
	}
	if err := r.s.buildBeside(ctx, twin); err != nil {
		return err
	}
	if err := r.s.next(ctx, func(x *ddl.Executor) error { return x.Exchange(index, twin) }); err != nil {
		return err
	}
	drop := &logical.Drop{What: "INDEX", Objects: []desc.ID{{Class: desc.ClassRelation, OID: twin}}, Concurrently: true}
	if err := r.s.next(ctx, func(x *ddl.Executor) error { return x.DetachIndex(twin) }); err != nil {
		return err
	}
	return r.s.next(ctx, func(x *ddl.Executor) error { return x.DropDetached(drop) })
}

// clusterStmt runs CLUSTER: of one table, or of all that were clustered before.
func (s *Session) clusterStmt(ctx context.Context, sql string, n *pg.ClusterStmt) (string, error) {
	if err := s.notOnStandby("CLUSTER"); err != nil {
		return "", err
	}
	verbose := false
	if err := s.flags(sql, "CLUSTER", n.Params, map[string]*bool{"verbose": &verbose}); err != nil {
		return "", err
	}
	if n.Relation == nil {
		if err := s.alone("CLUSTER"); err != nil {
			return "", err
		}
	}
	s.begin()
	w, err := s.changes()
	if err != nil {
		return "", err
	}
	snapshot := w.Snapshot()
	if n.Relation == nil {
		for o := range snapshot.All(desc.ClassRelation) {
			i := o.(*desc.Relation)
			if i.Index == nil || !i.Index.Clustered || !privilege.Inherits(snapshot, s.user.OID, i.Owner) {
				continue
			}
			if err := s.clustered(verbose, snapshot, snapshot.Relation(i.Index.Table), func() error {
				return s.next(ctx, func(x *ddl.Executor) error { return x.Cluster(i.Index.Table, i.OID) })
			}); err != nil {
				return "", err
			}
		}
		return "CLUSTER", nil
	}
	rel, err := s.owned(sql, snapshot, n.Relation, false)
	if err != nil || rel.OID < desc.FirstUser {
		return "CLUSTER", err
	}
	index := types.OID(0)
	if n.Indexname != "" {
		if index, err = ddlbind.New(s.binder(sql, snapshot, nil, false)).Clusterable(rel, n.Indexname); err != nil {
			return "", err
		}
	}
	for _, oid := range rel.Indexes {
		if i := snapshot.Relation(oid); n.Indexname == "" && i.Index.Clustered {
			index = oid
		}
	}
	if index == 0 {
		return "", pgerr.Newf(pgerr.UndefinedObject, "there is no previously clustered index for table \"%s\"", rel.Name)
	}
	if rel.Partition == nil {
		return "CLUSTER", s.clustered(verbose, snapshot, rel, func() error { return s.ddl(ctx, w).Cluster(rel.OID, index) })
	}
	if err := s.alone("CLUSTER"); err != nil {
		return "", err
	}
	if err := s.txn.LockRelation(ctx, s.lockID(rel), kv.AccessExclusive, kv.Wait{Timeout: s.current().lockTimeout}); err != nil {
		return "", err
	}
	for _, part := range system.PartitionFamily(snapshot, snapshot.Relation(index)) {
		if table := snapshot.Relation(part.Index.Table); table.Partition != nil || !s.mayVacuum(snapshot, table) {
			continue
		}
		if err := s.clustered(verbose, snapshot, snapshot.Relation(part.Index.Table), func() error {
			return s.next(ctx, func(x *ddl.Executor) error { return x.Cluster(part.Index.Table, part.OID) })
		}); err != nil {
			return "", err
		}
	}
	return "CLUSTER", nil
}
