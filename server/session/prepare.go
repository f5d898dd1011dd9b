package session

import (
	"cmp"
	"context"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/internal/pgerr"
	"datapunk/internal/stack"
	"datapunk/kv"
	"datapunk/server/command/callcmd"
	"datapunk/server/session/rebind"
	"datapunk/server/session/result"
	"datapunk/server/session/sqlerror"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/sql/stmt"
	"datapunk/types"
	"datapunk/types/vector"
)

// prepareStatement runs PREPARE. SQL and the extended protocol share one namespace of statements.
func (s *Session) prepareStatement(ctx context.Context, sql, own string, n *pg.PrepareStmt) (string, error) {
	if s.statements[n.Name] != nil {
		return "", pgerr.Newf(pgerr.DuplicatePstatement, "prepared statement \"%s\" already exists", n.Name)
	}
	s.begin()
	snapshot, err := s.snapshot()
	if err != nil {
		return "", err
	}
	b := s.binder(sql, snapshot, nil, false)
	var declared []types.OID
	for _, a := range n.Argtypes {
		t, _, err := b.TypeName(a.GetTypeName())
		if err != nil {
			return "", err
		}
		declared = append(declared, t.OID)
	}
	p := &Prepared{sql: sql, ownText: own, statement: &parser.Statement{Node: stmt.SelectInto(n.Query)}, made: s.env.StatementTime, fromSQL: true, described: true}
	inner := stmt.InnerQuery(p.statement.Node)             // of SELECT … INTO
	if s.env.Txn.Options().Isolation != kv.ReadCommitted { // it counts as the transaction's first query
		s.transactionSnapshot()
	}
	s.env.Queried = true
	if _, err := s.locked(ctx, func(catalog.Snapshot) ([]logical.Use, error) {
		query, err := s.analyzeQuery(p, cmp.Or(inner, n.Query), declared)
		if err != nil {
			return nil, err
		}
		if inner == nil {
			p.Columns = result.Columns(query)
		}
		return query.Uses, nil
	}); err != nil {
		return "", err
	}
	return "PREPARE", s.keep(n.Name, p)
}

// executing finds the statement of EXECUTE and computes its parameters.
func (s *Session) executing(ctx context.Context, sql string, n *pg.ExecuteStmt) (*Prepared, []*vector.Vector, error) {
	p := s.statements[n.Name]
	if p == nil {
		return nil, nil, sqlerror.NoStatement(n.Name)
	}
	if p.statement == nil {
		return nil, nil, pgerr.Unsupported("EXECUTE of an empty statement")
	}
	if len(n.Params) != len(p.Params) {
		return nil, nil, pgerr.Newf(pgerr.SyntaxError, "wrong number of parameters for prepared statement \"%s\"", n.Name).
			WithDetail("Expected %d parameters but got %d.", len(p.Params), len(n.Params))
	}
	s.begin()
	snapshot, err := s.snapshot()
	if err != nil {
		return nil, nil, err
	}
	env := s.env.Eval
	env.Context, env.Functions = ctx, s.functions(snapshot)
	binder := s.binder(sql, snapshot, nil, false)
	arguments := make([]expr.Expr, len(n.Params))
	for i, a := range n.Params {
		e, err := binder.Parameter(a, i+1, rebind.Type(snapshot, p.Params[i]))
		if err != nil {
			return nil, nil, err
		}
		if s.engine.dryRun != nil && eval.Volatile(e) { // it may have side effects
			e = callcmd.ConstantLike(e, vector.NullConst(p.Params[i]))
		}
		arguments[i] = e
	}
	params, err := callcmd.EvalArguments(&s.envs.call, arguments, &eval.Env{Env: &env})
	if err != nil {
		return nil, nil, err
	}
	for i, v := range params {
		one := vector.New(p.Params[i], 1)
		one.Const = true
		if v.Null(0) {
			one.SetNull(0)
		} else {
			one.Set(0, v, v.Index(0))
		}
		params[i] = one
	}
	s.countRun(p)
	return p, params, nil
}

// executeStatement runs EXECUTE.
func (s *Session) executeStatement(ctx context.Context, sql string, n *pg.ExecuteStmt) (string, error) {
	p, params, err := s.executing(ctx, sql, n)
	if err != nil {
		return "", err
	}
	if !parser.IsQuery(p.statement.Node) {
		if err := stack.Check(); err != nil { // a statement prepared through the protocol may be an EXECUTE, even of itself
			return "", err
		}
		s.bind(p.statement.Node, p, params)
		defer s.takeBound()
		return s.run(ctx, p.sql, p.statement)
	}
	x, err := s.reuse(ctx, p, p.statement.Node, params)
	if err != nil {
		return "", err
	}
	defer x.close()
	return x.answer()
}
