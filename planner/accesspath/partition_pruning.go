package accesspath

import (
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/internal/sliceutil"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/sql/prune"
	"datapunk/types"
	"datapunk/types/vector"
)

// maxRuntimePruned decides how partitions are pruned by parameters such as $1. Up to this many partitions, the plan
// includes them all and prunes at run time, so that it is valid for all values. With more, it is cheaper to prune at
// plan time and to replan for each new value.
const maxRuntimePruned = 16

// prunePartitions returns the leaf partitions of a table that may hold rows satisfying conds. later, if not nil, can
// prune more at run time, when parameter values are known. known is false if pruning does not apply, and all partitions
// must be read.
func (s *Selector) prunePartitions(f *logical.TableRef,
	conds []expr.Expr) (leaves []*desc.Relation, later *prune.Filter, known bool) {
	if s.Opts.Env == nil || f.Relation.Partition == nil || len(conds) == 0 || s.Opts.NoPruning || s.misplaced(f.Relation) {
		return nil, nil, false
	}
	many := partition.More(s.Catalog, f.Relation, maxRuntimePruned)
	waits := false
	filter := s.pruneFilter(f, conds)
	kept, err := filter.Leaves(s.Catalog, s.Opts.Env, func(e expr.Expr) (*vector.Vector, bool, error) {
		if k, ok := e.(*expr.Const); ok {
			return k.Value, true, nil
		}
		if many && !s.Opts.Generic {
			if v, ok := prune.Now(e, &eval.Env{Env: s.Opts.Env, Params: s.Opts.Params}); ok {
				s.Result.Fixed = true
				return v, true, nil
			}
		}
		waits = waits || !prune.Varies(e)
		return nil, false, nil
	})
	if err != nil { // execution raises the error again, if it gets that far
		return nil, nil, false
	}
	filter.Key = nil
	if !waits && !filter.Foreign(s.Catalog) { // user-defined functions are evaluated at run time
		filter = nil
	}
	leaves = sliceutil.Map(kept, func(oid types.OID) *desc.Relation { return s.Catalog.Relation(oid) })
	return leaves, filter, true
}

// misplaced reports whether a plan must not rely on the bounds of a table's partitions.
func (s *Selector) misplaced(t *desc.Relation) bool {
	return s.Opts.Misplaced != nil && s.Opts.Misplaced(s.Catalog, t)
}

// excludedByConstraints reports whether a table's CHECK constraints contradict the predicates.
func (s *Selector) excludedByConstraints(f *logical.TableRef, conds []expr.Expr) bool {
	if s.Opts.Env == nil || len(f.Relation.Checks) == 0 || len(conds) == 0 {
		return false
	}
	var checks []expr.Expr
	for _, c := range f.Relation.Checks {
		if e, err := s.Opts.Stored(c.Expr, f.Cols); err == nil && !c.NotValid {
			checks = append(checks, expr.Conjuncts(s.Fold(e))...)
		}
	}
	var columns []*expr.Column
	for _, c := range f.Cols {
		columns = append(columns,
			&expr.Column{Typing: expr.Typing{T: c.Type, M: c.Mod, C: c.Collation}, ID: c.ID, Name: c.Name})
	}
	return prune.Excluded(s.Catalog, s.Opts.Env, columns, conds, checks,
		func(e expr.Expr) (*vector.Vector, bool, error) {
			k, ok := e.(*expr.Const)
			if !ok {
				return nil, false, nil
			}
			return k.Value, true, nil
		})
}

// pruneFilter returns the filter that prunes the partitions of a table by predicates.
func (s *Selector) pruneFilter(f *logical.TableRef, conds []expr.Expr) *prune.Filter {
	filter := &prune.Filter{Top: f.Relation, Conds: conds, Keys: map[types.OID][]expr.Expr{},
		Own: map[expr.ColumnID]bool{}}
	for _, c := range f.Cols {
		filter.Own[c.ID] = true
	}
	filter.Key = func(t *desc.Relation) []expr.Expr { return s.partitionKeys(f, t) }
	return filter
}

// partitionKeys returns the partition key of table t as expressions over the columns of f, a reference to t or to one
// of its ancestors. An entry is nil if it cannot be expressed in those columns.
func (s *Selector) partitionKeys(f *logical.TableRef, t *desc.Relation) []expr.Expr {
	cols := childRef(f, t, 0).Cols
	list := make([]expr.Expr, len(t.Partition.Keys))
	for i, k := range t.Partition.Keys {
		if k.Column == 0 {
			if e, err := s.Opts.Stored(k.Expr, logical.ColumnsFor(k.Expr, t, cols)); err == nil {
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
