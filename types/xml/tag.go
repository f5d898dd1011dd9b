package xml

import (
	"cmp"
	"slices"
	"strings"
)

// The namespaces that are always there, and may not be had otherwise.
const (
	xmlSpace   = "http://www.w3.org/XML/1998/namespace"
	xmlnsSpace = "http://www.w3.org/2000/xmlns/"
)

const rawAmpersand = "&#38;"

// binding binds a prefix to a namespace. The prefix "" is the default namespace.
type binding struct{ prefix, uri string }

// space returns the namespace of a prefix.
func (p *parser) space(prefix string) (string, bool) {
	for _, b := range slices.Backward(p.scope) {
		if b.prefix == prefix {
			return b.uri, b.uri != "" || prefix == ""
		}
	}
	return "", prefix == ""
}

// name reads a name with its colons.
func (p *parser) name() string {
	n := nameLength(p.text[p.at:])
	if n == 0 && p.peek(0) != ':' {
		return ""
	}
	n = max(n, 1)
	n += tokenLength(p.text[p.at+n:], true)
	p.at += n
	return p.text[p.at-n : p.at]
}

// qualified reads a name of a prefix and a local part.
func (p *parser) qualified() (prefix, local string) {
	first := p.local()
	if first == "" {
		if p.peek(0) == ':' {
			if local = p.name(); local != "" {
				p.unbound("Failed to parse QName '%s'", local)
			}
		}
		return "", local
	}
	if p.peek(0) != ':' {
		return "", first
	}
	p.at++
	if local = p.local(); local == "" {
		p.unbound("Failed to parse QName '%s:'", first)
		n := tokenLength(p.text[p.at:], true)
		p.at += n
		return "", first + ":" + p.text[p.at-n:p.at]
	}
	if p.peek(0) == ':' {
		p.unbound("Failed to parse QName '%s:%s:'", first, local)
		p.at++
		return first, local + ":" + p.name()
	}
	return first, local
}

func (p *parser) local() string {
	n := nameLength(p.text[p.at:])
	p.at += n
	return p.text[p.at-n : p.at]
}

// attribute is an attribute as written.
type attribute struct{ prefix, name, value string }

// keepsReferences reports whether the value of an attribute has its entity references unexpanded, and &#38; for each
// ampersand. That is how libxml2 stores, compares and prints the URI of a namespace, unless it replaces entities.
func (p *parser) keepsReferences(prefix, name string) bool {
	return !p.replaces && cmp.Or(prefix, name) == "xmlns"
}

// startTag parses a start tag, and reports whether the element has content.
func (p *parser) startTag() bool {
	tooDeep := func() bool {
		p.fault("Excessive depth in document: %d use XML_PARSE_HUGE option", maxDepth)
		p.stopped = true
		return false
	}
	if len(p.open) > maxDepth {
		return tooDeep()
	}
	began := p.at
	p.at++
	prefix, name := p.qualified()
	if name == "" {
		p.fault("StartTag: invalid element name")
		return false
	}
	around := len(p.scope)
	list := p.attributes(prefix, name, around)
	if p.halted() {
		return false
	}
	if p.inner && len(p.open) >= maxDepth {
		return tooDeep()
	}
	element := p.element(prefix, name, list, p.scope[around:])
	switch {
	case p.has("/>"):
		p.at += 2
		p.scope = p.scope[:around]
		return false
	case p.peek(0) != '>':
		p.fault("Couldn't find end of Start Tag %s line %d", name, p.line(began))
		p.scope = p.scope[:around]
		return false
	}
	p.at++
	p.open = append(p.open, opened{prefix: prefix, name: name, at: began, spaces: len(p.scope) - around})
	if p.node != nil {
		p.node = element
	}
	return true
}

// attributes parses an element's attributes, and brings the namespaces that it declares into scope.
func (p *parser) attributes(prefix, element string, around int) []attribute {
	var list []attribute
	declared := func(prefix string) bool {
		return slices.ContainsFunc(p.scope[around:], func(b binding) bool { return b.prefix == prefix })
	}
	suspect := false // of having some attribute twice
	p.skipBlanks()
	for !p.halted() && p.at < len(p.text) && p.peek(0) != '>' && !p.has("/>") && (p.peek(0) >= ' ' || isBlank(p.peek(0))) {
		from := p.at
		a, ok := p.attribute(prefix, element)
		switch {
		case !ok:
		case a.prefix == "" && a.name == "xmlns":
			if !p.declares("", a.value) {
				break
			}
			if declared("") {
				p.fault("Attribute xmlns redefined")
			} else {
				p.scope = append(p.scope, binding{"", a.value})
			}
		case a.prefix == "xmlns":
			if !p.declares(a.name, a.value) {
				break
			}
			if declared(a.name) {
				p.fault("Attribute xmlns:%s redefined", a.name)
			} else {
				p.scope = append(p.scope, binding{a.name, a.value})
			}
		default:
			suspect = suspect || len(list) > 16 || slices.ContainsFunc(list, func(b attribute) bool { return a.name == b.name && a.prefix == b.prefix })
			list = append(list, a)
		}
		if len(p.scope)-1 > maxNamespaces {
			p.fault("More than %d namespace declarations are in scope", maxNamespaces)
			p.stopped = true
		}
		if p.halted() || p.peek(0) == '>' || p.has("/>") {
			break
		}
		if !p.skipBlanks() {
			p.fault("attributes construct error")
			break
		}
		if p.at == from {
			p.fault("internal error: xmlParseStartTag: problem parsing attributes")
			break
		}
	}
	for _, b := range p.dtd.spaces[element] {
		if !declared(b.prefix) {
			p.scope = append(p.scope, b)
		}
	}
	if p.replaces && p.node != nil {
		list = p.withDefaults(join(prefix, element), list)
	}
	if suspect || p.faults.strict {
		p.compare(element, list)
	}
	return list
}

// withDefaults appends the default attributes that an element lacks.
func (p *parser) withDefaults(element string, list []attribute) []attribute {
	defaults := p.dtd.defaults[element]
	if defaults == nil {
		return list
	}
	have := map[string]bool{}
	for _, a := range list {
		have[join(a.prefix, a.name)] = true
	}
	for _, a := range defaults {
		if name := join(a.prefix, a.name); !have[name] {
			list, have[name] = append(list, a), true
			p.dtd.grown += len(name) + len(a.value)
		}
	}
	if p.dtd.grown >= max(longText, len(p.text)*maxGrowth) {
		p.looped()
	}
	return list
}

// compare reports duplicate attributes, by name or by namespace, and those with an unbound prefix.
func (p *parser) compare(element string, list []attribute) {
	names, spaces := map[[2]string]bool{}, map[[2]string]bool{}
	for _, a := range list {
		uri, bound := "", true
		if a.prefix != "" {
			if uri, bound = p.space(a.prefix); !bound {
				p.unbound("Namespace prefix %s for %s on %s is not defined", a.prefix, a.name, element)
			}
		}
		switch key := [2]string{uri, a.name}; {
		case names[[2]string{a.prefix, a.name}]:
			full := a.name
			if a.prefix != "" {
				full = a.prefix + ":" + a.name
			}
			p.fault("Attribute %s redefined", full)
		case uri != "" && spaces[key]:
			p.unbound("Namespaced Attribute %s in '%s' redefined", a.name, uri)
		default:
			spaces[key] = true
		}
		names[[2]string{a.prefix, a.name}] = true
	}
}

// attribute reads one attribute of an element; ok: it has a value.
func (p *parser) attribute(prefix, element string) (a attribute, ok bool) {
	a.prefix, a.name = p.qualified()
	if a.name == "" {
		p.fault("error parsing attribute name")
		return a, false
	}
	p.skipBlanks()
	if p.peek(0) != '=' {
		p.fault("Specification mandates value for attribute %s", a.name)
		return a, false
	}
	p.at++
	p.skipBlanks()
	a.value, ok = p.value(p.dtd.tokens[[2]string{join(prefix, element), join(a.prefix, a.name)}], p.keepsReferences(a.prefix, a.name))
	if ok && a.prefix == "xml" && a.name == "space" && a.value != "default" && a.value != "preserve" {
		p.warning("Invalid value \"%s\" for xml:space : \"default\" or \"preserve\" expected", a.value)
	}
	return a, ok
}

func join(prefix, name string) string {
	if prefix == "" {
		return name
	}
	return prefix + ":" + name
}

// value parses an attribute value. If tokens is set, the attribute has a tokenized type, and its spaces are normalized.
// For raw, see keepsReferences.
func (p *parser) value(tokens, raw bool) (string, bool) {
	quote := p.peek(0)
	if quote != '"' && quote != '\'' {
		p.fault("AttValue: \" or ' expected")
		return "", false
	}
	p.at++
	from := p.at
	for p.at < len(p.text) && p.text[p.at] >= ' ' && p.text[p.at] < 0x80 && p.text[p.at] != quote && p.text[p.at] != '&' && p.text[p.at] != '<' {
		p.at++
	}
	text := p.text[from:p.at]
	if p.peek(0) != quote {
		var b strings.Builder
		b.WriteString(text)
		p.mixed(&b, quote, raw)
		text = b.String()
	} else {
		p.at++
	}
	if tokens {
		text = strings.Join(strings.FieldsFunc(text, func(r rune) bool { return r == ' ' }), " ")
	}
	return text, true
}

// mixed reads the rest of a value that has more than plain text.
func (p *parser) mixed(b *strings.Builder, quote byte, raw bool) {
	for !p.halted() {
		c, size := p.next()
		switch {
		case p.peek(0) == quote && p.at < len(p.text):
			p.at++
			return
		case c == '<':
			p.fault("Unescaped '<' not allowed in attributes values")
			return
		case size == 0:
			p.fault("AttValue: ' expected")
			return
		case !isChar(c):
			p.fault("invalid character in attribute value")
			return
		case c == '&' && p.peek(1) == '#':
			if r := p.characterReference(); raw && r == '&' {
				b.WriteString(rawAmpersand)
			} else if r != 0 {
				b.WriteRune(r)
			}
		case c == '&':
			from := p.at
			text := p.referred()
			if reference := p.text[from:p.at]; raw && reference == "&amp;" {
				text = rawAmpersand
			} else if raw && predefined[strings.Trim(reference, "&;")] == 0 {
				text = reference
			}
			b.WriteString(text)
		case c == '\r' && p.peek(1) == '\n':
			p.at += 2
			b.WriteByte(' ')
		case c < ' ':
			p.at++
			b.WriteByte(' ')
		default:
			b.WriteString(p.text[p.at : p.at+size])
			p.at += size
		}
	}
}

// declares reports whether a namespace declaration is allowed.
func (p *parser) declares(prefix, uri string) bool {
	if uri == "" {
		if prefix != "" {
			p.unbound("xmlns:%s: Empty XML namespace is not allowed", prefix)
		}
		return prefix == ""
	}
	valid, absolute := checkURI(uri)
	if prefix == "" {
		if !valid {
			p.unbound("xmlns: '%s' is not a valid URI", uri)
		} else if !absolute && p.faults.strict {
			p.warning("xmlns: URI %s is not absolute", uri)
		}
	}
	switch {
	case prefix == "xml":
		if uri != xmlSpace {
			p.unbound("xml namespace prefix mapped to wrong URI")
		}
	case uri == xmlSpace && prefix == "":
		p.unbound("xml namespace URI cannot be the default namespace")
	case uri == xmlSpace:
		p.unbound("xml namespace URI mapped to wrong prefix")
	case prefix == "xmlns":
		p.unbound("redefinition of the xmlns prefix is forbidden")
	case uri == xmlnsSpace:
		p.unbound("reuse of the xmlns namespace name is forbidden")
	default:
		if prefix != "" && !valid {
			p.unbound("xmlns:%s: '%s' is not a valid URI", prefix, uri)
		}
		return true
	}
	return false
}

// checkURI reports whether text is a URI reference (RFC 3986), and whether it has a scheme.
func checkURI(text string) (valid, absolute bool) {
	colon := strings.IndexAny(text, ":/?#")
	if colon > 0 && text[colon] == ':' {
		absolute = letter(text[0])
		for _, c := range []byte(text[:colon]) {
			absolute = absolute && (letter(c) || digit(c) || strings.IndexByte("+-.", c) >= 0)
		}
		if !absolute {
			return false, false
		}
	} else if colon == 0 && text[0] == ':' {
		return false, false
	}
	fragment := false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case letter(c) || digit(c) || strings.IndexByte("-._~!$&'()*+,;=:@/?[]", c) >= 0:
		case c == '#' && !fragment:
			fragment = true
		case c == '%' && i+2 < len(text) && hexDigit(text[i+1]) && hexDigit(text[i+2]):
			i += 2
		default:
			return false, absolute
		}
	}
	return true, absolute
}

func letter(c byte) bool   { return c|0x20 >= 'a' && c|0x20 <= 'z' }
func digit(c byte) bool    { return c >= '0' && c <= '9' }
func hexDigit(c byte) bool { return digit(c) || c|0x20 >= 'a' && c|0x20 <= 'f' }

// element adds one to the tree.
func (p *parser) element(prefix, name string, list []attribute, spaces []binding) *Node {
	if !p.faults.strict && p.node == nil {
		return nil
	}
	uri, bound := p.space(prefix)
	if !bound {
		p.unbound("Namespace prefix %s on %s is not defined", prefix, name)
	}
	if p.node == nil {
		return nil
	}
	e := &Node{Kind: Element, Prefix: prefix, Name: name, Space: uri}
	for _, s := range spaces {
		e.Spaces = append(e.Spaces, &Node{Kind: Namespace, Name: s.prefix, Value: s.uri, Parent: e})
	}
	for _, a := range list {
		uri := ""
		if a.prefix != "" {
			uri, _ = p.space(a.prefix)
		}
		e.Attributes = append(e.Attributes, &Node{Kind: Attribute, Prefix: a.prefix, Name: a.name, Space: uri, Value: a.value, Parent: e})
	}
	p.add(e)
	return e
}

// endTag parses the end tag of the innermost element.
func (p *parser) endTag() {
	last := p.open[len(p.open)-1]
	p.at += 2
	name, same := p.closes(last)
	p.skipBlanks()
	if p.peek(0) != '>' {
		p.fault("expected '>'")
	} else {
		p.at++
	}
	if !same {
		name = cmp.Or(name, "unparsable")
		p.fault("Opening and ending tag mismatch: %s line %d and %s", last.name, p.line(last.at), name)
	}
	p.open = p.open[:len(p.open)-1]
	p.scope = p.scope[:len(p.scope)-last.spaces]
	if p.node != nil {
		p.node = p.node.Parent
	}
}

// closes reads the name in an end tag, and reports whether it is the element's.
func (p *parser) closes(e opened) (string, bool) {
	full := join(e.prefix, e.name)
	if rest, ok := strings.CutPrefix(p.text[p.at:], full); ok && rest != "" && (rest[0] == '>' || isBlank(rest[0])) {
		p.at += len(full)
		return full, true
	}
	if e.prefix == "" {
		name := p.name()
		return name, name == e.name
	}
	prefix, name := p.qualified()
	return name, prefix == e.prefix && name == e.name
}
