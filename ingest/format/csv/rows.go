package csv

import (
	"bytes"
	"slices"

	"datapunk/ingest/format"
	"datapunk/ingest/format/guess"
	"datapunk/ingest/format/lines"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/types"
	text "datapunk/types/format"
	"datapunk/types/vector"
)

// rows are those of a part.
type rows struct {
	t      *table
	blocks *lines.Blocks
	block  []byte
	start  int64 // of the block
	at     int   // the next record
	into   []int // for each value of a record the place of its column in what is asked for, or -1
	asked  []*column
	texts  []int   // places of those of them that are texts
	fields []field // of the record at hand, in the order of asked
	tests  []test  // by which records are left out before the rest of them is read
	tested []bool  // the columns that these look at
	memory budget.Growth
	buffer [64]byte // for a value in standard form
	held   error
	failed *column // whose value was invalid
	plain  bool    // the block is text without faults, so that its values need not be looked at
}

// field locates a value in the block. It has no pointer, so storing it needs no write barrier.
type field struct {
	from, to int32
	null     bool
}

// test is a condition on a column that is asked for.
type test struct {
	place int
	met   func(v *vector.Vector, i int) bool
}

// Read begins a part.
func (t *table) Read(part int, columns []int, conditions []format.Condition) (format.Rows, error) {
	r := &rows{t: t, blocks: t.lines.Read(part), into: make([]int, t.width), memory: budget.Growth{Stop: t.request.Interrupt}}
	for i := range r.into {
		r.into[i] = -1
	}
	for i, c := range columns {
		r.into[t.places[c]] = i
		if r.asked = append(r.asked, &t.columns[c]); t.columns[c].Type == types.Text {
			r.texts = append(r.texts, i)
		}
	}
	r.fields, r.tested = make([]field, len(columns)), make([]bool, len(columns))
	for _, c := range conditions {
		if place := slices.Index(columns, c.Column); place >= 0 {
			r.tests, r.tested[place] = append(r.tests, test{place, c.Test()}), true
		}
	}
	return r, nil
}

func (r *rows) Close() { r.blocks.Close() }

// Next reads records into vectors. Long texts stay in the block.
func (r *rows) Next(out []*vector.Vector, max int) (n int, err error) {
	defer r.t.tracer.Save()
	for n == 0 && r.held == nil {
		if r.at >= len(r.block) {
			if r.block, r.start, err = r.blocks.Next(); err != nil || r.block == nil {
				return 0, err
			}
			if r.t.tracer != nil {
				r.traceBlock()
			}
			r.at, r.plain = 0, len(r.texts) > 0 && lines.Text(r.block)
			if err := r.t.request.Interrupt(); err != nil {
				return 0, err
			}
			if r.t.tracer != nil && r.t.tracer.Resumes(r.start) {
				r.held = r.finishLine()
			}
		}
		for _, i := range r.texts {
			out[i].Lend(r.block)
		}
		for n < max && r.at < len(r.block) && r.held == nil {
			var some bool
			if length := r.t.totalsLength(r.block[r.at:], r.start+int64(r.at)); length > 0 {
				r.held = r.skipTotals(length)
			} else if r.atComment() {
				r.held = r.errComment()
			} else if r.t.tracer != nil {
				some, r.held = r.tracedRecord(out, n)
			} else {
				some, r.held = r.record(out, n)
			}
			if some && r.held == nil {
				n++
			}
		}
	}
	if n == 0 {
		return 0, r.held
	}
	return n, nil
}

// record reads the record at hand into row i, unless it is an empty line between others or does not meet the conditions.
func (r *rows) record(out []*vector.Vector, i int) (bool, error) {
	t, b, start := r.t, r.block, r.at
	if t.width > 1 && (b[start] == t.end || b[start] == '\r' && b[start+1] == t.end) || t.comment != 0 && b[start] == t.comment {
		r.at += bytes.IndexByte(b[start:], t.end) + 1
		return false, nil
	}
	column, extra := 0, false
	for at := start; ; at++ {
		if t.spaced && at > start && b[at] == ' ' {
			at++
		}
		value, q, next := t.value(b, at)
		if q == stray {
			if r.at = next + 1; value == nil {
				if c := t.request.Cursor; c != nil && c.Growing && r.blocks.AtEnd() {
					c.Held, r.at = true, len(b)
					return false, nil
				}
				return false, t.lines.Errorf(r.start+int64(at), pgerr.BadCopyFileFormat, "a value starts with a quote that is not closed")
			}
			return false, t.strayQuote(r.start + int64(at))
		}
		if t.end == '\r' && q == bare && bytes.IndexByte(value, '\n') >= 0 {
			return false, t.mixedLineEnds(r.start + int64(at))
		}
		last := b[next] == t.end
		for last && q == bare && len(value) > 0 && value[len(value)-1] == '\r' {
			value = value[:len(value)-1]
		}
		if column >= len(r.into) {
			extra = extra || !last || len(value) > 0 || column > len(r.into) // a delimiter at the end of the line has no value behind it
		} else if place := r.into[column]; place >= 0 {
			r.fields[place] = r.field(value, q, at)
		}
		column++
		if at = next; last {
			r.at = next + 1
			break
		}
	}
	if column == 1 && len(r.into) > 1 && len(bytes.TrimSpace(b[start:r.at])) == 0 {
		return false, nil // blanks alone
	}
	if extra || column < len(r.into) && !t.padded {
		return false, r.ragged(start, column)
	}
	if column < len(r.into) {
		for _, place := range r.into[column:] {
			if place >= 0 {
				r.fields[place] = field{null: true}
			}
		}
	}
	return r.values(out, i)
}

// field unescapes and locates a value that begins, with its quote, at an index.
func (r *rows) field(value []byte, q quoting, at int) field {
	if q == escaped {
		value = r.t.unescape(value)
	}
	null := r.t.null(value, q != bare)
	if q != bare {
		at++
	} else if r.t.backslashes {
		value = r.t.removeBackslashes(value)
	}
	return field{from: int32(at), to: int32(at + len(value)), null: null}
}

func (t *table) strayQuote(at int64) error {
	return t.lines.Errorf(at, pgerr.BadCopyFileFormat, "a value starts with a quote, and text follows the quote that closes it").
		WithHint(`If quotes are ordinary characters in this file, use quote => ''. If backslashes escape them, use escape => '\'.`)
}

func (t *table) mixedLineEnds(at int64) error {
	return t.lines.Errorf(at, pgerr.BadCopyFileFormat, "some lines end with a carriage return alone, and others with a newline").
		WithHint("Convert the file to one kind of line end, or quote the values that contain one.")
}

// values reads the fields of a record, first those that conditions look at.
func (r *rows) values(out []*vector.Vector, i int) (bool, error) {
	for k, t := range r.tests {
		if k == 0 || r.tests[k-1].place != t.place {
			if err := r.set(r.asked[t.place], out[t.place], i, &r.fields[t.place]); err != nil {
				return false, err
			}
		}
		if !t.met(out[t.place], i) {
			for _, t := range r.tests[:k+1] { // the next record comes to the same place
				out[t.place].Nulls.Clear(i)
			}
			return false, nil
		}
	}
	for place, c := range r.asked {
		if r.tested[place] {
			continue
		}
		if err := r.set(c, out[place], i, &r.fields[place]); err != nil {
			r.failed = c
			return false, err
		}
	}
	return true, nil
}

// ragged is the error of a record that has more or fewer values than there are columns.
func (r *rows) ragged(start, n int) error {
	e := r.t.lines.Errorf(r.start+int64(start), pgerr.BadCopyFileFormat, "the line has another number of values (%d) than there are columns (%d)", n, len(r.into))
	if r.block[start] == '#' {
		return e.WithHint(commentHint)
	}
	if n < len(r.into) {
		return e.WithHint("With null_padding => true the columns that a line lacks are null.")
	}
	if !r.t.backslashes && bytes.Contains(r.block[start:r.at], []byte{'\\', r.t.delim}) {
		return e.WithHint(backslashHint)
	}
	return e.WithHint("The delimiter may be another one than delim => '%c', or a value that has it needs quotes. "+
		"Lines above the header are left out by skip.", r.t.delim)
}

// set reads a value.
func (r *rows) set(c *column, out *vector.Vector, i int, f *field) error {
	if f.null {
		out.SetNull(i)
		return nil
	}
	value, at := r.block[f.from:f.to], r.start+int64(f.from)
	if c.Type == types.Text {
		if !r.plain {
			if err := r.t.lines.Check(value, at); err != nil {
				return err
			}
		}
		vector.Of[vector.View](out)[i].Lent(r.block, int(f.from), int(f.to))
		return nil
	}
	if len(value) == 0 && c.Type.Category != 'S' { // quoted, where nothing could be meant but null
		out.SetNull(i)
		return nil
	}
	if !c.class.Plain(value) {
		standard, err := r.t.spellings.Standard(c.index, value, r.buffer[:0])
		if err != nil {
			return r.t.lines.At(at, c.Name, err)
		}
		if value = standard; value == nil {
			out.SetNull(i)
			return nil
		}
	}
	if (c.Mod < 0 || c.Type == types.NumericType && guess.HasScale(value, c.Mod)) && guess.Read(c.Type, '.', value, out, i) {
		return nil
	}
	if c.found {
		return r.unfit(c, value, at)
	}
	if !r.plain {
		if err := r.t.lines.Check(value, at); err != nil {
			return err
		}
	}
	if err := r.memory.Add(format.ParseCost(len(value))); err != nil {
		return r.t.lines.At(at, c.Name, err)
	}
	if err := text.ParseText(r.t.request.Values, c.Type, c.Mod, string(value), out, i); err != nil {
		return r.t.lines.At(at, c.Name, err)
	}
	return nil
}

// unfit is the error of a value that does not fit the type that was found for the column.
func (r *rows) unfit(c *column, value []byte, at int64) error {
	const most = 60
	if len(value) > most {
		value = append(bytes.Clone(value[:most]), "…"...)
	}
	return r.t.lines.Errorf(at, pgerr.InvalidTextRepresentation, "column \"%s\" has \"%s\", which is no %s as the values before it", c.Name, bytes.ToValidUTF8(value, []byte("?")), text.TypeName(c.Type, -1)).
		WithHint("Give the column a type, as in types => '{\"%s\": \"text\"}', or look at all rows first: sample_size => -1.", c.Name)
}
