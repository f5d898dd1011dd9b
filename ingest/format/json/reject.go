package json

import (
	"bytes"
	stdjson "encoding/json"

	"datapunk/ingest/format"
	"datapunk/ingest/format/spelling"
	"datapunk/ingest/format/tolerate"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/jsonb"
	"datapunk/types/vector"
)

// sniffLines decides for a sample that may have broken records whether each record has one line, and whether they are objects.
func (t *table) sniffLines(sample []byte) {
	const enough = 100 // lines
	t.byLine, t.objects = !t.array, t.array && t.hasObject(sample)
	for i, n := 0, 0; t.byLine && i < len(sample) && n < enough; n++ {
		stop := lineEnd(sample, i)
		t.objects = t.objects || sample[i] == '{'
		if (sample[i] == '{' || sample[i] == '[') && end(sample[:stop], i) < 0 {
			whole := end(sample, i)
			indented := n == 0 && skipSpace(sample, i+1) > stop
			t.byLine = !indented && (whole < 0 || !stdjson.Valid(sample[i:whole]))
		}
		i = skipSpace(sample, stop)
	}
}

// lineEnd returns the index after the line that contains i.
func lineEnd(b []byte, i int) int {
	if n := bytes.IndexByte(b[i:], '\n'); n >= 0 {
		return i + n + 1
	}
	return len(b)
}

// extent returns the end of the record at i, as end does. If records are rejected by line and this one is broken, it returns the end
// of the line. stop caches that end between calls.
func (t *table) extent(b []byte, i int, stop *int) (to int, broken bool) {
	if t.tracer == nil || !t.byLine {
		return end(b, i), false
	}
	if i < *stop {
		return end(b, i), false // the line has been checked
	}
	*stop = lineEnd(b, i)
	line := b[:*stop]
	to = end(line, i)
	for next := to; next >= 0; next = end(line, next) {
		if next = skipSpace(line, next); next == len(line) {
			return to, false
		}
		if t.objects && (line[i] != '{' || line[next] != '{') {
			break
		}
	}
	return *stop, true
}

// noteValid is like note, but ignores a record that will be rejected.
func (t *table) noteValid(record []byte, at int64) (valid bool, err error) {
	if t.tracer == nil {
		return true, t.note(record, at)
	}
	if t.objects && record[0] != '{' {
		return false, nil
	}
	known := len(t.columns)
	t.lines.Unlocated = true
	err = t.note(record, at)
	if t.lines.Unlocated = false; err == nil || !tolerate.Skippable(err) {
		return true, err
	}
	for _, c := range t.columns[known:] {
		delete(t.byKey, c.key)
	}
	t.columns = t.columns[:known]
	return false, nil
}

// Origins implements format.Traced.
func (r *rows) Origins() func(int) format.Origin { return r.t.tracer.Origins() }

// tracedRecord reads the record that ends at stop into row i, or rejects it.
func (r *rows) tracedRecord(out []*vector.Vector, i, stop int, broken bool) (read bool, err error) {
	t, start := r.t, r.at
	t.lines.Unlocated, r.failed = true, ""
	switch {
	case broken:
		err = t.invalid(0, r.block[start:stop])
	case t.objects && r.block[start] != '{':
		err = pgerr.Newf(pgerr.InvalidTextRepresentation, "%s is not a JSON object", short(r.block[start:stop]))
	case len(out) > 0 || t.request.Cursor == nil:
		err = r.record(out, i, stop)
	}
	if t.lines.Unlocated, r.at = false, stop; err == nil {
		var place int
		if place, err = tolerate.CheckNulls(t.request.Values, out, i); err == nil {
			t.tracer.Row(i, start, stop)
			return true, nil
		}
		r.failed = t.columns[r.asked[place]].Name
	}
	bad := format.Rejected{Column: r.failed}
	if r.failed != "" {
		var unsettled error
		if bad.Fields, unsettled = t.inputTexts(r.block[start:stop]); unsettled != nil {
			return false, unsettled
		}
	}
	clear(r.filled)
	tolerate.Discard(out, i)
	return false, t.tracer.Reject(start, stop, bad, err)
}

// inputTexts returns the members of a record as the input functions of their columns take them, or nil if it is not a valid object.
func (t *table) inputTexts(record []byte) (map[string]*string, error) {
	object, err := jsonb.ParseUntil(string(record), t.request.Interrupt)
	if err != nil || record[0] != '{' {
		return nil, nil
	}
	texts := map[string]*string{}
	for i, c := range t.columns {
		value, ok := jsonb.Lookup(object, c.key)
		if texts[c.Name] = nil; !ok || jsonb.KindOf(value) == jsonb.Null {
			continue
		}
		text := format.Literal(c.Type, value)
		if texts[c.Name] = &text; types.IsJSON(c.Type) {
			text = string(jsonb.AppendText(nil, value))
		} else if jsonb.KindOf(value) == jsonb.String && t.spellings.Columns[i].Class != spelling.None {
			switch standard, err := t.spellings.Standard(i, []byte(text), nil); {
			case err != nil && !tolerate.Skippable(err):
				return nil, err
			case err == nil && standard == nil:
				texts[c.Name] = nil
			case err == nil:
				text = string(standard)
			}
		}
	}
	return texts, nil
}
