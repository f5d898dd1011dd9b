package deparse

import (
	"slices"

	"datapunk/internal/sliceutil"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// fileRows prints a call that reads files.
func (p *printer) fileRows(n *expr.FileRows) {
	p.write(p.ident(n.Function), "(")
	for i, a := range n.Args {
		if i > 0 {
			p.write(", ")
		}
		if k := i - (len(n.Args) - len(n.Options)); k >= 0 {
			p.write(p.ident(n.Options[k]), " => ")
		}
		p.expr(a, true)
	}
	p.write(")")
}

// fileRef prints a file function in FROM with an explicit column list, so that a view's columns stay the same. Any other names
// that the query uses for them follow.
func (p *printer) fileRef(n *logical.FunctionRef, x *expr.FileRows, alias string) {
	if n.Lateral {
		p.write("LATERAL ")
	}
	names := sliceutil.Map(n.Cols, func(c logical.Col) string { return c.Name })
	if s := p.shapes[n]; s != nil {
		names = s.names
	}
	if !p.stored() && slices.EqualFunc(names, x.Columns, func(name string, f types.Field) bool { return name == f.Name }) {
		p.fileRows(x)
		p.write(" ", alias)
		p.fields(x.Columns)
		return
	}
	p.write("ROWS FROM(")
	p.fileRows(x)
	p.write(" AS ")
	p.fields(x.Columns)
	p.write(") ", alias)
	if p.stored() {
		p.numberedNames(n)
	} else {
		p.nameList(names)
	}
}

// fields prints a column definition list.
func (p *printer) fields(list []types.Field) {
	cols := make([]logical.Col, len(list))
	for i, f := range list {
		cols[i] = logical.Col{Name: f.Name, Type: f.Type, Mod: f.Mod, Collation: f.Collation()}
	}
	p.definitions(cols)
}
