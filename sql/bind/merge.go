package bind

import (
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/expr"
	"datapunk/sql/logical"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// mergeStmt binds MERGE: a join of the table and the source, an outer one if rows of the
// source without a match are to be inserted, and the clauses for its rows.
func (b *Binder) mergeStmt(n *pg.MergeStmt, parent *scope) (*logical.Query, error) {
	if err := b.newerMerge(n); err != nil {
		return nil, err
	}
	if n.WithClause.GetRecursive() {
		return nil, pgerr.New(pgerr.SyntaxError, "WITH RECURSIVE is not supported for MERGE statement")
	}
	if rel, err := b.Relation(n.Relation); err == nil && len(rel.Rules) > 0 {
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
	q.out.From = []logical.FromItem{&logical.Join{Kind: kind, Left: t, Right: q.out.From[0], On: on}}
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
	if err := b.guard(q, change); err != nil {
		return nil, err
	}
	b.finish(q)
	return q.out, nil
}

// newerMerge refuses what the grammar knows of later versions.
func (b *Binder) newerMerge(n *pg.MergeStmt) error {
	if len(n.ReturningList) > 0 {
		const word = "returning"
		if at := strings.LastIndex(strings.ToLower(b.sql[:n.ReturningList[0].GetResTarget().Location]), word); at >= 0 {
			return b.Errorf(int32(at), pgerr.SyntaxError, "syntax error at or near \"%s\"", b.sql[at:at+len(word)])
		}
	}
	for _, w := range n.MergeWhenClauses {
		if w.GetMergeWhenClause().MatchKind == pg.MergeMatchKind_MERGE_WHEN_NOT_MATCHED_BY_SOURCE {
			return pgerr.Unsupported("WHEN NOT MATCHED BY SOURCE")
		}
	}
	return nil
}

// clausesNeed is the privileges that the clauses need, and the join that gives their rows.
func clausesNeed(whens []*pg.Node) (desc.Privilege, logical.JoinKind, error) {
	var needs desc.Privilege
	kind := logical.Inner
	last := map[pg.MergeMatchKind]bool{} // a clause without a condition was there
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
	return needs, kind, nil
}

// mergeTarget finds the table of a MERGE.
func (b *Binder) mergeTarget(s *scope, n *pg.RangeVar, needs desc.Privilege) (*logical.TableRef, error) {
	rel, err := b.Relation(n)
	if err != nil {
		return nil, err
	}
	if kind := map[desc.RelKind]string{desc.ViewKind: "views", desc.MatView: "materialized views", desc.SequenceKind: "sequences", desc.ForeignTable: "foreign tables"}[rel.Kind]; kind != "" {
		return nil, pgerr.Newf(pgerr.FeatureNotSupported, "cannot execute MERGE on relation \"%s\"", rel.Name).
			WithDetail("This operation is not supported for %s.", kind)
	}
	return b.target(s, n, "merge into", needs)
}

// mergeSource binds what USING names, which cannot see the table, and leaves both in scope.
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

// mergeWhen binds one WHEN clause. Without a match there is no row of the table to speak of.
func (b *Binder) mergeWhen(s *scope, change *logical.Change, n *pg.MergeWhenClause) (logical.When, error) {
	w := logical.When{Matched: n.MatchKind == pg.MergeMatchKind_MERGE_WHEN_MATCHED}
	own := s.items[0]
	own.reach = w.Matched
	defer func() { own.reach = true }()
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
		w.Set, err = b.setClause(s, n.TargetList, change.Table.Relation)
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
	rel := change.Table.Relation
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
		rows, _, err := b.valuesLists(s, []*pg.Node{list}, func(row []expr.Expr, items []*pg.Node) error {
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
	if b.rule { // which keeps what is written
		var out []logical.Assign
		for i, e := range row {
			out = append(out, logical.Assign{Column: columns[i], Expr: e})
		}
		return out, nil
	}
	return b.insertedRow(s, rel, n.Override, columns, where, parts, row)
}
