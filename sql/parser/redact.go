package parser

import "strings"

// FindComment returns the offsets of the first comment that contains part and is not a hint. Both are 0 if there is none.
func FindComment(sql, part string) (start, end int) {
	if !strings.Contains(sql, part) {
		return 0, 0
	}
	for ; start < len(sql); start = end {
		end = min(skipWord(sql, start), len(sql))
		if token := sql[start:end]; isComment(token) && !strings.HasPrefix(token, "/*+") && strings.Contains(token, part) {
			return start, end
		}
	}
	return 0, 0
}

func isComment(token string) bool {
	return strings.HasPrefix(token, "/*") || strings.HasPrefix(token, "--")
}

// Redact replaces each string and number with a question mark, and removes comments. Unlike Pattern it does not parse, so it also
// covers passwords, options and function bodies. It returns at most limit bytes. backslashes is standard_conforming_strings = off.
func Redact(sql string, backslashes bool, limit int) string {
	var out []byte
	for i, end := 0, 0; i < len(sql) && len(out) < limit; i = end {
		end = min(skipWord(sql, i), len(sql))
		token := sql[i:end]
		switch c := sql[i]; {
		case isComment(token):
			token = " "
		case c == '\'' && backslashes:
			token, end = "?", skipEscaped(sql, i, true)
		case c == '$' && i+1 < len(sql) && isDigit(sql[i+1]):
			for end < len(sql) && isDigit(sql[end]) {
				end++
			}
			token = sql[i:end]
		case c == '\'' || c == '$':
			token = "?"
		case isDigit(c):
			for token = "?"; end < len(sql) && (isIdentStart(sql[end]) || isDigit(sql[end]) || sql[end] == '.'); {
				end++
			}
		}
		out = append(out, token[:min(len(token), limit-len(out))]...)
	}
	return strings.TrimSpace(string(out))
}
