package mysqlschema

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/pingcap/tidb/pkg/parser/ast"
	"github.com/pingcap/tidb/pkg/parser/format"
	"github.com/pingcap/tidb/pkg/parser/opcode"
	"github.com/pingcap/tidb/pkg/parser/test_driver"

	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
)

// translator writes the constructs whose meaning it can keep, and refuses all others. It infers MySQL's type of each expression, since
// the conversions depend on it.
type translator struct {
	schema   *Schema
	database string
	stored   bool    // the values become data, so no difference is acceptable
	scope    []field // the innermost come last
	result   []field // of the query whose clauses are being translated
	refused  string
	changes  []string
}

func (x *translator) refuse(what string) string {
	x.refused = cmp.Or(x.refused, what)
	return "NULL"
}

// differs notes that some values may not be MySQL's.
func (x *translator) differs(how string) { x.changes = append(x.changes, how) }

func (x *translator) refuseNode(n ast.Node) string {
	var text strings.Builder
	_ = n.Restore(format.NewRestoreCtx(format.DefaultRestoreFlags|format.RestoreStringWithoutCharset, &text)) // a part is enough
	return x.refuse(fmt.Sprintf("%.80s", text.String()))
}

// finish reports on the object, and returns whether the translation can be used.
func (x *translator) finish(object string) bool {
	if x.refused != "" {
		x.schema.report.Omitted(object, x.refused+" has no exact translation")
		return false
	} else if x.stored && x.changes != nil {
		x.schema.report.Omitted(object, "a translation would give other values: "+x.changes[0])
		return false
	}
	for _, how := range x.changes {
		x.schema.report.Computes(object, how)
	}
	return true
}

func unparen(e ast.ExprNode) ast.ExprNode {
	if p, ok := e.(*ast.ParenthesesExpr); ok {
		return unparen(p.Expr)
	}
	return e
}

func (x *translator) condition(e ast.ExprNode) string {
	if sql := x.predicate(unparen(e)); sql != "" {
		return "(" + sql + ")"
	}
	return "(" + x.settled(x.number(x.term(e))).sql + " <> 0)"
}

var (
	connectives = map[opcode.Op]string{opcode.LogicAnd: " AND ", opcode.LogicOr: " OR ", opcode.LogicXor: " <> "}
	comparisons = map[opcode.Op]string{opcode.EQ: " = ", opcode.NE: " <> ", opcode.LT: " < ", opcode.LE: " <= ", opcode.GT: " > ",
		opcode.GE: " >= ", opcode.NullEQ: " IS NOT DISTINCT FROM "}
)

// predicate returns "" unless the expression is Boolean.
func (x *translator) predicate(node ast.ExprNode) string {
	switch e := node.(type) {
	case *ast.BinaryOperationExpr:
		if op := connectives[e.Op]; op != "" {
			return x.condition(e.L) + op + x.condition(e.R)
		} else if op := comparisons[e.Op]; e.Op == opcode.EQ || e.Op == opcode.NE || e.Op == opcode.NullEQ {
			return textutil.Join(x.compare(equality, x.terms(e.L, e.R)...), op, sqlOf)
		} else if op != "" {
			return textutil.Join(x.compare(ordering, x.terms(e.L, e.R)...), op, sqlOf)
		}
	case *ast.UnaryOperationExpr:
		if e.Op == opcode.Not || e.Op == opcode.Not2 {
			return "NOT " + x.condition(e.V)
		}
	case *ast.IsNullExpr:
		return x.value(e.Expr) + " IS" + textutil.When(e.Not, " NOT") + " NULL"
	case *ast.IsTruthExpr:
		return fmt.Sprintf("%s IS%s %t", x.condition(e.Expr), textutil.When(e.Not, " NOT"), e.True != 0)
	case *ast.BetweenExpr:
		list := x.compare(ordering, x.terms(e.Expr, e.Left, e.Right)...)
		return list[0].sql + textutil.When(e.Not, " NOT") + " BETWEEN " + list[1].sql + " AND " + list[2].sql
	case *ast.PatternInExpr:
		if e.Sel != nil {
			return textutil.Join(x.compare(equality, x.terms(e.Expr, e.Sel)...), textutil.When(e.Not, " NOT")+" IN ", sqlOf)
		}
		list := x.compare(equality, append(x.terms(e.Expr), x.terms(e.List...)...)...)
		if x.common(list).class == floatClass { // the target would round the constants to a real
			list[0] = x.number(list[0])
		}
		return list[0].sql + textutil.When(e.Not, " NOT") + " IN (" + textutil.Join(list[1:], ", ", sqlOf) + ")"
	case *ast.PatternLikeOrIlikeExpr:
		pair := x.compare(pattern, x.text(x.term(e.Expr)), x.text(x.term(e.Pattern)))
		return textutil.Join(pair, textutil.When(e.Not, " NOT")+" LIKE ", sqlOf) + " ESCAPE " + Literal(string(rune(e.Escape)))
	case *ast.ExistsSubqueryExpr:
		return textutil.When(e.Not, "NOT ") + "EXISTS " + x.value(e.Sel)
	}
	return ""
}

func (x *translator) value(e ast.ExprNode) string { return x.term(e).sql }

func (x *translator) terms(list ...ast.ExprNode) []term {
	return sliceutil.Map(list, x.term)
}

func (x *translator) term(node ast.ExprNode) term {
	node = unparen(node)
	if sql := x.predicate(node); sql != "" {
		return integerTerm("(%s)::integer", sql)
	}
	switch e := node.(type) {
	case *test_driver.ValueExpr:
		return x.constant(e)
	case *ast.ColumnNameExpr:
		return x.column(e.Name)
	case *ast.BinaryOperationExpr:
		return x.arithmetic(e)
	case *ast.UnaryOperationExpr:
		if e.Op == opcode.Minus {
			t := x.number(x.term(e.V))
			if isDecimal(t.sql) && t.sql[0] != '-' {
				return t.with("-%s", t.sql)
			}
			return t.with("(- %s)", widened(t))
		}
	case *ast.CaseExpr:
		return x.caseExpression(e)
	case *ast.SubqueryExpr:
		sql, fields := x.query(e.Query)
		if len(fields) != 1 {
			return term{sql: "(" + sql + ")"}
		}
		return fields[0].with("(%s)", sql)
	case *ast.FuncCallExpr:
		return x.function(e)
	case *ast.FuncCastExpr:
		return x.cast(e)
	case *ast.AggregateFuncExpr:
		return x.aggregate(e)
	}
	return term{sql: x.refuseNode(node)}
}

func (x *translator) constant(e *test_driver.ValueExpr) term {
	switch v := e.GetValue().(type) {
	case nil:
		return term{sql: "NULL", class: nullClass}
	case string:
		return term{sql: Literal(v), class: textClass, constant: &v}
	case float64:
		return term{sql: fmt.Sprint(v, "::float8"), class: floatClass}
	case int64, uint64:
		return integerTerm("%d", v)
	case *test_driver.MyDecimal:
		_, fraction, _ := strings.Cut(v.String(), ".")
		return term{sql: v.String(), class: decimalClass, scale: len(fraction), digits: len(fraction)}
	}
	return term{sql: x.refuseNode(e)}
}

func (x *translator) caseExpression(e *ast.CaseExpr) term {
	var tests, results []term
	for _, w := range e.WhenClauses {
		if results = append(results, x.term(w.Result)); e.Value != nil {
			tests = append(tests, x.term(w.Expr))
		} else {
			tests = append(tests, term{sql: x.condition(w.Expr)})
		}
	}
	sql := "CASE"
	if e.Value != nil {
		list := x.compare(equality, append(x.terms(e.Value), tests...)...)
		sql, tests = "CASE "+list[0].sql, list[1:]
	}
	if e.ElseClause != nil {
		results = append(results, x.term(e.ElseClause))
	}
	out := x.alternatives(results)
	for i, test := range tests {
		sql += " WHEN " + test.sql + " THEN " + results[i].sql
	}
	return out.with("%s%s END", sql, textutil.When(e.ElseClause != nil, " ELSE "+results[len(results)-1].sql))
}
