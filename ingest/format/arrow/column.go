package arrow

import (
	"math"

	"datapunk/ingest/format"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/datetime"
	pgformat "datapunk/types/format"
	"datapunk/types/numeric"
	"datapunk/types/vector"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/bitutil"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/apache/arrow-go/v18/arrow/memory"
)

// column is how the values of a type become Arrow's.
type column struct {
	name string
	kind arrow.DataType
	// buffers gives those behind the one of the nulls, for the first n rows. It may write to v.
	buffers func(v *vector.Vector, n int, values *pgformat.Context) ([][]byte, error)
}

// Arrow counts from 1970, PostgreSQL from 2000.
const (
	epochDays   = 10957
	epochMicros = epochDays * 86400 * 1_000_000
)

func columnOf(c format.Column) column {
	with := func(kind arrow.DataType, buffers func(*vector.Vector, int, *pgformat.Context) ([][]byte, error)) column {
		return column{c.Name, kind, buffers}
	}
	switch t := c.Type.Root(); t {
	case types.BoolType:
		return with(arrow.FixedWidthTypes.Boolean, booleans)
	case types.Int2:
		return with(arrow.PrimitiveTypes.Int16, plain[int16])
	case types.Int4:
		return with(arrow.PrimitiveTypes.Int32, plain[int32])
	case types.Int8:
		return with(arrow.PrimitiveTypes.Int64, plain[int64])
	case types.Float4:
		return with(arrow.PrimitiveTypes.Float32, plain[float32])
	case types.Float8:
		return with(arrow.PrimitiveTypes.Float64, plain[float64])
	case types.Time:
		return with(arrow.FixedWidthTypes.Time64us, times)
	case types.Date:
		return with(arrow.FixedWidthTypes.Date32, shifted[int32](epochDays, math.MinInt32, math.MaxInt32))
	case types.Timestamp, types.Timestamptz:
		kind := &arrow.TimestampType{Unit: arrow.Microsecond}
		if t == types.Timestamptz {
			kind.TimeZone = "UTC"
		}
		return with(kind, shifted[int64](epochMicros, math.MinInt64, math.MaxInt64))
	case types.IntervalType:
		return with(arrow.FixedWidthTypes.MonthDayNanoInterval, intervals)
	case types.Bytea:
		return with(arrow.BinaryTypes.Binary, varying(asItIs))
	case types.Text, types.Varchar, types.BPChar:
		return with(arrow.BinaryTypes.String, varying(asItIs))
	case types.NumericType:
		if precision, scale, ok := numeric.SplitTypmod(c.Mod); ok && precision <= 38 && scale >= 0 && scale <= precision {
			return with(&arrow.Decimal128Type{Precision: int32(precision), Scale: int32(scale)}, decimals(precision, scale))
		}
	}
	return with(arrow.BinaryTypes.String, varying(pgformat.Text))
}

// array makes one of the first n rows of v.
func (c *column) array(v *vector.Vector, n int, values *pgformat.Context) (arrow.Array, error) {
	list, err := c.buffers(v, n, values)
	if e, ok := err.(*pgerr.Error); ok {
		return nil, e.WithWhere("column %s", c.name)
	} else if err != nil {
		return nil, err
	}
	buffers := []*memory.Buffer{nil}
	nulls := v.Nulls.Count()
	if nulls > 0 {
		valid := make([]uint64, (n+63)/64)
		copy(valid, v.Nulls)
		for i := range valid {
			valid[i] = ^valid[i]
		}
		buffers[0] = memory.NewBufferBytes(arrow.GetBytes(valid))
	}
	for _, b := range list {
		buffers = append(buffers, memory.NewBufferBytes(b))
	}
	return array.MakeFromData(array.NewData(c.kind, n, buffers, nil, nulls, 0)), nil
}

// plain gives numbers as they lie. What stands under a null is cleared: it may be of other rows.
func plain[T int16 | int32 | int64 | float32 | float64](v *vector.Vector, n int, _ *pgformat.Context) ([][]byte, error) {
	numbers := vector.Of[T](v)[:n]
	for i := range min(n, 64*len(v.Nulls)) {
		if v.Null(i) {
			numbers[i] = 0
		}
	}
	return [][]byte{arrow.GetBytes(numbers)}, nil
}

func booleans(v *vector.Vector, n int, _ *pgformat.Context) ([][]byte, error) {
	bits := make([]byte, (n+7)/8)
	for i, yes := range vector.Of[bool](v)[:n] {
		bitutil.SetBitTo(bits, i, yes && !v.Null(i))
	}
	return [][]byte{bits}, nil
}

func outOfRange() error {
	return pgerr.New(pgerr.DatetimeValueOutOfRange, "Arrow has no dates, times and intervals that are infinite or as far away").WithHint("Write the column as text.")
}

// shifted moves dates or timestamps, whose least and greatest numbers are the infinite ones, to Arrow's epoch.
func shifted[T int32 | int64](by, least, greatest T) func(*vector.Vector, int, *pgformat.Context) ([][]byte, error) {
	return func(v *vector.Vector, n int, _ *pgformat.Context) ([][]byte, error) {
		numbers := vector.Of[T](v)[:n]
		for i, x := range numbers {
			if (x == least || x >= greatest-by) && !v.Null(i) {
				return nil, outOfRange()
			}
			numbers[i] = x + by
		}
		return plain[T](v, n, nil)
	}
}

// times refuses 24:00:00, which is invalid in Arrow: readers take it for midnight or fail.
func times(v *vector.Vector, n int, _ *pgformat.Context) ([][]byte, error) {
	for i, x := range vector.Of[int64](v)[:n] {
		if x >= 86400*1_000_000 && !v.Null(i) {
			return nil, pgerr.New(pgerr.DatetimeValueOutOfRange, "time 24:00:00 is out of range for Arrow").
				WithHint("Write the column as text, or as interval.")
		}
	}
	return plain[int64](v, n, nil)
}

func intervals(v *vector.Vector, n int, _ *pgformat.Context) ([][]byte, error) {
	out := make([]arrow.MonthDayNanoInterval, n)
	for i, x := range vector.Of[datetime.Interval](v)[:n] {
		if v.Null(i) {
			continue
		}
		if x.Micros > math.MaxInt64/1000 || x.Micros < math.MinInt64/1000 {
			return nil, outOfRange()
		}
		out[i] = arrow.MonthDayNanoInterval{Months: x.Months, Days: x.Days, Nanoseconds: 1000 * x.Micros}
	}
	return [][]byte{arrow.GetBytes(out)}, nil
}

func decimals(precision, scale int) func(*vector.Vector, int, *pgformat.Context) ([][]byte, error) {
	return func(v *vector.Vector, n int, _ *pgformat.Context) ([][]byte, error) {
		out := make([]decimal128.Num, n)
		digits, had, whole := v.Scaled()
		for i := range out {
			switch {
			case v.Null(i):
			case whole && had == scale:
				out[i] = decimal128.FromI64(digits[i])
			case !v.Number(i).IsFinite():
				return nil, pgerr.New(pgerr.NumericValueOutOfRange, "Arrow has no decimals that are NaN or infinite").WithHint("Write the column as text, or as double precision.")
			default:
				d, err := v.Number(i).ApplyTypmod(precision, scale)
				if err != nil {
					return nil, err
				}
				out[i] = decimal128.FromBigInt(d.Coefficient())
			}
		}
		return [][]byte{arrow.GetBytes(out)}, nil
	}
}

func asItIs(dst []byte, _ *pgformat.Context, v *vector.Vector, i int) ([]byte, error) {
	return append(dst, v.Bytes(i)...), nil
}

// varying gives where each value ends, and the bytes that add appends for all.
func varying(add func([]byte, *pgformat.Context, *vector.Vector, int) ([]byte, error)) func(*vector.Vector, int, *pgformat.Context) ([][]byte, error) {
	return func(v *vector.Vector, n int, values *pgformat.Context) (_ [][]byte, err error) {
		ends, all := make([]int32, n+1), make([]byte, 0, v.HeapBytes())
		for i := range n {
			if !v.Null(i) {
				if all, err = add(all, values, v, i); err != nil {
					return nil, err
				}
			}
			if len(all) > math.MaxInt32 {
				return nil, pgerr.New(pgerr.ProgramLimitExceeded, "values are too long for a batch of Arrow")
			}
			ends[i+1] = int32(len(all))
		}
		return [][]byte{arrow.GetBytes(ends), all}, nil
	}
}
