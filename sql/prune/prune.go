// Package prune implements partition pruning. It prunes by constants at plan time, and by parameters, outer rows and stable
// functions such as now() at run time.
//
// A condition on one column of the partition key becomes a set of values (partition.Spans). AND intersects the sets and OR
// unites them, so conditions need no normal form.
//
// Invariant: a partition is pruned only if none of its rows can satisfy the conditions. An unsupported condition prunes
// nothing.
package prune

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/catalog/system"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// Filter are the conditions on a partitioned table.
type Filter struct {
	Top   *desc.Relation
	Conds []expr.Expr
	// Keys has the key expressions of each partitioned table visited so far, over the columns of the conditions.
	Keys map[types.OID][]expr.Expr
	// Key computes the entries that Keys lacks. It may be nil once Keys is complete, since a search with more known values
	// visits fewer tables.
	Key func(*desc.Relation) []expr.Expr
	// Own are the columns of the table.
	Own map[expr.ColumnID]bool
}

// Values evaluates an expression with which a column is compared. known is false if its value is not available yet.
type Values func(expr.Expr) (v *vector.Vector, known bool, err error)

// Leaves are the tables that may have rows which meet the conditions, in the order of their bounds.
func (f *Filter) Leaves(c catalog.Snapshot, env *function.Env, values Values) ([]types.OID, error) {
	s := &search{Filter: f, catalog: c, env: env, values: values}
	var around []held
	for t := f.Top; t.Bound != nil; {
		parent := c.Relation(t.Parents[0])
		around = append(around, s.held(parent, t)...)
		t = parent
	}
	err := s.visit(f.Top, around)
	return s.leaves, err
}

// Varies reports whether an expression may have another value at each evaluation, so that it cannot be used for pruning.
func Varies(e expr.Expr) bool {
	found := eval.Volatile(e)
	expr.Walk(e, func(e expr.Expr) bool {
		if sub, ok := e.(*expr.Subquery); ok && !sub.Query.(*logical.Query).Effects().Repeatable() {
			found = true
		}
		return !found
	})
	return found
}

// search is one evaluation of a Filter.
type search struct {
	*Filter
	catalog catalog.Snapshot
	env     *function.Env
	values  Values
	leaves  []types.OID
}

// held is the set of values that an ancestor's key column can have in a partition.
type held struct {
	key    key
	values partition.Spans
}

// visit visits the partitions of a table that survive pruning.
func (s *search) visit(t *desc.Relation, around []held) error {
	if t.Partition == nil {
		s.leaves = append(s.leaves, t.OID)
		return nil
	}
	kept, err := s.partitions(t, s.Conds, around, 0)
	if err != nil {
		return err
	}
	for _, oid := range kept {
		child := s.catalog.Relation(oid)
		switch {
		case child == nil:
		case child.Partition == nil:
			s.leaves = append(s.leaves, oid)
		default:
			if err := s.visit(child, append(slices.Clip(around), s.held(t, child)...)); err != nil {
				return err
			}
		}
	}
	return nil
}

// deepest is the nesting depth up to which the branches of OR are pruned separately.
const deepest = 4

// partitions returns the partitions of one table in which all the conditions can be true.
func (s *search) partitions(t *desc.Relation, conds []expr.Expr, around []held, depth int) ([]types.OID, error) {
	scheme := partition.Of(s.catalog, t)
	l := &look{search: s, around: around}
	if l.impossible(conds) || l.err != nil {
		return nil, l.err
	}
	keys := s.keys(t)
	columns := make([]partition.Spans, len(keys))
	for i, k := range keys {
		columns[i] = partition.Whole()
		if k.Expr == nil {
			continue
		}
		for _, h := range around {
			if expr.Equal(h.key.Expr, k.Expr) && h.key.def.Collation == k.def.Collation {
				columns[i] = columns[i].And(h.values)
			}
		}
		columns[i] = columns[i].And(l.all(conds, k))
	}
	if l.err != nil {
		return nil, l.err
	}
	kept, err := scheme.Fitting(columns, func(values []*vector.Vector) (uint64, bool, error) { return s.hash(t, values) })
	for _, c := range conds {
		or, ok := c.(*expr.Or)
		if !ok || len(keys)+len(around) == 1 || depth == deepest || err != nil { // its effect on a single column is already in columns
			continue
		}
		var any []types.OID
		for _, branch := range or.Args {
			one, e := s.partitions(t, expr.Conjuncts(branch), around, depth+1)
			if any = append(any, one...); e != nil {
				return nil, e
			}
		}
		kept = slices.DeleteFunc(kept, func(oid types.OID) bool { return !slices.Contains(any, oid) })
	}
	return kept, err
}

// keys are the columns of a table's partition key.
func (s *search) keys(t *desc.Relation) []key {
	out := make([]key, len(t.Partition.Keys))
	scheme := partition.Of(s.catalog, t)
	list, known := s.Keys[t.OID]
	if !known && s.Key != nil {
		list = s.Key(t)
		s.Keys[t.OID] = list
	}
	for i := range out {
		def := &t.Partition.Keys[i]
		out[i] = key{def: def, column: scheme.Keys[i], family: system.Family(def.OpClass)}
		if t.Partition.Strategy == 'h' { // only equality can prune
			out[i].family = system.Ordered(scheme.Keys[i].Type)
		}
		if i < len(list) {
			out[i].Expr = list[i]
		}
	}
	return out
}

// held returns the values that a table's key columns can have in one of its partitions.
func (s *search) held(parent, child *desc.Relation) (list []held) {
	if child.Bound == nil {
		return nil
	}
	for i, k := range s.keys(parent) {
		if values := partition.Of(s.catalog, parent).Held(child.Bound, i); k.Expr != nil {
			list = append(list, held{k, values})
		}
	}
	return list
}
