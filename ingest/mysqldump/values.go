package mysqldump

import (
	"encoding/hex"
	"math/big"
	"regexp"
	"strings"

	"datapunk/ingest/mysqllex"
)

// Value is a constant.
type Value struct {
	Bytes  []byte // nil for NULL
	Number bool
}

// Row returns the next row of an INSERT, which is valid until the next call, or nil after the last.
func (r *Reader) Row() ([]Value, error) {
	if r.rowSpace(); r.rows > 0 && r.accept(r.delimiter) {
		return nil, nil
	} else if r.rows > 0 && !r.accept(",") {
		return nil, r.fail("expected another row or the end of the INSERT")
	}
	if r.rowSpace(); !r.accept("(") {
		return nil, r.fail("expected a row")
	}
	r.rows, r.row, r.data = r.rows+1, r.row[:0], r.data[:0]
	for {
		r.rowSpace()
		v, ok := r.value()
		r.rowSpace()
		if r.row = append(r.row, v); ok && r.accept(")") {
			return r.row, nil
		} else if !ok || !r.accept(",") {
			return nil, r.fail("an INSERT has a value that is not a constant")
		}
	}
}

// rowSpace is space that also skips the marks of version comments, whose content counts as it does in a definition.
func (r *Reader) rowSpace() {
	for r.space(); r.more() && (r.window[0] == '/' || r.window[0] == '*'); r.space() {
		switch {
		case r.accept("/*!") || r.accept("/*M!"):
			digits := len(versionNumber.Find(r.peek(6)))
			r.window, r.versioned = r.window[digits:], true
		case r.versioned && r.accept("*/"):
			r.versioned = false
		default:
			return
		}
	}
}

var versionNumber = regexp.MustCompile(`^\d{5,6}`)

func (r *Reader) value() (v Value, ok bool) {
	start := len(r.data)
	for r.more() {
		c := r.window[0]
		if !mysqllex.IsWord(c) && c != '-' && c != '+' && c != '.' {
			break
		}
		r.data, r.window = append(r.data, c), r.window[1:]
	}
	word := r.data[start:]
	switch {
	case len(word) == 0:
		return r.quoted()
	case len(word) > 1 && string(word[:2]) == "0x":
		return hexadecimal(word[2:])
	case word[0] <= '9':
		return Value{word, true}, true
	case string(word) == "NULL":
		return v, true
	}
	switch strings.ToLower(string(word)) {
	case "null":
		return v, true
	case "true":
		return Value{[]byte("1"), true}, true
	case "false":
		return Value{[]byte("0"), true}, true
	case "n", "_binary", "_utf8", "_utf8mb3", "_utf8mb4":
		if r.rowSpace(); r.at("0x") {
			return r.value()
		}
		return r.quoted()
	case "x":
		if v, ok = r.quoted(); ok {
			return hexadecimal(v.Bytes)
		}
	case "b":
		v, ok = r.quoted()
		if n, valid := new(big.Int).SetString("0"+string(v.Bytes), 2); valid {
			return Value{Bytes: n.FillBytes(make([]byte, (len(v.Bytes)+7)/8))}, ok
		}
	}
	return v, false
}

func hexadecimal(digits []byte) (Value, bool) {
	n, err := hex.Decode(digits, digits)
	return Value{Bytes: digits[:n]}, err == nil
}

const maxRow = 1 << 30

func (r *Reader) quoted() (v Value, ok bool) {
	start, quote := len(r.data), r.next()
	for (quote == '\'' || quote == '"') && r.more() && len(r.data) < maxRow {
		w, n := r.window, 0
		for n < len(w)-1 && w[n] != quote && w[n] != '\\' && w[n] != '\n' {
			n++
		}
		r.data, r.window = append(r.data, w[:n]...), w[n:]
		switch c := r.next(); {
		case c == '\\':
			r.data = mysqllex.AppendEscape(r.data, r.next())
		case c != quote:
			r.data = append(r.data, c)
		case r.more() && r.window[0] == quote:
			r.data = append(r.data, r.next())
		default:
			return Value{Bytes: r.data[start:]}, true
		}
	}
	return v, false
}
