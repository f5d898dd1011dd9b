package share

import (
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

// Divide cuts the largest table that can be cut into about n ranges, or gives nil.
func Divide(q *logical.Query, n int, c catalog.Snapshot, stats func(types.OID) *stat.Table, functions *function.Registry) (best *Cut) {
	most, mention := 0.0, -1
	mentions(q, func(t *logical.TableRef) expr.Expr {
		mention++
		known := stats(t.Relation.OID)
		if known == nil || known.Rows <= most {
			return nil
		}
		var first int16 // of the key by which the rows lie
		if key := c.Relation(t.Relation.Primary); key != nil {
			first = key.Index.Keys[0].Column
		}
		for _, col := range t.Cols {
			about := known.Columns[col.Number]
			if col.Number <= 0 || about == nil || about.B < 2 || col.Type.Collatable() || col.Type.OID >= desc.FirstUser || col.Number != first && (first != 0 || math.Abs(about.Correlation) < inOrder) ||
				functions.FindOperator("<", col.Type, col.Type) == nil {
				continue
			}
			cut := &Cut{Mention: mention, Table: t.Relation.OID, Column: col.Number, Bounds: vector.New(col.Type, n)}
			for i := 1; i < n; i++ {
				cut.Bounds.Set(cut.N, about.Bounds, i*(about.B-1)/n)
				cut.N++
			}
			best, most = cut, known.Rows
			break
		}
		return nil
	})
	return best
}

// Range is the query for the i-th range of a cut, or nil if the cut is not one of this query.
func (c *Cut) Range(q *logical.Query, i int, functions *function.Registry) *logical.Query {
	mention, found := -1, false
	out := mentions(q, func(t *logical.TableRef) expr.Expr {
		at := slices.IndexFunc(t.Cols, func(col logical.Col) bool { return col.Number == c.Column })
		if mention++; mention != c.Mention || t.Relation.OID != c.Table || at < 0 {
			return nil
		}
		found = true
		col := t.Cols[at]
		column := &expr.Column{Typing: expr.Typing{T: col.Type, M: col.Mod}, ID: col.ID, Name: col.Name}
		compare := func(sign string, bound int) expr.Expr {
			o := functions.FindOperator(sign, col.Type, col.Type)
			value := &expr.Const{Typing: expr.Of(col.Type), Value: vector.NewConst(c.Bounds, bound)}
			return &expr.Call{Typing: expr.Bool(), Func: o.Func, Operator: o.OID, Form: expr.AsOperator, Args: []expr.Expr{column, value}}
		}
		switch {
		case i == c.N:
			return compare(">=", i-1)
		case i > 0:
			return expr.Conjoin([]expr.Expr{compare(">=", i-1), compare("<", i)})
		case t.Relation.Columns[c.Column-1].NotNull:
			return compare("<", 0)
		}
		return &expr.Or{Typing: expr.Bool(), Args: []expr.Expr{compare("<", 0), &expr.IsNull{Typing: expr.Bool(), Arg: column}}}
	})
	if !found {
		return nil
	}
	return out
}
