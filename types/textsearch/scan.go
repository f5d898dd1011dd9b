package textsearch

import (
	"strings"
	"unicode/utf8"

	"datapunk/internal/budget"
	"datapunk/internal/ctype"
	"datapunk/internal/pgerr"
)

// scanner reads the words of a value's text.
type scanner struct {
	text  string
	at    int
	query bool // operators end a word, and no positions follow it
	web   bool // so do double quotes, and the other signs mean nothing
}

func (s *scanner) syntax() error {
	kind := "tsvector"
	if s.query {
		kind = "tsquery"
	}
	return pgerr.Newf(pgerr.SyntaxError, "syntax error in %s: \"%s\"", kind, s.text)
}

// peek returns the current byte, or 0 at the end.
func (s *scanner) peek() byte {
	if s.at < len(s.text) {
		return s.text[s.at]
	}
	return 0
}

// space returns the length of the current character if it is white space, and otherwise 0.
func (s *scanner) space() int {
	r, n := utf8.DecodeRuneInString(s.text[s.at:])
	if n > 0 && ctype.IsSpace(r) {
		return n
	}
	return 0
}

func (s *scanner) skipSpace() {
	for n := s.space(); n > 0; n = s.space() {
		s.at += n
	}
}

// operator reports whether c ends a word in a query.
func operator(c byte) bool { return strings.IndexByte("!&|()<", c) >= 0 && c != 0 }

// word reads a word, quoted or not; there is none at the end of the text.
func (s *scanner) word() (word string, ok bool, err error) {
	s.skipSpace()
	c := s.peek()
	switch {
	case s.at == len(s.text):
		return "", false, nil
	case c == '\'' && !s.web:
		word, err = s.quoted()
		return word, err == nil, err
	case s.query && operator(c), s.web && c == '"':
		return "", false, s.syntax()
	}
	var b strings.Builder // the word up to its last backslash
	start := s.at
	for first := true; s.at < len(s.text); first = false {
		c := s.text[s.at]
		if !first && (s.space() > 0 || c == ':' || s.query && operator(c) || s.web && c == '"') {
			break
		}
		if c == '\\' && !s.web {
			b.WriteString(s.text[start:s.at])
			if err := s.escape(); err != nil {
				return "", false, err
			}
			start = s.at
		}
		_, n := utf8.DecodeRuneInString(s.text[s.at:])
		s.at += n
	}
	return b.String() + s.text[start:s.at], true, nil
}

func (s *scanner) character(b *strings.Builder) {
	_, n := utf8.DecodeRuneInString(s.text[s.at:])
	b.WriteString(s.text[s.at : s.at+n])
	s.at += n
}

// escape skips a backslash, which makes the next character literal.
func (s *scanner) escape() error {
	if s.at++; s.at == len(s.text) {
		return pgerr.Newf(pgerr.SyntaxError, "there is no escaped character: \"%s\"", s.text)
	}
	return nil
}

func (s *scanner) quoted() (string, error) {
	var b strings.Builder
	for s.at++; s.at < len(s.text); s.character(&b) {
		switch s.text[s.at] {
		case '\\':
			if err := s.escape(); err != nil {
				return "", err
			}
		case '\'':
			if s.at++; s.peek() == '\'' {
				continue
			}
			if b.Len() == 0 {
				return "", s.syntax()
			}
			return b.String(), nil
		}
	}
	return "", s.syntax()
}

// Parse parses a tsvector, such as 'word':3,7A other.
func Parse(text string) (Document, error) {
	const bytesPerPosition = 64
	if err := budget.Check(bytesPerPosition * int64(strings.Count(text, ","))); err != nil {
		return nil, err
	}
	s := scanner{text: text}
	var found []Occurrence
	total := 0
	for {
		word, ok, err := s.word()
		switch {
		case err != nil:
			return nil, err
		case !ok:
			return Collect(found, maxPlaces), nil
		case len(word) > MaxWord:
			return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "word is too long (%d bytes, max %d bytes)", len(word), MaxWord)
		case total > maxBytes:
			return nil, pgerr.Newf(pgerr.ProgramLimitExceeded, "string is too long for tsvector (%d bytes, max %d bytes)", total, maxBytes)
		}
		total += len(word)
		if s.peek() != ':' {
			found = append(found, Occurrence{Word: word})
			continue
		}
		for more := true; more; {
			s.at++
			var p Place
			if p, more, err = s.place(); err != nil {
				return nil, err
			}
			found = append(found, Occurrence{word, p, true})
		}
	}
}

// place parses a position and its weight. more reports whether a comma follows.
func (s *scanner) place() (p Place, more bool, err error) {
	if c := s.peek(); c < '0' || c > '9' {
		return 0, false, s.syntax()
	}
	position, weight := 0, 0
	for ; s.peek() >= '0' && s.peek() <= '9'; s.at++ {
		position = min(10*position+int(s.peek()-'0'), MaxPosition)
	}
	if position == 0 {
		return 0, false, pgerr.Newf(pgerr.SyntaxError, "wrong position info in tsvector: \"%s\"", s.text)
	}
	for ; s.at < len(s.text) && s.space() == 0; s.at++ {
		c := s.text[s.at]
		if c == ',' {
			return NewPlace(position, weight), true, nil
		}
		w := weightOf(c)
		if c == '*' {
			w = 3
		}
		switch {
		case w >= 0 && weight > 0, w < 0 && (c < '0' || c > '9'):
			return 0, false, s.syntax()
		case w >= 0:
			weight = w
		}
	}
	return NewPlace(position, weight), false, nil
}

// weightOf is 3 for A to 0 for D, or -1.
func weightOf(c byte) int {
	if c |= 0x20; c >= 'a' && c <= 'd' {
		return int('d' - c)
	}
	return -1
}

// ParseWeight reads a weight's letter; ok is false for any other one.
func ParseWeight(c byte) (weight int, ok bool) {
	weight = weightOf(c)
	return weight, weight >= 0
}
