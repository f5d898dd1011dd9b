// Package record encodes row values as bytes: the results of ROW(…), composite columns and whole-row references.
//
// A record is
//
//	| field count u16 | null bitmap, whole bytes | field count × type OID u32 | names | datums of the fields that are not null |
//
// Numbers are little-endian, and the datums are encoded by vector.AppendDatum. The names are present if the highest bit of the
// count is set, which it is for an anonymous row with named columns:
//
//	| length u16 | names, each with a zero byte behind it |
//
// If the next bit is set, the type OIDs are followed by the OIDs of the fields' shapes (types.Type.Shape), with which rows of
// user-defined types can be compared without a catalog. An anonymous record may end with an Ordering.
package record

import (
	"encoding/binary"
	"math"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/vector"
)

// hasNames is the bit of the field count that marks the presence of names. It is free, since a row has at most 1,664 columns.
const hasNames = 1 << 15

// hasShapes is the bit that marks the presence of shapes.
const hasShapes = 1 << 14

// Names is the fields' names as a record holds them; nil for none, or if they are longer
// than it can hold.
type Names []byte

// NewNames makes the names of all fields.
func NewNames(list []string) Names {
	var b []byte
	for _, n := range list {
		b = append(append(b, n...), 0)
	}
	if len(b) > math.MaxUint16 {
		return nil
	}
	return b
}

// Append appends the record of row i of the columns.
func Append(dst []byte, cols []*vector.Vector, i int) []byte { return AppendNamed(dst, nil, cols, i) }

// AppendNamed is Append with names for the fields.
func AppendNamed(dst []byte, names Names, cols []*vector.Vector, i int) []byte {
	var ordering Ordering
	if len(names) > 0 {
		ordering = orderingOf(cols)
	}
	return AppendOrdered(dst, names, ordering, cols, i)
}

// AppendOrdered is AppendNamed for a caller that knows the collations of the fields.
func AppendOrdered(dst []byte, names Names, ordering Ordering, cols []*vector.Vector, i int) []byte {
	n := uint16(len(cols))
	if len(names) > 0 {
		n |= hasNames
	}
	for _, c := range cols {
		if c.Type.Schema != types.PgCatalog {
			n |= hasShapes
		}
	}
	dst = binary.LittleEndian.AppendUint16(dst, n)
	nulls := len(dst)
	dst = append(dst, make([]byte, (len(cols)+7)/8)...)
	for k, c := range cols {
		if c.Null(i) {
			dst[nulls+k/8] |= 1 << (k % 8)
		}
		dst = binary.LittleEndian.AppendUint32(dst, uint32(c.Type.OID))
	}
	if n&hasShapes != 0 {
		for _, c := range cols {
			dst = binary.LittleEndian.AppendUint32(dst, uint32(c.Type.Shape().OID))
		}
	}
	if len(names) > 0 {
		dst = append(binary.LittleEndian.AppendUint16(dst, uint16(len(names))), names...)
	}
	for _, c := range cols {
		if !c.Null(i) {
			dst = vector.AppendDatum(dst, c, i)
		}
	}
	return append(dst, ordering...)
}

// Types reads the fields' types.
func Types(b []byte) ([]types.OID, bool) {
	out, _, _, _, ok := head(b)
	return out, ok
}

// FieldNames reads the fields' names, nil if a record has none.
func FieldNames(b []byte) []string {
	oids, _, names, _, ok := head(b)
	if !ok || len(names) == 0 {
		return nil
	}
	return strings.SplitN(string(names), "\x00", len(oids)+1)[:len(oids)]
}

// head decodes the header before the datums.
func head(b []byte) (oids, shapes []types.OID, names Names, datums []byte, ok bool) {
	if len(b) < 2 {
		return nil, nil, nil, nil, false
	}
	count := binary.LittleEndian.Uint16(b)
	n := int(count &^ (hasNames | hasShapes))
	datums = b[min(2+(n+7)/8, len(b)):]
	numbers := func() []types.OID {
		if len(datums) < 4*n {
			return nil
		}
		list := make([]types.OID, n)
		for i := range list {
			list[i] = types.OID(binary.LittleEndian.Uint32(datums[4*i:]))
		}
		datums = datums[4*n:]
		return list
	}
	if oids = numbers(); oids == nil {
		return nil, nil, nil, nil, false
	}
	if count&hasShapes != 0 {
		if shapes = numbers(); shapes == nil {
			return nil, nil, nil, nil, false
		}
	}
	if count&hasNames != 0 {
		if len(datums) < 2 || len(datums) < 2+int(binary.LittleEndian.Uint16(datums)) {
			return nil, nil, nil, nil, false
		}
		end := 2 + int(binary.LittleEndian.Uint16(datums))
		names, datums = Names(datums[2:end]), datums[end:]
	}
	return oids, shapes, names, datums, true
}

// Decode reads a record into vectors of one row; find gives the type of an OID, or nil
// for its shape.
func Decode(b []byte, find func(types.OID) *types.Type) ([]*vector.Vector, error) {
	cols, _, err := decode(b, find)
	return cols, err
}

func decode(b []byte, find func(types.OID) *types.Type) ([]*vector.Vector, Ordering, error) {
	corrupt := func() ([]*vector.Vector, Ordering, error) {
		return nil, nil, pgerr.New(pgerr.DataCorrupted, "record value is corrupt")
	}
	oids, shapes, _, rest, ok := head(b)
	if !ok {
		return corrupt()
	}
	cols := make([]*vector.Vector, len(oids))
	for i, oid := range oids {
		t := find(oid)
		if t == nil && shapes != nil {
			t = types.ShapeOf(shapes[i])
		}
		if t == nil {
			return corrupt()
		}
		cols[i] = vector.New(t, 1)
		if b[2+i/8]&(1<<(i%8)) != 0 {
			cols[i].SetNull(0)
			continue
		}
		if rest, ok = cols[i].DecodeDatum(0, rest); !ok {
			return corrupt()
		}
	}
	return cols, rest, nil
}
