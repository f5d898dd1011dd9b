package scan

import (
	"datapunk/executor/op"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
	"datapunk/types/xml"
	"datapunk/types/xpath"
)

// xmlTable implements XMLTABLE. It returns a row for each node that the row path finds, and evaluates the columns'
// paths relative to that node.
type xmlTable struct {
	env            *op.Env
	node           *expr.XMLTable
	document, path *eval.Eval
	spaces         []*eval.Eval
	paths          []*eval.Eval // per column: its PATH expression, or nil
	defaults       []*eval.Eval
}

func newXMLTable(env *op.Env, n *expr.XMLTable) (*xmlTable, error) {
	t := &xmlTable{env: env, node: n, paths: make([]*eval.Eval, len(n.Columns)), defaults: make([]*eval.Eval, len(n.Columns))}
	var failed error
	compile := func(e expr.Expr) *eval.Eval {
		if e == nil {
			return nil
		}
		c, err := eval.Compile(e, nil, env.Env)
		if err != nil {
			failed = err
		}
		return c
	}
	t.document, t.path = compile(n.Document), compile(n.Path)
	t.spaces = sliceutil.Map(n.Spaces, compile)
	for i, c := range n.Columns {
		t.paths[i], t.defaults[i] = compile(c.Path), compile(c.Default)
	}
	return t, failed
}

// text evaluates a text expression, and returns the error missing if it is null.
func text(e *eval.Eval, missing *pgerr.Error) (string, error) {
	v, err := e.Value()
	if err != nil {
		return "", err
	}
	if v.Null(0) {
		return "", missing
	}
	return v.String(0), nil
}

// open parses the XML document and evaluates the row path, and returns an iterator over the resulting rows. It returns
// nil if the document is NULL.
func (t *xmlTable) open() (*xmlRows, error) {
	v, err := t.document.Value()
	if err != nil || v.Null(0) {
		return nil, err
	}
	how := t.env.Formats(v, 0)
	document, err := function.AbandonableOnRow(t.env.Env.Env, v, 0, func(v *vector.Vector, i int) (*xml.Node, error) {
		return xml.Read(string(xml.AppendText(nil, v.String(i))), how.Warn)
	})
	if err != nil {
		return nil, err
	}
	r := &xmlRows{t: t, spaces: map[string]string{}, columns: make([]*xpath.Path, len(t.paths))}
	for i, prefix := range t.node.Prefixes {
		uri, err := text(t.spaces[i], pgerr.New(pgerr.NullValueNotAllowed, "namespace URI must not be null"))
		if err != nil {
			return nil, err
		}
		if prefix == "" {
			return nil, pgerr.New(pgerr.FeatureNotSupported, "DEFAULT namespace is not supported")
		}
		r.spaces[prefix] = uri
	}
	path, err := text(t.path, pgerr.New(pgerr.NullValueNotAllowed, "row filter expression must not be null"))
	if err != nil {
		return nil, err
	}
	if path == "" {
		return nil, pgerr.New(pgerr.DataException, "row path filter must not be empty string")
	}
	rows, err := readPath(path, pgerr.SyntaxError)
	if err != nil {
		return nil, err
	}
	for i, c := range t.node.Columns {
		path := c.Name
		if t.paths[i] != nil {
			missing := pgerr.New(pgerr.NullValueNotAllowed, "column filter expression must not be null").WithDetail("Filter for column \"%s\" is null.", c.Name)
			if path, err = text(t.paths[i], missing); err != nil {
				return nil, err
			}
		}
		if c.Ordinality {
			continue
		}
		if path == "" {
			return nil, pgerr.New(pgerr.DataException, "column path filter must not be empty string")
		}
		if r.columns[i], err = readPath(path, pgerr.DataException); err != nil {
			return nil, err
		}
	}
	found, err := r.find(rows, document)
	r.nodes = found.Nodes // there are no rows for a number or a text
	return r, err
}

func readPath(text string, code pgerr.Code) (*xpath.Path, error) {
	p, err := xpath.Parse(text)
	if err != nil {
		return nil, pgerr.New(code, "invalid XPath expression").WithDetail("%s", err)
	}
	return p, nil
}

// xmlRows iterates over the rows that XMLTABLE produces from one document, one for each node that the row path found.
type xmlRows struct {
	t       *xmlTable
	spaces  map[string]string
	columns []*xpath.Path
	nodes   []*xml.Node
	next    int
}

func (r *xmlRows) find(p *xpath.Path, from *xml.Node) (xpath.Value, error) {
	v, err := p.Run(from, r.spaces, r.t.env.Interrupt)
	if fault, ok := err.(xpath.Fault); ok {
		err = pgerr.New(pgerr.InternalError, "could not create XPath object").WithDetail("%s", fault)
	}
	return v, err
}

// Next fills the next rows.
func (r *xmlRows) Next(out []*vector.Vector, max int) (int, error) {
	n := 0
	for ; n < max && r.next < len(r.nodes); n++ {
		node := r.nodes[r.next]
		r.next++
		for k := range r.columns {
			if err := r.column(node, k, out[k], n); err != nil {
				return 0, err
			}
		}
	}
	return n, nil
}

// column computes one column of a row.
func (r *xmlRows) column(node *xml.Node, k int, out *vector.Vector, i int) error {
	c := &r.t.node.Columns[k]
	if c.Ordinality {
		vector.Of[int32](out)[i] = int32(r.next)
		return nil
	}
	v, err := r.find(r.columns[k], node)
	if err != nil {
		return err
	}
	text, null, err := columnText(v, c.Type)
	if err != nil {
		return err
	}
	if !null {
		return format.ParseText(r.t.env.Format, c.Type, c.Mod, text, out, i)
	}
	out.SetNull(i)
	if e := r.t.defaults[k]; e != nil {
		v, err := e.Value()
		if err != nil {
			return err
		}
		out.Set(i, v, 0)
	}
	if c.NotNull && out.Null(i) {
		return pgerr.Newf(pgerr.NullValueNotAllowed, "null is not allowed in column \"%s\"", c.Name)
	}
	return nil
}

// columnText converts an XPath result to text that the input function of the column's type t can parse. A result of
// several nodes is an error unless t is xml.
func columnText(v xpath.Value, t *types.Type) (text string, null bool, err error) {
	markup := t == types.XML
	switch v.Kind {
	case xpath.Nodes:
		switch {
		case len(v.Nodes) == 0:
			return "", true, nil
		case markup:
			var b []byte
			for _, n := range v.Nodes {
				b = xml.Append(b, n)
			}
			return string(b), false, nil
		case len(v.Nodes) > 1:
			return "", false, pgerr.New(pgerr.CardinalityViolation, "more than one value returned by column XPath expression")
		}
	case xpath.Text:
		if markup {
			return string(xml.AppendEscaped(nil, v.Text)), false, nil
		}
	case xpath.Truth:
		if t.Category == 'N' {
			return map[bool]string{true: "1", false: "0"}[v.Truth], false, nil
		}
	}
	return v.String(), false, nil
}
