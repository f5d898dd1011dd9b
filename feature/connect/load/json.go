package load

import (
	"regexp"
	"slices"

	"datapunk/ingest/format"
	"datapunk/ingest/record"
)

// valueColumn receives the records of a JSON file that are not objects.
const valueColumn = "json"

// objects decodes the records of a JSON file one by one, so that they are loaded exactly as the messages of a broker are.
type objects struct {
	line    *lineLayout
	values  bool // the load has valueColumn
	scratch []record.Field
	spelled *respeller
}

// openJSON reads the file twice only if types have to be inferred.
func (o *opener) openJSON() (_ format.Table, err error) {
	columns := o.target
	if o.Transform != "" || o.NewColumns == Add {
		if columns, err = o.inferKeys(); err != nil {
			return nil, err
		}
	}
	for _, c := range o.withPath(columns) {
		o.pathValue(c)
	}
	o.file.reader.objects = &objects{line: o.file.line, values: find(columns, valueColumn) >= 0}
	o.request.Columns, o.request.Options["sample_size"] = []format.Column{}, "1"
	if o.file.reader.objects.spelled, err = o.respellJSON(columns); err != nil {
		return nil, err
	}
	return o.open(format.Options{})
}

// inferKeys returns the columns of the transform, or those of the target after it has got the new ones.
func (o *opener) inferKeys() ([]format.Column, error) {
	found, err := o.infer(format.Options{"sample_size": "-1"}) // any record may bring a new key
	if err != nil {
		return nil, err
	}
	if len(found) == 1 && found[0].Name == valueColumn && !o.readsValues() {
		found = nil
	}
	if found = o.withPath(found); o.Transform != "" {
		if o.file.columns, err = o.batchColumns(found, true); err == nil {
			o.file.passed, err = o.findPassedKeys()
		}
		return o.file.columns, err
	}
	for _, c := range found {
		if find(o.target, c.Name) >= 0 || c.Untyped || !addable(c.Name) || slices.Contains(o.generated, c.Name) {
			continue
		}
		if err := o.addColumn(c.Name, c.Type); err != nil {
			return nil, err
		}
		o.target = append(o.target, c)
	}
	return o.target, nil
}

var mentionsValues = regexp.MustCompile(`(?i)\b` + valueColumn + `\b`)

// readsValues reports whether the load has a use for records that are not objects.
func (o *opener) readsValues() bool {
	return o.NewColumns == Add || find(o.target, valueColumn) >= 0 || mentionsValues.MatchString(o.Transform)
}

// decode returns the records of a chunk, in the memory of its slot.
func (d *objects) decode(s *slot, c chunk) ([]record.Record, error) {
	s.records, s.fields = s.records[:0], s.fields[:0]
	for _, row := range c.rows {
		r := record.Record{Origin: c.origin(int(row))}
		text, start := r.Text, len(s.fields)
		if d.values && text[0] != '{' {
			text = `{"` + valueColumn + `":` + text + "}"
		}
		d.scratch, r.Err = record.FromJSONText(d.scratch[:0], text)
		d.scratch = d.line.withPath(d.scratch)
		s.fields = append(s.fields, d.scratch...)
		r.Fields = s.fields[start:]
		if err := d.spelled.respell(&r); err != nil {
			return nil, err
		}
		s.records = append(s.records, r)
	}
	return s.records, nil
}
