// Package csv reads tables written as text, with a delimiter between values and a line for each row, as spreadsheets and people
// save them: it finds out the delimiter, whether there is a header, and the types.
//
// Unlike COPY, which is strict and exact, it takes lines with blanks around numbers, a byte order mark, titles above the table and
// empty lines between rows. It never drops a value: a row with more or fewer values than there are columns is an error.
package csv

import (
	"cmp"
	"encoding/json"
	"strconv"
	"sync"

	"datapunk/ingest/format"
	"datapunk/ingest/format/lines"
	"datapunk/ingest/format/spelling"
	"datapunk/internal/pgerr"
)

// Format is CSV.
type Format struct{}

// Options are those of DuckDB and of COPY that make sense here.
func (Format) Options() []string {
	return append([]string{"all_varchar", CommentOption, "delim", "delimiter", "encoding", "escape", "header", "null",
		"null_padding", "nullstr", "quote", "sample_size", "sep", "skip", "width", backslashOption, TotalsOption}, spelling.Options...)
}

// column is a column, and where its values stand.
type column struct {
	format.Column
	found bool // its type was found, and not given
	index int
	class spelling.Class
}

// table is an opened file.
type table struct {
	dialect
	lines                    *lines.Source
	tracer                   *lines.Tracer // nil without Request.Reject
	request                  *format.Request
	columns                  []column
	places                   []int // of the columns that are asked for in the file
	width                    int   // values of a record
	point                    byte
	nulls                    []string
	texts                    bool // all_varchar
	padded                   bool // null_padding
	keepsTotals, skipsTotals bool
	rows                     float64

	spellings *spelling.File

	totalsOnce sync.Once
	totals     []int64 // the offsets of the lines of totals, in order

	generated  bool // by another format
	hasHeader  bool
	headerLine []byte // without its end
	guessed    bool   // the header could be a row of text
	top        int64  // the offset of the header or first row
}

// null tells whether a value stands for none.
func (t *table) null(text []byte, quoted bool) bool {
	if quoted {
		return false
	}
	for _, n := range t.nulls {
		if string(text) == n {
			return true
		}
	}
	return false
}

// options reads them, and gives how many lines are left out and whether there is a header (nil: infer it).
func (t *table) options(o format.Options) (skip int, header *bool, err error) {
	if t.delim = noDelimiter; cmp.Or(o["delim"], o["sep"], o["delimiter"]) != NoDelimiter {
		t.delim, err = o.Byte(0, "delim", "sep", "delimiter")
	}
	if err == nil {
		if t.quote, err = o.Byte('"', "quote"); err == nil {
			t.escape, err = o.Byte(t.quote, "escape")
		}
	}
	if err == nil {
		t.comment, err = o.Byte(0, CommentOption)
	}
	if err == nil {
		err = spelling.CheckOptions(o)
	}
	if t.point = '.'; o[spelling.DecimalOption] == "," && !t.generated { // number cells have a point
		t.point = ','
	}
	if err == nil && t.quote != 0 && t.quote == t.delim {
		err = pgerr.New(pgerr.InvalidParameterValue, "delimiter and quote must be different")
	}
	if err == nil {
		t.texts, err = o.Bool("all_varchar", false)
	}
	if err == nil {
		t.padded, err = o.Bool("null_padding", false)
	}
	if err == nil {
		t.backslashes, err = o.Bool(backslashOption, false)
	}
	if err == nil {
		skip, err = o.Int("skip", 0, 0)
	}
	if _, given := o["header"]; given && err == nil {
		header = new(bool)
		*header, err = o.Bool("header", false)
	}
	totals, given := o[TotalsOption]
	if t.keepsTotals, t.skipsTotals = totals == "keep", totals == "skip"; given && !t.keepsTotals && !t.skipsTotals && err == nil {
		err = pgerr.Newf(pgerr.InvalidParameterValue, "option \"%s\" must be skip or keep", TotalsOption)
	}
	t.nulls = []string{""}
	for _, name := range []string{"nullstr", "null"} {
		text, given := o[name]
		if !given {
			continue
		}
		if t.nulls = []string{text}; len(text) > 0 && text[0] == '[' { // several
			if json.Unmarshal([]byte(text), &t.nulls) != nil {
				t.nulls = []string{text}
			}
		}
	}
	return skip, header, err
}

// Columns are those that were found or asked for.
func (t *table) Columns() []format.Column {
	out := make([]format.Column, len(t.columns))
	for i := range out {
		out[i] = t.columns[i].Column
	}
	return out
}

// Rows is about how many there are.
func (t *table) Rows() float64 { return t.rows }

// Parts is how many blocks the file has.
func (t *table) Parts() int { return t.lines.Parts() }

// Close closes the file.
func (t *table) Close() error { return t.lines.Close() }

// Dialect returns the options that were given or detected.
func (t *table) Dialect() format.Options {
	o := format.Options{"header": strconv.FormatBool(t.hasHeader), "skip": strconv.Itoa(t.lines.Line(t.top) - 1)}
	if t.generated {
		return o
	}
	o["encoding"] = t.lines.Encoding()
	if t.backslashes {
		o[backslashOption] = "true"
	}
	for name, c := range map[string]byte{"delimiter": t.delim, "quote": t.quote, "escape": t.escape} {
		if c != 0 {
			o[name] = string(rune(c))
		}
	}
	if t.delim == noDelimiter {
		o["delimiter"] = NoDelimiter
	}
	return o
}

// GuessedHeader reports whether the header could as well be a row of text.
func (t *table) GuessedHeader() bool { return t.guessed }
