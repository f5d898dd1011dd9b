package search

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/planner/estimate"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/fdw"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/collate"
)

// foreignTable is what a search has learned from the wrapper of a table.
type foreignTable struct {
	wrapper  fdw.Wrapper
	table    *fdw.Table
	estimate fdw.Estimate
	err      error
}

// foreignTable asks the wrapper for an estimate, once per search.
func (s *Search) foreignTable(rel *desc.Relation) *foreignTable {
	t := s.foreign[rel.OID]
	if t != nil {
		return t
	}
	t = &foreignTable{}
	if t.wrapper, t.table, t.err = fdw.Open(s.catalog, rel); t.err == nil {
		t.estimate = t.wrapper.Estimate(s.opts.Env, t.table)
	}
	if s.foreign == nil {
		s.foreign = map[types.OID]*foreignTable{}
	}
	s.foreign[rel.OID] = t
	return t
}

// foreignPaths reads a foreign table. It has no ordered or parameterized paths.
type foreignPaths struct{}

func (foreignPaths) Paths(rel *baseRel, predicates, order []expr.Expr, _ float64) error {
	s, f := rel.search, rel.ref
	t := s.foreignTable(f.Relation)
	if t.err != nil || rel.outer != nil || order != nil {
		return t.err
	}
	if f.Sample != nil {
		return pgerr.Unsupported("TABLESAMPLE on the parent of foreign table \"%s\"", f.Relation.Name)
	}
	n := &plan.ForeignScan{Table: f.Relation, Alias: f.Alias, Of: f.Of, Filter: predicates}
	n.Out, n.Numbers = s.readColumns(f)
	for i, c := range n.Out {
		if n.Numbers[i] > 0 {
			n.Pushed = append(n.Pushed, pushable(c, t.table.Index(n.Numbers[i]), predicates, rel.own)...)
		}
	}
	if e, ok := t.wrapper.(fdw.Explainer); ok {
		env := s.opts.Env
		n.Explain = func(costs bool) []fdw.Property { return e.Explain(env, t.table, costs) }
	}
	perRow := t.estimate.PerRow + float64(len(predicates))*s.cost.FilterRow
	n.Est = plan.Estimate{Rows: s.selected(rel.rows, predicates), Startup: t.estimate.Startup,
		Total: t.estimate.Startup + rel.rows*perRow + s.dear(rel.rows, predicates)}
	rel.add(n)
	return nil
}

// pushable returns the comparisons of a column with values that an external reader can apply without knowing collations.
func pushable(c plan.Column, index int, conds []expr.Expr, own map[expr.ColumnID]bool) (list []plan.Told) {
	key := &expr.Column{Typing: c.Typing, ID: c.ID, Name: c.Name}
	for _, cond := range conds {
		op, value, ok := compared(cond, key, own, &desc.IndexKey{})
		if ok && (!c.T.Collatable() || op == "=" && !estimate.Loose(cond.(*expr.Call)) || collate.Bytewise(uint32(cond.(*expr.Call).Under()))) {
			list = append(list, plan.Told{Column: index, Op: op, Value: value})
		}
	}
	return list
}

// writable returns the error for a command on a foreign table, and nil for other tables.
func (s *Search) writable(command logical.Command, rel *desc.Relation) error {
	switch {
	case rel.Source == nil:
		return nil
	case command == logical.Insert:
		return catalog.Unwritable(s.catalog, rel, "insert into")
	case command == logical.Update:
		return catalog.Unwritable(s.catalog, rel, "update")
	case command == logical.Delete:
		return catalog.Unwritable(s.catalog, rel, "delete from")
	}
	return pgerr.Newf(pgerr.FeatureNotSupported, "cannot execute MERGE on relation \"%s\"", rel.Name).
		WithDetail("This operation is not supported for foreign tables.")
}

// childrenWritable applies writable to the foreign children of a target that remain after pruning.
func (s *Search) childrenWritable(command logical.Command, target *logical.TableRef, input plan.Node) (err error) {
	if s.foreign == nil {
		return nil
	}
	plan.Walk(input, func(n plan.Node) {
		if scan, ok := n.(*plan.ForeignScan); ok && scan.Of == target && err == nil {
			err = s.writable(command, scan.Table)
		}
	})
	return err
}
