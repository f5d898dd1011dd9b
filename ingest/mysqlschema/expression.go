package mysqlschema

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/pingcap/tidb/pkg/parser/ast"
	"github.com/pingcap/tidb/pkg/parser/format"
	"github.com/pingcap/tidb/pkg/parser/opcode"
	"github.com/pingcap/tidb/pkg/parser/test_driver"

	"datapunk/ingest/mysqltype"
)

// translator writes the constructs whose meaning it can keep, and refuses all others. It adds no conversions between kinds of types,
// so the target rejects what relies on MySQL's implicit ones.
type translator struct {
	schema   *Schema
	database string
	tables   []*Table // whose columns may appear
	refused  string
	changes  []string
}

func join[T any](list []T, separator string, text func(T) string) string {
	items := make([]string, len(list))
	for i, item := range list {
		items[i] = text(item)
	}
	return strings.Join(items, separator)
}

func when(condition bool, text string) string {
	if condition {
		return text
	}
	return ""
}

func (x *translator) refuse(what string) string {
	x.refused = cmp.Or(x.refused, what)
	return "NULL"
}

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
	}
	for _, how := range x.changes {
		x.schema.report.Changed(object, how)
	}
	return true
}

func unparen(e ast.ExprNode) ast.ExprNode {
	if p, ok := e.(*ast.ParenthesesExpr); ok {
		return unparen(p.Expr)
	}
	return e
}

// mayBe reports whether an expression is the name of a column that passes a test.
func (x *translator) mayBe(e ast.ExprNode, test func(*Column) bool) bool {
	if name, ok := unparen(e).(*ast.ColumnNameExpr); ok {
		for _, t := range x.tables {
			if c := t.Column(name.Name.Name.O); c != nil && test(c) {
				return true
			}
		}
	}
	return false
}

// compared translates a value that is compared, grouped or sorted.
func (x *translator) compared(e ast.ExprNode) string {
	if x.mayBe(e, func(c *Column) bool { return c.ignoresCase }) {
		x.changes = append(x.changes, "compares text with regard to case")
	}
	return x.value(e)
}

func (x *translator) condition(e ast.ExprNode) string {
	if sql := x.predicate(unparen(e)); sql != "" {
		return "(" + sql + ")"
	}
	return "(" + x.value(e) + " <> 0)"
}

var (
	connectives = map[opcode.Op]string{opcode.LogicAnd: " AND ", opcode.LogicOr: " OR ", opcode.LogicXor: " <> "}
	comparisons = map[opcode.Op]string{opcode.EQ: " = ", opcode.NE: " <> ", opcode.LT: " < ", opcode.LE: " <= ", opcode.GT: " > ",
		opcode.GE: " >= ", opcode.NullEQ: " IS NOT DISTINCT FROM "}
	// Adding a bigint widens integers as MySQL does, and has the target reject dates, which MySQL would read as numbers.
	arithmetic = map[opcode.Op]string{opcode.Plus: "(%s + 0::bigint + %s)", opcode.Minus: "(%s + 0::bigint - %s)",
		opcode.Mul: "((%s + 0::bigint) * %s)", opcode.Div: "((%s + 0.0) / nullif(%s, 0))", opcode.Mod: "mod(%s, nullif(%s, 0))",
		opcode.IntDiv: "div(%s, nullif(%s, 0))"}
)

// predicate returns "" unless the expression is Boolean.
func (x *translator) predicate(node ast.ExprNode) string {
	switch e := node.(type) {
	case *ast.BinaryOperationExpr:
		if op := connectives[e.Op]; op != "" {
			return x.condition(e.L) + op + x.condition(e.R)
		} else if op := comparisons[e.Op]; op != "" {
			return x.compared(e.L) + op + x.compared(e.R)
		}
	case *ast.UnaryOperationExpr:
		if e.Op == opcode.Not || e.Op == opcode.Not2 {
			return "NOT " + x.condition(e.V)
		}
	case *ast.IsNullExpr:
		return x.value(e.Expr) + " IS" + when(e.Not, " NOT") + " NULL"
	case *ast.IsTruthExpr:
		return fmt.Sprintf("%s IS%s %t", x.condition(e.Expr), when(e.Not, " NOT"), e.True != 0)
	case *ast.BetweenExpr:
		return x.compared(e.Expr) + when(e.Not, " NOT") + " BETWEEN " + x.value(e.Left) + " AND " + x.value(e.Right)
	case *ast.PatternInExpr:
		if e.Sel != nil {
			return x.compared(e.Expr) + when(e.Not, " NOT") + " IN " + x.value(e.Sel)
		}
		return x.compared(e.Expr) + when(e.Not, " NOT") + " IN (" + join(e.List, ", ", x.value) + ")"
	case *ast.PatternLikeOrIlikeExpr:
		return x.compared(e.Expr) + when(e.Not, " NOT") + " LIKE " + x.value(e.Pattern) + " ESCAPE " + Literal(string(rune(e.Escape)))
	case *ast.ExistsSubqueryExpr:
		return when(e.Not, "NOT ") + "EXISTS " + x.value(e.Sel)
	}
	return ""
}

func (x *translator) value(node ast.ExprNode) string {
	node = unparen(node)
	if sql := x.predicate(node); sql != "" {
		return "(" + sql + ")::integer"
	}
	switch e := node.(type) {
	case *test_driver.ValueExpr:
		return x.constant(e)
	case *ast.ColumnNameExpr:
		return when(e.Name.Table.O != "", identifier(e.Name.Table.O)+".") + columnName(e.Name.Name.O)
	case *ast.PositionExpr:
		return fmt.Sprint(e.N)
	case *ast.BinaryOperationExpr:
		if e.Op == opcode.Div {
			x.changes = append(x.changes, moreDigits)
		}
		if template := arithmetic[e.Op]; template != "" {
			return fmt.Sprintf(template, x.value(e.L), x.value(e.R))
		}
	case *ast.UnaryOperationExpr:
		if e.Op == opcode.Minus {
			return "(- " + x.value(e.V) + ")"
		}
	case *ast.CaseExpr:
		return x.caseExpression(e)
	case *ast.SubqueryExpr:
		return "(" + x.query(e.Query) + ")"
	case *ast.FuncCallExpr:
		return x.function(e)
	case *ast.FuncCastExpr:
		return x.cast(e)
	case *ast.AggregateFuncExpr:
		return x.aggregate(e)
	}
	return x.refuseNode(node)
}

const moreDigits = "quotients and averages have more decimal digits"

func (x *translator) constant(e *test_driver.ValueExpr) string {
	switch v := e.GetValue().(type) {
	case nil:
		return "NULL"
	case string:
		return Literal(v)
	case float64:
		return fmt.Sprint(v, "::float8")
	case int64, uint64, *test_driver.MyDecimal:
		return fmt.Sprint(v)
	}
	return x.refuseNode(e)
}

func (x *translator) caseExpression(e *ast.CaseExpr) string {
	sql, test := "CASE", x.condition
	if e.Value != nil {
		sql, test = "CASE "+x.compared(e.Value), x.value
	}
	for _, w := range e.WhenClauses {
		sql += " WHEN " + test(w.Expr) + " THEN " + x.value(w.Result)
	}
	if e.ElseClause != nil {
		sql += " ELSE " + x.value(e.ElseClause)
	}
	return sql + " END"
}

// functions has templates by name and number of arguments.
var functions = map[string]string{"abs/1": "abs(%s)", "floor/1": "floor(%s)", "ceiling/1": "ceil(%s)", "ceil/1": "ceil(%s)",
	"round/1": "round(%s)", "round/2": "round(%s, %s)", "sign/1": "sign(%s)", "lower/1": "lower(%s)", "lcase/1": "lower(%s)",
	"upper/1": "upper(%s)", "ucase/1": "upper(%s)", "char_length/1": "length(%s)", "length/1": "octet_length(%s)",
	"octet_length/1": "octet_length(%s)", "trim/1": "btrim(%s)", "ltrim/1": "ltrim(%s)", "rtrim/1": "rtrim(%s)", "md5/1": "md5(%s)",
	"replace/3": "replace(%s, %s, %s)", "nullif/2": "nullif(%s, %s)", "ifnull/2": "coalesce(%s, %s)",
	"left/2": "left(%[1]s, %[2]s * (%[2]s > 0)::integer)", "right/2": "right(%[1]s, %[2]s * (%[2]s > 0)::integer)",
	"year/1": "extract(year FROM %s)::integer", "month/1": "extract(month FROM %s)::integer", "dayofmonth/1": "extract(day FROM %s)::integer",
	"date/1": "date(%s)", "curdate/0": "CURRENT_DATE", "current_date/0": "CURRENT_DATE", "now/0": "date_trunc('second', now())",
	"current_timestamp/0": "date_trunc('second', now())", "now/1": "CURRENT_TIMESTAMP(%s)", "current_timestamp/1": "CURRENT_TIMESTAMP(%s)",
	"uuid/0": "gen_random_uuid()", "rand/0": "random()", "json_array/0": "'[]'::jsonb", "json_object/0": "'{}'::jsonb",
	"datediff/2": "(date(%s) - date(%s))", "to_days/1": "(date(%s) - date '0001-01-01' + 366)", "reverse/1": "reverse(%s)",
	"quarter/1": "extract(quarter FROM %s)::integer", "dayofweek/1": "(extract(dow FROM %s)::integer + 1)",
	"utc_timestamp/0": "date_trunc('second', now() AT TIME ZONE 'UTC')", "unix_timestamp/0": "floor(extract(epoch FROM now()))::bigint",
	"json_valid/1": "(%s IS JSON)::integer"}

func (x *translator) function(e *ast.FuncCallExpr) string {
	switch name, template := e.FnName.L, functions[fmt.Sprint(e.FnName.L, "/", len(e.Args))]; {
	case e.Schema.O != "":
	case template != "":
		var args []any
		for _, arg := range e.Args {
			args = append(args, x.value(arg))
		}
		return fmt.Sprintf(template, args...)
	case name == "coalesce":
		return "coalesce(" + join(e.Args, ", ", x.value) + ")"
	case (name == "substr" || name == "substring") && len(e.Args) > 1 && allPositive(e.Args[1:]):
		return "substr(" + join(e.Args, ", ", x.value) + ")"
	case name == "greatest" || name == "least":
		return fmt.Sprintf("CASE WHEN num_nulls(%[2]s) = 0 THEN %[1]s(%[2]s) END", name, join(e.Args, ", ", x.compared))
	case name == "concat":
		return "(" + join(e.Args, " || ", x.text) + ")"
	case name == "concat_ws":
		return "concat_ws(" + join(e.Args, ", ", x.text) + ")"
	case name == "if" && len(e.Args) == 3:
		return "CASE WHEN " + x.condition(e.Args[0]) + " THEN " + x.value(e.Args[1]) + " ELSE " + x.value(e.Args[2]) + " END"
	}
	return x.refuse(e.FnName.O + "()")
}

func allPositive(list []ast.ExprNode) bool {
	for _, e := range list {
		if v, ok := e.(*test_driver.ValueExpr); !ok || v.Kind() != test_driver.KindInt64 || v.GetInt64() <= 0 {
			return false
		}
	}
	return true
}

func (x *translator) cast(e *ast.FuncCastExpr) string {
	lenient := x.mayBe(e.Expr, func(c *Column) bool { return c.Type.Kind == mysqltype.String }) // MySQL accepts any text
	if t := mysqltype.Parse(e.Tp.CompactStr()); !lenient && (t.Name == "date" || t.Kind == mysqltype.Decimal) {
		return "(" + x.value(e.Expr) + ")::" + t.Postgres()
	}
	return x.refuseNode(e)
}

func (x *translator) text(e ast.ExprNode) string {
	if x.mayBe(e, func(c *Column) bool {
		return c.Type.Kind == mysqltype.Binary || c.Type.Kind == mysqltype.Bit || c.Type.Name == "timestamp"
	}) {
		return x.refuse("the text of a binary value or timestamp")
	}
	return "(" + x.value(e) + ")::text"
}

func (x *translator) aggregate(e *ast.AggregateFuncExpr) string {
	switch name, distinct := strings.ToLower(e.F), when(e.Distinct, "DISTINCT "); name {
	case "avg":
		x.changes = append(x.changes, moreDigits)
		fallthrough
	case "count", "sum", "min", "max":
		return name + "(" + distinct + join(e.Args, ", ", x.compared) + ")"
	case "group_concat":
		last := len(e.Args) - 1 // the separator
		return "string_agg(" + distinct + join(e.Args[:last], " || ", x.text) + ", " + x.value(e.Args[last]) + x.orderBy(e.Order) + ")"
	}
	return x.refuse(e.F + "()")
}
