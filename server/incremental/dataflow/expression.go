package dataflow

import (
	"maps"
	"slices"

	"datapunk/internal/sliceutil"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/keycodec"
	"datapunk/types/vector"
)

// columnSet has the columns that the operators further up need.
type columnSet map[expr.ColumnID]bool

func (s columnSet) with(list ...expr.Expr) columnSet {
	out := columnSet{}
	maps.Copy(out, s)
	for _, e := range list {
		if e != nil {
			expr.Columns(e, out)
		}
	}
	return out
}

func (s columnSet) among(cols []logical.Col) []logical.Col {
	return slices.DeleteFunc(slices.Clone(cols), func(c logical.Col) bool { return !s[c.ID] })
}

func columnOf(id expr.ColumnID, e expr.Expr) logical.Col {
	return logical.Col{ID: id, Name: "value", Type: e.Type(), Mod: e.Mod(), Collation: e.Collation()}
}

func references(cols []logical.Col) []expr.Expr {
	return sliceutil.Map(cols, func(c logical.Col) expr.Expr { return logical.ColumnExpr(c) })
}

func targetsOf(cols []logical.Col) []logical.Target {
	return sliceutil.Map(cols, func(c logical.Col) logical.Target { return logical.Target{ID: c.ID, Expr: logical.ColumnExpr(c)} })
}

func split(targets []logical.Target) (cols []logical.Col, values []expr.Expr) {
	for _, t := range targets {
		cols, values = append(cols, columnOf(t.ID, t.Expr)), append(values, t.Expr)
	}
	return cols, values
}

const byClass = "comparison by a user-defined operator class"

// admit refuses an expression whose value for a row could change, and adds it to the fingerprint.
func (c *Circuit) admit(e expr.Expr, cols []logical.Col) {
	e = expr.RewriteDown(e, func(e expr.Expr) expr.Expr { // always the view's owner; row policies use it
		if call, ok := e.(*expr.Call); ok && call.Func.IsBuiltin() && call.Func.Source == "current_user" {
			return expr.NewConst(call.T, c.env.Eval.Names.CurrentUser())
		}
		return nil
	})
	var mutable string
	expr.Walk(e, func(e expr.Expr) bool {
		c.describeNode(e, cols)
		c.ReadsSettings = c.ReadsSettings || readsSettings(e)
		expr.NodeCalls(e, func(f *function.Func) bool {
			if c.describeFunction(f); f.Volatility != function.Immutable {
				mutable = f.Name
			}
			return false
		})
		return true
	})
	if expr.Calls(e, func(f *function.Func) bool { return f.Internal || f.Classes != nil }) {
		c.refuse(byClass)
	} else if !c.env.Immutable(e) {
		refusal := c.refuse("mutable function").WithHint("functions must be marked IMMUTABLE")
		if mutable != "" {
			refusal.WithDetail("Function %s is not. If it depends on the time zone, convert its argument by AT TIME ZONE.", mutable)
		}
	}
}

// readsSettings reports whether a node may run a user's code or format a value.
func readsSettings(e expr.Expr) bool {
	foreign := func(f *function.Func) bool { return !f.IsBuiltin() || f.HasBody() }
	switch e := e.(type) {
	case *expr.Column, *expr.Const, *expr.Case:
		return false
	case *expr.XML, *expr.JSON, *expr.Window:
		return true
	case *expr.Cast:
		return e.Method != expr.Relabel
	case *expr.Aggregate:
		if foreign(e.Func) {
			return true
		}
	}
	return e.Type().Phys == types.Bytes || expr.NodeCalls(e, foreign)
}

// evaluator computes expressions for a batch of changes. The vectors are valid until its next call.
type evaluator func([]change) ([]*vector.Vector, error)

func (c *Circuit) evaluator(cols []logical.Col, list ...expr.Expr) evaluator {
	layout, compiled := eval.Layout{}, make([]*eval.Eval, len(list))
	for i, col := range cols {
		layout[col.ID] = i
	}
	for i, e := range list {
		if c.admit(e, cols); !covers(cols, e) {
			c.refuse("this correlated subquery").WithHint("Only the WHERE clause of a plain EXISTS or IN can refer to the outer query.")
		}
		if c.err == nil {
			compiled[i], c.err = eval.Compile(e, layout, c.env.Eval)
		}
	}
	var sel []int32
	return func(changes []change) ([]*vector.Vector, error) {
		batch, err := decodeAll(cols, changes)
		sel = vector.Sequence(sel, len(changes))
		values := make([]*vector.Vector, len(compiled))
		for i := 0; i < len(compiled) && err == nil; i++ {
			values[i], err = compiled[i].Run(batch, sel)
		}
		return values, vector.WithoutRow(err)
	}
}

// filtered returns an expression that is null unless a condition, which may be nil, holds.
func filtered(e, condition expr.Expr) expr.Expr {
	if condition == nil {
		return e
	}
	return &expr.Case{Typing: expr.Typing{T: e.Type(), M: -1, C: e.Collation()}, Whens: []expr.When{{Cond: condition, Result: e}}, Else: expr.NullConst(e.Type())}
}

func isTrue(v *vector.Vector, i int) bool { return !v.Null(i) && vector.Of[bool](v)[v.Index(i)] }

// keyFormat encodes values so that their bytes compare as they do.
type keyFormat []keycodec.Column

func keyable(t *types.Type) bool { return keycodec.Supported(t) == nil && keycodec.KeepsEquality(t) }

// requireOrder refuses a format whose bytes tell only equality.
func (c *Circuit) requireOrder(f keyFormat) {
	for i, column := range f {
		if !keycodec.KeepsOrder(column.Type) {
			c.refuse("sorting by type " + column.Type.Name)
		}
		if f[i].Collation = c.env.Eval.OrderCollation(column.Type, column.Collation); f[i].Collation != column.Collation {
			c.describe("nested jsonb", f[i].Collation)
		}
	}
}

func (c *Circuit) keyFormat(list ...expr.Expr) (f keyFormat) {
	for _, e := range list {
		if !keyable(e.Type()) {
			c.refuse("grouping or sorting by type " + e.Type().Name)
		}
		column := keycodec.Column{Type: e.Type(), Collation: e.Collation()}
		if !column.Type.NestsJSONB() { // left to requireOrder, since equality needs no locale
			column.Collation = c.env.Eval.OrderCollation(column.Type, column.Collation)
		}
		f = append(f, column)
	}
	return f
}

func (f keyFormat) encode(values []*vector.Vector, i int) string {
	key := make([]byte, 0, 64)
	for k, column := range f {
		key = keycodec.Append(key, column, values[k], i)
	}
	return string(key)
}
