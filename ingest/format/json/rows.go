package json

import (
	"bytes"
	"strings"

	"datapunk/ingest/format"
	"datapunk/ingest/format/guess"
	"datapunk/ingest/format/lines"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/types"
	pgformat "datapunk/types/format"
	"datapunk/types/jsonb"
	"datapunk/types/vector"
)

// rows are those of a part.
type rows struct {
	t      *table
	blocks *lines.Blocks
	block  []byte
	start  int64 // of the block
	at     int   // the next record
	places []int // for each column of the table its place in what is asked for, or -1
	next   int   // the column whose key is likely to come
	filled []int // for each column that is asked for the last row that has it, and one more
	ended  bool  // the closing bracket of the array has been read
	memory budget.Growth
	held   error
	asked  []int  // the columns, by their places
	line   int    // the end of the current line, for extent
	failed string // the column whose value was invalid
}

// Read begins a part.
func (t *table) Read(part int, columns []int, _ []format.Condition) (format.Rows, error) {
	r := &rows{t: t, blocks: t.lines.Read(part), places: make([]int, len(t.columns)), filled: make([]int, len(columns))}
	r.memory.Stop, r.asked = t.request.Interrupt, columns
	for i := range r.places {
		r.places[i] = -1
	}
	for i, c := range columns {
		r.places[c] = i
	}
	return r, nil
}

func (r *rows) Close() { r.blocks.Close() }

// Next reads records into vectors.
func (r *rows) Next(out []*vector.Vector, max int) (n int, err error) {
	defer r.t.tracer.Save()
	if r.held != nil {
		return 0, r.held
	}
	clear(r.filled)
	for n < max {
		if r.at = r.t.between(r.block, r.at); r.at >= len(r.block) {
			if n > 0 {
				break
			}
			if r.block, r.start, err = r.blocks.Next(); err != nil || r.block == nil {
				if err == nil && r.t.array && !r.ended && r.blocks.AtEnd() {
					err = r.t.file.Errorf(pgerr.BadCopyFileFormat, "the array has no closing bracket").WithHint("The file may be truncated.")
				}
				return 0, err
			}
			if r.t.tracer != nil {
				r.t.tracer.Block(r.block, r.start)
			}
			r.at, r.line, r.block = 0, 0, append(r.block, '\n') // a number at the end is whole
			if err := r.t.request.Interrupt(); err != nil {
				return 0, err
			}
			continue
		}
		if r.ended {
			r.held = r.t.invalid(r.start+int64(r.at), r.block[r.at:])
			break
		}
		if r.t.array && r.block[r.at] == ']' {
			if rest := skipSpace(r.block, r.at+1); rest < len(r.block) {
				r.held = r.t.invalid(r.start+int64(rest), r.block[rest:])
				break
			}
			r.at, r.ended = len(r.block), true
			continue
		}
		read := true
		switch stop, broken := r.t.extent(r.block, r.at, &r.line); {
		case stop < 0:
			r.held = r.t.invalid(r.start+int64(r.at), r.block[r.at:])
		case r.t.tracer != nil:
			read, r.held = r.tracedRecord(out, n, stop, broken)
		default:
			r.held = r.record(out, n, stop)
		}
		if r.held != nil {
			break
		}
		if read {
			n++
		}
	}
	if n == 0 {
		return 0, r.held
	}
	return n, nil
}

// record reads the record that ends at stop into row i.
func (r *rows) record(out []*vector.Vector, i, stop int) (err error) {
	start, record, wrong := r.at, r.block[r.at:stop], -1
	if r.at = stop; record[0] != '{' {
		err = r.member(out, i, []byte(`"`+single+`"`), record)
	} else {
		wrong, err = each(record, func(key, value []byte) error { return r.member(out, i, key, value) })
	}
	if err == nil && wrong >= 0 {
		err = r.t.invalid(r.start+int64(start+wrong), record[wrong:])
	}
	for place, row := range r.filled {
		if row != i+1 {
			out[place].SetNull(i)
		}
	}
	return err
}

// member reads the value of a key, which is in its quotes.
func (r *rows) member(out []*vector.Vector, i int, key, value []byte) error {
	c := r.column(key)
	if c < 0 {
		if r.t.closed {
			return nil
		}
		return r.t.lines.Errorf(r.start+int64(r.at), pgerr.BadCopyFileFormat, "there is a key %s, which the records before it do not have", short(key)).
			WithHint("Look at all of them first: sample_size => -1.")
	}
	place := r.places[c]
	if place < 0 {
		return nil
	}
	r.filled[place] = i + 1
	if err := r.set(c, out[place], i, value); err != nil {
		r.failed = r.t.columns[c].Name
		return r.t.lines.At(r.start+int64(r.at), r.t.columns[c].Name, err)
	}
	return nil
}

// column is the place of a key among the columns. Keys mostly come in the same order.
func (r *rows) column(key []byte) int {
	name := key[1 : len(key)-1]
	if bytes.IndexByte(name, '\\') >= 0 && len(key) <= maxKey {
		name, _ = text(key)
	}
	if r.next >= len(r.t.columns) {
		r.next = 0
	}
	if len(r.t.columns) > 0 && r.t.columns[r.next].key == string(name) {
		r.next++
		return r.next - 1
	}
	if c, ok := r.t.byKey[string(name)]; ok {
		r.next = c + 1
		return c
	}
	for _, c := range r.t.unseen { // as it would have been matched in the sample
		if strings.EqualFold(r.t.columns[c].key, string(name)) {
			return c
		}
	}
	return -1
}

// set reads a value.
func (r *rows) set(column int, out *vector.Vector, i int, value []byte) (err error) {
	c := &r.t.columns[column]
	if value[0] == 'n' {
		out.SetNull(i)
		return nil
	}
	out.Nulls.Clear(i) // a key may come twice: the last value counts
	if len(value) >= budget.Large || !c.found || c.Type == types.JSONB {
		if err := r.memory.Add(format.ParseCost(len(value))); err != nil {
			return err
		}
	}
	if types.IsJSON(c.Type) {
		if err := pgformat.CheckText(value); err != nil {
			return err
		}
		return pgformat.ParseText(r.t.request.Values, c.Type, -1, string(value), out, i)
	}
	content, ok := value, true
	if value[0] == '"' {
		if content, ok = text(value); !ok {
			return pgerr.Newf(pgerr.InvalidTextRepresentation, "invalid escape in %s", short(value))
		}
		if !r.t.spellings.Columns[column].Class.Plain(content) {
			if content, err = r.t.spellings.Standard(column, content, nil); content == nil && err == nil {
				out.SetNull(i)
			}
			if content == nil || err != nil {
				return err
			}
		}
	} else if !c.found {
		content = r.t.spellings.Columns[column].Class.Whole(content)
	}
	if c.found {
		if c.Type == types.Text {
			if err := pgformat.CheckText(content); err != nil {
				return err
			}
			out.SetBytes(i, content)
			return nil
		}
		if (value[0] == '"') == momentary(c.Type) && guess.Read(c.Type, '.', content, out, i) {
			return nil
		}
		return pgerr.Newf(pgerr.InvalidTextRepresentation, "%s is no %s as the values before it", short(value), pgformat.TypeName(c.Type, -1)).
			WithHint("Give the column a type, as in types => '{\"%s\": \"text\"}', or look at all rows first: sample_size => -1.", c.Name)
	}
	if c.Mod < 0 && value[0] != '"' && guess.Read(c.Type, '.', content, out, i) {
		return nil
	}
	if err := pgformat.CheckText(content); err != nil {
		return err
	}
	literal := string(content)
	if value[0] == '{' || value[0] == '[' {
		b, err := jsonb.ParseUntil(literal, r.t.request.Interrupt)
		if err != nil {
			return err
		}
		literal = format.Literal(c.Type, b)
	}
	return pgformat.ParseText(r.t.request.Values, c.Type, c.Mod, literal, out, i)
}

func momentary(t *types.Type) bool {
	return t == types.Date || t == types.Time || t == types.Timestamp || t == types.Timestamptz
}

func short(b []byte) []byte {
	const most = 60
	if len(b) > most {
		b = append(bytes.Clone(b[:most]), "…"...)
	}
	return bytes.ToValidUTF8(b, []byte("?"))
}
