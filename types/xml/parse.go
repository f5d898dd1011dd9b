package xml

import (
	"strings"
	"unicode/utf8"

	"datapunk/internal/budget"
)

// maxDepth limits the nesting of elements.
const maxDepth = 256

// maxNamespaces bounds the declarations in scope, which are searched for each name.
const maxNamespaces = 10_000

// parser parses one text: a document, content, or an entity's replacement text. Where libxml2 does, it continues after an error
// to find others.
type parser struct {
	text string
	at   int
	// uncounted are the lines of a declaration that could not be read, which libxml2 skips without a look.
	uncounted int
	open      []opened
	scope     []binding // the namespaces around
	node      *Node     // the parent of new nodes; nil if no tree is built
	faults    *faults
	dtd       *dtd
	// stopped ends parsing. endless is set if entity expansion was the cause.
	stopped, endless bool
	// within is the parser of the text that quotes this one. Errors show that text.
	within *parser
	// inner is set if the text is within an element.
	inner bool
	// replaces expands entities in content, and adds default attributes. Otherwise the tree has entity references.
	replaces bool
	// growing is a text of several pieces, which are in grown.
	growing *Node
	grown   strings.Builder
}

// opened is an element whose end tag has not been read yet.
type opened struct {
	prefix, name string
	at           int // where it began
	spaces       int // the number of namespaces that it declared
}

func newParser(text string) *parser {
	return &parser{text: text, faults: &faults{}, dtd: &dtd{}, scope: []binding{{prefix: "xml", uri: xmlSpace}}}
}

// peek returns the byte i positions ahead, or 0 after the end.
func (p *parser) peek(i int) byte {
	if p.at+i < len(p.text) {
		return p.text[p.at+i]
	}
	return 0
}

// next returns the current character and its length, or 0 at the end.
func (p *parser) next() (rune, int) {
	if p.at >= len(p.text) {
		return 0, 0
	}
	return utf8.DecodeRuneInString(p.text[p.at:])
}

func (p *parser) has(prefix string) bool { return strings.HasPrefix(p.text[p.at:], prefix) }

// skipBlanks skips white space, and reports whether there was any.
func (p *parser) skipBlanks() bool {
	from := p.at
	for p.at < len(p.text) && isBlank(p.text[p.at]) {
		p.at++
	}
	return p.at > from
}

// document reads a whole document.
func (p *parser) document() {
	defer p.settle()
	if p.text == "" {
		p.fault("switching encoding : no input")
		p.fault("Document is empty")
		return
	}
	if p.has("<?xml") && isBlank(p.peek(5)) {
		p.declaration()
		p.skipBlanks()
	}
	p.misc()
	if p.has("<!DOCTYPE") {
		p.doctype()
		p.misc()
	}
	if p.halted() {
		return
	}
	if p.peek(0) != '<' {
		p.fault("Start tag expected, '<' not found")
		return
	}
	p.root()
	p.misc()
	if p.at < len(p.text) {
		p.fault("Extra content at the end of the document")
	}
}

// misc reads comments and instructions.
func (p *parser) misc() {
	for !p.halted() {
		p.skipBlanks()
		switch {
		case p.has("<?"):
			p.instruction()
		case p.has("<!--"):
			p.comment()
		default:
			return
		}
	}
}

// root reads the one element of a document.
func (p *parser) root() {
	if !p.startTag() {
		return
	}
	p.content()
	if p.halted() {
		return
	}
	if p.at >= len(p.text) {
		p.unfinished()
		return
	}
	p.endTag()
}

// fragment reads content to the end of the text.
func (p *parser) fragment() {
	defer p.settle()
	p.inner = true
	p.content()
	if p.halted() {
		return
	}
	if len(p.open) > 0 {
		p.unfinished()
	}
	if p.at < len(p.text) && len(p.faults.list) == 0 {
		p.fault("chunk is not well balanced")
	}
}

func (p *parser) unfinished() {
	last := p.open[len(p.open)-1]
	p.fault("Premature end of data in tag %s line %d", last.name, p.line(last.at))
}

func (p *parser) line(at int) int {
	return 1 + strings.Count(p.text[:min(at, len(p.text))], "\n") - p.uncounted
}

// content parses element content, up to the end tag of an enclosing element.
func (p *parser) content() {
	around := len(p.open)
	for p.at < len(p.text) && !p.halted() {
		from := p.at
		switch {
		case p.text[p.at] == '&':
			p.reference()
		case p.text[p.at] != '<':
			p.characters()
		case p.has("<?"):
			p.instruction()
		case p.has("<![CDATA["):
			p.cdata()
		case p.has("<!--"):
			p.comment()
		case p.has("</"):
			if len(p.open) <= around {
				return
			}
			p.endTag()
		default:
			p.startTag()
		}
		if p.at == from {
			p.fault("internal error: detected an error in element content")
			p.stopped = true
		}
	}
}

// add makes a leaf of the tree.
func (p *parser) add(n *Node) {
	if p.node != nil {
		p.settle()
		n.Parent = p.node
		p.node.Children = append(p.node.Children, n)
	}
}

// addText adds a text node, or extends the previous one.
func (p *parser) addText(text string) {
	if p.node == nil || text == "" {
		return
	}
	if last := len(p.node.Children) - 1; last >= 0 && p.node.Children[last].Kind == Text {
		p.grow(p.node.Children[last], text)
		return
	}
	p.add(&Node{Kind: Text, Value: text})
}

// grow lengthens the text that is being read; its value is put down when it ends (settle).
func (p *parser) grow(n *Node, text string) {
	if p.growing != n {
		p.settle()
		p.growing = n
		p.grown.WriteString(n.Value)
	}
	p.grown.WriteString(text)
}

// settle ends a text that grew.
func (p *parser) settle() {
	if p.growing != nil {
		p.growing.Value = p.grown.String()
		p.growing = nil
		p.grown.Reset()
	}
}

// reserveTree checks that there is memory for the nodes of a text.
func reserveTree(text string) error {
	const bytesPerNode = 200
	return budget.Check(bytesPerNode * int64(strings.Count(text, "<")+strings.Count(text, `="`)+strings.Count(text, "='")))
}
