package bind

import (
	"slices"
	"strings"

	"datapunk/catalog/token"
	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/xml"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// xmlOps describes each SQL/XML construct: its name in errors, and its argument types. The last type applies to all further
// arguments, and an empty list accepts any type.
var xmlOps = map[pg.XmlExprOp]struct {
	op   expr.XMLOp
	word string
	args []*types.Type
}{
	pg.XmlExprOp_IS_XMLCONCAT:  {expr.XMLConcat, "XMLCONCAT", []*types.Type{types.XML}},
	pg.XmlExprOp_IS_XMLELEMENT: {expr.XMLElement, "XMLELEMENT", nil},
	pg.XmlExprOp_IS_XMLFOREST:  {expr.XMLForest, "XMLFOREST", nil},
	pg.XmlExprOp_IS_XMLPARSE:   {expr.XMLParse, "XMLPARSE", []*types.Type{types.Text}},
	pg.XmlExprOp_IS_XMLPI:      {expr.XMLPI, "XMLPI", []*types.Type{types.Text}},
	pg.XmlExprOp_IS_XMLROOT:    {expr.XMLRoot, "XMLROOT", []*types.Type{types.XML, types.Text}},
	pg.XmlExprOp_IS_DOCUMENT:   {expr.IsDocument, "IS DOCUMENT", []*types.Type{types.XML}},
}

// xmlExpr binds a SQL/XML construct, such as XMLELEMENT.
func (b *Binder) xmlExpr(s *scope, n *pg.XmlExpr) (expr.Expr, error) {
	form, ok := xmlOps[n.Op]
	if !ok {
		return nil, pgerr.Internal("unknown form of XML")
	}
	x := &expr.XML{Typing: expr.Of(types.XML), Op: form.op, Name: b.xmlName(n.Name, false), Document: n.Xmloption == pg.XmlOptionType_XMLOPTION_DOCUMENT}
	if form.op == expr.IsDocument {
		x.Typing = expr.Bool()
	}
	for _, a := range n.NamedArgs {
		if err := b.xmlNamed(s, x, a.GetResTarget()); err != nil {
			return nil, err
		}
	}
	args := n.Args
	switch form.op { // the last argument is a keyword, not a value
	case expr.XMLParse:
		x.Preserve, args = args[1].GetAConst().GetBoolval().GetBoolval(), args[:1]
	case expr.XMLRoot:
		x.Standalone, args = expr.Standalone(args[2].GetAConst().GetIval().GetIval()), args[:2]
	}
	for i, a := range args {
		e, err := b.expr(s, a)
		if err == nil && len(form.args) > 0 {
			e, err = b.specific(e, form.args[min(i, len(form.args)-1)], form.word, Location(a))
		}
		if err != nil {
			return nil, err
		}
		x.Args = append(x.Args, e)
	}
	return x, nil
}

// xmlName maps a SQL identifier to an XML name. A stored query already has XML names.
func (b *Binder) xmlName(name string, full bool) string {
	if b.stored {
		return name
	}
	return xml.Name(name, full, false)
}

// xmlNamed binds an attribute, or an element of XMLFOREST. Without a name it has that of its column.
func (b *Binder) xmlNamed(s *scope, x *expr.XML, n *pg.ResTarget) error {
	e, err := b.expr(s, n.Val)
	if err != nil {
		return err
	}
	name := ""
	switch {
	case n.Name != "":
		name = b.xmlName(n.Name, false)
	case n.Val.GetColumnRef() != nil:
		name = b.xmlName(b.ColumnName(n.Val), true)
	case x.Op == expr.XMLElement:
		return b.Errorf(Location(n.Val), pgerr.SyntaxError, "unnamed XML attribute value must be a column reference")
	default:
		return b.Errorf(Location(n.Val), pgerr.SyntaxError, "unnamed XML element value must be a column reference")
	}
	if x.Op == expr.XMLElement && slices.Contains(x.Names, name) {
		return b.Errorf(Location(n.Val), pgerr.SyntaxError, "XML attribute name \"%s\" appears more than once", name)
	}
	x.Names, x.Args = append(x.Names, name), append(x.Args, e)
	return nil
}

// xmlSerialize binds XMLSERIALIZE as a conversion to text, followed by a cast to the named type.
func (b *Binder) xmlSerialize(s *scope, n *pg.XmlSerialize) (expr.Expr, error) {
	e, err := b.expr(s, n.Expr)
	if err != nil {
		return nil, err
	}
	if e, err = b.specific(e, types.XML, "XMLSERIALIZE", Location(n.Expr)); err != nil {
		return nil, err
	}
	t, mod, err := b.TypeName(n.TypeName)
	if err != nil {
		return nil, err
	}
	x := &expr.XML{Typing: expr.Of(types.Text), Op: expr.XMLSerialize, Args: []expr.Expr{e}, Document: n.Xmloption == pg.XmlOptionType_XMLOPTION_DOCUMENT, As: t, AsMod: mod}
	x.Indent = n.Indent
	if b.stored { // the cast is written
		return x, nil
	}
	if !b.CanCoerce(types.Text, t, types.Implicit) {
		return nil, b.Errorf(n.Location, pgerr.CannotCoerce, "cannot cast XMLSERIALIZE result to %s", b.FormatType(t))
	}
	return b.Coerce(x, t, mod, types.Implicit, -1)
}

// xmlTable binds XMLTABLE. It is implicitly lateral.
func (b *Binder) xmlTable(s *scope, n *pg.RangeTableFunc) (logical.FromItem, error) {
	const word = "XMLTABLE"
	x := &expr.XMLTable{Typing: expr.Of(types.Record)}
	around := b.lateralScope(s, true)
	value := func(node *pg.Node, t *types.Type, mod int32) (expr.Expr, error) {
		if node == nil {
			return nil, nil
		}
		saved := s.q.clause
		s.q.clause = inFunctionFrom
		e, err := b.expr(around, node)
		s.q.clause = saved
		if err != nil {
			return nil, err
		}
		if e, err = b.specific(e, t, word, Location(node)); err != nil || mod < 0 {
			return e, err
		}
		return b.applyMod(e, t, mod, types.Implicit)
	}
	var err error
	if x.Path, err = value(n.Rowexpr, types.Text, -1); err != nil {
		return nil, err
	}
	if x.Document, err = value(n.Docexpr, types.XML, -1); err != nil {
		return nil, err
	}
	var cols []logical.Col
	for _, node := range n.Columns {
		c, err := b.xmlColumn(node.GetRangeTableFuncCol(), x.Columns, value)
		if err != nil {
			return nil, err
		}
		x.Columns = append(x.Columns, c)
		cols = append(cols, logical.Col{ID: b.newColumn(s.q), Number: int16(len(cols) + 1), Name: c.Name, Type: c.Type, Mod: c.Mod, Collation: c.Type.Collation})
	}
	for _, node := range n.Namespaces {
		r := node.GetResTarget()
		uri, err := value(r.Val, types.Text, -1)
		if err != nil {
			return nil, err
		}
		if slices.Contains(x.Prefixes, r.Name) {
			if r.Name == "" {
				return nil, b.Errorf(r.Location, pgerr.SyntaxError, "only one default namespace is allowed")
			}
			return nil, b.Errorf(r.Location, pgerr.SyntaxError, "namespace name \"%s\" is not unique", r.Name)
		}
		x.Prefixes, x.Spaces = append(x.Prefixes, r.Name), append(x.Spaces, uri)
	}
	return b.tableFunctionRef(s, x, cols, n.Alias, n.Lateral)
}

// tableFunctionRef adds XMLTABLE or JSON_TABLE to a scope.
func (b *Binder) tableFunctionRef(s *scope, x expr.Expr, cols []logical.Col, alias *pg.Alias, lateral bool) (logical.FromItem, error) {
	called, _ := expr.TableFunction(x)
	ref, word := &logical.FunctionRef{Lateral: lateral, Alias: called}, strings.ToUpper(called)
	ref.Calls = []logical.FunctionCall{{Expr: x, Columns: len(cols)}}
	if alias != nil {
		called = alias.Aliasname
		if !b.stored || !token.IsUnnamed(called) { // otherwise it had no alias
			ref.Alias, ref.Aliased = called, true
		}
		aliases := Names(alias.Colnames)
		if named := b.functionAliases(aliases); named != nil {
			named.give(0, &ref.Calls[0], cols)
			aliases = nil
		}
		if len(aliases) > len(cols) {
			return nil, pgerr.Newf(pgerr.InvalidColumnReference, "%s function has %d columns available but %d columns specified", word, len(cols), len(aliases))
		}
		for i, name := range aliases {
			cols[i].Name = name
		}
	}
	ref.Lateral = ref.Lateral || b.looksBeside(s, x)
	ref.Cols = cols
	s.items = append(s.items, &source{name: called, cols: cols, item: ref, visible: true, named: true, reach: true})
	return ref, nil
}

// xmlColumn binds one column of XMLTABLE. before has the preceding ones.
func (b *Binder) xmlColumn(n *pg.RangeTableFuncCol, before []expr.XMLColumn, value func(*pg.Node, *types.Type, int32) (expr.Expr, error)) (c expr.XMLColumn, err error) {
	c = expr.XMLColumn{Name: n.Colname, NotNull: n.IsNotNull, Ordinality: n.ForOrdinality, Type: types.Int4, Mod: -1}
	if c.Ordinality {
		if slices.ContainsFunc(before, func(o expr.XMLColumn) bool { return o.Ordinality }) {
			return c, b.Errorf(n.Location, pgerr.SyntaxError, "only one FOR ORDINALITY column is allowed")
		}
	} else {
		if n.TypeName.Setof {
			return c, b.Errorf(n.Location, pgerr.InvalidTableDefinition, "column \"%s\" cannot be declared SETOF", n.Colname)
		}
		if c.Type, c.Mod, err = b.TypeName(n.TypeName); err != nil {
			return c, err
		}
	}
	if c.Path, err = value(n.Colexpr, types.Text, -1); err != nil {
		return c, err
	}
	if c.Default, err = value(n.Coldefexpr, c.Type, c.Mod); err != nil {
		return c, err
	}
	if slices.ContainsFunc(before, func(o expr.XMLColumn) bool { return o.Name == c.Name }) {
		return c, b.Errorf(n.Location, pgerr.SyntaxError, "column name \"%s\" is not unique", n.Colname)
	}
	return c, nil
}
