package parquet

import (
	"errors"
	"fmt"
	"slices"

	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"

	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/file"
	"github.com/apache/arrow-go/v18/parquet/schema"
)

// leaf is a column of the file that has values. One that is opened reads them in a row group.
type leaf struct {
	number int
	column *schema.Column
	kind   *types.Type // that its values have here
	mod    int32
	set    setter

	from        file.ColumnChunkReader
	definitions []int16
	repetitions []int16
	bytes       []parquet.ByteArray
	fixed       []parquet.FixedLenByteArray
	old         []parquet.Int96
	numbers     []int64 // of values that are kept in another way here
	small       []int32
	known       [256]known
	wanted      []bool // rows whose values are to be set, if they are set one by one; nil: all
}

// setter makes values of ours of those that the file has, if they differ.
type setter struct {
	integer func(out *vector.Vector, i int, x int64) error
	bytes   func(out *vector.Vector, i int, b []byte) error
	// integers, if there is one, is integer for many rows at once. It may decline, and leave them to that.
	integers func(out *vector.Vector, rows []int32, x []int64) bool
}

// open begins a row group.
func (l *leaf) open(group *file.RowGroupReader) (*leaf, error) {
	from, err := group.Column(l.number)
	if err != nil {
		return nil, err
	}
	return &leaf{number: l.number, column: l.column, kind: l.kind, mod: l.mod, set: l.set, from: from}, nil
}

// errShort is that of a column with fewer values than the row group has rows.
var errShort = errors.New("there are fewer values than rows")

// read fills the first n places of a vector, with nulls where there is no value.
func (l *leaf) read(out *vector.Vector, n int) error {
	for at := 0; at < n; {
		got, err := l.fill(out, at, n-at)
		if err == nil && got == 0 {
			if err = l.from.Err(); err == nil {
				err = errShort
			}
		}
		if err != nil {
			return fmt.Errorf("column %s: %w", l.column.Path(), err)
		}
		at += got
	}
	return nil
}

func (l *leaf) want(rows []bool) { l.wanted = rows }

// levels makes room for those of n entries.
func (l *leaf) levels(n int) (definitions, repetitions []int16) {
	if l.column.MaxDefinitionLevel() > 0 {
		l.definitions = slices.Grow(l.definitions[:0], n)[:n]
	}
	if l.column.MaxRepetitionLevel() > 0 {
		l.repetitions = slices.Grow(l.repetitions[:0], n)[:n]
	}
	return l.definitions, l.repetitions
}

// fill reads up to n entries from a page to places from at on, and tells how many.
func (l *leaf) fill(out *vector.Vector, at, n int) (int, error) {
	switch from := l.from.(type) {
	case *file.BooleanColumnChunkReader:
		return direct(l, from.ReadBatchInPage, vector.Of[bool](out)[at:at+n], out, at)
	case *file.Float32ColumnChunkReader:
		return direct(l, from.ReadBatchInPage, vector.Of[float32](out)[at:at+n], out, at)
	case *file.Float64ColumnChunkReader:
		return direct(l, from.ReadBatchInPage, vector.Of[float64](out)[at:at+n], out, at)
	case *file.Int32ColumnChunkReader:
		if l.set.integer == nil {
			return direct(l, from.ReadBatchInPage, vector.Of[int32](out)[at:at+n], out, at)
		}
		return each(l, from.ReadBatchInPage, &l.small, n, out, at, func(i int, x int32) error { return l.set.integer(out, i, int64(x)) })
	case *file.Int64ColumnChunkReader:
		if l.set.integer == nil {
			return direct(l, from.ReadBatchInPage, vector.Of[int64](out)[at:at+n], out, at)
		}
		return each(l, from.ReadBatchInPage, &l.numbers, n, out, at, func(i int, x int64) error { return l.set.integer(out, i, x) })
	case *file.Int96ColumnChunkReader:
		return each(l, from.ReadBatchInPage, &l.old, n, out, at, func(i int, x parquet.Int96) error { return l.set.bytes(out, i, x[:]) })
	case *file.ByteArrayColumnChunkReader:
		if l.kind == types.Text {
			return l.texts(from, n, out, at)
		}
		return each(l, from.ReadBatchInPage, &l.bytes, n, out, at, func(i int, x parquet.ByteArray) error { return l.set.bytes(out, i, x) })
	case *file.FixedLenByteArrayColumnChunkReader:
		return each(l, from.ReadBatchInPage, &l.fixed, n, out, at, func(i int, x parquet.FixedLenByteArray) error { return l.set.bytes(out, i, x) })
	}
	return 0, fmt.Errorf("unknown kind of values")
}

type batch[T any] func(n int64, values []T, definitions, repetitions []int16) (int64, int, error)

// direct reads values that lie in the vector as in the file, and then makes room for nulls between them.
func direct[T any](l *leaf, read batch[T], values []T, out *vector.Vector, at int) (int, error) {
	definitions, repetitions := l.levels(len(values))
	total, some, err := read(int64(len(values)), values, definitions, repetitions)
	if n := int(total); err == nil && some < n {
		top := l.column.MaxDefinitionLevel()
		for i := n - 1; i >= 0; i-- {
			if definitions[i] < top {
				out.SetNull(at + i)
			} else {
				some--
				values[i] = values[some]
			}
		}
	}
	return int(total), err
}

// each reads values to be set one by one.
func each[T any](l *leaf, read batch[T], buffer *[]T, n int, out *vector.Vector, at int, set func(int, T) error) (int, error) {
	*buffer = slices.Grow((*buffer)[:0], n)[:n]
	definitions, repetitions := l.levels(n)
	total, some, err := read(int64(n), *buffer, definitions, repetitions)
	if err != nil {
		return 0, err
	}
	top, next := l.column.MaxDefinitionLevel(), 0
	for i := range int(total) {
		if some < int(total) && definitions[i] < top {
			out.SetNull(at + i)
			continue
		}
		if l.wanted == nil || l.wanted[at+i] {
			if err := set(at+i, (*buffer)[next]); err != nil {
				return 0, err
			}
		}
		next++
	}
	return int(total), nil
}

// choose finds the type for the values, and how they are made of the file's.
func (l *leaf) choose(strings bool) error {
	l.mod = -1
	logical := l.column.LogicalType()
	if d, ok := logical.(*schema.DecimalLogicalType); ok {
		logical = *d
	}
	switch physical := l.column.PhysicalType(); physical {
	case parquet.Types.Boolean:
		l.kind = types.BoolType
	case parquet.Types.Float:
		l.kind = types.Float4
	case parquet.Types.Double:
		l.kind = types.Float8
	case parquet.Types.Int32, parquet.Types.Int64:
		return l.integers(logical, physical == parquet.Types.Int32)
	case parquet.Types.Int96:
		l.kind, l.set.bytes = types.Timestamp, oldMoment
	default:
		return l.binaries(logical, physical == parquet.Types.ByteArray, strings)
	}
	return nil
}

// integers is choose for whole numbers and what is kept as such.
func (l *leaf) integers(logical schema.LogicalType, short bool) error {
	switch t := logical.(type) {
	case schema.DecimalLogicalType:
		scale := int(t.Scale())
		l.kind, l.mod = types.NumericType, numericMod(int(t.Precision()), scale)
		l.set.integer = func(out *vector.Vector, i int, x int64) error {
			out.SetScaled(i, x, scale)
			return nil
		}
		l.set.integers = decimals(scale)
	case schema.DateLogicalType:
		l.kind, l.set.integer, l.set.integers = types.Date, date, dates
	case schema.TimeLogicalType:
		l.kind, l.set.integer = types.Time, clock(unitOf(t.TimeUnit()))
	case schema.TimestampLogicalType:
		if l.kind = types.Timestamp; t.IsAdjustedToUTC() {
			l.kind = types.Timestamptz
		}
		l.set.integer, l.set.integers = moment(unitOf(t.TimeUnit())), moments(unitOf(t.TimeUnit()))
	case schema.IntLogicalType:
		bits := int(t.BitWidth())
		if !t.IsSigned() {
			l.unsigned(bits)
			return nil
		}
		if l.kind = types.Int8; bits == 32 {
			l.kind = types.Int4
		} else if bits < 32 {
			l.kind, l.set.integer = types.Int2, func(out *vector.Vector, i int, x int64) error {
				if x != int64(int16(x)) {
					return fmt.Errorf("%d is no smallint, as the file says", x)
				}
				vector.Of[int16](out)[i] = int16(x)
				return nil
			}
		}
	default:
		if l.kind = types.Int8; short {
			l.kind = types.Int4
		}
	}
	return nil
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

// binaries is choose for bytes, of any length or all of the same.
func (l *leaf) binaries(logical schema.LogicalType, varies, strings bool) error {
	l.kind, l.set.bytes = types.Bytea, raw
	size := l.column.TypeLength()
	switch t := logical.(type) {
	case schema.DecimalLogicalType:
		l.kind, l.mod, l.set.bytes = types.NumericType, numericMod(int(t.Precision()), int(t.Scale())), decimal(int(t.Scale()))
	case schema.StringLogicalType, schema.EnumLogicalType:
		l.kind, l.set.bytes = types.Text, text
	case schema.JSONLogicalType:
		l.kind, l.set.bytes = types.JSON, func(out *vector.Vector, i int, b []byte) error {
			return format.ParseText(nil, types.JSON, -1, string(b), out, i)
		}
	case *schema.UUIDLogicalType, schema.UUIDLogicalType:
		l.kind = types.UUID
	case schema.IntervalLogicalType:
		if size == 12 {
			l.kind, l.set.bytes = types.IntervalType, interval
		}
	case schema.Float16LogicalType:
		if size == 2 {
			l.kind, l.set.bytes = types.Float4, half
		}
	default:
		if varies && strings {
			l.kind, l.set.bytes = types.Text, text
		}
	}
	if l.kind == types.UUID && size != 16 {
		return fmt.Errorf("a uuid of %d bytes", size)
	}
	return nil
}

// restore gives a text the type that it was written of.
func (l *leaf) restore(t *types.Type) {
	if t == nil || !restorable(t) {
		return
	}
	l.kind, l.set.bytes = t, func(out *vector.Vector, i int, b []byte) error {
		return format.ParseText(nil, t, -1, string(b), out, i)
	}
}

// numericMod is the modifier of numeric(precision, scale).
func numericMod(precision, scale int) int32 {
	if precision < 1 || precision > 1000 || scale < 0 || scale > 1000 {
		return -1
	}
	return int32(precision<<16|scale) + 4
}
