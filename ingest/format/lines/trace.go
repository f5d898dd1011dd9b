package lines

import (
	"bytes"

	"datapunk/ingest/format"
	"datapunk/ingest/format/tolerate"
)

// Tracer numbers the records of a file whose blocks are read in order. A record's number is its first line, or one more than the
// previous record's if that is larger.
type Tracer struct {
	source  *Source
	request *format.Request
	block   []byte
	offset  int64 // of block
	counted int   // the index in block that is on line
	line    int64 // 0 before the first block
	last    int64 // the previous record's number
	rows    []span
	latest  span
	unsaved int64 // records that the cursor has not passed
}

type span struct {
	line     int64
	from, to int32
}

// Trace returns the tracer for a request, or nil if it has no Reject.
func (s *Source) Trace(r *format.Request) *Tracer {
	if r.Reject == nil {
		return nil
	}
	if r.Cursor != nil {
		s.resume = *r.Cursor
	}
	return &Tracer{source: s, request: r}
}

// Block starts the next block, which must not change afterwards.
func (t *Tracer) Block(block []byte, at int64) {
	t.Save()
	if t.offset = at; t.Resumes(at) {
		t.line, t.last = t.source.resume.OffsetLine, t.source.resume.Last
	} else if t.line == 0 || at == t.source.start {
		t.line, t.last = int64(t.source.Line(at)), 0
	} else {
		t.advance(len(t.block))
	}
	t.block, t.counted = block, 0
}

// Resumes reports whether reading resumes at an offset, which is then the end of an earlier record.
func (t *Tracer) Resumes(at int64) bool { return at > 0 && at == t.source.resume.Offset }

func (t *Tracer) advance(to int) {
	t.line += int64(bytes.Count(t.block[t.counted:to], []byte{t.source.stop}))
	t.counted = to
}

func (t *Tracer) number(from, to int) span {
	t.advance(from)
	t.last = max(t.last+1, t.line)
	t.latest = span{t.last, int32(from), int32(min(to, len(t.block)))}
	t.unsaved++
	return t.latest
}

// Save moves the request's cursor past the records so far.
func (t *Tracer) Save() {
	if t == nil || t.request.Cursor == nil || t.unsaved == 0 {
		return
	}
	c, text := t.request.Cursor, t.latest.text(t.block)
	c.Offset, c.OffsetLine = t.offset+int64(t.latest.from)+int64(len(text)), t.line+int64(bytes.Count(text, []byte{t.source.stop}))
	c.Last, c.Records, t.unsaved = t.last, c.Records+t.unsaved, 0
}

func (s span) text(block []byte) []byte { return bytes.TrimRight(block[s.from:s.to], "\r\n\x1e") }

// Row records that a row of the current batch is block[from:to].
func (t *Tracer) Row(row, from, to int) {
	if row == 0 {
		t.rows = make([]span, 0, len(t.rows))
	}
	t.rows = append(t.rows, t.number(from, to))
}

// Reject reports the record block[from:to]. It returns an error if reading must stop.
func (t *Tracer) Reject(from, to int, bad format.Rejected, cause error) error {
	bad.Origin = t.number(from, to).origin(t.source.file.Name, t.block)
	return tolerate.Reject(t.request, bad, cause)
}

func (s span) origin(name string, block []byte) format.Origin {
	return format.Origin{Source: name, Line: s.line, Text: string(s.text(block))}
}

// Origins implements format.Traced.
func (t *Tracer) Origins() func(int) format.Origin {
	name, block, rows := t.source.file.Name, t.block, t.rows
	return func(row int) format.Origin { return rows[row].origin(name, block) }
}
