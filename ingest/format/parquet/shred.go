package parquet

import (
	"math"
	"math/big"
	"slices"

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

// shredder makes parts and sinks.
type shredder struct {
	values *format.Context
	sinks  []*sink
	schema []thriftFields       // depth first
	named  map[string]types.OID // columns that are text in the file, but for who reads the types besides
}

// part makes that of a type, and its place in the schema. Everything may be null.
func (b *shredder) part(c ingest.Column, parent []string, definition, repetition int16) *part {
	p := &part{definition: definition + 1, first: len(b.sinks), shredder: b}
	root, mod := c.Type, c.Mod
	for root.Kind == types.Domain {
		root, mod = root.Base, root.BaseMod
	}
	e, path := element{name: c.Name, repetition: fieldOptional}, append(slices.Clone(parent), c.Name)
	switch {
	case root.IsArray():
		p.array, p.again = root, repetition+1
		e.children, e.logical.id = 1, logicalList
		list := element{name: "list", repetition: fieldRepeated, children: 1}
		b.schema = append(b.schema, e.encode(c.FieldID), list.encode(0))
		item := ingest.Column{Name: "element", Type: root.Elem, Mod: mod, FieldID: c.ElementID}
		p.fields = []*part{b.part(item, append(path, list.name), definition+2, repetition+1)}
	case root.Kind == types.Composite && len(root.Fields) > 0:
		e.children = len(root.Fields)
		b.schema = append(b.schema, e.encode(c.FieldID))
		for _, f := range root.Fields {
			p.fields = append(p.fields, b.part(ingest.Column{Name: f.Name, Type: f.Type, Mod: f.Mod}, path, definition+1, repetition))
		}
	default:
		s := &sink{element: e, path: path, maxDefinition: definition + 1, maxRepetition: repetition}
		s.physical, s.logical, s.length = s.choose(root, mod, b.values)
		p.sink, b.sinks, b.schema = s, append(b.sinks, s), append(b.schema, s.encode(c.FieldID))
		if definition == 0 && s.physical == typeByteArray && restorable(root) {
			b.named[c.Name] = root.OID
		}
	}
	p.end = len(b.sinks)
	return p
}

// entry is one without a value.
func (p *part) entry(definition, repetition int16) {
	for _, s := range p.shredder.sinks[p.first:p.end] {
		if s.definitions = append(s.definitions, definition); s.maxRepetition > 0 {
			s.repetitions = append(s.repetitions, repetition)
		}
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

// choose finds what values of a type are in the file, and how they get there. Those for which Parquet has nothing are text.
func (s *sink) choose(t *types.Type, mod int32, values *format.Context) (physicalType, logicalType, int) {
	switch t.Root() {
	case types.BoolType:
		s.add = func(v *vector.Vector, i int) error {
			s.plain = append(s.plain, byte(b2i(vector.Of[bool](v)[i])))
			return nil
		}
		return typeBoolean, logicalType{}, 0
	case types.Int2:
		s.add = func(v *vector.Vector, i int) error {
			s.addInt32(int32(vector.Of[int16](v)[i]))
			return nil
		}
		return typeInt32, logicalType{id: logicalInteger, bits: 16, signed: true}, 0
	case types.Int4:
		s.add = func(v *vector.Vector, i int) error { s.addInt32(vector.Of[int32](v)[i]); return nil }
		return typeInt32, logicalType{}, 0
	case types.Int8, types.Oid:
		s.add = func(v *vector.Vector, i int) error {
			s.addInt64(vector.Of[int64](v)[i])
			return nil
		}
		return typeInt64, logicalType{}, 0
	case types.Float4:
		s.add = func(v *vector.Vector, i int) error { s.addInt32(vector.Of[int32](v)[i]); return nil }
		return typeFloat, logicalType{}, 0
	case types.Float8:
		s.add = func(v *vector.Vector, i int) error {
			s.addInt64(vector.Of[int64](v)[i])
			return nil
		}
		return typeDouble, logicalType{}, 0
	case types.Date:
		s.add = func(v *vector.Vector, i int) error {
			if !vector.Of[datetime.Date](v)[i].IsFinite() {
				return infinite()
			}
			s.addInt32(vector.Of[int32](v)[i] + decode.EpochDays)
			return nil
		}
		return typeInt32, logicalType{id: logicalDate}, 0
	case types.Time:
		s.add = func(v *vector.Vector, i int) error {
			s.addInt64(vector.Of[int64](v)[i])
			return nil
		}
		return typeInt64, logicalType{id: logicalTime, unit: decode.Micros}, 0
	case types.Timestamp, types.Timestamptz:
		s.add = func(v *vector.Vector, i int) error {
			if !vector.Of[datetime.Timestamp](v)[i].IsFinite() {
				return infinite()
			}
			if vector.Of[int64](v)[i] >= math.MaxInt64-decode.EpochMicros {
				return pgerr.New(pgerr.DatetimeValueOutOfRange, "timestamp out of range for Parquet").WithHint("Write the column as text.")
			}
			s.addInt64(vector.Of[int64](v)[i] + decode.EpochMicros)
			return nil
		}
		return typeInt64, logicalType{id: logicalTimestamp, unit: decode.Micros, utc: t.Root() == types.Timestamptz}, 0
	case types.UUID:
		s.add = func(v *vector.Vector, i int) error { s.plain = append(s.plain, v.Bytes(i)...); return nil }
		return typeFixedLenByteArray, logicalType{id: logicalUUID}, 16
	case types.Bytea:
		s.add = func(v *vector.Vector, i int) error { s.addBytes(v.Bytes(i)); return nil }
		return typeByteArray, logicalType{}, 0
	case types.NumericType:
		if precision, scale, ok := numeric.SplitTypmod(mod); ok && precision <= 38 && scale >= 0 && scale <= precision {
			return s.decimal(precision, scale)
		}
	}
	var text []byte
	s.add = func(v *vector.Vector, i int) (err error) {
		if text, err = format.Text(text[:0], values, v, i); err == nil {
			s.addBytes(text)
		}
		return err
	}
	if root := t.Root(); root == types.JSON || root == types.JSONB {
		return typeByteArray, logicalType{id: logicalJSON}, 0
	}
	return typeByteArray, logicalType{id: logicalString}, 0
}

func infinite() error {
	return pgerr.New(pgerr.DatetimeValueOutOfRange, "Parquet has no infinite dates and times").WithHint("Write the column as text.")
}

// decimal is choose for numeric(precision, scale).
func (s *sink) decimal(precision, scale int) (physicalType, logicalType, int) {
	logical := logicalType{id: logicalDecimal, precision: precision, scale: scale}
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
			s.addInt32(int32(x))
		} else {
			s.addInt64(x)
		}
		return nil
	}
	switch {
	case precision <= short:
		return typeInt32, logical, 0
	case precision <= long:
		return typeInt64, logical, 0
	}
	return typeFixedLenByteArray, logical, 16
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
		s.addInt32(int32(z.Int64()))
	case precision <= 18:
		s.addInt64(z.Int64())
	default:
		var b [16]byte
		if z.Sign() < 0 {
			z.Add(z, new(big.Int).Lsh(big.NewInt(1), 128))
		}
		z.FillBytes(b[:])
		s.plain = append(s.plain, b[:]...)
	}
	return nil
}

// restorable tells types of PostgreSQL's own whose values can be read from their text anywhere.
func restorable(t *types.Type) bool {
	return types.Builtin(t.OID) == t && t.Category != 'S' && t != types.Bytea && t != types.JSON && !t.Unreadable() && !format.IsReg(t) && t.Kind != types.Pseudo
}
