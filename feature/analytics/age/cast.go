package age

import (
	"fmt"
	"math"
	"strings"

	"datapunk/feature/analytics/age/agtype"
	"datapunk/feature/analytics/age/raise"
	"datapunk/internal/pgerr"
)

func identity(args []any) any { return args[0] }

func (l *library) cast(from, to, context string, k kernel) {
	signature := strings.ReplaceAll(from+"_to_"+to, "[]", "_array") + "(" + from + ")"
	l.pure(signature+" "+to, k)
	fmt.Fprintf(&l.script, "CREATE CAST (%s AS %s) WITH FUNCTION %s %s;\n", from, to, signature, context)
}

func (l *library) casts() {
	for _, from := range []string{"bool", "int4", "int8", "float8", "graphid", "jsonb", "agtype[]"} {
		l.cast(from, "agtype", "", identity)
	}
	l.cast("agtype", "bool", "AS IMPLICIT", func(a []any) any {
		if n, ok := a[0].(int64); ok {
			return n != 0
		}
		return condition(a)
	})
	l.cast("agtype", "int2", "", integerCast("smallint", math.MaxInt16))
	l.cast("agtype", "int4", "", integerCast("integer", math.MaxInt32))
	l.cast("agtype", "int8", "AS ASSIGNMENT", integerCast("bigint", math.MaxInt64))
	l.cast("agtype", "int4[]", "", func(a []any) any {
		return mapList(argument[agtype.List](a[0], "argument must resolve to a list"), func(v any) any { return agtype.Cast(v, "int") })
	})
	l.cast("agtype", "float8", "", func(a []any) any { return agtype.Float(a[0]) })
	l.cast("agtype", "numeric", "", func(a []any) any { return agtype.Decimal(a[0]) })
	l.cast("agtype", "text", "", identity)
	for _, to := range []string{"json", "jsonb"} {
		l.cast("agtype", to, "", func(a []any) any { return string(agtype.AppendText(nil, a[0], false)) })
	}
	l.cast("agtype", "graphid", "AS IMPLICIT", func(a []any) any {
		if e, ok := agtype.EntityOf(a[0]); ok {
			return e.ID
		}
		return argument[int64](a[0], "a vertex, an edge or an integer id is expected")
	})
	l.pure("text_to_agtype(text)", identity)
	l.declare(`_to_agtype("any")`, "STABLE STRICT PARALLEL SAFE", kernel(identity).impl())
	l.pure("_cast(agtype, agtype)", func(a []any) any { return agtype.Cast(a[0], agtype.Plain(a[1])) })
	for _, to := range []string{"int", "float", "numeric", "bool", "vertex", "edge", "path"} {
		l.pure("agtype_typecast_"+to+`("any")`, func(a []any) any { return agtype.Cast(a[0], to) })
	}
}

func condition(args []any) any {
	if !agtype.Is[bool](args[0]) {
		agtype.CannotCast(args[0], "boolean")
	}
	return args[0]
}

func integerCast(name string, largest int64) kernel {
	return func(args []any) any {
		v := args[0]
		if s, ok := v.(string); ok {
			v = agtype.Parse(s)
		}
		n := agtype.Integer(v)
		if n > largest || n < -largest-1 {
			raise.Errorf(pgerr.NumericValueOutOfRange, "%s out of range", name)
		}
		return n
	}
}

// conversions adds toInteger and its relatives. Each returns null for a string that it cannot read, and its list form does so for
// any element that it cannot convert.
func (l *library) conversions() {
	add := func(name string, convert func(any) any) {
		l.fixed(name, 1, func(a []any) any { return convert(a[0]) })
		l.fixed(name+"List", 1, func(a []any) any {
			return mapList(argument[agtype.List](a[0], name+"List() argument must resolve to a list or null"), func(v any) any {
				return orNull(func() any { return convert(v) })
			})
		})
	}
	add("toBoolean", func(v any) any {
		if s, ok := v.(string); ok {
			return map[string]any{"true": true, "false": false}[strings.ToLower(s)]
		}
		supported(agtype.Is[bool](v) || agtype.Is[int64](v), "toBoolean", v)
		return agtype.Integer(v) != 0
	})
	add("toFloat", func(v any) any {
		supported(agtype.Number(v) || agtype.Is[string](v), "toFloat", v)
		return orNull(func() any { return agtype.Float(v) })
	})
	add("toInteger", func(v any) any {
		supported(agtype.Number(v) || agtype.Is[string](v), "toInteger", v)
		return orNull(func() any {
			if f, ok := v.(float64); ok {
				return agtype.Integer(math.Trunc(f))
			}
			return agtype.Integer(agtype.Decimal(v).Trunc(0))
		})
	})
	add("toString", func(v any) any {
		supported(agtype.Number(v) || agtype.Is[string](v) || agtype.Is[bool](v), "toString", v)
		return agtype.Plain(v)
	})
}

func orNull(convert func() any) (v any) {
	if raise.Try(func() { v = convert() }) != nil {
		return nil
	}
	return v
}
