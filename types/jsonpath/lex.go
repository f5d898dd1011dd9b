package jsonpath

import (
	"strings"
	"unicode/utf8"

	"datapunk/internal/pgerr"
	"datapunk/types/numeric"
)

// token is what the lexer reads.
type token struct {
	kind tokenKind
	text string // the value of a string or name, or a symbol's text
	// near is the text that an error at this token quotes. "" means the end of the input, which PostgreSQL reports for a name
	// that is not followed by a blank.
	near string
}

type tokenKind uint8

const (
	atEnd tokenKind = iota
	symbol
	name
	quoted
	named // $x
	integer
	decimal
	forgotten // a name before a comment
)

type lexer struct {
	text string
	at   int
}

// ends reports whether c ends a name.
func ends(c byte) bool { return strings.IndexByte("?%$.[]{}()|&!=<>@#,*:-+/\\\" \t\n\r\f", c) >= 0 }

func blank(c byte) bool { return strings.IndexByte(" \t\n\r\f", c) >= 0 }

func digit(c byte) bool { return c >= '0' && c <= '9' }

// run is the end of the bytes from i on that is has.
func (l *lexer) run(i int, is func(byte) bool) int {
	for i < len(l.text) && is(l.text[i]) {
		i++
	}
	return i
}

func fault(message, near string) error {
	if near == "" {
		return pgerr.Newf(pgerr.SyntaxError, "%s at end of jsonpath input", message)
	}
	return pgerr.Newf(pgerr.SyntaxError, "%s at or near \"%s\" of jsonpath input", message, near)
}

func (l *lexer) next() (token, error) {
	for {
		l.at = l.run(l.at, blank)
		if !strings.HasPrefix(l.text[l.at:], "/*") {
			break
		}
		if err := l.comment(); err != nil {
			return token{}, err
		}
	}
	rest := l.text[l.at:]
	if rest == "" {
		return token{}, nil
	}
	c := rest[0]
	switch {
	case c == '"':
		text, err := l.quoted(l.at + 1)
		return token{quoted, text, `"`}, err
	case strings.HasPrefix(rest, `$"`):
		text, err := l.quoted(l.at + 2)
		return token{named, text, `"`}, err
	case c == '$':
		end := l.run(l.at+1, func(c byte) bool { return !ends(c) })
		text := l.text[l.at:end]
		if l.at = end; text != "$" {
			return token{named, text[1:], text}, nil
		}
		return token{symbol, text, text}, nil
	case digit(c) || c == '.' && len(rest) > 1 && digit(rest[1]):
		if t, ok, err := l.number(); ok || err != nil {
			return t, err
		}
	}
	if !ends(c) || c == '\\' {
		return l.name()
	}
	size := 1
	for _, s := range []string{"&&", "||", "**", "==", "!=", "<>", "<=", ">="} {
		if strings.HasPrefix(rest, s) {
			size = 2
		}
	}
	l.at += size
	return token{symbol, rest[:size], rest[:size]}, nil
}

func (l *lexer) comment() error {
	end := strings.Index(l.text[l.at+2:], "*/")
	if end < 0 {
		return fault("unexpected end of comment", "")
	}
	l.at += 2 + end + 2
	return nil
}

// number reads a number, unless more of the text is a name than is a number.
func (l *lexer) number() (token, bool, error) {
	text := l.text
	end, kind := l.at, integer
	digits := func(i int) int { return i + numeric.ScanDigits(text[i:], 10) }
	if base, rest := numeric.CutRadix(text[end:]); base != 10 && numeric.ScanDigits(rest, base) > 0 && rest[0] != '_' {
		if end += 2 + numeric.ScanDigits(rest, base); end < len(text) && !ends(text[end]) {
			return token{}, false, nil
		}
		return l.numberToken(integer, end)
	}
	if text[end] == '0' {
		end++
	} else {
		end = digits(end)
	}
	if end < len(text) && text[end] == '.' {
		end, kind = digits(end+1), decimal
	}
	message := ""
	if end < len(text) && text[end]|0x20 == 'e' {
		e := end + 1
		signed := e < len(text) && (text[e] == '+' || text[e] == '-')
		if signed {
			e++
		}
		if to := digits(e); to > e {
			end, kind = to, decimal
		} else if signed {
			end, message = e, "invalid numeric literal"
		}
	}
	if message == "" && end < len(text) && !ends(text[end]) {
		_, size := utf8.DecodeRuneInString(text[end:])
		end, message = end+size, "trailing junk after numeric literal"
	}
	if l.run(l.at, func(c byte) bool { return !ends(c) }) > end {
		return token{}, false, nil
	}
	if message != "" {
		return token{}, false, fault(message, text[l.at:end])
	}
	return l.numberToken(kind, end)
}

// numberToken consumes a number and returns it in plain decimal notation. After a dot, a word such as 0x1F remains a key, as in 15.
func (l *lexer) numberToken(kind tokenKind, end int) (token, bool, error) {
	word := l.text[l.at:end]
	t := token{kind, word, word}
	if strings.ContainsAny(word, "_xXoObB") {
		if strings.HasSuffix(strings.TrimRight(l.text[:l.at], " \t\n\r\f"), ".") {
			return token{}, false, nil
		}
		d, err := numeric.ParseInput(word)
		if err != nil {
			return token{}, false, err
		}
		t.text = d.String()
	}
	l.at = end
	return t, true, nil
}

// name reads a name without quotes, which may have escapes.
func (l *lexer) name() (token, error) {
	var b strings.Builder
	for l.at < len(l.text) {
		c := l.text[l.at]
		switch {
		case !ends(c):
			end := l.run(l.at, func(c byte) bool { return !ends(c) })
			b.WriteString(l.text[l.at:end])
			l.at = end
			continue
		case c == '\\':
			if err := l.escapes(&b); err != nil {
				return token{}, err
			}
			continue
		case blank(c):
			end := l.run(l.at, blank)
			return token{name, b.String(), l.text[l.at:end]}, nil
		case strings.HasPrefix(l.text[l.at:], "/*"): // PostgreSQL forgets the name before a comment
			return token{kind: forgotten}, nil
		}
		break
	}
	return token{name, b.String(), ""}, nil
}

// quoted reads a string, starting after its opening quote.
func (l *lexer) quoted(from int) (string, error) {
	var b strings.Builder
	for l.at = from; l.at < len(l.text); {
		switch l.text[l.at] {
		case '"':
			l.at++
			return b.String(), nil
		case '\\':
			if err := l.escapes(&b); err != nil {
				return "", err
			}
		default:
			end := l.run(l.at, func(c byte) bool { return c != '"' && c != '\\' })
			b.WriteString(l.text[l.at:end])
			l.at = end
		}
	}
	return "", fault("unexpected end of quoted string", "")
}

// escapes reads an escape sequence. It reads consecutive \u escapes together, since two may form a surrogate pair.
func (l *lexer) escapes(b *strings.Builder) error {
	rest := l.text[l.at:]
	if len(rest) == 1 || rest[1] == '\n' {
		return fault("unexpected end after backslash", rest[:1])
	}
	switch rest[1] {
	case 'u':
		return l.unicode(b)
	case 'x':
		end := l.run(l.at+2, hex)
		if end < l.at+4 {
			return fault("invalid hex character sequence", l.text[l.at:end])
		}
		r := value(l.text[l.at+2 : l.at+4])
		l.at += 4
		return character(b, r)
	}
	r, size := utf8.DecodeRuneInString(rest[1:])
	if i := strings.IndexRune("bfnrtv", r); i >= 0 {
		r = rune("\b\f\n\r\t\v"[i])
	}
	b.WriteRune(r)
	l.at += 1 + size
	return nil
}

func (l *lexer) unicode(b *strings.Builder) error {
	surrogate := func(text string) error {
		return pgerr.New(pgerr.InvalidTextRepresentation, "invalid input syntax for type jsonpath").WithDetail("%s", text)
	}
	const lone = "Unicode low surrogate must follow a high surrogate."
	high := rune(-1)
	for strings.HasPrefix(l.text[l.at:], `\u`) {
		start, end := l.at+2, 0
		var r rune
		if strings.HasPrefix(l.text[start:], "{") {
			end = min(l.run(start+1, hex), start+7)
			if end == start+1 || end == len(l.text) || l.text[end] != '}' {
				return fault("invalid unicode sequence", l.text[l.at:end])
			}
			r = value(l.text[start+1 : end])
			end++
		} else {
			if end = min(l.run(start, hex), start+4); end < start+4 {
				return fault("invalid unicode sequence", l.text[l.at:end])
			}
			r = value(l.text[start:end])
		}
		l.at = end
		switch {
		case r >= 0xD800 && r < 0xDC00:
			if high >= 0 {
				return surrogate("Unicode high surrogate must not follow a high surrogate.")
			}
			high = r
			continue
		case r >= 0xDC00 && r < 0xE000:
			if high < 0 {
				return surrogate(lone)
			}
			r, high = 0x10000+(high-0xD800)<<10+(r-0xDC00), -1
		case high >= 0:
			return surrogate(lone)
		}
		if err := character(b, r); err != nil {
			return err
		}
	}
	if high >= 0 {
		return surrogate(lone)
	}
	return nil
}

func character(b *strings.Builder, r rune) error {
	if r == 0 {
		return pgerr.New(pgerr.UntranslatableCharacter, "unsupported Unicode escape sequence").WithDetail(`\u0000 cannot be converted to text.`)
	}
	if r > utf8.MaxRune {
		return pgerr.New(pgerr.SyntaxError, "invalid Unicode code point")
	}
	b.WriteRune(r)
	return nil
}

func hex(c byte) bool { return digit(c) || c|0x20 >= 'a' && c|0x20 <= 'f' }

// value reads hexadecimal digits, 6 at most.
func value(digits string) rune {
	var r rune
	for _, c := range []byte(digits) {
		if digit(c) {
			r = r<<4 | rune(c-'0')
		} else {
			r = r<<4 | rune(c|0x20-'a'+10)
		}
	}
	return r
}
