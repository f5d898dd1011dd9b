package predict

import (
	"bytes"
	"slices"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/record"
	"datapunk/types/vector"
)

// rowLayout describes records with the same types and names, so that they can be read without the allocations of record.Decode.
type rowLayout struct {
	count, header []byte // what precedes the null bitmap, and what lies between that and the datums
	fields        []field
	sources       []int // the field of each input; nil if the fields are concatenated instead
}

// split sets the fields to those of a record, and reports whether it has this layout.
func (l *rowLayout) split(encoded []byte) bool {
	nulls, ok := bytes.CutPrefix(encoded, l.count)
	if !ok || l.count == nil {
		return false
	}
	rest, ok := bytes.CutPrefix(nulls[(len(l.fields)+7)/8:], l.header)
	if !ok {
		return false
	}
	for i := range l.fields {
		f := &l.fields[i]
		if nulls[i/8]&(1<<(i%8)) != 0 {
			f.datum = nil
			continue
		}
		n := vector.DatumLen(f.t.Phys, rest)
		if n < 0 {
			return false
		}
		f.datum, rest = rest[:n], rest[n:]
	}
	return true
}

// learnLayout sets the layout and its fields from a record.
func (d *decoder) learnLayout(t *types.Type, encoded []byte) error {
	d.session.Lock()
	defer d.session.Unlock()
	values, err := record.Decode(encoded, d.env.Names.TypeByOID)
	if err != nil {
		return err
	}
	fields, headerEnd := make([]field, len(values)), len(encoded)
	for i, v := range values {
		if fields[i].t = v.Type.BaseType(); !v.Null(0) {
			fields[i].datum = vector.AppendDatum(nil, v, 0)
			headerEnd -= len(fields[i].datum)
		}
	}
	names := record.FieldNames(encoded)
	if t.Kind == types.Composite {
		names = nil
		for _, f := range t.Fields[:min(len(t.Fields), len(fields))] {
			names = append(names, f.Name)
		}
	}
	sources, err := d.match(names, len(fields))
	if err == nil {
		d.layout = rowLayout{bytes.Clone(encoded[:2]), bytes.Clone(encoded[2+(len(fields)+7)/8 : headerEnd]), fields, sources}
	}
	return err
}

// match returns rowLayout.sources: by name if both the row and the model have names, and otherwise by position.
func (d *decoder) match(names []string, fields int) ([]int, error) {
	byName := len(names) > 0 && d.inputs[0].Name != ""
	if !byName && fields != len(d.inputs) {
		if d.numeric {
			return nil, nil
		}
		return nil, errCount(len(d.inputs), fields)
	}
	sources := make([]int, len(d.inputs))
	for k := range sources {
		if !byName {
			sources[k] = k
		} else if sources[k] = findColumn(names, d.inputs[k].Name); sources[k] < 0 {
			return nil, pgerr.Newf(pgerr.UndefinedColumn, "the row has no column %q, which the model takes", d.inputs[k].Name).
				WithHint("ROW(...) and arrays are matched by position.")
		}
	}
	return sources, nil
}

// findColumn prefers the exact name. Those of an imported model may differ in case, or have underscores for spaces.
func findColumn(names []string, wanted string) int {
	if i := slices.Index(names, wanted); i >= 0 {
		return i
	}
	wanted = strings.ReplaceAll(wanted, " ", "_")
	return slices.IndexFunc(names, func(name string) bool { return strings.EqualFold(strings.ReplaceAll(name, " ", "_"), wanted) })
}

func (d *decoder) decodeRow(t *types.Type, encoded []byte, x []float64) error {
	if !d.layout.split(encoded) {
		if err := d.learnLayout(t, encoded); err != nil {
			return err
		}
	}
	if d.layout.sources == nil {
		return d.decodeFlat(d.layout.fields, x)
	}
	for k, source := range d.layout.sources {
		if err := d.decodeInput(k, d.layout.fields[source], x); err != nil {
			return err
		}
	}
	d.encodeNumbers(x)
	return nil
}
