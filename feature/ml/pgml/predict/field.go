package predict

import (
	"encoding/binary"
	"math"
	"strconv"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// field is a value in the form of vector.AppendDatum, or nil for null. Its type is not a domain.
type field struct {
	t     *types.Type
	datum []byte
}

// datumOf returns a datum that is valid until the next call.
func (d *decoder) datumOf(v *vector.Vector, i int) []byte {
	if v.Type.Phys == types.Numeric { // reading may convert the whole vector
		d.session.Lock()
		defer d.session.Unlock()
	}
	d.datum = vector.AppendDatum(d.datum[:0], v, i)
	return d.datum
}

// load returns the field as a vector that is valid until the next call.
func (d *decoder) load(f field) *vector.Vector {
	d.scratch.Init(f.t, 1)
	d.scratch.DecodeDatum(0, f.datum)
	return &d.scratch
}

// text returns what a cast to text would, after trim_scale for a numeric.
func (d *decoder) text(f field) string {
	if f.t.OID == types.OIDBool {
		return strconv.FormatBool(f.datum[0] != 0)
	}
	if f.t.OID == types.OIDText || f.t.OID == types.OIDVarchar {
		_, prefix := binary.Uvarint(f.datum)
		return string(f.datum[prefix:])
	}
	d.session.Lock()
	defer d.session.Unlock()
	text := string(format.AppendText(nil, d.env.Format, d.load(f), 0))
	if f.t.OID == types.OIDNumeric && strings.Contains(text, ".") {
		return strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
	}
	if f.t.OID == types.OIDBPChar {
		return strings.TrimRight(text, " ")
	}
	return text
}

func (d *decoder) number(f field) (float64, error) {
	if f.datum == nil {
		return math.NaN(), nil
	}
	switch f.t.OID {
	case types.OIDFloat4:
		return float64(math.Float32frombits(binary.LittleEndian.Uint32(f.datum))), nil
	case types.OIDFloat8:
		return math.Float64frombits(binary.LittleEndian.Uint64(f.datum)), nil
	case types.OIDBool:
		return float64(f.datum[0]), nil
	case types.OIDInt2:
		return float64(int16(binary.LittleEndian.Uint16(f.datum))), nil
	case types.OIDInt4:
		return float64(int32(binary.LittleEndian.Uint32(f.datum))), nil
	case types.OIDInt8:
		return float64(int64(binary.LittleEndian.Uint64(f.datum))), nil
	case types.OIDNumeric:
		return d.load(f).Number(0).Float64()
	}
	return parseNumber(d.text(f), 64)
}

func parseNumber(text string, bits int) (float64, error) {
	if text = strings.TrimSpace(text); strings.EqualFold(text, "null") {
		return math.NaN(), nil
	}
	x, err := strconv.ParseFloat(text, bits)
	if err != nil {
		return 0, pgerr.Newf(pgerr.DatatypeMismatch, "the model takes a number, but got %.40q", text)
	}
	return x, nil
}

// appendNumbers appends a number, the elements of an array, or those of a value that prints as a list: a vector or an array literal.
func (d *decoder) appendNumbers(x []float64, f field) ([]float64, error) {
	if f.datum == nil || f.t.Phys != types.Bytes {
		number, err := d.number(f)
		return append(x, number), err
	}
	if isArray(f.t) {
		_, prefix := binary.Uvarint(f.datum)
		return d.appendElements(x, f.datum[prefix:], f.t.Elem)
	}
	bits := 64
	if f.t.Form != nil { // the elements of a vector have single precision
		bits = 32
	}
	for text := range strings.SplitSeq(strings.Trim(d.text(f), "[]{} "), ",") {
		number, err := parseNumber(text, bits)
		if err != nil {
			return nil, err
		}
		x = append(x, number)
	}
	return x, nil
}

func (d *decoder) appendElements(x []float64, encoded []byte, element *types.Type) ([]float64, error) {
	a := &d.elements
	if err := a.Read(encoded, element); err != nil || a.N == 0 {
		return x, err
	}
	switch dense := !a.Elems.Nulls.Any(); {
	case dense && element.OID == types.OIDFloat8:
		return append(x, vector.Of[float64](a.Elems)[:a.N]...), nil
	case dense && element.OID == types.OIDFloat4:
		for _, number := range vector.Of[float32](a.Elems)[:a.N] {
			x = append(x, float64(number))
		}
		return x, nil
	}
	buffer := make([]byte, 0, 32)
	for i := range a.N {
		f := field{t: element.BaseType()}
		if !a.Elems.Null(i) {
			f.datum = vector.AppendDatum(buffer, a.Elems, i)
		}
		number, err := d.number(f)
		if err != nil {
			return nil, err
		}
		x = append(x, number)
	}
	return x, nil
}
