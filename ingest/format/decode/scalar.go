package decode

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

	"github.com/x448/float16"
)

// The formats count from 1970, PostgreSQL from 2000.
const (
	EpochDays   = 10957
	DayMicros   = 86400e6
	EpochMicros = EpochDays * DayMicros
)

// Unit is what a time is counted in: multiples of µs, or a part of one.
type Unit struct{ times, part int64 }

// The units.
var Seconds, Millis, Micros, Nanos = Unit{1e6, 1}, Unit{1000, 1}, Unit{1, 1}, Unit{1, 1000}

// The range of PostgreSQL's dates and timestamps, counted from 1970. Its last timestamp is beyond theirs.
const (
	julianEpoch     = 2440588 // 1970-01-01
	minDay, maxDay  = -julianEpoch, 2147483493 - julianEpoch
	minMicros       = minDay * DayMicros
	maxTimestampDay = 109203527 - julianEpoch
)

var (
	errTime      = errors.New("a date or time is out of range")
	errPrecision = errors.New("a decimal has more digits than its type allows")
)

// micros is a count of units in µs, earlier ones where it lies between two.
func (u Unit) micros(x int64) (int64, error) {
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

// Date converts a day. The extreme values are the infinities, as DuckDB writes them.
func Date(out *vector.Vector, i int, x int64) error {
	switch to := &vector.Of[datetime.Date](out)[i]; {
	case x == math.MaxInt32:
		*to = datetime.DateInfinity
	case x <= -math.MaxInt32:
		*to = datetime.DateNegInfinity
	case x < minDay || x > maxDay:
		return errTime
	default:
		*to = datetime.Date(x - EpochDays)
	}
	return nil
}

// Dates is Date for many rows. It reports false if one is infinite or out of range.
func Dates(out *vector.Vector, rows []int32, x []int64) bool {
	to := vector.Of[int32](out)
	for k, i := range rows {
		if x[k] < minDay || x[k] > maxDay {
			return false
		}
		to[i] = int32(x[k] - EpochDays)
	}
	return true
}

// Time converts a time of day.
func Time(u Unit) func(*vector.Vector, int, int64) error {
	return func(out *vector.Vector, i int, x int64) error {
		at, err := u.micros(x)
		if err == nil && (at < 0 || at > DayMicros) {
			err = errTime
		}
		vector.Of[int64](out)[i] = at
		return err
	}
}

// Timestamp converts a timestamp. The extreme values are the infinities, except in nanoseconds, where they are ordinary dates.
func Timestamp(u Unit) func(*vector.Vector, int, int64) error {
	return func(out *vector.Vector, i int, x int64) error {
		to := &vector.Of[datetime.Timestamp](out)[i]
		switch at, err := u.micros(x); {
		case x == math.MaxInt64 && u != Nanos:
			*to = datetime.TimestampInfinity
		case x <= -math.MaxInt64 && u != Nanos:
			*to = datetime.TimestampNegInfinity
		case err != nil || at < minMicros:
			return errTime
		default:
			*to = datetime.Timestamp(at - EpochMicros)
		}
		return nil
	}
}

// Timestamps declines those that are far enough away to overflow. It is nil for a unit that has to be divided.
func Timestamps(u Unit) func(*vector.Vector, []int32, []int64) bool {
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
			to[i] = x[k]*u.times - EpochMicros
		}
		return true
	}
}

// DigitRange returns the range of the int64 values that have up to so many digits.
func DigitRange(precision int) (least, most int64) {
	if precision > 18 {
		return math.MinInt64, math.MaxInt64
	}
	most = int64(math.Pow10(precision)) - 1
	return -most, most
}

// ShortDecimal converts an unscaled integer.
func ShortDecimal(precision, scale int) func(*vector.Vector, int, int64) error {
	least, most := DigitRange(precision)
	return func(out *vector.Vector, i int, x int64) error {
		if x < least || x > most {
			return errPrecision
		}
		out.SetScaled(i, x, scale)
		return nil
	}
}

// Decimals is ShortDecimal for many rows. It may decline.
func Decimals(precision, scale int) func(*vector.Vector, []int32, []int64) bool {
	least, most := DigitRange(precision)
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

// Int96 reads a day and the nanoseconds in it, as Hive and Impala wrote them.
func Int96(out *vector.Vector, i int, b []byte) error {
	const julian = 2451545 // 2000-01-01
	nanos, day := binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint32(b[8:])
	if nanos > DayMicros*1000 || day >= maxTimestampDay+julianEpoch {
		return errTime
	}
	vector.Of[int64](out)[i] = (int64(day)-julian)*DayMicros + int64(nanos/1000)
	return nil
}

// Raw copies bytes.
func Raw(out *vector.Vector, i int, b []byte) error {
	out.SetBytes(i, b)
	return nil
}

// Text copies and validates a string.
func Text(out *vector.Vector, i int, b []byte) error {
	out.SetBytes(i, b)
	return format.CheckText(out.String(i))
}

// Parsed converts the text form of a type.
func Parsed(t *types.Type) func(*vector.Vector, int, []byte) error {
	return func(out *vector.Vector, i int, b []byte) error {
		if err := format.CheckText(b); err != nil {
			return err
		}
		return format.ParseText(nil, t, -1, string(b), out, i)
	}
}

// Interval reads months, days and milliseconds.
func Interval(out *vector.Vector, i int, b []byte) error {
	vector.Of[datetime.Interval](out)[i] = datetime.Interval{Months: int32(binary.LittleEndian.Uint32(b)), Days: int32(binary.LittleEndian.Uint32(b[4:])),
		Micros: int64(binary.LittleEndian.Uint32(b[8:])) * 1000}
	return nil
}

// Half converts a little-endian 16-bit float.
func Half(out *vector.Vector, i int, b []byte) error {
	vector.Of[float32](out)[i] = float16.Frombits(binary.LittleEndian.Uint16(b)).Float32()
	return nil
}

// Decimal reads a number in two's complement, the highest byte first.
func Decimal(precision, scale int) func(*vector.Vector, int, []byte) error {
	short, limit := ShortDecimal(precision, scale), new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(precision)), nil)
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

// Float converts a little-endian float of 4 or 8 bytes.
func Float(out *vector.Vector, i int, b []byte) error {
	if len(b) == 4 {
		vector.Of[uint32](out)[i] = binary.LittleEndian.Uint32(b)
	} else {
		vector.Of[uint64](out)[i] = binary.LittleEndian.Uint64(b)
	}
	return nil
}

// Integer stores a smallint, integer or bigint.
func Integer(out *vector.Vector, i int, x int64) error {
	switch {
	case out.Type == types.Int8:
		vector.Of[int64](out)[i] = x
	case out.Type == types.Int4 && x == int64(int32(x)):
		vector.Of[int32](out)[i] = int32(x)
	case x == int64(int16(x)):
		vector.Of[int16](out)[i] = int16(x)
	default:
		return errors.New("an integer is out of range")
	}
	return nil
}

// Duration converts a count of units to an interval.
func Duration(u Unit) func(*vector.Vector, int, int64) error {
	return func(out *vector.Vector, i int, x int64) error {
		micros, err := u.micros(x)
		vector.Of[datetime.Interval](out)[i] = datetime.Interval{Micros: micros}
		return err
	}
}
