package parquet

import (
	"encoding/binary"
	"errors"
	"math"
	"math/big"

	"datapunk/types/datetime"
	"datapunk/types/format"
	"datapunk/types/numeric"
	"datapunk/types/vector"

	"github.com/apache/arrow-go/v18/arrow/float16"
	"github.com/apache/arrow-go/v18/parquet/schema"
)

// Parquet counts from 1970, PostgreSQL from 2000.
const (
	epochDays   = 10957
	dayMicros   = 86400e6
	epochMicros = epochDays * dayMicros
)

// unit is what a time is counted in: multiples of µs, or a part of one.
type unit struct{ times, part int64 }

func unitOf(u schema.TimeUnitType) unit {
	switch u {
	case schema.TimeUnitMillis:
		return unit{times: 1000, part: 1}
	case schema.TimeUnitNanos:
		return unit{times: 1, part: 1000}
	}
	return unit{times: 1, part: 1}
}

var errTime = errors.New("a time is out of range")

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

func date(out *vector.Vector, i int, x int64) error {
	vector.Of[int32](out)[i] = int32(x - epochDays)
	return nil
}

func dates(out *vector.Vector, rows []int32, x []int64) bool {
	to := vector.Of[int32](out)
	for k, i := range rows {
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

func moment(u unit) func(*vector.Vector, int, int64) error {
	return func(out *vector.Vector, i int, x int64) error {
		at, err := u.micros(x)
		if err == nil && at < math.MinInt64+epochMicros {
			err = errTime
		}
		vector.Of[int64](out)[i] = at - epochMicros
		return err
	}
}

// moments declines those that are far enough away to overflow. It is nil for a unit that has to be divided.
func moments(u unit) func(*vector.Vector, []int32, []int64) bool {
	if u.part > 1 {
		return nil
	}
	most := (math.MaxInt64 - epochMicros) / u.times
	return func(out *vector.Vector, rows []int32, x []int64) bool {
		to := vector.Of[int64](out)
		for k, i := range rows {
			if x[k] > most || x[k] < -most {
				return false
			}
			to[i] = x[k]*u.times - epochMicros
		}
		return true
	}
}

func decimals(scale int) func(*vector.Vector, []int32, []int64) bool {
	return func(out *vector.Vector, rows []int32, x []int64) bool {
		to := out.Scale(scale)
		if to == nil {
			return false
		}
		for k, i := range rows {
			to[i] = x[k]
		}
		return true
	}
}

// oldMoment reads a day and the nanoseconds in it, as Hive and Impala wrote them.
func oldMoment(out *vector.Vector, i int, b []byte) error {
	const julian = 2451545 // 2000-01-01
	nanos, day := binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint32(b[8:])
	if nanos > dayMicros*1000 || day > 1<<27 {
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
func decimal(scale int) func(*vector.Vector, int, []byte) error {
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
			out.SetScaled(i, x, scale)
			return nil
		}
		z := new(big.Int).SetBytes(b)
		if sign != 0 {
			z.Sub(z, new(big.Int).Lsh(big.NewInt(1), uint(8*len(b))))
		}
		d, err := numeric.FromBig(z, scale)
		vector.Of[numeric.Decimal](out)[i] = d
		return err
	}
}
