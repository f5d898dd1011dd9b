package parquet

import (
	"cmp"
	"fmt"
	"math"
	"math/big"

	ingest "datapunk/ingest/format"
	"datapunk/ingest/format/decode"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/datetime"
	"datapunk/types/format"
	"datapunk/types/numeric"
	"datapunk/types/record"
	"datapunk/types/vector"

	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/file"
	"github.com/apache/arrow-go/v18/parquet/schema"
)

// part is a column, or a part of a nested one, on its way into a file: the opposite of a node.
type part struct {
	definition int16 // its level if it is not null
	again      int16 // of an array: the repetition level of all elements but the first
	array      *types.Type
	fields     []*part // of an array its elements
	first, end int     // its sinks
	sink       *sink   // of a scalar
	shredder   *shredder
}

// sink has the values of a leaf that are not written yet.
type sink struct {
	top         int16
	add         func(v *vector.Vector, i int) error
	definitions []int16
	repetitions []int16
	bools       []bool
	small       []int32
	integers    []int64
	reals       []float32
	doubles     []float64
	bytes       []parquet.ByteArray
	fixed       []parquet.FixedLenByteArray
	text        []byte // where bytes and fixed lie
}

// shredder makes parts and sinks.
type shredder struct {
	values *format.Context
	sinks  []*sink
	named  map[string]types.OID // columns that are text in the file, but for who reads the types besides
}

// part makes that of a type, and its place in the schema. Everything may be null.
func (b *shredder) part(c ingest.Column, definition, repetition int16) (*part, schema.Node, error) {
	name, t, mod, id := c.Name, c.Type, c.Mod, cmp.Or(c.FieldID, -1)
	p := &part{definition: definition + 1, first: len(b.sinks), shredder: b}
	root := t
	for root.Kind == types.Domain {
		root, mod = root.Base, root.BaseMod
	}
	optional := parquet.Repetitions.Optional
	switch {
	case root.IsArray():
		p.array, p.again = root, repetition+1
		element, field, err := b.part(ingest.Column{Name: "element", Type: root.Elem, Mod: mod, FieldID: c.ElementID}, definition+2, repetition+1)
		if err != nil {
			return nil, nil, err
		}
		p.fields, p.end = []*part{element}, len(b.sinks)
		list, err := schema.ListOfWithName(name, field, optional, id)
		return p, list, err
	case root.Kind == types.Composite && len(root.Fields) > 0:
		var fields schema.FieldList
		for _, f := range root.Fields {
			child, field, err := b.part(ingest.Column{Name: f.Name, Type: f.Type, Mod: f.Mod}, definition+1, repetition)
			if err != nil {
				return nil, nil, err
			}
			p.fields, fields = append(p.fields, child), append(fields, field)
		}
		p.end = len(b.sinks)
		group, err := schema.NewGroupNode(name, optional, fields, id)
		return p, group, err
	}
	p.sink = &sink{top: definition + 1}
	b.sinks = append(b.sinks, p.sink)
	p.end = len(b.sinks)
	physical, logical, size := p.sink.choose(root, mod, b.values)
	if definition == 0 && physical == parquet.Types.ByteArray && restorable(root) {
		b.named[name] = root.OID
	}
	field, err := schema.NewPrimitiveNodeLogical(name, optional, logical, physical, size, id)
	return p, field, err
}

// entry is one without a value.
func (p *part) entry(definition, repetition int16) {
	for _, s := range p.shredder.sinks[p.first:p.end] {
		s.definitions, s.repetitions = append(s.definitions, definition), append(s.repetitions, repetition)
	}
}

// put takes row i of a vector apart; repetition is the level at which it follows what was before it.
func (p *part) put(v *vector.Vector, i int, repetition int16) error {
	switch {
	case v.Null(i):
		p.entry(p.definition-1, repetition)
	case p.sink != nil:
		if err := p.sink.add(v, v.Index(i)); err != nil {
			return err
		}
		p.entry(p.definition, repetition)
	case p.array != nil:
		a, err := array.Decode(v.Bytes(i), p.array.Elem)
		if err != nil {
			return err
		}
		if len(a.Dims) > 1 {
			return pgerr.New(pgerr.FeatureNotSupported, "Parquet has no arrays of several dimensions").WithHint("Write the array as text, or by to_jsonb.")
		}
		if a.N == 0 {
			p.entry(p.definition, repetition)
		}
		for k := range a.N {
			if err := p.fields[0].put(a.Elems, k, repetition); err != nil {
				return err
			}
			repetition = p.again
		}
	default:
		cols, err := record.Decode(v.Bytes(i), func(oid types.OID) *types.Type {
			if t := types.Builtin(oid); t != nil || p.shredder.values == nil || p.shredder.values.Names == nil {
				return t
			}
			return p.shredder.values.Names.TypeByOID(oid)
		})
		if err != nil {
			return err
		}
		for k, field := range p.fields {
			if k >= len(cols) { // the type has got a field since
				field.entry(field.definition-1, repetition)
			} else if err := field.put(cols[k], 0, repetition); err != nil {
				return err
			}
		}
	}
	return nil
}

// keep copies bytes to where they stay until they are written.
func (s *sink) keep(b []byte) []byte {
	if len(b) == 0 {
		return []byte{} // the statistics would ignore nil
	}
	at := len(s.text)
	s.text = append(s.text, b...)
	return s.text[at:len(s.text):len(s.text)]
}

// flush gives a column writer what is here.
func (s *sink) flush(to file.ColumnChunkWriter) (err error) {
	switch w := to.(type) {
	case *file.BooleanColumnChunkWriter:
		_, err = w.WriteBatch(s.bools, s.definitions, s.repetitions)
	case *file.Int32ColumnChunkWriter:
		_, err = w.WriteBatch(s.small, s.definitions, s.repetitions)
	case *file.Int64ColumnChunkWriter:
		_, err = w.WriteBatch(s.integers, s.definitions, s.repetitions)
	case *file.Float32ColumnChunkWriter:
		_, err = w.WriteBatch(s.reals, s.definitions, s.repetitions)
	case *file.Float64ColumnChunkWriter:
		_, err = w.WriteBatch(s.doubles, s.definitions, s.repetitions)
	case *file.ByteArrayColumnChunkWriter:
		primeStatistics(w)
		_, err = w.WriteBatch(s.bytes, s.definitions, s.repetitions)
	case *file.FixedLenByteArrayColumnChunkWriter:
		_, err = w.WriteBatch(s.fixed, s.definitions, s.repetitions)
	default:
		err = fmt.Errorf("unknown kind of column %T", to)
	}
	s.definitions, s.repetitions, s.bools, s.small, s.integers, s.reals, s.doubles = s.definitions[:0], s.repetitions[:0], s.bools[:0], s.small[:0], s.integers[:0], s.reals[:0], s.doubles[:0]
	s.bytes, s.fixed, s.text = s.bytes[:0], s.fixed[:0], nil // the writer may still have them
	return err
}

// choose finds what values of a type are in the file, and how they get there. Those for which Parquet has nothing are text.
func (s *sink) choose(t *types.Type, mod int32, values *format.Context) (parquet.Type, schema.LogicalType, int) {
	small := func(v *vector.Vector, i int) { s.small = append(s.small, vector.Of[int32](v)[i]) }
	switch t.Root() {
	case types.BoolType:
		s.add = func(v *vector.Vector, i int) error { s.bools = append(s.bools, vector.Of[bool](v)[i]); return nil }
		return parquet.Types.Boolean, schema.NoLogicalType{}, 0
	case types.Int2:
		s.add = func(v *vector.Vector, i int) error {
			s.small = append(s.small, int32(vector.Of[int16](v)[i]))
			return nil
		}
		return parquet.Types.Int32, schema.NewIntLogicalType(16, true), 0
	case types.Int4:
		s.add = func(v *vector.Vector, i int) error { small(v, i); return nil }
		return parquet.Types.Int32, schema.NoLogicalType{}, 0
	case types.Int8, types.Oid:
		s.add = func(v *vector.Vector, i int) error {
			s.integers = append(s.integers, vector.Of[int64](v)[i])
			return nil
		}
		return parquet.Types.Int64, schema.NoLogicalType{}, 0
	case types.Float4:
		s.add = func(v *vector.Vector, i int) error { s.reals = append(s.reals, vector.Of[float32](v)[i]); return nil }
		return parquet.Types.Float, schema.NoLogicalType{}, 0
	case types.Float8:
		s.add = func(v *vector.Vector, i int) error {
			s.doubles = append(s.doubles, vector.Of[float64](v)[i])
			return nil
		}
		return parquet.Types.Double, schema.NoLogicalType{}, 0
	case types.Date:
		s.add = func(v *vector.Vector, i int) error {
			if !vector.Of[datetime.Date](v)[i].IsFinite() {
				return infinite()
			}
			s.small = append(s.small, vector.Of[int32](v)[i]+decode.EpochDays)
			return nil
		}
		return parquet.Types.Int32, schema.DateLogicalType{}, 0
	case types.Time:
		s.add = func(v *vector.Vector, i int) error {
			s.integers = append(s.integers, vector.Of[int64](v)[i])
			return nil
		}
		return parquet.Types.Int64, schema.NewTimeLogicalType(false, schema.TimeUnitMicros), 0
	case types.Timestamp, types.Timestamptz:
		s.add = func(v *vector.Vector, i int) error {
			if !vector.Of[datetime.Timestamp](v)[i].IsFinite() {
				return infinite()
			}
			if vector.Of[int64](v)[i] >= math.MaxInt64-decode.EpochMicros {
				return pgerr.New(pgerr.DatetimeValueOutOfRange, "timestamp out of range for Parquet").WithHint("Write the column as text.")
			}
			s.integers = append(s.integers, vector.Of[int64](v)[i]+decode.EpochMicros)
			return nil
		}
		return parquet.Types.Int64, schema.NewTimestampLogicalTypeForce(t.Root() == types.Timestamptz, schema.TimeUnitMicros), 0
	case types.UUID:
		s.add = func(v *vector.Vector, i int) error { s.fixed = append(s.fixed, s.keep(v.Bytes(i))); return nil }
		return parquet.Types.FixedLenByteArray, schema.UUIDLogicalType{}, 16
	case types.Bytea:
		s.add = func(v *vector.Vector, i int) error { s.bytes = append(s.bytes, s.keep(v.Bytes(i))); return nil }
		return parquet.Types.ByteArray, schema.NoLogicalType{}, 0
	case types.NumericType:
		if precision, scale, ok := numeric.SplitTypmod(mod); ok && precision <= 38 && scale >= 0 && scale <= precision {
			return s.decimal(precision, scale)
		}
	}
	var text []byte
	s.add = func(v *vector.Vector, i int) (err error) {
		if text, err = format.Text(text[:0], values, v, i); err == nil {
			s.bytes = append(s.bytes, s.keep(text))
		}
		return err
	}
	if root := t.Root(); root == types.JSON || root == types.JSONB {
		return parquet.Types.ByteArray, schema.JSONLogicalType{}, 0
	}
	return parquet.Types.ByteArray, schema.StringLogicalType{}, 0
}

func infinite() error {
	return pgerr.New(pgerr.DatetimeValueOutOfRange, "Parquet has no infinite dates and times").WithHint("Write the column as text.")
}

// decimal is choose for numeric(precision, scale).
func (s *sink) decimal(precision, scale int) (parquet.Type, schema.LogicalType, int) {
	logical := schema.NewDecimalLogicalType(int32(precision), int32(scale))
	const short, long = 9, 18 // digits that always fit into 4 and 8 bytes
	least, most := decode.DigitRange(precision)
	s.add = func(v *vector.Vector, i int) error {
		d := vector.Of[numeric.Decimal](v)[i]
		if !d.IsFinite() {
			return pgerr.New(pgerr.NumericValueOutOfRange, "Parquet has no decimals that are NaN or infinite").WithHint("Write the column as text, or as double precision.")
		}
		x, had, ok := d.Scaled()
		if !ok || had != scale || precision > long || x < least || x > most {
			return s.large(d, precision, scale)
		}
		if precision <= short {
			s.small = append(s.small, int32(x))
		} else {
			s.integers = append(s.integers, x)
		}
		return nil
	}
	switch {
	case precision <= short:
		return parquet.Types.Int32, logical, 0
	case precision <= long:
		return parquet.Types.Int64, logical, 0
	}
	return parquet.Types.FixedLenByteArray, logical, 16
}

// large adds a number of any size.
func (s *sink) large(d numeric.Decimal, precision, scale int) error {
	d, err := d.ApplyTypmod(precision, scale)
	if err != nil {
		return err
	}
	z := d.Coefficient()
	switch {
	case precision <= 9:
		s.small = append(s.small, int32(z.Int64()))
	case precision <= 18:
		s.integers = append(s.integers, z.Int64())
	default:
		var b [16]byte
		if z.Sign() < 0 {
			z.Add(z, new(big.Int).Lsh(big.NewInt(1), 128))
		}
		z.FillBytes(b[:])
		s.fixed = append(s.fixed, s.keep(b[:]))
	}
	return nil
}

// restorable tells types of PostgreSQL's own whose values can be read from their text anywhere.
func restorable(t *types.Type) bool {
	return types.Builtin(t.OID) == t && t.Category != 'S' && t != types.Bytea && t != types.JSON && !t.Unreadable() && !format.IsReg(t) && t.Kind != types.Pseudo
}
