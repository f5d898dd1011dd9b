package arrow

import (
	"math/big"
	"slices"

	"datapunk/ingest/format"
	"datapunk/ingest/format/decode"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/types"
	"datapunk/types/datetime"
	pgformat "datapunk/types/format"
	"datapunk/types/numeric"
	"datapunk/types/vector"
)

// The members of the union Type in Schema.fbs.
const (
	typeNull = iota + 1
	typeInt
	typeFloat
	typeBinary
	typeUTF8
	typeBool
	typeDecimal
	typeDate
	typeTime
	typeTimestamp
	typeInterval
	typeList
	typeStruct
	typeUnion
	typeFixedBinary
	typeFixedList
	typeMap
	typeDuration
	typeLargeBinary
	typeLargeUTF8
	typeLargeList
	typeRunEnd
	typeBinaryView
	typeUTF8View
	typeListView
	typeLargeListView
)

// layout is how the values of an array are arranged in buffers.
type layout int

const (
	fixedLayout layout = iota
	nullLayout
	bitLayout
	binaryLayout
	viewLayout
	listLayout
	listViewLayout
	fixedListLayout
	structLayout
	sparseLayout
	denseLayout
	runLayout
	dictionaryLayout
)

type setter = func(out *vector.Vector, row int, value []byte) error

// field is a node of the schema.
type field struct {
	format.Column
	kind       int
	layout     layout
	width      int // bytes of a value, offset or index; elements of a fixed-size list
	unsigned   bool
	set        setter // of a scalar
	children   []*field
	typeIDs    []int // of a union's children
	dictionary int
}

// schema has the top-level fields, and the fields of the dictionaries' values by their IDs.
type schema struct {
	fields       []*field
	dictionaries map[int]*field
	size         int // grows with each field, since tables can be shared
}

const maxSchemaSize = 32 << 20

func parseSchema(o object) *schema {
	if o.int(0, 2, 0) != 0 {
		decode.Must(pgerr.Unsupported("big-endian Arrow"))
	}
	s := &schema{dictionaries: map[int]*field{}}
	if o.each(1, func(o object) { s.fields = append(s.fields, s.field(o, 0)) }); s.fields == nil {
		decode.Failf("it has no columns")
	}
	return s
}

func (s *schema) field(o object, depth int) *field {
	f := &field{Column: format.Column{Name: string(o.vector(0, 1)), Type: types.JSONB, Mod: -1}, kind: o.int(2, 1, 0)}
	if s.size += 200 + len(f.Name) + len(o.vector(6, 4)); s.size > maxSchemaSize || depth > decode.MaxDepth {
		decode.Failf("the schema is too large or too deep")
	}
	decode.Must(pgformat.CheckText(f.Name))
	o.each(5, func(o object) { f.children = append(f.children, s.field(o, depth+1)) })
	if t := o.object(3); !f.scalar(t) && !f.temporal(t) {
		f.nested(t)
	}
	o.each(6, func(pair object) {
		if string(pair.vector(1, 1)) == "arrow.uuid" && f.kind == typeFixedBinary && f.width == 16 {
			f.Type = types.UUID
		}
	})
	encoding := o.object(4)
	if encoding.data == nil {
		return f
	}
	indexes := &field{layout: dictionaryLayout, dictionary: encoding.int(0, 8, 0)}
	indexes.integer(encoding.object(1))
	if other := s.dictionaries[indexes.dictionary]; other != nil && other.Type != f.Type {
		decode.Failf("dictionary %d has two types", indexes.dictionary)
	}
	indexes.Column, s.dictionaries[indexes.dictionary] = f.Column, f
	return indexes
}

func (f *field) require(valid bool) {
	if !valid {
		decode.Failf("field \"%s\" has an invalid type", f.Name)
	}
}

// scalar sets up a field for numbers or bytes, and reports whether it is one.
func (f *field) scalar(t object) bool {
	switch f.kind {
	case typeNull:
		f.Type, f.Untyped, f.layout = types.Text, true, nullLayout
	case typeBool:
		f.Type, f.layout = types.BoolType, bitLayout
	case typeInt:
		f.integer(t)
	case typeFloat:
		precision := t.int(0, 2, 0)
		f.require(precision >= 0 && precision <= 2)
		f.Type, f.width = []*types.Type{types.Float4, types.Float4, types.Float8}[precision], 2<<precision
		f.set = []setter{decode.Half, decode.Float, decode.Float}[precision]
	case typeDecimal:
		f.decimal(t.int(0, 4, 0), t.int(1, 4, 0), t.int(2, 4, 128))
	case typeFixedBinary:
		f.Type, f.width, f.set = types.Bytea, t.int(0, 4, 0), decode.Raw
	case typeBinary, typeUTF8:
		f.bytes(binaryLayout, 4, f.kind == typeUTF8)
	case typeLargeBinary, typeLargeUTF8:
		f.bytes(binaryLayout, 8, f.kind == typeLargeUTF8)
	case typeBinaryView, typeUTF8View:
		f.bytes(viewLayout, 16, f.kind == typeUTF8View)
	default:
		return false
	}
	return true
}

func (f *field) bytes(l layout, width int, text bool) {
	if f.layout, f.width, f.Type, f.set = l, width, types.Bytea, decode.Raw; text {
		f.Type, f.set = types.Text, decode.Text
	}
}

// number decodes a value of an integer field. One above the range of int is negative.
func (f *field) number(b []byte) int {
	if f.unsigned {
		return signed(b) & (1<<(8*len(b)) - 1)
	}
	return signed(b)
}

func (f *field) integer(t object) {
	f.width, f.unsigned = t.int(0, 4, 32)/8, t.int(1, 1, 0) == 0
	size := slices.Index([]int{1, 2, 4, 8}, f.width)
	if f.require(size >= 0); f.unsigned {
		size++
	}
	f.Type = []*types.Type{types.Int2, types.Int2, types.Int4, types.Int8, types.NumericType}[size]
	f.set = func(out *vector.Vector, row int, b []byte) (err error) {
		if f.Type != types.NumericType {
			return decode.Integer(out, row, int64(f.number(b)))
		}
		vector.Of[numeric.Decimal](out)[row], err = numeric.FromBig(new(big.Int).SetUint64(uint64(signed(b))), 0)
		return err
	}
}

func (f *field) decimal(precision, scale, bits int) {
	if scale < 0 {
		decode.Must(pgerr.Unsupported("a decimal with a negative scale"))
	}
	mod, err := numeric.Typmod(precision, scale)
	f.require(err == nil && bits >= 32 && bits <= 256)
	bigEndian := decode.Decimal(precision, scale)
	f.Type, f.Mod, f.width = types.NumericType, mod, bits/8
	f.set = func(out *vector.Vector, row int, b []byte) error {
		b = slices.Clone(b)
		slices.Reverse(b)
		return bigEndian(out, row, b)
	}
}

func (f *field) unit(t object, otherwise int) decode.Unit {
	unit := t.int(0, 2, otherwise)
	f.require(unit >= 0 && unit <= 3)
	return []decode.Unit{decode.Seconds, decode.Millis, decode.Micros, decode.Nanos}[unit]
}

// temporal sets up a field for dates, times or intervals, and reports whether it is one.
func (f *field) temporal(t object) bool {
	var set func(*vector.Vector, int, int64) error
	switch f.width = 8; f.kind {
	case typeDate:
		if f.Type, set = types.Date, dateOfMillis; t.int(0, 2, 1) == 0 {
			f.width, set = 4, decode.Date
		}
	case typeTime:
		f.Type, f.width, set = types.Time, t.int(1, 4, 32)/8, decode.Time(f.unit(t, 1))
		f.require(f.width == 4 || f.width == 8)
	case typeTimestamp:
		if f.Type, set = types.Timestamp, decode.Timestamp(f.unit(t, 0)); len(t.vector(1, 1)) > 0 {
			f.Type = types.Timestamptz
		}
	case typeDuration:
		f.Type, set = types.IntervalType, decode.Duration(f.unit(t, 1))
	case typeInterval:
		unit := t.int(0, 2, 0)
		f.require(unit >= 0 && unit <= 2)
		f.Type, f.width, f.set = types.IntervalType, 4<<unit, interval
		return true
	default:
		return false
	}
	f.set = func(out *vector.Vector, row int, b []byte) error { return set(out, row, int64(signed(b))) }
	return true
}

func dateOfMillis(out *vector.Vector, row int, x int64) error {
	const day = 86400_000
	return decode.Date(out, row, x/day+(x%day)>>63) // rounded down
}

func interval(out *vector.Vector, row int, b []byte) error {
	x := datetime.Interval{Months: int32(intAt(b, 0, 4))}
	switch len(b) {
	case 8:
		x = datetime.Interval{Days: x.Months, Micros: 1000 * int64(intAt(b, 1, 4))}
	case 16:
		x.Days, x.Micros = int32(intAt(b, 1, 4)), int64(intAt(b, 1, 8))/1000
	}
	vector.Of[datetime.Interval](out)[row] = x
	return nil
}

func (f *field) nested(t object) {
	switch f.kind {
	case typeStruct:
		f.layout = structLayout
		for i, name := range memberNames(f.children) {
			f.children[i].Name = name
		}
	case typeUnion:
		f.layout = sparseLayout + layout(t.int(0, 2, 0)&1)
		for i := range f.children {
			if ids := t.vector(1, 4); len(ids) > 0 {
				i = intAt(ids, i, 4)
			}
			f.typeIDs = append(f.typeIDs, i)
		}
	case typeRunEnd:
		f.require(len(f.children) == 2 && f.children[0].kind == typeInt)
		f.layout, f.Type, f.Mod = runLayout, f.children[1].Type, f.children[1].Mod
	case typeMap:
		f.list(listLayout, 4)
		f.require(f.children[0].layout == structLayout && len(f.children[0].children) == 2)
	case typeList:
		f.list(listLayout, 4)
	case typeLargeList:
		f.list(listLayout, 8)
	case typeListView:
		f.list(listViewLayout, 4)
	case typeLargeListView:
		f.list(listViewLayout, 8)
	case typeFixedList:
		f.list(fixedListLayout, t.int(0, 4, 0))
	default:
		decode.Must(pgerr.Unsupported("Arrow type %d", f.kind))
	}
}

// memberNames returns new names for the members of a struct if some are equal, since jsonb would keep only the last.
func memberNames(members []*field) (names []string) {
	names = sliceutil.Map(members, func(m *field) string { return m.Name })
	if len(slices.Compact(slices.Sorted(slices.Values(names)))) == len(names) {
		return nil
	}
	return format.UniqueNames(names)
}

func (f *field) list(l layout, width int) {
	f.require(len(f.children) == 1)
	f.layout, f.width, f.Type = l, width, decode.ListType(f.children[0].Type)
}
