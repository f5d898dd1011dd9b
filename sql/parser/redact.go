package parser

import (
	"strings"

	"datapunk/internal/sqlscan"
)

// FindComment returns the offsets of the first comment that contains part and is not a hint. Both are 0 if there is none.
func FindComment(sql, part string) (start, end int) {
	if !strings.Contains(sql, part) {
		return 0, 0
	}
	for ; start < len(sql); start = end {
		var kind sqlscan.Kind
		kind, end, _ = sqlscan.Next(sql, start)
		if token := sql[start:end]; kind == sqlscan.Comment && !strings.HasPrefix(token, "/*+") && strings.Contains(token, part) {
			return start, end
		}
	}
	return 0, 0
}

// Redact replaces each string and number with a question mark, and removes comments. Unlike Pattern it does not parse, so it also
// covers passwords, options and function bodies. It returns at most limit bytes. backslashes is standard_conforming_strings = off.
func Redact(sql string, backslashes bool, limit int) string {
	var out []byte
	for i, end := 0, 0; i < len(sql) && len(out) < limit; i = end {
		var kind sqlscan.Kind
		kind, end, _ = sqlscan.Next(sql, i)
		token := sql[i:end]
		switch c := sql[i]; {
		case kind == sqlscan.Comment:
			token = " "
		case c == '\'' && backslashes:
			token = "?"
			end, _ = sqlscan.StringEnd(sql, i, true)
		case c == '$' && i+1 < len(sql) && sqlscan.IsDigit(sql[i+1]):
			for end < len(sql) && sqlscan.IsDigit(sql[end]) {
				end++
			}
			token = sql[i:end]
		case c == '\'' || c == '$':
			token = "?"
		case sqlscan.IsDigit(c):
			for token = "?"; end < len(sql) && (sqlscan.IsIdentStart(sql[end]) || sqlscan.IsDigit(sql[end]) || sql[end] == '.'); {
				end++
			}
		}
		out = append(out, token[:min(len(token), limit-len(out))]...)
	}
	return strings.TrimSpace(string(out))
}
