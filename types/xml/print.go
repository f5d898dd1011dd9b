package xml

import (
	"strconv"
	"unicode/utf8"
)

// Append prints a node as a value of the type: an attribute or text as text that is escaped, anything else with its markup.
func Append(dst []byte, n *Node) []byte {
	switch n.Kind {
	case Attribute, Text:
		return AppendEscaped(dst, n.Value)
	case Namespace:
		return append(dst, n.Value...)
	case Document:
		w := printer{dst: dst}
		for _, c := range n.Children {
			w.node(c, nil)
			w.dst = append(w.dst, '\n')
		}
		return w.dst
	}
	w := printer{dst: dst, ascii: true}
	w.node(n, w.foreign(n))
	return w.dst
}

// AppendEscaped writes text where markup may be.
func AppendEscaped(dst []byte, text string) []byte {
	for i := range len(text) {
		switch c := text[i]; c {
		case '&':
			dst = append(dst, "&amp;"...)
		case '<':
			dst = append(dst, "&lt;"...)
		case '>':
			dst = append(dst, "&gt;"...)
		case '\r':
			dst = append(dst, "&#x0d;"...)
		default:
			dst = append(dst, c)
		}
	}
	return dst
}

type printer struct {
	dst    []byte
	ascii  bool // attributes of a part of a document have numbers for other characters
	indent bool // children go on lines of their own
	level  int
}

// foreign lists the namespaces that a node's elements and attributes have from elements around it.
func (w *printer) foreign(top *Node) []*Node {
	var list []*Node
	scope := map[string]int{"xml": 1}
	need := func(prefix, uri string) {
		if uri != "" && scope[prefix] == 0 {
			scope[prefix]++ // from here on the top element declares it
			list = append(list, &Node{Kind: Namespace, Name: prefix, Value: uri})
		}
	}
	var visit func(*Node)
	visit = func(n *Node) {
		if n.Kind != Element {
			return
		}
		for _, s := range n.Spaces {
			scope[s.Name]++
		}
		need(n.Prefix, n.Space)
		for _, a := range n.Attributes {
			if a.Prefix != "" {
				need(a.Prefix, a.Space)
			}
		}
		for _, c := range n.Children {
			visit(c)
		}
		for _, s := range n.Spaces {
			scope[s.Name]--
		}
	}
	visit(top)
	return list
}

// node prints one with its markup; spaces are namespaces that it declares besides its own.
func (w *printer) node(n *Node, spaces []*Node) {
	switch n.Kind {
	case Text:
		w.text(n.Value)
	case CDATA:
		w.write("<![CDATA[", n.Value, "]]>")
	case Comment:
		w.write("<!--", n.Value, "-->")
	case Instruction:
		w.write("<?", n.Name)
		if n.Spaced {
			w.write(" ", n.Value)
		}
		w.write("?>")
	case Reference:
		w.write("&", n.Name, ";")
	case Doctype:
		w.write(n.Value)
	case Element:
		w.element(n, spaces)
	}
}

func (w *printer) write(parts ...string) {
	for _, s := range parts {
		w.dst = append(w.dst, s...)
	}
}

func (w *printer) element(n *Node, spaces []*Node) {
	name := join(n.Prefix, n.Name)
	w.write("<", name)
	for _, list := range [][]*Node{n.Spaces, spaces} {
		for _, s := range list {
			w.write(" xmlns")
			if s.Name != "" {
				w.write(":", s.Name)
			}
			if w.write("="); w.indent {
				w.dst = appendQuoted(w.dst, s.Value, false)
			} else {
				w.write(quoted(s.Value)) // see keepsReferences
			}
		}
	}
	for _, a := range n.Attributes {
		w.write(" ", join(a.Prefix, a.Name), "=")
		w.dst = appendQuoted(w.dst, a.Value, w.ascii)
	}
	if len(n.Children) == 0 {
		w.write("/>")
		return
	}
	w.write(">")
	w.children(n)
	w.write("</", name, ">")
}

func (w *printer) text(text string) {
	for i := range len(text) {
		switch c := text[i]; c {
		case '&':
			w.write("&amp;")
		case '<':
			w.write("&lt;")
		case '>':
			w.write("&gt;")
		case '\r':
			w.write("&#13;")
		default:
			w.dst = append(w.dst, c)
		}
	}
}

// AppendAttribute appends an attribute as it appears in a start tag.
func AppendAttribute(dst []byte, name, value string) []byte {
	return appendQuoted(append(append(append(dst, ' '), name...), '='), value, true)
}

// appendQuoted writes the value of an attribute; ascii: other characters by their numbers.
func appendQuoted(dst []byte, value string, ascii bool) []byte {
	dst = append(dst, '"')
	for i, r := range value {
		switch {
		case r == '"':
			dst = append(dst, "&quot;"...)
		case r == '&':
			dst = append(dst, "&amp;"...)
		case r == '<':
			dst = append(dst, "&lt;"...)
		case r == '>':
			dst = append(dst, "&gt;"...)
		case r == '\n' || r == '\r' || r == '\t':
			dst = append(strconv.AppendInt(append(dst, "&#"...), int64(r), 10), ';')
		case r >= utf8.RuneSelf && ascii:
			dst = append(dst, "&#x"...)
			for _, c := range []byte(strconv.FormatInt(int64(r), 16)) {
				if c >= 'a' {
					c -= 'a' - 'A'
				}
				dst = append(dst, c)
			}
			dst = append(dst, ';')
		case r < utf8.RuneSelf:
			dst = append(dst, value[i])
		default:
			dst = utf8.AppendRune(dst, r)
		}
	}
	return append(dst, '"')
}
