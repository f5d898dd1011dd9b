package ext

import (
	"encoding/hex"
	"fmt"
	"time"

	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/format"
	"datapunk/types/record"
	"datapunk/types/vector"
)

// Row is a row or an argument list as Go values: nil, bool, int64 (integers and oid), float64, time.Time (a finite timestamptz),
// time.Duration (an interval, with months of 30 days), []byte (bytea), and for any other type its text as a string.
// The arguments of a CalendarFunction have an Interval instead of a time.Duration.
//
// Where an extension supplies values, it may also use other Go numbers, and a string for any type. The zero time.Time is null.
type Row []any

// Text returns value i if it is a string, else "".
func (r Row) Text(i int) string { x, _ := r[i].(string); return x }

// Int returns value i if it is an integer, else 0.
func (r Row) Int(i int) int64 { x, _ := r[i].(int64); return x }

// Bool reports whether value i is true.
func (r Row) Bool(i int) bool { x, _ := r[i].(bool); return x }

// RowOf converts row i of some vectors.
func RowOf(style *format.Context, columns []*vector.Vector, i int) Row {
	row := make(Row, len(columns))
	for k, v := range columns {
		if !v.Null(i) {
			row[k] = valueOf(style, v, v.Index(i))
		}
	}
	return row
}

// Interval is an interval that keeps its months and days.
type Interval datetime.Interval

// longestInterval is about 200 years, which a time.Duration can hold.
const longestInterval = 200 * 366 * 24 * time.Hour

// Duration returns the length, at most about 200 years, if each month has the given number of days.
func (x Interval) Duration(daysPerMonth int) time.Duration {
	const day, longest = 86400e6, float64(longestInterval / time.Microsecond)
	micros := float64(x.Micros) + (float64(x.Days)+float64(daysPerMonth)*float64(x.Months))*day
	return time.Duration(max(min(micros, longest), -longest)) * time.Microsecond
}

// calendarRowOf is RowOf with Intervals. They have the same limit as durations, so that they can be added to the present time.
func calendarRowOf(style *format.Context, columns []*vector.Vector, i int) Row {
	row := RowOf(style, columns, i)
	for k, v := range columns {
		if d, ok := row[k].(time.Duration); ok && d.Abs() == longestInterval {
			row[k] = Interval{Micros: d.Microseconds()}
		} else if ok {
			row[k] = Interval(vector.Of[datetime.Interval](v)[v.Index(i)])
		}
	}
	return row
}

// postgresEpoch is 2000-01-01 in Unix seconds.
const postgresEpoch = 946684800

func valueOf(style *format.Context, v *vector.Vector, i int) any {
	switch v.Type.BaseType().OID {
	case types.OIDBool:
		return vector.Of[bool](v)[i]
	case types.OIDInt2:
		return int64(vector.Of[int16](v)[i])
	case types.OIDInt4:
		return int64(vector.Of[int32](v)[i])
	case types.OIDInt8, types.OIDOid:
		return vector.Of[int64](v)[i]
	case types.OIDFloat4:
		return float64(vector.Of[float32](v)[i])
	case types.OIDFloat8:
		return vector.Of[float64](v)[i]
	case types.OIDBytea:
		return append([]byte{}, v.Bytes(i)...)
	case types.OIDTimestamptz:
		if micros := vector.Of[int64](v)[i]; micros > -1<<63 && micros < 1<<63-1 {
			return time.Unix(postgresEpoch+micros/1e6, micros%1e6*1e3).UTC()
		}
	case types.OIDInterval:
		return Interval(vector.Of[datetime.Interval](v)[i]).Duration(30)
	}
	return string(format.AppendText(nil, style, v, i))
}

// TextOf returns the input text of a Go value and the type that it has as an argument. ok is false for null.
func TextOf(value any) (text string, t *types.Type, ok bool) {
	switch x := value.(type) {
	case nil:
		return "", types.Text, false
	case string:
		return x, types.Text, true
	case bool:
		t = types.BoolType
	case float32, float64:
		t = types.Float8
	case int, int16, int32, int64, uint32, uint64, types.OID:
		t = types.Int8
	case []byte:
		return `\x` + hex.EncodeToString(x), types.Builtin(types.OIDBytea), x != nil
	case time.Time:
		return x.UTC().Format("2006-01-02 15:04:05.999999+00"), types.Timestamptz, !x.IsZero()
	case time.Duration:
		return fmt.Sprint(x.Microseconds(), " microseconds"), types.IntervalType, true
	case Interval:
		return fmt.Sprintf("%+d months %+d days %+d microseconds", x.Months, x.Days, x.Micros), types.IntervalType, true
	default:
		t = types.Text
	}
	return fmt.Sprint(value), t, true
}

// SetValue stores a Go value in row i of a vector, converted to the vector's type.
func SetValue(style *format.Context, out *vector.Vector, i int, value any) error {
	text, _, ok := TextOf(value)
	if !ok {
		out.SetNull(i)
		return nil
	}
	return format.ParseText(style, out.Type, -1, text, out, i)
}

// Function makes a kernel of a Go function that needs its session. It is called once per row. A function with OUT parameters
// returns a Row, and the result of one that returns void is ignored.
func Function(run func(s Session, args Row) (any, error)) function.Impl {
	return rowFunction(RowOf, run)
}

// CalendarFunction is Function for one that needs the months of its intervals. It gets each as an Interval.
func CalendarFunction(run func(s Session, args Row) (any, error)) function.Impl {
	return rowFunction(calendarRowOf, run)
}

func rowFunction(convert func(*format.Context, []*vector.Vector, int) Row, run func(Session, Row) (any, error)) function.Impl {
	return function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		s, err := SessionOf(c.Env)
		if err != nil {
			return err
		}
		if err := checkRequired(c.Func, args, i); err != nil {
			return err
		}
		result, err := run(s, convert(c.Env.Format, args, i))
		if err != nil || c.Return == types.VoidType {
			return err
		}
		row, ok := result.(Row)
		if !ok {
			return SetValue(c.Env.Format, out, i, result)
		}
		fields := sliceutil.Map(c.Func.Results(), func(f types.Field) *vector.Vector { return vector.New(f.Type, 1) })
		if err := setRow(c.Env.Format, fields, 0, row); err != nil {
			return err
		}
		out.SetBytes(i, record.Append(nil, fields, 0))
		return nil
	})
}

// SetFunction is Function for one that returns a set, which has to fit in memory.
func SetFunction(run func(s Session, args Row) ([]Row, error)) function.Impl {
	return function.Impl{Set: func(c *function.Call, args []*vector.Vector) (function.Rows, error) {
		s, err := SessionOf(c.Env)
		if err != nil {
			return nil, err
		}
		if err := checkRequired(c.Func, args, 0); err != nil {
			return nil, err
		}
		list, err := run(s, RowOf(c.Env.Format, args, 0))
		return &listedRows{c.Env.Format, list}, err
	}}
}

type listedRows struct {
	style *format.Context
	rest  []Row
}

func (r *listedRows) Next(out []*vector.Vector, limit int) (int, error) {
	n := min(limit, len(r.rest))
	for i, row := range r.rest[:n] {
		if err := setRow(r.style, out, i, row); err != nil {
			return 0, err
		}
	}
	r.rest = r.rest[n:]
	return n, nil
}

func setRow(style *format.Context, out []*vector.Vector, i int, row Row) error {
	if len(row) != len(out) {
		return pgerr.Newf(pgerr.DatatypeMismatch, "function returned %d values for %d columns", len(row), len(out))
	}
	for k, value := range row {
		if err := SetValue(style, out[k], i, value); err != nil {
			return err
		}
	}
	return nil
}

// NullIf returns nil if a value equals null, and otherwise the value.
func NullIf[T comparable](value, null T) any {
	if value == null {
		return nil
	}
	return value
}
