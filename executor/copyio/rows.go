// Package copyio parses the options of COPY, and reads its text, CSV and binary formats from files, programs and other
// sources. COPY FROM and foreign data wrappers share it. It checks no privileges.
//
// A Source supplies chunks of bytes, the readers of package utility split them into lines and fields, and Rows converts
// the fields to batches of vectors. Rows and errors are returned in input order, even when a goroutine reads ahead.
package copyio

import (
	"errors"
	"fmt"
	"io"
	"runtime/debug"
	"slices"
	"sync"

	"datapunk/executor/utility"
	ingest "datapunk/ingest/format"
	"datapunk/internal/budget"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/charset"
	"datapunk/types/datetime"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// Source supplies data in chunks of any size, and then io.EOF.
type Source interface {
	Next() ([]byte, error)
	// Interrupt stops a read-ahead goroutine that is blocked in Next. Interrupt(true) makes that call return, after
	// which Next is not called again. Interrupt(false) is called once it has returned, to undo the interruption.
	Interrupt(now bool)
}

// Rows converts the lines of a Source to batches. If no trigger or notice can observe it, a goroutine parses the next
// batch while the current one is inserted.
type Rows struct {
	source   Source
	format   *format.Context
	reader   *utility.CopyReader
	binary   *utility.BinaryReader // replaces reader for the binary format, else nil
	cols     []logical.Col
	numbers  []plainNumber // by column
	flags    []logical.Col // see Target.DefaultFlags
	rejects  *Rejects
	tolerant *Tolerant
	// rejected holds the lines of the batch being read that could not be converted, for Tolerant.Reject.
	rejected []ingest.Rejected
	defaults func(int16, *vector.Vector, int) (bool, error) // see Target.Default
	rewrite  func(*types.Type, string) string
	table    string
	total    int // the number of rows returned so far
	current  *parsedBatch
	// single makes each batch one line, so that triggers run before the next line is read.
	single bool
	clock  func() datetime.Timestamp

	ahead chan *parsedBatch // nil until the goroutine has started
	free  chan *parsedBatch
	stop  chan struct{}
	done  sync.WaitGroup
}

// Target describes the table that rows are read for.
type Target struct {
	Table   string
	Columns []logical.Col
	Single  bool // triggers must run for each line before the next is read
	// DefaultFlags describes extra boolean columns that follow Columns in each batch, for COPY's DEFAULT option. A flag
	// is true in the rows where the input has the DEFAULT marker for the table column with the same number.
	DefaultFlags []logical.Col
	Rejects      *Rejects  // nil unless rows with invalid values are skipped
	Tolerant     *Tolerant // an alternative to Rejects
	// Default is an alternative to DefaultFlags. It stores a column's default in row i and reports whether there is
	// one.
	Default func(number int16, out *vector.Vector, i int) (bool, error)
	// Rewrite, if not nil, replaces the text of each value.
	Rewrite func(t *types.Type, text string) string
}

// NewRows returns a Rows that reads source. layout is the COPY format, and set the source's character encoding. clock
// is used only by Next, to end a batch early when the input is slow.
func NewRows(source Source, into Target, layout utility.CopyFormat, values *format.Context, set *charset.Set,
	clock func() datetime.Timestamp) *Rows {
	layout.StrictEnd = values != nil && compat.CopyEndMarker.In(values.Level)
	decode := set.Decode
	if set.Embeds() { // a multibyte character may contain bytes that look like delimiters
		source, decode = &decoder{Source: source, set: set}, charset.UTF8.Decode
	}
	c := &Rows{source: source, format: values, reader: utility.NewCopyReader(source, decode, layout), cols: into.Columns, table: into.Table, single: into.Single, clock: clock}
	c.flags, c.rejects, c.defaults = into.DefaultFlags, into.Rejects, into.Default
	c.tolerant, c.rewrite = into.Tolerant, into.Rewrite
	for _, col := range c.cols {
		c.numbers = append(c.numbers, plainNumberOf(col))
	}
	if layout.Binary {
		c.binary = utility.NewBinaryReader(source)
	}
	return c
}

// Total returns the number of rows returned so far.
func (c *Rows) Total() int { return c.total }

// parsedBatch is a batch with the source position of each row.
type parsedBatch struct {
	vector.Batch
	lines []int    // the line numbers
	texts [][]byte // the lines' text, unless the format is binary
	err   error    // the error of the line after the rows, or io.EOF
	fault string   // the message and stack of a panic in the goroutine

	rejected []ingest.Rejected
}

// Next reads up to max lines (plan.Rows).
func (c *Rows) Next(max int) (*vector.Batch, error) {
	for c.current == nil || c.current.err == nil {
		if c.advance(max); c.current.fault != "" {
			panic(c.current.fault) // ends this session, as if there had been no goroutine
		}
		for _, r := range c.current.rejected {
			if err := c.tolerant.Reject(r); err != nil {
				return nil, pgerr.Of(err).WithWhere("COPY %s, line %d", c.table, r.Line)
			}
		}
		if err := c.current.err; err != nil && err != io.EOF {
			return nil, err
		}
		if c.current.N > 0 {
			c.total += c.current.N
			return &c.current.Batch, nil
		}
	}
	return nil, nil
}

// advance makes the next batch the current one. It is empty if all its lines were skipped.
func (c *Rows) advance(max int) {
	switch {
	case c.single:
		c.current = c.read(c.current, 1)
	case c.rejects != nil: // no read-ahead, since only the session may send notices
		c.current = c.read(c.current, max)
	case c.ahead == nil && (c.current == nil || !c.parsesWithoutSession()):
		// Most inputs fit one batch, so the first is read without a goroutine.
		c.current = c.read(c.current, max)
	default:
		if c.ahead == nil {
			c.start(max)
		}
		c.free <- c.current
		c.current = <-c.ahead
	}
}

// Fill is an alternative to Next that never reads ahead. It parses up to max lines into cols, which has a vector or nil
// for each column. It returns the number of rows together with the error that followed them, which is io.EOF at the
// end.
func (c *Rows) Fill(cols []*vector.Vector, max int) (n int, err error) {
	for size := 0; n < max && (size < vector.MaxBytes || n == 0); {
		length, err := c.readRow(cols, n)
		if err == nil {
			n++
		} else if err != errSkipped {
			return n, err
		}
		size += length
	}
	return n, nil
}

// readRow parses the next line into row i and returns its approximate length.
func (c *Rows) readRow(cols []*vector.Vector, i int) (length int, err error) {
	fields, err := c.next()
	if err != nil {
		line, _ := c.reader.Consumed()
		return len(line), c.tolerate(err, "")
	}
	for k := range fields {
		length += 1 + len(fields[k].Text)
	}
	if err := budget.Check(int64(length) * memoryFactor); err != nil {
		return 0, err
	}
	if err = c.row(fields, cols, i); err == errSkipped {
		for _, v := range cols {
			if v != nil {
				v.Nulls.Clear(i)
			}
		}
	}
	return length, err
}

// parsesWithoutSession reports whether all columns can be parsed without the session, which is needed for object names
// and domain constraints.
func (c *Rows) parsesWithoutSession() bool {
	for _, col := range c.cols {
		t := col.Type
		if t.Elem != nil {
			t = t.Elem
		}
		if types.Builtin(t.OID) == nil || format.IsReg(t) {
			return false
		}
	}
	return true
}

// start starts the read-ahead goroutine, which runs until the end of the input, an error or Close.
func (c *Rows) start(max int) {
	c.ahead, c.free, c.stop = make(chan *parsedBatch, 1), make(chan *parsedBatch, 3), make(chan struct{})
	c.free <- nil
	if c.tolerant != nil { // copy the format settings: the session resets them whenever it rolls back a batch
		c.format = new(*c.format)
		c.format.Datetime = new(*c.format.Datetime)
	}
	c.done.Go(func() {
		for used := range c.free {
			b := c.readSafely(used, max)
			select {
			case c.ahead <- b:
			case <-c.stop:
				return
			}
			if b.err != nil || b.fault != "" {
				return
			}
		}
	})
}

// Close ends the goroutine, which may be waiting for the client's next lines.
func (c *Rows) Close() {
	if c.ahead != nil {
		c.source.Interrupt(true)
		close(c.stop)
		close(c.free)
		c.done.Wait()
		c.source.Interrupt(false)
		c.ahead = nil
	}
}

func (c *Rows) readSafely(b *parsedBatch, max int) (out *parsedBatch) {
	defer func() {
		if fault := recover(); fault != nil {
			out = &parsedBatch{fault: fmt.Sprintf("%v\n%s", fault, debug.Stack())}
		}
	}()
	return c.read(b, max)
}

// memoryFactor is the memory that a long line needs until its row is stored, as a multiple of its length.
const memoryFactor = 6

// maxBatchDelay limits how long a batch waits for slow input. Errors in its rows are delayed as long.
const maxBatchDelay = 100_000 // µs

// read fills b, or a new batch if b is nil. Long lines and slow input end a batch early.
func (c *Rows) read(b *parsedBatch, max int) *parsedBatch {
	if b == nil {
		b = &parsedBatch{}
		for _, col := range slices.Concat(c.cols, c.flags) {
			b.Cols = append(b.Cols, vector.New(col.Type, max))
		}
	}
	for i, col := range c.cols {
		b.Cols[i].Init(col.Type, max)
	}
	for _, flag := range b.Cols[len(c.cols):] {
		flag.Init(types.BoolType, max)
	}
	b.N, b.lines, b.texts, b.err = 0, b.lines[:0], b.texts[:0], nil
	began := c.clock()
	for size := 0; b.N < max && size < vector.MaxBytes && b.err == nil; {
		length, err := c.readRow(b.Cols, b.N)
		size += length
		if err == errSkipped {
			if n := len(c.rejected); n >= max || n > 0 && c.clock()-began > maxBatchDelay {
				break
			}
			continue
		}
		if err != nil {
			b.err = err
			if err != io.EOF {
				b.N = 0 // discard the batch: PostgreSQL also buffers rows, and stores none of them after an error
			}
			break
		}
		b.N++
		b.lines = append(b.lines, c.line())
		if c.binary == nil {
			b.texts = append(b.texts, c.reader.Raw())
		}
		if b.N&(b.N-1) == 0 && c.clock()-began > maxBatchDelay { // read the clock only at powers of two
			break
		}
	}
	b.rejected, c.rejected = c.rejected, nil
	return b
}

// next returns the fields of the next line. It adds the line number to the context of an error.
func (c *Rows) next() (fields []utility.Field, err error) {
	var text []byte
	if c.binary != nil {
		fields, err = c.binary.Next(len(c.cols))
	} else if fields, err = c.reader.Next(); err != nil {
		text = c.reader.Raw()
	}
	var e *pgerr.Error
	if !errors.As(err, &e) || c.line() == 0 || e.Where != "" {
		return fields, err
	}
	where := fmt.Sprintf("COPY %s, line %d", c.table, c.line())
	if text != nil {
		where += ": \"" + abbreviate(text) + "\""
	}
	return nil, e.WithWhere("%s", where)
}

// line returns the number of the last line read, or of the last row in the binary format.
func (c *Rows) line() int {
	if c.binary != nil {
		return c.binary.Row
	}
	return c.reader.Line
}

// row converts the fields of a line into row i. It skips columns whose vector is nil.
func (c *Rows) row(fields []utility.Field, cols []*vector.Vector, i int) error {
	if len(c.cols) == 0 && len(fields) == 1 && len(fields[0].Text) == 0 {
		return nil // an empty line is a row of no columns
	}
	if len(fields) > len(c.cols) {
		return c.tolerate(c.fieldCountError("extra data after last expected column"), "")
	}
	flag := 0
	for k := range c.cols {
		col := &c.cols[k]
		if k >= len(fields) {
			return c.tolerate(c.fieldCountError("missing data for column \""+col.Name+"\""), col.Name)
		}
		hasDefault := flag < len(c.flags) && c.flags[flag].Number == col.Number
		if hasDefault {
			vector.Of[bool](cols[len(c.cols)+flag])[i] = fields[k].Default
			flag++
		}
		var err error
		if fields[k].Default && c.defaults != nil && cols[k] != nil {
			if stored, err := c.defaults(col.Number, cols[k], i); err != nil {
				return err
			} else if stored {
				continue
			}
		}
		what := ": null input"
		switch f := &fields[k]; {
		case cols[k] == nil:
		case f.Default && !hasDefault:
			return pgerr.Of(c.fieldCountError("unexpected default marker in COPY data")).WithDetail("Column \"%s\" has no default value.", col.Name)
		case f.Default:
			cols[k].SetNull(i)
		case f.Null:
			err = format.SetNull(c.format, col.Type, cols[k], i)
		case c.binary != nil:
			if err = format.ParseBinary(c.format, col.Type, col.Mod, f.Text, cols[k], i); err != nil {
				what = ""
			}
		case c.rewrite == nil && c.numbers[k].parse(f.Text, cols[k], i):
		default:
			text := f.String()
			if c.rewrite != nil {
				text = c.rewrite(col.Type, text)
			}
			if err = format.ParseText(c.format, col.Type, col.Mod, text, cols[k], i); err != nil {
				what = ": \"" + abbreviate(f.Text) + "\""
			}
		}
		if err != nil {
			if err = c.rejects.skip(c.tolerate(err, col.Name), c.line(), col.Name, what); err == errSkipped {
				return err
			}
			return pgerr.Of(err).WithWhere("COPY %s, line %d, column %s%s", c.table, c.line(), col.Name, what)
		}
	}
	return nil
}

// fieldCountError returns the error for a line with too few or too many fields.
func (c *Rows) fieldCountError(what string) error {
	return pgerr.New(pgerr.BadCopyFileFormat, what).WithWhere("COPY %s, line %d: \"%s\"", c.table, c.reader.Line, abbreviate(c.reader.Raw()))
}

// Where implements procedure.Context. It returns the current line, for errors in triggers.
func (c *Rows) Where() string {
	if c.current == nil || c.current.N == 0 {
		return ""
	}
	return c.where(c.current.N-1, true)
}

// Line returns the line number of a row of the current batch.
func (c *Rows) Line(row int) int { return c.current.lines[row] }

// WhereLine returns the error context for a line whose text is no longer available.
func (c *Rows) WhereLine(line int) string { return fmt.Sprintf("COPY %s, line %d", c.table, line) }

func (c *Rows) where(row int, whole bool) string {
	text := c.WhereLine(c.Line(row))
	if whole && c.binary == nil {
		text += ": \"" + abbreviate(c.current.texts[row]) + "\""
	}
	return text
}

// WhereOf returns the error context for a row of the current batch, or "". Without triggers, PostgreSQL inserts rows in
// batches and no longer has a line's text when it checks the indexes, so those errors omit the text.
func (c *Rows) WhereOf(row int, code pgerr.Code) string {
	if c.current == nil || row < 0 || row >= c.current.N {
		return ""
	}
	return c.where(row, c.single || code != pgerr.UniqueViolation && code != pgerr.ExclusionViolation)
}

// abbreviate truncates a value to 100 bytes for an error message, as PostgreSQL does.
func abbreviate(b []byte) string {
	if len(b) <= 100 {
		return string(b)
	}
	cut := 100
	for cut > 0 && b[cut]&0xc0 == 0x80 {
		cut--
	}
	return string(b[:cut]) + "..."
}
