package xml

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// The limits on entities: their nesting depth, and the factor by which they may expand a text once it is long.
const (
	maxEntityDepth = 20
	maxGrowth      = 10
	longText       = 10_000_000
)

// entity is an entity that a DTD declares.
type entity struct {
	name, text string
	external   bool // its text is elsewhere, and never read
	unparsed   bool
	checked    bool
	content    []*Node // its nodes, which all references share
	references int     // to entities, in its text and in those that it refers to
	value      string  // its text without markup
	flat       *string
}

// predefined are the characters that have names without any DTD.
var predefined = map[string]rune{"lt": '<', "gt": '>', "amp": '&', "apos": '\'', "quot": '"'}

// reference reads one in content.
func (p *parser) reference() {
	if p.peek(1) == '#' {
		if r := p.characterReference(); r != 0 {
			p.addText(string(r))
		}
		return
	}
	name, e := p.entity()
	if r, ok := predefined[name]; ok {
		p.addText(string(r))
		return
	}
	if name == "" || len(p.faults.list) > 0 {
		return
	}
	value := ""
	if e != nil {
		p.follow(e)
		value = e.value
	}
	if !p.replaces {
		p.add(&Node{Kind: Reference, Name: name, Value: value})
	} else if e != nil && len(p.faults.list) == 0 {
		for _, n := range e.content {
			if n.Kind == Text {
				p.addText(n.Value)
			} else {
				p.add(n)
			}
		}
	}
}

// entity parses an entity reference, and looks it up. It returns nil for the five predefined entities, and for one that may be
// declared externally.
func (p *parser) entity() (string, *entity) {
	p.at++
	name := p.name()
	if name == "" {
		p.fault("xmlParseEntityRef: no name")
		return "", nil
	}
	if p.peek(0) != ';' {
		p.fault("EntityRef: expecting ';'")
		return "", nil
	}
	p.at++
	if _, ok := predefined[name]; ok {
		return name, nil
	}
	p.dtd.references++
	e := p.dtd.entities[name]
	switch {
	case e == nil && (p.dtd.standalone || !p.dtd.external && !p.dtd.referred):
		p.fault("Entity '%s' not defined", name)
	case e != nil && e.unparsed:
		p.fault("Entity reference to unparsed entity %s", name)
		return name, nil
	}
	return name, e
}

// follow parses an entity's replacement text at its first reference, and counts the bytes that it adds to the document.
func (p *parser) follow(e *entity) {
	if e.external {
		return
	}
	if e.checked {
		p.dtd.references += e.references
	} else if !p.check(e) {
		return
	}
	p.dtd.grown += len(e.text) + len(e.value)
	p.bounded(e)
}

// check verifies that an entity's replacement text is well-formed content.
func (p *parser) check(e *entity) bool {
	if p.dtd.depth >= maxEntityDepth {
		p.looped()
		return false
	}
	before, faults := p.dtd.references, len(p.faults.list)
	inner := &parser{text: e.text, faults: p.faults, dtd: p.dtd, scope: slices.Clip(p.scope), replaces: p.replaces}
	if p.node != nil {
		inner.node = &Node{Kind: Document}
	}
	tree := inner.node
	p.dtd.depth++
	inner.fragment()
	p.dtd.depth--
	if inner.endless {
		p.looped()
		return false
	}
	if len(p.faults.list) > faults {
		p.fault("Entity '%s' failed to parse", e.name)
		return false
	}
	if e.checked, e.references = true, p.dtd.references-before+1; tree != nil {
		e.value, e.content = tree.Text(), tree.Children
	}
	return true
}

// bounded reports whether an entity's expansion is within the limits.
func (p *parser) bounded(e *entity) bool {
	outer := p
	for outer.within != nil {
		outer = outer.within
	}
	if most := outer.at * maxGrowth; e.references*3 < most && (p.dtd.grown < longText || p.dtd.grown < most) {
		return true
	}
	p.looped()
	return false
}

// referred returns the expansion of an entity reference in an attribute value.
func (p *parser) referred() string {
	name, e := p.entity()
	if r, ok := predefined[name]; ok {
		return string(r)
	}
	if e == nil {
		return ""
	}
	if e.external {
		p.fault("Attribute references external entity '%s'", name)
		return ""
	}
	if strings.Contains(e.text, "<") {
		p.fault("'<' in entity '%s' is not allowed in attributes values", name)
	}
	return strings.Map(func(r rune) rune {
		if isBlank(byte(r)) && r < utf8.RuneSelf {
			return ' '
		}
		return r
	}, p.flatten(e))
}

// flatten follows the references in an entity's text as text.
func (p *parser) flatten(e *entity) string {
	if e.flat == nil {
		if p.dtd.depth >= maxEntityDepth {
			p.looped()
			return ""
		}
		before := p.dtd.references
		inner := &parser{text: e.text, faults: p.faults, dtd: p.dtd, within: p}
		var b strings.Builder
		p.dtd.depth++
		for !p.halted() {
			n := strings.IndexByte(inner.text[inner.at:], '&')
			if n < 0 {
				break
			}
			b.WriteString(inner.text[inner.at : inner.at+n])
			if inner.at += n; inner.peek(1) != '#' {
				b.WriteString(inner.referred())
			} else if r := inner.characterReference(); r != 0 {
				b.WriteRune(r)
			}
		}
		p.dtd.depth--
		b.WriteString(inner.text[inner.at:])
		flat := b.String()
		e.flat, e.references = &flat, max(e.references, p.dtd.references-before+1)
	} else {
		p.dtd.references += e.references
	}
	if p.dtd.grown += len(*e.flat); !p.bounded(e) {
		return ""
	}
	return *e.flat
}

// characterReference reads &#…; and gives its character, 0 if there is none.
func (p *parser) characterReference() rune {
	p.at += 2
	base, kind := rune(10), "decimal"
	if p.peek(0) == 'x' {
		base, kind = 16, "hexadecimal"
		p.at++
	}
	var r rune
	for p.peek(0) != ';' {
		c := p.peek(0)
		switch {
		case digit(c):
			r = r*base + rune(c-'0')
		case base == 16 && hexDigit(c):
			r = r*base + rune(c|0x20-'a') + 10
		default:
			p.fault("CharRef: invalid %s value", kind)
			p.fault("xmlParseCharRef: invalid xmlChar value 0")
			return 0
		}
		r = min(r, utf8.MaxRune+1)
		p.at++
	}
	p.at++
	switch {
	case r > utf8.MaxRune:
		p.fault("xmlParseCharRef: character reference out of bounds")
	case !isChar(r):
		p.fault("xmlParseCharRef: invalid xmlChar value %d", r)
	default:
		return r
	}
	return 0
}
