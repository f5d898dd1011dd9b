package clause

import (
	"maps"
	"slices"

	"datapunk/internal/sliceutil"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
)

// WithRowGoal returns q, or a copy of it, with a row goal: the number or fraction of its rows that are expected to be
// read. The planner then favours plans that return those first rows quickly.
func WithRowGoal(q *logical.Query, first logical.TupleFraction) *logical.Query {
	if q.Soon == first {
		return q
	}
	c := *q
	c.Soon = first
	return &c
}

// TargetValue returns an expression for the value of the select list entry at pos, for use in a new entry of the same
// query, such as a sort key. That is the entry's own expression, or for a set operation its output column.
func TargetValue(q *logical.Query, pos int) expr.Expr {
	t := q.Targets[pos]
	if q.SetOp == nil || t.Junk {
		return t.Expr
	}
	return &expr.Column{Typing: TypingOf(t.Expr), ID: t.ID, Name: t.Name}
}

// IsUnionAll reports whether a query is a UNION ALL.
func IsUnionAll(q *logical.Query) bool {
	return q.SetOp != nil && q.SetOp.Kind == logical.Union && q.SetOp.All && q.SetOp.Right != nil
}

// HasWindow reports whether the select list calls a window function.
func HasWindow(q *logical.Query) bool {
	found := false
	for _, t := range q.Targets {
		found = found || expr.Contains(t.Expr, expr.Is[*expr.Window])
	}
	return found
}

// PlannedItem is a FROM item that stands for relations whose join is already planned.
type PlannedItem struct {
	logical.FromItem
	Node plan.Node
}

// HasEffects reports whether reading a FROM item has side effects.
func HasEffects(item logical.FromItem) bool { return !logical.ItemEffects(item).Pure() }

// CountColumns returns the number of table columns in the given FROM items. It is used to preallocate maps.
func CountColumns(items ...logical.FromItem) (n int) {
	for _, item := range items {
		switch f := item.(type) {
		case *logical.TableRef:
			n += len(f.Cols)
		case *logical.Join:
			n += CountColumns(f.Left, f.Right)
		}
	}
	return n
}

// ItemColumns returns the set of a FROM item's columns.
func ItemColumns(item logical.FromItem) map[expr.ColumnID]bool {
	set := make(map[expr.ColumnID]bool, CountColumns(item))
	AddItemColumns(item, set)
	return set
}

// AddItemColumns adds the columns of a FROM item, including those within joins, to a set.
func AddItemColumns(item logical.FromItem, set map[expr.ColumnID]bool) {
	cols := func(list []logical.Col, mark logical.Mark) {
		for _, c := range list {
			set[c.ID] = true
		}
		if mark != 0 {
			set[expr.ColumnID(mark)] = true
		}
	}
	switch f := item.(type) {
	case *PlannedItem:
		maps.Copy(set, plan.ColumnSet(f.Node))
	case *logical.TableRef:
		cols(f.Cols, 0)
	case *logical.SubqueryRef:
		cols(f.Cols, f.Mark)
	case *logical.CTERef:
		cols(f.Cols, f.Mark)
	case *logical.FunctionRef:
		cols(f.Cols, f.Mark)
	case *logical.ValuesRef:
		cols(f.Cols, f.Mark)
	case *logical.Join:
		AddItemColumns(f.Left, set)
		AddItemColumns(f.Right, set)
	}
}

// PlainTable returns an item if it is a table without TABLESAMPLE, and else nil.
func PlainTable(item logical.FromItem) *logical.TableRef {
	t, ok := item.(*logical.TableRef)
	if !ok || t.Sample != nil {
		return nil
	}
	return t
}

// PlainTargets reports whether a subquery's select list has only null constants and plain columns of its own tables.
// Such a subquery can be pulled up from the nullable side of an outer join, since all its outputs become null when the
// join finds no match. An expression such as coalesce(x, 0) would not.
func PlainTargets(q *logical.Query) bool {
	for _, t := range q.Targets {
		if c, ok := t.Expr.(*expr.Column); (!ok || slices.Contains(q.Outer, c.ID)) && !expr.IsNullConst(t.Expr) {
			return false
		}
	}
	return true
}

// TIDColumn returns the ID of a table's ctid column, or 0.
func TIDColumn(f *logical.TableRef) expr.ColumnID {
	return sliceutil.First(f.Cols, func(c logical.Col) bool { return c.Number == -1 }).ID
}

// WithoutOrder returns a copy of a query without ORDER BY, which does not matter to EXISTS and IN.
func WithoutOrder(q *logical.Query) *logical.Query {
	c := *q
	c.OrderBy = nil
	return &c
}

// SortsFromRows reports whether a query's ORDER BY sorts the rows of its FROM clause as they are: there is no grouping,
// DISTINCT or window in between, and no sort key calls a set-returning function.
func SortsFromRows(q *logical.Query) bool {
	return !q.Grouped && !q.Distinct && len(q.On)+len(q.Windows) == 0 &&
		!slices.ContainsFunc(q.OrderBy, func(o logical.Sort) bool { return ReturnsSet(q.Targets[o.Target].Expr) })
}
