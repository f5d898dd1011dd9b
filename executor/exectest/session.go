package exectest

import (
	"bytes"
	"context"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/build"
	"datapunk/executor/ddl"
	"datapunk/executor/op"
	"datapunk/executor/optest"
	"datapunk/index/column"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/planner/search"
	"datapunk/sql/bind"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/sql/sqltest"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// session runs one statement. It implements the methods of op.Session that the supported features call; the others panic.
type session struct {
	op.Session
	db      *DB
	options search.Options
	// checks are the foreign key checks and actions that wait for the end of the statement.
	checks []func() error
}

// assumedRows is the size of every table to the planner, which is large enough for it to choose indexes.
const assumedRows = sqltest.RowCount(100_000)

func (s *session) snapshot() catalog.Snapshot     { return s.db.env.CatalogChanges.Snapshot() }
func (s *session) binder(sql string) *bind.Binder { return s.db.env.Binder(sql, s.snapshot()) }

func (s *session) planner() *search.Search {
	options := s.options
	options.Env = &s.db.env.Eval
	options.Stored = func(text string, columns []logical.Col) (expr.Expr, error) {
		return s.binder(text).Stored(text, columns)
	}
	return search.New(s.snapshot(), assumedRows, options)
}

type rowFunc = func(row []*vector.Vector, i int) error

func (s *session) run(sql string, node *pg.Node, params []*vector.Vector, each rowFunc) error {
	env := s.db.env
	if !parser.IsQuery(node) {
		change, err := ddlbind.New(s.binder(sql)).Bind(node)
		if err != nil {
			return err
		}
		hooks := &ddl.Hooks{Session: s, MemoryLimit: func() int64 { return 1 << 30 }, ForMaintenance: env.AsOwner}
		return ddl.New(env.Context(), env.Env, hooks, env.CatalogChanges).Prepare().Run(change)
	}
	paramTypes := sliceutil.Map(params, func(param *vector.Vector) *types.Type { return param.Type })
	b := env.ParamBinder(sql, s.snapshot(), paramTypes)
	b.Inline = true
	query, err := b.Statement(node)
	if err != nil {
		return err
	}
	p, err := s.planner().Plan(query)
	if err != nil {
		return err
	}
	env.Txn.NextCommand()
	return s.execute(p, params, each)
}

func (s *session) execute(p *plan.Plan, params []*vector.Vector, each rowFunc) (err error) {
	env, _ := optest.Env(s.db.t, optest.Limits{})
	*env.Env.Env = s.db.env.Eval
	env.Session, env.Txn, env.Params, env.Overtaken = s, s.db.env.Txn, params, new(op.Overtaken)
	env.ReadCommitted, env.RunsToCompletion = true, true
	if env.View, err = env.Txn.View(env.Context); err != nil {
		return err
	}
	defer env.View.Close()
	builder := build.New(env, s.snapshot(), nil, p)
	defer builder.Close()
	root, err := builder.Root()
	if err != nil {
		return err
	}
	defer root.Close()
	if err := root.Open(); err != nil {
		return err
	}
	if err := drain(root, len(p.Targets), each); err != nil {
		return err
	}
	if err := builder.Finish(); err != nil {
		return err
	}
	env.Txn.NextCommand()
	return s.runChecks()
}

// drain calls each with the first columns of all rows of an operator.
func drain(root op.Operator, columns int, each rowFunc) error {
	for {
		batch, err := root.Next(vector.Size)
		if batch == nil || err != nil {
			return err
		}
		for i := range batch.Rows() {
			if batch.Sel != nil {
				i = int(batch.Sel[i])
			}
			if err := each(batch.Cols[:columns], i); err != nil {
				return err
			}
		}
	}
}

// runChecks runs the queued checks, and those that they queue.
func (s *session) runChecks() error {
	for i := 0; i < len(s.checks); i++ {
		if err := s.checks[i](); err != nil {
			return err
		}
	}
	return nil
}

func (s *session) Deferred(duty *op.Duty, note []byte) error {
	note = bytes.Clone(note)
	s.checks = append(s.checks, func() error { return duty.Run(note) })
	return nil
}

func (s *session) NextRow(_ context.Context, storage uint32, count uint64) (uint64, error) {
	first := s.db.lastRow[storage] + 1
	s.db.lastRow[storage] += count
	return first, nil
}

func (s *session) Member(table *desc.Relation) (*logical.Change, []plan.IndexExprs, error) {
	change, err := s.binder("").Member(table)
	if err != nil {
		return nil, nil, err
	}
	return s.planner().Member(change)
}

func (s *session) Stored(text string, table *desc.Relation) (expr.Expr, []logical.Col, error) {
	columns := bind.StoredColumns(table, s.snapshot().Type)
	e, err := s.binder("").Running(text, columns)
	return e, columns, err
}

func (s *session) LockReferenced(types.OID) (catalog.Snapshot, error) { return s.snapshot(), nil }

func (*session) RowCount(uint32, int64, int64, int64)           {}
func (*session) MayLook(*desc.Relation) error                   { return nil }
func (*session) MayRun([]expr.Expr) error                       { return nil }
func (*session) IsDeferred(op.Constraint) bool                  { return false }
func (*session) Replica() bool                                  { return false }
func (*session) Segments(*desc.Relation, kv.View) *column.Table { return nil }

func (*session) ObserveLoad(context.Context, *desc.Relation, float64) (op.LoadObserver, error) {
	return nil, nil
}
func (*session) ObserveInsert(context.Context, *desc.Relation, float64) (op.LoadObserver, error) {
	return nil, nil
}
func (*session) ReserveWorkers(kv.Span, float64) (parts, workers int, release func()) {
	return 0, 0, func() {}
}
func (*session) GiveWay(_ context.Context, since datetime.Timestamp) datetime.Timestamp { return since }
