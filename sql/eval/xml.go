package eval

import (
	"cmp"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types/format"
	"datapunk/types/vector"
	"datapunk/types/xml"
)

// markup is SQL/XML's own syntax.
type markup struct {
	args []step
	n    *expr.XML
	env  *Env
	output
}

func (c *compiler) xml(n *expr.XML) (step, error) {
	args, err := c.compileAll(n.Args)
	return &markup{args: args, n: n, env: c.env}, err
}

func (s *markup) eval(b *vector.Batch, sel []int32) (*vector.Vector, error) {
	vals, failed, sel, err := evalAll(s.args, b, sel)
	if err != nil {
		return nil, err
	}
	s.out.Init(s.n.T, rowsFor(b, sel))
	for _, i := range sel {
		if err := full(&s.out, i); err != nil {
			return &s.out, err
		}
		if err := s.one(vals, int(i)); err != nil {
			return &s.out, &vector.RowError{Row: int(i), Err: err}
		}
	}
	return result(&s.out, failed)
}

func (s *markup) one(vals []*vector.Vector, i int) (err error) {
	text, null := "", false
	switch s.n.Op {
	case expr.XMLConcat:
		text, null = concat(vals, i)
	case expr.XMLElement:
		text, err = s.element(vals, i)
	case expr.XMLForest:
		text, null, err = s.forest(vals, i)
	case expr.XMLPI:
		text, null, err = s.instruction(vals, i)
	default:
		if null = vals[0].Null(i); !null {
			text, err = s.changed(vals, i)
		}
	}
	switch {
	case null:
		s.out.SetNull(i)
	case err == nil && s.n.Op == expr.IsDocument:
		vector.Of[bool](&s.out)[i] = text != ""
	case err == nil:
		s.out.SetString(i, text)
	}
	return err
}

// changed computes a construct with a single operand. IS DOCUMENT is true if the result is not empty.
func (s *markup) changed(vals []*vector.Vector, i int) (string, error) {
	text := vals[0].String(i)
	switch s.n.Op {
	case expr.XMLParse:
		return text, s.check(vals[0], i, s.n.Document, true)
	case expr.XMLRoot:
		return s.root(text, vals[1], i), nil
	case expr.IsDocument:
		if s.check(vals[0], i, true, false) != nil {
			return "", s.env.Interrupt()
		}
	case expr.XMLSerialize:
		if s.n.Document && s.check(vals[0], i, true, false) != nil {
			return "", cmp.Or[error](s.env.Interrupt(), pgerr.New(pgerr.NotAnXmlDocument, "not an XML document"))
		}
		if s.n.Indent {
			return xml.Indent(text, s.n.Document)
		}
	}
	return text, nil
}

// check returns an error unless a text is well-formed.
func (s *markup) check(v *vector.Vector, i int, document, warns bool) error {
	warn := s.env.Formats(v, i).Warn
	if !warns {
		warn = nil
	}
	_, err := function.AbandonableOnRow(s.env.Env, v, i, func(v *vector.Vector, i int) (bool, error) {
		return true, xml.Check(v.String(i), document, warn)
	})
	return err
}

func concat(vals []*vector.Vector, i int) (text string, null bool) {
	var parts []string
	for _, v := range vals {
		if !v.Null(i) {
			parts = append(parts, v.String(i))
		}
	}
	return xml.Concat(parts), len(parts) == 0
}

// element evaluates XMLELEMENT, whose arguments are the attributes and then the content.
func (s *markup) element(vals []*vector.Vector, i int) (string, error) {
	dst := append([]byte{'<'}, s.n.Name...)
	for k, name := range s.n.Names {
		if vals[k].Null(i) {
			continue
		}
		value, err := format.AppendXML(nil, s.env.Format, vals[k], i, false)
		if err != nil {
			return "", err
		}
		dst = xml.AppendAttribute(dst, name, string(value))
	}
	empty := true
	for _, v := range vals[len(s.n.Names):] {
		if v.Null(i) {
			continue
		}
		if empty {
			dst, empty = append(dst, '>'), false
		}
		var err error
		if dst, err = format.AppendXML(dst, s.env.Format, v, i, true); err != nil {
			return "", err
		}
	}
	if empty {
		return string(append(dst, "/>"...)), nil
	}
	return string(append(append(append(dst, "</"...), s.n.Name...), '>')), nil
}

// forest is XMLFOREST: an element for each value.
func (s *markup) forest(vals []*vector.Vector, i int) (text string, null bool, err error) {
	var dst []byte
	null = true
	for k, name := range s.n.Names {
		if vals[k].Null(i) {
			continue
		}
		null = false
		dst = append(append(append(dst, '<'), name...), '>')
		if dst, err = format.AppendXML(dst, s.env.Format, vals[k], i, true); err != nil {
			return "", false, err
		}
		dst = append(append(append(dst, "</"...), name...), '>')
	}
	return string(dst), null, nil
}

func (s *markup) instruction(vals []*vector.Vector, i int) (text string, null bool, err error) {
	invalid := "invalid XML processing instruction"
	if strings.EqualFold(s.n.Name, "xml") {
		return "", false, pgerr.New(pgerr.SyntaxError, invalid).WithDetail("XML processing instruction target name cannot be \"%s\".", s.n.Name)
	}
	if len(vals) == 0 {
		return "<?" + s.n.Name + "?>", false, nil
	}
	if vals[0].Null(i) {
		return "", true, nil
	}
	content := vals[0].String(i)
	if strings.Contains(content, "?>") {
		return "", false, pgerr.New(pgerr.InvalidXmlProcessingInstruction, invalid).WithDetail("XML processing instruction cannot contain \"?>\".")
	}
	return "<?" + s.n.Name + " " + strings.TrimLeft(content, " ") + "?>", false, nil
}

// root is XMLROOT: another declaration.
func (s *markup) root(value string, version *vector.Vector, i int) string {
	d, _ := xml.ReadDeclaration(value)
	rest := value[d.Length:]
	d.Encoding, d.Version = "", ""
	if !version.Null(i) {
		d.Version = version.String(i)
	}
	switch s.n.Standalone {
	case expr.StandaloneYes:
		d.Standalone = xml.Yes
	case expr.StandaloneNo:
		d.Standalone = xml.No
	case expr.StandaloneNoValue:
		d.Standalone = xml.Unsaid
	}
	return string(xml.AppendDeclaration(nil, d)) + rest
}
