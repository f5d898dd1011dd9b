package joinorder

import (
	"cmp"
	"math/bits"
	"slices"

	"datapunk/internal/pgerr"
	"datapunk/internal/threshold"
	"datapunk/planner/costsize"
	"datapunk/planner/plan"
	"datapunk/sql/logical"
)

// Enumerate finds the best order in which to join rels. Up to CollapseLimit relations it uses dynamic programming over
// subsets (DPsub in Moerkotte and Neumann, VLDB 2006), and beyond that a greedy search. specials are semi-joins,
// anti-joins and left joins, whose placement is chosen too; each counts as one more relation.
func (en *Enumerator) Enumerate(rels []*Relation, joins []Condition, specials []*SpecialJoin) (Best, error) {
	n := len(rels) + len(specials)
	if n == 1 {
		if rels[0].Deps != 0 {
			return Best{}, pgerr.Internal("relation depends on itself")
		}
		return rels[0].Best, nil
	}
	if en.Opts.CollapseLimit == 1 {
		node, err := en.inWrittenOrder(rels, joins)
		return Best{Cheapest: node}, err
	}
	if n > en.Opts.CollapseLimit || len(specials) == 0 && en.isLargeCatalogJoin(rels) {
		node, err := en.greedy(rels, joins)
		return Best{Cheapest: node}, err
	}
	table := make([]*Best, 1<<n)
	for i, r := range rels {
		table[1<<i] = &r.Best
	}
	groups := connectedComponents(rels, joins)
	var parts []uint64
	for set := uint64(3); set < 1<<n; set++ {
		if bits.OnesCount64(set) < 2 {
			continue
		}
		for i, h := range specials {
			without := set &^ (1 << (len(rels) + i))
			if without == set || table[without] == nil {
				continue
			}
			if h = h.applicableTo(without); h == nil {
				continue
			}
			if err := en.trySpecialJoin(table, rels, set, without, h); err != nil {
				return Best{}, err
			}
		}
		// Try the ways to split set into two join inputs: first those with a join condition between the inputs, then
		// cross products. A cross product of whole connected components of the join graph is always tried, because a
		// condition on three relations may become usable only after two of them have been combined.
		for _, cross := range []bool{false, true} {
			known := table[set] != nil
			if cross && known && len(groups) == 1 && en.leading == nil {
				break
			}
			parts = parts[:0]
			for left := (set - 1) & set; left > 0; left = (left - 1) & set {
				right := set &^ left
				l, r := table[left], table[right]
				if l == nil || r == nil || (!cross && !connected(joins, left, right) && r.Deps&left == 0) {
					continue
				}
				if cross && !joinsWholeComponents(groups, left, right) &&
					(known || bits.OnesCount64(set) > 3 ||
						l.Cheapest.Estimate().Rows*r.Cheapest.Estimate().Rows > maxCrossProductRows) &&
					!en.inLeading(l.Cheapest, r.Cheapest) {
					continue
				}
				parts = append(parts, left)
			}
			// Try the split with the cheapest left input first. It is often the best, and knowing its cost lets the
			// others be rejected early.
			slices.SortStableFunc(parts, func(a, b uint64) int {
				return cmp.Compare(table[a].Cheapest.Estimate().Total, table[b].Cheapest.Estimate().Total)
			})
			for _, left := range parts {
				if err := en.tryInnerJoin(table, rels, joins, set, left, set&^left); err != nil {
					return Best{}, err
				}
			}
		}
	}
	final := table[1<<n-1]
	if final == nil || final.Deps != 0 {
		return Best{}, pgerr.Internal("no join order found")
	}
	return *final, nil
}

// worthUniquifying reports whether it is worth costing a semi-join the other way round: as a loop over values, the
// distinct keys of its right side, that looks each up in the left side. join is the best ordinary plan.
func (en *Enumerator) worthUniquifying(values, join plan.Node) bool {
	v := values.Estimate()
	return en.goal.Current != nil || en.Opts.Hints != nil ||
		v.Total+v.Rows*(en.Cost.Rescan+en.Cost.Key(0)) < join.Estimate().Total
}

// maxCrossProductRows is the largest cross product, of at most three relations, that is tried although the join graph
// does not require it. Such a product can pay off: two small tables together may supply the whole key of a large one.
const maxCrossProductRows = 10_000

// connectedComponents returns the components of the join graph, whose edges are binary conditions and lateral
// references.
func connectedComponents(rels []*Relation, joins []Condition) (groups []uint64) {
	for left := uint64(1)<<len(rels) - 1; left != 0; {
		group := left & -left
		for before := uint64(0); before != group; {
			before = group
			for _, j := range joins {
				if bits.OnesCount64(j.Rels) == 2 && j.Rels&group != 0 {
					group |= j.Rels
				}
			}
			for i, r := range rels {
				if r.Deps&group != 0 {
					group |= 1 << i
				}
			}
		}
		groups = append(groups, group)
		left &^= group
	}
	return groups
}

// joinsWholeComponents reports whether a cross product of two sets of relations respects groups, the connected
// components of the join graph: no component is partly in a set, and one of the sets is exactly one component.
func joinsWholeComponents(groups []uint64, left, right uint64) bool {
	one, all := false, uint64(0)
	for _, g := range groups {
		all |= g
	}
	for _, g := range groups {
		l, r := left&g, right&g
		if l != 0 && l != g || r != 0 && r != g {
			return false
		}
		one = one || left&all == g || right&all == g
	}
	return one
}

func connected(joins []Condition, left, right uint64) bool {
	return slices.ContainsFunc(joins, func(j Condition) bool { return j.Rels&left != 0 && j.Rels&right != 0 && j.Rels&^(left|right) == 0 })
}

// tryInnerJoin costs the inner join of the relation sets left and right, if their LATERAL references allow that order.
// It updates table[set], the best plans for their union, if the join is better.
func (en *Enumerator) tryInnerJoin(table []*Best, rels []*Relation, joins []Condition, set, left, right uint64) error {
	l, r := table[left], table[right]
	if l.Deps&^left&right != 0 { // the left side references the right
		return nil
	}
	lateral := r.Deps&left != 0
	if bits.OnesCount64(right) > 1 && !lateral && en.lowerBoundExceeds(table[set], l.Cheapest, r.Cheapest) {
		return nil
	}
	deps := (l.Deps | r.Deps) &^ set
	on := conditionsBetween(joins, left, right)
	var in *InnerSide
	if bits.OnesCount64(right) == 1 {
		in = en.innerSideOf(rels[bits.TrailingZeros64(right)])
	}
	for i, outer := range []plan.Node{l.Cheapest, l.Ordered} {
		if outer == nil || i > 0 && outer == l.Cheapest || en.leftSideTooCostly(table[set], outer) {
			continue
		}
		node, ordered, err := en.joinPair(logical.Inner, outer, r.Cheapest, on, in, lateral)
		if err != nil {
			return err
		}
		if node == nil {
			continue
		}
		t := table[set]
		if t == nil {
			t = &Best{Cheapest: node, Deps: deps, left: left}
			table[set] = t
		}
		// On equal cost, prefer the join whose left side has the relations that come first in FROM, so that rows come
		// in the order of nested loops over the tables as written.
		if now, other := t.Cheapest.Estimate().Total, node.Estimate().Total; other < now ||
			other == now && left < t.left {
			t.Cheapest, t.left = node, left
		}
		t.Ordered = en.goal.Better(t.Ordered, ordered)
		plan.CompleteJoin(t.Cheapest)
		plan.CompleteJoin(t.Ordered)
	}
	return nil
}

// trySpecialJoin costs applying h, a semi-join, anti-join or left join, to the relation set left, which must have all
// relations that h references. It updates table[set], the best plans for left plus h, if the result is better.
func (en *Enumerator) trySpecialJoin(table []*Best, rels []*Relation, set, left uint64, h *SpecialJoin) error {
	l := table[left]
	b, err := en.Join(h.Kind, *l, h.Right, h.On, h.Inner, h.Lateral)
	if err != nil {
		return err
	}
	if h.unique != nil && l.Deps == 0 && en.worthUniquifying(h.unique, b.Cheapest) {
		var in *InnerSide
		if bits.OnesCount64(left) == 1 {
			in = en.innerSideOf(rels[bits.TrailingZeros64(left)])
		}
		node, ordered, err := en.joinPair(logical.Inner, h.unique, l.Cheapest, h.uniqueOn, in, false)
		if err != nil {
			return err
		}
		for _, n := range []plan.Node{node, ordered} {
			if plan.CompleteJoin(n); n != nil {
				n.Estimate().Rows = b.Cheapest.Estimate().Rows
			}
		}
		b.Cheapest, b.Ordered = costsize.Cheaper(b.Cheapest, node), en.goal.Better(b.Ordered, ordered)
	}
	if t := table[set]; t != nil {
		t.Cheapest, t.Ordered = costsize.Cheaper(t.Cheapest, b.Cheapest), en.goal.Better(t.Ordered, b.Ordered)
		return nil
	}
	table[set] = &Best{Cheapest: b.Cheapest, Ordered: b.Ordered, Deps: l.Deps, left: left}
	return nil
}

// leftSideTooCostly prunes the search. It reports whether the plan left alone costs so much that no join with it as the
// left input can beat t, the best plans so far. If the query wants an order, such a join would have to cost less than
// sorting the cheapest plan.
func (en *Enumerator) leftSideTooCostly(t *Best, left plan.Node) bool {
	if t == nil {
		return false
	}
	est := t.Cheapest.Estimate()
	if least, ok := en.columnScan(left); ok && least < est.Total { // a runtime filter may save most of the scan
		return false
	}
	if en.goal.Current != nil && len(en.goal.Current.Keys) == 0 {
		return left.Estimate().Total >= est.Total && en.goal.FractionalCost(left) >= en.goal.FractionalCost(t.Ordered)
	}
	if en.goal.Current != nil {
		return en.goal.FractionalCost(left) >= est.Total+en.estimator.SortCost(est.Rows, 0)
	}
	return left.Estimate().Total >= est.Total
}

// lowerBoundExceeds reports whether any join that reads both sides completely costs more than the best plan so far.
func (en *Enumerator) lowerBoundExceeds(t *Best, left, right plan.Node) bool {
	if t == nil || en.goal.Current != nil || en.Opts.PartitionJoin {
		return false
	}
	l, r := left.Estimate(), right.Estimate()
	if least, ok := en.columnScan(left); ok {
		return least+r.Total > t.Cheapest.Estimate().Total
	}
	least := r.Total + min(r.Rows*en.Cost.HashBuild, (l.Rows+r.Rows)*en.Cost.MergeRow,
		l.Rows*(en.Cost.MaterialRescan+r.Rows*en.Cost.MaterialRow))
	if l.Rows <= 1 && r.Total > threshold.MinPeekCost {
		least *= 1 - peekDiscount
	}
	return l.Total+least > t.Cheapest.Estimate().Total
}
