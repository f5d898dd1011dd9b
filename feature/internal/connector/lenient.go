package connector

import (
	"encoding/hex"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"datapunk/ingest/record"
)

// mark, a noncharacter, precedes the hexadecimal digits of a byte that EscapeJSON has replaced.
const mark = "\ufdd0"

var (
	markedByte = regexp.MustCompile(mark + "[0-9a-f]{2}")
	// oddNumber matches the numbers that JSON or the type numeric lacks.
	oddNumber = regexp.MustCompile(`^(NaN|-?Infinity|-?[0-9.]+[eE][-+]?[1-9][0-9]{4,})`)
)

// EscapeJSON rewrites what producers put into JSON and jsonb cannot hold, so that it harms only the columns that read it. NaN, Infinity
// and huge numbers become strings. In strings, NUL, unpaired surrogates and invalid UTF-8 are marked for Unescape.
func EscapeJSON(text []byte) []byte {
	out, quoted := make([]byte, 0, len(text)), false
	for len(text) > 0 {
		r, n := utf8.DecodeRune(text)
		odd := ""
		switch {
		case r == '"':
			quoted = !quoted
		case !quoted:
			if !strings.ContainsRune("NI-0123456789", r) {
				break
			} else if number := oddNumber.Find(text); number != nil {
				out, text = strconv.AppendQuote(out, string(number)), text[len(number):]
				continue
			}
			for n < len(text) && strings.IndexByte("0123456789.eE+-", text[n]) >= 0 {
				n++
			}
		case r == '\\':
			n, odd = oddEscape(text)
		case r == 0 || r == utf8.RuneError && n == 1 || string(r) == mark:
			odd = string(text[:n])
		case r < ' ':
			out, text = fmt.Appendf(out, `\u%04x`, r), text[n:]
			continue
		}
		for i := range len(odd) {
			out = fmt.Appendf(out, mark+"%02x", odd[i])
		}
		if odd == "" {
			out = append(out, text[:n]...)
		}
		text = text[n:]
	}
	return out
}

// oddEscape returns the length of the escape sequence at the start of a text, and its bytes if they have to be marked.
func oddEscape(text []byte) (n int, odd string) {
	code := func(at int) rune {
		if len(text) >= at+6 && text[at] == '\\' && text[at+1] == 'u' {
			if value, err := strconv.ParseUint(string(text[at+2:at+6]), 16, 16); err == nil {
				return rune(value)
			}
		}
		return -1
	}
	switch r := code(0); {
	case r < 0:
		return min(2, len(text)), ""
	case r == 0 || string(r) == mark:
		return 6, string(r)
	case !utf16.IsSurrogate(r):
		return 6, ""
	case utf16.DecodeRune(r, code(6)) != utf8.RuneError:
		return 12, ""
	default: // as if it were a character
		return 6, string([]byte{0xe0 | byte(r>>12), 0x80 | byte(r>>6)&0x3f, 0x80 | byte(r)&0x3f})
	}
}

// Unescape restores the marked bytes in a record that was decoded from the result of EscapeJSON.
func Unescape(r *record.Record) {
	for i := range r.Fields {
		if f := &r.Fields[i]; strings.Contains(f.Text, mark) {
			f.Text = markedByte.ReplaceAllStringFunc(f.Text, func(marked string) string {
				b, _ := hex.DecodeString(marked[len(mark):])
				return string(b)
			})
		}
	}
}
