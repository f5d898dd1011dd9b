package syntax

import (
	"net/http"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"datapunk/feature/app/api"
)

// scanner reads one parameter. After the first error it is at the end of its input, so that all loops stop.
type scanner struct {
	subject, text, rest string
	embeds              int
	err                 error
}

func scan(subject, text string) *scanner { return &scanner{subject: subject, text: text, rest: text} }

func (s *scanner) fail(expected string) {
	if s.err != nil {
		return
	}
	found := "end of input"
	if r, size := utf8.DecodeRuneInString(s.rest); size > 0 {
		found = strconv.Quote(string(r))
	}
	column := utf8.RuneCountInString(s.text[:len(s.text)-len(s.rest)]) + 1
	s.err = api.Errorf(http.StatusBadRequest, "PGRST100", `"failed to parse %s (%s)" (line 1, column %d)`, s.subject, s.text, column).
		WithDetails("unexpected %s expecting %s", found, expected)
	s.rest = ""
}

func (s *scanner) limit(n, most int, what string) {
	if n > most {
		s.fail("at most " + strconv.Itoa(most) + " " + what)
	}
}

func (s *scanner) finish() error {
	if s.skipSpace(); s.rest != "" {
		s.fail(`"," or end of input`)
	}
	return s.err
}

func (s *scanner) skipSpace()           { s.rest = strings.TrimLeft(s.rest, " \t") }
func (s *scanner) at(token string) bool { return strings.HasPrefix(s.rest, token) }

func (s *scanner) accept(token string) (found bool) {
	s.rest, found = strings.CutPrefix(s.rest, token)
	return found
}

func (s *scanner) expect(token string) {
	if !s.accept(token) {
		s.fail(strconv.Quote(token))
	}
}

func (s *scanner) take(n int) (text string) {
	text, s.rest = s.rest[:n], s.rest[n:]
	return text
}

func (s *scanner) until(delimiters string) string {
	if n := strings.IndexAny(s.rest, delimiters); n >= 0 {
		return s.take(n)
	}
	return s.take(len(s.rest))
}

// list reads one or more elements with commas between them.
func list[T any](s *scanner, element func() T) (elements []T) {
	for more := true; more; more = s.accept(",") {
		s.skipSpace()
		elements = append(elements, element())
		s.skipSpace()
	}
	return elements
}

// quoted reads a string in double quotes with backslash escapes, if there is one.
func (s *scanner) quoted() (string, bool) {
	if !s.at(`"`) {
		return "", false
	}
	var text []byte
	for i := 1; i < len(s.rest); i++ {
		if s.rest[i] == '"' {
			s.take(i + 1)
			return string(text), true
		}
		if s.rest[i] == '\\' && i+1 < len(s.rest) {
			i++
		}
		text = append(text, s.rest[i])
	}
	return "", false
}

// word reads a quoted string, or the allowed characters up to an arrow.
func (s *scanner) word(expected string, allowed func(rune) bool) string {
	text, quoted := s.quoted()
	if !quoted {
		end := len(s.rest)
		for i, r := range s.rest {
			if !allowed(r) || strings.HasPrefix(s.rest[i:], "->") {
				end = i
				break
			}
		}
		text = strings.TrimSpace(s.take(end))
	}
	if text == "" {
		s.fail(expected)
	}
	return text
}

func (s *scanner) name() string {
	return s.word("field name (* or [a..z0..9_$])", func(r rune) bool {
		return unicode.IsLetter(r) || unicode.IsDigit(r) || strings.ContainsRune("_$ -", r) || unicode.IsMark(r)
	})
}

func (s *scanner) field() Field {
	f := Field{Name: s.name()}
	for s.accept("->") {
		step := Step{AsText: s.accept(">")}
		quoted := s.at(`"`)
		step.Key = s.word("a JSON key or index", func(r rune) bool { return !strings.ContainsRune(".,:>()", r) })
		if _, err := strconv.ParseInt(step.Key, 10, 32); !quoted {
			if step.Index = err == nil; !step.Index && strings.HasPrefix(step.Key, "-") {
				s.fail("digit")
			}
		}
		f.Path = append(f.Path, step)
		s.limit(len(f.Path), MaxDepth, "arrows")
	}
	return f
}
