package system

import (
	"encoding/binary"
	"sync/atomic"

	"datapunk/internal/pgerr"
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

const (
	unixEpochMicros      = -946_684_800_000_000    // 1970-01-01 as a timestamp
	gregorianEpochMicros = -13_165_977_600_000_000 // 1582-10-15, from which version 1 counts
	uuidStepNanos        = 1_000_000/4096 + 1      // the smallest step that changes the 12-bit fraction of a millisecond
)

func uuids(t function.Table) {
	v4 := function.Row(func(c *function.Call, _ []*vector.Vector, i int, out *vector.Vector) error {
		var u [16]byte
		c.Env.Random.Bytes(u[:])
		u[6], u[8] = u[6]&0x0f|0x40, u[8]&0x3f|0x80
		out.SetBytes(i, u[:])
		return nil
	})
	v7 := function.Row(new(uuidClock).generate)
	t["gen_random_uuid"], t["uuidv4()"], t["uuidv7()"], t["uuidv7(interval)"] = v4, v4, v7, v7
	t["uuid_extract_version(uuid)"] = maybe(func(_ *function.Call, args []*vector.Vector, i int) (int16, bool, error) {
		version, ok := uuidVersion(args[0].Bytes(i))
		return version, ok, nil
	})
	t["uuid_extract_timestamp(uuid)"] = maybe(uuidTimestamp)
}

// uuidVersion returns the version of a UUID of the RFC 9562 variant.
func uuidVersion(u []byte) (version int16, ok bool) { return int16(u[6] >> 4), u[8]&0xc0 == 0x80 }

func uuidTimestamp(_ *function.Call, args []*vector.Vector, i int) (int64, bool, error) {
	u := args[0].Bytes(i)
	high := binary.BigEndian.Uint64(u)
	switch version, ok := uuidVersion(u); {
	case ok && version == 1:
		ticks := (high&0xfff)<<48 | (high>>16&0xffff)<<32 | high>>32
		return int64(ticks/10) + gregorianEpochMicros, true, nil
	case ok && version == 7:
		return int64(high>>16)*1000 + unixEpochMicros, true, nil
	}
	return 0, false, nil
}

// uuidClock makes the version 7 UUIDs of a node strictly ascending, even if the clock steps back.
type uuidClock struct{ last atomic.Int64 }

// next returns a time of at least now that is later than all earlier results, in Unix nanoseconds.
func (k *uuidClock) next(now int64) int64 {
	for {
		last := k.last.Load()
		if next := max(now, last+uuidStepNanos); k.last.CompareAndSwap(last, next) {
			return next
		}
	}
}

// generate implements uuidv7, by method 3 of RFC 9562, section 6.2.
func (k *uuidClock) generate(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
	nanos := k.next((c.Env.Clock.Now() - unixEpochMicros) * 1000)
	micros := nanos / 1000
	if len(args) > 0 {
		zone := datetime.UTC
		if style := c.Env.Format.Datetime; style != nil && style.Zone != nil {
			zone = style.Zone
		}
		shifted, err := datetime.Timestamp(micros+unixEpochMicros).AddIn(loop.At[datetime.Interval](args[0], i), zone)
		if err != nil {
			return err
		}
		if micros = int64(shifted) - unixEpochMicros; micros < 0 || micros/1000 >= 1<<48 {
			return pgerr.New(pgerr.DatetimeValueOutOfRange, "timestamp out of range for UUID version 7").
				WithDetail("UUID version 7 supports timestamps from 1970-01-01 to approximately year 10889.")
		}
	}
	fraction := (micros%1000*1000 + nanos%1000) * 4096 / 1_000_000
	var u [16]byte
	binary.BigEndian.PutUint64(u[:], uint64(micros/1000)<<16|0x7000|uint64(fraction))
	c.Env.Random.Bytes(u[8:])
	u[8] = u[8]&0x3f | 0x80
	out.SetBytes(i, u[:])
	return nil
}
