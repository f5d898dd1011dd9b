package age

import (
	"math"
	"slices"

	"datapunk/feature/analytics/age/agtype"
	"datapunk/feature/analytics/age/raise"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/function"
	"datapunk/types/array"
	"datapunk/types/vector"
)

// The functions to which package compile translates Cypher's syntax. Those that start with an underscore are not for users.

// entryBits is the width of the part of an id that counts within a label.
const entryBits = 48

func (l *library) constructors() {
	l.pure("_graphid(label_id int4, entry_id int8) graphid", func(a []any) any {
		label, entry := a[0].(int64), a[1].(int64)
		if label < 1 || label > math.MaxUint16 || entry < 1 || entry >= 1<<entryBits {
			raise.Invalid("label_id must be 1 .. %d, and entry_id 1 .. %d", math.MaxUint16, 1<<entryBits-1)
		}
		return label<<entryBits | entry
	})
	l.pure("_vertex(graphid, agtype, agtype)", func(a []any) any { return agtype.Vertex(newEntity(a[0], a[1], a[2], int64(0), int64(0))) })
	l.pure("_edge(graphid, agtype, agtype, graphid, graphid)", func(a []any) any { return agtype.Edge(newEntity(a[0], a[1], a[2], a[3], a[4])) })
	l.pure("_agtype_build_vertex(graphid, cstring, agtype)", func(a []any) any { return agtype.Vertex(newEntity(a[0], a[1], a[2], int64(0), int64(0))) })
	l.pure("_agtype_build_edge(graphid, graphid, graphid, cstring, agtype)", func(a []any) any { return agtype.Edge(newEntity(a[0], a[3], a[4], a[1], a[2])) })
	l.pure("_list(agtype[])", identity)
	l.pure("_map(agtype)", func(a []any) any { return buildMap(listOf(a[0])) })
	for _, parameters := range []string{"()", variadic} {
		l.lenient("agtype_build_list"+parameters, func(a []any) any { return agtype.List(a) })
		l.lenient("agtype_build_map"+parameters, buildMap)
	}
	l.pure("_path(agtype)", func(a []any) any {
		var elements agtype.List
		for _, part := range agtype.AsList(a[0]) {
			if p, ok := part.(agtype.Path); ok { // it starts with the previous part
				elements = append(elements, p[1:]...)
			} else {
				elements = append(elements, part)
			}
		}
		return agtype.Cast(elements, "path")
	})
	l.pure("_reverse_path(agtype)", func(a []any) any { return sliceutil.Reversed(argument[agtype.Path](a[0], "a path is expected")) })
	l.declare("_extend(agtype, agtype, agtype)", strict, perRow(func(_ *function.Call, a []*vector.Vector, i int, out *vector.Vector) {
		out.SetString(i, agtype.Extend(a[0].String(i), a[1].String(i), a[2].String(i)))
	}))
	l.declare("_disjoint(agtype, agtype) bool", strict, function.Map2(func(a, b string) bool {
		return !agtype.AnyEdge(b, func(x string) bool { return agtype.AnyEdge(a, func(y string) bool { return x == y }) })
	}))
}

func newEntity(id, label, properties, start, end any) agtype.Entity {
	return agtype.Entity{ID: id.(int64), Start: start.(int64), End: end.(int64), Label: agtype.Plain(label), Properties: mapOf(properties)}
}

func mapOf(v any) agtype.Map   { return argument[agtype.Map](agtype.Unwrap(v), "a map is expected") }
func listOf(v any) agtype.List { return argument[agtype.List](v, "a list is expected") }

func buildMap(items []any) any {
	if len(items)%2 != 0 {
		raise.Invalid("argument list must have an even number of elements")
	}
	for i := 0; i < len(items); i += 2 {
		if items[i] == nil {
			raise.Invalid("argument %d: key must not be null", i+1)
		}
	}
	return agtype.MapOf(items...)
}

func (l *library) syntax() {
	l.pure("_condition(agtype) bool", condition)
	l.pure("_row_count(agtype) int8", func(a []any) any { return argument[int64](a[0], "SKIP and LIMIT take an integer") })
	l.declare("_parameter(agtype, agtype)", withNulls, perRow(parameter))
	l.declare("_index(agtype, agtype)", strict, perRow(func(_ *function.Call, a []*vector.Vector, i int, out *vector.Vector) {
		setStored(out, i, subscript(a[0].String(i), a[1].String(i)))
	}))
	l.declare("agtype_access_operator(VARIADIC agtype[])", strict, perRow(access))
	l.lenient("agtype_access_slice(agtype, agtype, agtype)", slice)
	l.lenient("_in(agtype, agtype) bool", isIn)
	l.pure("_comparable_id(agtype) graphid", func(a []any) any { return comparableID(a[0]) })
	l.pure("_comparable_ids(agtype) graphid[]", func(a []any) any { return mapList(listOf(a[0]), comparableID) })
	l.pure("_project(agtype, agtype, agtype)", func(a []any) any {
		if all := properties(a[0]); a[2] == true {
			return agtype.Concat(all, mapOf(a[1]).WithoutNulls())
		}
		return mapOf(a[1]).WithoutNulls()
	})
	l.pure("_patch(agtype, agtype)", func(a []any) any { return agtype.NewMap(slices.Concat(mapOf(a[0]), mapOf(a[1]))).WithoutNulls() })
	// reduce() reads its list by position, which is linear in a stored list, so it splits the list first.
	const chunk = 256
	l.pure("_chunks(agtype)", func(a []any) any {
		return mapList(slices.Collect(slices.Chunk(listOf(a[0]), chunk)), func(part agtype.List) any { return part })
	})
	l.declare("_chunked_element(agtype, int4)", strict, perRow(func(_ *function.Call, a []*vector.Vector, i int, out *vector.Vector) {
		n := int(vector.Of[int32](a[1])[a[1].Index(i)])
		setStored(out, i, agtype.Element(agtype.Element(a[0].String(i), n/chunk), n%chunk))
	}))
	l.quantifier("_all", func(n, total int) bool { return n == total })
	l.quantifier("_any", func(n, _ int) bool { return n > 0 })
	l.quantifier("_none", func(n, _ int) bool { return n == 0 })
	l.quantifier("_single", func(n, _ int) bool { return n == 1 })
}

// quantifier adds a function that judges the number of true elements of a list. It returns null if that depends on the nulls.
func (l *library) quantifier(name string, holds func(n, total int) bool) {
	l.pure(name+"(agtype)", func(a []any) any {
		list, certain, possible := listOf(a[0]), 0, 0
		for _, v := range list {
			if v == true {
				certain++
			}
			if v != false {
				possible++
			}
		}
		for n := certain + 1; n <= possible; n++ {
			if holds(n, len(list)) != holds(certain, len(list)) {
				return nil
			}
		}
		return holds(certain, len(list))
	})
}

// comparableID returns the id that equals a value, or 0, which nothing has.
func comparableID(v any) any {
	if id := orNull(func() any { return agtype.Cast(v, "int") }); agtype.Compare(id, v) == 0 {
		return id
	}
	return int64(0)
}

func parameter(_ *function.Call, args []*vector.Vector, i int, out *vector.Vector) {
	if args[0].Null(i) {
		raise.Errorf(pgerr.UndefinedParameter, "parameters argument is missing from cypher() function call")
	}
	value, ok := agtype.Property(args[0].String(i), getStored(args[1], i))
	if !ok {
		raise.Invalid("the parameters of cypher() must be a map")
	}
	setStored(out, i, value)
}

func access(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) {
	a, ok := c.State.(*array.Array)
	if !ok {
		a = &array.Array{}
		c.State = a
	}
	raise.If(a.Read(args[0].Bytes(i), args[0].Type.Elem))
	value := agtype.Null
	for k := range a.N {
		if k == 0 {
			value = getStored(a.Elems, 0)
		} else {
			value = subscript(value, getStored(a.Elems, k))
		}
	}
	setStored(out, i, value)
}

// subscript is container[key] on stored values.
func subscript(container, key string) string {
	if value, ok := agtype.Property(container, key); ok {
		return value
	}
	agtype.Reserve(len(container))
	v, k := agtype.Unwrap(agtype.Decode(container)), agtype.Decode(key)
	switch {
	case v == nil || k == nil:
	case agtype.Scalar(v):
		raise.Invalid("scalar object must be a vertex or edge")
	case agtype.Is[agtype.Map](v):
		raise.Invalid("key must resolve to a string value")
	case !agtype.Is[int64](k):
		raise.Invalid("array index must resolve to an integer value")
	}
	v, _ = member(v, k)
	return agtype.Encode(v)
}

func slice(args []any) any {
	if slices.Contains(args, nil) {
		return nil
	}
	list := argument[agtype.List](args[0], "slice must access a list")
	position := func(v any) int64 {
		i, n := argument[int64](v, "array slices must resolve to an integer value"), int64(len(list))
		if i < 0 {
			i += n
		}
		return max(0, min(i, n))
	}
	from := position(args[1])
	return list[from:max(from, position(args[2]))]
}

func isIn(args []any) any {
	if args[1] == nil {
		return nil
	}
	key, result := agtype.Key(args[0]), any(false)
	for _, e := range argument[agtype.List](args[1], "object of IN must be a list") {
		if e == nil || args[0] == nil {
			result = nil
		} else if agtype.Key(e) == key {
			return true
		}
	}
	return result
}
