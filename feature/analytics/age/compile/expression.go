package compile

import (
	"fmt"
	"reflect"
	"strings"

	"datapunk/ext"
	"datapunk/feature/analytics/age/agtype"
	"datapunk/feature/analytics/age/cypher"
	"datapunk/feature/analytics/age/raise"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/types/safesql"
)

// sqlType is the type of a compiled expression.
type sqlType int

const (
	typeAgtype sqlType = iota
	typeBoolean
	typeOther
)

// Constant returns the value of a literal, or of a list or map of constants.
func Constant(e *cypher.Expr) (any, bool) {
	if e.Op != cypher.List && e.Op != cypher.Map {
		return e.Value, e.Op == cypher.Literal
	}
	var items agtype.List
	for _, arg := range e.Args {
		v, ok := Constant(arg)
		if !ok {
			return nil, false
		}
		items = append(items, v)
	}
	if e.Op == cypher.Map {
		return agtype.MapOf(items...), true
	}
	return items, true
}

// Value compiles an expression to SQL of type agtype.
func (b *Block) Value(e *cypher.Expr) string {
	sql, t := b.expression(e)
	switch t {
	case typeBoolean:
		sql = call("bool_to_agtype", sql)
	case typeOther:
		sql = call("_to_agtype", sql)
	}
	return b.checked(sql)
}

func (b *Block) values(args []*cypher.Expr) []string {
	return sliceutil.Map(args, b.Value)
}

func (b *Block) condition(e *cypher.Expr) string {
	if v, ok := Constant(e); ok && v != nil && !agtype.Is[bool](v) {
		agtype.CannotCast(v, "boolean")
	}
	sql, t := b.expression(e)
	if t == typeAgtype {
		return call("_condition", sql)
	}
	return b.checked(sql)
}

// variable returns the variable that an expression names, if it does.
func (b *Block) variable(e *cypher.Expr) (Variable, bool) {
	if i := Lookup(b.Scope, e.Name); e.Op == cypher.Variable && i >= 0 {
		return b.Scope[i], true
	}
	return Variable{}, false
}

func list(items []string) string { return call("_list", "ARRAY["+strings.Join(items, ", ")+"]") }

// property reads a property of a scanned row by the expression that AGE's manual gives for indexes.
func property(v Variable, key string) string {
	if v.table == "" {
		return call("_index", v.SQL, key)
	}
	return call("agtype_access_operator", "VARIADIC ARRAY["+v.properties()+", "+key+"]")
}

func (b *Block) expression(e *cypher.Expr) (string, sqlType) {
	if v, ok := Constant(e); ok {
		return constant(v), typeAgtype
	}
	for _, known := range b.computed {
		if reflect.DeepEqual(known.expr, e) {
			return known.sql, typeAgtype
		}
	}
	switch e.Op {
	case cypher.Parameter:
		b.parameters = append(b.parameters, e.Name)
		return call("_parameter", "$3", constant(e.Name)), typeAgtype
	case cypher.List:
		return list(b.values(e.Args)), typeAgtype
	case cypher.Map:
		return call("_map", list(b.values(e.Args))), typeAgtype
	case cypher.Index:
		return property(b.describe(e.Args[0]), b.Value(e.Args[1])), typeAgtype
	case cypher.Slice:
		return call("agtype_access_slice", b.values(e.Args)...), typeAgtype
	case cypher.HasLabel:
		return infix(call("age_label", b.Value(e.Args[0])), "=", constant(e.Name)), typeBoolean
	case cypher.Cast:
		return b.cast(e)
	case cypher.Operator:
		return b.operator(e)
	case cypher.Call:
		return b.function(e)
	case cypher.Case:
		return b.caseExpression(e), typeAgtype
	case cypher.Comprehension:
		return b.comprehension(e), typeAgtype
	case cypher.Reduce:
		return b.reduce(e), typeAgtype
	case cypher.Subquery:
		return b.subquery(e)
	}
	v, ok := b.variable(e)
	if !ok && Lookup(b.ungrouped, e.Name) >= 0 {
		raise.Errorf(pgerr.GroupingError, `"%s" must be either part of an explicitly listed key or used inside an aggregate function`, e.Name)
	} else if !ok {
		raise.If(pgerr.Newf(pgerr.UndefinedColumn, "could not find rte for %s", e.Name).WithHint("No variable of this name is in scope."))
	}
	return v.SQL, typeAgtype
}

func (b *Block) cast(e *cypher.Expr) (string, sqlType) {
	value := b.Value(e.Args[0])
	switch e.Name {
	case "pg_float8", "pg_bigint", "pg_text":
		return "CAST(" + value + " AS " + strings.TrimPrefix(syntax(e), "pg_") + ")", typeOther
	case "agtype":
		return value, typeAgtype
	case "int", "integer", "float", "numeric", "bool", "boolean", "vertex", "edge", "path":
		return call("_cast", value, constant(e.Name)), typeAgtype
	}
	return "CAST(" + call("agtype_to_text", value) + " AS " + ext.QuoteName(e.Name) + ")", typeOther
}

func (b *Block) operator(e *cypher.Expr) (string, sqlType) {
	switch e.Name {
	case "AND", "OR":
		return "(" + b.condition(e.Args[0]) + " " + syntax(e) + " " + b.condition(e.Args[1]) + ")", typeBoolean
	case "XOR":
		return "(" + b.condition(e.Args[0]) + " <> " + b.condition(e.Args[1]) + ")", typeBoolean
	case "NOT":
		return "(NOT " + b.condition(e.Args[0]) + ")", typeBoolean
	case "=":
		for i, side := range e.Args {
			if id := b.idColumn(side); id != "" {
				return infix(id, "=", call("_comparable_id", b.Value(e.Args[1-i]))), typeBoolean
			}
		}
	}
	args := b.values(e.Args)
	switch e.Name {
	case "IS NULL", "IS NOT NULL":
		return "(" + args[0] + " " + syntax(e) + ")", typeBoolean
	case "NEG":
		return call("agtype_neg", args...), typeAgtype
	case "PROJECT":
		return call("_project", args...), typeAgtype
	case "IN":
		if id := b.idColumn(e.Args[0]); id != "" {
			return infix(id, "=", "ANY ("+call("_comparable_ids", args[1])+")"), typeBoolean
		}
		if items := e.Args[1]; items.Op == cypher.List && items.Args != nil {
			if _, ok := Constant(items); ok {
				return infix(args[0], "=", "ANY (ARRAY["+strings.Join(b.values(items.Args), ", ")+"])"), typeBoolean
			}
		}
		return call("_in", args...), typeBoolean
	case "STARTS", "ENDS":
		return call("agtype_string_match_"+strings.ToLower(syntax(e))+"_with", args...), typeAgtype
	case "CONTAINS":
		return call("agtype_string_match_contains", args...), typeAgtype
	case "+", "-", "*", "/", "%", "^", "||", "=~":
		return infix(args[0], syntax(e), args[1]), typeAgtype
	case "->", "#>", "->>", "#>>":
		return infix(args[0], syntax(e), args[1]), typeOther
	}
	return infix(args[0], syntax(e), args[1]), typeBoolean
}

// idColumn returns the indexed column that id(x), start_id(x) or end_id(x) reads, or "".
func (b *Block) idColumn(e *cypher.Expr) string {
	if e.Op == cypher.Call && e.Schema == "" && len(e.Args) == 1 {
		name := strings.ToLower(syntax(e))
		if v, _ := b.variable(e.Args[0]); v.table != "" && (name == "id" || v.Kind == Edge && (name == "start_id" || name == "end_id")) {
			return v.table + "." + name
		}
	}
	return ""
}

func (b *Block) function(e *cypher.Expr) (string, sqlType) {
	switch name := strings.ToLower(syntax(e)); {
	case isAggregate(e):
		raise.Errorf(pgerr.GroupingError, "Invalid use of aggregation in this context")
	case e.Distinct:
		raise.Syntax("DISTINCT specified, but %s is not an aggregate function", e.Name)
	case e.Schema != "":
	case b.idColumn(e) != "":
		return call("graphid_to_agtype", b.idColumn(e)), typeAgtype
	case name == "coalesce" && e.Args != nil:
		return "COALESCE(" + strings.Join(b.values(e.Args), ", ") + ")", typeAgtype
	case (name == "startnode" || name == "endnode") && len(e.Args) == 1:
		inner := b.nested()
		v := inner.scanVertices(&cypher.Element{})
		inner.filter(infix(v.id(), "=", call("_"+name, b.Value(e.Args[0]))))
		return "(" + inner.Select(v.SQL) + ")", typeAgtype
	case name == "shortest_path" || name == "all_shortest_paths" || name == "vertex_stats":
		return call("age_"+name, append([]string{constant(b.graph.Name)}, b.values(e.Args)...)...), typeAgtype
	case name == "rand":
		b.volatile++
		fallthrough
	case name == "timestamp" || b.isBuiltin("age_"+name):
		return call("age_"+name, b.values(e.Args)...), typeAgtype
	}
	b.volatile++ // as far as is known here
	name := ext.QuoteName(e.Name)
	if e.Schema != "" {
		name = ext.QuoteName(e.Schema) + "." + name
	}
	var args []string
	for _, arg := range e.Args {
		sql, t := b.expression(arg)
		if t == typeBoolean {
			sql = call("bool_to_agtype", sql)
		}
		args = append(args, sql)
	}
	return name + "(" + strings.Join(args, ", ") + ")", typeOther
}

func (b *Block) caseExpression(e *cypher.Expr) string {
	sql, subject, last := "CASE", "", len(e.Args)-1
	if volatile := b.volatile; e.Args[0] != nil {
		if subject = b.Value(e.Args[0]); b.volatile != volatile {
			return b.caseByPosition(e, subject)
		}
	}
	for i := 1; i < last; i += 2 {
		var when string
		if subject == "" {
			when = b.condition(e.Args[i])
		} else {
			when = infix(subject, "=", b.Value(e.Args[i]))
		}
		sql = b.checked(fmt.Sprintf("%s WHEN %s THEN %s", sql, when, b.Value(e.Args[i+1])))
	}
	return sql + " ELSE " + b.Value(e.Args[last]) + " END"
}

// caseByPosition compiles a simple CASE that evaluates its subject once. SQL's own would look for agtype's = in the search path.
func (b *Block) caseByPosition(e *cypher.Expr, subject string) string {
	candidates, arms, last := []string{null}, "", len(e.Args)-1 // a null subject finds the first, which has no arm
	for i := 1; i < last; i += 2 {
		candidates = append(candidates, b.Value(e.Args[i]))
		arms = b.checked(fmt.Sprintf("%s WHEN %d THEN %s", arms, len(candidates), b.Value(e.Args[i+1])))
	}
	return fmt.Sprintf("CASE pg_catalog.array_position(ARRAY[%s], %s)%s ELSE %s END", strings.Join(candidates, ", "), subject, arms, b.Value(e.Args[last]))
}

// syntax returns the operator, keyword or built-in function of an expression. The parser or the caller has to match it against
// a fixed set.
func syntax(e *cypher.Expr) string { return safesql.Unchecked(e.Name).String() }
