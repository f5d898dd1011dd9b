package dataflow

import (
	"fmt"
	"slices"

	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// describeType adds the layout of a type's values to the fingerprint.
func (c *Circuit) describeType(t *types.Type) {
	t = t.Root()
	c.describe(t.Phys, len(t.Fields))
	for _, f := range t.Fields {
		c.describe(f.Number)
		c.describeType(f.Type)
	}
	for _, inner := range []*types.Type{t.Elem, t.Subtype} {
		if inner != nil {
			c.describeType(inner)
		}
	}
}

// describeFunction adds a function to the fingerprint, and the support functions of a user's aggregate.
func (c *Circuit) describeFunction(f *function.Func) {
	if !f.IsBuiltin() {
		c.Routines = append(c.Routines, f.OID)
	}
	if c.describe(f.Source, f.Body, f.Strict, f.Config); f.Agg == nil || f.IsBuiltin() {
		return
	}
	c.describe(f.Agg.Row)
	for _, oid := range f.Agg.Row[3:11] { // aggtransfn to aggmfinalfn
		if support := c.env.Eval.Functions.Func(types.FactOID(oid)); support != nil {
			if c.describeFunction(support); support.Volatility != function.Immutable {
				c.refuse("mutable function").WithDetail("Aggregate %s calls %s, which is not marked IMMUTABLE.", f.Name, support.Name)
			}
		}
	}
}

// describeNode adds an expression without its operands to the fingerprint.
func (c *Circuit) describeNode(e expr.Expr, cols []logical.Col) {
	operands := 0
	expr.Children(e, func(expr.Expr) { operands++ })
	c.describe(fmt.Sprintf("%T", e), operands, e.Collation())
	c.describeType(e.Type())
	switch e := e.(type) {
	case *expr.Column:
		c.describe(place(cols, e.ID))
	case *expr.Const:
		c.describe(AppendValue(nil, e.Value, 0))
		if (e.T == types.Regconfig || e.T == types.Regdictionary) && !e.Value.Null(0) {
			c.describe(c.env.SearchDefinition(types.OID(vector.Of[uint32](e.Value)[0])))
		}
	case *expr.XML:
		c.describe(e.Op, e.Name, e.Names, e.Document, e.Indent, e.Standalone)
	case *expr.JSON:
		c.describe(e.Op, e.Names, e.Formatted, e.OnEmpty, e.OnError, e.Wrapper, e.OmitQuotes, e.AbsentOnNull, e.UniqueKeys, e.ItemType)
	case *expr.Subscript:
		for _, bound := range slices.Concat(e.Lower, e.Upper) {
			c.describe(e.Slice, bound == nil)
		}
	case *expr.IsNull:
		c.describe(e.Not)
	case *expr.BoolTest:
		c.describe(e.Want, e.Not)
	case *expr.Distinct:
		c.describe(e.Not)
	case *expr.AnyAll:
		c.describe(e.All)
	case *expr.MinMax:
		c.describe(e.Greatest)
	case *expr.Field:
		c.describe(e.Index)
	case *expr.Aggregate:
		c.describe(e.Func.Name, e.Distinct)
		c.describeFunction(e.Func)
		for _, o := range e.Order {
			c.describe(o.Desc, o.NullsFirst, o.Using)
		}
	case *expr.Window:
		c.describe(e.Func.Name)
		c.describeFunction(e.Func)
	case *expr.FileRows:
		c.refuse("function " + e.Function)
	case *expr.Subquery:
		c.refuse("this subquery").WithHint("Subqueries can stand in FROM, and in WHERE as EXISTS, NOT EXISTS or IN, combined by AND.")
	}
}
