package search

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/planner/clause"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/sql/proof"
)

// modify plans INSERT, UPDATE, DELETE and MERGE.
func (s *Search) modify(q *logical.Query) (plan.Node, error) {
	c := *q.Change
	c.Conflict = s.resolveArbiters(c.Conflict)
	if err := c.Conflict.Err(); err != nil {
		return nil, err
	}
	s.Modifies = s.Modifies || q.Command != logical.Insert
	if c.Table.Relation.Kind == desc.ViewKind || c.Table.Relation.OID < desc.FirstUser {
		return s.insteadOf(q, &c)
	}
	if err := s.checkWritable(q.Command, c.Table.Relation); err != nil {
		return nil, err
	}
	s.Result.Routes = s.Result.Routes || c.Table.Relation.Partition != nil && q.Command != logical.Delete
	s.recordOverwrites(q.Command, &c)
	cols := c.NewRow
	if cols == nil {
		cols = c.Table.Cols
	}
	indexes, err := s.indexExprs(c.Table.Relation, cols)
	if err != nil {
		return nil, err
	}
	if q.Command == logical.Insert {
		returning, out, err := s.prepareChange(&c)
		if err != nil {
			return nil, err
		}
		var in plan.Node = &plan.Result{Base: plan.Base{Est: plan.Estimate{Rows: 1}}}
		if c.Source != nil {
			if in, err = s.query(c.Source); err != nil {
				return nil, err
			}
		}
		n := &plan.Insert{Unary: plan.Unary{Input: in}, Change: &c, Indexes: indexes, Returning: returning}
		n.Out, n.Est = out, *in.Estimate()
		return n, nil
	}
	var unused []expr.ColumnID
	if s.deletesNarrowly(q) {
		s.needIndexColumns(c.Table, indexes)
	} else {
		unused = s.needAllColumns(&c)
	}
	current, ofCursor := q.Where.(*expr.CurrentOf)
	if ofCursor {
		all := *q
		all.Where = nil
		q = &all
	}
	s.KeepQualOrder = q.Barred
	node, err := s.from(q.From, expr.Conjuncts(q.Where))
	s.KeepQualOrder = false
	if err != nil {
		return nil, err
	}
	if err := s.foreignTargets(q.Command, c.Table, node, ofCursor); err != nil {
		return nil, err
	}
	mark, ok := s.addRowMark(node, c.Table)
	if q.Command != logical.Merge && len(unused) > 0 {
		deferLargeValues(node, c.Table, unused)
	}
	if ofCursor {
		plan.Walk(node, func(n plan.Node) {
			if scan, is := n.(*plan.Scan); is && scan.RowMark {
				scan.Cursor, scan.CursorExpr, scan.Index, scan.Est.Rows = current.Cursor, current.Named, nil, 1
			}
		})
	}
	if !ok {
		// The planner has proved that no row matches, so the input does not scan the table and has no row mark column.
		mark = 0
	}
	refreshOutputs(node)
	// This must follow the planning of FROM, which pulls up subqueries whose columns the statement may reference.
	returning, out, err := s.prepareChange(&c)
	if err != nil {
		return nil, err
	}
	old := make([]plan.Column, 0, len(c.Table.Cols))
	for _, col := range c.Table.Cols {
		if col.Number > 0 {
			old = append(old, clause.PlanColumn(col))
		}
	}
	rows := q
	if j, ok := q.From[0].(*logical.Join); ok && q.Command == logical.Merge {
		rows = &logical.Query{Where: j.On}
	}
	check, err := s.recheck(rows, c.Table)
	if err != nil {
		return nil, err
	}
	if q.Command == logical.Merge {
		n := &plan.Merge{Unary: plan.Unary{Input: node}, Change: &c, Mark: mark, Old: old, Indexes: indexes,
			Returning: returning, Recheck: check}
		n.Out, n.Est = out, *node.Estimate()
		if c.HasSource != nil {
			n.Rejoin = check
			n.Recheck, err = s.recheck(&logical.Query{}, c.Table)
		}
		return n, err
	}
	if q.Command == logical.Update {
		n := &plan.Update{Unary: plan.Unary{Input: node}, Change: &c, Mark: mark, Old: old, Indexes: indexes,
			Returning: returning, Recheck: check}
		n.Out, n.Est = out, *node.Estimate()
		return n, nil
	}
	n := &plan.Delete{Unary: plan.Unary{Input: node}, Change: &c, Mark: mark, Old: old, Indexes: indexes,
		Returning: returning, Recheck: check}
	n.Out, n.Est = out, *node.Estimate()
	return n, nil
}

// insteadOf plans a modification of a view with INSTEAD OF triggers, or of a system catalog.
func (s *Search) insteadOf(q *logical.Query, c *logical.Change) (plan.Node, error) {
	var in plan.Node = &plan.Result{Base: plan.Base{Est: plan.Estimate{Rows: 1}}}
	var err error
	n := &plan.InsteadOf{Command: q.Command, Change: c}
	switch {
	case q.Command != logical.Insert:
		s.needAllColumns(c)
		s.KeepQualOrder = q.Barred
		in, err = s.from(q.From, expr.Conjuncts(q.Where))
		s.KeepQualOrder = false
		if err != nil {
			return nil, err
		}
		refreshOutputs(in)
		for _, col := range c.Table.Cols {
			if col.Number <= 0 {
				continue
			}
			e, err := s.prepareExpr(&expr.Column{Typing: expr.Typing{T: col.Type, M: col.Mod, C: col.Collation},
				ID: col.ID, Name: col.Name})
			if err != nil {
				return nil, err
			}
			n.Old = append(n.Old, e)
		}
	case c.Source != nil:
		if in, err = s.query(c.Source); err != nil {
			return nil, err
		}
	}
	n.Input, n.Est = in, *in.Estimate()
	n.Returning, n.Out, err = s.prepareChange(c)
	return n, err
}

// Member plans the expressions that are needed to modify one partition or inheritance child of a statement's target. c
// describes the modification of that table. It returns a prepared copy of c, and the table's index expressions.
func (s *Search) Member(c *logical.Change) (*logical.Change, []plan.IndexExprs, error) {
	out := *c
	if _, _, err := s.prepareChange(&out); err != nil {
		return nil, nil, err
	}
	indexes, err := s.indexExprs(c.Table.Relation, c.NewRow)
	return &out, indexes, err
}

// needAllColumns makes the scan of the target table read every column, since the new row is built from the old one. It
// returns the variable-width columns that no expression uses, whose large values the scan need not fetch.
func (s *Search) needAllColumns(c *logical.Change) (unused []expr.ColumnID) {
	for _, col := range c.Table.Cols {
		if col.Number <= 0 || s.Needed[col.ID] {
			continue
		}
		if s.Needed[col.ID] = true; col.Type.Len < 0 {
			unused = append(unused, col.ID)
		}
	}
	return unused
}

// deferLargeValues lets the scans of an UPDATE's or DELETE's target table skip the large values of the columns in
// unused, which no expression reads. See plan.Scan.Deferred.
func deferLargeValues(input plan.Node, target *logical.TableRef, unused []expr.ColumnID) {
	plan.Walk(input, func(n plan.Node) {
		scan, ok := n.(*plan.Scan)
		if !ok || scan.KeysOnly || scan.Parent != target && scan.Ref != target {
			return
		}
		for i, number := range scan.Numbers {
			if slices.Contains(unused, scan.Out[i].ID) {
				scan.Deferred = append(scan.Deferred, number)
			}
		}
	})
}

// prepareChange prepares all expressions of an INSERT, UPDATE, DELETE or MERGE for execution (see prepareExpr), and
// stores them in c. It returns the expressions of RETURNING and their output columns.
func (s *Search) prepareChange(c *logical.Change) ([]expr.Expr, []plan.Column, error) {
	var err error
	assigns := func(list []logical.Assign) []logical.Assign {
		out := make([]logical.Assign, len(list))
		for i, a := range list {
			out[i].Column = a.Column
			if out[i].Expr, err = s.prepareExpr(a.Expr); err != nil {
				return nil
			}
		}
		return out
	}
	for _, list := range []*[]logical.Assign{&c.Full, &c.Generated} {
		if *list = assigns(*list); err != nil {
			return nil, nil, err
		}
	}
	if c.Values, err = s.prepareExprs(c.Values); err != nil {
		return nil, nil, err
	}
	checks := make([]logical.CheckExpr, len(c.Checks))
	for i, k := range c.Checks {
		checks[i].Name, checks[i].View = k.Name, k.View
		if checks[i].Expr, err = s.prepareExpr(k.Expr); err != nil {
			return nil, nil, err
		}
	}
	c.Checks = checks
	guards := func(list []logical.Guard) []logical.Guard {
		out := slices.Clone(list)
		for i := range out {
			if err == nil {
				out[i].Expr, err = s.prepareExpr(out[i].Expr)
			}
		}
		return out
	}
	if c.Inserted, c.Updated = guards(c.Inserted), guards(c.Updated); err != nil {
		return nil, nil, err
	}
	if c.Conflict != nil {
		conflict := *c.Conflict
		if conflict.Set = assigns(conflict.Set); err != nil {
			return nil, nil, err
		}
		if conflict.Where, err = s.prepareExpr(conflict.Where); err != nil {
			return nil, nil, err
		}
		if conflict.Guards = guards(conflict.Guards); err != nil {
			return nil, nil, err
		}
		c.Conflict = &conflict
	}
	whens := make([]logical.When, len(c.Whens))
	for i, w := range c.Whens {
		if w.Set = assigns(w.Set); err != nil {
			return nil, nil, err
		}
		if w.Cond, err = s.prepareExpr(w.Cond); err != nil {
			return nil, nil, err
		}
		if w.Guards = guards(w.Guards); err != nil {
			return nil, nil, err
		}
		whens[i] = w
	}
	c.Whens = whens
	if c.HasSource, err = s.prepareExpr(c.HasSource); err != nil {
		return nil, nil, err
	}
	if c.HasTarget, err = s.prepareExpr(c.HasTarget); err != nil {
		return nil, nil, err
	}
	return s.returning(c)
}

func (s *Search) returning(c *logical.Change) ([]expr.Expr, []plan.Column, error) {
	var list []expr.Expr
	var out []plan.Column
	for _, t := range c.Returning {
		e, err := s.prepareExpr(t.Expr)
		if err != nil {
			return nil, nil, err
		}
		list = append(list, e)
		out = append(out, plan.Column{ID: t.ID, Typing: clause.TypingOf(e), Name: t.Name})
	}
	return list, out, nil
}

// indexExprs binds the expressions and predicates of a table's indexes.
func (s *Search) indexExprs(rel *desc.Relation, cols []logical.Col) ([]plan.IndexExprs, error) {
	var out []plan.IndexExprs
	for _, oid := range rel.Indexes {
		x := s.Catalog.Relation(oid)
		if x == nil {
			continue
		}
		e := plan.IndexExprs{Index: oid, Keys: make([]expr.Expr, len(x.Index.Keys))}
		special := x.Index.Predicate != ""
		var err error
		for i, k := range x.Index.Keys {
			if k.Column == 0 {
				special = true
				if e.Keys[i], err = s.Opts.Stored(k.Expr, logical.ColumnsFor(k.Expr, rel, cols)); err != nil {
					return nil, err
				}
			}
		}
		if x.Index.Predicate != "" {
			if e.Predicate, err = s.Opts.Stored(x.Index.Predicate,
				logical.ColumnsFor(x.Index.Predicate, rel, cols)); err != nil {
				return nil, err
			}
		}
		if special {
			out = append(out, e)
		}
	}
	return out, nil
}

// resolveArbiters completes the arbiter indexes of ON CONFLICT (…) WHERE … if that WHERE clause has parameters. In a
// custom plan it adds the partial unique indexes whose predicates the clause implies for the current values.
func (s *Search) resolveArbiters(conflict *logical.Conflict) *logical.Conflict {
	if conflict == nil || conflict.Perhaps == nil || !s.Opts.Fixed {
		return conflict
	}
	c, given := *conflict, expr.Conjuncts(s.estimator.InlineParams([]expr.Expr{conflict.Given})[0])
	for _, x := range c.Perhaps {
		if proof.Implies(s.Operator, given, s.Fold(x.Predicate)) {
			c.Indexes, c.Unmatched = append(slices.Clip(c.Indexes), x.Index), false
		}
	}
	return &c
}

// recordOverwrites records in the plan how a statement may update or delete existing rows.
func (s *Search) recordOverwrites(command logical.Command, c *logical.Change) {
	note := func(command logical.Command, upsert bool) {
		if command == logical.Update || command == logical.Delete {
			s.Result.Overwrites = append(s.Result.Overwrites,
				plan.Overwrite{Table: c.Table.Relation, Only: c.Table.Only, Command: command, Upsert: upsert})
		}
	}
	note(command, false)
	for _, w := range c.Whens {
		note(w.Command, false)
	}
	if c.Conflict != nil && c.Conflict.Update {
		note(logical.Update, true)
	}
}
