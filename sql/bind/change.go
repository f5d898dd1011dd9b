package bind

import (
	"cmp"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// target resolves the target table of a data-modifying statement, and checks that it can be written.
func (b *Binder) target(s *scope, n *pg.RangeVar, verb string, privilege desc.Privilege) (*logical.TableRef, error) {
	rel, err := b.Relation(n)
	if err != nil {
		return nil, err
	}
	if b.insteadOf(rel, verb) || rel.Kind == desc.ViewKind && (b.asIs || b.ruledView(rel, verb)) {
		b.UseRelation(rel.OID, kv.RowExclusive)
		return b.targetRef(s.q, rel, n, privilege)
	}
	if rel.Kind == desc.ViewKind && rel.OID >= desc.FirstUser {
		v, err := b.writeThrough(s.q, rel, verb, privilege)
		if err != nil {
			return nil, err
		}
		return v.old.table, nil
	}
	if err := b.changeable(rel, n.Location, verb); err != nil {
		return nil, err
	}
	inserts := verb == "insert into" || verb == "copy to"
	b.useFamily(rel, n.Inh && !inserts, kv.RowExclusive)
	t, err := b.targetRef(s.q, rel, n, privilege)
	if err != nil {
		return nil, err
	}
	t.Target = true
	return t, nil
}

func (b *Binder) targetRef(q *query, rel *desc.Relation, n *pg.RangeVar, privilege desc.Privilege) (*logical.TableRef, error) {
	if len(b.masksOf(rel)) > 0 && rel.OID != b.Fills {
		return nil, maskedWrite(rel)
	}
	q.need = b.need(rel, privilege)
	t, err := b.tableRef(q, rel, n)
	if err == nil {
		b.mentioned(rel, t.Cols, q.need)
	}
	return t, err
}

// writable lists the system catalogs that superusers may change directly. executor/ddl/catalog_update.go interprets the
// changes.
var writable = map[string][]string{
	"update": {"pg_attribute", "pg_cast", "pg_class", "pg_constraint", "pg_database", "pg_depend", "pg_enum", "pg_extension", "pg_index",
		"pg_trigger"},
	"delete from": {"pg_enum"},
}

func (b *Binder) changeable(rel *desc.Relation, location int32, verb string) error {
	switch rel.Kind {
	case desc.Table, desc.ForeignTable:
		if rel.OID < desc.FirstUser && !privilege.Superuser(b.Catalog, b.User) {
			return pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied for table %s", rel.Name)
		}
		if rel.OID < desc.FirstUser && !slices.Contains(writable[verb], rel.Name) {
			return b.Errorf(location, pgerr.InsufficientPrivilege, "permission denied: \"%s\" is a system catalog", rel.Name)
		}
		return nil
	case desc.ViewKind:
		return b.Errorf(location, pgerr.InsufficientPrivilege, "permission denied: \"%s\" is a system catalog", rel.Name)
	case desc.MatView:
		if rel.OID == b.Fills || rel.Windowed() && !rel.View.Empty && b.timescaleFunction("buckets_edited") != 0 {
			return nil
		}
		return pgerr.Newf(pgerr.WrongObjectType, "cannot change materialized view \"%s\"", rel.Name)
	case desc.CompositeRel:
		return b.Errorf(location, pgerr.WrongObjectType, "\"%s\" is a composite type", rel.Name)
	case desc.SequenceKind:
		return b.Errorf(location, pgerr.WrongObjectType, "cannot change sequence \"%s\"", rel.Name)
	}
	return b.Errorf(location, pgerr.WrongObjectType, "\"%s\" is an index", rel.Name)
}

// written returns the target table as the statement sees it, with the column names and defaults of the view that it writes to.
func written(q *query, t *logical.TableRef) *desc.Relation {
	if q.through != nil {
		return q.through.shape
	}
	return t.Relation
}

// targetSource returns the FROM item for the existing rows of the target table.
func (b *Binder) targetSource(s *scope, t *logical.TableRef, n *pg.RangeVar) *source {
	if v := s.q.through; v != nil {
		return b.viewSource(s.q, v, v.old, n)
	}
	src := b.newTableSource(s, t, true)
	if n != nil {
		src.name = scopeName(n, t.Alias)
	}
	return src
}

func (b *Binder) newTableSource(s *scope, t *logical.TableRef, visible bool) *source {
	src := &source{name: t.Alias, schema: t.Relation.Schema, cols: t.Cols, rel: t, item: t, visible: visible, named: true, reach: true}
	if t.Aliased {
		src.schema = 0
	}
	return src
}

func setTarget(q *logical.Query, id expr.ColumnID, e expr.Expr) {
	for i := range q.Targets {
		if q.Targets[i].ID == id {
			q.Targets[i].Expr = e
		}
	}
}

// assign applies the assignment cast to a column's type.
func (b *Binder) assign(e expr.Expr, rel *desc.Relation, column int16, at int32) (expr.Expr, error) {
	c := &rel.Columns[column-1]
	t := b.Catalog.Type(c.Type)
	if !b.CanCoerce(e.Type(), t, types.Assignment) {
		err := b.Errorf(at, pgerr.DatatypeMismatch, "column \"%s\" is of type %s but expression is of type %s", c.Name, b.FormatTypeMod(t, -1), b.FormatType(e.Type())).
			WithHint("You will need to rewrite or cast the expression.")
		err.Routine = "transformAssignedExpr" // postgres.js checks this to decide whether to prepare again
		return nil, err
	}
	return b.Coerce(e, t, c.Mod, types.Assignment, at)
}

// defaultOf returns a column's default as an expression.
func (b *Binder) defaultOf(rel *desc.Relation, column int16) (expr.Expr, error) {
	c := cmp.Or(b.sharedIdentity(rel, column), &rel.Columns[column-1])
	t := b.Catalog.Type(c.Type)
	switch {
	case c.Identity != 0:
		return b.nextValue(c.Sequence, t)
	case c.Default == "" && !c.Generated && t.Kind == types.Domain:
		return b.domainsDefault(t)
	case c.Default == "" && !c.Generated && t.Like != nil:
		if d, ok := b.Catalog.Get(desc.ClassType, t.OID).(*desc.Type); ok && d.Base.Default != nil {
			return b.convert(expr.NewConst(types.Unknown, *d.Base.Default), t, -1, types.Assignment, -1)
		}
		return expr.NullConst(t), nil
	case c.Default == "" || c.Generated:
		e, err := b.convert(expr.NullConst(types.Unknown), t, -1, types.Assignment, -1)
		return e, err
	}
	e, err := b.Stored(c.Default, nil)
	if err != nil {
		return nil, err
	}
	return b.Coerce(e, t, c.Mod, types.Assignment, -1)
}

// nextValue calls nextval on an identity column's sequence.
func (b *Binder) nextValue(sequence types.OID, t *types.Type) (expr.Expr, error) {
	for _, fn := range b.Functions.Named("nextval") {
		call := &expr.Call{Typing: expr.Of(types.Int8), Form: expr.Implied, Func: fn, Args: []expr.Expr{expr.NewConst(types.Regclass, int64(sequence))}}
		return b.Coerce(call, t, -1, types.Assignment, -1)
	}
	return nil, pgerr.Internal("no nextval")
}

// fullRow returns a value for each column that is neither dropped nor generated, using defaults where necessary.
func (b *Binder) fullRow(rel *desc.Relation, assigned map[int16]expr.Expr) ([]logical.Assign, error) {
	var full []logical.Assign
	for i := range rel.Columns {
		c := &rel.Columns[i]
		if c.Dropped || c.Generated {
			continue
		}
		number := int16(i + 1)
		e, ok := assigned[number]
		if !ok {
			var err error
			if e, err = b.defaultOf(rel, number); err != nil {
				return nil, err
			}
		}
		full = append(full, logical.Assign{Column: number, Expr: e})
	}
	return full, nil
}

// newRow allocates the columns of the row to be stored, and binds the generated columns and CHECK constraints over them.
func (b *Binder) newRow(q *query, change *logical.Change) error {
	rel := change.Table.Relation
	if v := q.through; v != nil {
		var err error
		if v.fresh, err = b.face(q, v, ""); err != nil {
			return err
		}
		v.shareSystemColumns()
		change.NewRow = slices.DeleteFunc(slices.Clone(v.fresh.table.Cols), func(c logical.Col) bool { return c.Number < 0 })
	}
	for i := range rel.Columns {
		c := &rel.Columns[i]
		if c.Dropped || q.through != nil {
			continue
		}
		change.NewRow = append(change.NewRow, logical.Col{ID: b.newColumn(q), Name: c.Name, Type: b.Catalog.Type(c.Type), Mod: c.Mod,
			Collation: c.Collation, Number: int16(i + 1), Of: rel.OID})
		b.ofRelation.set(change.NewRow[len(change.NewRow)-1].ID, relationColumn{rel, int16(i + 1), q.need})
	}
	for i := range rel.Columns {
		if c := &rel.Columns[i]; c.Generated && !c.Dropped {
			e, err := b.Stored(c.Default, change.NewRow)
			if err != nil {
				return err
			}
			if e, err = b.Coerce(e, b.Catalog.Type(c.Type), c.Mod, types.Assignment, -1); err != nil {
				return err
			}
			change.Generated = append(change.Generated, logical.Assign{Column: int16(i + 1), Expr: e})
		}
	}
	for i := range rel.Checks {
		if rel.Checks[i].NotEnforced {
			continue
		}
		e, err := b.Stored(rel.Checks[i].Expr, change.NewRow)
		if err != nil {
			return err
		}
		change.Checks = append(change.Checks, logical.CheckExpr{Name: rel.Checks[i].Name, Expr: e})
	}
	// An error names the first constraint that fails.
	slices.SortStableFunc(change.Checks, func(x, y logical.CheckExpr) int { return strings.Compare(x.Name, y.Name) })
	if q.through != nil {
		change.Checks = append(change.Checks, q.through.checks()...)
	}
	return nil
}

// Member binds the parts of a change that are specific to a child of its target table.
func (b *Binder) Member(rel *desc.Relation) (*logical.Change, error) {
	q := b.newQuery(nil)
	t, err := b.tableRef(q, rel, nil)
	if err != nil {
		return nil, err
	}
	change := &logical.Change{Table: t}
	return change, b.newRow(q, change)
}

// changed begins to bind UPDATE or DELETE: its WITH clause, its target table, and the other tables that it reads. The target is
// the first item of the scope.
func (b *Binder) changed(parent *scope, with *pg.WithClause, command logical.Command, verb string, privilege desc.Privilege,
	table *pg.RangeVar, sources []*pg.Node) (*scope, *logical.Change, error) {
	s, err := b.open(parent, with)
	if err != nil {
		return nil, nil, err
	}
	t, err := b.target(s, table, verb, privilege)
	if err != nil {
		return nil, nil, err
	}
	out := s.q.out
	if out.Command, out.Change = command, (&logical.Change{Table: t}); t.Relation.Kind == desc.ViewKind && s.q.through == nil {
		item, err := b.targetViewRef(s, t, table)
		if err != nil {
			return nil, nil, err
		}
		out.From = []logical.FromItem{item}
		return s, out.Change, b.fromClause(s, sources)
	}
	out.From = []logical.FromItem{t}
	if v := s.q.through; v != nil && v.old.view != nil {
		out.From = []logical.FromItem{v.old.view}
	}
	s.items = append(s.items, b.targetSource(s, t, table))
	return s, out.Change, b.fromClause(s, sources)
}

// targetViewRef binds the query of a view that triggers or rules change, and gives the target t its columns.
func (b *Binder) targetViewRef(s *scope, t *logical.TableRef, n *pg.RangeVar) (logical.FromItem, error) {
	item, err := b.viewRef(s, t.Relation, n)
	if err != nil {
		return nil, err
	}
	t.Cols = item.(*logical.SubqueryRef).Cols
	for _, c := range t.Cols { // the same table reference as the target
		b.ofRelation.of(c.ID).need.Privilege = 0
	}
	b.mentioned(t.Relation, t.Cols, s.q.need)
	return item, nil
}

// whichRows binds the WHERE clause of UPDATE or DELETE, after the conditions of a view.
func (b *Binder) whichRows(s *scope, node *pg.Node) error {
	e, err := b.where(s, node)
	if v := s.q.through; v != nil && err == nil {
		if _, of := e.(*expr.CurrentOf); of {
			return pgerr.New(pgerr.FeatureNotSupported, "WHERE CURRENT OF on a view is not implemented")
		}
		e = expr.Conjoin(v.old.among(slices.Clip(expr.Conjuncts(e))))
		s.q.out.Barred = slices.ContainsFunc(v.old.where, func(w logical.CheckExpr) bool { return set(w.View, "security_barrier") })
	}
	s.q.out.Where = e
	return err
}

// deleteStmt binds DELETE.
func (b *Binder) deleteStmt(n *pg.DeleteStmt, parent *scope) (*logical.Query, error) {
	s, change, err := b.changed(parent, n.WithClause, logical.Delete, "delete from", desc.Delete, n.Relation, n.UsingClause)
	if err != nil {
		return nil, err
	}
	q := s.q
	if err = b.whichRows(s, n.WhereClause); err != nil {
		return nil, err
	}
	if err := b.returning(s, n.Relation, n.ReturningList, change, s.items[1:]); err != nil {
		return nil, err
	}
	if err := b.guard(q, change); err != nil {
		return nil, err
	}
	b.finish(q)
	return q.out, nil
}

// returning binds RETURNING, which sees the new row of INSERT and UPDATE or the old row of DELETE, and the other FROM items.
func (b *Binder) returning(s *scope, table *pg.RangeVar, nodes []*pg.Node, change *logical.Change, others []*source) error {
	if len(nodes) == 0 {
		return nil
	}
	src := b.targetSource(s, change.Table, table)
	if v := s.q.through; v != nil && v.fresh != nil {
		src = b.viewSource(s.q, v, v.fresh, table)
	} else if v == nil && change.NewRow != nil {
		// The new row's columns under the table's names; system columns stay.
		cols := append([]logical.Col(nil), change.Table.Cols...)
		live := 0
		for i := range cols {
			if cols[i].Number > 0 {
				cols[i].ID = change.NewRow[live].ID
				live++
			}
		}
		src.cols = cols
	}
	inner := &scope{parent: s.parent, q: s.q, ctes: s.ctes, items: append([]*source{src}, others...)}
	if s.q.out.Command == logical.Merge { // * lists the source first
		inner.items = append(slices.Clone(others), src)
	}
	if change.Conflict != nil && change.Conflict.Update {
		inner.hidden = []string{"excluded"}
	}
	aliases, nodes := parser.SplitReturning(nodes)
	if err := b.aliasVersions(inner, aliases); err != nil {
		return err
	}
	s.q.clause = inReturning
	list, err := b.targetList(inner, nodes)
	if err != nil {
		return err
	}
	if len(list) == 0 {
		return b.Errorf(nodes[0].GetResTarget().Location, pgerr.SyntaxError, "RETURNING must have at least one column")
	}
	for i := range list {
		if list[i].Expr, err = b.ResolveUnknown(list[i].Expr); err != nil {
			return err
		}
	}
	change.Returning = list
	return nil
}

// ChangeTag returns the command tag of a data-modifying statement, or "" for any other.
func ChangeTag(node *pg.Node) string {
	switch node.Node.(type) {
	case *pg.Node_InsertStmt:
		return "INSERT"
	case *pg.Node_UpdateStmt:
		return "UPDATE"
	case *pg.Node_DeleteStmt:
		return "DELETE"
	case *pg.Node_MergeStmt:
		return "MERGE"
	}
	return ""
}
