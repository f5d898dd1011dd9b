package deparse

import (
	"datapunk/internal/compat"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types/xml"
)

// xmlWords are how the forms of SQL/XML begin.
var xmlWords = [...]string{expr.XMLConcat: "XMLCONCAT(", expr.XMLElement: "XMLELEMENT(", expr.XMLForest: "XMLFOREST(", expr.XMLParse: "XMLPARSE(",
	expr.XMLPI: "XMLPI(", expr.XMLRoot: "XMLROOT(", expr.XMLSerialize: "XMLSERIALIZE("}

// xml prints one of them.
func (p *printer) xml(n *expr.XML) {
	if n.Op == expr.IsDocument {
		p.open()
		p.within(n.Args[0], n, false)
		p.write(" IS DOCUMENT")
		p.close()
		return
	}
	p.write(xmlWords[n.Op])
	if n.Op == expr.XMLParse || n.Op == expr.XMLSerialize {
		p.write(map[bool]string{true: "DOCUMENT ", false: "CONTENT "}[n.Document])
	}
	comma := ""
	if n.Name != "" {
		p.write("NAME ", p.xmlName(n.Name))
		comma = ", "
	}
	if n.Op == expr.XMLElement && len(n.Names) > 0 {
		p.write(comma, "XMLATTRIBUTES(")
		comma = ""
	}
	for i, name := range n.Names {
		p.write(comma)
		p.expr(n.Args[i], true)
		p.write(" AS ", p.xmlName(name))
		comma = ", "
	}
	if n.Op == expr.XMLElement && len(n.Names) > 0 {
		p.write(")")
	}
	for _, a := range n.Args[len(n.Names):] {
		if p.write(comma); n.Op == expr.XMLRoot && comma != "" {
			p.version(a)
			continue
		}
		p.expr(a, true)
		comma = ", "
	}
	switch n.Op {
	case expr.XMLParse:
		p.write(map[bool]string{true: " PRESERVE", false: " STRIP"}[n.Preserve], " WHITESPACE")
	case expr.XMLRoot:
		p.write([...]string{expr.StandaloneYes: ", STANDALONE YES", expr.StandaloneNo: ", STANDALONE NO", expr.StandaloneNoValue: ", STANDALONE NO VALUE",
			expr.StandaloneOmitted: ""}[n.Standalone])
	case expr.XMLSerialize:
		p.write(" AS ", p.typeName(n.As, n.AsMod))
		if n.Indent {
			p.write(" INDENT")
		} else if p.has(compat.NewSyntaxPrinted) {
			p.write(" NO INDENT")
		}
	}
	p.write(")")
}

// version prints that of XMLROOT.
func (p *printer) version(e expr.Expr) {
	p.write("VERSION ")
	if expr.IsNullConst(e) {
		p.write("NO VALUE")
	} else {
		p.expr(e, false)
	}
}

// xmlName prints an XML name: as the SQL name from which it came, but in stored form.
func (p *printer) xmlName(name string) string {
	if !p.stored() {
		name = xml.SQLName(name)
	}
	return p.ident(name)
}

// xmlTable prints XMLTABLE.
func (p *printer) xmlTable(n *expr.XMLTable) {
	p.write("XMLTABLE(")
	for i, prefix := range n.Prefixes {
		if i == 0 {
			p.write("XMLNAMESPACES (")
		} else {
			p.write(", ")
		}
		if prefix == "" {
			p.write("DEFAULT ")
		}
		if p.expr(n.Spaces[i], true); prefix != "" {
			p.write(" AS ", p.ident(prefix))
		}
	}
	if len(n.Prefixes) > 0 {
		p.write("), ")
	}
	p.write("(")
	p.expr(n.Path, true)
	p.write(") PASSING (")
	p.expr(n.Document, true)
	p.write(")")
	for i, c := range n.Columns {
		if i == 0 {
			p.write(" COLUMNS ")
		} else {
			p.write(", ")
		}
		if p.write(p.ident(c.Name), " "); c.Ordinality {
			p.write("FOR ORDINALITY")
			continue
		}
		p.write(p.typeName(c.Type, c.Mod))
		if c.Default != nil {
			p.write(" DEFAULT (")
			p.expr(c.Default, true)
			p.write(")")
		}
		if c.Path != nil {
			p.write(" PATH (")
			p.expr(c.Path, true)
			p.write(")")
		}
		if c.NotNull {
			p.write(" NOT NULL")
		}
	}
	p.write(")")
}

// tableFunctionRef prints XMLTABLE or JSON_TABLE in FROM. It has an alias only if it was given one, and names for its columns only if they have
// others than those within.
func (p *printer) tableFunctionRef(n *logical.FunctionRef, columns []string, alias string) {
	if n.Lateral {
		p.write("LATERAL ")
	}
	p.expr(n.Calls[0].Expr, true)
	switch {
	case p.stored():
		p.write(" ", alias)
		p.numberedNames(n)
	case n.Aliased || alias != p.ident(n.Alias):
		if p.write(" ", alias); otherNames(n, columns) {
			p.itemNames(n, n.Cols)
		}
	}
}

// otherNames reports whether columns of XMLTABLE got other names behind it.
func otherNames(n *logical.FunctionRef, columns []string) bool {
	for i, c := range n.Cols {
		if c.Name != columns[i] {
			return true
		}
	}
	return false
}
