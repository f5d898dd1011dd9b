package deparse

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/internal/sliceutil"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// Some syntax compares without an operator symbol. The stored form names the operator there, unless it is the obvious one
// (sql/bind/implied_operator.go).

// obvious reports whether a call uses the built-in operator for exactly its operands' types. cast reports an operand whose cast
// is not printed, so that it would be read back with another type.
func obvious(c *expr.Call, cast func(expr.Expr) bool) bool {
	for i, a := range c.Args {
		if i >= len(c.Func.Args) || a.Type() != c.Func.Args[i] || cast(a) {
			return false
		}
	}
	return c.Operator < desc.FirstUser
}

// anyCast reports whether a value was cast implicitly.
func anyCast(e expr.Expr) bool {
	switch n := e.(type) {
	case *expr.Cast:
		return true
	case *expr.Call:
		return n.Form == expr.Implied
	}
	return false
}

// castOfCase reports whether the operand of a simple CASE was cast.
func castOfCase(e expr.Expr) (found bool) {
	expr.Children(e, func(e expr.Expr) {
		_, value := e.(*expr.CaseValue)
		found = found || value
	})
	return found
}

// compared prints the right operand of a comparison, by print. The casts of its operands are printed too.
func (p *printer) compared(e expr.Expr, print func()) { p.naming(e, castOfCase, print) }

// comparedRow prints the row that a test compares with the rows of a subquery.
func (p *printer) comparedRow(test expr.Expr) {
	pairs := []expr.Expr{test}
	switch n := test.(type) {
	case *expr.And:
		pairs = n.Args
	case *expr.Or:
		pairs = n.Args
	case *expr.RowCompare:
		pairs = sliceutil.Map(n.Calls, func(c *expr.Call) expr.Expr { return c })
	}
	p.write("(")
	for i, pair := range pairs {
		if i > 0 {
			p.write(", ")
		}
		field := pair // the planner may have folded the comparison
		if c, ok := pair.(*expr.Call); ok {
			field = c.Args[0]
		}
		p.naming(pair, anyCast, func() { p.expr(field, true) })
	}
	p.write(")")
}

func (p *printer) naming(e expr.Expr, cast func(expr.Expr) bool, print func()) {
	c, ok := e.(*expr.Call)
	if !p.stored() || !ok || c.Operator == 0 || obvious(c, cast) {
		print()
		return
	}
	p.write(token.Compared.Text(c.Operator), "(")
	print()
	p.write(")")
}

// usingOperators lists the operators of USING that have to be named.
func (p *printer) usingOperators(j *logical.Join) (list []types.OID) {
	if len(j.Using) == 0 {
		return nil
	}
	for _, e := range expr.Conjuncts(j.On) {
		c, ok := e.(*expr.Call)
		if !ok || slices.Contains(list, c.Operator) {
			continue
		}
		if !obvious(c, anyCast) {
			list = append(list, c.Operator)
		}
		if c.Operator >= desc.FirstUser {
			p.need(desc.ID{Class: desc.ClassOperator, OID: c.Operator})
		}
	}
	return list
}
