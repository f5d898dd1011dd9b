package age

import (
	"slices"
	"unicode/utf8"

	"datapunk/feature/analytics/age/agtype"
	"datapunk/feature/analytics/age/raise"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/function"
)

func mapList[T any](list []T, f func(T) any) agtype.List {
	return sliceutil.Map(list, f)
}

// unary adds a function of one value of type T. demand completes the message for any other.
func unary[T any](l *library, name, demand string, f func(T) any) {
	message := name + "() argument must " + demand
	l.pure("age_"+name+"(agtype)", func(a []any) any { return f(argument[T](a[0], message)) })
}

func entityOf(v any, message string) agtype.Entity {
	e, ok := agtype.EntityOf(v)
	if !ok {
		raise.Invalid("%s", message)
	}
	return e
}

func properties(v any) agtype.Map {
	return argument[agtype.Map](agtype.Unwrap(v), "properties() argument must be a vertex, an edge or null")
}

func (l *library) entities() {
	const anEdge = "be an edge or null"
	l.pure("age_id(agtype)", func(a []any) any { return entityOf(a[0], "id() argument must be a vertex, an edge or null").ID })
	l.pure("age_label(agtype)", func(a []any) any { return entityOf(a[0], "label() argument must resolve to an edge or vertex").Label })
	l.pure("age_properties(agtype)", func(a []any) any { return properties(a[0]) })
	l.pure("age_keys(agtype)", func(a []any) any {
		m := argument[agtype.Map](agtype.Unwrap(a[0]), "keys() argument must be a vertex, edge, object or null")
		return mapList(m, func(p agtype.Pair) any { return p.Key })
	})
	l.pure("_startnode(agtype) graphid", func(a []any) any { return argument[agtype.Edge](a[0], "startNode() argument must "+anEdge).Start })
	l.pure("_endnode(agtype) graphid", func(a []any) any { return argument[agtype.Edge](a[0], "endNode() argument must "+anEdge).End })
	unary(l, "start_id", anEdge, func(e agtype.Edge) any { return e.Start })
	unary(l, "end_id", anEdge, func(e agtype.Edge) any { return e.End })
	unary(l, "type", anEdge, func(e agtype.Edge) any { return e.Label })
	unary(l, "labels", "be a vertex", func(v agtype.Vertex) any { return agtype.List{v.Label} })
	unary(l, "length", "resolve to a path or null", func(p agtype.Path) any { return int64(len(p) / 2) })
	unary(l, "nodes", "be a path", func(p agtype.Path) any {
		return slices.DeleteFunc(agtype.List(slices.Clone(p)), agtype.Is[agtype.Edge])
	})
	unary(l, "relationships", "be a path", func(p agtype.Path) any {
		return slices.DeleteFunc(agtype.List(slices.Clone(p)), agtype.Is[agtype.Vertex])
	})
}

func (l *library) lists() {
	const aList = "resolve to a list or null"
	unary(l, "head", aList, func(list agtype.List) any { v, _ := member(list, int64(0)); return v })
	unary(l, "last", aList, func(list agtype.List) any { v, _ := member(list, int64(-1)); return v })
	unary(l, "tail", aList, func(list agtype.List) any { return list[min(1, len(list)):] })
	l.fixed("size", 1, func(a []any) any { return size(a[0], "size() unsupported argument") })
	l.pure("age_isempty(agtype)", func(a []any) any {
		if m, ok := a[0].(agtype.Map); ok {
			return len(m) == 0
		}
		return size(a[0], "isEmpty() unsupported argument, expected a List, Map, or String") == 0
	})
	l.fixed("reverse", 1, func(a []any) any {
		if s, ok := a[0].(string); ok {
			return string(sliceutil.Reversed([]rune(s)))
		}
		return sliceutil.Reversed(argument[agtype.List](a[0], "reverse() unsupported argument agtype"))
	})
	l.lenient("age_range"+variadic, integerRange)
	l.declare("age_unnest(agtype) SETOF agtype", strict+" ROWS 10", setOf(func(_ *function.Call, a []any) agtype.List {
		if a[0] == nil {
			return nil
		}
		if path, ok := a[0].(agtype.Path); ok {
			return agtype.List(path)
		}
		return agtype.AsList(a[0])
	}))
}

func size(v any, message string) int64 {
	if s, ok := v.(string); ok {
		return int64(utf8.RuneCountInString(s))
	}
	return int64(len(argument[agtype.List](v, message)))
}

func integerRange(args []any) any {
	const (
		wrongType = "range() unsupported argument type"
		longest   = 100_000_000
	)
	if arity("range", args, 2, 3); args[0] == nil || args[1] == nil {
		raise.Invalid("range(): neither start or end can be NULL")
	}
	first, last, step := argument[int64](args[0], wrongType), argument[int64](args[1], wrongType), int64(1)
	if len(args) == 3 && args[2] != nil {
		step = argument[int64](args[2], wrongType)
	}
	if step == 0 {
		raise.Invalid("range(): step cannot be zero")
	}
	if first != last && (first < last) != (step > 0) {
		return agtype.List{}
	}
	steps := uint64(max(first, last)-min(first, last)) / uint64(max(step, -step))
	if steps >= longest {
		raise.Errorf(pgerr.ProgramLimitExceeded, "range() cannot return more than %d elements", longest)
	}
	raise.If(budget.Check(int64(steps) * agtype.ElementSize))
	list := make(agtype.List, steps+1)
	for i := range list {
		list[i] = first + int64(i)*step
	}
	return list
}
