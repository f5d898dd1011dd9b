package markup

import (
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/format"
	"datapunk/types/vector"
	"datapunk/types/xml"
	"datapunk/types/xpath"
)

func paths(t function.Table) {
	list := func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		v, err := find(c, args, i)
		if err != nil {
			return err
		}
		if v.Kind == xpath.Nodes && len(v.Nodes) == 0 {
			out.SetBytes(i, array.Empty(types.XML).Bytes())
			return nil
		}
		values, n := markupOf(v, c.Env.Format)
		out.SetBytes(i, array.FromVector(types.OIDXML, values, n))
		return nil
	}
	exists := func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		v, err := find(c, args, i)
		vector.Of[bool](out)[i] = v.Kind != xpath.Nodes || len(v.Nodes) > 0
		return err
	}
	t["xpath"], t["xpath_exists"], t["xmlexists"] = named(list, ""), named(exists, ""), named(exists, "")
	// PostgreSQL defines the forms without namespaces in SQL, which shows in their errors.
	t["xpath(text,xml)"], t["xpath_exists(text,xml)"] = named(list, "xpath"), named(exists, "xpath_exists")
}

type row = func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error

// named makes a kernel of fn; inSQL is the name of a function that is written in SQL.
func named(fn row, inSQL string) function.Impl {
	return function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		err := fn(c, args, i, out)
		if e, ok := err.(*pgerr.Error); ok && inSQL != "" {
			return e.WithWhere("SQL function \"%s\" statement 1", inSQL)
		}
		return err
	})
}

// find runs the path of the first argument on the document of the second, with the namespaces of the third.
func find(c *function.Call, args []*vector.Vector, i int) (xpath.Value, error) {
	spaces := map[string]string{}
	if len(args) > 2 {
		a, err := array.Decode(args[2].Bytes(i), types.Text)
		if err != nil {
			return xpath.Value{}, err
		}
		if len(a.Dims) > 0 && (len(a.Dims) != 2 || a.Dims[1].Length != 2) {
			return xpath.Value{}, pgerr.New(pgerr.DataException, "invalid array for XML namespace mapping").
				WithDetail("The array must be two-dimensional with length of the second axis equal to 2.")
		}
		for k := 0; k < a.N; k += 2 {
			if a.Elems.Null(k) || a.Elems.Null(k+1) {
				return xpath.Value{}, pgerr.New(pgerr.NullValueNotAllowed, "neither namespace name nor URI may be null")
			}
			spaces[a.Elems.String(k)] = a.Elems.String(k + 1)
		}
	}
	path := args[0].String(i)
	if path == "" {
		return xpath.Value{}, pgerr.New(pgerr.DataException, "empty XPath expression")
	}
	text := args[1].String(i)
	d, _ := xml.ReadDeclaration(text)
	document, err := xml.Read(text[d.Length:], c.Env.Format.Warn)
	if err != nil {
		return xpath.Value{}, err
	}
	p, err := xpath.Parse(path)
	if err != nil {
		return xpath.Value{}, pgerr.New(pgerr.InternalError, "invalid XPath expression").WithDetail("%s", err)
	}
	v, err := p.Run(document, spaces, c.Env.Interrupt)
	if fault, ok := err.(xpath.Fault); ok {
		err = pgerr.New(pgerr.InternalError, "could not create XPath object").WithDetail("%s", fault)
	}
	return v, err
}

// markupOf converts the result of a path to xml values.
func markupOf(v xpath.Value, ctx *format.Context) (values *vector.Vector, n int) {
	if v.Kind == xpath.Nodes {
		out := vector.New(types.XML, len(v.Nodes))
		for i, n := range v.Nodes {
			out.SetBytes(i, xml.Append(nil, n))
		}
		return out, len(v.Nodes)
	}
	out := vector.New(types.XML, 1)
	text := string(xml.AppendEscaped(nil, v.Text))
	switch v.Kind {
	case xpath.Number:
		text = string(format.AppendFloat(nil, v.Number, 64, ctx.ExtraFloatDigits))
	case xpath.Truth:
		text = v.String()
	}
	out.SetString(0, text)
	return out, 1
}
