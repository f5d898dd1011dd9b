package csv

import (
	"bytes"
	"slices"

	"datapunk/ingest/format"
	"datapunk/ingest/format/lines"
	"datapunk/ingest/format/tolerate"
	"datapunk/internal/pgerr"
	"datapunk/types/vector"
)

// Origins implements format.Traced.
func (r *rows) Origins() func(int) format.Origin { return r.t.tracer.Origins() }

// traceBlock gives the block to the tracer. Values are unescaped in place, so the reader may need a copy.
func (r *rows) traceBlock() {
	if r.t.tracer.Block(r.block, r.start); r.t.backslashes || bytes.IndexByte(r.block, r.t.escape) >= 0 {
		r.block = append(make([]byte, 0, len(r.block)+lines.Room), r.block...)
	}
}

// finishLine skips the line end of the record after which reading resumes, and rejects any text before it.
func (r *rows) finishLine() error {
	if r.at = bytes.IndexByte(r.block, r.t.end) + 1; len(bytes.Trim(r.block[:r.at], "\r\n\x1a\x1e")) == 0 {
		return nil
	}
	return r.t.tracer.Reject(0, r.at, format.Rejected{}, pgerr.New(pgerr.BadCopyFileFormat, "the previous line was continued after it had been loaded"))
}

const lineEnds = "\r\n\x1e"

// notData returns the length of the line that a text begins with if the request skips it, and otherwise 0.
func (t *table) notData(text []byte) int {
	var rest []byte
	if t.width < 2 {
		return 0
	} else if text[0] == t.delim && t.request.SkipEmpty {
		rest = bytes.TrimLeft(text, string(rune(t.delim)))
	} else if t.request.SkipHeaders && len(t.headerLine) > 0 && (text[0] == t.headerLine[0] || text[0] == 0xef) {
		if rest = bytes.TrimPrefix(text, []byte("\ufeff")); !bytes.HasPrefix(rest, t.headerLine) {
			return 0
		}
		rest = rest[len(t.headerLine):]
	}
	if t.end != '\r' {
		rest = bytes.TrimLeft(rest, "\r")
	}
	if len(rest) == 0 || rest[0] != t.end {
		return 0
	}
	return len(text) - len(rest) + 1
}

// tracedRecord is like record, but rejects a record that cannot be read.
func (r *rows) tracedRecord(out []*vector.Vector, i int) (bool, error) {
	t, start := r.t, r.at
	if length := t.notData(r.block[start:]); length > 0 {
		r.at += length
		return false, t.tracer.Reject(start, r.at, format.Rejected{}, format.ErrNotData)
	}
	t.lines.Unlocated, r.failed = true, nil
	some, err := r.record(out, i)
	if t.lines.Unlocated = false; some {
		var place int
		if place, err = tolerate.CheckNulls(t.request.Values, out, i); err == nil {
			t.tracer.Row(i, start, r.at)
			return true, nil
		}
		r.failed = r.asked[place]
	}
	if err == nil {
		return false, nil
	}
	if r.at == start {
		return false, t.mixedLineEnds(r.start + int64(start))
	}
	var bad format.Rejected
	if r.failed != nil {
		fields, unsettled := r.inputTexts()
		if bad.Column, bad.Fields = r.failed.Name, fields; unsettled != nil {
			return false, unsettled
		}
	}
	tolerate.Discard(out, i)
	return false, t.tracer.Reject(start, r.at, bad, err)
}

// inputTexts returns the values of the current record as the input functions of their types take them.
func (r *rows) inputTexts() (map[string]*string, error) {
	texts, values := make(map[string]*string, len(r.asked)), make([]string, len(r.asked))
	for place, c := range r.asked {
		f := r.fields[place]
		text := r.block[f.from:f.to]
		if standard, err := r.t.spellings.Standard(c.index, text, nil); err == nil {
			text = standard
		} else if !tolerate.Skippable(err) {
			return nil, err
		}
		if values[place], texts[c.Name] = string(text), &values[place]; f.null || len(text) == 0 && c.Type.Category != 'S' {
			texts[c.Name] = nil
		}
	}
	return texts, nil
}

// rejects reports whether a sampled record will be rejected for its shape, so that it says nothing about types.
func (t *table) rejects(r record, width int) bool {
	n := len(r.values)
	return t.tolerant && (n < width && !t.padded || n > width+1 || n > width && len(r.values[width].text) > 0 ||
		slices.ContainsFunc(r.values, func(v sampled) bool { return v.quoting == stray }))
}
