package datetime

import (
	"slices"
	"strings"
	"time"

	"datapunk/internal/optimization"
	"datapunk/internal/threshold"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// Time buckets of many rows are computed by arithmetic. The calendar and the time zone are consulted once per day, in whichever order
// the rows come. The general kernels handle the other rows, and raise all errors.

const (
	second = 1_000_000
	hour   = 3600 * second
	day    = 24 * hour
	// unixEpoch is the time from 1970 to 2000.
	unixEpoch = 946_684_800 * second
	// Timestamps up to maxDays before or after 2000 are handled here. Adding bias makes them positive, in any zone.
	maxDays = 80_000
	bias    = 2 * maxDays * day
)

func ordinary(t int64) bool { return uint64(t+maxDays*day) < 2*maxDays*day }

// dayCache is a direct-mapped cache by biased day number. It grows when days collide.
type dayCache []dayEntry

type dayEntry struct {
	day   uint32
	ok    bool
	value int64
}

const firstCachedDays, maxCachedDays = 256, 16384

// claim returns the entry for a day that is not cached.
func (c *dayCache) claim(number uint32) *dayEntry {
	if old := *c; len(old) < maxCachedDays && old.at(number).day != 0 {
		*c = make(dayCache, 4*len(old))
		for _, e := range old {
			if e.day != 0 {
				*c.at(e.day) = e
			}
		}
	}
	return c.at(number)
}

func (c dayCache) at(number uint32) *dayEntry { return &c[number&uint32(len(c)-1)] }

// buckets is the state of a call.
type buckets struct {
	named            datetime.LastZone
	zone             *datetime.Zone
	unit             string
	offsets, results dayCache // by UTC day, by local day
	local            []uint64 // biased local times, by row
	rows, others     []int32
}

func bucketsOf(c *function.Call) *buckets {
	b, ok := c.State.(*buckets)
	if !ok {
		b = new(buckets)
		c.State = b
	}
	return b
}

// dayOffset returns a zone's offset on the UTC day of t, and whether it holds all day.
func dayOffset(z *datetime.Zone, t int64) (int64, bool) {
	first := time.UnixMicro(t - (t+bias)%day + unixEpoch).In(z.Location())
	last := first.Add(24*time.Hour - time.Second)
	_, change := first.ZoneBounds()
	east, _, _ := z.At(first.Unix())
	later, _, _ := z.At(last.Unix())
	return int64(east) * second, east == later && (change.IsZero() || change.After(last))
}

// localize computes local times. It divides sel into rows, which have one, and others.
func (b *buckets) localize(z *datetime.Zone, unit string, times []int64, sel []int32) {
	if b.zone != z || b.unit != unit {
		b.zone, b.unit, b.offsets, b.results = z, strings.Clone(unit), make(dayCache, firstCachedDays), make(dayCache, firstCachedDays)
	}
	if len(b.local) < len(times) {
		b.local, b.rows = make([]uint64, len(times)), make([]int32, len(times))
	}
	b.others = b.others[:0]
	local, rows, n := b.local, b.rows[:len(sel)], 0
	if z == datetime.UTC && !slices.ContainsFunc(sel, func(i int32) bool {
		local[i] = uint64(times[i] + bias)
		return !ordinary(times[i])
	}) {
		b.rows = rows[:copy(rows, sel)]
		return
	}
	for _, i := range sel {
		t := times[i]
		number := uint32(uint64(t+bias) / day)
		e := b.offsets.at(number)
		if e.day != number {
			e = b.offsets.claim(number)
			if e.day, e.ok = number, ordinary(t); e.ok {
				e.value, e.ok = dayOffset(z, t)
			}
		}
		if !e.ok {
			b.others = append(b.others, i)
			continue
		}
		local[i], rows[n] = uint64(t+bias+e.value), i
		n++
	}
	b.rows = rows[:n]
}

// daily computes a function that depends only on the local date. It reports whether that succeeded.
func daily[R int64 | float64](b *buckets, times []int64, out []R, f func(timestamp) (int64, error)) bool {
	local := b.local
	for _, i := range b.rows {
		number := uint32(local[i] / day)
		e := b.results.at(number)
		if e.day != number {
			value, err := f(timestamp(times[i]))
			if err != nil {
				return false
			}
			e = b.results.claim(number)
			e.day, e.value = number, value
		}
		out[i] = R(e.value)
	}
	return true
}

// zoneSource finds the zone of a call, or nil.
type zoneSource func(c *function.Call, args []*vector.Vector) *datetime.Zone

func noZone(*function.Call, []*vector.Vector) *datetime.Zone          { return datetime.UTC }
func sessionZone(c *function.Call, _ []*vector.Vector) *datetime.Zone { return c.Env.Zone() }

func namedZone(arg int) zoneSource {
	return func(c *function.Call, args []*vector.Vector) *datetime.Zone {
		return argument(c).Constant(args[arg].String(0))
	}
}

// bucketKernel computes b.rows, or returns false.
type bucketKernel func(b *buckets, times []int64, out *vector.Vector) bool

// batchable reports whether many rows differ only in one argument.
func batchable(c *function.Call, args []*vector.Vector, varying int, sel []int32) bool {
	for k, v := range args {
		if v.Const == (k == varying) {
			return false
		}
	}
	return len(sel) >= threshold.MinCachedBucketRows && c.Env.Uses(optimization.BatchKernels)
}

// bucketed puts a fast kernel before a function of a timestamp, or of a text and a timestamp.
func bucketed(impl function.Impl, source zoneSource, fast bucketKernel) function.Impl {
	general := impl.Eval
	impl.Eval = func(c *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		arg := min(1, len(args)-1)
		if !batchable(c, args, arg, sel) {
			return general(c, args, sel, out)
		}
		b, times, unit := bucketsOf(c), vector.Of[int64](args[arg]), ""
		if arg > 0 {
			unit = strings.ToLower(args[0].String(0))
		}
		if unit == "epoch" && c.Return.Phys != types.Int64 && epochs(times, sel, out) {
			return nil
		}
		if z := source(c, args); z != nil {
			if b.localize(z, unit, times, sel); fast(b, times, out) {
				sel = b.others
			}
		}
		return general(c, args, sel, out)
	}
	return impl
}

func timeBuckets(t function.Table) {
	for name, source := range map[string]zoneSource{"timestamp": noZone, "timestamptz": sessionZone} {
		t[name+"_trunc"] = bucketed(t[name+"_trunc"], source, truncate)
		t[name+"_part"] = bucketed(t[name+"_part"], source, extractField)
		t["extract_"+name] = bucketed(t["extract_"+name], source, extractField)
		t[name+"_pl_interval"] = shifted(t[name+"_pl_interval"], source, 1)
		t[name+"_mi_interval"] = shifted(t[name+"_mi_interval"], source, -1)
		t[name+"_bin"] = binned(t[name+"_bin"])
	}
	t["extract_time"], t["time_part"] = timeFields(t["extract_time"]), timeFields(t["time_part"])
	t["extract_interval"], t["interval_part"] = intervalFields(t["extract_interval"]), intervalFields(t["interval_part"])
	t["timestamptz_trunc_zone"] = bucketed(t["timestamptz_trunc_zone"], namedZone(2), truncate)
	t["timestamptz_zone"] = bucketed(t["timestamptz_zone"], namedZone(0), localTimes)
	t["timestamptz_timestamp"] = bucketed(t["timestamptz_timestamp"], sessionZone, localTimes)
	t["timestamp_date"] = function.Impl{Eval: dates}
	t["timestamptz_date"] = bucketed(t["timestamptz_date"], sessionZone, localDates)
}

// dates is the cast from timestamp to date.
func dates(_ *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
	times, mask, r := vector.Of[int64](args[0]), args[0].Mask(), vector.Of[int32](out)
	for _, i := range sel {
		if t := times[int(i)&mask]; ordinary(t) {
			r[i] = int32(uint64(t+bias)/day - bias/day)
		} else {
			r[i] = int32(timestamp(t).Date())
		}
	}
	return nil
}

func localTimes(b *buckets, _ []int64, out *vector.Vector) bool {
	r := vector.Of[int64](out)
	for _, i := range b.rows {
		r[i] = int64(b.local[i] - bias)
	}
	return true
}

func localDates(b *buckets, _ []int64, out *vector.Vector) bool {
	r := vector.Of[int32](out)
	for _, i := range b.rows {
		r[i] = int32(b.local[i]/day - bias/day)
	}
	return true
}

func truncate(b *buckets, times []int64, out *vector.Vector) bool {
	r := vector.Of[int64](out)
	switch b.unit {
	case "second":
		b.roundDown(times, r, second)
	case "minute":
		b.roundDown(times, r, uint64(minute))
	case "hour":
		b.roundDown(times, r, hour)
	case "day", "week", "month", "quarter", "year":
		return daily(b, times, r, func(t timestamp) (int64, error) {
			start, err := datetime.DateTruncTZ(b.unit, t, b.zone)
			return int64(start), err
		})
	default:
		return false
	}
	return true
}

// roundDown is inlined, which makes its divisor a constant.
func (b *buckets) roundDown(times, out []int64, length uint64) {
	for _, i := range b.rows {
		out[i] = times[i] - int64(b.local[i]%length)
	}
}

func extractField(b *buckets, times []int64, out *vector.Vector) bool {
	switch b.unit {
	case "second":
		return putSeconds(b.rows, out, func(i int32) int64 { return int64(b.local[i] % uint64(minute)) })
	case "minute", "hour", "day", "dow", "isodow", "doy", "week", "month", "quarter", "year", "isoyear":
		if out.Phys() == types.Float64 {
			return integerField(b, times, vector.Of[float64](out))
		}
		r := out.Scale(0)
		return r != nil && integerField(b, times, r)
	}
	return false
}

func integerField[R int64 | float64](b *buckets, times []int64, out []R) bool {
	switch b.unit {
	case "minute":
		for _, i := range b.rows {
			out[i] = R(b.local[i] / uint64(minute) % 60)
		}
	case "hour":
		for _, i := range b.rows {
			out[i] = R(b.local[i] / hour % 24)
		}
	default:
		return daily(b, times, out, func(t timestamp) (int64, error) {
			part, err := datetime.ExtractTimestampTZ(b.unit, t, b.zone)
			value, _, _ := part.Scaled()
			return value, err
		})
	}
	return true
}

// epochs extracts the epoch, and reports whether it could for all rows.
func epochs(times []int64, sel []int32, out *vector.Vector) bool {
	return !slices.ContainsFunc(sel, func(i int32) bool { return !ordinary(times[i]) }) &&
		putMicros(sel, out, func(i int32) int64 { return times[i] + unixEpoch })
}

// binned makes date_bin check a constant stride and origin once per batch.
func binned(impl function.Impl) function.Impl {
	general := impl.Eval
	impl.Eval = func(c *function.Call, args []*vector.Vector, sel []int32, out *vector.Vector) error {
		if !batchable(c, args, 1, sel) {
			return general(c, args, sel, out)
		}
		stride, origin := vector.Of[interval](args[0])[0], vector.Of[timestamp](args[2])[0]
		first, err := datetime.DateBin(stride, -bias, origin) // a bin before all ordinary times
		length := int64(stride.Days)*day + stride.Micros
		if err == nil && ordinary(length) {
			times, r := vector.Of[int64](args[1]), vector.Of[int64](out)
			for ; len(sel) > 0 && ordinary(times[sel[0]]); sel = sel[1:] {
				t := times[sel[0]]
				r[sel[0]] = t - int64(uint64(t-int64(first))%uint64(length))
			}
		}
		return general(c, args, sel, out)
	}
	return impl
}
