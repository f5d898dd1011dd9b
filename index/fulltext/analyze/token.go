package analyze

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"datapunk/internal/ctype"
)

// Kind is what a token looks like.
type Kind int

// The kinds, by the numbers that PostgreSQL's default parser gives them (table 12.1 of the manual).
const (
	ASCIIWord Kind = 1 + iota
	AnyWord
	NumWord
	Email
	URL
	Host
	ScientificFloat
	Version
	PartNumWord
	PartWord
	PartASCIIWord
	Blank
	Tag
	Protocol
	HyphenNumWord
	HyphenASCIIWord
	HyphenWord
	URLPath
	File
	Decimal
	Integer
	Unsigned
	Entity
)

// Kinds are the names of the kinds and what they mean, from the first on.
var Kinds = [...][2]string{
	{"asciiword", "Word, all ASCII"}, {"word", "Word, all letters"}, {"numword", "Word, letters and digits"},
	{"email", "Email address"}, {"url", "URL"}, {"host", "Host"}, {"sfloat", "Scientific notation"}, {"version", "Version number"},
	{"hword_numpart", "Hyphenated word part, letters and digits"}, {"hword_part", "Hyphenated word part, all letters"},
	{"hword_asciipart", "Hyphenated word part, all ASCII"}, {"blank", "Space symbols"}, {"tag", "XML tag"}, {"protocol", "Protocol head"},
	{"numhword", "Hyphenated word, letters and digits"}, {"asciihword", "Hyphenated word, all ASCII"}, {"hword", "Hyphenated word, all letters"},
	{"url_path", "URL path"}, {"file", "File or path name"}, {"float", "Decimal notation"}, {"int", "Signed integer"},
	{"uint", "Unsigned integer"}, {"entity", "XML entity"},
}

// Token is a piece of a text.
type Token struct {
	Kind Kind
	Text string
}

// Tokenizer cuts a text into tokens as PostgreSQL's default parser does. The tokens of a URL and of a word
// with hyphens follow the whole, and cover the same text again.
//
// At each place the longest thing that begins there is looked for, addresses before words; what is none of
// them is Blank. Nothing is read twice but for what looked like an address and was none.
type Tokenizer struct {
	text string
	at   int
	next state
	mute bool // within <script> or <style>
	kind ctype.Kind
}

// state is what the text at hand continues.
type state int

const (
	anything  state = iota
	hostOfURL       // a URL has been given: its host comes next
	pathOfURL
	parts // a word with hyphens has been given: its parts come next
)

// NewTokenizer begins with a text.
func NewTokenizer(text string, kind ctype.Kind) *Tokenizer { return &Tokenizer{text: text, kind: kind} }

// Next gives a token; ok is false at the end of the text.
func (t *Tokenizer) Next() (token Token, ok bool) {
	if t.at >= len(t.text) {
		return token, false
	}
	start := t.at
	kind, end := t.token()
	t.at = end
	token = Token{kind, t.text[start:end]}
	switch kind {
	case URL:
		t.at, t.next = start, hostOfURL
	case HyphenASCIIWord, HyphenWord, HyphenNumWord:
		t.at, t.next = start, parts
	}
	return token, true
}

func (t *Tokenizer) token() (Kind, int) {
	state := t.next
	t.next = anything
	switch state {
	case pathOfURL:
		return URLPath, t.urlPath(t.at + 1)
	case parts:
		if kind, end := t.part(); kind != 0 {
			return kind, end
		}
	case hostOfURL:
		if end, ok := t.host(t.at); ok {
			t.next = pathOfURL
			return Host, end
		}
	}
	return t.begin()
}

// begin finds the token that begins at hand.
func (t *Tokenizer) begin() (Kind, int) {
	at := t.at
	c := t.text[at]
	if c == '<' {
		if end, ok := t.tag(at + 1); ok {
			return Tag, end
		}
	}
	if t.mute {
		return Blank, t.blank()
	}
	switch {
	case letter(c):
		return t.word()
	case digit(c):
		return t.number()
	case c == '-' || c == '+':
		if kind, end, ok := t.signed(); ok {
			return kind, end
		}
	case c == '&':
		if end, ok := t.entity(at + 1); ok {
			return Entity, end
		}
	case c == '~':
		if end, ok := t.file(at+1, home); ok {
			return File, end
		}
	case c == '/':
		if end, ok := t.file(at+1, root); ok {
			return File, end
		}
	case c == '.':
		if end, ok := t.file(at+1, dot); ok {
			return File, end
		}
	case c >= utf8.RuneSelf:
		if r, _ := t.rune(at); t.isLetter(r) {
			return t.word()
		}
	}
	return Blank, t.blank()
}

// The classes of characters are those of the C library. Digits are ASCII's: others count as letters.

func letter(c byte) bool { return c|0x20 >= 'a' && c|0x20 <= 'z' }
func digit(c byte) bool  { return c >= '0' && c <= '9' }

// isLetter takes every character outside ASCII for a letter under LC_CTYPE C, as PostgreSQL does. RuneError stands for the end.
func (t *Tokenizer) isLetter(r rune) bool {
	return ctype.IsLetter(r) || t.kind == ctype.ASCII && r >= utf8.RuneSelf && r != utf8.RuneError
}

// mark tells what belongs to a word that it stands in, and begins none.
func mark(r rune) bool { return r >= utf8.RuneSelf && ctype.In(r, unicode.M, unicode.Cf) }

func (t *Tokenizer) rune(at int) (r rune, size int) { return utf8.DecodeRuneInString(t.text[at:]) }

// byte is that at a place, 0 behind the end.
func (t *Tokenizer) byte(at int) byte {
	if at < len(t.text) {
		return t.text[at]
	}
	return 0
}

func (t *Tokenizer) alnum(at int) bool {
	c := t.byte(at)
	return letter(c) || digit(c)
}

// name passes letters and digits, also others than ASCII's, and the signs that names may have.
func (t *Tokenizer) name(at int) int {
	for {
		r, n := t.rune(at)
		if n == 0 || !t.isLetter(r) && !ctype.IsDigit(r) && !strings.ContainsRune(":_.-", r) {
			return at
		}
		at += n
	}
}

func (t *Tokenizer) digits(at int) int {
	for digit(t.byte(at)) {
		at++
	}
	return at
}

// blank passes what is no token, up to where one may begin.
func (t *Tokenizer) blank() int {
	_, n := t.rune(t.at)
	for at := t.at + n; ; at += n {
		var r rune
		r, n = t.rune(at)
		switch {
		case n == 0, r == '<':
			return at
		case t.mute:
		case t.isLetter(r), ctype.IsDigit(r), strings.ContainsRune("-+&/", r):
			return at
		}
	}
}

// class is what a word is made of.
type class int

const (
	ascii class = iota
	letters
	mixed
)

// run passes letters, marks and digits from a place on, and tells what they make of a word of class c.
func (t *Tokenizer) run(at int, c class) (int, class) {
	for {
		r, n := t.rune(at)
		switch {
		case n == 0:
			return at, c
		case n == 1 && letter(byte(r)):
		case ctype.IsDigit(r):
			c = mixed
		case t.isLetter(r), mark(r):
			c = max(c, letters)
		default:
			return at, c
		}
		at += n
	}
}

// word reads a token that begins with a letter.
func (t *Tokenizer) word() (Kind, int) {
	at := t.at
	for letter(t.byte(at)) {
		at++
	}
	c := t.byte(at)
	if at > t.at && c == ' ' { // the common case: no token goes on after a space
		return ASCIIWord, at
	} else if at > t.at && at < len(t.text) {
		if kind, end, ok := t.address(); ok {
			return kind, end
		}
		switch {
		case c == '.':
			if end, ok := t.file(at+1, name); ok {
				return File, end
			}
		case c == '/':
			if end, ok := t.file(at+1, root); ok {
				return File, end
			}
		case c == ':' && strings.HasPrefix(t.text[at:], "://"):
			return Protocol, at + 3
		}
	}
	return t.letters(at, ascii)
}

// letters reads a word on, of which everything before a place has class c.
func (t *Tokenizer) letters(at int, c class) (Kind, int) {
	at, c = t.run(at, c)
	if t.byte(at) == '-' {
		if kind, end, ok := t.hyphenated(at, c); ok {
			return kind, end
		}
	}
	if c == mixed {
		switch t.byte(at) {
		case '@':
			if end, ok := t.host(at + 1); ok {
				return Email, end
			}
		case '/':
			if end, ok := t.file(at+1, root); ok {
				return File, end
			}
		case '.':
			if end, ok := t.file(at+1, name); ok {
				return File, end
			}
		}
	}
	return ASCIIWord + Kind(c), at
}

// hyphenated reads the words behind a hyphen, each with a letter in it.
func (t *Tokenizer) hyphenated(at int, c class) (Kind, int, bool) {
	whole := []Kind{HyphenASCIIWord, HyphenWord, HyphenNumWord}
	found := false
	kind := Kind(0)
	for t.byte(at) == '-' {
		first := t.digits(at + 1)
		if r, _ := t.rune(first); !t.isLetter(r) && (first == at+1 || !mark(r)) {
			break
		}
		if first > at+1 {
			c = mixed
		}
		at, c = t.run(first, c)
		kind, found = whole[c], true
	}
	return kind, at, found
}

// part reads the next part of a word with hyphens, or a hyphen between two; 0 if there is none.
func (t *Tokenizer) part() (Kind, int) {
	r, _ := t.rune(t.at)
	if r == '-' {
		if next, _ := t.rune(t.at + 1); t.isLetter(next) || mark(next) || t.alnum(t.at+1) {
			t.next = parts
			return Blank, t.at + 1
		}
		return 0, 0
	}
	if !t.isLetter(r) {
		after, _ := t.rune(t.digits(t.at))
		if !digit(t.text[t.at]) || !t.isLetter(after) && !mark(after) {
			return 0, 0
		}
	}
	end, c := t.run(t.at, ascii)
	if end < len(t.text) {
		t.next = parts
	}
	return PartASCIIWord - Kind(c), end
}

// number reads a token that begins with a digit.
func (t *Tokenizer) number() (Kind, int) {
	at := t.digits(t.at)
	c := t.byte(at)
	if c|0x20 == 'e' {
		if end, ok := t.exponent(at); ok {
			return ScientificFloat, end
		}
	}
	if kind, end, ok := t.address(); ok {
		return kind, end
	}
	r, _ := t.rune(at)
	switch {
	case c == '.' && digit(t.byte(at+1)):
		at = t.digits(at + 1)
		if t.byte(at) != '.' || !digit(t.byte(at+1)) {
			return t.fraction(at)
		}
		for t.byte(at) == '.' && digit(t.byte(at+1)) {
			at = t.digits(at + 1)
		}
		return Version, at
	case c == '/':
		if end, ok := t.file(at+1, root); ok {
			return File, end
		}
	case t.isLetter(r), mark(r):
		return t.letters(at, mixed)
	}
	return Unsigned, at
}

// fraction ends a number behind its decimals.
func (t *Tokenizer) fraction(at int) (Kind, int) {
	if end, ok := t.exponent(at); ok {
		return ScientificFloat, end
	}
	return Decimal, at
}

func (t *Tokenizer) exponent(at int) (int, bool) {
	if t.byte(at)|0x20 != 'e' {
		return 0, false
	}
	if at++; t.byte(at) == '+' || t.byte(at) == '-' {
		at++
	}
	end := t.digits(at)
	return end, end > at
}

// signed reads a number with a sign; before a version the sign is none.
func (t *Tokenizer) signed() (Kind, int, bool) {
	at := t.digits(t.at + 1)
	if at == t.at+1 {
		return 0, 0, false
	}
	if end, ok := t.exponent(at); ok {
		return ScientificFloat, end, true
	}
	if t.byte(at) != '.' || !digit(t.byte(at+1)) {
		return Integer, at, true
	}
	at = t.digits(at + 1)
	if t.byte(at) == '.' && digit(t.byte(at+1)) {
		return Blank, t.at + 1, true
	}
	kind, end := t.fraction(at)
	return kind, end, true
}
