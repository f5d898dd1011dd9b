package resultcache

import (
	"reflect"
	"slices"
	"strings"
	"sync"

	"datapunk/catalog/desc"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/sql/routine"
	"datapunk/types"
)

// layout is how a type of node is serialized.
type layout struct {
	id     int64
	fields []int
}

// allowedNodes are the nodes that a cacheable query may contain, subject to checkNode.
var allowedNodes = sync.OnceValue(func() map[reflect.Type]layout {
	nodes := []any{
		logical.Query{}, logical.Target{}, logical.Sort{}, logical.GroupItem{}, logical.Outward{}, logical.WindowSpec{}, logical.Frame{},
		logical.Col{}, logical.TableRef{}, logical.SubqueryRef{}, logical.CTERef{}, logical.CTE{}, logical.SearchCycleColumns{}, logical.Search{},
		logical.Cycle{}, logical.FunctionRef{}, logical.FunctionCall{}, logical.ValuesRef{}, logical.Join{}, logical.MergedCol{},
		logical.SetOp{}, types.Field{},
		expr.Typing{}, expr.Column{}, expr.Call{}, expr.Notation{}, expr.Cast{}, expr.And{}, expr.Or{}, expr.Not{}, expr.IsNull{},
		expr.BoolTest{}, expr.Case{}, expr.When{}, expr.CaseValue{}, expr.Coalesce{}, expr.MinMax{}, expr.NullIf{}, expr.Distinct{},
		expr.AnyAll{}, expr.Array{}, expr.Subscript{}, expr.Row{}, expr.Field{}, expr.RowCompare{}, expr.Subquery{}, expr.Aggregate{},
		expr.Order{}, expr.Window{}, expr.Grouping{}, expr.XML{}, expr.JSON{}, expr.JSONOptions{},
	}
	// These are derived from other fields, or do not affect the result.
	omitted := []string{"Query.Soon", "Query.Uses", "Query.Needs", "Query.Outer", "Subquery.Outer",
		"Column.Position", "Call.Position", "Aggregate.Position", "Grouping.Position"}
	layouts := map[reflect.Type]layout{}
	for id, node := range nodes {
		t, l := reflect.TypeOf(node), layout{id: int64(id)}
		for i := range t.NumField() {
			if !slices.Contains(omitted, t.Name()+"."+t.Field(i).Name) {
				l.fields = append(l.fields, i)
			}
		}
		layouts[t] = l
	}
	return layouts
})

// checkNode applies the conditions on allowed nodes, and names the common ones that are not allowed.
func (a *analyzer) checkNode(node any) {
	switch n := node.(type) {
	case *logical.Query:
		if n.Change != nil {
			a.refuse("modifies data")
		} else if len(n.Locks) > 0 {
			a.refuse("locks rows")
		}
	case *logical.TableRef:
		a.addTable(n)
	case *logical.SubqueryRef:
		if n.View != nil && n.View.OID < desc.FirstUser {
			a.refuse("reads system view " + n.View.Name)
		}
	case *logical.Sample:
		a.refuse("uses TABLESAMPLE")
	case *expr.FileRows:
		a.refuse("calls " + n.Function)
	case *expr.Cast:
		if n.Method == expr.ByIO || n.Method == expr.ToDomain {
			a.checkConversion(n.T)
		}
	case *expr.JSON:
		a.checkConversion(n.T)
		a.checkJSONCasts()
		if n.Stable && slices.ContainsFunc(n.Args, func(e expr.Expr) bool { return e != nil && e.Type() == types.Jsonpath }) {
			a.refuse("uses a JSON path that is not immutable")
		}
	}
}

// checkConversion allows the types whose input depends only on the text and the settings. Dates and times accept 'now', and a domain's
// constraints may call any function.
func (a *analyzer) checkConversion(t *types.Type) {
	element := t
	if t.Category == 'A' && t.Kind != types.Domain && t.Elem != nil {
		element = t.Elem
	}
	const categories = "BGINSTUV" // pg_type.typcategory
	if element.Kind == types.Domain ||
		element.Kind != types.Enum && !(function.SelfContained(element) && strings.IndexByte(categories, element.Category) >= 0) {
		a.refuse("converts to " + element.Name + " at run time")
	}
}

func (a *analyzer) checkFunction(f *function.Func) {
	if !allowedFunction(f) {
		a.refuse("calls " + f.Name)
	} else if strings.Contains(f.Name, "json") && (f.Volatility != function.Immutable || f.Agg != nil) {
		a.checkJSONCasts()
	}
}

// checkJSONCasts checks the users' casts to json, which to_json and similar functions call implicitly.
func (a *analyzer) checkJSONCasts() {
	for o := range a.catalog.All(desc.ClassCast) {
		if c := o.(*desc.Cast); c.Target == types.OIDJSON {
			a.wholeCatalog = true
			if f := a.functions.Func(c.Func); f != nil && !allowedFunction(f) {
				a.refuse("may call " + f.Name)
			}
		}
	}
}

// allowedFunction reports whether a function depends only on its arguments, the role, the settings and the catalog. IMMUTABLE is
// trusted only for compiled code: nothing keeps a user's function from reading a table. A function that is not PARALLEL SAFE may use the
// session's state, and so may a type's input function.
func allowedFunction(f *function.Func) bool {
	if f.OID >= desc.FirstUser {
		typeInput := len(f.Args) > 0 && f.Args[0] == types.Cstring
		return f.Language == routine.C && f.Volatility == function.Immutable && f.Parallel == 's' && !typeInput
	}
	if f.Volatility == function.Stable {
		return slices.Contains(stableFunctions, f.Name) || isTimestampOperator(f.Name)
	}
	return f.Volatility == function.Immutable && !strings.HasPrefix(f.Name, "pg_walfile")
}

// isTimestampOperator matches the comparisons and arithmetic that depend on TimeZone, such as date_lt_timestamptz.
func isTimestampOperator(name string) bool {
	return strings.Count(name, "_") == 2 && (strings.HasPrefix(name, "timestamptz_") || strings.HasSuffix(name, "_timestamptz"))
}

var stableFunctions = strings.Fields(`
	date date_add date_part date_subtract date_trunc extract generate_series make_timestamptz overlaps time timestamp timestamptz
	to_char to_date to_number to_timestamp money numeric
	anytextcat textanycat array_to_string concat concat_ws format length convert convert_from convert_to quote_literal quote_nullable
	array_to_json row_to_json to_json json_agg json_agg_strict json_build_array json_build_object json_object_agg
	to_jsonb jsonb_agg jsonb_agg_strict jsonb_build_array jsonb_build_object
	to_tsvector to_tsquery plainto_tsquery phraseto_tsquery websearch_to_tsquery ts_headline ts_match_tq ts_match_tt
	enum_first enum_last enum_range pg_has_role pg_typeof`)

// isInput reports whether an expression is evaluated before the lookup, and its value made part of the key.
func isInput(e expr.Expr) bool {
	switch e := e.(type) {
	case *expr.Const, *expr.Param:
		return true
	case *expr.Call:
		switch builtinName(e) {
		case "current_setting", "current_user", "session_user", "current_database", "current_schema":
			return !slices.ContainsFunc(e.Args, func(arg expr.Expr) bool { return !isInput(arg) })
		case "date": // CURRENT_DATE
			return builtinName(e.Args[0]) == "now"
		case "date_trunc":
			return len(e.Args) == 2 && isInput(e.Args[0]) && builtinName(e.Args[1]) == "now"
		}
	}
	return false
}

// builtinName returns the name of the built-in function that e is a call of, or "".
func builtinName(e expr.Expr) string {
	if c, ok := e.(*expr.Call); ok && c.Func != nil && c.Func.OID < desc.FirstUser {
		return c.Func.Name
	}
	return ""
}
