package table

import (
	"bytes"
	"cmp"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/kernel"
	"datapunk/types/ranges"
	"datapunk/types/record"
	"datapunk/types/rowcodec"
	"datapunk/types/vector"
)

// RecordConverter adapts stored composite values, at any depth within a value, to the present attributes of their
// types. It removes the fields of dropped attributes, and appends a null for each attribute that was added later.
type RecordConverter struct {
	Find func(types.OID) *types.Type
	// Row, if not 0, is a composite type whose attributes have changed position. Places then gives the old position of
	// each of its attributes, or -1 for a new one.
	Row    types.OID
	Places []int

	dropped []desc.DroppedField
	storing bool // convert to the stored form instead, by inserting a null for each dropped attribute
}

// adapt converts the composite values in row i of a column that was just decoded from their stored form to the present
// attributes of their types (desc.Column.ShortRecords).
func (t *Table) adapt(column int16, v *vector.Vector, i int) error {
	s, ok := t.converterFor(column, v, i)
	if !ok {
		return nil
	}
	b, err := s.Convert(t.Types[column-1], v.Bytes(i))
	if err == nil && !bytes.Equal(b, v.Bytes(i)) {
		v.SetBytes(i, b)
	}
	return err
}

// converterFor returns the converter for row i of a column, if its value may need one. An empty value does not: it
// stands for an out-of-line value that was not fetched.
func (t *Table) converterFor(column int16, v *vector.Vector, i int) (s RecordConverter, ok bool) {
	c := &t.Desc.Columns[column-1]
	if t.stored == nil || !c.ShortRecords || !s.Affects(t.Types[column-1]) || v == nil || v.Null(i) || v.Len(i) == 0 {
		return s, false
	}
	return RecordConverter{Find: t.findType, dropped: c.DroppedFields}, true
}

// AsStored returns a table that decodes composite values as they are stored. Column segments hold that form too.
func (t *Table) AsStored() *Table { return cmp.Or(t.stored, t) }

// Encode appends row i of cols, which is indexed by column number, in its stored form.
func (t *Table) Encode(dst []byte, h rowcodec.Header, cols []*vector.Vector, i int) ([]byte, error) {
	if t.stored == nil {
		return t.codec.Encode(dst, h, cols, i), nil
	}
	cols = slices.Clone(cols)
	for k, v := range cols {
		s, ok := t.converterFor(int16(k+1), v, i)
		if !ok || s.dropped == nil {
			continue
		}
		s.storing = true
		b, err := s.Convert(t.Types[k], v.Bytes(i))
		if err != nil {
			return nil, err
		}
		cols[k] = vector.New(v.Type, 1)
		cols[k].SetBytes(0, b)
		cols[k].Const = true
	}
	return t.codec.Encode(dst, h, cols, i), nil
}

// EncodesRows reports whether EncodeRows may be used, which converts no composite values.
func (t *Table) EncodesRows() bool { return t.stored == nil }

// EncodeRows is Encode for the first n rows, as in rowcodec.Codec.EncodeRows.
func (t *Table) EncodeRows(rows *rowcodec.Rows, h rowcodec.Header, cols []*vector.Vector, n int) {
	t.codec.EncodeRows(rows, h, cols, n)
}

// Affects reports whether the values of a type contain composite values.
func (s *RecordConverter) Affects(t *types.Type) bool {
	switch t = t.Root(); {
	case t.IsArray():
		return s.Affects(t.Elem)
	case t.Subtype != nil:
		return s.Affects(t.Subtype)
	}
	return t.Kind == types.Composite
}

// Convert rewrites the value b so that all composite values in it have the current attributes of their types. t must be
// a type for which Affects is true.
func (s *RecordConverter) Convert(t *types.Type, b []byte) ([]byte, error) {
	t = t.Root()
	if t.IsArray() {
		a, err := array.Decode(b, t.Elem)
		if err != nil {
			return nil, err
		}
		elems := vector.New(t.Elem, a.N)
		for i := range a.N {
			if a.Elems.Null(i) {
				elems.SetNull(i)
				continue
			}
			e, err := s.Convert(t.Elem, a.Elems.Bytes(i))
			if err != nil {
				return nil, err
			}
			elems.SetBytes(i, e)
		}
		a.Elems = elems
		return a.Bytes(), nil
	}
	if t.Subtype != nil {
		return s.bounds(t, b)
	}
	nested := slices.ContainsFunc(t.Fields, func(f types.Field) bool { return s.Affects(f.Type) })
	moved := t.OID == s.Row || slices.ContainsFunc(s.dropped, func(d desc.DroppedField) bool { return d.Type == t.OID })
	if stored, ok := record.Types(b); ok && len(stored) == len(t.Fields) && !moved && !nested {
		return b, nil
	}
	fields, err := record.Decode(b, s.Find)
	if err != nil {
		return nil, err
	}
	if s.storing && len(fields) > len(t.Fields) {
		return nil, pgerr.Newf(pgerr.DatatypeMismatch, "type %s has lost an attribute since the value was computed", t.Name)
	}
	for _, d := range slices.Backward(s.dropped) {
		if !s.storing && d.Type == t.OID && d.Position < len(fields) {
			fields = slices.Delete(fields, d.Position, d.Position+1)
		}
	}
	if t.OID == s.Row {
		old := fields
		fields = make([]*vector.Vector, len(s.Places))
		for i, place := range s.Places {
			if place < 0 || place >= len(old) || old[place].Null(0) {
				fields[i] = vector.NullConst(t.Fields[i].Type)
			} else {
				fields[i] = old[place]
			}
		}
	}
	for len(fields) < len(t.Fields) {
		fields = append(fields, vector.NullConst(t.Fields[len(fields)].Type))
	}
	for i, f := range fields {
		if f.Null(0) || !s.Affects(f.Type) {
			continue
		}
		e, err := s.Convert(f.Type, f.Bytes(0))
		if err != nil {
			return nil, err
		}
		fields[i] = vector.New(f.Type, 1)
		fields[i].SetBytes(0, e)
	}
	for _, d := range s.dropped {
		if s.storing && d.Type == t.OID && d.Position <= len(fields) {
			fields = slices.Insert(fields, d.Position, vector.NullConst(types.BoolType))
		}
	}
	return record.Append(nil, fields, 0), nil
}

// bounds applies Convert to the bounds of a range or multirange over a composite type.
func (s *RecordConverter) bounds(t *types.Type, b []byte) ([]byte, error) {
	k := kernel.Ranges(t)
	list, err := k.List(t, b)
	if err != nil {
		return nil, err
	}
	for i := range list {
		for _, end := range []*ranges.Bound{&list[i].Lower, &list[i].Upper} {
			if end.Value == nil {
				continue
			}
			e, err := s.Convert(t.Subtype, end.Value.Bytes(end.Row))
			if err != nil {
				return nil, err
			}
			end.Value, end.Row = vector.New(t.Subtype, 1), 0
			end.Value.SetBytes(0, e)
		}
	}
	return k.Value(t, list), nil
}
