package load

import (
	"cmp"
	"encoding/json"

	"datapunk/ext"
	"datapunk/ingest/format"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/jsonb"
	"datapunk/types/safesql"
	"datapunk/types/vector"
)

// errorRow has the values of an error table's row that may quote data.
type errorRow struct {
	raw, message, detail string
	fields               []byte // jsonb, or nil
	escaped, sealed      bool
}

// errorWriter inserts failures into an error table.
type errorWriter struct {
	table  types.OID
	insert func() (int64, error)
	window        // with the columns of errorColumns
	texts  []byte // the values of pairs
	pairs  []jsonb.Pair

	layoutOf layoutKey
	layout   []byte // jsonb
}

type layoutKey struct {
	layout          *layout
	escaped, sealed bool
}

func (l *Loader) prepareErrors(table safesql.SQL) (w *errorWriter, err error) {
	w = &errorWriter{table: l.Errors.OID}
	in, names := &ext.Input{Name: "failures", Scan: func() function.Rows { return new(w.window) }}, errorColumnNames()
	others := map[string]*types.Type{"run_id": types.Int8, "line_no": types.Int8, "fields": types.JSONB, "layout": types.JSONB}
	for _, name := range names {
		t := cmp.Or(others[name], types.Text)
		in.Columns, w.values = append(in.Columns, types.Field{Name: name, Type: t, Mod: -1}), append(w.values, vector.New(t, 1))
	}
	w.insert, err = l.s.Prepare(ext.Query{Input: in, SQL: safesql.Format("INSERT INTO %s (%s) TABLE failures", table, safesql.Idents(names)).String()})
	return w, err
}

// Flush writes the pending failures to the error table.
func (l *Loader) Flush() error {
	if len(l.pending) == 0 {
		return nil
	}
	snapshot, err := l.s.Catalog()
	if err != nil {
		return err
	}
	if l.errors == nil || l.errors.table != l.Errors.OID {
		if l.errors, err = l.prepareErrors(ext.RelationName(snapshot, l.Errors)); err != nil {
			return err
		}
	}
	sealer, err := l.sealer()
	if err != nil {
		return err
	}
	w, target := l.errors, ext.QualifiedName(snapshot, l.Target)
	for _, v := range w.values {
		v.Init(v.Type, len(l.pending))
	}
	for i := range l.pending {
		f := &l.pending[i]
		row := w.rowOf(&f.Rejected)
		if l.retried != nil {
			row.fields, f.layout = l.retried.fields, &l.retried.layout
		}
		if sealer != nil {
			err = l.seal(sealer, &row, f.Err)
		}
		if err = cmp.Or(err, w.encodeLayout(layoutKey{f.layout, row.escaped, row.sealed})); err != nil {
			return err
		}
		l.storeFailure(i, f, &row, target)
	}
	w.rows, l.pending, l.pendingBytes = vector.Sequence(w.rows, len(l.pending)), l.pending[:0], 0
	_, err = w.insert()
	return err
}

var jsonNull = []byte{byte(jsonb.Null)}

func (w *errorWriter) rowOf(r *format.Rejected) (row errorRow) {
	data := func(text string) string {
		escaped := Printable(text)
		row.escaped = row.escaped || len(escaped) != len(text)
		return escaped
	}
	row.raw, row.message, row.detail = data(r.Text), Printable(r.Err.Message), Printable(r.Err.Detail)
	if w.pairs, w.texts = w.pairs[:0], w.texts[:0]; r.Fields == nil {
		return row
	}
	for name, value := range r.Fields {
		pair := jsonb.Pair{Key: data(name), Value: jsonNull}
		if value != nil {
			start := len(w.texts)
			w.texts = append(append(w.texts, byte(jsonb.String)), data(*value)...)
			pair.Value = w.texts[start:]
		}
		w.pairs = append(w.pairs, pair)
	}
	row.fields = jsonb.NewObject(w.pairs)
	return row
}

// encodeLayout sets w.layout, which consecutive failures mostly share.
func (w *errorWriter) encodeLayout(key layoutKey) error {
	if key == w.layoutOf && w.layout != nil {
		return nil
	}
	stored := *cmp.Or(key.layout, &layout{})
	stored.Escaped, stored.Sealed = stored.Escaped || key.escaped, stored.Sealed || key.sealed
	text, err := json.Marshal(stored)
	if w.layoutOf = key; err == nil {
		w.layout, err = jsonb.Parse(string(text))
	}
	return err
}

// storeFailure fills row i of the error writer's vectors.
func (l *Loader) storeFailure(i int, f *Failure, row *errorRow, target string) {
	const runID, line, raw, fields, layout = 0, 4, 10, 11, 13
	out, op := l.errors.values, operations[f.op]
	if l.dryRun {
		op = "validate" // which is not retried
	}
	for k, text := range [...]string{1: target, l.Pipeline, Printable(f.Source), line + 1: Printable(f.Column), string(f.Err.Code), row.message, row.detail,
		f.Err.Constraint, raw: row.raw, fields + 1: op, layout: ""} {
		switch {
		case text != "" || k == raw:
			out[k].SetString(i, text)
		case k == runID:
			vector.Of[int64](out[k])[i] = f.runID
		case k == line && f.Source != "":
			vector.Of[int64](out[k])[i] = f.Line
		case k == fields && row.fields != nil:
			out[k].SetBytes(i, row.fields)
		case k == layout:
			out[k].SetBytes(i, l.errors.layout)
		default:
			out[k].SetNull(i)
		}
	}
}
