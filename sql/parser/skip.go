package parser

import "datapunk/internal/sqlscan"

// skipInert returns the offset behind the string, quoted name, comment or $ that begins at i. If none does, it returns i.
func skipInert(sql string, i int) int {
	switch sql[i] {
	case '\'', '"', '$':
		return sqlscan.End(sql, i)
	case '-', '/':
		if kind, end, _ := sqlscan.Next(sql, i); kind == sqlscan.Comment {
			return end
		}
	}
	return i
}

// isWord compares without regard to case; word is upper case.
func isWord(text, word string) bool {
	if len(text) != len(word) {
		return false
	}
	for i := range len(text) {
		if text[i]&^0x20 != word[i] {
			return false
		}
	}
	return true
}

// joined blanks out the comments between the parts of a continued string literal. The library's scanner ends the string at such
// a comment, whereas PostgreSQL's continues it.
func joined(sql string) string {
	text := []byte(sql)
	for i := 0; i < len(sql); i = sqlscan.End(sql, i) {
		if sql[i] != '\'' {
			continue
		}
		escapes := sqlscan.Prefixed(sql, i, "E")
		for at := i; at >= 0; {
			end, _ := sqlscan.QuoteEnd(sql, at+1, "'", escapes)
			for at = sqlscan.Continuation(sql, end); end < at; end++ {
				text[end] = '\n'
			}
		}
	}
	return string(text)
}
