package share

import (
	"cmp"
	"math"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/stat"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// Cut says how the rows of a share's query are divided: by ranges of a column of one mention of a table.
type Cut struct {
	Mention int // among those that may be divided, from left to right
	Table   types.OID
	Column  int16
	// Bounds are where the ranges meet, rising: there is one range more. Nulls belong to the first.
	Bounds *vector.Vector `json:"-"`
	N      int            // of Bounds
}

// mentions makes a query anew with each table that may be divided (H1) as fn gives it. fn returns a condition for the
// table's rows, or nil. What is not changed is shared.
func mentions(q *logical.Query, fn func(*logical.TableRef) expr.Expr) *logical.Query {
	out := *q
	var visit func(logical.FromItem) logical.FromItem
	visit = func(item logical.FromItem) logical.FromItem {
		switch f := item.(type) {
		case *logical.TableRef:
			if cond := fn(f); cond != nil {
				out.Where = expr.Conjoin(append([]expr.Expr{cond}, expr.Conjuncts(out.Where)...))
			}
		case *logical.Join:
			j := *f
			if j.Kind == logical.Inner || j.Kind == logical.Left {
				j.Left = visit(j.Left)
			}
			if j.Kind == logical.Inner || j.Kind == logical.Right {
				j.Right = visit(j.Right)
			}
			return &j
		case *logical.SubqueryRef:
			if in := f.Query; in.Command == logical.Select && !in.Grouped && !in.Distinct && in.SetOp == nil {
				s := *f
				s.Query = mentions(in, fn)
				return &s
			}
		}
		return item
	}
	out.From = slices.Clone(q.From)
	for i, f := range out.From {
		out.From[i] = visit(f)
	}
	return &out
}

// inOrder is how far a column has to follow the order of the rows, so that a range of it is a part of the table's segments.
const inOrder = 0.9

// mostCuts is how many tables of a query are tried.
const mostCuts = 3

// Cuts gives ways to cut a query into about n ranges, one for each of its largest tables that can be cut.
func Cuts(q *logical.Query, n int, c catalog.Snapshot, stats func(types.OID) *stat.Table, functions *function.Registry) (cuts []*Cut) {
	mention := -1
	mentions(q, func(t *logical.TableRef) expr.Expr {
		mention++
		known := stats(t.Relation.OID)
		if known == nil {
			return nil
		}
		ordered := func(col logical.Col) bool { return math.Abs(known.Columns[col.Number].Correlation) >= inOrder }
		if key := c.Relation(t.Relation.Primary); key != nil {
			ordered = func(col logical.Col) bool { return col.Number == key.Index.Keys[0].Column }
		}
		i := slices.IndexFunc(t.Cols, func(col logical.Col) bool {
			about := known.Columns[col.Number]
			return col.Number > 0 && about != nil && about.B > 1 && ordered(col) && hasOrder(col.Type, functions)
		})
		if i >= 0 {
			about := known.Columns[t.Cols[i].Number]
			cut := &Cut{Mention: mention, Table: t.Relation.OID, Column: t.Cols[i].Number, Bounds: vector.New(t.Cols[i].Type, n), N: n - 1}
			for k := range cut.N {
				cut.Bounds.Set(k, about.Bounds, (k+1)*(about.B-1)/n)
			}
			cuts = append(cuts, cut)
		}
		return nil
	})
	slices.SortStableFunc(cuts, func(a, b *Cut) int { return cmp.Compare(stats(b.Table).Rows, stats(a.Table).Rows) })
	return cuts[:min(len(cuts), mostCuts)]
}

// hasOrder tells the types that have PostgreSQL's own order, whatever a collation says.
func hasOrder(t *types.Type, functions *function.Registry) bool {
	return t.OID < desc.FirstUser && !t.Collatable() && functions.FindOperator("<", t, t) != nil && functions.FindOperator(">=", t, t) != nil
}

// Range is the query for the i-th range of a cut, or nil if the cut is not one of this query.
func (c *Cut) Range(q *logical.Query, i int, functions *function.Registry) *logical.Query {
	within := func(column *expr.Column) expr.Expr {
		var conds []expr.Expr
		for bound, sign := range []string{">=", "<"} {
			if bound += i - 1; bound >= 0 && bound < c.N {
				o := functions.FindOperator(sign, column.T, column.T)
				value := &expr.Const{Typing: expr.Of(column.T), Value: vector.NewConst(c.Bounds, bound)}
				conds = append(conds, &expr.Call{Typing: expr.Bool(), Func: o.Func, Operator: o.OID, Form: expr.AsOperator, Args: []expr.Expr{column, value}})
			}
		}
		return expr.Conjoin(conds)
	}
	var divided *expr.Column
	mention := -1
	out := mentions(q, func(t *logical.TableRef) expr.Expr {
		at := slices.IndexFunc(t.Cols, func(col logical.Col) bool { return col.Number == c.Column })
		if mention++; mention != c.Mention || t.Relation.OID != c.Table || at < 0 {
			return nil
		}
		col := t.Cols[at]
		divided = &expr.Column{Typing: expr.Typing{T: col.Type, M: col.Mod}, ID: col.ID, Name: col.Name}
		if i > 0 || t.Relation.Columns[c.Column-1].NotNull {
			return within(divided)
		}
		return &expr.Or{Typing: expr.Bool(), Args: []expr.Expr{within(divided), &expr.IsNull{Typing: expr.Bool(), Arg: divided}}}
	})
	if divided == nil {
		return nil
	}
	out.Where = narrow(out.Where, divided, within, functions.FindOperator("=", divided.T, divided.T))
	return out
}
