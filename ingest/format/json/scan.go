package json

import (
	"bytes"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"
)

// skipSpace is the place of the next character that is no white space.
func skipSpace(b []byte, i int) int {
	for i < len(b) && (b[i] == ' ' || b[i] == '\n' || b[i] == '\r' || b[i] == '\t') {
		i++
	}
	return i
}

// between is skipSpace for what stands between records: commas too, in an array of them.
func (t *table) between(b []byte, i int) int {
	for i = skipSpace(b, i); t.array && i < len(b) && b[i] == ','; {
		i = skipSpace(b, i+1)
	}
	return i
}

// The ends of values that have none: there is no more text, or there is what no value has.
const (
	cut   = -1
	wrong = -2
)

// end is where the value at i ends, cut or wrong. It tells brackets, strings and words apart; what is in them is looked at
// where it is read.
func end(b []byte, i int) int {
	if i >= len(b) {
		return cut
	}
	switch b[i] {
	case '"':
		return endString(b, i)
	case '{', '[':
		return endNested(b, i)
	}
	start := i
	for i < len(b) && plain[b[i]] {
		i++
	}
	if i == len(b) {
		return cut
	}
	if !scalar(b[start:i]) {
		return wrong
	}
	return i
}

// plain are the characters of numbers and of true, false and null.
var plain = func() (set [256]bool) {
	for _, c := range []byte("+-.0123456789eEtrufalsnNIiy") {
		set[c] = true
	}
	return set
}()

// scalar tells whether a word is a number, true, false or null.
func scalar(b []byte) bool {
	switch string(b) {
	case "true", "false", "null", "NaN", "Infinity", "-Infinity": // Python writes the last three
		return true
	case "":
		return false
	}
	i := 0
	digits := func() bool {
		start := i
		for i < len(b) && b[i]-'0' <= 9 {
			i++
		}
		return i > start
	}
	if b[0] == '-' {
		i++
	}
	whole := i
	if !digits() || b[whole] == '0' && i > whole+1 {
		return false
	}
	if i < len(b) && b[i] == '.' {
		if i++; !digits() {
			return false
		}
	}
	if i < len(b) && b[i]|0x20 == 'e' {
		if i++; i < len(b) && (b[i] == '+' || b[i] == '-') {
			i++
		}
		if !digits() {
			return false
		}
	}
	return i == len(b)
}

func endString(b []byte, i int) int {
	for i++; ; {
		next := bytes.IndexByte(b[i:], '"')
		if next < 0 {
			return cut
		}
		escapes := 0
		for escapes < next && b[i+next-1-escapes] == '\\' {
			escapes++
		}
		if i += next + 1; escapes%2 == 0 {
			return i
		}
	}
}

func endNested(b []byte, i int) int {
	depth := 0
	for ; i < len(b); i++ {
		switch b[i] {
		case '"':
			if i = endString(b, i); i < 0 {
				return cut
			}
			i--
		case '{', '[':
			depth++
		case '}', ']':
			if depth--; depth == 0 {
				return i + 1
			}
		}
	}
	return cut
}

// text is what a string stands for; b begins and ends with its quotes. ok is false if an escape is none.
func text(b []byte) (out []byte, ok bool) {
	b = b[1 : len(b)-1]
	if bytes.IndexByte(b, '\\') < 0 {
		return b, true
	}
	out = make([]byte, 0, len(b))
	for i := 0; i < len(b); i++ {
		if b[i] != '\\' {
			out = append(out, b[i])
			continue
		}
		if i++; i == len(b) {
			return nil, false
		}
		switch b[i] {
		case '"', '\\', '/':
			out = append(out, b[i])
		case 'b':
			out = append(out, '\b')
		case 'f':
			out = append(out, '\f')
		case 'n':
			out = append(out, '\n')
		case 'r':
			out = append(out, '\r')
		case 't':
			out = append(out, '\t')
		case 'u':
			r, ok := unit(b[i+1:])
			if !ok {
				return nil, false
			}
			if i += 4; utf16.IsSurrogate(r) {
				low := rune(0)
				if i+2 < len(b) && b[i+1] == '\\' && b[i+2] == 'u' {
					low, _ = unit(b[i+3:])
				}
				if r = utf16.DecodeRune(r, low); r == utf8.RuneError {
					return nil, false
				}
				i += 6
			}
			out = utf8.AppendRune(out, r)
		default:
			return nil, false
		}
	}
	return out, true
}

// unit reads the four digits behind \u.
func unit(b []byte) (rune, bool) {
	if len(b) < 4 {
		return 0, false
	}
	n, err := strconv.ParseUint(string(b[:4]), 16, 16)
	return rune(n), err == nil
}

// each calls member for every key and value of an object, or with no key for every value of an array. It gives the place of what is
// wrong, or -1.
func each(b []byte, member func(key, value []byte) error) (at int, err error) {
	object, i := b[0] == '{', skipSpace(b, 1)
	if b[i] == b[0]+2 && i == len(b)-1 { // the closing bracket
		return -1, nil
	}
	for {
		var key []byte
		if object {
			start := i
			if b[i] != '"' {
				return i, nil
			}
			if i = endString(b, i); i < 0 {
				return start, nil
			}
			key = b[start:i]
			if i = skipSpace(b, i); b[i] != ':' {
				return i, nil
			}
			i = skipSpace(b, i+1)
		}
		stop := end(b, i)
		if stop < 0 || stop == len(b) {
			return i, nil
		}
		if err := member(key, b[i:stop]); err != nil {
			return -1, err
		}
		if i = skipSpace(b, stop); b[i] == b[0]+2 && i == len(b)-1 {
			return -1, nil
		}
		if b[i] != ',' {
			return i, nil
		}
		i = skipSpace(b, i+1)
	}
}
