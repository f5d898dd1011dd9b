package bind

import (
	"cmp"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// CopyFrom binds COPY FROM as an INSERT of rows that the caller provides, with the columns that the statement names. If only
// row security prevents it, it returns the query along with the error, so that privileges can be checked first.
func (b *Binder) CopyFrom(n *pg.CopyStmt) (*logical.Query, []logical.Col, error) {
	rel, err := b.Named(n.Relation)
	if err != nil {
		return nil, nil, err
	}
	if rel.View != nil && !b.insteadOf(rel, "copy to") && !rel.Windowed() {
		e := pgerr.Newf(pgerr.WrongObjectType, "cannot copy to %s \"%s\"", strings.TrimSuffix(RelKindPlurals[rel.Kind], "s"), rel.Name)
		if rel.Kind == desc.ViewKind {
			e.WithHint("To enable copying to a view, provide an INSTEAD OF INSERT trigger.")
		}
		return nil, nil, e
	}
	if b.Masking != nil && len(b.Masking.MaskPolicy(b.Catalog).For(b.User, rel)) > 0 {
		return nil, nil, maskedWrite(rel)
	}
	q := b.newQuery(nil)
	q.out.Command = logical.Insert
	s := &scope{q: q}
	t, err := b.target(s, n.Relation, "copy to", desc.Insert)
	if err != nil {
		return nil, nil, err
	}
	numbers, err := b.copyColumns(t.Relation, n)
	if err != nil {
		return nil, nil, err
	}
	change := &logical.Change{Table: t, Named: numbers}
	q.out.Change = change
	assigned := map[int16]expr.Expr{}
	var cols []logical.Col
	for _, number := range numbers {
		c := &t.Relation.Columns[number-1]
		col := logical.Col{ID: b.newColumn(q), Name: c.Name, Type: b.Catalog.Type(c.Type), Mod: c.Mod, Collation: c.Collation, Number: number}
		cols = append(cols, col)
		needWritten(q, number, desc.Insert)
		assigned[number] = &expr.Column{Typing: expr.Typing{T: col.Type, M: col.Mod, C: col.Collation}, ID: col.ID, Name: col.Name}
	}
	if slices.ContainsFunc(n.Options, func(o *pg.Node) bool { return o.GetDefElem().Defname == "default" }) {
		flags, err := b.copyDefaults(q, t.Relation, cols, assigned)
		if err != nil {
			return nil, nil, err
		}
		cols = append(cols, flags...)
	}
	if change.Full, err = b.fullRow(t.Relation, assigned); err != nil {
		return nil, nil, err
	}
	if err := b.newRow(q, change); err != nil {
		return nil, nil, err
	}
	if n.WhereClause != nil {
		if err := b.copyWhere(s, n.WhereClause, change); err != nil {
			return nil, nil, err
		}
	}
	q.out.Uses, q.out.Needs = b.useList, b.needed()
	holds, err := b.secured(t.Relation, true)
	if holds {
		err = pgerr.New(pgerr.FeatureNotSupported, "COPY FROM not supported with row-level security").WithHint("Use INSERT statements instead.")
	}
	return q.out, cols, err
}

// copyDefaults implements the DEFAULT option. For each of cols that has a default, it returns a hidden Boolean column
// with the same number, which the reader sets where it finds the marker, and makes the assigned value depend on it.
func (b *Binder) copyDefaults(q *query, rel *desc.Relation, cols []logical.Col, assigned map[int16]expr.Expr) ([]logical.Col, error) {
	var flags []logical.Col
	for _, col := range cols {
		c := cmp.Or(b.sharedIdentity(rel, col.Number), &rel.Columns[col.Number-1])
		if c.Default == "" && c.Identity == 0 && col.Type.Kind != types.Domain && col.Type.Like == nil {
			continue
		}
		value, err := b.defaultOf(rel, col.Number)
		if err != nil {
			return nil, err
		}
		flag := logical.Col{ID: b.newColumn(q), Name: col.Name, Type: types.BoolType, Mod: -1, Number: col.Number, Hidden: true}
		flags = append(flags, flag)
		assigned[col.Number] = &expr.Case{Typing: expr.Typing{T: col.Type, M: col.Mod, C: col.Collation},
			Whens: []expr.When{{Cond: &expr.Column{Typing: expr.Bool(), ID: flag.ID}, Result: value}}, Else: assigned[col.Number]}
	}
	return flags, nil
}

// copyWhere binds the WHERE clause of COPY FROM over the rows as they would be inserted, and rewrites it as a condition on the
// input columns.
func (b *Binder) copyWhere(s *scope, node *pg.Node, change *logical.Change) error {
	row := b.columnScope(change.Table.Relation.Schema, change.Table.Relation.Name, change.Table.Relation.Columns)
	row.q.clause, s.q.clause = inCopyWhere, inCopyWhere
	row.q = s.q
	e, err := b.expr(row, node)
	if err != nil {
		return err
	}
	if e, err = b.toBool(e, "WHERE", Location(node)); err != nil {
		return err
	}
	if expr.HasSubquery(e) {
		return b.Errorf(Location(node), pgerr.FeatureNotSupported, "cannot use subquery in COPY FROM WHERE condition")
	}
	values := make([]expr.Expr, len(row.items[0].cols))
	for i, c := range row.items[0].cols {
		for _, a := range change.Full {
			if a.Column == c.Number {
				values[i] = a.Expr
			}
		}
		if values[i] == nil && usesColumn(e, c.ID) {
			return pgerr.New(pgerr.InvalidColumnReference, "generated columns are not supported in COPY FROM WHERE conditions").
				WithDetail("Column \"%s\" is a generated column.", c.Name)
		}
	}
	s.q.out.Where = over(e, row.items[0].cols, values)
	return nil
}

func usesColumn(e expr.Expr, id expr.ColumnID) bool {
	set := map[expr.ColumnID]bool{}
	expr.Columns(e, set)
	return set[id]
}

// copyColumns returns the columns of a COPY: those listed, or else all that are not generated.
func (b *Binder) copyColumns(rel *desc.Relation, n *pg.CopyStmt) ([]int16, error) {
	var out []int16
	if len(n.Attlist) == 0 {
		for i := range rel.Columns {
			if c := &rel.Columns[i]; c.InRowType() && !c.Generated {
				out = append(out, int16(i+1))
			}
		}
		return out, nil
	}
	for _, name := range Names(n.Attlist) {
		number, c := rel.Column(name)
		if number == 0 {
			return nil, pgerr.Newf(pgerr.UndefinedColumn, "column \"%s\" of relation \"%s\" does not exist", name, rel.Name)
		}
		if c.Generated {
			return nil, pgerr.Newf(pgerr.InvalidColumnReference, "column \"%s\" is a generated column", name).
				WithDetail("Generated columns cannot be used in COPY.")
		}
		if slices.ContainsFunc(out, func(have int16) bool { return have == number }) {
			return nil, pgerr.Newf(pgerr.DuplicateColumn, "column \"%s\" specified more than once", name)
		}
		out = append(out, number)
	}
	return out, nil
}

// CopyTo binds COPY table TO as a SELECT of its columns. Like CopyFrom, it may return the query along with an error.
func (b *Binder) CopyTo(n *pg.CopyStmt) (*logical.Query, error) {
	b.Inline = true
	if n.Query != nil {
		if n.Query.GetSelectStmt().GetIntoClause() != nil {
			return nil, pgerr.New(pgerr.FeatureNotSupported, "COPY (SELECT INTO) is not supported")
		}
		b.copied = true
		q, err := b.Query(n.Query)
		if err == nil && q.Change != nil && len(q.Change.Returning) == 0 {
			return nil, pgerr.New(pgerr.FeatureNotSupported, "COPY query must have a RETURNING clause")
		}
		return q, err
	}
	rel, err := b.Named(n.Relation)
	if err != nil {
		return nil, err
	}
	if rel.Kind == desc.ViewKind && rel.View != nil || rel.Source != nil {
		return nil, pgerr.Newf(pgerr.WrongObjectType, "cannot copy from %s \"%s\"", strings.TrimSuffix(RelKindPlurals[rel.Kind], "s"), rel.Name).WithHint("Try the COPY (SELECT ...) TO variant.")
	}
	if holds, refused := b.secured(rel, false); rel.Partition != nil && !holds && refused == nil { // with policies, COPY runs as a query, which may also read a table without storage
		return nil, pgerr.Newf(pgerr.WrongObjectType, "cannot copy from partitioned table \"%s\"", rel.Name).WithHint("Try the COPY (SELECT ...) TO variant.")
	}
	q := b.newQuery(nil)
	b.UseRelation(rel.OID, kv.AccessShare)
	need := b.need(rel, desc.Select)
	t, err := b.tableRef(q, rel, n.Relation)
	if err != nil {
		return nil, err
	}
	t.Only = true // its own rows
	numbers, err := b.copyColumns(rel, n)
	if err != nil {
		return nil, err
	}
	src := &source{item: t, cols: t.Cols}
	if err := b.applyMasks(q, rel, src, need); err != nil {
		return nil, err
	}
	q.out.From = []logical.FromItem{src.item}
	for _, number := range numbers {
		for _, c := range src.cols {
			if c.Number == number {
				needColumn(need, number, desc.Select)
				q.out.Targets = append(q.out.Targets, logical.Target{ID: b.newColumn(q), Name: c.Name,
					Expr: &expr.Column{Typing: expr.Typing{T: c.Type, M: c.Mod, C: c.Collation}, ID: c.ID, Name: c.Name}})
			}
		}
	}
	err = b.secure(q, t, "r")
	q.out.Uses, q.out.Needs = b.useList, b.needed()
	return q.out, err
}
