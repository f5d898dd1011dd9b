package parser

import "strings"

// What looks through a text without parsing it has to pass over strings and comments as the grammar's scanner does.

func isOperator(c byte) bool {
	switch c {
	case '+', '-', '*', '/', '<', '>', '=', '~', '!', '@', '#', '%', '^', '&', '|', '`', '?':
		return true
	}
	return false
}

func isIdentStart(c byte) bool { return c|0x20 >= 'a' && c|0x20 <= 'z' || c == '_' || c >= 0x80 }

func isIdent(c byte) bool { return isIdentStart(c) || c >= '0' && c <= '9' || c == '$' }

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

// skipInert returns the offset behind the string, quoted name or comment that begins at i. If none does, it returns i.
func skipInert(sql string, i int) int {
	switch c := sql[i]; {
	case c == '\'' || c == '"':
		return skipQuoted(sql, i)
	case c == '$':
		return skipDollar(sql, i)
	case c == '-' && strings.HasPrefix(sql[i:], "--"):
		return skipLine(sql, i)
	case c == '/' && strings.HasPrefix(sql[i:], "/*"):
		return skipComment(sql, i)
	}
	return i
}

// prefixed tells whether a word of its own, such as the E of a string with escapes, ends right before i. prefix is upper case.
func prefixed(sql string, i int, prefix string) bool {
	start := i - len(prefix)
	return start >= 0 && strings.EqualFold(sql[start:i], prefix) && (start == 0 || !isIdent(sql[start-1]))
}

// skipQuoted returns the offset behind a quoted string or name.
func skipQuoted(sql string, i int) int {
	return skipEscaped(sql, i, sql[i] == '\'' && prefixed(sql, i, "E"))
}

// skipEscaped is skipQuoted for who knows whether a backslash takes the next character along. A string goes on in another
// one that stands first on a later line.
func skipEscaped(sql string, i int, escapes bool) int {
	for {
		end := skipPiece(sql, i, escapes)
		if sql[i] != '\'' {
			return end
		}
		if i = continuation(sql, end); i < 0 {
			return end
		}
	}
}

// skipPiece returns the offset behind the quote that closes the one at i.
func skipPiece(sql string, i int, escapes bool) int {
	quote := sql[i]
	for i++; i < len(sql); i++ {
		switch {
		case escapes && sql[i] == '\\':
			i++
		case sql[i] != quote:
		case i+1 < len(sql) && sql[i+1] == quote:
			i++
		default:
			return i + 1
		}
	}
	return len(sql)
}

// skipWord returns the offset behind the name, string or comment at i, or behind any other byte. A $ in a name begins no string.
func skipWord(sql string, i int) int {
	if !isIdentStart(sql[i]) {
		return max(skipInert(sql, i), i+1)
	}
	for i < len(sql) && isIdent(sql[i]) {
		i++
	}
	return i
}

// joined has empty lines in place of the comments between the pieces of a string. The library's scanner ends the string at such a
// comment, where PostgreSQL's goes on.
func joined(sql string) string {
	text := []byte(sql)
	for i := 0; i < len(sql); i = skipWord(sql, i) {
		if sql[i] != '\'' {
			continue
		}
		escapes := prefixed(sql, i, "E")
		for at := i; at >= 0; {
			end := skipPiece(sql, at, escapes)
			for at = continuation(sql, end); end < at; end++ {
				text[end] = '\n'
			}
		}
	}
	return string(text)
}

// continuation finds the quote with which a string that ended at i goes on, or -1.
func continuation(sql string, i int) int {
	for broken := false; i < len(sql); i++ {
		switch c := sql[i]; {
		case c == '\'' && broken:
			return i
		case c == '\n' || c == '\r':
			broken = true
		case c == '-' && strings.HasPrefix(sql[i:], "--"):
			i = skipLine(sql, i) - 1
		case c != ' ' && c != '\t' && c != '\f' && c != '\v':
			return -1
		}
	}
	return -1
}

// skipLine returns the offset of the end of a line.
func skipLine(sql string, i int) int {
	if n := strings.IndexAny(sql[i:], "\r\n"); n >= 0 {
		return i + n
	}
	return len(sql)
}

// skipDollar returns the offset behind $tag$ … $tag$, or behind a lone $.
func skipDollar(sql string, i int) int {
	end := i + 1
	for end < len(sql) && sql[end] != '$' && isIdent(sql[end]) && !(end == i+1 && sql[end] >= '0' && sql[end] <= '9') {
		end++
	}
	if end >= len(sql) || sql[end] != '$' {
		return i + 1
	}
	tag := sql[i : end+1]
	for k := end + 1; k+len(tag) <= len(sql); k++ {
		if sql[k] == '$' && sql[k:k+len(tag)] == tag {
			return k + len(tag)
		}
	}
	return len(sql)
}

// skipComment returns the offset behind a comment, which nests.
func skipComment(sql string, i int) int {
	level := 0
	for ; i+1 < len(sql); i++ {
		switch {
		case sql[i] == '/' && sql[i+1] == '*':
			level++
			i++
		case sql[i] == '*' && sql[i+1] == '/':
			level--
			i++
			if level == 0 {
				return i + 1
			}
		}
	}
	return len(sql)
}
