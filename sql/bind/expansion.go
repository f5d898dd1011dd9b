package bind

import (
	"errors"

	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types/vector"
)

// expandedCall returns the subquery by which an extension replaces its function in FROM (function.Impl.Expand), or nil. Like
// the body of an inlined function, the subquery has the privileges of the caller, also within a view.
func (b *Binder) expandedCall(s *scope, c *expr.Call) (*logical.Query, error) {
	f := c.Func
	if !b.Inline || f.Impl == nil || f.Impl.Expand == nil || f.Definer || f.Config != nil {
		return nil, nil
	}
	call := &function.Expansion{Catalog: b.Catalog, Columns: c.Columns, Args: make([]*vector.Vector, len(c.Args))}
	r := RoutineFor(&function.Call{Func: f, Return: c.T, Columns: c.Columns})
	r.values, r.uses = c.Args, make([]int, len(c.Args))
	for i, a := range c.Args {
		if !steadyAs(a, function.Stable) || expr.HasSubquery(a) {
			return nil, nil
		}
		if constant, ok := a.(*expr.Const); ok {
			call.Args[i] = constant.Value
		}
		r.Args = append(r.Args, a.Type())
	}
	text, err := f.Impl.Expand(call)
	if text == "" || err != nil {
		return nil, err
	}
	list, err := parser.Parse(text)
	if err != nil {
		return nil, withoutPosition(err)
	}
	inner := b.fork()
	inner.Routine, inner.stored, inner.sql, inner.User = r, false, text, b.caller
	inner.Variables, inner.Positions, inner.Origin = nil, nil, b.Origin.Inside(b.Catalog, f)
	inner.viewDepth++
	q, err := inner.statement(list[0].Node, &scope{q: s.q})
	if err == nil {
		q, err = inner.returned(q)
	}
	b.nextID, b.noted, b.useList = inner.nextID, inner.noted, inner.useList
	return q, withoutPosition(err)
}

// withoutPosition removes from an error the position in a text that the client has not seen.
func withoutPosition(err error) error {
	if e, ok := errors.AsType[*pgerr.Error](err); ok {
		e.Position = 0
	}
	return err
}
