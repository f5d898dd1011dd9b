package xml

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// maxFaults is the number of errors after which parsing stops.
const maxFaults = 100

// faults has the errors, with their context lines, from all texts of one document.
type faults struct {
	list   []string
	strict bool // about namespaces too
	warn   func(string)
}

func (f *faults) text() string { return strings.Join(f.list, "\n") }

// fault records a well-formedness error.
func (p *parser) fault(format string, args ...any) { p.faultAt(p.at, format, args...) }

// faultAt is like fault, with the context line of another offset.
func (p *parser) faultAt(place int, format string, args ...any) {
	if p.halted() {
		return
	}
	if p.within != nil {
		p.within.fault(format, args...)
		return
	}
	p.faults.list = append(p.faults.list, p.describe(place, fmt.Sprintf(format, args...)))
}

// unbound records a namespace error, if namespaces are checked.
func (p *parser) unbound(format string, args ...any) {
	if p.faults.strict {
		p.fault(format, args...)
	}
}

// warning reports a warning.
func (p *parser) warning(format string, args ...any) {
	if p.faults.warn != nil && !p.halted() {
		p.faults.warn(p.describe(p.at, fmt.Sprintf(format, args...)))
	}
}

// halted reports whether the rest of the text is not to be read.
func (p *parser) halted() bool {
	return p.stopped || len(p.faults.list) >= maxFaults || p.within != nil && p.within.halted()
}

// looped stops parsing a text whose entities are recursive, or expand excessively.
func (p *parser) looped() {
	p.fault("Detected an entity reference loop")
	for q := p; q != nil; q = q.within {
		q.stopped, q.endless = true, true
	}
}

// shown is the number of bytes of a line that an error shows.
const shown = 80

// describe appends to a message the line of the text, and a caret under the current position.
func (p *parser) describe(place int, message string) string {
	text, at := p.text, p.at
	byteAt := func(i int) byte {
		if i < len(text) {
			return text[i]
		}
		return 0
	}
	lineEnd := func(i int) bool { return byteAt(i) == '\n' || byteAt(i) == '\r' }
	from := at
	for from > 0 && lineEnd(from) {
		from--
	}
	for n := 0; n < shown && from > 0 && !lineEnd(from); n++ {
		from--
	}
	if lineEnd(from) {
		from++
	}
	for from < at && !utf8.RuneStart(byteAt(from)) { // not into the middle of a character
		from++
	}
	column, end := at-from, from
	for end < len(text) && !lineEnd(end) && end-from < shown {
		end++
	}
	for end > from && end < len(text) && !utf8.RuneStart(text[end]) {
		end--
	}
	var b strings.Builder
	fmt.Fprintf(&b, "line %d: %s\n%s\n", p.line(place), strings.TrimRight(message, "\n"), text[from:end])
	for i := from; i < min(from+column, from+shown-1, end); i++ {
		if text[i] == '\t' {
			b.WriteByte('\t')
		} else {
			b.WriteByte(' ')
		}
	}
	b.WriteByte('^')
	return b.String()
}
