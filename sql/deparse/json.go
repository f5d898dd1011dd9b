package deparse

import (
	"strings"

	"datapunk/internal/compat"
	"datapunk/sql/expr"
	"datapunk/types"
	"datapunk/types/jsonpath"
)

// json prints a SQL/JSON function or predicate.
func (p *printer) json(n *expr.JSON) {
	if n.Op == expr.IsJSON {
		p.open()
		p.within(n.Args[0], n, false)
		p.write(" IS JSON")
		p.writeIf(n.ItemType != "", " ", n.ItemType)
		p.writeIf(n.UniqueKeys, " WITH UNIQUE KEYS")
		p.close()
		return
	}
	p.write(n.Op.String(), "(")
	for i := range len(n.Args) - len(n.Names) {
		if n.Op == expr.JSONObject && i%2 == 1 {
			p.write(" : ")
		} else {
			p.writeIf(i > 0, ", ")
		}
		if c, ok := n.Args[i].(*expr.Const); ok && n.Op <= expr.JSONValue && i == 1 && !c.Value.Null(0) {
			p.jsonPath(c.Value.String(0))
		} else if n.Op == expr.JSONObject && i%2 == 0 {
			p.jsonKey(n.Args[i])
		} else {
			p.jsonArg(n, i)
		}
	}
	p.writeIf(len(n.Names) > 0, " PASSING ")
	for i, name := range n.Names {
		p.writeIf(i > 0, ", ")
		p.jsonArg(n, 2+i)
		p.write(" AS ", p.ident(name))
	}
	p.writeIf(n.Op == expr.JSONObject && n.AbsentOnNull, " ABSENT ON NULL")
	p.writeIf(n.Op == expr.JSONArray && !n.AbsentOnNull, " NULL ON NULL")
	p.writeIf(n.UniqueKeys, " WITH UNIQUE KEYS")
	p.writeIf(n.Op != expr.JSONExists && n.Op != expr.JSONParse && n.Op != expr.JSONScalar, " RETURNING ", p.typeName(n.T, n.M))
	if n.Op <= expr.JSONValue {
		p.jsonClauses(n)
	}
	p.write(")")
}

func (p *printer) writeIf(cond bool, parts ...string) {
	if cond {
		p.write(parts...)
	}
}

func (p *printer) jsonArg(n *expr.JSON, i int) {
	p.expr(n.Args[i], true)
	p.writeIf(n.Formatted[i], " FORMAT JSON")
}

// jsonKey prints a key, where PostgreSQL leaves a string literal untyped.
func (p *printer) jsonKey(e expr.Expr) {
	if c, ok := e.(*expr.Const); ok && c.T == types.Text && p.has(compat.NewSyntaxPrinted) {
		p.constant(c, false)
	} else {
		p.expr(e, true)
	}
}

// jsonPath prints a path as a string literal without a cast.
func (p *printer) jsonPath(path string) {
	if !p.stored() {
		path = string(jsonpath.AppendText(nil, path))
	}
	p.write("'", strings.ReplaceAll(path, "'", "''"), "'")
}

// jsonClauses prints the wrapper, quotes and behaviors of a query function.
func (p *printer) jsonClauses(n *expr.JSON) {
	if n.Op == expr.JSONQuery {
		p.write([...]string{" WITHOUT", " WITH CONDITIONAL", " WITH UNCONDITIONAL"}[n.Wrapper], " WRAPPER")
		p.writeIf(n.OmitQuotes, " OMIT QUOTES")
		p.writeIf(!n.OmitQuotes, " KEEP QUOTES")
	}
	for i, behavior := range []expr.JSONBehavior{n.OnEmpty, n.OnError} {
		if behavior == expr.JSONNull || behavior == expr.JSONFalse {
			continue
		}
		if p.write(" ", string(behavior)); n.Defaults[i] != nil {
			p.write(" ")
			p.expr(n.Defaults[i], false)
		}
		p.write([...]string{" ON EMPTY", " ON ERROR"}[i])
	}
}

// jsonTable prints JSON_TABLE.
func (p *printer) jsonTable(n *expr.JSONTable) {
	p.write("JSON_TABLE(")
	p.keyword("", step/2, 0, 0)
	p.jsonArg(n.Input, 0)
	p.write(", ")
	p.jsonPath(n.Root.Path)
	p.write(" AS ", p.ident(n.Root.Name))
	for i, name := range n.Input.Names {
		if p.writeIf(i > 0, ", "); i == 0 {
			p.write(" ")
			p.keyword("PASSING ", 0, 0, 0)
		}
		p.keyword("", 0, 0, step/2)
		p.jsonArg(n.Input, 2+i)
		p.write(" AS ", p.ident(name))
	}
	p.jsonColumns(n, n.Root)
	p.writeIf(n.Input.OnError == expr.JSONError, " ERROR ON ERROR")
	p.keyword(")", -step/2, 0, 0)
}

func (p *printer) jsonColumns(n *expr.JSONTable, path expr.JSONRowPath) {
	p.write(" ")
	p.keyword("COLUMNS (", 0, step/2, 0)
	for i, c := range n.Columns[path.First:path.End] {
		p.writeIf(i > 0, ", ")
		if p.keyword(p.ident(c.Column), 0, 0, 0); c.Args == nil {
			p.write(" FOR ORDINALITY")
			continue
		}
		p.write(" ", p.typeName(c.T, c.M))
		p.writeIf(c.Op == expr.JSONExists, " EXISTS")
		p.writeIf(c.Op == expr.JSONQuery && c.T.Category == 'S', " FORMAT JSON")
		p.write(" PATH ")
		if literal, ok := c.Args[1].(*expr.Const); ok {
			p.jsonPath(literal.Value.String(0))
		} else {
			p.expr(c.Args[1], false)
		}
		p.jsonClauses(c)
	}
	for i, nested := range path.Nested {
		p.writeIf(i > 0 || path.End > path.First, ", ")
		p.keyword("NESTED PATH ", 0, 0, 0)
		p.jsonPath(nested.Path)
		p.write(" AS ", p.ident(nested.Name))
		p.jsonColumns(n, nested)
	}
	p.keyword(")", -step/2, 0, 0)
}
