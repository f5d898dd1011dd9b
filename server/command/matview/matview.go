// Package matview implements REFRESH MATERIALIZED VIEW.
package matview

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
	"datapunk/sql/logical"
	"datapunk/sql/stmtenv"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	DDL func(ctx context.Context, w catalog.Writer) *ddl.Executor
	// ExecAsOwner runs a statement that may write to the view. The relation expands, if not 0, is replaced by its query.
	ExecAsOwner func(ctx context.Context, view *desc.Relation, sql string, expands types.OID, out func(*vector.Batch) error) error
	// RecordCommand reports a changed object to event triggers.
	RecordCommand func(id desc.ID, tag string)
	// RefreshIncremental reports false for a view that is not maintained so.
	RefreshIncremental func(snapshot catalog.Snapshot, view *desc.Relation, empty, concurrently bool) (bool, error)
}

type refresher struct{ env *Env }

// Refresh runs the statement and returns its command tag.
func Refresh(ctx context.Context, env *Env, sql string, n *pg.RefreshMatViewStmt) (string, error) {
	return refresher{env}.run(ctx, sql, n)
}

// FillQuery returns the statement that stores the result of a view's query in a table, which may be the view itself.
func FillQuery(snapshot catalog.Snapshot, view, into types.OID) string {
	return "INSERT INTO " + qualified(snapshot, into) + " SELECT * FROM " + qualified(snapshot, view)
}

func discard(*vector.Batch) error { return nil }

// run runs REFRESH MATERIALIZED VIEW, again if the view was changed before it could
// be locked.
func (m refresher) run(ctx context.Context, sql string, n *pg.RefreshMatViewStmt) (string, error) {
	const tag = "REFRESH MATERIALIZED VIEW"
	if n.Concurrent && n.SkipData {
		return "", pgerr.New(pgerr.SyntaxError, "CONCURRENTLY and WITH NO DATA options cannot be used together")
	}
	m.env.Begin()
	if m.env.ReadOnly {
		return "", pgerr.Newf(pgerr.ReadOnlySqlTransaction, "cannot execute %s in a read-only transaction", tag)
	}
	w, err := m.env.CatalogWriter()
	if err != nil {
		return "", err
	}
	for {
		view, err := m.lookup(sql, w.Snapshot(), n.Relation)
		if err != nil {
			return "", err
		}
		if done, err := m.env.RefreshIncremental(w.Snapshot(), view, n.SkipData, n.Concurrent); done {
			m.env.RecordCommand(view.ID(), tag)
			return tag, err
		}
		indexes, err := m.env.DDL(ctx, w).Refresh(view.OID, n.SkipData, n.Concurrent)
		if err == ddl.ErrChanged && ctx.Err() == nil {
			continue
		}
		if err != nil {
			return "", err
		}
		m.env.Txn.NextCommand()
		m.env.RecordCommand(view.ID(), tag)
		view = w.Snapshot().Relation(view.OID)
		if n.Concurrent {
			return tag, m.refreshConcurrently(ctx, w, view)
		}
		if !n.SkipData {
			if err := m.env.ExecAsOwner(ctx, view, FillQuery(w.Snapshot(), view.OID, view.OID), view.OID, discard); err != nil {
				return "", err
			}
		}
		return tag, m.env.DDL(ctx, w).BuildViewIndexes(view.OID, indexes)
	}
}

// lookup finds the materialized view of a REFRESH.
func (m refresher) lookup(sql string, snapshot catalog.Snapshot, name *pg.RangeVar) (*desc.Relation, error) {
	view, err := m.env.Binder(sql, snapshot).Named(name)
	switch {
	case err != nil:
		return nil, err
	case !view.HasRows():
		return nil, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a table or materialized view", view.Name)
	}
	if err := privilege.MayMaintain(snapshot, m.env.User.OID, view); err != nil {
		return nil, err
	}
	if view.Kind != desc.MatView {
		return nil, pgerr.Newf(pgerr.FeatureNotSupported, "\"%s\" is not a materialized view", view.Name)
	}
	return view, nil
}

// qualified returns a relation's name with its schema, for SQL of our own.
func qualified(snapshot catalog.Snapshot, oid types.OID) string {
	r := snapshot.Relation(oid)
	return format.QuoteIdent(snapshot.Schema(r.Schema).Name) + "." + format.QuoteIdent(r.Name)
}

// refreshConcurrently stores the query's result in a temporary table and applies the difference, without blocking readers.
func (m refresher) refreshConcurrently(ctx context.Context, w catalog.Writer, view *desc.Relation) error {
	name := qualified(w.Snapshot(), view.OID)
	same := sameRowCondition(w.Snapshot(), view)
	if same == "" {
		return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "cannot refresh materialized view \"%s\" concurrently", strings.ReplaceAll(name, "\"", "")).
			WithHint("Create a unique index with no WHERE clause on one or more columns of the materialized view.")
	}
	t := &logical.CreateTable{Temp: true, Name: "pg_temp_" + strconv.Itoa(int(view.OID)), Columns: slices.Clone(view.Columns)}
	x := m.env.DDL(ctx, w)
	x.User = view.Owner
	if err := x.Run(t); err != nil {
		return err
	}
	fresh := w.Snapshot().RelationNamed(m.env.TempSchema(w.Snapshot().Schema), t.Name)
	if err := m.env.ExecAsOwner(ctx, view, FillQuery(w.Snapshot(), view.OID, fresh.OID), view.OID, discard); err != nil {
		return err
	}
	temp := qualified(w.Snapshot(), fresh.OID)
	twice := "SELECT (n.*)::text FROM " + temp + " n, " + temp + " m WHERE " + same + " AND n.* IS NOT NULL AND n.ctid <> m.ctid LIMIT 1"
	refuse := func(b *vector.Batch) error {
		return pgerr.Newf(pgerr.CardinalityViolation, "new data for materialized view \"%s\" contains duplicate rows without any null columns", view.Name).
			WithDetail("Row: %s", b.Cols[0].String(b.Row(0)))
	}
	if err := m.env.ExecAsOwner(ctx, view, twice, 0, refuse); err != nil {
		return err
	}
	for _, sql := range []string{
		"DELETE FROM " + name + " m WHERE NOT EXISTS (SELECT FROM " + temp + " n WHERE " + same + ")",
		"DELETE FROM " + temp + " n WHERE EXISTS (SELECT FROM " + name + " m WHERE " + same + ")",
		"INSERT INTO " + name + " SELECT * FROM " + temp,
	} {
		if err := m.env.ExecAsOwner(ctx, view, sql, 0, discard); err != nil {
			return err
		}
	}
	return x.Run(&logical.Drop{What: "TABLE", Objects: []desc.ID{fresh.ID()}})
}

// sameRowCondition returns the condition that a row m of a materialized view is row n of another table: they have the key of each
// unique index in common, and all else. It is "" without such an index.
func sameRowCondition(snapshot catalog.Snapshot, view *desc.Relation) string {
	var parts []string
	for _, oid := range view.Indexes {
		x := snapshot.Relation(oid).Index
		if !x.Unique || x.Invalid || x.HasDerivedKey() || x.Predicate != "" || slices.ContainsFunc(x.Keys, func(k desc.IndexKey) bool { return k.Column == 0 }) {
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
