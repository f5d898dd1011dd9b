package document

import (
	"bytes"
	"encoding/hex"
	"net/url"
	"strconv"
	"strings"

	"datapunk/ingest/format/decode"
	"datapunk/internal/budget"
)

// The objects of PDF are these, float64, string and []any. A stream is a dict with its bytes under streamKey.
type (
	name      string
	keyword   string
	reference int
	dict      map[name]any
)

const (
	streamKey  = "\x00"
	whitespace = "\x00\t\n\f\r "
	delimiters = whitespace + "()<>[]{}/%"
)

// lexer parses objects, content streams and CMaps.
type lexer struct {
	data   []byte
	memory *budget.Growth
}

// upTo consumes the bytes before the first of a set.
func (l *lexer) upTo(set string) (token []byte) {
	n := bytes.IndexAny(l.data, set)
	if n < 0 {
		n = len(l.data)
	}
	token, l.data = l.data[:n], l.data[n:]
	return token
}

func (l *lexer) accept(prefix string) (found bool) {
	l.data, found = bytes.CutPrefix(l.data, []byte(prefix))
	return found
}

// next returns the next object or keyword, or nil at the end.
func (l *lexer) next(depth int) any {
	for l.data = bytes.TrimLeft(l.data, whitespace); l.accept("%"); l.data = bytes.TrimLeft(l.data, whitespace) {
		l.upTo("\r\n")
	}
	if decode.Must(l.memory.Add(64)); depth > decode.MaxDepth {
		decode.Failf("objects are nested too deeply")
	}
	switch {
	case len(l.data) == 0:
		return nil
	case l.accept("/"):
		text := string(l.upTo(delimiters))
		if decoded, err := url.PathUnescape(strings.ReplaceAll(text, "#", "%")); err == nil {
			text = decoded
		}
		return name(text)
	case l.accept("("):
		return l.literal()
	case l.accept("["):
		return l.list("]", depth)
	case l.accept("<<"):
		d := dict{}
		for items := l.list(">>", depth); len(items) >= 2; items = items[2:] {
			key, _ := items[0].(name)
			d[key] = items[1]
		}
		return d
	case l.accept(">>"):
		return keyword(">>")
	case l.accept("<"):
		defer l.accept(">")
		return string(unhex(l.upTo(">")))
	}
	token := l.upTo(delimiters)
	if len(token) == 0 {
		token, l.data = l.data[:1], l.data[1:]
	}
	if token[0] <= '9' {
		if x, err := strconv.ParseFloat(string(token), 64); err == nil {
			return x
		}
	}
	return keyword(token)
}

func unhex(text []byte) []byte {
	digits := bytes.Map(func(c rune) rune {
		if c <= ' ' || c == '>' {
			return -1
		}
		return c
	}, text)
	b, _ := hex.AppendDecode(nil, append(digits, '0')) // an odd digit is padded
	return b
}

const maxItems = 1 << 20

func (l *lexer) list(end keyword, depth int) (items []any) {
	for item := l.next(depth + 1); item != nil && item != end; item = l.next(depth + 1) {
		if n := len(items) - 2; item == keyword("R") && n >= 0 {
			number, _ := items[n].(float64)
			item, items = reference(number), items[:n]
		}
		if items = append(items, item); len(items) > maxItems {
			decode.Failf("an array is too long")
		}
	}
	return items
}

func (l *lexer) literal() string {
	var text []byte
	for open := 1; ; {
		switch text = append(text, l.upTo(`()\`)...); {
		case l.accept("("):
			text, open = append(text, '('), open+1
		case l.accept("\\\r\n") || l.accept("\\\r") || l.accept("\\\n"):
		case l.accept(`\`) && len(l.data) > 0:
			text = append(text, l.escape())
		case l.accept(")") && open > 1:
			text, open = append(text, ')'), open-1
		default:
			return string(text)
		}
	}
}

func (l *lexer) escape() (c byte) {
	n := 0
	for ; n < min(3, len(l.data)) && l.data[n]-'0' < 8; n++ {
		c = c<<3 | (l.data[n] - '0')
	}
	if i := strings.IndexByte("nrtbf", l.data[0]); i >= 0 {
		c = "\n\r\t\b\f"[i]
	} else if n == 0 {
		c = l.data[0]
	}
	l.data = l.data[max(n, 1):]
	return c
}

// operations calls visit for each keyword with the objects before it.
func (l *lexer) operations(visit func(op keyword, args []any)) {
	var args []any
	for item := l.next(0); item != nil; item = l.next(0) {
		if op, ok := item.(keyword); ok {
			visit(op, args)
			args = args[:0]
		} else if len(args) < maxItems {
			args = append(args, item)
		}
	}
}
