// Package mysqldump reads a script as the mysql client does, but holds only one row of an INSERT at a time.
package mysqldump

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"io"
	"strings"

	"datapunk/ingest/format/bom"
	"datapunk/ingest/mysqllex"
)

// Reader reads a script.
type Reader struct {
	Line int

	in         *bufio.Reader
	window     []byte // the unread part of in's buffer
	err        error
	delimiter  string
	unfinished bool // mysqldump's first line was seen, but not its last
	versioned  bool // within a version comment of an INSERT
	rows       int  // of the current INSERT
	row        []Value
	data       []byte
}

// NewReader skips a byte order mark.
func NewReader(in io.Reader) *Reader {
	return &Reader{Line: 1, in: bufio.NewReaderSize(bom.NewReader(bufio.NewReaderSize(in, 256<<10)), 256<<10), delimiter: ";", data: []byte{}}
}

// peek returns at least n bytes unless the input ends first.
func (r *Reader) peek(n int) []byte {
	if len(r.window) < n && r.err == nil {
		_, _ = r.in.Discard(r.in.Buffered() - len(r.window))
		_, r.err = r.in.Peek(n)
		r.window, _ = r.in.Peek(r.in.Buffered())
	}
	return r.window
}

func (r *Reader) at(text string) bool {
	w := r.peek(len(text))
	return len(w) >= len(text) && string(w[:len(text)]) == text
}

func (r *Reader) accept(text string) bool {
	found := r.at(text)
	if found {
		r.window = r.window[len(text):]
	}
	return found
}

func (r *Reader) more() bool { return len(r.peek(1)) > 0 }

// next returns 0 at the end.
func (r *Reader) next() (c byte) {
	if r.more() {
		if c, r.window = r.window[0], r.window[1:]; c == '\n' {
			r.Line++
		}
	}
	return c
}

// until skips past a terminator, and returns the start of what precedes it.
func (r *Reader) until(end string) string {
	var text []byte
	for r.more() && !r.at(end) {
		if c := r.next(); len(text) < 100 {
			text = append(text, c)
		}
	}
	for range end {
		r.next()
	}
	return strings.TrimSpace(string(text))
}

// space skips white space and comments that are not executable, and reports whether there were any.
func (r *Reader) space() (skipped bool) {
	for ; r.more(); skipped = true {
		switch w := r.peek(3); {
		case w[0] <= ' ':
			r.next()
		case w[0] == '#' || w[0] == '-' && r.at("--") && (len(w) == 2 || w[2] <= ' '):
			r.comment(r.until("\n"))
		case w[0] == '/' && (r.at("/*") && !r.at("/*!") && !r.at("/*M!") || r.at("/*!999999") || r.at("/*M!999999")):
			r.until("*/")
		default:
			return skipped
		}
	}
	return skipped
}

func (r *Reader) comment(text string) {
	switch {
	case strings.HasPrefix(text, "-- MySQL dump 10.1"), strings.HasPrefix(text, "-- MariaDB dump "):
		r.unfinished = true
	case strings.HasPrefix(text, "-- Dump completed"):
		r.unfinished = false
	case strings.HasPrefix(text, "-- PostgreSQL database"):
		r.window, r.err = nil, errors.New("this is a dump of PostgreSQL; restore it with psql -f")
	}
}

func (r *Reader) word(dst []byte) []byte {
	for r.more() && mysqllex.IsWord(r.window[0]) && !r.at(r.delimiter) {
		dst = append(dst, r.next())
	}
	return dst
}

// fail prefers the end of the input, or a failure to read it, to another explanation.
func (r *Reader) fail(message string) error {
	if r.more() {
		return errors.New(message)
	} else if r.err == io.EOF {
		return errors.New("the dump is truncated within a statement")
	}
	return r.err
}

const maxStatement = 16 << 20

// Statement returns the next statement, or io.EOF. With hasRows it is an INSERT up to its VALUES, and Row must be called next.
func (r *Reader) Statement() (text []byte, hasRows bool, _ error) {
	for inserts := false; len(text) < maxStatement; {
		if r.space() && text != nil {
			text = append(text, ' ')
		}
		switch start := len(text); {
		case !r.more():
			if r.unfinished && r.err == io.EOF {
				return nil, false, errors.New(`the dump is truncated: it lacks the last line, "-- Dump completed"`)
			} else if text == nil || r.err != io.EOF {
				return nil, false, r.err
			}
			return text, false, nil
		case r.accept(r.delimiter):
			return text, false, nil
		case mysqllex.IsWord(r.window[0]):
			text = r.word(text)
			word := string(bytes.ToUpper(text[start:]))
			if inserts = inserts || start == 0 && (word == "INSERT" || word == "REPLACE"); inserts && word == "VALUES" {
				r.rows = 0
				return text[:start], true, nil
			} else if start == 0 && word == "DELIMITER" {
				text, r.delimiter = nil, cmp.Or(r.until("\n"), ";")
			}
		default:
			var closed bool
			if text, closed = r.symbol(text); !closed {
				return nil, false, r.fail("unterminated quoted string")
			}
		}
	}
	return nil, false, errors.New("a statement other than INSERT is longer than 16 MB")
}

// symbol copies a character, or all of a quoted text.
func (r *Reader) symbol(dst []byte) (_ []byte, closed bool) {
	quote := r.next()
	if dst = append(dst, quote); quote != '\'' && quote != '"' && quote != '`' {
		return dst, true
	}
	for r.more() && len(dst) < maxStatement {
		c := r.next()
		if dst = append(dst, c); c == quote {
			return dst, true
		} else if c == '\\' && quote != '`' {
			dst = append(dst, r.next())
		}
	}
	return dst, false
}
