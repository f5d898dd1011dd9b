package bind

import (
	"strconv"

	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/jsonb"
	"datapunk/types/jsonpath"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// jsonTableBinder binds the paths and columns of one JSON_TABLE.
type jsonTableBinder struct {
	b       *Binder
	scope   *scope
	table   *expr.JSONTable
	names   map[string]bool // of columns and paths
	unnamed int             // the number of generated path names
}

// jsonTable binds JSON_TABLE, which is always lateral.
func (b *Binder) jsonTable(s *scope, n *pg.JsonTable) (_ logical.FromItem, err error) {
	onError := expr.JSONEmptyArray
	if n.OnError != nil {
		if onError = behaviorOf(n.OnError); onError != expr.JSONError && onError != expr.JSONEmptyArray {
			return nil, b.Errorf(n.OnError.Location, pgerr.SyntaxError, "invalid ON ERROR behavior").
				WithDetail("Only EMPTY [ ARRAY ] or ERROR is allowed in the top-level ON ERROR clause.")
		}
	}
	x := &expr.JSONTable{Typing: expr.Of(types.Record)}
	t := &jsonTableBinder{b: b, scope: b.lateralScope(s, true), table: x, names: map[string]bool{n.Pathspec.Name: true}}
	if err := t.collectNames(n.Columns); err != nil {
		return nil, err
	}
	saved := s.q.clause
	s.q.clause = inFunctionFrom
	defer func() { s.q.clause = saved }()
	input := &pg.JsonFuncExpr{Op: pg.JsonExprOp_JSON_QUERY_OP, ContextItem: n.ContextItem, Pathspec: n.Pathspec.String_, Passing: n.Passing}
	if x.Input, err = b.jsonQuery(t.scope, input); err != nil {
		return nil, err
	}
	if x.Input.OnError = onError; hasSet(x.Input) {
		return nil, b.Errorf(n.Location, pgerr.FeatureNotSupported, "set-returning functions must appear at top level of FROM")
	}
	if x.Root, err = t.rowPath(n.Pathspec, n.Columns); err != nil {
		return nil, err
	}
	cols := make([]logical.Col, len(x.Columns))
	for i, c := range x.Columns {
		cols[i] = logical.Col{ID: b.newColumn(s.q), Number: int16(i + 1), Name: c.Column, Type: c.T, Mod: c.M, Collation: c.C}
	}
	return b.tableFunctionRef(s, x, cols, n.Alias, n.Lateral)
}

func (t *jsonTableBinder) collectNames(columns []*pg.Node) error {
	for _, node := range columns {
		c := node.GetJsonTableColumn()
		name, at := c.Name, c.Location
		if c.Coltype == pg.JsonTableColumnType_JTC_NESTED {
			name, at = c.Pathspec.Name, c.Pathspec.NameLocation
		}
		if name != "" && t.names[name] {
			return t.b.Errorf(at, pgerr.DuplicateAlias, "duplicate JSON_TABLE column or path name: %s", name)
		}
		t.names[name] = true
		if err := t.collectNames(c.Columns); err != nil {
			return err
		}
	}
	return nil
}

// rowPath binds a path's own columns, and then its nested paths.
func (t *jsonTableBinder) rowPath(spec *pg.JsonTablePathSpec, columns []*pg.Node) (expr.JSONRowPath, error) {
	p := expr.JSONRowPath{Path: spec.String_.GetAConst().GetSval().GetSval(), Name: spec.Name, First: len(t.table.Columns)}
	if _, err := jsonpath.Parse(p.Path); err != nil {
		return p, err
	}
	for ; p.Name == ""; t.unnamed++ {
		if name := "json_table_path_" + strconv.Itoa(t.unnamed); !t.names[name] {
			p.Name = name
		}
	}
	var nested []*pg.JsonTableColumn
	numbered := false
	for _, node := range columns {
		switch c := node.GetJsonTableColumn(); c.Coltype {
		case pg.JsonTableColumnType_JTC_NESTED:
			nested = append(nested, c)
		case pg.JsonTableColumnType_JTC_FOR_ORDINALITY:
			if numbered {
				return p, t.b.Errorf(c.Location, pgerr.SyntaxError, "only one FOR ORDINALITY column is allowed")
			}
			numbered = true
			t.table.Columns = append(t.table.Columns, &expr.JSON{Typing: expr.Of(types.Int4), JSONOptions: expr.JSONOptions{Column: c.Name}})
		default:
			column, err := t.column(c)
			if err != nil {
				return p, err
			}
			t.table.Columns = append(t.table.Columns, column)
		}
	}
	p.End = len(t.table.Columns)
	for _, c := range nested {
		child, err := t.rowPath(c.Pathspec, c.Columns)
		if err != nil {
			return p, err
		}
		p.Nested = append(p.Nested, child)
	}
	return p, nil
}

// column binds a column as the query function that computes it.
func (t *jsonTableBinder) column(c *pg.JsonTableColumn) (*expr.JSON, error) {
	typ, _, err := t.b.TypeName(c.TypeName)
	if err != nil {
		return nil, err
	}
	f := &pg.JsonFuncExpr{Op: pg.JsonExprOp_JSON_VALUE_OP, ColumnName: c.Name, OnEmpty: c.OnEmpty, OnError: c.OnError, Wrapper: c.Wrapper,
		Quotes: c.Quotes, Location: c.Location, Output: &pg.JsonOutput{TypeName: c.TypeName, Returning: &pg.JsonReturning{Format: c.Format}}}
	switch typ = typ.BaseType(); {
	case c.Coltype == pg.JsonTableColumnType_JTC_EXISTS:
		f.Op = pg.JsonExprOp_JSON_EXISTS_OP
	case hasFormat(c.Format), isJSONType(typ), typ.IsArray(), typ.Kind == types.Composite,
		c.Wrapper > pg.JsonWrapper_JSW_UNSPEC, c.Quotes > pg.JsonQuotes_JS_QUOTES_UNSPEC:
		f.Op = pg.JsonExprOp_JSON_QUERY_OP
	}
	path := c.Pathspec.GetString_()
	if path == nil {
		path = pg.MakeAConstStrNode(string(jsonb.AppendQuoted([]byte("$."), c.Name)), -1)
	}
	args, err := t.b.jsonArgs(t.scope, unformatted(path))
	if err != nil {
		return nil, err
	}
	return t.b.jsonQueryCall(t.scope, f, []jsonArg{{Expr: expr.NullConst(types.JSONB)}, args[0]})
}
