// Package copycmd checks, binds and plans COPY. Package copydata moves its data.
package copycmd

import (
	"cmp"
	"context"
	"fmt"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/spill"
	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/planner/plan"
	"datapunk/server/command/copydata"
	"datapunk/server/monitor/stats"
	"datapunk/server/pgwire/client"
	"datapunk/server/runtime/filesource"
	"datapunk/server/runtime/serverfile"
	"datapunk/sql/builtin/json"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/introspect"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/sql/stmtenv"
)

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	Backend          *stats.Backend
	ExtensionSession ext.Session
	ServerFiles      serverfile.Access
	Files            *filesource.Env

	Results   func() client.Results
	Space     func() *spill.Space
	PlanQuery func(c catalog.Snapshot, q *logical.Query) (*plan.Plan, error)
	// BindLocked binds a statement and locks what it uses, again if the catalog has changed meanwhile.
	BindLocked            func(ctx context.Context, bind func(catalog.Snapshot) ([]logical.Use, error)) (catalog.Snapshot, error)
	CreatedSinceSavepoint func(rel *desc.Relation) bool
	InsertCopied          func(ctx context.Context, snapshot catalog.Snapshot, p *plan.Plan, in *copydata.Input, filtered bool) (int64, error)
	// StartQuery binds, locks and plans a query, and returns it with the environment of its functions. bind may be called repeatedly.
	StartQuery func(ctx context.Context, sql string, bind func(catalog.Snapshot) (*logical.Query, error)) (_ copydata.Query, _ *function.Env, done func(), _ error)
}

// Run runs COPY to and from the client.
func Run(ctx context.Context, env *Env, sql string, st *parser.Statement) (string, error) {
	n := st.Node.GetCopyStmt()
	if n.Filename != "" {
		if err := env.ServerFiles.CheckCopy(n); err != nil {
			return "", err
		}
	}
	f, err := copydata.New(sql, n)
	if err != nil {
		return "", err
	}
	if f.Encoding != nil {
		client := env.Encoding
		defer func() { env.Encoding = client }()
		env.Encoding = f.Encoding
	}
	if n.IsFrom {
		return copyFrom(ctx, env, sql, n, f)
	}
	return copyTo(ctx, env, sql, n, f)
}

func copyEnv(ctx context.Context, env *Env, snapshot catalog.Snapshot) *copydata.Env {
	store := filesource.Store(env.Files, snapshot, "COPY", func() error { return context.Cause(ctx) })
	return &copydata.Env{Client: env.Results(), Values: env.Format(), Encoding: env.Encoding, Files: store,
		Space: env.Space, Progress: &env.Backend.Progress, Now: env.Now, Notice: env.Notice}
}

// copyFrom inserts the rows that the client sends.
func copyFrom(ctx context.Context, env *Env, sql string, n *pg.CopyStmt, f *copydata.Copy) (string, error) {
	env.Begin()
	var query *logical.Query
	var cols []logical.Col
	snapshot, err := env.BindLocked(ctx, func(snapshot catalog.Snapshot) (uses []logical.Use, err error) {
		if query, cols, err = env.Binder(sql, snapshot).CopyFrom(n); err != nil {
			return nil, copyRefused(env, snapshot, query, err)
		}
		return query.Uses, nil
	})
	if err != nil {
		return "", err
	}
	if env.ReadOnly && query.Change.Table.Relation.Persistence != desc.Temp {
		return "", pgerr.New(pgerr.ReadOnlySqlTransaction, "cannot execute COPY FROM in a read-only transaction")
	}
	if err := introspect.New(env.Env).CheckPrivileges(snapshot, query.Needs); err != nil {
		return "", err
	}
	if f.Freeze && query.Change.Table.Relation.Partition != nil {
		return "", pgerr.New(pgerr.FeatureNotSupported, "cannot perform COPY FREEZE on a partitioned table")
	}
	if f.Freeze && !env.CreatedSinceSavepoint(query.Change.Table.Relation) {
		return "", pgerr.New(pgerr.ObjectNotInPrerequisiteState, "cannot perform COPY FREEZE because the table was not created or truncated in the current subtransaction")
	}
	p, err := env.PlanQuery(snapshot, query)
	if err != nil {
		return "", err
	}
	var input *plan.Node
	if n, ok := p.Root.(*plan.Insert); ok {
		input = &n.Input
	} else {
		input = &p.Root.(*plan.InsteadOf).Input
	}
	rows := &plan.Source{}
	for _, c := range cols {
		rows.Out = append(rows.Out, plan.Column{ID: c.ID, Typing: expr.Typing{T: c.Type, M: c.Mod, C: c.Collation}, Name: c.Name})
	}
	*rows.Pace(), *input = *(*input).Pace(), rows
	if query.Where != nil {
		filter := &plan.Filter{Unary: plan.Unary{Input: rows}, Conds: expr.Conjuncts(query.Where)}
		filter.Out, *input = rows.Out, filter
	}
	var columns []string
	for _, c := range cols {
		if !c.Hidden {
			columns = append(columns, c.Name)
		}
	}
	if err := f.Resolve(columns, snapshot.Relation(query.Uses[0].Relation)); err != nil {
		return "", err
	}
	if f.Hooked() {
		loaded, err := f.Load(ctx, env.ExtensionSession, copyEnv(ctx, env, snapshot), query.Change.Table.Relation, cols)
		return fmt.Sprintf("COPY %d", loaded), err
	}
	transferEnv := copyEnv(ctx, env, snapshot)
	if table := query.Change.Table.Relation; ext.KindTable(snapshot.Schema(table.Schema).Name, table.Name) {
		transferEnv.Rewrite = object.WithoutDroppedRole
	}
	in, err := f.From(ctx, transferEnv, query.Change.Table.Relation, cols)
	if err != nil {
		return "", err
	}
	defer in.Close()
	rows.Rows = in
	done := f.Observe(env.ExtensionSession, query.Change.Table.Relation, in)
	loaded, err := env.InsertCopied(ctx, snapshot, p, in, query.Where != nil)
	done(loaded, err)
	return fmt.Sprintf("COPY %d", loaded), err
}

// copyRefused is the error of a COPY that row-level security is against: that of missing privileges goes
// before it.
func copyRefused(env *Env, snapshot catalog.Snapshot, query *logical.Query, err error) error {
	if query == nil {
		return err
	}
	return cmp.Or(introspect.New(env.Env).CheckPrivileges(snapshot, query.Needs), err)
}

func copyTo(ctx context.Context, env *Env, sql string, n *pg.CopyStmt, f *copydata.Copy) (string, error) {
	if level := env.Format().Level; f.Freeze && compat.NoFreezeInCopyTo.In(level) {
		return "", compat.NoFreezeInCopyTo.Hint(pgerr.New(pgerr.InvalidParameterValue, "COPY FREEZE cannot be used with COPY TO"), level)
	}
	env.Begin()
	var relation *desc.Relation
	var snapshot catalog.Snapshot
	q, functions, done, err := env.StartQuery(ctx, sql, func(c catalog.Snapshot) (*logical.Query, error) {
		query, err := env.Binder(sql, c).CopyTo(n)
		if err != nil {
			return nil, copyRefused(env, c, query, err)
		}
		if snapshot = c; n.Relation != nil {
			relation = c.Relation(query.Uses[0].Relation)
		}
		return query, nil
	})
	if err != nil {
		return "", err
	}
	defer done()
	columns := sliceutil.Map(q.Columns, func(c client.Column) string { return c.Name })
	if err := f.Resolve(columns, relation); err != nil {
		return "", err
	}
	if relation != nil {
		q.Relation = relation.OID
	}
	transferEnv := copyEnv(ctx, env, snapshot)
	transferEnv.AppendJSON = json.Writer{Env: functions}.Append
	if err := f.To(ctx, transferEnv, q); err != nil {
		return "", err
	}
	return fmt.Sprintf("COPY %d", q.Rows()), nil
}
