package search

import (
	"math"
	"slices"

	"datapunk/catalog/access"
	"datapunk/catalog/desc"
	"datapunk/planner/hint"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// Where no single index is of much help, several are: each gives the keys of the rows that meet a part of the conditions, and
// the rows are fetched whose keys any of them has found (OR), or all (AND).

// keyFinder looks for such a way to read a table.
type keyFinder struct {
	*Search
	f     *logical.TableRef
	table *desc.Relation
	conds []expr.Expr
	own   map[expr.ColumnID]bool
	rows  float64
	hint  *hint.Hint // about the table, or nil
}

// keySet is a way to find keys, and the conditions that all rows of these meet.
type keySet struct {
	node  plan.Node
	meets []expr.Expr
}

// worthKeys is from which cost on a table is worth this search.
const worthKeys = 60

// scan reads a table by the keys that several indexes find, if that costs less than the best other way does.
func (k *keyFinder) scan(base func() *plan.Scan, best float64) (*plan.Scan, error) {
	if !k.asked() && (best < worthKeys || len(k.indexesOf(k.table)) < 2 || k.opts.NoBitmapScan) {
		return nil, nil
	}
	sets, err := k.sets()
	if err != nil || len(sets) == 0 {
		return nil, err
	}
	// The best one comes first; others join it as long as the rows that they spare cost more than their keys.
	chosen, total := keySet{}, math.Inf(1)
	for range sets {
		var next *keySet
		for _, s := range sets {
			if both := k.both(chosen, s); both != nil && k.price(both) < total {
				next, total = both, k.price(both)
			}
		}
		if next == nil {
			break
		}
		chosen = *next
	}
	switch _, several := chosen.node.(*plan.RowKeys); {
	case !k.asked() && (!several || total >= best):
		return nil, nil // one index alone is read better by itself
	case !several:
		chosen = *k.set(&plan.RowKeys{Of: []plan.Node{chosen.node}}, chosen.meets, chosen.node.Estimate().Rows)
	}
	n := base()
	n.Found, n.Conds, n.Filter = chosen.node, chosen.meets, k.conds
	n.Est = plan.Estimate{Rows: k.selected(k.rows, k.conds), Startup: chosen.node.Estimate().Total, Total: total}
	return n, nil
}

// asked tells that a hint leaves no other way to use an index.
func (k *keyFinder) asked() bool {
	return k.hint != nil && k.hint.Ways&(hint.BitmapScan|hint.IndexScan) == hint.BitmapScan
}

// price is what it costs to find keys and to read their rows.
func (k *keyFinder) price(s *keySet) float64 {
	rows := s.node.Estimate().Rows
	return s.node.Estimate().Total + k.cost.Fetch(rows, k.lies(k.table, nil), len(k.conds))
}

// both are the keys that are in two sets.
func (k *keyFinder) both(a, b keySet) *keySet {
	if a.node == nil {
		return &b
	}
	if slices.ContainsFunc(b.meets, func(e expr.Expr) bool { return slices.Contains(a.meets, e) }) {
		return nil
	}
	n := &plan.RowKeys{All: true, Of: []plan.Node{a.node, b.node}}
	if all, ok := a.node.(*plan.RowKeys); ok && all.All {
		n.Of = append(all.Of[:len(all.Of):len(all.Of)], b.node)
	}
	meets := slices.Concat(a.meets, b.meets)
	return k.set(n, meets, math.Max(k.rows*k.share(meets...), 1))
}

// set completes a node of several others.
func (k *keyFinder) set(n *plan.RowKeys, meets []expr.Expr, rows float64) *keySet {
	n.Out, n.Est.Rows = n.Of[0].Output(), rows
	for _, in := range n.Of {
		n.Est.Total += in.Estimate().Total + in.Estimate().Rows*k.cost.SortCompare*math.Log2(in.Estimate().Rows+1)
	}
	n.Est.Startup = n.Est.Total
	return &keySet{n, meets}
}

// sets are those of single indexes, and those of an OR each.
func (k *keyFinder) sets() (sets []keySet, err error) {
	for i, c := range k.conds {
		or, ok := c.(*expr.Or)
		if !ok {
			continue
		}
		n := &plan.RowKeys{}
		for _, arm := range or.Args {
			mine := expr.Conjuncts(arm)
			leaves, err := k.leaves(slices.Concat(mine, k.conds[:i], k.conds[i+1:]), mine)
			if err != nil {
				return nil, err
			}
			if len(leaves) == 0 {
				n = nil
				break
			}
			n.Of = append(n.Of, slices.MinFunc(leaves, func(a, b keySet) int { return int(k.price(&a) - k.price(&b)) }).node)
		}
		if n != nil {
			rows := 0.0
			for _, in := range n.Of {
				rows += in.Estimate().Rows
			}
			sets = append(sets, *k.set(n, []expr.Expr{c}, rows))
		}
	}
	if len(k.conds) > 1 || k.asked() {
		leaves, err := k.leaves(k.conds, k.conds)
		return append(sets, leaves...), err
	}
	return sets, nil
}

// leaves are the indexes that conditions bound, some of which must be among mine.
func (k *keyFinder) leaves(conds, mine []expr.Expr) (leaves []keySet, err error) {
	for _, oid := range k.indexesOf(k.table) {
		index := k.catalog.Relation(oid)
		if !k.usable(index) || k.hint != nil && !k.allowsIndex(k.hint, index) {
			continue
		}
		def := index.Index
		known, _, fits, err := k.implied(index, k.f, conds)
		if err != nil {
			return nil, err
		}
		if !fits {
			continue
		}
		keys, err := k.keyExprs(k.f, def)
		if err != nil {
			return nil, err
		}
		a := k.bind(k.table, def, keys, conds, k.own)
		asked := with(a.asked(conds), known)
		if !slices.ContainsFunc(asked, func(e expr.Expr) bool { return slices.Contains(mine, e) }) || !enough(def, &a) || access.Ability(def).Several && !a.Bounded() {
			continue
		}
		n := &plan.Scan{Table: k.table, Alias: k.f.Alias, Index: index, Range: a.Range, Conds: a.shown, RowMark: true, Bare: true, IndexOnly: true}
		n.Out = []plan.Column{{ID: k.newID(), Typing: expr.Of(types.Bytea), Name: "row mark"}}
		n.Est.Rows = math.Max(k.rows*k.share(asked...), 1)
		n.Est.Total = k.cost.Index(n.Est.Rows, 0)
		if access.Finder(def) != nil {
			n.Est.Total += k.cost.Extents
		}
		leaves = append(leaves, keySet{n, asked})
	}
	return leaves, nil
}
