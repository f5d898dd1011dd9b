package parquet

import (
	"encoding/binary"
	"errors"
	"math"
	"math/big"

	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/format"
	"datapunk/types/numeric"
	"datapunk/types/vector"

	"github.com/apache/arrow-go/v18/arrow/float16"
)

// Parquet counts from 1970, PostgreSQL from 2000.
const (
	epochDays   = 10957
	dayMicros   = 86400e6
	epochMicros = epochDays * dayMicros
)

// unit is what a time is counted in: multiples of µs, or a part of one.
type unit struct{ times, part int64 }

var millis, micros, nanos = unit{1000, 1}, unit{1, 1}, unit{1, 1000}

// The range of PostgreSQL's dates and timestamps, counted from 1970. Its last timestamp is beyond Parquet's.
const (
	julianEpoch     = 2440588 // 1970-01-01
	minDay, maxDay  = -julianEpoch, 2147483493 - julianEpoch
	minMicros       = minDay * dayMicros
	maxTimestampDay = 109203527 - julianEpoch
)

var (
	errTime      = errors.New("a date or time is out of range")
	errPrecision = errors.New("a decimal has more digits than its type allows")
)

// micros is a count of units in µs, earlier ones where it lies between two.
func (u unit) micros(x int64) (int64, error) {
	if u.times > 1 && (x > math.MaxInt64/u.times || x < math.MinInt64/u.times) {
		return 0, errTime
	}
	x *= u.times
	if u.part > 1 {
		rest := x % u.part
		if x /= u.part; rest < 0 {
			x--
		}
	}
	return x, nil
}

// date converts a day. The extreme values are the infinities, as DuckDB writes them.
func date(out *vector.Vector, i int, x int64) error {
	switch to := &vector.Of[datetime.Date](out)[i]; {
	case x == math.MaxInt32:
		*to = datetime.DateInfinity
	case x <= -math.MaxInt32:
		*to = datetime.DateNegInfinity
	case x < minDay || x > maxDay:
		return errTime
	default:
		*to = datetime.Date(x - epochDays)
	}
	return nil
}

func dates(out *vector.Vector, rows []int32, x []int64) bool {
	to := vector.Of[int32](out)
	for k, i := range rows {
		if x[k] < minDay || x[k] > maxDay {
			return false
		}
		to[i] = int32(x[k] - epochDays)
	}
	return true
}

func clock(u unit) func(*vector.Vector, int, int64) error {
	return func(out *vector.Vector, i int, x int64) error {
		at, err := u.micros(x)
		if err == nil && (at < 0 || at > dayMicros) {
			err = errTime
		}
		vector.Of[int64](out)[i] = at
		return err
	}
}

// moment converts a timestamp. The extreme values are the infinities, except in nanoseconds, where they are ordinary dates.
func moment(u unit) func(*vector.Vector, int, int64) error {
	return func(out *vector.Vector, i int, x int64) error {
		to := &vector.Of[datetime.Timestamp](out)[i]
		switch at, err := u.micros(x); {
		case x == math.MaxInt64 && u != nanos:
			*to = datetime.TimestampInfinity
		case x <= -math.MaxInt64 && u != nanos:
			*to = datetime.TimestampNegInfinity
		case err != nil || at < minMicros:
			return errTime
		default:
			*to = datetime.Timestamp(at - epochMicros)
		}
		return nil
	}
}

// moments declines those that are far enough away to overflow. It is nil for a unit that has to be divided.
func moments(u unit) func(*vector.Vector, []int32, []int64) bool {
	if u.part > 1 {
		return nil
	}
	least, most := minMicros/u.times, (math.MaxInt64-1)/u.times
	return func(out *vector.Vector, rows []int32, x []int64) bool {
		to := vector.Of[int64](out)
		for k, i := range rows {
			if x[k] > most || x[k] < least {
				return false
			}
			to[i] = x[k]*u.times - epochMicros
		}
		return true
	}
}

// digitRange returns the range of the int64 values that have up to so many digits.
func digitRange(precision int) (least, most int64) {
	if precision > 18 {
		return math.MinInt64, math.MaxInt64
	}
	most = int64(math.Pow10(precision)) - 1
	return -most, most
}

func shortDecimal(precision, scale int) func(*vector.Vector, int, int64) error {
	least, most := digitRange(precision)
	return func(out *vector.Vector, i int, x int64) error {
		if x < least || x > most {
			return errPrecision
		}
		out.SetScaled(i, x, scale)
		return nil
	}
}

func decimals(precision, scale int) func(*vector.Vector, []int32, []int64) bool {
	least, most := digitRange(precision)
	return func(out *vector.Vector, rows []int32, x []int64) bool {
		to := out.Scale(scale)
		if to == nil {
			return false
		}
		for k, i := range rows {
			if x[k] < least || x[k] > most {
				return false
			}
			to[i] = x[k]
		}
		return true
	}
}

// oldMoment reads a day and the nanoseconds in it, as Hive and Impala wrote them.
func oldMoment(out *vector.Vector, i int, b []byte) error {
	const julian = 2451545 // 2000-01-01
	nanos, day := binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint32(b[8:])
	if nanos > dayMicros*1000 || day >= maxTimestampDay+julianEpoch {
		return errTime
	}
	vector.Of[int64](out)[i] = (int64(day)-julian)*dayMicros + int64(nanos/1000)
	return nil
}

func raw(out *vector.Vector, i int, b []byte) error {
	out.SetBytes(i, b)
	return nil
}

func text(out *vector.Vector, i int, b []byte) error {
	out.SetBytes(i, b)
	return format.CheckText(out.String(i))
}

// parsed converts the text form of a type.
func parsed(t *types.Type) func(*vector.Vector, int, []byte) error {
	return func(out *vector.Vector, i int, b []byte) error {
		if err := format.CheckText(b); err != nil {
			return err
		}
		return format.ParseText(nil, t, -1, string(b), out, i)
	}
}

// interval reads months, days and milliseconds.
func interval(out *vector.Vector, i int, b []byte) error {
	vector.Of[datetime.Interval](out)[i] = datetime.Interval{Months: int32(binary.LittleEndian.Uint32(b)), Days: int32(binary.LittleEndian.Uint32(b[4:])),
		Micros: int64(binary.LittleEndian.Uint32(b[8:])) * 1000}
	return nil
}

func half(out *vector.Vector, i int, b []byte) error {
	vector.Of[float32](out)[i] = float16.FromLEBytes(b).Float32()
	return nil
}

// decimal reads a number in two's complement, the highest byte first.
func decimal(precision, scale int) func(*vector.Vector, int, []byte) error {
	short, limit := shortDecimal(precision, scale), new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(precision)), nil)
	return func(out *vector.Vector, i int, b []byte) error {
		if len(b) == 0 {
			return errors.New("a number without digits")
		}
		sign := byte(int8(b[0]) >> 7)
		for len(b) > 8 && b[0] == sign && (b[1]^sign) < 0x80 {
			b = b[1:]
		}
		if len(b) <= 8 {
			x := int64(int8(sign))
			for _, c := range b {
				x = x<<8 | int64(c)
			}
			return short(out, i, x)
		}
		if len(b) > precision {
			return errPrecision
		}
		z := new(big.Int).SetBytes(b)
		if sign != 0 {
			z.Sub(z, new(big.Int).Lsh(big.NewInt(1), uint(8*len(b))))
		}
		if z.CmpAbs(limit) >= 0 {
			return errPrecision
		}
		d, err := numeric.FromBig(z, scale)
		vector.Of[numeric.Decimal](out)[i] = d
		return err
	}
}
