package plpgsql

import (
	"strings"
	"unicode/utf8"

	"datapunk/internal/pgerr"
	"datapunk/internal/sqlscan"
	"datapunk/sql/parser"
	"datapunk/types/format"
)

// token is a word, a literal or a sign of the text.
type token struct {
	kind  tokenKind
	text  string // a word in lower case unless quoted, a string's value, a sign
	parts []string
	quote bool // a quoted word
	start int
	end   int
}

type tokenKind uint8

const (
	endOfText tokenKind = iota
	word                // a name, perhaps a.b or a.b.c
	text                // a string
	number
	param // $1
	sign
)

// is reports whether t is the given unquoted word.
func (t *token) is(name string) bool {
	return t.kind == word && !t.quote && len(t.parts) == 1 && t.text == name
}

// sign reports whether t is the given symbol.
func (t *token) sign(s string) bool { return t.kind == sign && t.text == s }

// reserved are the words that cannot name a variable.
var reserved = map[string]bool{"all": true, "begin": true, "by": true, "case": true, "declare": true, "else": true, "end": true, "execute": true,
	"for": true, "foreach": true, "from": true, "if": true, "in": true, "into": true, "loop": true, "not": true, "null": true, "or": true,
	"strict": true, "then": true, "to": true, "using": true, "when": true, "while": true}

func (t *token) reserved() bool {
	return t.kind == word && !t.quote && len(t.parts) == 1 && reserved[t.text]
}

// scanner reads the tokens of a text. The next one is at pos.
type scanner struct {
	source string
	pos    int
	last   token // read last
	// latest is the last line number that was computed, for errors without a position.
	latest int
	// newlines is the number of them before the offset counted.
	newlines, counted int
}

// next reads a token; names with dots between them are one.
func (s *scanner) next() (token, error) {
	t, err := s.simple()
	if err != nil {
		return t, err
	}
	if t.kind == word && !t.reserved() {
		t.parts = []string{t.text}
		for len(t.parts) < 3 {
			back := s.pos
			dot, err := s.simple()
			if err != nil || !dot.sign(".") {
				s.pos = back
				break
			}
			name, err := s.simple()
			if err != nil || name.kind != word {
				s.pos = back
				break
			}
			t.parts, t.end = append(t.parts, name.text), name.end
		}
	}
	s.last = t
	return t, nil
}

// back makes a token the next one again.
func (s *scanner) back(t token) { s.pos = t.start }

// peek reads the next token without going on.
func (s *scanner) peek() (token, error) {
	last, pos := s.last, s.pos
	t, err := s.next()
	s.last, s.pos = last, pos
	return t, err
}

func (s *scanner) simple() (token, error) {
	s.blanks()
	src, i := s.source, s.pos
	t := token{start: i}
	done := func(kind tokenKind, end int, text string) (token, error) {
		t.kind, t.end, t.text, s.pos = kind, end, text, end
		if kind == word {
			t.parts = []string{text}
		}
		return t, nil
	}
	if i >= len(src) {
		return done(endOfText, i, "")
	}
	c, quote := src[i], i
	kind, end, closed := sqlscan.Next(src, i)
	if strings.IndexByte("eEbBxXnN", c) >= 0 && strings.HasPrefix(src[i+1:], "'") {
		kind, quote = sqlscan.String, i+1
		end, closed = sqlscan.StringEnd(src, quote, c|0x20 == 'e')
	}
	switch {
	case !closed:
		s.last = token{start: i, end: end}
		return t, s.unexpected("unterminated " + kindNames[kind])
	case kind == sqlscan.String:
		return done(text, end, stringValue(src[i:end], quote-i))
	case kind == sqlscan.QuotedName:
		t.quote = true
		return done(word, end, format.ClipName(strings.ReplaceAll(src[i+1:end-1], `""`, `"`)))
	case kind == sqlscan.DollarString:
		tag := len(sqlscan.DollarTag(src[i:]))
		return done(text, end, src[i+tag:end-tag])
	case kind == sqlscan.Word:
		return done(word, end, format.ClipName(sqlscan.Fold(src[i:end])))
	case c == '$' && end < len(src) && sqlscan.IsDigit(src[end]):
		for end < len(src) && sqlscan.IsDigit(src[end]) {
			end++
		}
		return done(param, end, src[i:end])
	case sqlscan.IsDigit(c) || c == '.' && i+1 < len(src) && sqlscan.IsDigit(src[i+1]):
		end := i
		for end < len(src) && (sqlscan.IsDigit(src[end]) || sqlscan.IsIdentStart(src[end]) || src[end] == '.') {
			if src[end] == '.' && end+1 < len(src) && src[end+1] == '.' {
				break
			}
			if (src[end] == 'e' || src[end] == 'E') && end+2 < len(src) && (src[end+1] == '-' || src[end+1] == '+') && sqlscan.IsDigit(src[end+2]) {
				end++
			}
			end++
		}
		return done(number, end, src[i:end])
	}
	for _, two := range []string{":=", "::", ".."} {
		if strings.HasPrefix(src[i:], two) {
			return done(sign, i+2, two)
		}
	}
	if !sqlscan.IsOperator(c) {
		_, n := utf8.DecodeRuneInString(src[i:])
		return done(sign, i+n, src[i:i+n])
	}
	for end < len(src) && sqlscan.IsOperator(src[end]) && sqlscan.End(src, end) == end+1 { // a comment ends it
		end++
	}
	for end > i+1 && (src[end-1] == '+' || src[end-1] == '-') && !strings.ContainsAny(src[i:end], "~!@#%^&|`?") {
		end--
	}
	return done(sign, end, src[i:end])
}

// blanks skips white space and closed comments.
func (s *scanner) blanks() {
	for s.pos < len(s.source) {
		kind, end, closed := sqlscan.Next(s.source, s.pos)
		if !closed || kind != sqlscan.Space && kind != sqlscan.Comment {
			return
		}
		s.pos = end
	}
}

var kindNames = [...]string{sqlscan.Comment: "/* comment", sqlscan.String: "quoted string", sqlscan.DollarString: "dollar-quoted string",
	sqlscan.QuotedName: "quoted identifier"}

// stringValue returns the value of a closed string constant whose first quote is at an offset.
func stringValue(constant string, quote int) string {
	escapes := constant[0]|0x20 == 'e'
	if escapes && strings.Contains(constant, `\`) {
		if node, err := parser.ParseExpr(constant); err == nil {
			return parser.ConstText(node)
		}
	}
	var value strings.Builder
	for end := 0; quote >= 0; quote = sqlscan.Continuation(constant, end) {
		end, _ = sqlscan.QuoteEnd(constant, quote+1, "'", escapes)
		value.WriteString(strings.ReplaceAll(constant[quote+1:end-1], "''", "'"))
	}
	return value.String()
}

// line returns the line number of an offset.
func (s *scanner) line(at int) Line {
	if at >= s.counted {
		s.newlines += strings.Count(s.source[s.counted:at], "\n")
	} else {
		s.newlines -= strings.Count(s.source[at:s.counted], "\n")
	}
	s.counted, s.latest = at, 1+s.newlines
	return Line(s.latest)
}

// unexpected is an error at the token read last.
func (s *scanner) unexpected(message string) error {
	e := pgerr.New(pgerr.SyntaxError, message+" at end of input")
	if s.last.start < len(s.source) {
		e.Message = message + " at or near \"" + s.source[s.last.start:s.last.end] + "\""
	}
	return s.at(e, s.last.start)
}

// at sets an error's position in the source.
func (s *scanner) at(e *pgerr.Error, place int) error {
	e.InternalPosition, e.InternalQuery = parser.Position(s.source, place), s.source
	return e
}
