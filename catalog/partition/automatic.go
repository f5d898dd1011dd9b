package partition

import (
	"encoding/binary"
	"math"
	"slices"
	"strconv"
	"strings"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// The storage parameters of partitioning.
const (
	AutoParameter   = "datapunk.auto_partition" // the width of the partitions that are created on demand
	GlobalParameter = "datapunk.global_unique"  // unique keys may lack the partition key
	ByParameter     = "datapunk.partition_by"   // partitions an empty table by a column; never stored
	// Each new automatic partition is divided by the hash of a column.
	HashColumnParameter = "datapunk.hash_column"
	HashCountParameter  = "datapunk.hash_partitions"
	// New automatic partitions are in this schema and begin with this name, instead of those of the table.
	SchemaParameter = "datapunk.partition_schema"
	PrefixParameter = "datapunk.partition_prefix"
)

// MaxHashCount is the greatest value of HashCountParameter.
const MaxHashCount = 1024

// The storage parameters that only the extension timescaledb reads.
const (
	IntegerNowParameter   = "datapunk.integer_now"  // the function that returns the present value of an integer key
	CompressibleParameter = "datapunk.compressible" // whether chunks may be compressed
	CreatedParameter      = "datapunk.created"      // of a chunk: when it was created, in microseconds since 1970
)

// Parameter returns the value of a storage parameter, or "".
func Parameter(options []string, name string) string {
	for _, o := range options {
		if n, value, _ := strings.Cut(o, "="); n == name {
			return value
		}
	}
	return ""
}

// Automatic reports whether a table gets its partitions on demand.
func Automatic(r *desc.Relation) bool {
	return r.Partition != nil && Parameter(r.Options, AutoParameter) != ""
}

// HashDimension returns the column by which new automatic partitions are divided, and into how many parts; or "" and 0.
func HashDimension(r *desc.Relation) (column string, count int) {
	count, _ = strconv.Atoi(Parameter(r.Options, HashCountParameter))
	return Parameter(r.Options, HashColumnParameter), count
}

// Divided reports whether a table is a partition that its parent's hash dimension divides. It gets back the parts that it has lost on demand.
func Divided(c catalog.Snapshot, r *desc.Relation) bool {
	if r.Partition == nil || r.Partition.Strategy != 'h' || r.Bound == nil {
		return false
	}
	parent := c.Relation(r.Parents[0])
	_, count := HashDimension(parent)
	return Automatic(parent) && count > 0
}

// MissingParts returns the bounds of the parts that a Divided table lacks.
func MissingParts(c catalog.Snapshot, r *desc.Relation) (modulus int, remainders []int) {
	s := WithLeaving(c, r)
	if _, modulus = HashDimension(c.Relation(r.Parents[0])); len(s.moduli) > 0 {
		modulus = int(s.moduli[len(s.moduli)-1])
	}
	for i := range min(modulus, MaxHashCount) {
		if s.hashed(uint64(i)) == 0 {
			remainders = append(remainders, i)
		}
	}
	return modulus, remainders
}

const day = 86400e6

// The key of a UUID is the timestamp in its first 48 bits, which count milliseconds from 1970.
const (
	epochDays = 10957
	firstUUID = -epochDays * day
	lastUUID  = firstUUID + (1<<48-1)*1000
)

// CheckKey refuses a value that is not fit to create a partition: random UUIDs would each have their own.
func CheckKey(v *vector.Vector, i int) error {
	if v.Type == types.UUID && v.Bytes(v.Index(i))[6]>>4 != 7 {
		return pgerr.New(pgerr.InvalidParameterValue, "the partition key is not a version 7 UUID")
	}
	return nil
}

// Width is the size of automatic partitions: calendar months in UTC, or else units of the key (microseconds, days or integers).
type Width struct {
	Type          *types.Type
	Months, Units int64
}

// WidthOf parses and validates the AutoParameter of a table.
func WidthOf(r *desc.Relation) (Width, error) {
	key, text := r.Partition.Keys[0], Parameter(r.Options, AutoParameter)
	w := Width{Type: types.Builtin(key.Type)}
	if r.Partition.Strategy != 'r' || len(r.Partition.Keys) > 1 || key.Column == 0 || key.OpClassName != "" {
		w.Type = nil
	}
	switch w.Type {
	case types.Int2, types.Int4, types.Int8:
		if n, err := strconv.ParseInt(text, 10, 62); err == nil {
			w.Units = n
		}
	case types.Date, types.Timestamp, types.Timestamptz, types.UUID:
		v, err := datetime.ParseInterval(text, -1, &datetime.Style{})
		if err != nil || v.Months > 1e5 || v.Days > 1e7 || v.Days < 0 || v.Micros > 1e7*day {
			break
		}
		w.Months, w.Units = int64(v.Months), int64(v.Days)*day+v.Micros
		if w.Type == types.Date && w.Units > 0 {
			w.Units = (w.Units + day - 1) / day
		} else if w.Type == types.UUID && w.Units > 0 {
			w.Units = (w.Units + 999) / 1000 * 1000
		}
	default:
		return w, pgerr.New(pgerr.InvalidParameterValue, "automatic partitions need range partitioning by one column of an integer, date, timestamp or UUID type")
	}
	if min(w.Months, w.Units) != 0 || max(w.Months, w.Units) == 0 {
		return w, pgerr.Newf(pgerr.InvalidParameterValue, "invalid partition width \"%s\"", text).
			WithHint("Use a positive integer for an integer column, and otherwise a positive interval that does not mix months with shorter units.")
	}
	return w, nil
}

// Integer returns row i of a vector of integers, dates or timestamps as it is stored, or the timestamp of a UUID.
func Integer(v *vector.Vector, i int) int64 {
	switch i = v.Index(i); v.Type.Phys {
	case types.Int2.Phys:
		return int64(vector.Of[int16](v)[i])
	case types.Int4.Phys:
		return int64(vector.Of[int32](v)[i])
	case types.Bytes:
		return firstUUID + int64(binary.BigEndian.Uint64(v.Bytes(i))>>16)*1000
	}
	return vector.Of[int64](v)[i]
}

// SetInteger is the inverse of Integer. A UUID becomes the least one that is not earlier.
func SetInteger(v *vector.Vector, i int, n int64) {
	switch v.Type.Phys {
	case types.Int2.Phys:
		vector.Of[int16](v)[i] = int16(n)
	case types.Int4.Phys:
		vector.Of[int32](v)[i] = int32(n)
	case types.Bytes:
		milliseconds := (min(max(n, firstUUID), lastUUID) - firstUUID + 999) / 1000
		v.SetBytes(i, append(binary.BigEndian.AppendUint64(nil, uint64(milliseconds)<<16), make([]byte, 8)...))
	default:
		vector.Of[int64](v)[i] = n
	}
}

// Limits returns the least and greatest finite value of such a type. For dates, those are the ones that timestamps can have.
func Limits(t *types.Type) (least, greatest int64) {
	const firstDay, endDay = -2451545, 106751983
	switch t {
	case types.Int2:
		return math.MinInt16, math.MaxInt16
	case types.Int4:
		return math.MinInt32, math.MaxInt32
	case types.Int8:
		return math.MinInt64, math.MaxInt64
	case types.Date:
		return firstDay, endDay - 1
	case types.UUID:
		return firstUUID, lastUUID
	}
	return firstDay * day, endDay*day - 1
}

// Range holds the keys from First to Last inclusive. The extremes of int64 stand for MINVALUE and MAXVALUE.
type Range struct{ First, Last int64 }

// RangeOf returns the keys of a partition, other than the default one, of a table with automatic partitions.
func RangeOf(t *types.Type, b *desc.PartitionBound) Range {
	r, v := Range{math.MinInt64, math.MaxInt64}, vector.New(t, 1)
	if b.From[0].Edge == 0 {
		v.DecodeDatum(0, b.From[0].Value)
		r.First = Integer(v, 0)
	}
	if b.To[0].Edge == 0 {
		v.DecodeDatum(0, b.To[0].Value)
		r.Last = Integer(v, 0) - 1
	}
	return r
}

// Descends reports whether a table, which may be nil, is another or one of its partitions at any depth.
func Descends(c catalog.Snapshot, table *desc.Relation, ancestor types.OID) bool {
	for table != nil && table.OID != ancestor && table.Bound != nil {
		table = c.Relation(table.Parents[0])
	}
	return table != nil && table.OID == ancestor
}

// RangeWithin returns the keys of an ancestor with automatic partitions that a table can have.
func RangeWithin(c catalog.Snapshot, table *desc.Relation, ancestor types.OID) Range {
	for ; table.OID != ancestor && table.Bound != nil; table = c.Relation(table.Parents[0]) {
		if parent := c.Relation(ancestor); table.Parents[0] == ancestor && Automatic(parent) && !table.Bound.Default {
			return RangeOf(types.Builtin(parent.Partition.Keys[0].Type), table.Bound)
		}
	}
	return AllKeys
}

// aligned returns the range of full width around a key. Fixed widths count from the Unix epoch.
func (w Width) aligned(key int64) Range {
	least, greatest := Limits(w.Type)
	key = min(max(key, least), greatest)
	var perDay, before, after int64
	if w.Type == types.Date {
		perDay = 1
	} else if w.Type.Category != 'N' {
		perDay = day
	}
	mod := func(a, b int64) int64 { return (a%b + b) % b }
	if w.Months > 0 {
		within := mod(key, perDay)
		today := datetime.Timestamp((key - within) / perDay * day).GoTime().UTC()
		start := today.AddDate(0, -int(mod(int64(today.Year())*12+int64(today.Month())-1, w.Months)), 1-today.Day())
		before = (today.Unix()-start.Unix())/86400*perDay + within
		after = (start.AddDate(0, int(w.Months), 0).Unix()-today.Unix())/86400*perDay - within - 1
	} else {
		before = mod(key%w.Units+epochDays*perDay, w.Units)
		after = w.Units - before - 1
	}
	r := Range{math.MinInt64, math.MaxInt64}
	if key > least+before {
		r.First = key - before
	}
	if key < greatest-after {
		r.Last = key + after
	}
	return r
}

// Missing returns the range of a new partition for a key, shortened to fit between the others. ok is false if one has the key.
func (w Width) Missing(c catalog.Snapshot, table *desc.Relation, key int64) (r Range, ok bool) {
	r, s := w.aligned(key), WithLeaving(c, table)
	rangeOf := func(p span) Range { return RangeOf(w.Type, c.Relation(p.partition).Bound) }
	at, found := slices.BinarySearchFunc(s.ranges, key, func(p span, key int64) int {
		if have := rangeOf(p); have.Last < key {
			return -1
		} else if have.First > key {
			return 1
		}
		return 0
	})
	if at > 0 {
		r.First = max(r.First, rangeOf(s.ranges[at-1]).Last+1)
	}
	if at < len(s.ranges) {
		r.Last = min(r.Last, rangeOf(s.ranges[at]).First-1)
	}
	return r, !found && s.Default == 0
}

// Suffix returns the end of the name of a partition, such as p20240131.
func (w Width) Suffix(r Range) string {
	switch {
	case r.First == math.MinInt64:
		return "pmin"
	case w.Type == types.Date:
		r.First *= day
	case w.Type.Category == 'N':
		return "p" + strings.Replace(strconv.FormatInt(r.First, 10), "-", "m", 1)
	}
	return "p" + strings.TrimSuffix(datetime.Timestamp(r.First).GoTime().UTC().Format("20060102_150405"), "_000000")
}
