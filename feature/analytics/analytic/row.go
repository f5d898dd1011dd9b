package analytic

import (
	"slices"
	"strings"

	"datapunk/feature/analytics/analytic/sketch"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// row is the arguments of one call.
type row struct {
	args []*vector.Vector
	i    int
	env  *function.Env
}

// has reports whether the arguments at some positions exist and are not null.
func (r row) has(positions ...int) bool {
	return !slices.ContainsFunc(positions, func(k int) bool { return k >= len(r.args) || r.args[k].Null(r.i) })
}

// zone returns the session's time zone.
func (r row) zone() *datetime.Zone {
	if f := r.env.Format; f != nil && f.Datetime != nil && f.Datetime.Zone != nil {
		return f.Datetime.Zone
	}
	return datetime.UTC
}

func value[T any](r row, k int) T { return vector.Of[T](r.args[k])[r.args[k].Index(r.i)] }

func valueOr[T any](r row, k int, fallback T) T {
	if r.has(k) {
		return value[T](r, k)
	}
	return fallback
}

func (r row) float(k int) float64                  { return value[float64](r, k) }
func (r row) bytes(k int) []byte                   { return r.args[k].Bytes(r.i) }
func (r row) decode(k int, s sketch.Summary) error { return sketch.Decode(r.bytes(k), s) }

// choice returns the position of an argument among some words, ignoring case.
func (r row) choice(k int, name string, words ...string) (int, error) {
	for i, word := range words {
		if strings.EqualFold(word, r.args[k].String(r.i)) {
			return i, nil
		}
	}
	return 0, invalid("unknown %s %q", name, r.bytes(k)).WithHint("Use one of: %s.", strings.Join(words, ", "))
}

func (r row) time(k int) (int64, error) {
	t := value[int64](r, k)
	if t < sketch.MinTime || t > sketch.MaxTime {
		return 0, invalid("the time must be finite")
	}
	return t, nil
}

// point returns the time at position k and the value after it.
func (r row) point(k int) (sketch.Point, error) {
	t, err := r.time(k)
	return sketch.Point{Time: t, Value: r.float(k + 1)}, err
}

// setResult stores a Go value that has the layout of the result's type.
func setResult(out *vector.Vector, i int, result any) {
	switch x := result.(type) {
	case nil:
		out.SetNull(i)
	case float64:
		vector.Of[float64](out)[i] = x
	case int64:
		vector.Of[int64](out)[i] = x
	case int32:
		vector.Of[int32](out)[i] = x
	case []byte:
		out.SetBytes(i, x)
	default:
		out.SetBytes(i, sketch.Encode(x.(sketch.Summary)))
	}
}

func arrayOf[T any](t *types.Type, values []T) []byte {
	v := vector.New(t, len(values))
	copy(vector.Of[T](v), values)
	return array.FromVector(t.OID, v, len(values))
}

// when returns a result if it is defined, and otherwise null.
func when(defined bool, result any) any {
	if defined {
		return result
	}
	return nil
}

// ratio is null if the divisor is zero.
func ratio(dividend, divisor float64) any { return when(divisor != 0, dividend/divisor) }

func invalid(format string, args ...any) *pgerr.Error {
	return pgerr.Newf(pgerr.InvalidParameterValue, format, args...)
}
