package remotesql

import (
	"slices"
	"strings"

	"datapunk/sql/expr"
	"datapunk/sql/fdw"
	"datapunk/types"
	"datapunk/types/format"
)

// For MySQL and SQLite, only the operations in this file are translated. Their operands are literals and fdw.RemoteColumn.Value.

// class returns one type for all that the dialect compares with each other as PostgreSQL does, or nil.
func (g *Generator) class(t *types.Type) *types.Type {
	switch {
	case types.IsInteger(t):
		return types.NumericType
	case t == types.Varchar:
		return types.Text
	case t == types.Text, t == types.BoolType, t == types.Float8:
		return t
	case g.Dialect != fdw.MySQL:
	case t == types.Date:
		return types.Timestamp
	case t == types.NumericType, t == types.Bytea, t == types.Timestamp, t == types.Timestamptz:
		return t
	}
	return nil
}

// checkComputed refuses the types whose computed values would get a collation or scale of the server's choice.
func (g *Generator) checkComputed(t *types.Type) {
	if g.Dialect == fdw.PostgreSQL {
		g.checkType(t)
	} else if !types.IsInteger(t) && t != types.BoolType {
		g.Refuse("%s computes values of type %s differently", g.Dialect, format.TypeName(t, -1))
	}
}

// commuted has the comparison operators, each with the one for swapped operands.
var commuted = map[string]string{"=": "=", "<>": "<>", "<": ">", "<=": ">=", ">": "<", ">=": "<="}

// binaryOperator returns the name of a built-in operator whose operands are of one class, or "".
func (g *Generator) binaryOperator(c *expr.Call) string {
	if c.Operator == 0 || c.Operator >= firstUnpinned || len(c.Args) != 2 {
		return ""
	}
	if class := g.class(c.Args[0].Type()); class == nil || class != g.class(c.Args[1].Type()) {
		return ""
	}
	g.checkCollation(c.InputCollation())
	op := g.Functions.Operator(c.Operator).Name
	if commuted[op] != "" && commuted[op] != op {
		g.checkOrder(c.Args[0].Type(), c.InputCollation())
	}
	return op
}

func (g *Generator) portable(e expr.Expr, s Scope) string {
	switch n := e.(type) {
	case *expr.Call:
		return g.portableCall(n, s)
	case *expr.Cast:
		if (n.Method == expr.Relabel || n.Method == expr.Widen) && n.T.Category != 'D' && g.class(n.T) != nil && g.class(n.T) == g.class(n.Arg.Type()) {
			return g.Expr(n.Arg, s)
		}
		return g.Refuse("%s converts to type %s differently", g.Dialect, format.TypeName(n.T, -1))
	case *expr.Distinct:
		if g.binaryOperator(n.Call) != "=" {
			break
		}
		sql := "(" + g.list(n.Call.Args, s, map[fdw.Dialect]string{fdw.MySQL: " <=> ", fdw.SQLite: " IS "}[g.Dialect]) + ")"
		if !n.Not {
			sql = "(NOT " + sql + ")"
		}
		return sql
	case *expr.AnyAll:
		if op := g.binaryOperator(n.Call); op == "=" && !n.All {
			return "(" + g.Expr(n.Call.Args[0], s) + " IN " + g.Expr(n.Array, s) + ")"
		} else if op == "<>" && n.All {
			return "(" + g.Expr(n.Call.Args[0], s) + " NOT IN " + g.Expr(n.Array, s) + ")"
		}
	}
	return g.unknownExpr()
}

func (g *Generator) portableCall(c *expr.Call, s Scope) string {
	op := g.binaryOperator(c)
	switch {
	case commuted[op] != "":
	case (op == "~~" || op == "!~~") && c.Args[0].Type() != types.Bytea:
		return g.like(c, op == "!~~", s)
	case (op == "/" || op == "%") && types.IsInteger(c.T) && g.positive(c.Args[1]):
		if op == "/" && g.Dialect == fdw.MySQL {
			op = "DIV"
		}
	case widens(c) && g.class(c.T) != nil:
		if c.T == types.NumericType {
			return "CAST(" + g.Expr(c.Args[0], s) + " AS DECIMAL(20))"
		}
		return g.Expr(c.Args[0], s)
	case c.T == types.NumericType && op != "" && g.exactDecimal(c):
	default:
		g.list(c.Args, s, "") // an operand may have a better reason
		if o := g.Functions.Operator(c.Operator); o != nil {
			return g.Refuse("operator %s may have other results or errors in %s", o.Name, g.Dialect)
		}
		return g.Refuse("function %s has no exact equivalent in %s", c.Func.Name, g.Dialect)
	}
	return "(" + g.list(c.Args, s, " "+op+" ") + ")"
}

// widens reports whether a call casts an integer to a type that has all its values.
func widens(c *expr.Call) bool {
	return c.Func.OID < firstUnpinned && slices.Contains([]string{"i2toi4", "int28", "int48", "int2_numeric", "int4_numeric", "int8_numeric"}, c.Func.Source)
}

// constantText returns the text of a constant that is not null.
func (g *Generator) constantText(e expr.Expr) (string, bool) {
	if c, ok := g.Fold(e).(*expr.Const); ok && !c.Value.Null(0) {
		return string(format.AppendText(nil, nil, c.Value, 0)), true
	}
	return "", false
}

func (g *Generator) positive(e expr.Expr) bool {
	text, ok := g.constantText(e)
	return ok && text[0] > '0'
}

// MySQL's decimals have 65 digits and a scale of up to 30. These limits leave room for a sum.
const maxDigits, maxScale = 48, 30

func (g *Generator) exactDecimal(e expr.Expr) bool {
	whole, scale := g.digits(e)
	return whole+scale <= maxDigits && scale <= maxScale
}

// digits bounds the digits of a number before and after its point.
func (g *Generator) digits(e expr.Expr) (whole, scale int) {
	if text, ok := g.constantText(e); ok {
		before, after, _ := strings.Cut(text, ".")
		return len(before), len(after)
	}
	c, ok := e.(*expr.Call)
	switch {
	case types.IsInteger(e.Type()) || ok && widens(c):
		return 20, 0
	case ok && len(c.Args) == 2:
		whole1, scale1 := g.digits(c.Args[0])
		whole2, scale2 := g.digits(c.Args[1])
		if op := g.binaryOperator(c); op == "*" {
			return whole1 + whole2, scale1 + scale2
		} else if op == "+" || op == "-" {
			return max(whole1, whole2) + 1, max(scale1, scale2)
		}
	case e.Mod() >= 0:
		precision, scale := int(e.Mod()-4)>>16, int(e.Mod()-4)&0x7ff
		return max(precision-scale, 0), scale
	}
	return maxDigits + 1, 0
}

// like uses SQLite's GLOB, since its LIKE ignores case. MySQL matches bytes, so _ would match a part of a character.
func (g *Generator) like(c *expr.Call, not bool, s Scope) string {
	pattern, ok := g.constantText(c.Args[1])
	if !ok || strings.Contains(pattern, `\`) || g.Dialect == fdw.MySQL && strings.Contains(pattern, "_") {
		return g.Refuse("%s may match this pattern differently", g.Dialect)
	}
	op := " LIKE "
	if g.Dialect == fdw.SQLite {
		op, pattern = " GLOB ", strings.NewReplacer("%", "*", "_", "?", "*", "[*]", "?", "[?]", "[", "[[]").Replace(pattern)
	}
	if not {
		op = " NOT" + op
	}
	return "(" + g.Expr(c.Args[0], s) + op + QuoteString(g.Dialect, pattern) + ")"
}

// Condition writes a conjunct of WHERE or ON, preceded by implied conditions that remote indexes can serve.
func (g *Generator) Condition(e expr.Expr, s Scope) string {
	sql := g.Expr(e, s)
	if g.Dialect == fdw.PostgreSQL || g.Refusal != "" {
		return sql
	}
	lookup := func(column expr.Expr, op string, operand expr.Expr) {
		if c, _ := s.Plain(column); c.Lookup != nil {
			if implied := c.Lookup(c.Name, op, g.Expr(operand, s)); implied != "" {
				sql = "(" + implied + ") AND " + sql
			}
		}
	}
	switch n := e.(type) {
	case *expr.Call:
		if op := g.binaryOperator(n); commuted[op] != "" && op != "<>" {
			lookup(n.Args[0], op, n.Args[1])
			lookup(n.Args[1], commuted[op], n.Args[0])
		}
	case *expr.AnyAll:
		if !n.All {
			lookup(n.Call.Args[0], "IN", n.Array)
		}
	}
	return sql
}

func (g *Generator) portableAggregate(a *expr.Aggregate, s Scope) string {
	name, arg := a.Func.Name, "*"
	if a.Func.OID >= firstUnpinned || !slices.Contains([]string{"count", "sum", "min", "max"}, name) {
		return g.Refuse("aggregate %s has no exact equivalent in %s", name, g.Dialect)
	}
	for _, e := range a.Args {
		if arg = g.Output(e, s); a.Distinct || name == "min" || name == "max" {
			arg = g.Key(e, s, true)
		}
		if name == "sum" && (g.class(a.T) != types.NumericType || !g.exactDecimal(e)) {
			g.Refuse("%s may overflow or round a sum of %s", g.Dialect, format.TypeName(e.Type(), -1))
		}
	}
	switch {
	case a.Filter == nil:
	case g.Dialect == fdw.SQLite:
		return "(" + name + "(" + distinct(a) + arg + ") FILTER (WHERE " + g.Expr(a.Filter, s) + "))"
	case arg == "*":
		arg = "CASE WHEN " + g.Expr(a.Filter, s) + " THEN 1 END"
	default:
		arg = "CASE WHEN " + g.Expr(a.Filter, s) + " THEN " + arg + " END"
	}
	return name + "(" + distinct(a) + arg + ")"
}
