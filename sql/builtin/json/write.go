package json

import (
	"math"
	"strconv"

	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/sql/readonly"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/datetime"
	"datapunk/types/format"
	"datapunk/types/jsonb"
	"datapunk/types/numeric"
	"datapunk/types/record"
	"datapunk/types/vector"
)

// Writer turns values into JSON text as to_json does.
type Writer struct{ Env *function.Env }

func (w Writer) context() *format.Context {
	if w.Env == nil {
		return nil
	}
	return w.Env.Format
}

func (w Writer) zone() *datetime.Zone {
	if c := w.context(); c != nil && c.Datetime != nil && c.Datetime.Zone != nil {
		return c.Datetime.Zone
	}
	return datetime.UTC
}

// Structured reports whether a type is an array or a record, whose values are separated by line breaks.
func Structured(t *types.Type) bool {
	t = t.Root()
	return t.IsArray() || t.OID == types.OIDRecord || t.Kind == types.Composite
}

// Append appends row i of v as JSON.
func (w Writer) Append(dst []byte, v *vector.Vector, i int) ([]byte, error) {
	return w.append(dst, v, i, false)
}

func (w Writer) append(dst []byte, v *vector.Vector, i int, pretty bool) ([]byte, error) {
	if v.Null(i) {
		return append(dst, "null"...), nil
	}
	t := v.Type.Root()
	switch t.OID {
	case types.OIDBool:
		if loop.At[bool](v, i) {
			return append(dst, "true"...), nil
		}
		return append(dst, "false"...), nil
	case types.OIDInt2, types.OIDInt4, types.OIDInt8:
		return format.AppendText(dst, w.context(), v, i), nil
	case types.OIDFloat4:
		return w.number(dst, v, i, finite(float64(loop.At[float32](v, i)))), nil
	case types.OIDFloat8:
		return w.number(dst, v, i, finite(loop.At[float64](v, i))), nil
	case types.OIDNumeric:
		return w.number(dst, v, i, loop.At[numeric.Decimal](v, i).IsFinite()), nil
	case types.OIDJSON:
		return append(dst, v.Bytes(i)...), nil
	case types.OIDJSONB:
		return jsonb.AppendText(dst, v.Bytes(i)), nil
	case types.OIDDate:
		dst = datetime.AppendJSONDate(append(dst, '"'), loop.At[datetime.Date](v, i))
		return append(dst, '"'), nil
	case types.OIDTimestamp:
		dst = datetime.AppendJSONTimestamp(append(dst, '"'), loop.At[datetime.Timestamp](v, i))
		return append(dst, '"'), nil
	case types.OIDTimestamptz:
		dst = datetime.AppendJSONTimestampTZ(append(dst, '"'), loop.At[datetime.Timestamp](v, i), w.zone())
		return append(dst, '"'), nil
	}
	switch {
	case t.IsArray(), t == types.AnyArray:
		a, err := array.Decode(v.Bytes(i), t.Elem)
		if err != nil || a.N == 0 {
			return append(dst, "[]"...), nil
		}
		next := 0
		return w.level(dst, a, 0, &next, pretty)
	case t.OID == types.OIDRecord || t.Kind == types.Composite:
		return w.record(dst, v, i, t, pretty)
	}
	if cast := w.cast(v.Type); cast != nil {
		text, err := w.convert(cast, v, i)
		return append(dst, text...), err
	}
	return jsonb.AppendQuoted(dst, string(format.AppendText(nil, w.context(), v, i))), nil
}

// CastPolicy is implemented by the server's function.Routines. Without one, no cast that a user has written is called.
type CastPolicy interface{ Trusts(*function.Func) bool }

// cast returns the function that casts a user-defined type to json, or nil.
func (w Writer) cast(t *types.Type) *function.Func {
	t = t.BaseType()
	if types.Builtin(t.OID) != nil || w.Env == nil || w.Env.Functions == nil {
		return nil
	}
	if c := w.Env.Functions.Cast(t.OID, types.OIDJSON); c != nil && c.Func != 0 {
		f := w.Env.Functions.Func(c.Func)
		if r, ok := w.Env.Routines.(CastPolicy); f.Library != "" || ok && r.Trusts(f) {
			return f
		}
	}
	return nil
}

func (w Writer) convert(cast *function.Func, v *vector.Vector, i int) (text []byte, err error) {
	call := &function.Call{Func: cast, Args: cast.Args, Return: cast.Return, Mod: -1, Env: w.Env}
	out := vector.New(types.JSON, 1)
	if err := readonly.Guard(cast, w.Env).Impl.Eval(call, []*vector.Vector{vector.NewConst(v, i)}, []int32{0}, out); err != nil || out.Null(0) {
		return []byte("null"), err
	}
	return out.Bytes(0), nil
}

// Named is argument k under the type that the call gives it, which names the fields
// of a record made in the query.
func Named(c *function.Call, k int, v *vector.Vector) *vector.Vector {
	if k >= len(c.Args) || len(c.Args[k].Fields) == 0 || v.Type == c.Args[k] {
		return v
	}
	named := *v
	named.Type = c.Args[k]
	return &named
}

func finite(f float64) bool { return f == f && !math.IsInf(f, 0) }

// number appends a number; one that JSON cannot write becomes a string.
func (w Writer) number(dst []byte, v *vector.Vector, i int, ok bool) []byte {
	if ok {
		return format.AppendText(dst, w.context(), v, i)
	}
	return append(format.AppendText(append(dst, '"'), w.context(), v, i), '"')
}

func (w Writer) level(dst []byte, a *array.Array, d int, next *int, pretty bool) (_ []byte, err error) {
	dst = append(dst, '[')
	for k := range a.Dims[d].Length {
		if err := w.context().PollInterrupt(*next); err != nil {
			return nil, err
		}
		if k > 0 {
			dst = append(dst, ',')
			if pretty {
				dst = append(dst, "\n "...)
			}
		}
		if d+1 < len(a.Dims) {
			dst, err = w.level(dst, a, d+1, next, false)
		} else {
			dst, err = w.append(dst, a.Elems, *next, false)
			*next++
		}
		if err != nil {
			return nil, err
		}
	}
	return append(dst, ']'), nil
}

func (w Writer) record(dst []byte, v *vector.Vector, i int, t *types.Type, pretty bool) ([]byte, error) {
	cols, err := record.Decode(v.Bytes(i), w.Env.TypeByOID)
	if err != nil {
		return append(dst, "null"...), nil
	}
	names := FieldNames(t, v.Bytes(i), len(cols))
	dst = append(dst, '{')
	for k, c := range cols {
		if k > 0 {
			dst = append(dst, ',')
			if pretty {
				dst = append(dst, "\n "...)
			}
		}
		dst = jsonb.AppendQuoted(dst, names[k])
		if dst, err = w.append(append(dst, ':'), c, 0, false); err != nil {
			return nil, err
		}
	}
	return append(dst, '}'), nil
}

// FieldNames are the names of a record's n fields; one without names has f1, f2 ….
func FieldNames(t *types.Type, b []byte, n int) []string {
	if names := record.FieldNames(b); len(names) == n {
		return names
	}
	names := make([]string, n)
	for k := range names {
		if names[k] = "f" + strconv.Itoa(k+1); k < len(t.Fields) {
			names[k] = t.Fields[k].Name
		}
	}
	return names
}

// Value turns a value into jsonb as to_jsonb does.
func (w Writer) Value(v *vector.Vector, i int) ([]byte, error) {
	if v.Null(i) {
		return jsonb.NullValue, nil
	}
	t := v.Type.Root()
	switch t.OID {
	case types.OIDJSONB:
		return v.Bytes(i), nil
	case types.OIDJSON:
		return jsonb.ParseUntil(v.String(i), w.Env.Interrupt)
	case types.OIDBool:
		return jsonb.Bool(loop.At[bool](v, i)), nil
	case types.OIDInt2:
		return jsonb.NewNumber(numeric.FromInt64(int64(loop.At[int16](v, i)))), nil
	case types.OIDInt4:
		return jsonb.NewNumber(numeric.FromInt64(int64(loop.At[int32](v, i)))), nil
	case types.OIDInt8:
		return jsonb.NewNumber(numeric.FromInt64(loop.At[int64](v, i))), nil
	case types.OIDNumeric:
		if d := loop.At[numeric.Decimal](v, i); d.IsFinite() {
			return jsonb.NewNumber(d), nil
		}
	case types.OIDFloat4, types.OIDFloat8, types.OIDDate, types.OIDTimestamp, types.OIDTimestamptz:
		text, err := w.Append(nil, v, i)
		if err != nil {
			return nil, err
		}
		return jsonb.Parse(string(text))
	}
	switch {
	case t.IsArray(), t == types.AnyArray:
		a, err := array.Decode(v.Bytes(i), t.Elem)
		if err != nil {
			return nil, err
		}
		next := 0
		return w.valueLevel(a, 0, &next)
	case t.OID == types.OIDRecord || t.Kind == types.Composite:
		cols, err := record.Decode(v.Bytes(i), w.Env.TypeByOID)
		if err != nil {
			return nil, err
		}
		names := FieldNames(t, v.Bytes(i), len(cols))
		pairs := make([]jsonb.Pair, len(cols))
		for k, c := range cols {
			value, err := w.Value(c, 0)
			if err != nil {
				return nil, err
			}
			pairs[k] = jsonb.Pair{Key: names[k], Value: value}
		}
		return jsonb.NewObject(pairs), nil
	}
	if cast := w.cast(v.Type); cast != nil {
		text, err := w.convert(cast, v, i)
		if err != nil {
			return nil, err
		}
		return jsonb.Parse(string(text))
	}
	return jsonb.NewString(string(format.AppendText(nil, w.context(), v, i))), nil
}

func (w Writer) valueLevel(a *array.Array, d int, next *int) ([]byte, error) {
	if len(a.Dims) == 0 {
		return jsonb.NewArray(nil), nil
	}
	list := make([][]byte, a.Dims[d].Length)
	for k := range list {
		err := w.context().PollInterrupt(*next)
		if err != nil {
			return nil, err
		}
		if d+1 < len(a.Dims) {
			list[k], err = w.valueLevel(a, d+1, next)
		} else {
			list[k], err = w.Value(a.Elems, *next)
			list[k] = append([]byte(nil), list[k]...)
			*next++
		}
		if err != nil {
			return nil, err
		}
	}
	return jsonb.NewArray(list), nil
}

func writers(t function.Table) {
	write := function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		pretty := len(args) > 1 && loop.At[bool](args[1], i)
		text, err := Writer{c.Env}.append(nil, Named(c, 0, args[0]), i, pretty)
		if err == nil {
			out.SetBytes(i, text)
		}
		return err
	})
	for _, key := range []string{"to_json", "row_to_json", "row_to_json_pretty", "array_to_json", "array_to_json_pretty"} {
		t[key] = write
	}
	t["to_jsonb"] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		b, err := Writer{c.Env}.Value(Named(c, 0, args[0]), i)
		if err == nil {
			out.SetBytes(i, b)
		}
		return err
	})
}
