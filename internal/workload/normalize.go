package workload

import (
	"bytes"
	"strconv"
	"strings"
)

// special marks the bytes that may start a constant, a parameter, a comment or a quoted name.
var special = [256]bool{'\'': true, '"': true, '$': true, '-': true, '/': true,
	'0': true, '1': true, '2': true, '3': true, '4': true, '5': true, '6': true, '7': true, '8': true, '9': true}

// normalize overwrites out with sql, leaving out comments and numbering constants and parameters alike. An IN list or ARRAY of
// them becomes one. It only scans, since parsing would cost more than a simple statement and the text may be truncated.
func normalize(out []byte, sql string) []byte {
	out = out[:0]
	parameters, listEnd := int64(0), -1
	for i := 0; i < len(sql); {
		start := i
		for i < len(sql) && !special[sql[i]] {
			i++
		}
		if out = append(out, sql[start:i]...); i == len(sql) {
			break
		}
		end, kind := scan(sql, i, out)
		switch {
		case kind == verbatim:
			out = append(out, sql[i:end]...)
		case kind == comment:
			out = append(out, ' ')
		case listEnd >= 0 && string(bytes.TrimSpace(out[listEnd:])) == ",":
			out = out[:listEnd]
		default:
			if sql[i] == '\'' && hasPrefixLetter(sql, i) {
				out = bytes.TrimSuffix(out, []byte{sql[i-1]})
			}
			list := opensList(out)
			parameters++
			if out, listEnd = strconv.AppendInt(append(out, '$'), parameters, 10), -1; list {
				out = append(out, " /*, ... */"...)
				listEnd = len(out)
			}
		}
		i = end
	}
	return append(out[:0], bytes.TrimSpace(bytes.TrimSuffix(bytes.TrimSpace(out), []byte(";")))...)
}

type tokenKind uint8

const (
	verbatim tokenKind = iota
	comment
	constant
)

// scan returns the end and kind of the token at a special byte. before is the output so far.
func scan(sql string, i int, before []byte) (int, tokenKind) {
	c, next := sql[i], at(sql, i+1)
	switch {
	case c == '"':
		return after(sql, i+1, `"`), verbatim
	case c == '\'':
		return stringEnd(sql, i), constant
	case c == '-' && next == '-':
		return after(sql, i, "\n"), comment
	case c == '/' && next == '*':
		return commentEnd(sql, i), comment
	case c == '-' && isDigit(next) && expectsOperand(before):
		return numberEnd(sql, i+1), constant
	case c == '-' || c == '/' || isWord(at(sql, i-1)):
		return i + 1, verbatim
	case c == '$' && !isDigit(next):
		body := after(sql, i+1, "$")
		return after(sql, body, sql[i:body]), constant
	}
	return numberEnd(sql, i+1), constant
}

func at(sql string, i int) byte {
	if uint(i) < uint(len(sql)) {
		return sql[i]
	}
	return 0
}

func isDigit(c byte) bool { return c-'0' < 10 }
func isWord(c byte) bool  { return (c|0x20)-'a' < 26 || isDigit(c) || c == '_' || c == '$' || c >= 0x80 }

// after returns the offset behind the first delimiter from i on, or the end of the text.
func after(sql string, i int, delimiter string) int {
	if n := strings.Index(sql[i:], delimiter); n >= 0 {
		return i + n + len(delimiter)
	}
	return len(sql)
}

func numberEnd(sql string, i int) int {
	for i < len(sql) && (isWord(sql[i]) || sql[i] == '.' || (sql[i] == '-' || sql[i] == '+') && sql[i-1]|0x20 == 'e') {
		i++
	}
	return i
}

// hasPrefixLetter reports whether a single letter, such as the E of an escape string, stands before a quote.
func hasPrefixLetter(sql string, quote int) bool {
	return isWord(at(sql, quote-1)) && !isWord(at(sql, quote-2))
}

func stringEnd(sql string, i int) int {
	escapes := hasPrefixLetter(sql, i) && sql[i-1]|0x20 == 'e'
	for i++; i < len(sql); i++ {
		if sql[i] == '\\' && escapes || sql[i] == '\'' && at(sql, i+1) == '\'' {
			i++
		} else if sql[i] == '\'' {
			return i + 1
		}
	}
	return len(sql)
}

func commentEnd(sql string, i int) int {
	for depth := 0; i+1 < len(sql); i++ {
		switch sql[i : i+2] {
		case "/*":
			depth, i = depth+1, i+1
		case "*/":
			if depth, i = depth-1, i+1; depth == 0 {
				return i + 1
			}
		}
	}
	return len(sql)
}

// expectsOperand reports whether a minus after the text is certainly a sign.
func expectsOperand(text []byte) bool {
	text = bytes.TrimSpace(text)
	return len(text) > 0 && strings.IndexByte("([,=<>+-*/", text[len(text)-1]) >= 0
}

// opensList reports whether the text ends with "IN (" or "ARRAY[".
func opensList(text []byte) bool {
	text = bytes.TrimSpace(text)
	last := len(text) - 1
	if last < 0 || text[last] != '(' && text[last] != '[' {
		return false
	}
	text = bytes.TrimSpace(text[:last])
	start := len(text)
	for start > 0 && isWord(text[start-1]) {
		start--
	}
	return bytes.EqualFold(text[start:], []byte("in")) || bytes.EqualFold(text[start:], []byte("array"))
}
