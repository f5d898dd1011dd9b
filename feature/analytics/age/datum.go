package age

import (
	"datapunk/ext"
	"datapunk/feature/analytics/age/agtype"
	"datapunk/feature/analytics/age/raise"
	"datapunk/internal/budget"
	"datapunk/internal/sliceutil"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// Conversions between vectors and the values of package agtype.

func hasForm(t *types.Type, name string) bool { f := t.Root().Form; return f != nil && f.Name == name }
func isAgtype(t *types.Type) bool             { return hasForm(t, "age.agtype") }
func isGraphID(t *types.Type) bool            { return hasForm(t, "age.graphid") }

func arguments(c *function.Call, args []*vector.Vector, i int) []any {
	return sliceutil.Map(args, func(v *vector.Vector) any { return load(c.Env.Format, v, i) })
}

// load converts a value of any SQL type. The result may share the vector's memory.
func load(style *format.Context, v *vector.Vector, i int) any {
	t := v.Type.BaseType()
	switch {
	case v.Null(i):
		return nil
	case isAgtype(t):
		agtype.Reserve(len(v.String(i)))
		return agtype.Decode(v.String(i))
	case isGraphID(t):
		return vector.Of[int64](v)[v.Index(i)]
	case t.IsArray():
		a := raise.Must(array.Decode(v.Bytes(i), t.Elem))
		list := make(agtype.List, a.N)
		for k := range list {
			list[k] = load(style, a.Elems, k)
		}
		return list
	}
	switch t.OID {
	case types.OIDBool, types.OIDInt2, types.OIDInt4, types.OIDInt8, types.OIDFloat4, types.OIDFloat8:
		return ext.RowOf(style, []*vector.Vector{v}, i)[0]
	}
	text := string(format.AppendText(nil, style, v, i))
	switch t.OID {
	case types.OIDNumeric:
		return agtype.Decimal(text)
	case types.OIDJSON, types.OIDJSONB:
		return agtype.Parse(text)
	}
	return text
}

// explicitNull is the result of a kernel that returns agtype's null rather than SQL's.
type explicitNull struct{}

// store sets row i of a vector of any SQL type.
func store(style *format.Context, out *vector.Vector, i int, v any) {
	switch t := out.Type; {
	case t == types.VoidType:
	case v == nil:
		out.SetNull(i)
	case isAgtype(t):
		stored := agtype.Append(make([]byte, 0, 64), v)
		raise.If(budget.CheckValue(len(stored)))
		out.SetBytes(i, stored)
	case isGraphID(t):
		vector.Of[int64](out)[i] = v.(int64)
	case t == types.BoolType:
		vector.Of[bool](out)[i] = v.(bool)
	case t.IsArray():
		list := v.(agtype.List)
		elements := vector.New(t.Elem, len(list))
		for k, e := range list {
			store(style, elements, k, e)
		}
		out.SetBytes(i, array.FromVector(t.Elem.OID, elements, len(list)))
	default:
		raise.If(format.ParseText(style, t, -1, agtype.Plain(v), out, i))
	}
}

// getStored returns the stored form of row i of an agtype vector, in the vector's memory.
func getStored(v *vector.Vector, i int) string {
	if v.Null(i) {
		return agtype.Null
	}
	return v.String(i)
}

func setStored(out *vector.Vector, i int, stored string) {
	if stored == agtype.Null {
		out.SetNull(i)
	} else {
		out.SetString(i, stored)
	}
}
