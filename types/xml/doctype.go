package xml

import (
	"strings"
)

// dtd has the declarations of a document's DTD.
type dtd struct {
	entities, parameters map[string]*entity
	defaults             map[string][]attribute // by element
	spaces               map[string][]binding   // namespaces that elements have without declaring them
	tokens               map[[2]string]bool     // the attributes with tokenized types, by element and name
	external, referred   bool                   // there may be declarations that are not read
	standalone           bool
	// notations and others are the declarations as they print.
	notations, others strings.Builder
	declared          bool // others has more than comments
	// The current nesting depth of entities, the number of references, and the bytes that they have added.
	depth, references, grown int
}

// declare records the default of an attribute or namespace.
func (d *dtd) declare(element string, a attribute) {
	if d.spaces == nil {
		d.spaces, d.defaults = map[string][]binding{}, map[string][]attribute{}
	}
	switch {
	case a.prefix == "" && a.name == "xmlns":
		d.spaces[element] = append(d.spaces[element], binding{"", a.value})
	case a.prefix == "xmlns":
		d.spaces[element] = append(d.spaces[element], binding{a.name, a.value})
	default:
		d.defaults[element] = append(d.defaults[element], a)
	}
}

// doctype reads <!DOCTYPE …>.
func (p *parser) doctype() {
	p.at += len("<!DOCTYPE")
	p.skipBlanks()
	name := p.name()
	if name == "" {
		p.fault("xmlParseDocTypeDecl : no DOCTYPE name !")
	}
	p.skipBlanks()
	shown := "<!DOCTYPE " + name
	if id := p.externalID(true); id != "" {
		p.dtd.external = true
		shown += " " + id
	}
	p.skipBlanks()
	within := p.peek(0) == '['
	if within {
		p.at++
		p.declarations()
		if p.halted() {
			return
		}
		if p.peek(0) == ']' {
			p.at++
			p.skipBlanks()
		}
	}
	if p.peek(0) != '>' {
		p.fault("DOCTYPE improperly terminated")
		if within {
			return
		}
	}
	if p.at = min(p.at+1, len(p.text)); !within && p.peek(0) == '[' { // libxml2 takes declarations there too
		p.at++
		p.declarations()
		if p.halted() {
			return
		}
		if p.peek(0) == ']' {
			p.at++
			p.skipBlanks()
		}
		if p.peek(0) != '>' {
			p.fault("DOCTYPE improperly terminated")
			return
		}
		p.at++
	}
	if p.dtd.declared || p.dtd.notations.Len() > 0 {
		shown += " [\n" + p.dtd.notations.String() + p.dtd.others.String() + "]"
	}
	p.add(&Node{Kind: Doctype, Name: name, Value: shown + ">"})
}

// declarations parses the internal subset of a DTD, up to its closing bracket.
func (p *parser) declarations() {
	tree := p.node
	p.node = nil // comments and instructions are no part of it here
	for p.peek(0) != ']' && !p.halted() {
		from := p.at
		p.skipBlanks()
		start := p.at
		switch {
		case p.has("<!ELEMENT"):
			p.elementDeclaration()
		case p.has("<!ATTLIST"):
			p.attributeDeclaration()
		case p.has("<!ENTITY"):
			p.entityDeclaration()
		case p.has("<!NOTATION"):
			p.notation()
		case p.has("<!--"):
			p.comment()
			p.dtd.others.WriteString(lines(p.text[start:p.at]))
		case p.has("<?"):
			p.instruction()
		case p.peek(0) == '%':
			p.parameterReference()
		}
		if p.at == from && p.inner {
			break
		}
		if p.at == from {
			p.fault("internal error: xmlParseInternalSubset: error detected in Markup declaration")
			break
		}
	}
	p.node = tree
}

// declare puts down how a declaration prints.
func (p *parser) declare(words ...string) {
	p.dtd.declared = true
	for i, w := range words {
		if i > 0 && w != "" {
			p.dtd.others.WriteByte(' ')
		}
		p.dtd.others.WriteString(w)
	}
	p.dtd.others.WriteString(">\n")
}

// spaced requires white space.
func (p *parser) spaced(where string) {
	if !p.skipBlanks() {
		p.fault("Space required %s", where)
	}
}

// externalID reads where something is that is not here, "" if there is none. Without strict a public name is enough.
func (p *parser) externalID(strict bool) string {
	switch {
	case p.has("SYSTEM"):
		p.at += 6
		p.spaced("after 'SYSTEM'")
		place, ok := p.literal()
		if !ok {
			p.fault("SYSTEM or PUBLIC, the URI is missing")
		}
		return "SYSTEM " + place
	case p.has("PUBLIC"):
		p.at += 6
		p.spaced("after 'PUBLIC'")
		name, ok := p.literal()
		if !ok {
			p.fault("PUBLIC, the Public Identifier is missing")
		}
		blank := p.skipBlanks()
		if !strict && (!blank || p.peek(0) != '"' && p.peek(0) != '\'') {
			return "PUBLIC " + name
		}
		if !blank {
			p.fault("Space required after the Public Identifier")
		}
		place, ok := p.literal()
		if !ok {
			p.fault("SYSTEM or PUBLIC, the URI is missing")
		}
		return "PUBLIC " + name + " " + place
	}
	return ""
}

// literal reads a text in quotes, and gives it as it prints.
func (p *parser) literal() (string, bool) {
	quote := p.peek(0)
	if quote != '"' && quote != '\'' {
		p.fault("SystemLiteral \" or ' expected")
		return "", false
	}
	n := strings.IndexByte(p.text[p.at+1:], quote)
	if n < 0 {
		p.at = len(p.text)
		p.fault("Unfinished System or Public ID \" or ' expected")
		return "", false
	}
	p.at += n + 2
	return quoted(lines(p.text[p.at-n-1 : p.at-1])), true
}

// quoted returns a literal as a DTD prints it: in double quotes, unless single ones avoid an escape.
func quoted(text string) string {
	if strings.Contains(text, `"`) && !strings.Contains(text, "'") {
		return "'" + text + "'"
	}
	return `"` + strings.ReplaceAll(text, `"`, "&quot;") + `"`
}

// defaultEscapes escapes an attribute's default. libxml2 escapes only the ampersand, so that its output may be malformed or
// have another value.
var defaultEscapes = strings.NewReplacer("&", "&#38;", "<", "&lt;", "\t", "&#9;", "\n", "&#10;", "\r", "&#13;")

// entityDeclaration reads <!ENTITY …>. The first declaration of a name holds.
func (p *parser) entityDeclaration() {
	p.at += len("<!ENTITY")
	p.spaced("after '<!ENTITY'")
	table, sign := &p.dtd.entities, ""
	if p.peek(0) == '%' {
		p.at++
		p.spaced("after '%%'")
		table, sign = &p.dtd.parameters, "%"
	}
	e := &entity{name: p.name()}
	if e.name == "" {
		p.fault("xmlParseEntityDecl: no name")
		return
	}
	if strings.Contains(e.name, ":") {
		p.unbound("colons are forbidden from entities names '%s'", e.name)
	}
	p.spaced("after the entity name")
	shown, data := "", ""
	if from := p.at; p.peek(0) == '"' || p.peek(0) == '\'' {
		e.text = p.entityValue()
		shown = quoted(lines(strings.Trim(p.text[from:p.at], p.text[from:from+1])))
	} else {
		if shown = p.externalID(true); shown == "" {
			p.fault("Entity value required")
		}
		e.external = true
		if sign == "" && p.peek(0) != '>' {
			p.spaced("before 'NDATA'")
		}
		if sign == "" && p.has("NDATA") {
			p.at += len("NDATA")
			p.spaced("after 'NDATA'")
			data = "NDATA " + p.name()
			e.unparsed = true
		}
	}
	p.skipBlanks()
	if p.peek(0) != '>' {
		p.fault("xmlParseEntityDecl: entity %s not terminated", e.name)
		p.stopped = true
		return
	}
	p.at++
	if len(p.faults.list) > 0 { // after an error, libxml2 ignores what it reads
		return
	}
	if *table == nil {
		*table = map[string]*entity{}
	}
	if (*table)[e.name] == nil {
		(*table)[e.name] = e
		p.declare("<!ENTITY"+strings.Repeat(" ", len(sign))+sign, e.name, shown, data)
	}
}

// entityValue reads the text of an entity, in which references to characters are followed and others are not.
func (p *parser) entityValue() string {
	quote := p.text[p.at]
	p.at++
	n, ended, _ := p.until(string(quote))
	text := p.text[p.at : p.at+n]
	if p.at += n; !ended {
		p.fault("EntityValue: \" or ' expected")
		return ""
	}
	p.at++
	inner := &parser{text: lines(text), faults: p.faults, dtd: p.dtd, within: p}
	var b strings.Builder
	for {
		n := strings.IndexAny(inner.text[inner.at:], "&%")
		if n < 0 {
			b.WriteString(inner.text[inner.at:])
			return b.String()
		}
		b.WriteString(inner.text[inner.at : inner.at+n])
		if inner.at += n; inner.has("&#") {
			if r := inner.characterReference(); r != 0 {
				b.WriteRune(r)
			} else {
				return ""
			}
			continue
		}
		mark, from := inner.peek(0), inner.at
		inner.at++
		if inner.name() == "" || inner.peek(0) != ';' {
			p.fault("EntityValue: '%c' forbidden except for entities references", mark)
			return ""
		}
		if mark == '%' {
			p.fault("PEReferences forbidden in internal subset")
			return ""
		}
		b.WriteString(inner.text[from:inner.at])
	}
}

// parameterReference parses %name; between declarations, and the declarations that it expands to.
func (p *parser) parameterReference() {
	p.at++
	name := p.name()
	if name == "" {
		p.fault("PEReference: no name")
		return
	}
	if p.peek(0) != ';' {
		p.fault("PEReference: expecting ';'")
		return
	}
	p.at++
	p.dtd.references++
	e := p.dtd.parameters[name]
	if e == nil && (p.dtd.standalone || !p.dtd.external && !p.dtd.referred) {
		p.fault("PEReference: %%%s; not found", name)
	}
	p.dtd.referred = true
	if e == nil || e.external {
		return
	}
	if p.dtd.depth >= maxEntityDepth {
		p.looped()
		return
	}
	p.dtd.depth++
	if p.dtd.grown += len(e.text); p.bounded(e) {
		before := p.dtd.references
		inner := &parser{text: e.text, faults: p.faults, dtd: p.dtd, inner: true}
		inner.declarations()
		if inner.at < len(inner.text) {
			inner.fault("internal error: xmlParseInternalSubset: error detected in Markup declaration")
		}
		if e.references = p.dtd.references - before + 1; inner.endless {
			p.looped()
		}
	}
	p.dtd.depth--
}

// notation reads <!NOTATION …>.
func (p *parser) notation() {
	p.at += len("<!NOTATION")
	p.spaced("after '<!NOTATION'")
	name := p.name()
	if name == "" {
		p.fault("NOTATION: Name expected here")
		return
	}
	p.spaced("after the NOTATION name'")
	id := p.externalID(false)
	p.skipBlanks()
	if p.peek(0) != '>' {
		p.fault("'>' required to close NOTATION declaration")
		return
	}
	p.at++
	p.dtd.notations.WriteString("<!NOTATION " + name + " " + id + " >\n")
}

// elementDeclaration parses <!ELEMENT …>. The content model is not enforced.
func (p *parser) elementDeclaration() {
	p.at += len("<!ELEMENT")
	p.spaced("after 'ELEMENT'")
	name := p.name()
	if name == "" {
		p.fault("xmlParseElementDecl: no name for Element")
		return
	}
	p.spaced("after the element name")
	from := p.at
	var model strings.Builder
	switch {
	case p.has("EMPTY"):
		p.at += 5
	case p.has("ANY"):
		p.at += 3
	case p.peek(0) == '(':
		p.model(&model, 0)
	default:
		p.fault("xmlParseElementDecl: 'EMPTY', 'ANY' or '(' expected")
		return
	}
	if model.Len() == 0 {
		model.WriteString(p.text[from:p.at])
	}
	p.skipBlanks()
	if p.peek(0) != '>' {
		p.fault("expected '>'")
		return
	}
	p.at++
	p.declare("<!ELEMENT", name, model.String())
}

// model parses a content model: a parenthesized list of names and nested lists.
func (p *parser) model(out *strings.Builder, depth int) bool {
	const deepest = 128
	if depth > deepest {
		p.fault("xmlParseElementChildrenContentDecl : depth %d too deep, use XML_PARSE_HUGE", depth)
		p.stopped = true
		return false
	}
	often := func() {
		if c := p.peek(0); c == '?' || c == '*' || c == '+' {
			out.WriteByte(c)
			p.at++
		}
	}
	p.at++
	p.skipBlanks()
	out.WriteByte('(')
	mixed, separator := p.has("#PCDATA"), byte(0)
	for {
		from := p.at
		switch {
		case mixed && separator == 0:
			p.at += len("#PCDATA")
			out.WriteString("#PCDATA")
		case p.peek(0) == '(':
			if !p.model(out, depth+1) {
				return false
			}
		case p.name() == "":
			if separator == 0 {
				p.fault("ContentDecl : Name or '(' expected")
			} else {
				p.fault("xmlParseElementChildrenContentDecl : Name or '(' expected")
			}
			return false
		default:
			out.WriteString(p.text[from:p.at])
			if !mixed {
				often()
			}
		}
		p.skipBlanks()
		c := p.peek(0)
		if c == ')' {
			break
		}
		switch {
		case separator != 0 && c != separator && (c == ',' || c == '|'):
			p.fault("xmlParseElementChildrenContentDecl : '%c' expected", separator)
			return false
		case c != '|' && (c != ',' || mixed), separator != 0 && c != separator:
			p.fault("ContentDecl : ',' '|' or ')' expected")
			return false
		}
		separator = c
		out.Write([]byte{' ', c, ' '})
		p.at++
		p.skipBlanks()
	}
	out.WriteByte(')')
	if p.at++; mixed && separator != 0 && p.peek(0) != '*' {
		p.fault("MixedContentDecl : '|' or ')*' expected")
		return false
	}
	often()
	return true
}

// attributeDeclaration reads <!ATTLIST …> for the types and defaults in it.
func (p *parser) attributeDeclaration() {
	p.at += len("<!ATTLIST")
	p.spaced("after '<!ATTLIST'")
	element := p.name()
	if element == "" {
		p.fault("ATTLIST: no name for Element")
		return
	}
	p.skipBlanks()
	for p.at < len(p.text) && p.peek(0) != '>' && !p.halted() {
		prefix, name := p.qualified()
		if name == "" {
			p.fault("ATTLIST: no name for Attribute")
			return
		}
		p.spaced("after the attribute name")
		kind, ok := p.attributeType()
		if !ok {
			return
		}
		words := kind != "CDATA"
		p.spaced("after the attribute type")
		if words {
			if p.dtd.tokens == nil {
				p.dtd.tokens = map[[2]string]bool{}
			}
			p.dtd.tokens[[2]string{element, join(prefix, name)}] = true
		}
		preset := ""
		switch {
		case p.has("#REQUIRED"):
			preset = "#REQUIRED"
			p.at += len(preset)
		case p.has("#IMPLIED"):
			preset = "#IMPLIED"
			p.at += len(preset)
		default:
			if p.has("#FIXED") {
				p.at += len("#FIXED")
				p.spaced("after '#FIXED'")
				preset = "#FIXED "
			}
			value, ok := p.value(words, false)
			if !ok {
				return
			}
			preset += quoted(defaultEscapes.Replace(value))
			if p.keepsReferences(prefix, name) {
				value = defaultEscapes.Replace(value)
			}
			p.dtd.declare(element, attribute{prefix, name, value})
		}
		p.declare("<!ATTLIST", element, join(prefix, name), kind, preset)
		if p.peek(0) != '>' {
			p.spaced("after the attribute default value")
		}
	}
	if p.peek(0) == '>' {
		p.at++
	}
}

// attributeType reads one, as it prints.
func (p *parser) attributeType() (string, bool) {
	for _, word := range []string{"CDATA", "IDREFS", "IDREF", "ID", "ENTITIES", "ENTITY", "NMTOKENS", "NMTOKEN"} {
		if p.has(word) {
			p.at += len(word)
			return word, true
		}
	}
	kind := ""
	if p.has("NOTATION") {
		p.at += len("NOTATION")
		p.spaced("after 'NOTATION'")
		kind = "NOTATION "
	}
	if p.peek(0) != '(' {
		p.fault("'(' required to start ATTLIST enumeration")
		return "", false
	}
	var words []string
	for p.peek(0) != ')' {
		p.at++
		p.skipBlanks()
		n := tokenLength(p.text[p.at:], true)
		if n == 0 {
			p.fault("NmToken expected in ATTLIST enumeration")
			return "", false
		}
		words = append(words, p.text[p.at:p.at+n])
		p.at += n
		p.skipBlanks()
		if p.peek(0) != '|' && p.peek(0) != ')' {
			p.fault("')' required to finish ATTLIST enumeration")
			return "", false
		}
	}
	p.at++
	return kind + "(" + strings.Join(words, " | ") + ")", true
}
