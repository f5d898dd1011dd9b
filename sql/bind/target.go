package bind

import (
	"cmp"
	"strconv"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/internal/maputil"
	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// mostTargets limits a select list. ORDER BY, GROUP BY and DISTINCT ON may add as many again, whereas PostgreSQL counts them
// towards the limit.
const mostTargets = 1664

func errManyTargets() error {
	return pgerr.Newf(pgerr.TooManyColumns, "target lists can have at most %d entries", mostTargets)
}

// targetList binds the select list, expanding stars.
func (b *Binder) targetList(s *scope, nodes []*pg.Node) ([]logical.Target, error) {
	var out []logical.Target
	for _, node := range nodes {
		r := node.GetResTarget()
		list, err := b.expandable(s, r.Val)
		if err != nil {
			return nil, err
		}
		for _, t := range list {
			if r.Name != "" && len(list) == 1 {
				t.Name = r.Name
			}
			out = append(out, t)
		}
		if len(out) > mostTargets {
			return nil, errManyTargets()
		}
	}
	for i := range out {
		if out[i].ID == 0 {
			out[i].ID = b.newColumn(s.q)
		}
	}
	return out, nil
}

// expandable binds one item of a list in which t.* and (row).* expand to several.
func (b *Binder) expandable(s *scope, node *pg.Node) ([]logical.Target, error) {
	if c := node.GetColumnRef(); c != nil && c.Fields[len(c.Fields)-1].GetAStar() != nil {
		return b.star(s, c)
	}
	if i := node.GetAIndirection(); i != nil && i.Indirection[len(i.Indirection)-1].GetAStar() != nil {
		e, err := b.indirection(s, i.Arg, i.Indirection[:len(i.Indirection)-1])
		if err != nil {
			return nil, err
		}
		return b.fieldsOf(e, Location(i.Arg))
	}
	e, err := b.expr(s, node)
	if err != nil {
		return nil, err
	}
	t := logical.Target{Name: b.ColumnName(node), Expr: e}
	b.origin(s, &t)
	return []logical.Target{t}, nil
}

// origin records the table column that a target returns unchanged.
func (ct *columnTable) origin(s *scope, t *logical.Target) {
	c, ok := t.Expr.(*expr.Column)
	if !ok {
		return
	}
	for _, item := range s.items {
		for i := range item.cols {
			if item.cols[i].ID == c.ID && item.rel != nil {
				t.Table, t.Column = item.rel.Relation.OID, item.cols[i].Number
				return
			}
		}
	}
	if o := ct.ofRelation.of(c.ID); o.rel != nil {
		t.Table, t.Column = o.rel.OID, o.number
	} else if o, ok := ct.shown[c.ID]; ok {
		t.Table, t.Column = o.Table, o.Column
	}
}

// show records the table column from which a subquery's output comes.
func (ct *columnTable) show(id expr.ColumnID, t logical.Target) {
	if t.Table == 0 {
		return
	}
	maputil.Put(&ct.shown, id, t)
}

func (b *Binder) star(s *scope, c *pg.ColumnRef) ([]logical.Target, error) {
	var out []logical.Target
	add := func(level *scope, item *source) {
		for i := range item.cols {
			if col := &item.cols[i]; !col.Hidden && !col.Shadow {
				t := logical.Target{Name: col.Name, Expr: b.columnExpr(level, s, item, col)}
				b.origin(s, &t)
				out = append(out, t)
			}
		}
	}
	if len(c.Fields) == 1 {
		found := false
		for _, item := range s.items {
			if item.visible && item.reach && item.name != "\x00excluded" {
				found = true
				add(s, item)
			}
		}
		if !found {
			return nil, b.Errorf(c.Location, pgerr.SyntaxError, "SELECT * with no tables specified is not valid")
		}
		return out, nil
	}
	parts := Names(c.Fields[:len(c.Fields)-1])
	schema := types.OID(0)
	if len(parts) > 1 {
		schema = b.FindSchema(parts[len(parts)-2])
	}
	item, level, err := b.relation(s, schema, parts[len(parts)-1], c.Location)
	if err != nil {
		return nil, err
	}
	if item == nil && b.Variables != nil {
		if v, err := b.Variables.Variable(parts, false); err != nil {
			return nil, err
		} else if v != nil {
			return b.fieldsOf(v, c.Location)
		}
	}
	if item == nil && b.Routine != nil {
		if v, err := b.argument(s, parts, c.Location); err != nil {
			return nil, err
		} else if v != nil {
			return b.fieldsOf(v, c.Location)
		}
	}
	if item == nil {
		missing := b.missingTable(s, parts[len(parts)-1], c.Location)
		if level, err = b.versionScope(s, c, missing); level == nil || err != nil {
			return nil, cmp.Or(err, missing)
		}
		item = level.items[0]
	}
	add(level, item)
	return out, nil
}

// fieldsOf expands (row).*.
func (b *Binder) fieldsOf(e expr.Expr, location int32) ([]logical.Target, error) {
	if r, ok := e.(*expr.Row); ok && (len(r.Names) > 0 || e.Type() == types.Record) {
		var out []logical.Target
		for i, f := range r.Fields {
			name := "f" + strconv.Itoa(i+1)
			if len(r.Names) > i {
				name = r.Names[i]
			}
			out = append(out, logical.Target{Name: name, Expr: f})
		}
		return out, nil
	}
	t := e.Type().BaseType()
	if t.Kind != types.Composite {
		if cols := b.recordColumns(e); t == types.Record && len(cols) > 0 {
			var out []logical.Target
			for i, c := range cols {
				out = append(out, logical.Target{Name: c.Name, Expr: &expr.Field{Typing: expr.Typing{T: c.Type, M: -1, C: b.OwnCollation(c.Collation)}, Arg: e, Index: i, Name: c.Name}})
			}
			return out, nil
		}
		return nil, b.Errorf(location, pgerr.WrongObjectType, "type %s is not composite", b.FormatType(e.Type()))
	}
	var out []logical.Target
	for i, f := range t.Fields {
		out = append(out, logical.Target{Name: f.Name,
			Expr: &expr.Field{Typing: expr.Typing{T: f.Type, M: f.Mod, C: b.OwnCollation(f.Collation())}, Arg: e, Index: i, Name: f.Name}})
	}
	return out, nil
}

// ColumnName returns the name that PostgreSQL gives to an unnamed output column.
func (b *Binder) ColumnName(node *pg.Node) string {
	if name, _ := b.figureName(node); name != "" {
		return name
	}
	return "?column?"
}

// figureName returns a column name and its strength, like PostgreSQL's FigureColnameInternal.
func (b *Binder) figureName(node *pg.Node) (string, int) {
	if node == nil {
		return "", 0
	}
	switch n := node.Node.(type) {
	case *pg.Node_ColumnRef:
		for i := len(n.ColumnRef.Fields) - 1; i >= 0; i-- {
			if s := n.ColumnRef.Fields[i].GetString_(); s != nil {
				return s.Sval, 2
			}
		}
	case *pg.Node_AIndirection:
		for i := len(n.AIndirection.Indirection) - 1; i >= 0; i-- {
			if s := n.AIndirection.Indirection[i].GetString_(); s != nil {
				return s.Sval, 2
			}
		}
		return b.figureName(n.AIndirection.Arg)
	case *pg.Node_FuncCall:
		list := Names(n.FuncCall.Funcname)
		return list[len(list)-1], 2
	case *pg.Node_AExpr:
		if n.AExpr.Kind == pg.A_Expr_Kind_AEXPR_NULLIF {
			return "nullif", 2
		}
	case *pg.Node_TypeCast:
		if name, strength := b.figureName(n.TypeCast.Arg); strength > 1 {
			return name, strength
		}
		if t := n.TypeCast.TypeName; t != nil {
			list := Names(t.Names)
			return list[len(list)-1], 1
		}
	case *pg.Node_CollateClause:
		return b.figureName(n.CollateClause.Arg)
	case *pg.Node_MergeSupportFunc:
		return "merge_action", 2
	case *pg.Node_GroupingFunc:
		return "grouping", 2
	case *pg.Node_SubLink:
		switch n.SubLink.SubLinkType {
		case pg.SubLinkType_EXISTS_SUBLINK:
			return "exists", 2
		case pg.SubLinkType_ARRAY_SUBLINK:
			return "array", 2
		case pg.SubLinkType_EXPR_SUBLINK:
			return b.titles[n.SubLink], 2
		}
	case *pg.Node_CaseExpr:
		if name, strength := b.figureName(n.CaseExpr.Defresult); strength > 1 {
			return name, strength
		}
		return "case", 1
	case *pg.Node_AArrayExpr:
		return "array", 2
	case *pg.Node_RowExpr:
		return "row", 2
	case *pg.Node_CoalesceExpr:
		return "coalesce", 2
	case *pg.Node_MinMaxExpr:
		if n.MinMaxExpr.Op == pg.MinMaxOp_IS_LEAST {
			return "least", 2
		}
		return "greatest", 2
	case *pg.Node_XmlExpr:
		if form := xmlOps[n.XmlExpr.Op]; form.op != expr.IsDocument {
			return strings.ToLower(form.word), 2
		}
	case *pg.Node_JsonFuncExpr:
		return jsonQueryName(n.JsonFuncExpr.Op), 2
	case *pg.Node_JsonObjectConstructor:
		return "json_object", 2
	case *pg.Node_JsonArrayConstructor, *pg.Node_JsonArrayQueryConstructor:
		return "json_array", 2
	case *pg.Node_JsonObjectAgg:
		return "json_objectagg", 2
	case *pg.Node_JsonArrayAgg:
		return "json_arrayagg", 2
	case *pg.Node_JsonParseExpr:
		return "json", 2
	case *pg.Node_JsonScalarExpr:
		return "json_scalar", 2
	case *pg.Node_JsonSerializeExpr:
		return "json_serialize", 2
	case *pg.Node_XmlSerialize:
		return "xmlserialize", 2
	case *pg.Node_SqlvalueFunction:
		switch n.SqlvalueFunction.Op {
		case pg.SQLValueFunctionOp_SVFOP_CURRENT_DATE:
			return "current_date", 2
		case pg.SQLValueFunctionOp_SVFOP_CURRENT_TIME, pg.SQLValueFunctionOp_SVFOP_CURRENT_TIME_N:
			return "current_time", 2
		case pg.SQLValueFunctionOp_SVFOP_CURRENT_TIMESTAMP, pg.SQLValueFunctionOp_SVFOP_CURRENT_TIMESTAMP_N:
			return "current_timestamp", 2
		case pg.SQLValueFunctionOp_SVFOP_LOCALTIME, pg.SQLValueFunctionOp_SVFOP_LOCALTIME_N:
			return "localtime", 2
		case pg.SQLValueFunctionOp_SVFOP_LOCALTIMESTAMP, pg.SQLValueFunctionOp_SVFOP_LOCALTIMESTAMP_N:
			return "localtimestamp", 2
		case pg.SQLValueFunctionOp_SVFOP_CURRENT_ROLE:
			return "current_role", 2
		case pg.SQLValueFunctionOp_SVFOP_CURRENT_USER:
			return "current_user", 2
		case pg.SQLValueFunctionOp_SVFOP_USER:
			return "user", 2
		case pg.SQLValueFunctionOp_SVFOP_SESSION_USER:
			return "session_user", 2
		case pg.SQLValueFunctionOp_SVFOP_CURRENT_CATALOG:
			return "current_catalog", 2
		case pg.SQLValueFunctionOp_SVFOP_CURRENT_SCHEMA:
			return "current_schema", 2
		}
	}
	return "", 0
}

// resolveTargets coerces the outputs that are still of type unknown to text.
func (b *Binder) resolveTargets(q *query, keep bool) error {
	if keep {
		return nil
	}
	for i := range q.out.Targets {
		e, err := b.ResolveUnknown(q.out.Targets[i].Expr)
		if err != nil {
			return err
		}
		q.out.Targets[i].Expr = e
	}
	return nil
}
