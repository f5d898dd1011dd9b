package bind

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// mergeStmt binds MERGE as a join of the target and the source, with the WHEN clauses for its rows. The join is an outer join
// if a clause acts on unmatched rows.
func (b *Binder) mergeStmt(n *pg.MergeStmt, parent *scope) (*logical.Query, error) {
	if n.WithClause.GetRecursive() {
		return nil, pgerr.New(pgerr.SyntaxError, "WITH RECURSIVE is not supported for MERGE statement")
	}
	if rel, err := b.Relation(n.Relation); err == nil && !b.asIs && hasEnabledRules(rel) {
		return nil, pgerr.Newf(pgerr.FeatureNotSupported, "cannot execute MERGE on relation \"%s\"", rel.Name).
			WithDetail("MERGE is not supported for relations with rules.")
	}
	s, err := b.open(parent, n.WithClause)
	if err != nil {
		return nil, err
	}
	needs, kind, err := clausesNeed(n.MergeWhenClauses)
	if err != nil {
		return nil, err
	}
	t, err := b.mergeTarget(s, n.Relation, needs)
	if err != nil {
		return nil, err
	}
	rows, err := b.mergeRows(s.q, t, n.Relation)
	if err != nil {
		return nil, err
	}
	if err := b.mergeSource(s, t, n); err != nil {
		return nil, err
	}
	q := s.q
	q.clause = inJoin
	on, err := b.expr(s, n.JoinCondition)
	if err != nil {
		return nil, err
	}
	if on, err = b.toBool(on, "JOIN/ON", Location(n.JoinCondition)); err != nil {
		return nil, err
	}
	change := &logical.Change{Table: t}
	q.out.Command, q.out.Change = logical.Merge, change
	if kind == logical.Left || kind == logical.Full {
		if change.HasSource, err = b.hasRow(s, q.out.From[0]); err != nil {
			return nil, err
		}
		for _, item := range s.items[1:] {
			item.maybe = true
		}
	}
	if view, ok := rows.(*logical.SubqueryRef); ok && (kind == logical.Right || kind == logical.Full) {
		if change.HasTarget, err = b.hasRow(s, view); err != nil {
			return nil, err
		}
	}
	q.out.From = []logical.FromItem{&logical.Join{Kind: kind, Left: rows, Right: q.out.From[0], On: on}}
	for _, node := range n.MergeWhenClauses {
		w, err := b.mergeWhen(s, change, node.GetMergeWhenClause())
		if err != nil {
			return nil, err
		}
		change.Whens = append(change.Whens, w)
	}
	if err := b.newRow(q, change); err != nil {
		return nil, err
	}
	if err := b.returning(s, n.Relation, n.ReturningList, change, s.items[1:]); err != nil {
		return nil, err
	}
	if err := b.guard(q, change); err != nil {
		return nil, err
	}
	if v := q.through; v != nil && v.old.view == nil { // like policies, the views' conditions filter the table before the join
		for _, w := range v.old.where {
			t.Secure = append(t.Secure, expr.Conjuncts(w.Expr)...)
		}
	}
	b.finish(q)
	return q.out, nil
}

// hasRow returns a condition that is false where an outer join has null-extended the item.
func (b *Binder) hasRow(s *scope, item logical.FromItem) (expr.Expr, error) {
	var mark expr.Expr
	switch f := item.(type) {
	case *logical.Join:
		left, err := b.hasRow(s, f.Left)
		if err != nil {
			return nil, err
		}
		right, err := b.hasRow(s, f.Right)
		return &expr.Case{Typing: expr.Bool(), Whens: []expr.When{{Cond: left, Result: expr.NewConst(types.BoolType, true)}}, Else: right}, err
	case *logical.TableRef: // markOf would require a privilege on the system column
		for _, c := range f.Cols {
			if c.Number == systemColumns[0].Number {
				mark = &expr.Column{Typing: expr.Of(c.Type), ID: c.ID, Name: c.Name}
			}
		}
	default:
		mark = b.markOf(s, s, &source{item: item})
	}
	if mark == nil {
		return nil, pgerr.Unsupported("WHEN NOT MATCHED BY SOURCE with this kind of source").WithHint("Put the source in a subquery.")
	}
	return &expr.IsNull{Typing: expr.Bool(), Arg: mark, Not: true}, nil
}

// returningMerge returns the MERGE whose RETURNING list encloses s, or nil.
func returningMerge(s *scope) *query {
	q := s.q
	for q != nil && (q.clause != inReturning || q.out.Command != logical.Merge) {
		q = q.parent
	}
	return q
}

// isMergeAction reports whether a call is merge_action() in MERGE's RETURNING list. Elsewhere the name is free, as in PostgreSQL 15.
func isMergeAction(s *scope, n *pg.FuncCall) bool {
	return len(n.Args) == 0 && len(n.Funcname) == 1 && n.Funcname[0].GetString_().GetSval() == "merge_action" &&
		!n.AggStar && !n.AggWithinGroup && n.AggFilter == nil && n.Over == nil && returningMerge(s) != nil
}

// mergeAction binds merge_action() as a column that the executor supplies.
func (b *Binder) mergeAction(s *scope, location int32) (expr.Expr, error) {
	q := returningMerge(s)
	if q == nil {
		return nil, b.Errorf(location, pgerr.SyntaxError, "MERGE_ACTION() can only be used in the RETURNING list of a MERGE command")
	}
	if q.out.Change.Action == 0 {
		q.out.Change.Action = b.newColumn(q)
	}
	c := &expr.Column{Typing: expr.Of(types.Text), ID: q.out.Change.Action, Name: "merge_action"}
	b.noteOuter(c, s)
	return c, nil
}

var matchKinds = map[pg.MergeMatchKind]logical.MatchKind{
	pg.MergeMatchKind_MERGE_WHEN_MATCHED:               logical.Matched,
	pg.MergeMatchKind_MERGE_WHEN_NOT_MATCHED_BY_TARGET: logical.NotMatchedByTarget,
	pg.MergeMatchKind_MERGE_WHEN_NOT_MATCHED_BY_SOURCE: logical.NotMatchedBySource,
}

// clausesNeed returns the privileges that the WHEN clauses need, and the kind of join that produces their rows.
func clausesNeed(whens []*pg.Node) (desc.Privilege, logical.JoinKind, error) {
	var needs desc.Privilege
	kind := logical.Inner
	last := map[pg.MergeMatchKind]bool{} // an unconditional clause of this kind was seen
	for _, node := range whens {
		w := node.GetMergeWhenClause()
		if last[w.MatchKind] {
			return 0, 0, pgerr.New(pgerr.SyntaxError, "unreachable WHEN clause specified after unconditional WHEN clause")
		}
		last[w.MatchKind] = w.Condition == nil
		switch w.CommandType {
		case pg.CmdType_CMD_INSERT:
			needs, kind = needs|desc.Insert, logical.Right
		case pg.CmdType_CMD_UPDATE:
			needs |= desc.Update
		case pg.CmdType_CMD_DELETE:
			needs |= desc.Delete
		default:
			needs |= desc.Select
		}
	}
	if _, bySource := last[pg.MergeMatchKind_MERGE_WHEN_NOT_MATCHED_BY_SOURCE]; bySource && kind == logical.Right {
		kind = logical.Full
	} else if bySource {
		kind = logical.Left
	}
	return needs, kind, nil
}

// mergeTarget finds the table of a MERGE.
func (b *Binder) mergeTarget(s *scope, n *pg.RangeVar, needs desc.Privilege) (*logical.TableRef, error) {
	rel, err := b.Relation(n)
	if err != nil {
		return nil, err
	}
	if rel.Kind == desc.ViewKind && rel.OID >= desc.FirstUser {
		return b.mergeView(s.q, rel, n, needs)
	}
	if kind := map[desc.RelKind]string{desc.ViewKind: "views", desc.MatView: "materialized views", desc.SequenceKind: "sequences", desc.ForeignTable: "foreign tables"}[rel.Kind]; kind != "" && !rel.Windowed() {
		return nil, pgerr.Newf(pgerr.FeatureNotSupported, "cannot execute MERGE on relation \"%s\"", rel.Name).
			WithDetail("This operation is not supported for %s.", kind)
	}
	return b.target(s, n, "merge into", needs)
}

// mergeSource binds the source of MERGE, which cannot reference the target, and leaves both in scope.
func (b *Binder) mergeSource(s *scope, t *logical.TableRef, n *pg.MergeStmt) error {
	own := b.targetSource(s, t, n.Relation)
	own.reach, own.named, t.Target = false, false, false
	s.items, s.hidden = append(s.items, own), append(s.hidden, own.name)
	if err := b.fromClause(s, []*pg.Node{n.SourceRelation}); err != nil {
		return err
	}
	own.named, t.Target, s.hidden = true, true, s.hidden[1:]
	for _, item := range s.items[1:] {
		if item.named && item.name == own.name {
			return pgerr.Newf(pgerr.DuplicateAlias, "name \"%s\" specified more than once", own.name).
				WithDetail("The name is used both as MERGE target table and data source.")
		}
	}
	return nil
}

// mergeWhen binds one WHEN clause. It cannot refer to the side of the join that has no row.
func (b *Binder) mergeWhen(s *scope, change *logical.Change, n *pg.MergeWhenClause) (logical.When, error) {
	w := logical.When{Match: matchKinds[n.MatchKind]}
	s.items[0].reach = true
	for i, item := range s.items {
		if item.reach && (i == 0 && w.Match == logical.NotMatchedByTarget || i > 0 && w.Match == logical.NotMatchedBySource) {
			item.reach = false
			defer func() { item.reach = true }()
		}
	}
	var err error
	if n.Condition != nil {
		s.q.clause = inMergeWhen
		if w.Cond, err = b.expr(s, n.Condition); err != nil {
			return w, err
		}
		if w.Cond, err = b.toBool(w.Cond, "WHEN", Location(n.Condition)); err != nil {
			return w, err
		}
	}
	switch n.CommandType {
	case pg.CmdType_CMD_INSERT:
		w.Command = logical.Insert
		w.Overriding = overriding[n.Override]
		w.Set, err = b.mergeInsert(s, change, n)
	case pg.CmdType_CMD_UPDATE:
		w.Command = logical.Update
		s.q.clause = inUpdateSource
		w.Set, err = b.setClause(s, n.TargetList, written(s.q, change.Table))
		for _, a := range w.Set {
			change.Named = append(change.Named, a.Column)
		}
	case pg.CmdType_CMD_DELETE:
		w.Command = logical.Delete
	}
	return w, err
}

// mergeInsert binds the new row of an INSERT.
func (b *Binder) mergeInsert(s *scope, change *logical.Change, n *pg.MergeWhenClause) ([]logical.Assign, error) {
	rel := written(s.q, change.Table)
	columns, where, subs, err := b.insertColumns(rel, &pg.InsertStmt{Cols: n.TargetList})
	if err != nil {
		return nil, err
	}
	parts, err := b.insertParts(rel, columns, subs, where)
	if err != nil {
		return nil, err
	}
	var row []expr.Expr
	if len(n.Values) > 0 {
		s.q.clause = inMergeInsert
		list := &pg.Node{Node: &pg.Node_List{List: &pg.List{Items: n.Values}}}
		rows, _, err := b.valuesLists(s, []*pg.Node{list}, nil, func(row []expr.Expr, items []*pg.Node) error {
			if err := b.insertWidth(n.TargetList, where, len(row), items); err != nil {
				return err
			}
			return b.assignRow(s, row, items, rel, columns, parts)
		})
		if err != nil {
			return nil, err
		}
		row = rows[0]
	}
	change.Named = append(change.Named, columns[:len(row)]...)
	if b.rule { // a rule is stored as written
		var out []logical.Assign
		for i, e := range row {
			out = append(out, logical.Assign{Column: columns[i], Expr: e})
		}
		return out, nil
	}
	return b.insertedRow(s, rel, n.Override, columns, where, parts, row)
}

func hasEnabledRules(rel *desc.Relation) bool {
	return slices.ContainsFunc(rel.Rules, func(r desc.Rule) bool { return r.Enabled != 'D' })
}
