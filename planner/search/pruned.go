package search

import (
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/sql/prune"
	"datapunk/types"
	"datapunk/types/vector"
)

// fewParts is how many partitions a plan may have that cannot meet its conditions with the values that it runs with. Such
// a plan is good for all values, and leaves them out when it runs. With more of them, planning for the values of now costs
// less than all those plans of partitions for nothing.
const fewParts = 16

// pruned are the partitions of a table that conditions leave, if they say anything; later is there if more is known when
// the statement runs.
func (s *Search) pruned(f *logical.TableRef, conds []expr.Expr) (leaves []*desc.Relation, later *prune.Filter, known bool) {
	if s.opts.Env == nil || f.Relation.Partition == nil || len(conds) == 0 || s.opts.NoPruning {
		return nil, nil, false
	}
	many := partition.More(s.catalog, f.Relation, fewParts)
	waits := false
	filter := s.pruning(f, conds)
	kept, err := filter.Leaves(s.catalog, s.opts.Env, func(e expr.Expr) (*vector.Vector, bool, error) {
		if k, ok := e.(*expr.Const); ok {
			return k.Value, true, nil
		}
		if many && !s.opts.Generic {
			if v, ok := prune.Now(e, &eval.Env{Env: s.opts.Env, Params: s.opts.Params}); ok {
				s.plan.Fixed = true
				return v, true, nil
			}
		}
		waits = waits || !prune.Varies(e)
		return nil, false, nil
	})
	if err != nil { // it fails again when it runs, if it comes to that
		return nil, nil, false
	}
	filter.Key = nil
	if !waits && !filter.Foreign(s.catalog) { // functions of users run with the statement
		filter = nil
	}
	for _, oid := range kept {
		leaves = append(leaves, s.catalog.Relation(oid))
	}
	return leaves, filter, true
}

// excluded tells that a table's CHECK constraints let no row be in it that meets the conditions.
func (s *Search) excluded(f *logical.TableRef, conds []expr.Expr) bool {
	if s.opts.Env == nil || len(f.Relation.Checks) == 0 || len(conds) == 0 {
		return false
	}
	var checks []expr.Expr
	for _, c := range f.Relation.Checks {
		if e, err := s.opts.Stored(c.Expr, f.Cols); err == nil && !c.NotValid {
			checks = append(checks, expr.Conjuncts(s.fold(e))...)
		}
	}
	var columns []*expr.Column
	for _, c := range f.Cols {
		columns = append(columns, &expr.Column{Typing: expr.Typing{T: c.Type, M: c.Mod, C: c.Collation}, ID: c.ID, Name: c.Name})
	}
	return prune.Excluded(s.catalog, s.opts.Env, columns, conds, checks, func(e expr.Expr) (*vector.Vector, bool, error) {
		k, ok := e.(*expr.Const)
		if !ok {
			return nil, false, nil
		}
		return k.Value, true, nil
	})
}

// pruning are conditions on a table and the keys of the partitioned tables in it that are asked for.
func (s *Search) pruning(f *logical.TableRef, conds []expr.Expr) *prune.Filter {
	filter := &prune.Filter{Top: f.Relation, Conds: conds, Keys: map[types.OID][]expr.Expr{}, Own: map[expr.ColumnID]bool{}}
	for _, c := range f.Cols {
		filter.Own[c.ID] = true
	}
	filter.Key = func(t *desc.Relation) []expr.Expr { return s.partitionKeys(f, t) }
	return filter
}

// partitionKeys are the columns of a table's partition key over those of a reference to one of the family; nil for what they
// do not give.
func (s *Search) partitionKeys(f *logical.TableRef, t *desc.Relation) []expr.Expr {
	cols := member(f, t, 0).Cols
	list := make([]expr.Expr, len(t.Partition.Keys))
	for i, k := range t.Partition.Keys {
		if k.Column == 0 {
			if e, err := s.opts.Stored(k.Expr, logical.ColumnsFor(k.Expr, t, cols)); err == nil {
				list[i] = e
			}
			continue
		}
		for _, c := range cols {
			if c.Number == k.Column {
				list[i] = &expr.Column{Typing: expr.Typing{T: c.Type, M: c.Mod, C: c.Collation}, ID: c.ID, Name: c.Name}
			}
		}
	}
	return list
}
