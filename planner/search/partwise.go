package search

import (
	"math"
	"reflect"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/planner/estimate"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
)

// Two tables that are divided alike can be joined partition by partition, if they are joined by their partition keys: equal keys
// are in partitions of one place. Rows grouped by the partition key can be grouped so, too. Hash tables are smaller then, but
// there is more to plan: enable_partitionwise_join and enable_partitionwise_aggregate ask for it.

// worthParting is how much more a join partition by partition may cost by its estimate, which knows nothing of the smaller tables.
const worthParting = 1.1

// byPartition is what a node's inputs are: of each partition of a table its rows, or those joined with others that are divided alike.
type byPartition struct {
	table *desc.Relation
	// parts are the inputs by the partition's place among the table's, some of which may have been left out.
	parts map[int]plan.Node
	refs  map[int]*logical.TableRef // unless they are joined
	keys  [][]expr.ColumnID         // for each key column, also of partitions' partitions, the columns that have its value
}

// noteParts keeps how the inputs of a family's node are divided.
func (s *Search) noteParts(f *logical.TableRef, members []*logical.TableRef, a *plan.Append) {
	if !s.opts.PartitionJoin && !s.opts.PartitionAggregate || f.Relation.Partition == nil || a.Prune != nil || len(a.List) != len(members) {
		return
	}
	p := byPartition{table: f.Relation, parts: map[int]plan.Node{}, refs: map[int]*logical.TableRef{}}
	for _, t := range partition.Under(s.catalog, f.Relation).All {
		if t.Partition == nil {
			continue
		}
		for _, k := range t.Partition.Keys {
			if k.Column == 0 {
				return
			}
			n, _ := f.Relation.Column(t.Columns[k.Column-1].Name)
			at := slices.IndexFunc(f.Cols, func(c logical.Col) bool { return c.Number == n })
			if at < 0 {
				return
			}
			p.keys = append(p.keys, []expr.ColumnID{f.Cols[at].ID})
		}
	}
	for place, leaf := range partition.Under(s.catalog, f.Relation).Leaves {
		if i := slices.Index(a.Leaves, leaf.OID); i >= 0 {
			p.parts[place], p.refs[place] = a.List[i], members[i]
		}
	}
	if s.parts == nil {
		s.parts = map[plan.Node]byPartition{}
	}
	s.parts[a] = p
}

// dividedAlike tells whether rows with equal keys are in partitions of one place.
func (s *Search) dividedAlike(a, b *desc.Relation) bool {
	if a == b {
		return true
	}
	x, y := a.Partition, b.Partition
	if x == nil || y == nil {
		return x == y
	}
	same := func(k, l desc.PartitionKey) bool {
		return k.Type == l.Type && k.Collation == l.Collation && k.OpClass == l.OpClass && k.As == l.As && k.Hash == l.Hash
	}
	if x.Strategy != y.Strategy || !slices.EqualFunc(x.Keys, y.Keys, same) {
		return false
	}
	return slices.EqualFunc(partition.Of(s.catalog, a).Order(), partition.Of(s.catalog, b).Order(), func(i, k types.OID) bool {
		p, q := s.catalog.Relation(i), s.catalog.Relation(k)
		return reflect.DeepEqual(p.Bound, q.Bound) && s.dividedAlike(p, q)
	})
}

// joinParts joins two sides partition by partition, nil if they are not divided alike by what they are joined by. rows is how many
// come of it.
func (s *Search) joinParts(kind logical.JoinKind, left, right plan.Node, on []expr.Expr, in *inside, rows float64) (*plan.Append, error) {
	l, r := s.parts[left], s.parts[right]
	if !s.opts.PartitionJoin || l.parts == nil || r.parts == nil || len(l.keys) != len(r.keys) || !s.dividedAlike(l.table, r.table) {
		return nil, nil
	}
	for i := range l.keys {
		if !slices.ContainsFunc(on, func(e expr.Expr) bool { return ties(e, l.keys[i], r.keys[i]) }) {
			return nil, nil
		}
	}
	joined := byPartition{table: l.table, parts: map[int]plan.Node{}}
	all := left.Estimate().Rows
	a := &plan.Append{Family: true}
	for place := range partition.Under(s.catalog, l.table).Leaves {
		x, y := l.parts[place], r.parts[place]
		switch {
		case x == nil && (y == nil || kind != logical.Full):
			continue
		case x != nil && y == nil && (kind == logical.Inner || kind == logical.Semi):
			continue
		case x == nil || y == nil: // null rows would have to be made for it
			return nil, nil
		}
		var of *inside
		if ref := r.refs[place]; in != nil && in.table != nil && ref != nil {
			of = &inside{of: ref, table: ref, conds: in.conds, tables: 1}
		}
		node, _, err := s.joinPair(kind, x, y, on, of, false)
		if err != nil || node == nil {
			return nil, err
		}
		plan.CompleteJoin(node)
		e := node.Estimate()
		e.Rows = math.Max(1, rows*x.Estimate().Rows/all)
		if len(a.List) > 0 {
			node = plan.WithColumns(node, a.List[0].Output())
		}
		a.List, joined.parts[place] = append(a.List, node), node
		a.Est.Rows, a.Est.Total = a.Est.Rows+e.Rows, a.Est.Total+e.Total
	}
	if len(a.List) < 2 {
		return nil, nil
	}
	a.Out = a.List[0].Output()
	if kind == logical.Full { // rows without a key are in every part
		return a, nil
	}
	for i := range l.keys {
		keys := l.keys[i]
		if kind == logical.Inner {
			keys = slices.Concat(keys, r.keys[i])
		}
		joined.keys = append(joined.keys, keys)
	}
	s.parts[a] = joined
	return a, nil
}

// ties tells an equality between one of some columns and one of others.
func ties(e expr.Expr, left, right []expr.ColumnID) bool {
	call, ok := e.(*expr.Call)
	if !ok || len(call.Args) != 2 || estimate.Operator(call) != "=" {
		return false
	}
	a, ok := call.Args[0].(*expr.Column)
	b, ok2 := call.Args[1].(*expr.Column)
	return ok && ok2 && a.T == b.T && (slices.Contains(left, a.ID) && slices.Contains(right, b.ID) || slices.Contains(left, b.ID) && slices.Contains(right, a.ID))
}

// groupParts groups the rows of each partition by themselves, if no group has rows of two; else it gives the node back.
func (s *Search) groupParts(a *plan.Aggregate) plan.Node {
	p := s.parts[a.Input]
	if !s.opts.PartitionAggregate || len(p.parts) < 2 || a.Sets != nil {
		return a
	}
	for _, key := range p.keys {
		if !slices.ContainsFunc(a.Keys, func(e expr.Expr) bool { c, ok := e.(*expr.Column); return ok && slices.Contains(key, c.ID) }) {
			return a
		}
	}
	all := &plan.Append{Family: true}
	all.Out, all.Est = a.Out, a.Est
	for _, in := range a.Input.Inputs() {
		one := *a
		one.Input, one.Sorted = in, nil
		share := in.Estimate().Rows / math.Max(1, a.Input.Estimate().Rows)
		one.Est = plan.Estimate{Rows: math.Max(1, a.Est.Rows*share), Startup: a.Est.Startup * share, Total: a.Est.Total * share}
		all.List = append(all.List, &one)
	}
	return all
}
