package ddlcmd

import (
	"context"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/server/session/sqlerror"
	"datapunk/sql/bind"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/introspect"
	"datapunk/sql/stmt"
	"datapunk/types/vector"
)

// ErrBoundView refuses parameters in the query of a materialized view.
func ErrBoundView() *pgerr.Error {
	return pgerr.New(pgerr.FeatureNotSupported, "materialized views may not be defined using bound parameters")
}

// CreateAs creates the empty relation of CREATE TABLE AS or CREATE MATERIALIZED VIEW. It returns nil if IF NOT EXISTS has found one.
func CreateAs(ctx context.Context, env *Env, w catalog.Writer, b *bind.Binder, n *pg.CreateTableAsStmt,
	params func() ([]*vector.Vector, error)) (*desc.Relation, error) {
	t, err := ddlbind.New(b).CreateAs(n)
	if err != nil {
		return nil, err
	}
	if env.ReadOnly {
		if n.IsSelectInto {
			return nil, sqlerror.ReadOnly("SELECT INTO")
		}
		return nil, sqlerror.ReadOnly(stmt.CreateAsTag(n))
	}
	if t.View != nil {
		values, err := params()
		if err == nil && len(values) > 0 {
			err = ErrBoundView()
		}
		if err != nil {
			return nil, err
		}
	}
	if !n.Into.SkipData {
		if err := introspect.New(env.Env).CheckPrivileges(w.Snapshot(), t.Reads); err != nil {
			return nil, err
		}
	}
	taken := func() *desc.Relation {
		schema := t.Schema
		if t.Temp {
			schema = env.TempSchema(w.Snapshot().Schema)
		}
		return w.Snapshot().RelationNamed(schema, t.Name)
	}
	before := taken()
	if err := env.LockRelations(ctx, b.Uses()); err != nil {
		return nil, err
	}
	if err := env.DDL(ctx, w).Run(t); err != nil {
		return nil, err
	}
	env.Txn.NextCommand()
	env.Events.RecordMain(t)
	if before != nil { // IF NOT EXISTS, and it does
		return nil, nil
	}
	return taken(), nil
}
