package session

import (
	"context"
	"slices"
	"strconv"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/executor/ddl"
	"datapunk/executor/table"
	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// refreshStmt runs REFRESH MATERIALIZED VIEW, again if the view was changed before it could
// be locked.
func (s *Session) refreshStmt(ctx context.Context, sql string, n *pg.RefreshMatViewStmt) (string, error) {
	const tag = "REFRESH MATERIALIZED VIEW"
	if n.Concurrent && n.SkipData {
		return "", pgerr.New(pgerr.SyntaxError, "CONCURRENTLY and WITH NO DATA options cannot be used together")
	}
	s.begin()
	if s.readOnly {
		return "", pgerr.Newf(pgerr.ReadOnlySqlTransaction, "cannot execute %s in a read-only transaction", tag)
	}
	w, err := s.changes()
	if err != nil {
		return "", err
	}
	for {
		view, err := s.refreshed(sql, w.Snapshot(), n.Relation)
		if err != nil {
			return "", err
		}
		indexes, err := s.ddl(ctx, w).Refresh(view.OID, n.SkipData, n.Concurrent)
		if err == ddl.ErrChanged && ctx.Err() == nil {
			continue
		}
		if err != nil {
			return "", err
		}
		s.txn.NextCommand()
		if h := s.happening; h != nil {
			h.changed = append(h.changed, changedObject{ID: view.ID(), tag: tag})
		}
		view = w.Snapshot().Relation(view.OID)
		if n.Concurrent {
			return tag, s.refreshBeside(ctx, w, view)
		}
		if !n.SkipData {
			if _, err := s.refill(ctx, view, view.OID, plainly); err != nil {
				return "", err
			}
		}
		return tag, s.ddl(ctx, w).Indexed(view.OID, indexes)
	}
}

// refreshed finds the materialized view of a REFRESH.
func (s *Session) refreshed(sql string, snapshot catalog.Snapshot, name *pg.RangeVar) (*desc.Relation, error) {
	view, err := s.binder(sql, snapshot, nil, false).Named(name)
	switch {
	case err != nil:
		return nil, err
	case !view.HasRows():
		return nil, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a table or materialized view", view.Name)
	case !privilege.Inherits(snapshot, s.user.OID, view.Owner):
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "must be owner of %s %s", kindWords[view.Kind], view.Name)
	case view.Kind != desc.MatView:
		return nil, pgerr.Newf(pgerr.FeatureNotSupported, "\"%s\" is not a materialized view", view.Name)
	}
	return view, nil
}

// refill writes the rows of a materialized view's query to a table, which may be the view.
func (s *Session) refill(ctx context.Context, view *desc.Relation, into types.OID, how filling) (int64, error) {
	snapshot, err := s.snapshot()
	if err != nil {
		return 0, err
	}
	return s.asOwner(ctx, view, "INSERT INTO "+qualified(snapshot, into)+" SELECT * FROM "+qualified(snapshot, view.OID), view.OID, how)
}

// qualified is a relation's name with its schema, for SQL of our own.
func qualified(snapshot catalog.Snapshot, oid types.OID) string {
	r := snapshot.Relation(oid)
	return format.QuoteIdent(snapshot.Schema(r.Schema).Name) + "." + format.QuoteIdent(r.Name)
}

// asOwner runs a statement that may write to a materialized view, as its owner, and tells how
// many rows it wrote. expands is the view if its query is to stand for it.
func (s *Session) asOwner(ctx context.Context, view *desc.Relation, sql string, expands types.OID, how filling) (int64, error) {
	list, err := parser.Parse(sql)
	if err != nil {
		return 0, err
	}
	defer s.forOwner(view.Owner)()
	x, err := s.prepareWith(ctx, &Prepared{sql: sql, wrap: how.wrap}, list[0].Node, nil, func(b *bind.Binder) { b.Fills, b.Expands = view.OID, expands })
	if err != nil {
		return 0, err
	}
	defer x.close()
	err = how.run(x)
	return x.env.Changed, err
}

// refreshBeside brings a materialized view up to date beside its readers: what its query
// gives now is put in a temporary table, and the rows that differ are exchanged.
func (s *Session) refreshBeside(ctx context.Context, w catalog.Writer, view *desc.Relation) error {
	name := qualified(w.Snapshot(), view.OID)
	same := identical(w.Snapshot(), view)
	if same == "" {
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "cannot refresh materialized view \"%s\" concurrently", strings.ReplaceAll(name, "\"", "")).
			WithHint("Create a unique index with no WHERE clause on one or more columns of the materialized view.")
	}
	t := &logical.CreateTable{Temp: true, Name: "pg_temp_" + strconv.Itoa(int(view.OID)), Columns: slices.Clone(view.Columns)}
	x := s.ddl(ctx, w)
	x.User = view.Owner
	if err := x.Run(t); err != nil {
		return err
	}
	fresh := w.Snapshot().RelationNamed(s.temporary(w.Snapshot().Schema), t.Name)
	if _, err := s.refill(ctx, view, fresh.OID, plainly); err != nil {
		return err
	}
	temp := qualified(w.Snapshot(), fresh.OID)
	twice := "SELECT (n.*)::text FROM " + temp + " n, " + temp + " m WHERE " + same + " AND n.* IS NOT NULL AND n.ctid <> m.ctid LIMIT 1"
	refuse := func(b *vector.Batch) error {
		return pgerr.Newf(pgerr.CardinalityViolation, "new data for materialized view \"%s\" contains duplicate rows without any null columns", view.Name).
			WithDetail("Row: %s", b.Cols[0].String(b.Row(0)))
	}
	if _, err := s.asOwner(ctx, view, twice, 0, filling{run: func(x *execution) error {
		_, err := x.fetch(0, refuse)
		return err
	}}); err != nil {
		return err
	}
	for _, sql := range []string{
		"DELETE FROM " + name + " m WHERE NOT EXISTS (SELECT FROM " + temp + " n WHERE " + same + ")",
		"DELETE FROM " + temp + " n WHERE EXISTS (SELECT FROM " + name + " m WHERE " + same + ")",
		"INSERT INTO " + name + " SELECT * FROM " + temp,
	} {
		if _, err := s.asOwner(ctx, view, sql, 0, plainly); err != nil {
			return err
		}
	}
	return x.Run(&logical.Drop{What: "TABLE", Objects: []desc.ID{fresh.ID()}})
}

// identical is the condition that a row m of a materialized view is row n of another table:
// they have the key of each unique index in common, and all else. It is "" without such an index.
func identical(snapshot catalog.Snapshot, view *desc.Relation) string {
	var parts []string
	for _, oid := range view.Indexes {
		x := snapshot.Relation(oid).Index
		if !x.Unique || x.Invalid || x.Predicate != "" || slices.ContainsFunc(x.Keys, func(k desc.IndexKey) bool { return k.Column == 0 }) {
			continue
		}
		for _, k := range x.Keys {
			c := &view.Columns[k.Column-1]
			name := format.QuoteIdent(c.Name)
			parts = append(parts, table.Equality(snapshot, table.Operand{Column: c, Text: "m." + name}, table.Operand{Column: c, Text: "n." + name}))
		}
	}
	if parts == nil {
		return ""
	}
	return strings.Join(append(parts, "m.* OPERATOR(pg_catalog.*=) n.*"), " AND ")
}
