// Package xml implements the xml type. It checks that documents and content are well-formed, parses them into trees, and
// serializes nodes. It behaves like PostgreSQL with libxml2, including the details of errors.
//
//	parse, tag, text, reference, doctype   text → tree, or what is wrong with it
//	declaration                            <?xml version="1.0" …?>, which PostgreSQL keeps, drops and writes itself
//	print                                  nodes → text
//	name                                   SQL names ↔ XML names
//
// An xml value is stored as its validated input text.
//
// Invariants: external entities and DTDs are never read. The nesting of elements and entities is limited (maxDepth,
// maxEntityDepth), as is entity expansion, so time and memory are proportional to the input. A parsed tree is immutable, and
// safe for concurrent use.
package xml

import (
	"strings"

	"datapunk/internal/pgerr"
)

// Kind is the type of a node.
type Kind uint8

// The kinds of node.
const (
	Document Kind = iota
	Element
	Attribute
	Text
	CDATA
	Comment
	Instruction
	Doctype
	Reference // a reference to an entity of the DTD; a leaf whose Value is the replacement text
	Namespace // of an element, as the namespace axis has it: Name is the prefix, Value the URI
)

// Node is one node of a document.
type Node struct {
	Kind Kind
	// Prefix and Name name an element or attribute. For a processing instruction, Name is the target.
	Prefix, Name string
	Space        string // the URI of the namespace
	Value        string // of a leaf
	Spaced       bool   // an instruction has a value, be it an empty one
	Parent       *Node
	Children     []*Node
	Attributes   []*Node
	Spaces       []*Node // the namespaces that the element declares
	// Order numbers the nodes as the document has them; an element's namespaces and attributes follow it.
	Order int
	Place int // among the parent's children
}

// Text returns a node's string value, without markup.
func (n *Node) Text() string {
	switch n.Kind {
	case Document, Element:
		if len(n.Children) == 1 && n.Children[0].Kind == Text {
			return n.Children[0].Value
		}
		var b strings.Builder
		n.appendText(&b)
		return b.String()
	case Doctype:
		return ""
	}
	return n.Value
}

func (n *Node) appendText(b *strings.Builder) {
	for _, c := range n.Children {
		switch c.Kind {
		case Text, CDATA, Reference:
			b.WriteString(c.Value)
		case Element:
			c.appendText(b)
		}
	}
}

// Check returns an error unless text is a well-formed document or, if document is false, well-formed content. warn receives
// warnings, and may be nil.
func Check(text string, document bool, warn func(string)) error {
	code, message := pgerr.InvalidXmlContent, "invalid XML content"
	if document {
		code, message = pgerr.InvalidXmlDocument, "invalid XML document"
	}
	rest := text
	if !document {
		d, problem := ReadDeclaration(text)
		if problem != "" {
			return pgerr.New(code, "invalid XML content: invalid XML declaration").WithDetail("%s", problem)
		}
		rest = text[d.Length:]
		if hasDoctype(rest) { // such a document is content too
			document = true
			rest = text
		}
	}
	p := newParser(rest)
	p.replaces, p.faults.warn = true, warn
	if document {
		p.document()
	} else if rest != "" {
		p.fragment()
	}
	if len(p.faults.list) > 0 {
		return pgerr.New(code, message).WithDetail("%s", p.faults.text())
	}
	return nil
}

// Read parses a document into a tree, and also checks its namespaces. warn receives warnings.
func Read(text string, warn func(string)) (*Node, error) {
	if err := reserveTree(text); err != nil {
		return nil, err
	}
	p := newParser(text)
	p.faults.strict, p.faults.warn = true, warn
	p.node = &Node{Kind: Document}
	root := p.node
	p.document()
	if len(p.faults.list) > 0 {
		return nil, pgerr.New(pgerr.InvalidXmlDocument, "could not parse XML document").WithDetail("%s", p.faults.text())
	}
	number(root)
	return root, nil
}

// number puts down where each node is.
func number(n *Node) {
	next := 0
	var visit func(*Node)
	visit = func(n *Node) {
		n.Order = next
		next++
		for _, s := range n.Spaces {
			s.Order = next
			next++
		}
		for _, a := range n.Attributes {
			a.Order = next
			next++
		}
		for i, c := range n.Children {
			c.Place = i
			visit(c)
		}
	}
	visit(n)
}

// hasDoctype reports whether a text starts with a DTD, after any spaces, comments and processing instructions.
func hasDoctype(text string) bool {
	for {
		text = strings.TrimLeft(text, blanks)
		switch {
		case strings.HasPrefix(text, "<!DOCTYPE"):
			return true
		case strings.HasPrefix(text, "<!--"):
			_, after, ok := strings.Cut(text[4:], "--")
			if !ok || !strings.HasPrefix(after, ">") {
				return false
			}
			text = after[1:]
		case strings.HasPrefix(text, "<?"):
			_, after, ok := strings.Cut(text[2:], "?>")
			if !ok {
				return false
			}
			text = after
		default:
			return false
		}
	}
}
