package mysqlschema

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/pingcap/tidb/pkg/parser/ast"

	"datapunk/ingest/mysqltype"
	"datapunk/internal/textutil"
)

// function is a template with the class of its result. Each letter of parameters says how translator.argument converts one.
type function struct {
	parameters, template string
	result               class
}

// functions are listed by name and number of arguments.
var functions = map[string]function{
	"sign/1":           {"n", "sign(%s)::integer", integerClass},
	"lower/1":          {"t", "lower(%s)", textClass},
	"upper/1":          {"t", "upper(%s)", textClass},
	"trim/1":           {"t", "btrim(%s)", textClass},
	"ltrim/1":          {"t", "ltrim(%s)", textClass},
	"rtrim/1":          {"t", "rtrim(%s)", textClass},
	"reverse/1":        {"t", "reverse(%s)", textClass},
	"replace/3":        {"ttr", "replace(%s, %s, %s)", textClass},
	"left/2":           {"ti", "left(%[1]s, %[2]s * (%[2]s > 0)::integer)", textClass},
	"right/2":          {"ti", "right(%[1]s, %[2]s * (%[2]s > 0)::integer)", textClass},
	"substr/2":         {"tp", "substr(%s, %s)", textClass},
	"substr/3":         {"tpp", "substr(%s, %s, %s)", textClass},
	"char_length/1":    {"t", "length(%s)", integerClass},
	"length/1":         {"b", "octet_length(%s)", integerClass},
	"md5/1":            {"b", "md5(%s)", textClass},
	"year/1":           {"d", "extract(year FROM %s)::integer", integerClass},
	"quarter/1":        {"d", "extract(quarter FROM %s)::integer", integerClass},
	"month/1":          {"d", "extract(month FROM %s)::integer", integerClass},
	"dayofmonth/1":     {"d", "extract(day FROM %s)::integer", integerClass},
	"dayofweek/1":      {"d", "(extract(dow FROM %s)::integer + 1)", integerClass},
	"date/1":           {"d", "date(%s)", dateClass},
	"datediff/2":       {"dd", "(date(%s) - date(%s))", integerClass},
	"to_days/1":        {"d", "(date(%s) - date '0001-01-01' + 366)", integerClass},
	"curdate/0":        {"", "CURRENT_DATE", dateClass},
	"now/0":            {"", "date_trunc('second', now())", datetimeClass},
	"now/1":            {"i", "CURRENT_TIMESTAMP(%s)", datetimeClass},
	"utc_timestamp/0":  {"", "date_trunc('second', now() AT TIME ZONE 'UTC')", datetimeClass},
	"unix_timestamp/0": {"", "floor(extract(epoch FROM now()))::bigint", integerClass},
	"uuid/0":           {"", "gen_random_uuid()", uuidClass},
	"rand/0":           {"", "random()", floatClass},
	"json_array/0":     {"", "'[]'::jsonb", opaqueClass},
	"json_object/0":    {"", "'{}'::jsonb", opaqueClass},
	"json_valid/1":     {"*", "(%s IS JSON)::integer", integerClass},
}

var synonyms = map[string]string{"lcase": "lower", "ucase": "upper", "octet_length": "length", "substring": "substr", "ceiling": "ceil",
	"current_date": "curdate", "current_timestamp": "now", "ifnull": "coalesce"}

func (x *translator) argument(parameter byte, t term) term {
	switch parameter {
	case 'n':
		return x.settled(x.number(t))
	case 't':
		return x.text(t)
	case 'r': // a replacement, which MariaDB ignores unless there is a match
		if t.constant == nil && (t.column == nil || !t.column.NotNull) {
			x.differs("replace() with a null replacement is always null")
		}
		return x.text(t)
	case 'b': // bytes
		if t.collation != "" && !strings.HasPrefix(t.collation, "utf8") && !strings.HasPrefix(t.collation, "ascii") {
			x.refuse("the encoding of a text that was not in UTF-8")
		} else if t.class != binaryClass {
			return x.text(t)
		}
	case 'd':
		if t = adopt(t, dateClass); !t.class.calendar() {
			x.refuse(implicitConversion)
		}
	case 'i':
		if t.class != integerClass {
			x.refuse(implicitConversion)
		}
	case 'p':
		if n, _ := strconv.Atoi(t.sql); n <= 0 {
			x.refuse("a position or length other than a positive constant")
		}
	}
	return t
}

func (x *translator) call(f function, args []term) term {
	var list []any
	for i, arg := range args {
		list = append(list, x.argument(f.parameters[i], arg).sql)
	}
	out := term{class: f.result, irregular: f.result == datetimeClass} // the target would show a time zone
	if f.result == textClass && f.parameters[0] == 't' {
		out.collation = args[0].collation
	}
	return out.with(f.template, list...)
}

func (x *translator) function(e *ast.FuncCallExpr) term {
	name := e.FnName.L
	if synonyms[name] != "" {
		name = synonyms[name]
	}
	if e.Schema.O == "" && name == "if" && len(e.Args) == 3 {
		results := x.terms(e.Args[1:]...)
		out := x.alternatives(results)
		return out.with("CASE WHEN %s THEN %s ELSE %s END", x.condition(e.Args[0]), results[0].sql, results[1].sql)
	}
	args := x.terms(e.Args...)
	switch f, listed := functions[fmt.Sprint(name, "/", len(args))]; {
	case e.Schema.O != "":
	case name == "length" && listed && strings.HasPrefix(args[0].collation, "latin"):
		return integerTerm("length(%s)", args[0].sql)
	case listed:
		return x.call(f, args)
	case len(args) == 0:
	case name == "abs":
		t := x.number(args[0])
		return t.with("abs(%s)", widened(t))
	case name == "round" || name == "floor" || name == "ceil":
		return x.round(name, args)
	case name == "coalesce":
		return x.coalesce(args)
	case name == "nullif" && len(args) == 2:
		pair := x.compare(equality, slices.Clone(args)...)
		return args[0].with("CASE WHEN %s = %s THEN NULL ELSE %s END", pair[0].sql, pair[1].sql, args[0].sql)
	case name == "greatest" || name == "least":
		x.common(args) // MySQL and MariaDB differ in how they compare a number with a text
		out := x.alternatives(x.compare(ordering, args...))
		return out.with("CASE WHEN num_nulls(%[2]s) = 0 THEN %[1]s(%[2]s) END", name, textutil.Join(args, ", ", sqlOf))
	case name == "concat":
		return x.texts(args).with("(%s)", textutil.Join(args, " || ", sqlOf))
	case name == "concat_ws":
		return x.texts(args).with("concat_ws(%s)", textutil.Join(args, ", ", sqlOf))
	}
	return term{sql: x.refuse(e.FnName.O + "()")}
}

// texts converts values to text, and returns the type of their concatenation.
func (x *translator) texts(list []term) term {
	for i, t := range list {
		list[i] = x.text(t)
	}
	return x.common(list)
}

func (x *translator) coalesce(args []term) term {
	out := x.alternatives(args)
	out.irregular = out.irregular && out.class != decimalClass // unlike CASE, it shows all values with the common scale
	return out.with("coalesce(%s)", textutil.Join(args, ", ", sqlOf))
}

func (x *translator) cast(e *ast.FuncCastExpr) term {
	switch t, to := x.term(e.Expr), mysqltype.Parse(e.Tp.CompactStr()); {
	case to.Name == "date":
		return x.call(functions["date/1"], []term{t})
	case to.Kind == mysqltype.Decimal && t.class.numeric():
		out := (&Column{Type: to}).term()
		return out.with("(%s)::%s", x.assign(out.column, x.number(t)), to.Postgres())
	}
	return term{sql: x.refuseNode(e)}
}

func (x *translator) aggregate(e *ast.AggregateFuncExpr) term {
	args := x.terms(e.Args...)
	if len(args) == 0 {
		return term{sql: x.refuseNode(e)}
	} else if e.Distinct {
		x.compare(equality, args[0])
	}
	switch name, distinct := strings.ToLower(e.F), textutil.When(e.Distinct, "DISTINCT "); name {
	case "count":
		return integerTerm("count(%s%s)", distinct, textutil.Join(args, ", ", sqlOf))
	case "sum", "avg":
		t := x.settled(x.number(args[0]))
		sum := t.with("sum(%s%s)", distinct, t.sql)
		if name == "avg" {
			return x.divide(sum, integerTerm("count(%s%s)", distinct, t.sql))
		}
		return sum
	case "min", "max":
		return args[0].with("%s(%s)", name, x.compare(ordering, args[0])[0].sql)
	case "group_concat":
		last := len(args) - 1 // the separator
		out := x.texts(args)
		return out.with("string_agg(%s%s, %s%s)", distinct, textutil.Join(args[:last], " || ", sqlOf), args[last].sql, x.orderBy(e.Order))
	}
	return term{sql: x.refuse(e.F + "()")}
}
