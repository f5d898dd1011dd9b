package bind

import (
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/token"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// target finds the table of a change and checks that it can be changed.
func (b *Binder) target(s *scope, n *pg.RangeVar, verb string, privilege desc.Privilege) (*logical.TableRef, error) {
	rel, err := b.Relation(n)
	if err != nil {
		return nil, err
	}
	if b.insteadOf(rel, verb) || rel.Kind == desc.ViewKind && (b.asIs || b.ruledView(rel, verb)) {
		b.use(rel.OID, kv.RowExclusive)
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
	b.useFamily(rel, n.Inh, kv.RowExclusive)
	t, err := b.targetRef(s.q, rel, n, privilege)
	if err != nil {
		return nil, err
	}
	t.Target = true
	return t, nil
}

func (b *Binder) targetRef(q *query, rel *desc.Relation, n *pg.RangeVar, privilege desc.Privilege) (*logical.TableRef, error) {
	q.need = b.need(rel, privilege)
	t, err := b.tableRef(q, rel, n)
	if err == nil {
		b.mentioned(rel, t.Cols, q.need)
	}
	return t, err
}

// writable are the system catalogs that superusers may write to by a statement: executor/ddl/row.go knows what it means.
var writable = map[string][]string{
	"update":      {"pg_attribute", "pg_class", "pg_database", "pg_enum", "pg_index"},
	"delete from": {"pg_enum"},
}

func (b *Binder) changeable(rel *desc.Relation, location int32, verb string) error {
	switch rel.Kind {
	case desc.Table, desc.ForeignTable:
		if rel.OID < desc.FirstUser && !privilege.Superuser(b.Catalog, b.User) {
			return pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied for table %s", rel.Name)
		}
		if rel.OID < desc.FirstUser && !slices.Contains(writable[verb], rel.Name) {
			return b.errorf(location, pgerr.InsufficientPrivilege, "permission denied: \"%s\" is a system catalog", rel.Name)
		}
		return nil
	case desc.ViewKind:
		return b.errorf(location, pgerr.InsufficientPrivilege, "permission denied: \"%s\" is a system catalog", rel.Name)
	case desc.MatView:
		if rel.OID == b.Fills {
			return nil
		}
		return pgerr.Newf(pgerr.WrongObjectType, "cannot change materialized view \"%s\"", rel.Name)
	case desc.CompositeRel:
		return b.errorf(location, pgerr.WrongObjectType, "\"%s\" is a composite type", rel.Name)
	case desc.SequenceKind:
		return b.errorf(location, pgerr.WrongObjectType, "cannot change sequence \"%s\"", rel.Name)
	}
	return b.errorf(location, pgerr.WrongObjectType, "\"%s\" is an index", rel.Name)
}

// written is the table of a change as the statement sees it: with the names and defaults
// of the view it writes to.
func written(q *query, t *logical.TableRef) *desc.Relation {
	if q.through != nil {
		return q.through.shape
	}
	return t.Relation
}

// targetSource offers the rows that a change meets.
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

// insertStmt binds INSERT.
func (b *Binder) insertStmt(n *pg.InsertStmt, parent *scope) (*logical.Query, error) {
	s, err := b.open(parent, n.WithClause)
	if err != nil {
		return nil, err
	}
	q := s.q
	q.out.Command = logical.Insert
	t, err := b.target(s, n.Relation, "insert into", desc.Insert)
	if err != nil {
		return nil, err
	}
	rel := written(q, t)
	change := &logical.Change{Table: t}
	q.out.Change = change
	columns, where, subs, err := b.insertColumns(rel, n)
	if err != nil {
		return nil, err
	}
	if v := q.through; v != nil {
		if err := v.fixedDefault(); err != nil {
			return nil, err
		}
	}
	parts, err := b.insertParts(rel, columns, subs, where)
	if err != nil {
		return nil, err
	}
	unreached := b.targetSource(s, t, n.Relation) // which errors speak of
	unreached.reach = false
	outside := &scope{parent: s.parent, q: s.q, ctes: s.ctes, later: s.later, items: []*source{unreached}}
	source, exprs, err := b.insertSource(outside, n, rel, columns, where, parts)
	if err != nil {
		return nil, err
	}
	change.Source = source
	for i, e := range exprs {
		change.Given, change.Named = append(change.Given, logical.Assign{Column: columns[i], Expr: e}), append(change.Named, columns[i])
	}
	change.Overriding = overriding[n.Override]
	for i, p := range parts {
		if p == nil || !b.rule {
			continue
		}
		c := &rel.Columns[columns[i]-1]
		whole := &expr.Const{Typing: expr.Typing{T: b.Catalog.Type(c.Type), M: c.Mod, C: c.Collation}, Value: vector.NullConst(b.Catalog.Type(c.Type))}
		stored, err := b.storePart(s, whole, p.path, exprs[i], where[i])
		if err != nil {
			return nil, err
		}
		change.Given[i].Path, _ = b.steps(stored, p.path)
	}
	if change.Full, err = b.insertedRow(s, rel, n.Override, columns, where, parts, exprs); err != nil {
		return nil, err
	}
	if err := b.newRow(q, change); err != nil {
		return nil, err
	}
	if n.OnConflictClause != nil {
		if err := b.onConflict(s, n, change); err != nil {
			return nil, err
		}
	}
	if err := b.returning(s, n.Relation, n.ReturningList, change, nil); err != nil {
		return nil, err
	}
	if err := b.guard(q, change); err != nil {
		return nil, err
	}
	if c := change.Conflict; q.through != nil && b.Inline && c != nil && c.Update {
		for _, w := range q.through.old.where {
			if w.Expr != nil {
				c.Guards = append(c.Guards, logical.Guard{Of: logical.ConflictRow, View: w.View, Expr: w.Expr})
			}
		}
	}
	b.finish(q)
	return q.out, nil
}

// overriding are the words of OVERRIDING … VALUE.
var overriding = map[pg.OverridingKind]string{pg.OverridingKind_OVERRIDING_SYSTEM_VALUE: "SYSTEM", pg.OverridingKind_OVERRIDING_USER_VALUE: "USER"}

// insertedRow gives every column its value in a new row, of which exprs are those of the
// listed ones.
func (b *Binder) insertedRow(s *scope, rel *desc.Relation, override pg.OverridingKind, columns []int16, where []int32, parts []*part, exprs []expr.Expr) ([]logical.Assign, error) {
	assigned := map[int16]expr.Expr{}
	for i, e := range exprs {
		c := &rel.Columns[columns[i]-1]
		needWritten(s.q, columns[i], desc.Insert)
		if part := parts[i]; part != nil {
			if _, isDefault := e.(*expr.Default); isDefault {
				return nil, b.errorf(where[i], pgerr.FeatureNotSupported, "cannot set an array element to DEFAULT")
			}
			whole := assigned[columns[i]]
			if whole == nil {
				whole = &expr.Const{Typing: expr.Typing{T: b.Catalog.Type(c.Type), M: c.Mod, C: c.Collation}, Value: vector.NullConst(b.Catalog.Type(c.Type))}
			}
			var err error
			if assigned[columns[i]], err = b.storePart(s, whole, part.path, e, where[i]); err != nil {
				return nil, err
			}
			continue
		}
		if _, isDefault := e.(*expr.Default); isDefault {
			continue
		}
		if c.Generated {
			return nil, pgerr.Newf(pgerr.GeneratedAlways, "cannot insert a non-DEFAULT value into column \"%s\"", c.Name).
				WithDetail("Column \"%s\" is a generated column.", c.Name)
		}
		if c.Identity == 'a' && override != pg.OverridingKind_OVERRIDING_SYSTEM_VALUE {
			if override == pg.OverridingKind_OVERRIDING_USER_VALUE {
				continue
			}
			return nil, pgerr.Newf(pgerr.GeneratedAlways, "cannot insert a non-DEFAULT value into column \"%s\"", c.Name).
				WithDetail("Column \"%s\" is an identity column defined as GENERATED ALWAYS.", c.Name).
				WithHint("Use OVERRIDING SYSTEM VALUE to override.")
		}
		if c.Identity == 'd' && override == pg.OverridingKind_OVERRIDING_USER_VALUE {
			continue
		}
		assigned[columns[i]] = e
	}
	return b.fullRow(rel, assigned)
}

// insertColumns reads the column list.
func (b *Binder) insertColumns(rel *desc.Relation, n *pg.InsertStmt) ([]int16, []int32, [][]*pg.Node, error) {
	var columns []int16
	var where []int32
	var subs [][]*pg.Node
	if v := b.through[rel]; v != nil && len(n.Cols) == 0 {
		for i, number := range v.levels[len(v.levels)-1].numbers {
			if number == 0 || slices.Contains(columns, number) {
				if list := n.SelectStmt.GetSelectStmt().GetValuesLists(); len(list) == 0 || len(list[0].GetList().Items) <= i {
					break
				}
				if number == 0 {
					return nil, nil, nil, v.fixedColumn(v.view.Columns[i].Name, "insert into")
				}
				return nil, nil, nil, v.assignedTwice(number)
			}
			columns, where = append(columns, number), append(where, -1)
		}
		return columns, where, nil, nil
	}
	if len(n.Cols) == 0 {
		for i := range rel.Columns {
			if !rel.Columns[i].Dropped {
				columns, where = append(columns, int16(i+1)), append(where, -1)
			}
		}
		return columns, where, nil, nil
	}
	seen := map[int16]bool{}
	for i, c := range n.Cols {
		r := c.GetResTarget()
		number, _ := b.columnOf(rel, r.Name)
		if v := b.through[rel]; v != nil && number == 0 {
			if err := v.fixedColumn(r.Name, "insert into"); err != nil {
				return nil, nil, nil, err
			}
		}
		if number == 0 {
			return nil, nil, nil, b.errorf(r.Location, pgerr.UndefinedColumn, "column \"%s\" of relation \"%s\" does not exist", r.Name, rel.Name)
		}
		if whole, before := seen[number]; before && (whole || len(r.Indirection) == 0) {
			if v := b.through[rel]; v != nil && !assigns(n.Cols[:i], r.Name) {
				return nil, nil, nil, v.assignedTwice(number)
			}
			return nil, nil, nil, b.errorf(r.Location, pgerr.DuplicateColumn, "column \"%s\" specified more than once", r.Name)
		}
		seen[number] = len(r.Indirection) == 0
		columns, where, subs = append(columns, number), append(where, r.Location), append(subs, r.Indirection)
	}
	return columns, where, subs, nil
}

func (b *Binder) columnOf(rel *desc.Relation, name string) (int16, *desc.Column) {
	if b.stored {
		if oid, ok := token.Column.Read(name); ok && b.through[rel] != nil {
			name = b.through[rel].view.Columns[oid-1].Name
		} else if ok && int(oid) <= len(rel.Columns) {
			return int16(oid), &rel.Columns[oid-1]
		}
	}
	if v := b.through[rel]; v != nil {
		return v.column(name)
	}
	return rel.Column(name)
}

// assigns tells whether a list of targets names a column.
func assigns(targets []*pg.Node, name string) bool {
	return slices.ContainsFunc(targets, func(n *pg.Node) bool { return n.GetResTarget().Name == name })
}

func assignedTwice(column string) error {
	return pgerr.Newf(pgerr.SyntaxError, "multiple assignments to same column \"%s\"", column)
}

// insertSource binds what is inserted and returns one expression for each listed
// column, over the source's output.
func (b *Binder) insertSource(s *scope, n *pg.InsertStmt, rel *desc.Relation, columns []int16, where []int32, parts []*part) (*logical.Query, []expr.Expr, error) {
	if n.SelectStmt == nil { // DEFAULT VALUES
		return nil, nil, nil
	}
	sel := n.SelectStmt.GetSelectStmt()
	if len(sel.ValuesLists) > 0 && len(sel.SortClause) == 0 && sel.LimitCount == nil && sel.LimitOffset == nil && sel.WithClause == nil && len(sel.LockingClause) == 0 {
		q := b.newQuery(s)
		q.clause = inValues
		q.out.Command = logical.Values
		inner := &scope{parent: s, q: q, ctes: s.ctes}
		if len(sel.ValuesLists) == 1 {
			q.clause = inInsertTarget
		}
		rows, cols, err := b.valuesLists(inner, sel.ValuesLists, func(row []expr.Expr, items []*pg.Node) error {
			if err := b.insertWidth(n.Cols, where, len(row), items); err != nil {
				return err
			}
			return b.assignRow(s, row, items, rel, columns, parts)
		})
		if err != nil {
			return nil, nil, err
		}
		q.out.Rows = rows
		exprs := make([]expr.Expr, len(cols))
		for c := range cols {
			d := &rel.Columns[columns[c]-1]
			t := b.Catalog.Type(d.Type)
			if parts[c] != nil {
				t = parts[c].t
			}
			defaults := 0
			for r := range rows {
				if _, ok := rows[r][c].(*expr.Default); ok {
					defaults++
				}
			}
			if defaults == len(rows) {
				exprs[c] = &expr.Default{Typing: expr.Of(types.Unknown)}
				for r := range rows {
					if !b.rule { // which keeps the word
						rows[r][c] = expr.NullConst(t)
					}
				}
			} else if defaults > 0 && !b.rule {
				for r := range rows {
					if _, ok := rows[r][c].(*expr.Default); ok {
						e, err := b.defaultOf(rel, columns[c])
						if err != nil {
							return nil, nil, err
						}
						rows[r][c] = e
					}
				}
			}
			id := b.newColumn(q)
			q.out.Targets = append(q.out.Targets, logical.Target{ID: id, Name: d.Name,
				Expr: &expr.Column{Typing: expr.Typing{T: t, M: d.Mod, C: d.Collation}, ID: id, Name: d.Name}})
			if exprs[c] == nil {
				exprs[c] = targetColumn(q.out.Targets[c])
			}
		}
		b.finish(q)
		return q.out, exprs, nil
	}
	b.keepUnknown++
	q, err := b.selectStmt(sel, s)
	b.keepUnknown--
	if err != nil {
		return nil, nil, err
	}
	visible := visibleTargets(q)
	values := make([]*pg.Node, len(sel.TargetList))
	for i, t := range sel.TargetList {
		values[i] = t.GetResTarget().Val
	}
	if err := b.insertWidth(n.Cols, where, len(visible), values); err != nil {
		return nil, nil, err
	}
	exprs := make([]expr.Expr, len(visible))
	for i, t := range visible {
		at := int32(-1)
		if i < len(sel.TargetList) {
			at = location(sel.TargetList[i].GetResTarget().Val)
		}
		// A literal is read as the column's type where it stands.
		if c, ok := t.Expr.(*expr.Const); ok && c.T == types.Unknown && q.SetOp == nil {
			e, err := b.assignPart(s, c, rel, columns[i], parts[i], at)
			if err != nil {
				return nil, nil, err
			}
			setTarget(q, t.ID, e)
			exprs[i] = &expr.Column{Typing: expr.Typing{T: e.Type(), M: e.Mod(), C: e.Collation()}, ID: t.ID, Name: t.Name}
			continue
		}
		if p, ok := t.Expr.(*expr.Param); ok && p.T == types.Unknown {
			e, err := b.assignPart(s, p, rel, columns[i], parts[i], at)
			if err != nil {
				return nil, nil, err
			}
			setTarget(q, t.ID, e)
			exprs[i] = &expr.Column{Typing: expr.Typing{T: e.Type(), M: e.Mod(), C: e.Collation()}, ID: t.ID, Name: t.Name}
			continue
		}
		e, err := b.assignPart(s, targetColumn(t), rel, columns[i], parts[i], at)
		if err != nil {
			return nil, nil, err
		}
		exprs[i] = e
	}
	return q, exprs, nil
}

// assignRow brings the values of a row to the types of their columns; DEFAULT stays.
func (b *Binder) assignRow(s *scope, row []expr.Expr, items []*pg.Node, rel *desc.Relation, columns []int16, parts []*part) (err error) {
	for i, e := range row {
		if _, ok := e.(*expr.Default); ok {
			continue
		}
		if row[i], err = b.assignPart(s, e, rel, columns[i], parts[i], location(items[min(i, len(items)-1)])); err != nil {
			return err
		}
	}
	return nil
}

// insertWidth checks that there are as many values, got of them, as columns in the list.
func (b *Binder) insertWidth(list []*pg.Node, where []int32, got int, values []*pg.Node) error {
	switch {
	case got > len(where):
		at := int32(-1)
		if len(values) > len(where) {
			at = location(values[len(where)])
		}
		return b.errorf(at, pgerr.SyntaxError, "INSERT has more expressions than target columns")
	case len(list) > got:
		return b.errorf(where[got], pgerr.SyntaxError, "INSERT has more target columns than expressions")
	}
	return nil
}

func setTarget(q *logical.Query, id expr.ColumnID, e expr.Expr) {
	for i := range q.Targets {
		if q.Targets[i].ID == id {
			q.Targets[i].Expr = e
		}
	}
}

// assign converts a value to a column's type, as an assignment.
func (b *Binder) assign(e expr.Expr, rel *desc.Relation, column int16, at int32) (expr.Expr, error) {
	c := &rel.Columns[column-1]
	t := b.Catalog.Type(c.Type)
	if !b.canCoerce(e.Type(), t, types.Assignment) {
		return nil, b.errorf(at, pgerr.DatatypeMismatch, "column \"%s\" is of type %s but expression is of type %s", c.Name, b.typeNameMod(t, -1), b.typeName(e.Type())).
			WithHint("You will need to rewrite or cast the expression.")
	}
	return b.coerce(e, t, c.Mod, types.Assignment, at)
}

// defaultOf is a column's default as an expression.
func (b *Binder) defaultOf(rel *desc.Relation, column int16) (expr.Expr, error) {
	c := &rel.Columns[column-1]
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
	return b.coerce(e, t, c.Mod, types.Assignment, -1)
}

// nextValue calls nextval on an identity column's sequence.
func (b *Binder) nextValue(sequence types.OID, t *types.Type) (expr.Expr, error) {
	for _, fn := range b.Functions.Named("nextval") {
		call := &expr.Call{Typing: expr.Of(types.Int8), Form: expr.Implied, Func: fn, Args: []expr.Expr{expr.NewConst(types.Regclass, int64(sequence))}}
		return b.coerce(call, t, -1, types.Assignment, -1)
	}
	return nil, pgerr.Internal("no nextval")
}

// fullRow gives every live column its value, defaults included, generated ones
// left out.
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

// newRow allots the columns of the row as it will be stored, and binds what is
// computed over them: generated columns and CHECK constraints.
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
		b.ofRelation[change.NewRow[len(change.NewRow)-1].ID] = relationColumn{rel, int16(i + 1), q.need}
	}
	for i := range rel.Columns {
		if c := &rel.Columns[i]; c.Generated && !c.Dropped {
			e, err := b.Stored(c.Default, change.NewRow)
			if err != nil {
				return err
			}
			if e, err = b.coerce(e, b.Catalog.Type(c.Type), c.Mod, types.Assignment, -1); err != nil {
				return err
			}
			change.Generated = append(change.Generated, logical.Assign{Column: int16(i + 1), Expr: e})
		}
	}
	for i := range rel.Checks {
		e, err := b.Stored(rel.Checks[i].Expr, change.NewRow)
		if err != nil {
			return err
		}
		change.Checks = append(change.Checks, logical.CheckExpr{Name: rel.Checks[i].Name, Expr: e})
	}
	// The first to fail is named.
	slices.SortStableFunc(change.Checks, func(x, y logical.CheckExpr) int { return strings.Compare(x.Name, y.Name) })
	if q.through != nil {
		change.Checks = append(change.Checks, q.through.checks()...)
	}
	return nil
}

// Member binds what a change needs for rows of a table that inherits from the one it names.
func (b *Binder) Member(rel *desc.Relation) (*logical.Change, error) {
	q := b.newQuery(nil)
	t, err := b.tableRef(q, rel, nil)
	if err != nil {
		return nil, err
	}
	change := &logical.Change{Table: t}
	return change, b.newRow(q, change)
}

// onConflict binds ON CONFLICT.
func (b *Binder) onConflict(s *scope, insert *pg.InsertStmt, change *logical.Change) error {
	if err := b.conflictAction(s, insert, change); err != nil {
		return err
	}
	if insert.OnConflictClause.Infer != nil && len(change.Conflict.Indexes) == 0 {
		return pgerr.New(pgerr.InvalidColumnReference, "there is no unique or exclusion constraint matching the ON CONFLICT specification")
	}
	return nil
}

func (b *Binder) conflictAction(s *scope, insert *pg.InsertStmt, change *logical.Change) error {
	n, rel := insert.OnConflictClause, written(s.q, change.Table)
	c := &logical.Conflict{Update: n.Action == pg.OnConflictAction_ONCONFLICT_UPDATE}
	change.Conflict = c
	if n.Infer == nil && c.Update {
		return b.errorf(n.Location, pgerr.SyntaxError, "ON CONFLICT DO UPDATE requires inference specification or constraint name").
			WithHint("For example, ON CONFLICT (column_name).")
	}
	s.q.clause = inInsertTarget
	if n.Infer != nil {
		if err := b.arbiters(s, insert, change); err != nil {
			return err
		}
	}
	if !c.Update {
		return nil
	}
	s.q.needTarget(desc.Update)
	ex := &source{}
	if v := s.q.through; v != nil {
		f, err := b.face(s.q, v, "")
		if err != nil {
			return err
		}
		c.Excluded, ex = f.table, b.viewSource(s.q, v, f, nil)
		b.mentioned(v.view, ex.cols, b.need(v.view, 0))
	} else {
		excluded, err := b.tableRef(s.q, rel, nil)
		if err != nil {
			return err
		}
		b.mentioned(rel, excluded.Cols, b.need(rel, 0))
		c.Excluded, ex.item, ex.named, ex.reach = excluded, excluded, true, true
		for _, col := range excluded.Cols {
			if col.Number > 0 { // what is not stored yet has no others
				ex.cols = append(ex.cols, col)
			}
		}
	}
	ex.name, ex.schema, ex.visible, c.Excluded.Alias = "excluded", 0, false, "excluded"
	inner := &scope{parent: s.parent, q: s.q, ctes: s.ctes, items: []*source{b.targetSource(s, change.Table, insert.Relation), ex}}
	var err error
	s.q.clause = inUpdateSource
	if c.Set, err = b.setClause(inner, n.TargetList, rel); err != nil {
		return err
	}
	for _, a := range c.Set {
		change.Named = append(change.Named, a.Column)
	}
	if n.WhereClause != nil {
		if c.Where, err = b.where(inner, n.WhereClause); err != nil {
			return err
		}
	}
	return nil
}

// given is what SET gives to a column.
type given struct {
	value     expr.Expr
	isDefault bool // DEFAULT, whose value is the column's business
}

// setSources binds what stands on the right in SET.
func (b *Binder) setSources(s *scope, nodes []*pg.Node) ([]given, error) {
	out := make([]given, len(nodes))
	var several []expr.Expr // of SET (a, b) = (…), whose parts come one by one, each with the source's parse tree
	for i, node := range nodes {
		r := node.GetResTarget()
		m := r.Val.GetMultiAssignRef()
		var err error
		switch {
		case r.Val.GetSetToDefault() != nil:
			out[i].isDefault = true
		case m != nil:
			if m.Colno == 1 {
				several = nil
			}
			out[i], err = b.multiAssign(s, m, &several)
		default:
			out[i].value, err = b.expr(s, r.Val)
		}
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

// setClause binds SET of UPDATE, MERGE and ON CONFLICT DO UPDATE: first all that is given, then the columns that get it.
func (b *Binder) setClause(s *scope, nodes []*pg.Node, rel *desc.Relation) ([]logical.Assign, error) {
	sources, err := b.setSources(s, nodes)
	if err != nil {
		return nil, err
	}
	var out []logical.Assign
	place := func(number int16) int {
		for i := range out {
			if out[i].Column == number {
				return i
			}
		}
		return -1
	}
	for i, node := range nodes {
		r := node.GetResTarget()
		number, c := b.columnOf(rel, r.Name)
		if number == 0 {
			for _, col := range systemColumns {
				if col.Name == r.Name {
					return nil, b.errorf(r.Location, pgerr.FeatureNotSupported, "cannot assign to system column \"%s\"", r.Name)
				}
			}
			if v := b.through[rel]; v != nil {
				if err := v.fixedColumn(r.Name, "update"); err != nil {
					return nil, err
				}
			}
			e := b.errorf(r.Location, pgerr.UndefinedColumn, "column \"%s\" of relation \"%s\" does not exist", r.Name, rel.Name)
			return nil, e
		}
		needWritten(s.q, number, desc.Update)
		value, isDefault := sources[i].value, sources[i].isDefault
		if isDefault {
			if value, err = b.defaultOf(rel, number); err != nil {
				return nil, err
			}
		}
		if c.Generated && !isDefault {
			return nil, pgerr.Newf(pgerr.GeneratedAlways, "column \"%s\" can only be updated to DEFAULT", c.Name).
				WithDetail("Column \"%s\" is a generated column.", c.Name)
		}
		if c.Identity == 'a' && !isDefault && !b.Applying {
			return nil, pgerr.Newf(pgerr.GeneratedAlways, "column \"%s\" can only be updated to DEFAULT", c.Name).
				WithDetail("Column \"%s\" is an identity column defined as GENERATED ALWAYS.", c.Name)
		}
		if isDefault && b.rule { // which keeps the word
			out = append(out, logical.Assign{Column: number, Expr: &expr.Default{Typing: expr.Of(types.Unknown)}})
			continue
		}
		if c.Generated {
			continue
		}
		before := place(number)
		if len(r.Indirection) > 0 && b.rule {
			if value, err = b.assignElement(s, rel, number, r, value, out, -1); err != nil {
				return nil, err
			}
			path, part := b.steps(value, r.Indirection)
			out = append(out, logical.Assign{Column: number, Expr: part, Path: path})
			continue
		}
		if len(r.Indirection) > 0 {
			value, err = b.assignElement(s, rel, number, r, value, out, before)
		} else if before >= 0 {
			if v := b.through[rel]; v != nil && !assigns(nodes[:i], r.Name) {
				return nil, v.assignedTwice(number)
			}
			return nil, assignedTwice(c.Name)
		} else {
			value, err = b.assign(value, rel, number, location(r.Val))
		}
		if err != nil {
			return nil, err
		}
		if before >= 0 {
			out[before].Expr = value
		} else {
			out = append(out, logical.Assign{Column: number, Expr: value})
		}
	}
	return out, nil
}

// starred tells t.* in a list.
func starred(n *pg.Node) bool {
	c := n.GetColumnRef()
	return c != nil && c.Fields[len(c.Fields)-1].GetAStar() != nil
}

// multiRow is one column of SET (a, b) = ROW(t.*).
func (b *Binder) multiRow(s *scope, m *pg.MultiAssignRef, several *[]expr.Expr) (given, error) {
	if *several == nil {
		e, err := b.expr(s, m.Source)
		if err != nil {
			return given{}, err
		}
		*several = e.(*expr.Row).Fields
	}
	if len(*several) != int(m.Ncolumns) {
		return given{}, b.errorf(m.Source.GetRowExpr().Location, pgerr.SyntaxError, "number of columns does not match number of values")
	}
	return given{value: (*several)[m.Colno-1]}, nil
}

// multiAssign is one column of SET (a, b) = (…).
func (b *Binder) multiAssign(s *scope, m *pg.MultiAssignRef, several *[]expr.Expr) (given, error) {
	if row := m.Source.GetRowExpr(); row != nil {
		if slices.ContainsFunc(row.Args, starred) {
			return b.multiRow(s, m, several)
		}
		if len(row.Args) != int(m.Ncolumns) {
			return given{}, b.errorf(row.Location, pgerr.SyntaxError, "number of columns does not match number of values")
		}
		a := row.Args[m.Colno-1]
		if a.GetSetToDefault() != nil {
			return given{isDefault: true}, nil
		}
		e, err := b.expr(s, a)
		return given{value: e}, err
	}
	if sub := m.Source.GetSubLink(); sub != nil {
		if *several == nil {
			query, err := b.subquery(s, sub.Subselect)
			if err != nil {
				return given{}, err
			}
			visible := visibleTargets(query)
			if len(visible) != int(m.Ncolumns) {
				return given{}, b.errorf(sub.Location, pgerr.SyntaxError, "number of columns does not match number of values")
			}
			e := &expr.Subquery{Typing: expr.Of(types.Record), Kind: expr.MultiColumn, Query: query, Outer: query.Outer, Assigned: true}
			for i, t := range visible {
				*several = append(*several, &expr.Field{Typing: expr.Typing{T: t.Expr.Type(), M: t.Expr.Mod(), C: t.Expr.Collation()}, Arg: e, Index: i, Name: t.Name})
			}
		}
		return given{value: (*several)[m.Colno-1]}, nil
	}
	return given{}, b.errorf(location(m.Source), pgerr.FeatureNotSupported, "source for a multiple-column UPDATE item must be a sub-SELECT or ROW() expression")
}

// changed opens UPDATE or DELETE: its WITH, the table it changes and the tables it reads
// besides, which are the items of the scope from the second on.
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
		item, err := b.viewRef(s, t.Relation, table)
		if err != nil {
			return nil, nil, err
		}
		t.Cols, out.From = item.(*logical.SubqueryRef).Cols, []logical.FromItem{item}
		for _, c := range t.Cols { // the same mention as the target
			b.ofRelation[c.ID].need.Privilege = 0
		}
		b.mentioned(t.Relation, t.Cols, s.q.need)
		return s, out.Change, b.fromClause(s, sources)
	}
	out.From = []logical.FromItem{t}
	if v := s.q.through; v != nil && v.old.view != nil {
		out.From = []logical.FromItem{v.old.view}
	}
	s.items = append(s.items, b.targetSource(s, t, table))
	return s, out.Change, b.fromClause(s, sources)
}

// whichRows binds WHERE of UPDATE and DELETE, behind the conditions of a view.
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

// updateStmt binds UPDATE.
func (b *Binder) updateStmt(n *pg.UpdateStmt, parent *scope) (*logical.Query, error) {
	s, change, err := b.changed(parent, n.WithClause, logical.Update, "update", desc.Update, n.Relation, n.FromClause)
	if err != nil {
		return nil, err
	}
	q, t := s.q, change.Table
	if err = b.whichRows(s, n.WhereClause); err != nil {
		return nil, err
	}
	q.clause = inUpdateSource
	set, err := b.setClause(s, n.TargetList, written(q, t))
	if err != nil {
		return nil, err
	}
	for _, a := range set {
		change.Columns, change.Values, change.Paths = append(change.Columns, a.Column), append(change.Values, a.Expr), append(change.Paths, a.Path)
	}
	change.Named = change.Columns
	if err := b.newRow(q, change); err != nil {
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

// returning binds RETURNING: over the new row of INSERT and UPDATE, over the old
// one of DELETE, and over the other items of FROM.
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
	if change.Conflict != nil && change.Conflict.Update {
		inner.hidden = []string{"excluded"}
	}
	s.q.clause = inReturning
	list, err := b.targetList(inner, nodes)
	if err != nil {
		return err
	}
	for i := range list {
		if list[i].Expr, err = b.resolveUnknown(list[i].Expr); err != nil {
			return err
		}
	}
	change.Returning = list
	return nil
}
