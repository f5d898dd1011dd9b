package bind

import (
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// insertStmt binds INSERT.
func (b *Binder) insertStmt(n *pg.InsertStmt, parent *scope) (*logical.Query, error) {
	defer func(outer []string) { b.hiveKeys = outer }(b.hiveKeys)
	b.hiveKeys = nil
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
	unreached := b.targetSource(s, t, n.Relation) // only for error messages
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

// overriding has the keywords of OVERRIDING … VALUE.
var overriding = map[pg.OverridingKind]string{pg.OverridingKind_OVERRIDING_SYSTEM_VALUE: "SYSTEM", pg.OverridingKind_OVERRIDING_USER_VALUE: "USER"}

// insertedRow returns the value of every column in a new row. exprs are the values of the listed columns.
func (b *Binder) insertedRow(s *scope, rel *desc.Relation, override pg.OverridingKind, columns []int16, where []int32, parts []*part, exprs []expr.Expr) ([]logical.Assign, error) {
	assigned := map[int16]expr.Expr{}
	for i, e := range exprs {
		c := &rel.Columns[columns[i]-1]
		needWritten(s.q, columns[i], desc.Insert)
		if part := parts[i]; part != nil {
			if _, isDefault := e.(*expr.Default); isDefault {
				return nil, b.partDefault(part.path, where[i])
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
			return nil, errInsertGenerated(c)
		}
		identity := b.IdentityOf(rel, columns[i]).Identity
		if identity == 'a' && override != pg.OverridingKind_OVERRIDING_SYSTEM_VALUE {
			if override == pg.OverridingKind_OVERRIDING_USER_VALUE {
				continue
			}
			return nil, pgerr.Newf(pgerr.GeneratedAlways, "cannot insert a non-DEFAULT value into column \"%s\"", c.Name).
				WithDetail("Column \"%s\" is an identity column defined as GENERATED ALWAYS.", c.Name).
				WithHint("Use OVERRIDING SYSTEM VALUE to override.")
		}
		if identity == 'd' && override == pg.OverridingKind_OVERRIDING_USER_VALUE {
			continue
		}
		assigned[columns[i]] = e
	}
	return b.fullRow(rel, assigned)
}

func errInsertGenerated(c *desc.Column) error {
	return pgerr.Newf(pgerr.GeneratedAlways, "cannot insert a non-DEFAULT value into column \"%s\"", c.Name).
		WithDetail("Column \"%s\" is a generated column.", c.Name)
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
		rows := n.SelectStmt.GetSelectStmt().GetValuesLists()
		dumped := len(rows) > 0 && len(rows[0].GetList().GetItems()) == rel.LiveColumnCount() // pg_dump --inserts lists shadow columns too
		for i := range rel.Columns {
			if c := &rel.Columns[i]; c.InRowType() || dumped && !c.Dropped {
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
			return nil, nil, nil, b.Errorf(r.Location, pgerr.UndefinedColumn, "column \"%s\" of relation \"%s\" does not exist", r.Name, rel.Name)
		}
		if whole, before := seen[number]; before && (whole || len(r.Indirection) == 0) {
			if v := b.through[rel]; v != nil && !assigns(n.Cols[:i], r.Name) {
				return nil, nil, nil, v.assignedTwice(number)
			}
			return nil, nil, nil, b.Errorf(r.Location, pgerr.DuplicateColumn, "column \"%s\" specified more than once", r.Name)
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

// assigns reports whether a list of targets names a column.
func assigns(targets []*pg.Node, name string) bool {
	return slices.ContainsFunc(targets, func(n *pg.Node) bool { return n.GetResTarget().Name == name })
}

func assignedTwice(column string) error {
	return pgerr.Newf(pgerr.SyntaxError, "multiple assignments to same column \"%s\"", column)
}

// insertSource binds the source of INSERT, and returns an expression over its output for each listed column.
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
		rows, cols, err := b.valuesLists(inner, sel.ValuesLists, b.literalTargets(len(sel.ValuesLists), rel, columns, parts), func(row []expr.Expr, items []*pg.Node) error {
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
			identity := b.IdentityOf(rel, columns[c]).Identity
			overridden := identity != 0 && n.Override == pg.OverridingKind_OVERRIDING_USER_VALUE && !b.rule // no row's value is used
			if defaults == len(rows) || overridden && defaults > 0 {
				exprs[c] = &expr.Default{Typing: expr.Of(types.Unknown)}
				for r := range rows {
					if !b.rule { // a stored rule keeps the keyword DEFAULT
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
	q, err := b.insertSelect(sel, s, rel, columns, len(n.Cols))
	b.keepUnknown--
	if err != nil {
		return nil, nil, err
	}
	visible := VisibleTargets(q)
	values := sliceutil.Map(sel.TargetList, func(t *pg.Node) *pg.Node { return t.GetResTarget().Val })
	if err := b.insertWidth(n.Cols, where, len(visible), values); err != nil {
		return nil, nil, err
	}
	exprs := make([]expr.Expr, len(visible))
	for i, t := range visible {
		at := int32(-1)
		if i < len(sel.TargetList) {
			at = Location(sel.TargetList[i].GetResTarget().Val)
		}
		// An untyped literal is read directly as the column's type.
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

// assignRow coerces the values of a row to the types of their columns. It leaves DEFAULT unchanged.
func (b *Binder) assignRow(s *scope, row []expr.Expr, items []*pg.Node, rel *desc.Relation, columns []int16, parts []*part) (err error) {
	for i, e := range row {
		if _, ok := e.(*expr.Default); ok {
			continue
		}
		if row[i], err = b.assignPart(s, e, rel, columns[i], parts[i], Location(items[min(i, len(items)-1)])); err != nil {
			return err
		}
	}
	return nil
}

// insertWidth checks that the number of values, got, matches the column list.
func (b *Binder) insertWidth(list []*pg.Node, where []int32, got int, values []*pg.Node) error {
	switch {
	case got > len(where):
		at := int32(-1)
		if len(values) > len(where) {
			at = Location(values[len(where)])
		}
		return b.Errorf(at, pgerr.SyntaxError, "INSERT has more expressions than target columns")
	case len(list) > got:
		return b.Errorf(where[got], pgerr.SyntaxError, "INSERT has more target columns than expressions")
	}
	return nil
}

// onConflict binds ON CONFLICT.
func (b *Binder) onConflict(s *scope, insert *pg.InsertStmt, change *logical.Change) error {
	if err := b.conflictAction(s, insert, change); err != nil {
		return err
	}
	// A statement that is only checked or stored may precede its index, as functions do in a dump.
	if change.Conflict.Unmatched = insert.OnConflictClause.Infer != nil && len(change.Conflict.Indexes) == 0; b.Inline && change.Conflict.Perhaps == nil {
		return change.Conflict.Err()
	}
	return nil
}

func (b *Binder) conflictAction(s *scope, insert *pg.InsertStmt, change *logical.Change) error {
	n, rel := insert.OnConflictClause, written(s.q, change.Table)
	c := &logical.Conflict{Update: n.Action == pg.OnConflictAction_ONCONFLICT_UPDATE}
	change.Conflict = c
	if n.Infer == nil && c.Update {
		return b.Errorf(n.Location, pgerr.SyntaxError, "ON CONFLICT DO UPDATE requires inference specification or constraint name").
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
			if col.Number > 0 { // a row that is not stored yet has no system columns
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
