package workload

import (
	"bytes"
	"strconv"
	"strings"

	"datapunk/internal/sqlscan"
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
	c := sql[i]
	if sqlscan.IsIdent(c) && sqlscan.IsIdent(at(sql, i-1)) { // within a name
		return i + 1, verbatim
	}
	switch kind, end, _ := sqlscan.Next(sql, i); {
	case kind == sqlscan.String || kind == sqlscan.DollarString:
		return end, constant
	case kind == sqlscan.Comment && c == '-':
		return min(end+1, len(sql)), comment // with its newline
	case kind == sqlscan.Comment:
		return end, comment
	case kind == sqlscan.QuotedName || c == '/' || c == '-' && !(sqlscan.IsDigit(at(sql, i+1)) && expectsOperand(before)):
		return end, verbatim
	}
	return numberEnd(sql, i+1), constant
}

func at(sql string, i int) byte {
	if uint(i) < uint(len(sql)) {
		return sql[i]
	}
	return 0
}

func numberEnd(sql string, i int) int {
	for i < len(sql) && (sqlscan.IsIdent(sql[i]) || sql[i] == '.' || (sql[i] == '-' || sql[i] == '+') && sql[i-1]|0x20 == 'e') {
		i++
	}
	return i
}

// hasPrefixLetter reports whether a single letter, such as the E of an escape string, stands before a quote.
func hasPrefixLetter(sql string, quote int) bool {
	return sqlscan.IsIdent(at(sql, quote-1)) && !sqlscan.IsIdent(at(sql, quote-2))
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
	for start > 0 && sqlscan.IsIdent(text[start-1]) {
		start--
	}
	return bytes.EqualFold(text[start:], []byte("in")) || bytes.EqualFold(text[start:], []byte("array"))
}
