// Package mysqllex splits the SQL of MySQL and MariaDB into tokens, including statements that no available parser accepts.
package mysqllex

import (
	"slices"
	"strings"

	"datapunk/internal/sliceutil"
)

// Token is a word, a quoted name or string with its quotes, or one other character.
type Token struct {
	Text   string
	spaced bool // follows white space or a comment
}

// Tokens is a part of a statement.
type Tokens []Token

// IsWord reports whether a byte can be part of an unquoted name or a number.
func IsWord(c byte) bool {
	return c|0x20 >= 'a' && c|0x20 <= 'z' || c >= '0' && c <= '9' || c == '_' || c == '$' || c >= 0x80
}

// Scan omits comments, but keeps the content of executable ones such as /*!50001 … */.
func Scan(sql string) (out Tokens) {
	for spaced, executable := false, false; sql != ""; {
		switch {
		case sql[0] <= ' ':
			sql = sql[1:]
		case strings.HasPrefix(sql, "/*!") || strings.HasPrefix(sql, "/*M!"):
			sql, executable = strings.TrimLeft(sql[strings.IndexByte(sql, '!')+1:], "0123456789"), true
		case executable && strings.HasPrefix(sql, "*/"):
			sql, executable = sql[2:], false
		case strings.HasPrefix(sql, "/*"):
			_, sql, _ = strings.Cut(sql[2:], "*/")
		case sql[0] == '#' || strings.HasPrefix(sql, "--") && (len(sql) == 2 || sql[2] <= ' '):
			_, sql, _ = strings.Cut(sql, "\n")
		default:
			n := tokenLength(sql)
			out, sql, spaced = append(out, Token{sql[:n], spaced}), sql[n:], false
			continue
		}
		spaced = true
	}
	return out
}

func isQuote(c byte) bool { return c == '\'' || c == '"' || c == '`' }

func tokenLength(sql string) int {
	first, n := sql[0], 1
	for IsWord(first) && n < len(sql) && IsWord(sql[n]) {
		n++
	}
	for ; isQuote(first) && n < len(sql); n++ {
		if sql[n] == '\\' && first != '`' || sql[n] == first && n+1 < len(sql) && sql[n+1] == first {
			n++
		} else if sql[n] == first {
			return n + 1
		}
	}
	return min(n, len(sql))
}

// AppendEscape appends what a backslash followed by c stands for in a string.
func AppendEscape(dst []byte, c byte) []byte {
	if i := strings.IndexByte("0bnrtZ", c); i >= 0 {
		c = "\x00\b\n\r\t\x1a"[i]
	} else if c == '%' || c == '_' {
		dst = append(dst, '\\')
	}
	return append(dst, c)
}

// Value returns token i without quotes and escapes, or "" if there is none.
func (t Tokens) Value(i int) string {
	if i < 0 || i >= len(t) {
		return ""
	}
	text := t[i].Text
	if !isQuote(text[0]) {
		return text
	}
	var out []byte
	for k := 1; k < len(text)-1; k++ {
		if text[k] == '\\' && text[0] != '`' {
			k++
			out = AppendEscape(out, text[k])
		} else if out = append(out, text[k]); text[k] == text[0] {
			k++
		}
	}
	return string(out)
}

// Is reports whether token i is one of the keywords or symbols.
func (t Tokens) Is(i int, words ...string) bool {
	return i >= 0 && i < len(t) && slices.ContainsFunc(words, func(w string) bool { return strings.EqualFold(w, t[i].Text) })
}

// Find returns the index of the first of the words that is outside parentheses, or -1.
func (t Tokens) Find(words ...string) int {
	depth := 0
	for i, token := range t {
		switch {
		case depth == 0 && t.Is(i, words...):
			return i
		case token.Text == "(":
			depth++
		case token.Text == ")":
			depth--
		}
	}
	return -1
}

// From returns the tokens from index i on, if any.
func (t Tokens) From(i int) Tokens { return t[min(i, len(t)):] }

// Skip removes leading tokens that are among the words.
func (t Tokens) Skip(words ...string) Tokens {
	for t.Is(0, words...) {
		t = t[1:]
	}
	return t
}

// Group returns what leading parentheses contain, and what follows them.
func (t Tokens) Group() (inside, rest Tokens) {
	if end := t.From(1).Find(")"); t.Is(0, "(") && end >= 0 {
		return t[1 : end+1], t[end+2:]
	}
	return nil, t
}

// List splits at the commas outside parentheses.
func (t Tokens) List() (items []Tokens) {
	for i := t.Find(","); i >= 0; i = t.Find(",") {
		items, t = append(items, t[:i]), t[i+1:]
	}
	if len(t) > 0 {
		items = append(items, t)
	}
	return items
}

// Values returns the first value of each item of a list.
func (t Tokens) Values() []string {
	return sliceutil.Map(t.List(), func(item Tokens) string { return item.Value(0) })
}

// Name is the name of a table or view.
type Name struct{ Database, Table string }

// String returns the name for use in SQL.
func (n Name) String() string { return Quote(n.Database) + "." + Quote(n.Table) }

// Name reads a leading name, which is in the given database unless it is qualified.
func (t Tokens) Name(database string) (name Name, rest Tokens) {
	if t.Is(1, ".") {
		return Name{t.Value(0), t.Value(2)}, t.From(3)
	}
	return Name{database, t.Value(0)}, t.From(1)
}

// Object returns the kind of object of a DDL statement in lower case, and the tokens from its name on.
func (t Tokens) Object() (kind string, rest Tokens) {
	i := t.Find("TABLE", "TABLES", "VIEW", "INDEX", "DATABASE", "SCHEMA", "TRIGGER", "FUNCTION", "PROCEDURE", "EVENT", "SEQUENCE", "PACKAGE")
	kind = strings.TrimSuffix(strings.ToLower(t.Value(i)), "s")
	return strings.Replace(kind, "schema", "database", 1), t[i+1:].Skip("IF", "NOT", "EXISTS")
}

func (t Tokens) String() string {
	var b strings.Builder
	for i, token := range t {
		if token.spaced && i > 0 {
			b.WriteByte(' ')
		}
		b.WriteString(token.Text)
	}
	return b.String()
}

// Quote quotes an identifier.
func Quote(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

// ReplaceANSIQuotes turns double-quoted tokens into names in backticks.
func (t Tokens) ReplaceANSIQuotes() {
	for i := range t {
		if t[i].Text[0] == '"' {
			t[i].Text = Quote(t.Value(i))
		}
	}
}
