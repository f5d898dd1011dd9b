package autoindex

import (
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"

	"datapunk/catalog/desc"
	"datapunk/sql/deparse"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
)

// maxNodes bounds the size of an indexed expression.
const maxNodes = 60

// origin is an expression over the columns of one table reference.
type origin struct {
	of *usage
	expr.Expr
}

// resolve rewrites an expression in terms of a table's columns and the sample's values: once for each table that it may come from.
func (x *extractor) resolve(e expr.Expr) (list []origin) {
	if e == nil || expr.HasMoreNodes(e, maxNodes) {
		return nil
	}
	var tables []origin
	expr.Walk(e, func(e expr.Expr) bool {
		if column, ok := e.(*expr.Column); ok && tables == nil {
			tables = x.origins[column.ID]
		}
		return true
	})
	for _, table := range tables {
		complete := true
		resolved := expr.RewriteDown(e, func(e expr.Expr) expr.Expr {
			switch e := e.(type) {
			case *expr.Column:
				if i := slices.IndexFunc(x.origins[e.ID], func(o origin) bool { return o.of == table.of }); i >= 0 {
					return x.origins[e.ID][i].Expr
				}
			case *expr.Param:
				if e.N <= len(x.params) && x.params[e.N-1] != nil {
					return &expr.Const{Typing: e.Typing, Value: x.params[e.N-1]}
				}
			case *expr.Subquery, *expr.Aggregate, *expr.Window, *expr.Grouping:
			default:
				return nil
			}
			complete = false
			return e
		})
		if complete && !expr.HasMoreNodes(resolved, maxNodes) {
			list = append(list, origin{table.of, resolved})
		}
	}
	return list
}

// keys returns the index keys that compute an expression.
func (x *extractor) keys(e expr.Expr) (list []key) {
	for _, o := range x.resolve(e) {
		for cast, ok := o.Expr.(*expr.Cast); ok && cast.Method == expr.Relabel; cast, ok = o.Expr.(*expr.Cast) {
			o.Expr = cast.Arg
		}
		if column, ok := o.Expr.(*expr.Column); ok {
			list = append(list, key{of: o.of, sql: format.QuoteIdent(x.columns[column.ID])})
		} else if x.indexable(o.of.table, o.Expr, nil) {
			if sql, err := deparse.Show([]expr.Expr{o.Expr}, func(id expr.ColumnID) string { return x.columns[id] }, x.names, 0); err == nil {
				list = append(list, key{of: o.of, sql: "(" + sql + ")"})
			}
		}
	}
	return list
}

// indexable reports whether an expression is built in and immutable, and may be shown to everybody. parent is the nearest call above it.
func (x *extractor) indexable(table *desc.Relation, e expr.Expr, parent *expr.Call) bool {
	if expr.NodeCalls(e, func(f *function.Func) bool { return f.OID >= desc.FirstUser || f.Volatility != function.Immutable }) ||
		x.infallible && mayFail(e) {
		return false
	}
	switch e := e.(type) {
	case *expr.Const:
		return x.publishable(table, e, parent)
	case *expr.Cast:
		if e.Method == expr.ToDomain {
			return false
		}
	case *expr.Call:
		if expr.ImplicitCastArg(e) == nil {
			parent = e
		}
	}
	ok := true
	expr.Children(e, func(child expr.Expr) { ok = ok && x.indexable(table, child, parent) })
	return ok
}

// infallibleFunctions return a result for all values. Leakproof functions do too. to_tsvector fails only beyond a megabyte of words.
var infallibleFunctions = strings.Fields(`lower upper initcap btrim ltrim rtrim md5 sha256 reverse left right replace translate length
	char_length octet_length textcat text starts_with to_tsvector setweight tsvector_concat cardinality array_length
	jsonb_object_field jsonb_object_field_text jsonb_array_element jsonb_array_element_text jsonb_extract_path jsonb_extract_path_text
	jsonb_typeof jsonb_exists enum_eq enum_ne numeric_eq numeric_ne`)

// mayFail reports whether the top node of an expression may raise an error for some row, as a cast from text or a division does.
func mayFail(e expr.Expr) bool {
	switch e := e.(type) {
	case *expr.Cast:
		return e.Method == expr.ByElement || e.Method == expr.ByIO && e.T.OID != types.Text.OID
	case *expr.Call:
		if name := e.Func.Name; (name == "date" || name == "date_trunc") && e.Args[len(e.Args)-1].Type() == types.Timestamp {
			return len(e.Args) == 2 && !expr.Is[*expr.Const](e.Args[0])
		}
	case *expr.Array:
		return e.Nested
	case *expr.JSON, *expr.XML:
		return true
	}
	return expr.NodeCalls(e, func(f *function.Func) bool { return !f.Leakproof && !slices.Contains(infallibleFunctions, f.Name) })
}

var (
	jsonAccessor = pattern(`^jsonb?_(object_field|array_element|extract_path)(_text)?$`)
	// plainJSONPath has accessors only. A filter could contain a value.
	plainJSONPath = pattern(`^(strict )?\$(\."\w+"|\[(\*|\d+)\])*$`)
)

func pattern(text string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(text) })
}

// publishable reports whether a constant may stand in an index definition, which every role can read. It must describe the
// structure of the data rather than a row, or be in the catalog already.
func (x *extractor) publishable(table *desc.Relation, c *expr.Const, parent *expr.Call) bool {
	if c.Value.Null(0) || c.T == types.BoolType || c.T.Kind == types.Enum {
		return true
	}
	text := string(format.AppendText(nil, x.names.Format(), c.Value, 0))
	switch {
	case text == "0" || text == "1" || text == "-1" || !strings.ContainsFunc(text, func(r rune) bool { return unicode.IsLetter(r) || unicode.IsNumber(r) }):
		return true
	case c.T.Name == "regconfig":
		return !strings.Contains(text, ".") // built in
	case c.T.Name == "jsonpath":
		return plainJSONPath().MatchString(text)
	}
	return parent != nil && isStructural(parent, c, text) || declares(table, text)
}

// isStructural reports whether a constant under a call is a JSON key, a unit, a time zone, a weight, a length or a position.
func isStructural(call *expr.Call, c *expr.Const, text string) bool {
	first := expr.Contains(call.Args[0], func(e expr.Expr) bool { return e == expr.Expr(c) })
	switch name := call.Func.Name; name {
	case "date_trunc", "date_part", "extract", "timezone":
		return expr.StripImplicitCasts(call.Args[0]) == expr.Expr(c)
	case "setweight":
		return !first && len(text) == 1
	case "left", "right", "substr", "substring", "split_part", "round", "trunc", "array_length", "varchar", "bpchar", "numeric":
		return !first && c.T.OID == types.Int4.OID
	default:
		return !first && jsonAccessor().MatchString(name)
	}
}

// declares reports whether a value is a literal in one of a table's check constraints or defaults.
func declares(table *desc.Relation, value string) bool {
	mentions := func(stored string) bool {
		words := strings.FieldsFunc(stored, func(r rune) bool { return strings.ContainsRune(" ,()[]", r) })
		return strings.Contains(stored, deparse.Literal(value)) || strings.Trim(value, "0123456789") == "" && slices.Contains(words, value)
	}
	return slices.ContainsFunc(table.Checks, func(c desc.Check) bool { return mentions(c.Expr) }) ||
		slices.ContainsFunc(table.Columns, func(c desc.Column) bool { return mentions(c.Default) })
}
