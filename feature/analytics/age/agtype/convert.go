package agtype

import (
	"math"
	"strconv"
	"strings"

	"datapunk/feature/analytics/age/raise"
	"datapunk/internal/pgerr"
	"datapunk/types/format"
	"datapunk/types/numeric"
)

// CannotCast raises the error of a cast that does not apply to a value.
func CannotCast(v any, to string) { raise.Invalid("cannot cast agtype %s to type %s", KindOf(v), to) }

// Float converts a number or a string.
func Float(v any) float64 {
	switch x := v.(type) {
	case int64:
		return float64(x)
	case float64:
		return x
	case numeric.Decimal:
		return raise.Must(x.Float64())
	case string:
		return raise.Must(format.ParseFloat(x, 64, "double precision"))
	}
	CannotCast(v, "float")
	return 0
}

// Decimal converts a number or a string.
func Decimal(v any) numeric.Decimal {
	switch x := v.(type) {
	case int64:
		return numeric.FromInt64(x)
	case numeric.Decimal:
		return x
	case string:
		return raise.Must(numeric.Parse(x))
	}
	return numeric.FromFloat64(Float(v))
}

func checkRange(ok bool) {
	if !ok {
		raise.Errorf(pgerr.NumericValueOutOfRange, "bigint out of range")
	}
}

// Integer converts a number by rounding, a boolean or a string.
func Integer(v any) int64 {
	switch x := v.(type) {
	case int64:
		return x
	case float64:
		checkRange(x >= -1<<63 && x < 1<<63)
		return int64(math.RoundToEven(x))
	case numeric.Decimal:
		return raise.Must(x.Int64())
	case bool:
		if x {
			return 1
		}
	case string:
		n, err := strconv.ParseInt(strings.TrimSpace(x), 10, 64)
		if err != nil {
			raise.Errorf(pgerr.InvalidTextRepresentation, `invalid input syntax for type bigint: "%s"`, x)
		}
		return n
	default:
		CannotCast(v, "int")
	}
	return 0
}

// Cast implements Cypher's value::type.
func Cast(v any, to string) any {
	if v == nil || KindOf(v).String() == to {
		return v
	}
	switch to {
	case "int", "integer":
		return Integer(v)
	case "float":
		return Float(v)
	case "numeric":
		return Decimal(v)
	case "bool", "boolean":
		if !Is[bool](v) && !Is[int64](v) {
			raise.Invalid("typecast expression must be an integer or a boolean")
		}
		return Integer(v) != 0
	case "vertex":
		m, _ := v.(Map)
		if len(m) != 3 {
			raise.Invalid("typecast object is not a vertex")
		}
		return Vertex(entity(m, "vertex typecast object has"))
	case "edge":
		m, _ := v.(Map)
		if len(m) != 5 {
			raise.Invalid("typecast object is not an edge")
		}
		const prefix = "edge typecast object has an"
		e := entity(m, prefix)
		e.Start, e.End = field[int64](m, "start_id", prefix), field[int64](m, "end_id", prefix)
		return Edge(e)
	case "path":
		list, _ := v.(List)
		valid := len(list)%2 == 1
		for i, e := range list {
			valid = valid && KindOf(e) == kindVertex+Kind(i%2)
		}
		if !valid {
			raise.Invalid("typecast argument is not a valid path")
		}
		return Path(list)
	}
	raise.Invalid("typecast '%s' not supported", to)
	return nil
}

func entity(m Map, prefix string) Entity {
	return Entity{ID: field[int64](m, "id", prefix), Label: field[string](m, "label", prefix), Properties: field[Map](m, "properties", prefix)}
}

func field[T any](m Map, key, prefix string) T {
	v, ok := m.Get(key).(T)
	if !ok {
		raise.Invalid("%s invalid or missing %s", prefix, key)
	}
	return v
}
