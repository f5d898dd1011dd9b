package parquet

import (
	"fmt"

	"datapunk/ingest/format/decode"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// leaf is an element of the schema that has values, with their SQL type and their conversion to it.
type leaf struct {
	*element
	number                       int
	column                       string // the name of the top-level column
	maxDefinition, maxRepetition int16
	kind                         *types.Type
	mod                          int32
	set                          setter
	expansion                    int // bytes to account for each value beside its own: parsing may enlarge it
}

// wrap adds the column's name to an error, unless that is nil.
func (l *leaf) wrap(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("column \"%s\": %w", l.column, err)
}

// setter makes values of ours of those that the file has, if they differ.
type setter struct {
	integer func(out *vector.Vector, i int, x int64) error
	bytes   func(out *vector.Vector, i int, b []byte) error
	// integers, if there is one, is integer for many rows at once. It may decline, and leave them to that.
	integers func(out *vector.Vector, rows []int32, x []int64) bool
}

// maxPrecision is that of PostgreSQL's numeric(p, s).
const maxPrecision = 1000

// choose sets the SQL type and the conversion. With strings, byte arrays without a logical type are text.
func (l *leaf) choose(strings bool) error {
	l.mod = -1
	t := l.logical
	if t.id == logicalDecimal && (t.precision < 1 || t.precision > maxPrecision || t.scale < 0 || t.scale > t.precision) {
		return fmt.Errorf("decimal(%d,%d) is out of range", t.precision, t.scale)
	}
	switch {
	case l.physical == typeFixedLenByteArray && l.length <= 0:
		return fmt.Errorf("its values have a length of %d", l.length)
	case t.id == logicalNone || t.id == logicalUnknown || t.id == logicalNull || t.id == logicalVariant:
		l.choosePhysical(strings)
	case l.physical == typeInt32 || l.physical == typeInt64:
		l.integers()
	case l.physical == typeByteArray || l.physical == typeFixedLenByteArray:
		l.binaries()
	}
	if l.kind == nil {
		return fmt.Errorf("its type is invalid (physical type %d, logical type %d)", int(l.physical), t.id)
	}
	return nil
}

func (l *leaf) choosePhysical(strings bool) {
	switch l.physical {
	case typeBoolean:
		l.kind = types.BoolType
	case typeFloat:
		l.kind = types.Float4
	case typeDouble:
		l.kind = types.Float8
	case typeInt32:
		l.kind = types.Int4
	case typeInt64:
		l.kind = types.Int8
	case typeInt96:
		l.kind, l.set.bytes = types.Timestamp, decode.Int96
	case typeByteArray, typeFixedLenByteArray:
		if l.kind, l.set.bytes = types.Bytea, decode.Raw; strings && l.physical == typeByteArray {
			l.kind, l.set.bytes = types.Text, decode.Text
		}
	}
}

// integers is choose for the logical types of INT32 and INT64.
func (l *leaf) integers() {
	switch t, long := l.logical, l.physical == typeInt64; {
	case t.id == logicalDecimal:
		l.kind, l.mod = types.NumericType, numericMod(t.precision, t.scale)
		l.set.integer, l.set.integers = decode.ShortDecimal(t.precision, t.scale), decode.Decimals(t.precision, t.scale)
	case t.id == logicalDate && !long:
		l.kind, l.set.integer, l.set.integers = types.Date, decode.Date, decode.Dates
	case t.id == logicalTime:
		l.kind, l.set.integer = types.Time, decode.Time(t.unit)
	case t.id == logicalTimestamp && long:
		if l.kind = types.Timestamp; t.utc {
			l.kind = types.Timestamptz
		}
		l.set.integer, l.set.integers = decode.Timestamp(t.unit), decode.Timestamps(t.unit)
	case t.id != logicalInteger, long && t.bits != 64, !long && t.bits != 8 && t.bits != 16 && t.bits != 32: // invalid
	case !t.signed:
		l.unsigned(t.bits)
	case t.bits >= 32:
		l.choosePhysical(false)
	default:
		l.kind, l.set.integer = types.Int2, func(out *vector.Vector, i int, x int64) error {
			if x != int64(int16(x)) {
				return fmt.Errorf("%d is out of range for type smallint", x)
			}
			vector.Of[int16](out)[i] = int16(x)
			return nil
		}
	}
}

// unsigned is integers for those without a sign, which need the next larger type.
func (l *leaf) unsigned(bits int) {
	switch bits {
	case 8:
		l.kind, l.set.integer = types.Int2, func(out *vector.Vector, i int, x int64) error {
			vector.Of[int16](out)[i] = int16(uint8(x))
			return nil
		}
	case 16:
		l.kind, l.set.integer = types.Int4, func(out *vector.Vector, i int, x int64) error {
			vector.Of[int32](out)[i] = int32(uint16(x))
			return nil
		}
	case 32:
		l.kind, l.set.integer = types.Int8, func(out *vector.Vector, i int, x int64) error {
			vector.Of[int64](out)[i] = int64(uint32(x))
			return nil
		}
	default:
		l.kind, l.set.integer = types.NumericType, func(out *vector.Vector, i int, x int64) error {
			if x >= 0 {
				out.SetScaled(i, x, 0)
				return nil
			}
			return format.ParseText(nil, types.NumericType, -1, fmt.Sprint(uint64(x)), out, i)
		}
	}
}

// binaries is choose for the logical types of byte arrays.
func (l *leaf) binaries() {
	switch t, fixed := l.logical, l.physical == typeFixedLenByteArray; {
	case t.id == logicalDecimal:
		l.kind, l.mod, l.set.bytes = types.NumericType, numericMod(t.precision, t.scale), decode.Decimal(t.precision, t.scale)
	case t.id == logicalString, t.id == logicalEnum:
		l.kind, l.set.bytes = types.Text, decode.Text
	case t.id == logicalJSON:
		l.kind, l.set.bytes = types.JSON, decode.Parsed(types.JSON)
	case t.id == logicalUUID && fixed && l.length == 16:
		l.kind, l.set.bytes = types.UUID, decode.Raw
	case t.id == logicalInterval && fixed && l.length == 12:
		l.kind, l.set.bytes = types.IntervalType, decode.Interval
	case t.id == logicalFloat16 && fixed && l.length == 2:
		l.kind, l.set.bytes = types.Float4, decode.Half
	}
}

// restore gives a text the type that it was written of.
func (l *leaf) restore(t *types.Type) {
	if t == nil || !restorable(t) {
		return
	}
	l.kind, l.set.bytes, l.expansion = t, decode.Parsed(t), 4<<10
}

// numericMod is the modifier of numeric(precision, scale).
func numericMod(precision, scale int) int32 { return int32(precision<<16|scale) + 4 }
