package session

import (
	"context"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/ext"
	"datapunk/server/command/callcmd"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

// call runs CALL. Output parameters are returned as one row.
func (s *Session) call(ctx context.Context, sql string, n *pg.CallStmt) (string, error) {
	s.begin()
	defer s.calls.Ending(!s.inBlock())()
	around, params := s.takeBound()
	c, err := s.callWith(ctx, sql, n, around, params)
	if err != nil || c.Columns == nil {
		return "CALL", err
	}
	if err := s.results.Columns(c.Columns); err != nil {
		return "", err
	}
	return "CALL", s.results.Batch(&vector.Batch{Cols: c.Fields, N: 1})
}

// callWith runs CALL with the variables or parameters of the enclosing function, if any.
func (s *Session) callWith(ctx context.Context, sql string, n *pg.CallStmt, around *Prepared, params []*vector.Vector) (*callcmd.Result, error) {
	if own, arguments, err := callcmd.FindBuiltin(&s.envs.call, sql, n, around.scope(), around.Params); err != nil {
		return nil, err
	} else if own != nil {
		q := &Prepared{sql: sql, Params: function.TypesOf(params), variables: around.variables, routine: around.routine}
		return &callcmd.Result{}, callcmd.CallBuiltin(ctx, &s.envs.call, own, func() (ext.Row, error) { return s.firstRow(ctx, q, arguments, params, len(own.Parameters)) })
	}
	return around.call.Call(ctx, &s.envs.call, sql, n, around.scope(), params)
}

func (p *Prepared) scope() callcmd.Scope {
	return callcmd.Scope{Routine: p.routine, Variables: p.variables}
}

// firstRow returns the first columns of a query's first row, or nil.
func (s *Session) firstRow(ctx context.Context, q *Prepared, node *pg.Node, params []*vector.Vector, columns int) (row ext.Row, err error) {
	x, err := s.prepareIn(ctx, q, node, params)
	if err != nil {
		return nil, err
	}
	defer x.close()
	_, err = x.fetch(1, func(b *vector.Batch) error {
		row = ext.RowOf(&s.format, b.Cols[:columns], b.Row(0))
		return nil
	})
	return row, err
}
