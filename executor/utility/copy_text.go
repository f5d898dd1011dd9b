// Package utility has the data processing of three utility commands: the text, CSV and binary formats of COPY
// (copy_*.go), the sampling and statistics of ANALYZE (analyze*.go), and the building and checking of column segments
// (segment_*.go). It checks no privileges and changes no descriptors.
package utility

import (
	"bytes"
	"encoding/binary"
	"io"
	"math/bits"
	"slices"
	"unsafe"

	"datapunk/internal/budget"
	"datapunk/internal/ctype"
	"datapunk/internal/pgerr"
	"datapunk/types/format"
)

// CopyFormat holds the options of a COPY that determine its data format.
type CopyFormat struct {
	CSV        bool
	Binary     bool
	Delimiter  byte
	Null       string
	Default    *string // the marker for a column's default, or nil
	Header     bool
	Match      []string // the names that the header must have, or nil
	Quote      byte
	Escape     byte
	ForceQuote map[int]bool // by column position; ForceAll quotes all columns
	ForceAll   bool
	ForceNull  map[int]bool
	ForceValue map[int]bool // FORCE NOT NULL
	StrictEnd  bool         // the input follows compat.CopyEndMarker
}

// Field is one value of a line.
type Field struct {
	Text    []byte // never overwritten, so it can be retained
	Null    bool
	Default bool // it is the DEFAULT marker
}

func (f *CopyFormat) isDefault(raw []byte) bool { return f.Default != nil && string(raw) == *f.Default }

// String returns the text without copying it.
func (f *Field) String() string { return unsafe.String(unsafe.SliceData(f.Text), len(f.Text)) }

// CopySource supplies the input of a COPY FROM in chunks of any size, and then io.EOF.
type CopySource interface {
	Next() ([]byte, error)
}

// CopyReader splits the input of a text or CSV COPY FROM into lines and fields.
type CopyReader struct {
	source   CopySource
	decode   func([]byte) ([]byte, error)
	format   CopyFormat
	buffer   []byte
	ended    bool
	done     bool
	Line     int
	text     []byte
	consumed []byte // the last data line before decoding, or nil if its end was not found
	fields   []Field
	quoted   []byte // an arena for the unquoted text of CSV fields
	lineEnd  string // the terminator of the first line, which all lines must use
}

// quotedChunk is the allocation size of CopyReader.quoted.
const quotedChunk = 32 << 10

// NewCopyReader returns a reader of a source in a format. decode converts a line from the client's encoding, in which
// no multibyte character may contain ASCII bytes. Lines are decoded, not chunks, since a chunk may end within a
// character.
func NewCopyReader(source CopySource, decode func([]byte) ([]byte, error), format CopyFormat) *CopyReader {
	return &CopyReader{source: source, decode: decode, format: format}
}

// Raw returns the last line before splitting, for error messages, or nil if it could not be read.
func (r *CopyReader) Raw() []byte { return r.text }

// Consumed returns the last line, undecoded if it could not be decoded, and reports whether reading can continue after
// it.
func (r *CopyReader) Consumed() (line []byte, whole bool) {
	if r.text != nil {
		return r.text, r.consumed != nil
	}
	return bytes.TrimRight(r.consumed, "\r\n"), r.consumed != nil
}

// Next returns the next line's fields, which are valid until the next call, or io.EOF.
func (r *CopyReader) Next() ([]Field, error) {
	for {
		if r.done {
			return nil, io.EOF
		}
		line, err := r.line()
		if r.consumed = line; r.Line == 1 && r.format.Header {
			r.consumed = nil
		}
		if err != nil {
			return nil, err
		}
		r.text = nil
		if line, err = r.decode(line); err != nil {
			return nil, err
		}
		line = bytes.TrimSuffix(bytes.TrimSuffix(line, []byte("\n")), []byte("\r"))
		r.text = line
		if r.Line == 1 && r.format.Header {
			if err := r.match(line); err != nil {
				return nil, err
			}
			continue
		}
		if !r.format.CSV {
			if string(line) == `\.` {
				r.done = true
				continue
			}
			return r.splitText(line)
		}
		if string(line) == `\.` && !r.format.StrictEnd {
			r.done = true
			continue
		}
		return r.splitCSV(line)
	}
}

// match compares a header with the columns' names.
func (r *CopyReader) match(line []byte) error {
	want := r.format.Match
	if want == nil {
		return nil
	}
	split := r.splitText
	if r.format.CSV {
		split = r.splitCSV
	}
	fields, err := split(line)
	if err != nil {
		return err
	}
	if len(fields) != len(want) {
		return pgerr.Newf(pgerr.BadCopyFileFormat, "wrong number of fields in header line: got %d, expected %d", len(fields), len(want))
	}
	for i, f := range fields {
		switch {
		case f.Null:
			return pgerr.Newf(pgerr.BadCopyFileFormat, "column name mismatch in header line field %d: got null value (\"%s\"), expected \"%s\"", i+1, r.format.Null, want[i])
		case string(f.Text) != want[i]:
			return pgerr.Newf(pgerr.BadCopyFileFormat, "column name mismatch in header line field %d: got \"%s\", expected \"%s\"", i+1, f.Text, want[i])
		}
	}
	return nil
}

// line returns the next line with its terminator, and advances r.Line. A quoted newline in CSV belongs to the line, but
// counts in r.Line too, except in the first line.
func (r *CopyReader) line() ([]byte, error) {
	// i is where scanning resumes after the next chunk. It may be past the end of the buffer, after an escape.
	i, quoted, lines := 0, false, 1
	special := byte('\\')
	if r.format.CSV {
		special = r.format.Quote
	}
	if end := bytes.IndexByte(r.buffer, '\n'); end >= 0 && bytes.IndexByte(r.buffer[:end], special) < 0 {
		if i = end; end > 0 { // the common case: no quote or escape
			if at := bytes.IndexByte(r.buffer[:end], '\r'); at >= 0 {
				i = at
			}
		}
	}
	for {
		for ; i < len(r.buffer); i++ {
			c := r.buffer[i]
			if r.format.CSV {
				if quoted && c == r.format.Escape && r.format.Escape != r.format.Quote {
					i++
					continue
				}
				if c == r.format.Quote {
					quoted = !quoted
				}
			} else if c == '\\' {
				i++ // skip the escaped character, even a newline
				continue
			}
			if c == '\n' && quoted && r.Line > 0 {
				lines++
			}
			if quoted || c != '\n' && c != '\r' {
				continue
			}
			if c == '\r' && i+1 == len(r.buffer) && !r.ended {
				break // a newline may follow
			}
			end := i + 1
			if c == '\r' && end < len(r.buffer) && r.buffer[end] == '\n' && r.lineEnd != "\r" {
				end++
			}
			r.Line += lines
			if r.lineEnd == "" {
				r.lineEnd = string(r.buffer[i:end])
			} else if string(r.buffer[i:end]) != r.lineEnd {
				return nil, r.lineEndError(c)
			}
			line := r.buffer[:end]
			r.buffer = r.buffer[end:]
			return line, nil
		}
		if r.ended {
			if len(r.buffer) == 0 {
				return nil, io.EOF
			}
			r.Line += lines
			if quoted {
				r.text = r.buffer
				return nil, pgerr.New(pgerr.BadCopyFileFormat, "unterminated CSV quoted field")
			}
			line := r.buffer
			r.buffer = nil
			return line, nil
		}
		piece, err := r.source.Next()
		if err == io.EOF {
			r.ended = true
			continue
		}
		if err != nil {
			return nil, err
		}
		if r.buffer, err = appendChunk(r.buffer, piece); err != nil {
			return nil, err
		}
	}
}

// appendChunk appends a chunk to the unread input, within the limits on line length and memory. It never overwrites
// bytes that returned fields refer to.
func appendChunk(buffer, piece []byte) ([]byte, error) {
	if n := len(buffer) + len(piece); n > cap(buffer) && n >= budget.Large {
		if n > budget.Longest {
			return nil, pgerr.New(pgerr.ProgramLimitExceeded, "out of memory").
				WithDetail("Cannot enlarge string buffer containing %d bytes by %d more bytes.", len(buffer), len(piece))
		}
		if err := budget.Check(2 * int64(n)); err != nil {
			return nil, err
		}
		buffer = slices.Grow(buffer, n)
	}
	return append(buffer, piece...), nil
}

// lineEndError returns the error for a newline or carriage return that differs from the first line's terminator.
func (r *CopyReader) lineEndError(c byte) error {
	r.text = nil
	word, escape := "newline", `\n`
	if c == '\r' {
		word, escape = "carriage return", `\r`
	}
	if r.format.CSV {
		return pgerr.Newf(pgerr.BadCopyFileFormat, "unquoted %s found in data", word).WithHint("Use quoted CSV field to represent %s.", word)
	}
	return pgerr.Newf(pgerr.BadCopyFileFormat, "literal %s found in data", word).WithHint("Use \"%s\" to represent %s.", escape, word)
}

// splitPlain splits a line without escapes or quotes at its delimiters, eight bytes at a time (SWAR). Most fields are
// too short for a call of bytes.IndexByte to pay off.
func (r *CopyReader) splitPlain(line []byte) []Field {
	const ones, low = 0x0101010101010101, 0x7f7f7f7f7f7f7f7f
	fields, start, i := r.fields[:0], 0, 0
	for pattern := ones * uint64(r.format.Delimiter); i+8 <= len(line); i += 8 {
		x := binary.LittleEndian.Uint64(line[i:]) ^ pattern
		for found := ^(x&low + low | x | low); found != 0; found &= found - 1 { // the top bit of each zero byte
			end := i + bits.TrailingZeros64(found)/8
			fields, start = append(fields, Field{Text: line[start:end]}), end+1
		}
	}
	for ; i < len(line); i++ {
		if line[i] == r.format.Delimiter {
			fields, start = append(fields, Field{Text: line[start:i]}), i+1
		}
	}
	r.fields = append(fields, Field{Text: line[start:]})
	for k := range r.fields {
		f := &r.fields[k]
		f.Null = string(f.Text) == r.format.Null && !r.format.ForceValue[k]
		f.Default = r.format.isDefault(f.Text)
	}
	return r.fields
}

// onlyMarkers reports whether the only backslashes in a line of the text format are those of null markers, such as \N.
// The fields that splitPlain has found are then correct, and need no unescaping.
func onlyMarkers(line []byte, fields []Field) bool {
	n := bytes.Count(line, []byte{'\\'})
	for k := 0; k < len(fields) && n > 0; k++ {
		if f := &fields[k]; f.Null && len(f.Text) == 2 && f.Text[0] == '\\' && f.Text[1] != '\\' {
			n--
		}
	}
	return n == 0
}

func (r *CopyReader) splitText(line []byte) ([]Field, error) {
	if fields := r.splitPlain(line); onlyMarkers(line, fields) {
		return fields, nil
	}
	r.fields = r.fields[:0]
	start := 0
	for i := 0; ; i++ {
		if i < len(line) && line[i] == '\\' {
			if i++; i < len(line) && line[i] == '.' && r.format.StrictEnd {
				r.text = nil
				return nil, pgerr.New(pgerr.BadCopyFileFormat, "end-of-copy marker is not alone on its line")
			}
			continue
		}
		if i < len(line) && line[i] != r.format.Delimiter {
			continue
		}
		raw := line[start:min(i, len(line))]
		start = i + 1
		if string(raw) == r.format.Null {
			r.fields = append(r.fields, Field{Null: true})
		} else if r.format.isDefault(raw) {
			r.fields = append(r.fields, Field{Text: raw, Default: true})
		} else {
			text := unescape(raw)
			if len(text) < len(raw) {
				// Octal and hexadecimal escapes may have produced invalid UTF-8.
				if err := format.CheckText(text); err != nil {
					return nil, err
				}
			}
			r.fields = append(r.fields, Field{Text: text})
		}
		if i >= len(line) {
			return r.fields, nil
		}
	}
}

// unescape reads the backslash sequences of COPY's text format (manual, COPY).
func unescape(raw []byte) []byte {
	if bytes.IndexByte(raw, '\\') < 0 {
		return raw
	}
	out := make([]byte, 0, len(raw))
	for i := 0; i < len(raw); i++ {
		c := raw[i]
		if c != '\\' || i+1 >= len(raw) {
			out = append(out, c)
			continue
		}
		i++
		switch c = raw[i]; {
		case c == 'b':
			out = append(out, '\b')
		case c == 'f':
			out = append(out, '\f')
		case c == 'n':
			out = append(out, '\n')
		case c == 'r':
			out = append(out, '\r')
		case c == 't':
			out = append(out, '\t')
		case c == 'v':
			out = append(out, '\v')
		case c >= '0' && c <= '7':
			n := int(c - '0')
			for k := 0; k < 2 && i+1 < len(raw) && raw[i+1] >= '0' && raw[i+1] <= '7'; k++ {
				i++
				n = n*8 + int(raw[i]-'0')
			}
			out = append(out, byte(n))
		case c == 'x' && i+1 < len(raw) && ctype.Hex(rune(raw[i+1])) >= 0:
			n := 0
			for k := 0; k < 2 && i+1 < len(raw) && ctype.Hex(rune(raw[i+1])) >= 0; k++ {
				i++
				n = n*16 + ctype.Hex(rune(raw[i]))
			}
			out = append(out, byte(n))
		default:
			out = append(out, c)
		}
	}
	return out
}

func (r *CopyReader) splitCSV(line []byte) ([]Field, error) {
	if bytes.IndexByte(line, r.format.Quote) < 0 {
		return r.splitPlain(line), nil
	}
	r.fields = r.fields[:0]
	i := 0
	for {
		if cap(r.quoted)-len(r.quoted) < len(line) {
			r.quoted = make([]byte, 0, max(quotedChunk, len(line)))
		}
		text := r.quoted[len(r.quoted):]
		wasQuoted, quoted := false, false
		for ; i < len(line); i++ {
			c := line[i]
			if quoted {
				if c == r.format.Escape && i+1 < len(line) && (line[i+1] == r.format.Quote || line[i+1] == r.format.Escape) && !(c == r.format.Quote && line[i+1] != r.format.Quote) {
					i++
					text = append(text, line[i])
					continue
				}
				if c == r.format.Quote {
					quoted = false
					continue
				}
				text = append(text, c)
				continue
			}
			if c == r.format.Delimiter {
				break
			}
			if c == r.format.Quote {
				quoted, wasQuoted = true, true
				continue
			}
			text = append(text, c)
		}
		r.quoted = r.quoted[:len(r.quoted)+len(text)]
		column := len(r.fields)
		null := string(text) == r.format.Null && (wasQuoted && r.format.ForceNull[column] || !wasQuoted && !r.format.ForceValue[column])
		r.fields = append(r.fields, Field{Text: text, Null: null, Default: !wasQuoted && r.format.isDefault(text)})
		if i >= len(line) {
			return r.fields, nil
		}
		i++
	}
}

// AppendField appends one value of a COPY TO, quoted or escaped as necessary. column is negative for the header.
func (f *CopyFormat) AppendField(dst []byte, text []byte, column int, alone bool) []byte {
	if f.CSV {
		quote := column >= 0 && (f.ForceAll || f.ForceQuote[column]) || string(text) == f.Null || alone && string(text) == `\.`
		delimiter, mark := f.Delimiter, f.Quote
		for i := 0; i < len(text) && !quote; i++ {
			c := text[i]
			quote = c == delimiter || c == mark || c <= '\r' && (c == '\n' || c == '\r')
		}
		if !quote {
			return append(dst, text...)
		}
		dst = append(dst, f.Quote)
		for _, c := range text {
			if c == f.Quote || c == f.Escape {
				dst = append(dst, f.Escape)
			}
			dst = append(dst, c)
		}
		return append(dst, f.Quote)
	}
	start := 0
	for i, c := range text {
		if c >= ' ' && c != '\\' && c != f.Delimiter {
			continue
		}
		name := c
		if c < ' ' && escapeNames[c] != 0 {
			name = escapeNames[c]
		} else if c != '\\' && c != f.Delimiter {
			continue
		}
		dst = append(append(dst, text[start:i]...), '\\', name)
		start = i + 1
	}
	return append(dst, text[start:]...)
}

// escapeNames has the letter of the backslash escape for each control character that has one.
var escapeNames = [32]byte{'\b': 'b', '\f': 'f', '\n': 'n', '\r': 'r', '\t': 't', '\v': 'v'}
