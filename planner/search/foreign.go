package search

import (
	"cmp"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/planner/estimate"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/collate"
	"datapunk/types/vector"
)

// foreignTable is what a search has learned from the wrapper of a table.
type foreignTable struct {
	wrapper  fdw.Wrapper
	table    *fdw.Table
	estimate fdw.Estimate
	err      error
	remote   map[types.OID]*fdw.RemoteTable // by user
}

// foreignTable asks the wrapper for an estimate, once per search.
func (s *Search) foreignTable(rel *desc.Relation) *foreignTable {
	t := s.foreign[rel.OID]
	if t != nil {
		return t
	}
	t = &foreignTable{remote: map[types.OID]*fdw.RemoteTable{}}
	if t.wrapper, t.table, t.err = fdw.Open(s.catalog, rel); t.err == nil {
		t.estimate = t.wrapper.Estimate(s.opts.Env, t.table)
	}
	if s.foreign == nil {
		s.foreign = map[types.OID]*foreignTable{}
	}
	s.foreign[rel.OID] = t
	return t
}

// foreignRef is foreignTable for a reference, which a SQL source also describes.
func (s *Search) foreignRef(f *logical.TableRef) *foreignTable {
	t := s.foreignTable(f.Relation)
	if t.err == nil {
		t.err = fdw.CheckUnrestricted(s.opts.Env)
	}
	if source, ok := t.wrapper.(fdw.SQLSource); ok && t.err == nil && t.remote[f.User] == nil {
		if t.remote[f.User], t.err = source.Describe(s.opts.Env, t.table, f.User); t.err == nil {
			t.estimate.Rows = cmp.Or(t.remote[f.User].Rows, t.estimate.Rows)
		}
	}
	return t
}

// seeksRemote reports whether a scan compares an indexed remote column with a column of an outer row.
func seeksRemote(n *plan.ForeignScan, outer map[expr.ColumnID]bool) bool {
	return n.Source != nil && slices.ContainsFunc(n.Pushed, func(p plan.Told) bool {
		c := n.Source.Columns[p.Column]
		return p.Op == "=" && c.Indexed && c.Opaque == "" && mentionsAny(p.Value, outer) &&
			p.Value.Type().OID < desc.FirstUser && collate.Bytewise(uint32(p.Value.Collation()))
	})
}

// explainForeign returns the lines that a wrapper adds to EXPLAIN.
func explainForeign(env *function.Env, n *plan.ForeignScan, costs bool) (lines []fdw.Property) {
	if e, ok := n.Wrapper.(fdw.Explainer); ok {
		lines = e.Explain(env, n.Foreign, costs)
	}
	filterer, ok := n.Wrapper.(fdw.Filterer)
	if !ok {
		return lines
	}
	r := n.Request(func(e expr.Expr) (*vector.Vector, bool) {
		if c, ok := e.(*expr.Const); ok {
			return c.Value, true
		}
		return nil, true
	})
	return append(lines, filterer.ExplainScan(env, r)...)
}

// lockForeign has the scans of a reference lock their rows remotely.
func lockForeign(node plan.Node, t *logical.TableRef, k logical.Locking) {
	plan.Walk(node, func(n plan.Node) {
		if scan, ok := n.(*plan.ForeignScan); ok && (scan.Ref == t || scan.Of == t) && (scan.Lock == nil || scan.Lock.Strength < k.Strength) {
			scan.Lock = new(k)
		}
	})
}

// foreignPaths reads a foreign table. It has no ordered paths: the pushdown pass moves sorts to the source.
type foreignPaths struct{}

func (foreignPaths) Paths(rel *baseRel, predicates, order []expr.Expr, _ float64) error {
	s, f := rel.search, rel.ref
	t := s.foreignRef(f)
	if t.err != nil || order != nil {
		return t.err
	}
	if f.Sample != nil {
		return pgerr.Unsupported("TABLESAMPLE on the parent of foreign table \"%s\"", f.Relation.Name)
	}
	n := &plan.ForeignScan{Table: f.Relation, Alias: f.Alias, Ref: f, Of: f.Of, Filter: predicates,
		Wrapper: t.wrapper, Foreign: t.table, Source: t.remote[f.User]}
	s.barriers = s.barriers || s.barred || len(f.Secure) > 0
	n.Out, n.Numbers = s.readColumns(f)
	for i, c := range n.Out {
		if n.Numbers[i] > 0 {
			n.Pushed = append(n.Pushed, pushable(c, t.table.Index(n.Numbers[i]), predicates, rel.own)...)
		}
	}
	if rel.outer != nil && !seeksRemote(n, rel.outer) {
		return nil
	}
	env := s.opts.Env
	n.Explain = func(n *plan.ForeignScan, costs bool) []fdw.Property { return explainForeign(env, n, costs) }
	perRow := t.estimate.PerRow + float64(len(predicates))*s.cost.FilterRow
	n.Est = plan.Estimate{Rows: s.selected(rel.rows, predicates), Startup: t.estimate.Startup,
		Total: t.estimate.Startup + rel.rows*perRow + s.subqueryCost(rel.rows, predicates)}
	if rel.outer != nil {
		n.Est.Total = t.estimate.Startup + n.Est.Rows*perRow
	}
	rel.add(n)
	return nil
}

// pushable returns the comparisons of a column with values that an external reader can apply without knowing collations.
func pushable(c plan.Column, index int, conds []expr.Expr, own map[expr.ColumnID]bool) (list []plan.Told) {
	key := &expr.Column{Typing: c.Typing, ID: c.ID, Name: c.Name}
	for _, cond := range conds {
		op, value, ok := compared(cond, key, own, &desc.IndexKey{})
		if ok && (!c.T.Collatable() || op == "=" && !estimate.Loose(cond.(*expr.Call)) || collate.Bytewise(uint32(cond.(*expr.Call).Under()))) {
			list = append(list, plan.Told{Column: index, Op: op, Value: value, Cond: cond})
		}
	}
	return list
}

// writable returns the error for a command on a foreign table, and nil for other tables.
func (s *Search) writable(command logical.Command, rel *desc.Relation) error {
	if rel.Source == nil {
		return nil
	}
	if c, ok := map[logical.Command]fdw.Command{logical.Insert: fdw.Insert, logical.Update: fdw.Update, logical.Delete: fdw.Delete}[command]; ok {
		_, _, err := fdw.OpenModifier(s.catalog, rel, c)
		return cmp.Or(fdw.CheckUnrestricted(s.opts.Env), err)
	}
	return pgerr.Newf(pgerr.FeatureNotSupported, "cannot execute MERGE on relation \"%s\"", rel.Name).
		WithDetail("This operation is not supported for foreign tables.")
}

// foreignTargets checks and flags the foreign scans of a target that remain after pruning.
func (s *Search) foreignTargets(command logical.Command, target *logical.TableRef, input plan.Node, ofCursor bool) (err error) {
	if s.foreign == nil {
		return nil
	}
	plan.Walk(input, func(n plan.Node) {
		scan, ok := n.(*plan.ForeignScan)
		if !ok || scan.Of != target && scan.Ref != target || err != nil {
			return
		}
		identifier, asks := scan.Wrapper.(fdw.RowIdentifier)
		switch scan.Target, err = true, s.writable(command, scan.Table); {
		case err != nil:
		case ofCursor:
			err = pgerr.New(pgerr.FeatureNotSupported, "WHERE CURRENT OF is not supported for this table type")
		case asks:
			scan.Source.RowID, err = identifier.RowID(s.opts.Env, scan.Foreign, scan.Ref.User)
		case scan.Source.RowID == nil:
			err = pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "cannot identify the rows of foreign table \"%s\"", scan.Table.Name).
				WithHint("The remote table needs a primary key.")
		}
	})
	return err
}

// onOneServer reports whether a tree reads nothing but tables of one SQL source.
func onOneServer(node plan.Node) bool {
	servers := map[types.OID]bool{}
	plan.Walk(node, func(n plan.Node) {
		if scan, ok := n.(*plan.ForeignScan); ok && scan.Source != nil {
			servers[scan.Foreign.Server.OID] = true
		} else if len(n.Inputs()) == 0 {
			servers[0] = true
		}
	})
	return len(servers) == 1 && !servers[0]
}
