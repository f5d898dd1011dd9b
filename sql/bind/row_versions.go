package bind

import (
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// versionsRef reads the rows of f as if they were in the table b.VersionsOf: through a security barrier with its policies and masks.
// Columns beyond the table's pass unchanged.
func (b *Binder) versionsRef(s *scope, f *function.Func, n *pg.RangeVar) (logical.FromItem, error) {
	rel, inner := b.Catalog.Relation(b.VersionsOf), b.newQuery(nil)
	item, err := b.transitionRef(&scope{q: inner}, f, n)
	if err != nil {
		return nil, err
	}
	rows := item.(*logical.FunctionRef)
	raw, ok := columnsAsOf(rel, rows.Cols)
	if !ok {
		return nil, pgerr.New(pgerr.TRSerializationFailure, "the table was changed concurrently")
	}
	need := b.need(rel, desc.Select)
	if inner.out.Where, err = b.visibility(inner, rel, raw); err != nil {
		return nil, err
	}
	values, err := b.maskedValues(inner, rel, raw, b.masksOf(rel))
	if err != nil {
		return nil, err
	}
	inner.out.From, inner.out.Volatile = []logical.FromItem{rows}, inner.volatile
	ref := &logical.SubqueryRef{Query: inner.out, Alias: rows.Alias, Aliased: true, Barrier: true}
	for i, c := range rows.Cols {
		if i < len(raw) {
			c = raw[i]
		} else {
			values = append(values, logical.ColumnExpr(c))
		}
		c.ID = b.newColumn(s.q)
		ref.Cols = append(ref.Cols, c)
		inner.out.Targets = append(inner.out.Targets, logical.Target{ID: c.ID, Name: c.Name, Expr: values[i]})
	}
	b.mentioned(rel, ref.Cols[:len(raw)], need)
	s.items = append(s.items, &source{name: ref.Alias, cols: ref.Cols, item: ref, visible: true, named: true, reach: true})
	return ref, nil
}

// columnsAsOf returns the first of cols with the numbers and collations of a table's columns, if their names and types agree.
func columnsAsOf(rel *desc.Relation, cols []logical.Col) (raw []logical.Col, ok bool) {
	if rel == nil {
		return nil, false
	}
	for i, c := range rel.Columns {
		if c.Dropped {
			continue
		}
		if len(cols) == 0 || cols[0].Name != c.Name || cols[0].Type.OID != c.Type {
			return nil, false
		}
		col := cols[0]
		col.Number, col.Collation = int16(i+1), c.Collation
		raw, cols = append(raw, col), cols[1:]
	}
	return raw, true
}

// visibility returns the condition under which the user sees a row, or nil if no policies apply.
func (b *Binder) visibility(q *query, rel *desc.Relation, cols []logical.Col) (expr.Expr, error) {
	if secured, err := b.secured(rel, false); !secured {
		return nil, err
	}
	guards, err := b.guards(q, rel, cols, logical.TargetRow, 'r', true)
	if err != nil {
		return nil, err
	}
	condition := guards[0].Expr
	for _, g := range guards[1:] {
		condition = &expr.And{Typing: expr.Bool(), Args: []expr.Expr{g.Expr, condition}}
	}
	return condition, nil
}
