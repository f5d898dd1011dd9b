package files

import (
	"datapunk/ingest/format"
	"datapunk/ingest/format/tolerate"
	pgformat "datapunk/types/format"
	"datapunk/types/vector"
)

// Origins implements format.Traced.
func (r *rows) Origins() func(int) format.Origin { return r.origins }

// trace locates the n rows that were just read. Rows of a format without lines are numbered.
func (r *rows) trace(n int) {
	if traced, ok := r.current.(format.Traced); ok {
		r.origins = traced.Origins()
		return
	}
	name, first := Redacted(r.of.name), r.of.rowsRead+1
	r.of.rowsRead += int64(n)
	r.origins = func(row int) format.Origin { return format.Origin{Source: name, Line: first + int64(row)} }
}

// rejectUnfit converts a batch row by row, after it has failed as a whole. It returns how many rows remain.
func (r *rows) rejectUnfit(out []*vector.Vector, n int) (int, error) {
	stored, origins := make([]*vector.Vector, len(out)), r.origins
	for i, o := range r.outputs {
		if stored[i] = o.buffer; o.buffer == nil && o.constant == nil {
			stored[i] = vector.New(out[i].Type, n)
			stored[i].Gather(0, out[i], vector.Sequence(nil, n))
		}
		out[i].Init(out[i].Type, out[i].Cap())
	}
	var kept []int
	for row := range n {
		column, err := r.convertRow(stored, row, out, len(kept))
		if err == nil {
			kept = append(kept, row)
			continue
		}
		tolerate.Discard(out, len(kept))
		bad := format.Rejected{Origin: origins(row), Column: column, Fields: r.inputTexts(stored, row)}
		if err := tolerate.Reject(&r.of.t.request, bad, err); err != nil {
			return 0, err
		}
	}
	r.origins = func(row int) format.Origin { return origins(kept[row]) }
	return len(kept), nil
}

// convertRow copies one row to out, and returns the name of the column that fails.
func (r *rows) convertRow(stored []*vector.Vector, row int, out []*vector.Vector, to int) (string, error) {
	for i, o := range r.outputs {
		value := vector.New(out[i].Type, 1)
		if o.buffer != nil {
			o.buffer = vector.New(o.stored.Type, 1)
			o.buffer.Set(0, stored[i], row)
		} else if o.constant == nil {
			value.Set(0, stored[i], row)
		}
		if err := r.complete(o, value, 1); err != nil {
			return r.of.t.columns[o.column].Name, err
		}
		out[i].Set(to, value, 0)
	}
	return "", nil
}

func (r *rows) inputTexts(stored []*vector.Vector, row int) map[string]*string {
	texts := map[string]*string{}
	for i, o := range r.outputs {
		v, at, c := stored[i], row, r.of.t.columns[o.column]
		if o.constant != nil {
			v, at = o.constant, 0
		}
		if texts[c.Name] = nil; v.Null(at) {
			continue
		}
		written, err := pgformat.Text(nil, r.of.t.request.Neutral(), v, at)
		if err != nil {
			return nil
		}
		texts[c.Name] = new(string(written))
	}
	return texts
}
