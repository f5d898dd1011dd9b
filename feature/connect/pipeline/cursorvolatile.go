package pipeline

import (
	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/sql/bind"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types/safesql"
)

// volatileColumns has the columns of a view that may differ between two reads of an unchanged row.
type volatileColumns struct {
	names   map[string]bool
	version uint64 // of the catalog
}

// update finds them, unless the catalog is the same as before.
func (c *volatileColumns) update(s ext.Session, view safesql.SQL) error {
	snapshot, err := s.Catalog()
	if err != nil || c.names != nil && c.version == snapshot.Version() {
		return err
	}
	q, err := engine.SessionOf(s).WhatIf().BindAs(s.User().OID, "pg_catalog", snapshot, safesql.Format("SELECT * FROM %s", view).String())
	if err != nil {
		return err
	}
	v := volatility{}
	v.trace(q)
	c.names, c.version = map[string]bool{}, snapshot.Version()
	for _, t := range bind.VisibleTargets(q) {
		c.names[t.Name] = v[t.ID]
	}
	return nil
}

// volatility says which columns of a statement are volatile.
type volatility map[expr.ColumnID]bool

// trace adds the columns of a query and of those in it.
func (v volatility) trace(q *logical.Query) {
	for _, cte := range q.CTEs {
		v.trace(cte.Query)
	}
	for _, item := range q.From {
		v.traceItem(item)
	}
	if q.SetOp == nil {
		for _, t := range q.Targets {
			v[t.ID] = v.varies(t.Expr)
		}
		return
	}
	for _, side := range []*logical.Query{q.SetOp.Left, q.SetOp.Right} {
		if side == nil {
			continue
		}
		v.trace(side)
		for i, t := range q.Targets[:min(len(q.Targets), len(side.Targets))] {
			v[t.ID] = v[t.ID] || v[side.Targets[i].ID]
		}
	}
}

func (v volatility) traceItem(item logical.FromItem) {
	offer := func(columns []logical.Col, q *logical.Query) {
		for i, c := range columns[:min(len(columns), len(q.Targets))] {
			v[c.ID] = v[q.Targets[i].ID]
		}
	}
	switch f := item.(type) {
	case *logical.Join:
		v.traceItem(f.Left)
		v.traceItem(f.Right)
	case *logical.SubqueryRef:
		v.trace(f.Query)
		offer(f.Cols, f.Query)
	case *logical.CTERef:
		if !f.Recursive {
			offer(f.Cols, f.CTE.Query)
		}
	}
}

// varies reports whether an expression has a value that does not come from the row, such as now(), nextval('s') or row_number(). A function
// of a column does not count, since most of those are volatile only by default.
func (v volatility) varies(e expr.Expr) (found bool) {
	expr.Walk(e, func(e expr.Expr) bool {
		switch e := e.(type) {
		case *expr.Column:
			found = found || v[e.ID]
		case *expr.Window:
			found = found || len(e.Args) == 0
		case *expr.Call:
			found = found || e.Func.Volatility != function.Immutable && !readsRow(e)
		case *expr.Subquery:
			q := e.Query.(*logical.Query)
			v.trace(q)
			found = found || len(q.Targets) > 0 && v[q.Targets[0].ID]
		}
		return !found
	})
	return found
}

func readsRow(e expr.Expr) bool {
	return expr.Contains(e, func(e expr.Expr) bool {
		switch e.(type) {
		case *expr.Column, *expr.Subquery, *expr.Aggregate, *expr.Window:
			return true
		}
		return false
	})
}
