package plpgsql

import (
	"regexp"
	"strings"
	"unicode/utf8"

	"datapunk/internal/pgerr"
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

// is tells an unquoted word.
func (t *token) is(name string) bool {
	return t.kind == word && !t.quote && len(t.parts) == 1 && t.text == name
}

// sign tells a sign.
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
	// latest is the line that was asked for last, for errors without a place.
	latest int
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

// operators are the characters of which operators are made.
const operators = "~!@#^&|`?+-*/%<>="

func (s *scanner) simple() (token, error) {
	if err := s.blanks(); err != nil {
		return token{}, err
	}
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
	c := src[i]
	quoted := func(at int, escapes bool) (token, error) {
		value, end, ok := quotedText(src, at, escapes)
		for ok {
			gap := continuation.FindString(src[end:])
			if gap == "" {
				break
			}
			var more string
			more, end, ok = quotedText(src, end+len(gap)-1, escapes)
			value += more
		}
		if !ok {
			s.last = token{start: i, end: len(src)}
			return t, s.unexpected("unterminated quoted string")
		}
		if escapes && strings.Contains(src[i:end], `\`) { // the grammar knows octal, hexadecimal and Unicode escapes
			if node, err := parser.ParseExpr(src[i:end]); err == nil {
				value = parser.ConstText(node)
			}
		}
		return done(text, end, value)
	}
	switch {
	case c == '\'':
		return quoted(i, false)
	case (c == 'e' || c == 'E') && i+1 < len(src) && src[i+1] == '\'':
		return quoted(i+1, true)
	case strings.IndexByte("bBxXnN", c) >= 0 && i+1 < len(src) && src[i+1] == '\'':
		return quoted(i+1, false)
	case c == '"':
		value, end, ok := quotedText(src, i, false)
		if !ok {
			s.last = token{start: i, end: len(src)}
			return t, s.unexpected("unterminated quoted identifier")
		}
		t.quote = true
		return done(word, end, format.ClipName(value))
	case c == '$':
		if end := i + 1; end < len(src) && digit(src[end]) {
			for end < len(src) && digit(src[end]) {
				end++
			}
			return done(param, end, src[i:end])
		}
		end := i + 1
		for end < len(src) && (letter(src[end]) || digit(src[end])) {
			end++
		}
		if end < len(src) && src[end] == '$' {
			mark := src[i : end+1]
			stop := strings.Index(src[end+1:], mark)
			if stop < 0 {
				s.last = token{start: i, end: len(src)}
				return t, s.unexpected("unterminated dollar-quoted string")
			}
			return done(text, end+1+stop+len(mark), src[end+1:end+1+stop])
		}
	case letter(c):
		end := i + 1
		for end < len(src) && (letter(src[end]) || digit(src[end]) || src[end] == '$') {
			end++
		}
		return done(word, end, format.ClipName(lower(src[i:end])))
	case digit(c) || c == '.' && i+1 < len(src) && digit(src[i+1]):
		end := i
		for end < len(src) && (digit(src[end]) || letter(src[end]) || src[end] == '.') {
			if src[end] == '.' && end+1 < len(src) && src[end+1] == '.' {
				break
			}
			if (src[end] == 'e' || src[end] == 'E') && end+2 < len(src) && (src[end+1] == '-' || src[end+1] == '+') && digit(src[end+2]) {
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
	if strings.IndexByte(operators, c) < 0 {
		_, n := utf8.DecodeRuneInString(src[i:])
		return done(sign, i+n, src[i:i+n])
	}
	end := i + 1
	for end < len(src) && strings.IndexByte(operators, src[end]) >= 0 && !strings.HasPrefix(src[end:], "--") && !strings.HasPrefix(src[end:], "/*") {
		end++
	}
	for end > i+1 && (src[end-1] == '+' || src[end-1] == '-') && !strings.ContainsAny(src[i:end], "~!@#%^&|`?") {
		end--
	}
	return done(sign, end, src[i:end])
}

// blanks goes over blanks and comments.
func (s *scanner) blanks() error {
	src := s.source
	for s.pos < len(src) {
		switch {
		case strings.IndexByte(" \t\r\n\f\v", src[s.pos]) >= 0:
			s.pos++
		case strings.HasPrefix(src[s.pos:], "--"):
			end := strings.IndexAny(src[s.pos:], "\r\n")
			if end < 0 {
				end = len(src) - s.pos
			}
			s.pos += end
		case strings.HasPrefix(src[s.pos:], "/*"):
			start, depth := s.pos, 0
			for {
				switch {
				case s.pos >= len(src):
					s.last = token{start: start, end: len(src)}
					return s.unexpected("unterminated /* comment")
				case strings.HasPrefix(src[s.pos:], "/*"):
					depth++
					s.pos += 2
				case strings.HasPrefix(src[s.pos:], "*/"):
					depth--
					s.pos += 2
				default:
					s.pos++
				}
				if depth == 0 {
					break
				}
			}
		default:
			return nil
		}
	}
	return nil
}

// continuation matches from the end of a string constant to the quote that continues it: white space with a newline.
var continuation = regexp.MustCompile(`^[ \t\f]*(?:--[^\n\r]*)?[\n\r](?:\s|--[^\n\r]*[\n\r])*'`)

// quotedText reads what stands between the quote at a place and the next one like it.
func quotedText(src string, at int, escapes bool) (value string, end int, ok bool) {
	quote := src[at]
	var b strings.Builder
	for i := at + 1; i < len(src); i++ {
		switch {
		case src[i] == quote && i+1 < len(src) && src[i+1] == quote:
			i++
			b.WriteByte(quote)
		case src[i] == quote:
			return b.String(), i + 1, true
		case escapes && src[i] == '\\' && i+1 < len(src):
			i++
			if at := strings.IndexByte("bfnrt", src[i]); at >= 0 {
				b.WriteByte("\b\f\n\r\t"[at])
			} else {
				b.WriteByte(src[i])
			}
		default:
			b.WriteByte(src[i])
		}
	}
	return "", 0, false
}

func letter(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c == '_' || c >= 0x80
}
func digit(c byte) bool { return c >= '0' && c <= '9' }

// lower folds ASCII alone, as PostgreSQL does with names in UTF8.
func lower(s string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'A' && r <= 'Z' {
			return r + 'a' - 'A'
		}
		return r
	}, s)
}

// line is the line of a place.
func (s *scanner) line(at int) Line {
	s.latest = 1 + strings.Count(s.source[:at], "\n")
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

// at places an error in the source.
func (s *scanner) at(e *pgerr.Error, place int) error {
	e.InternalPosition, e.InternalQuery = parser.Position(s.source, place), s.source
	return e
}
