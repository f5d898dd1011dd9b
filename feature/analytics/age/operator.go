package age

import (
	"fmt"
	"slices"
	"strings"

	"datapunk/ext"
	"datapunk/feature/analytics/age/agtype"
	"datapunk/feature/analytics/age/raise"
	"datapunk/internal/textutil"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
)

func (l *library) operator(op, name, left, right, result string, k kernel) {
	l.declare(fmt.Sprintf("%s(%s, %s) %s", name, left, right, result), strict, k.impl())
	estimators := textutil.When(strings.ContainsAny(op, "@?"), ", RESTRICT = contsel, JOIN = contjoinsel")
	fmt.Fprintf(&l.script, "CREATE OPERATOR %s (LEFTARG = %s, RIGHTARG = %s, FUNCTION = %s%s);\n", op, left, right, name, estimators)
}

// mixed adds an operator between agtype and SQL's numbers.
func (l *library) mixed(op, name, result string, k kernel) {
	for _, t := range []string{"int2", "int4", "int8", "float4", "float8", "numeric"} {
		l.operator(op, name, "agtype", t, result, k)
		l.operator(op, name, t, "agtype", result, k)
	}
}

func (l *library) comparisons() {
	t := function.Table{}
	ext.InOut(t, "agtype_")
	ext.InOut(t, "graphid_")
	for name, impl := range t {
		l.symbols[name] = &impl
	}
	ext.Compare(t, "")
	for _, name := range []string{"eq", "ne", "lt", "le", "gt", "ge"} {
		op := t[name].Compares
		l.declare("agtype_"+name+"(agtype, agtype) bool", strict, t[name])
		l.mixed(op, "agtype_any_"+name, "bool", func(a []any) any {
			if slices.Contains(a, nil) {
				return nil
			}
			return strings.IndexByte(op, "<=>"[agtype.Compare(a[0], a[1])+1]) >= 0
		})
	}
	l.declare("agtype_btree_cmp(agtype, agtype) int4", strict, t["cmp"])
	l.lenient("agtype_hash_cmp(agtype) int4", func(a []any) any { return int64(int32(loop.HashBytes([]byte(agtype.Key(a[0])), 0))) })
}

func (l *library) arithmetic() {
	for _, op := range []byte(agtype.Operators) {
		name, k := agtype.OperatorFunction(op), func(a []any) any { return agtype.Arithmetic(op, a[0], a[1]) }
		l.operator(string(op), name, "agtype", "agtype", "agtype", k)
		l.mixed(string(op), strings.Replace(name, "_", "_any_", 1), "agtype", k)
	}
	l.pure("agtype_sum(agtype, agtype)", func(a []any) any { return agtype.Arithmetic('+', a[0], a[1]) })
	l.pure("agtype_neg(agtype)", func(a []any) any {
		if !agtype.Number(a[0]) {
			raise.Invalid("Invalid input parameter type for agtype_neg")
		}
		return agtype.Arithmetic('*', a[0], int64(-1))
	})
	l.script.WriteString("CREATE OPERATOR - (RIGHTARG = agtype, FUNCTION = agtype_neg);\n")
}

// containers adds the operators that agtype has in common with jsonb.
func (l *library) containers() {
	predicate := func(op, name string, test func(a, b any) bool) {
		l.operator(op, name, "agtype", "agtype", "bool", func(a []any) any { return test(agtype.Unwrap(a[0]), agtype.Unwrap(a[1])) })
	}
	predicate("@>", "agtype_contains", contains)
	predicate("<@", "agtype_contained_by", func(a, b any) bool { return contains(b, a) })
	predicate("@>>", "agtype_contains_top_level", containsTopLevel)
	predicate("<<@", "agtype_contained_by_top_level", func(a, b any) bool { return containsTopLevel(b, a) })
	for _, right := range [][2]string{{"agtype", "agtype"}, {"text", "text[]"}} {
		l.operator("?", "agtype_exists", "agtype", right[0], "bool", func(a []any) any { return hasKey(a[0], a[1]) })
		l.operator("?|", "agtype_exists_any", "agtype", right[1], "bool", func(a []any) any {
			return slices.ContainsFunc(keyList(a[1]), func(key any) bool { return hasKey(a[0], key) })
		})
		l.operator("?&", "agtype_exists_all", "agtype", right[1], "bool", func(a []any) any {
			return !slices.ContainsFunc(keyList(a[1]), func(key any) bool { return key != nil && !hasKey(a[0], key) })
		})
	}
	l.operator("||", "agtype_concat", "agtype", "agtype", "agtype", func(a []any) any { return agtype.Concat(a[0], a[1]) })
	extractor := func(op, name, right string, find func(v, key any) (any, bool)) {
		l.operator(op+">", name+"_text", "agtype", right, "text", func(a []any) any { v, _ := find(a[0], a[1]); return v })
		l.operator(op, name, "agtype", right, "agtype", func(a []any) any {
			if v, found := find(a[0], a[1]); v != nil || !found {
				return v
			}
			return explicitNull{}
		})
	}
	arrow := func(v, key any) (any, bool) { // as in jsonb, a scalar is its own first element
		if agtype.Scalar(agtype.Unwrap(v)) {
			v = agtype.List{v}
		}
		return member(v, key)
	}
	extractor("->", "agtype_object_field", "text", arrow)
	extractor("->", "agtype_object_field_agtype", "agtype", arrow)
	extractor("->", "agtype_array_element", "int4", arrow)
	extractor("#>", "agtype_extract_path", "agtype", memberAt)
}

func contains(a, b any) bool {
	if agtype.Is[agtype.List](a) && agtype.Scalar(b) {
		b = agtype.List{b}
	}
	return agtype.Contains(a, b)
}

func containsTopLevel(a, b any) bool {
	want, _ := b.(agtype.Map)
	return contains(a, b) && !slices.ContainsFunc(want, func(p agtype.Pair) bool { return agtype.Compare(a.(agtype.Map).Get(p.Key), p.Value) != 0 })
}

func keyList(v any) agtype.List {
	return argument[agtype.List](v, "invalid agtype value for right operand")
}

func hasKey(v, key any) bool {
	if agtype.Is[agtype.Map](agtype.Unwrap(v)) {
		_, found := member(v, key)
		return found
	}
	return key != nil && agtype.Scalar(key) && contains(agtype.AsList(v), key)
}

// member returns an entry of a map or an element of a list, where negative positions count from the end.
func member(v, key any) (any, bool) {
	switch x := agtype.Unwrap(v).(type) {
	case agtype.Map:
		if name, ok := key.(string); ok {
			return x.Find(name)
		}
	case agtype.List:
		if i, ok := key.(int64); ok && i >= -int64(len(x)) && i < int64(len(x)) {
			return x[(int(i)+len(x))%len(x)], true
		}
	}
	return nil, false
}

func memberAt(v, path any) (_ any, found bool) {
	v, found = agtype.Unwrap(v), true
	for _, key := range argument[agtype.List](path, "right operand must be an array") {
		if agtype.Is[agtype.List](v) && agtype.Is[string](key) {
			key = orNull(func() any { return agtype.Integer(key) })
		}
		v, found = member(v, key)
	}
	return v, found
}
