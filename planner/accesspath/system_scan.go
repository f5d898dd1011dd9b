package accesspath

import (
	"math"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/internal/sliceutil"
	"datapunk/planner/clause"
	"datapunk/planner/estimate"
	"datapunk/planner/hint"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// systemScan plans the scan of a system catalog, through its most selective index if there is one. outer are the
// columns that a nested loop supplies.
func (s *Selector) systemScan(f *logical.TableRef, conds []expr.Expr, outer map[expr.ColumnID]bool,
	rows float64) *plan.SystemScan {
	n := &plan.SystemScan{Table: f.Relation, Alias: f.Alias, Filter: conds}
	s.ReadsCatalogs = true
	own := s.TableColumnSet(f)
	n.Out, n.Numbers = s.neededColumns(f)
	n.Est = plan.Estimate{Rows: s.estimator.RowsAfter(rows, conds), Total: rows * s.Cost.SystemRow}
	h := s.scanHint(f)
	if h == nil && s.Opts.NoIndexScan || h != nil && h.Ways&(hint.IndexScan|hint.BitmapScan) == 0 {
		return n
	}
	conds = slices.DeleteFunc(slices.Clone(conds), nondeterministic)
	depend := f.Relation.Name == "pg_depend"
	indexes := sliceutil.Map(f.Relation.Indexes, s.Catalog.At(f.Relation.Level).Relation)
	for _, index := range append(indexes, system.ExtraIndex(f.Relation)) {
		if index == nil || h != nil && !h.Allows(index.Name) {
			continue
		}
		var columns []int16
		var keys []expr.Expr
		var in expr.Expr
		used, matched := []int(nil), rows
		for _, k := range index.Index.Keys {
			key := clause.ColumnByNumber(f.Cols, k.Column)
			if key == nil {
				break
			}
			k.Collation = 0 // the order does not matter
			i, value := findEqual(conds, used, key, own, &k)
			if i < 0 {
				i, value = findPattern(conds, key)
			}
			if i < 0 && depend && k.Column == index.Index.Keys[0].Column {
				continue // queries on pg_depend often omit classid; look up by objid alone
			}
			if i < 0 && len(columns) == 0 {
				if i = slices.IndexFunc(conds,
					func(c expr.Expr) bool { return equalsAny(c, key, own, &k) != nil }); i >= 0 {
					in = conds[i].(*expr.AnyAll).Array
					columns = append(columns, k.Column)
					matched = math.Min(matched, 10)
				}
				break
			}
			if i < 0 {
				break
			}
			used = append(used, i)
			columns, keys = append(columns, k.Column), append(keys, value)
			matched *= s.estimator.Selectivity(conds[i])
		}
		if len(columns) == 0 {
			continue
		}
		if index.Index.Unique && len(keys) == len(index.Index.Keys) {
			matched = 1
		}
		if depend && in == nil && slices.Contains(columns, index.Index.Keys[1].Column) {
			const perObject = 4 // whatever the size of the catalog
			matched, n.Est.Rows = min(matched, perObject), min(n.Est.Rows, perObject)
		}
		matched = math.Max(matched, 1)
		if total := s.Cost.SystemSeek + matched*s.Cost.SystemRow; total < n.Est.Total {
			n.Columns, n.Keys, n.In, n.Est.Total = columns, keys, in, total
		}
	}
	return n
}

// nondeterministic reports whether a predicate compares under a nondeterministic collation. Catalog indexes compare
// bytes, and cannot serve it.
func nondeterministic(cond expr.Expr) bool {
	if a, ok := cond.(*expr.AnyAll); ok {
		cond = a.Call
	}
	call, ok := cond.(*expr.Call)
	return ok && estimate.Nondeterministic(call)
}

// systemScanUsesOuter reports whether the keys of a catalog lookup reference outer columns.
func (s *Selector) systemScanUsesOuter(n *plan.SystemScan, outer map[expr.ColumnID]bool) bool {
	for _, k := range append([]expr.Expr{n.In}, n.Keys...) {
		if k != nil && clause.MentionsAny(k, outer) {
			return true
		}
	}
	return false
}

// findEqual returns the position and the value of an unused equality on a key column, or -1.
func findEqual(conds []expr.Expr, used []int, key expr.Expr, own map[expr.ColumnID]bool,
	k *desc.IndexKey) (int, expr.Expr) {
	for i, c := range conds {
		if op, value, _ := clause.MatchComparison(c, key, own, k); op == "=" && !slices.Contains(used, i) {
			return i, value
		}
	}
	return -1, nil
}

// findPattern looks for a predicate "key ~ pattern" whose regular expression matches only one string, such as the
// ^(name)$ by which psql looks up relations. It returns the predicate's position and that string, or -1.
func findPattern(conds []expr.Expr, key expr.Expr) (int, expr.Expr) {
	for i, c := range conds {
		call, ok := c.(*expr.Call)
		if !ok || len(call.Args) != 2 || estimate.Operator(call) != "~" || !clause.SameKey(call.Args[0], key) {
			continue
		}
		pattern := call.Args[1]
		if c, ok := pattern.(*expr.Cast); ok && c.Method == expr.Relabel { // COLLATE
			pattern = c.Arg
		}
		k, ok := pattern.(*expr.Const)
		if !ok || k.Value.Null(0) {
			continue
		}
		text, ok := strings.CutPrefix(k.Value.String(0), "^(")
		if !ok {
			continue
		}
		if text, ok = strings.CutSuffix(text, ")$"); ok && !strings.ContainsAny(text, `\.[]{}()*+?|^$`) {
			return i, &expr.Const{Typing: expr.Of(types.Text), Value: vector.Value(types.Text, text)}
		}
	}
	return -1, nil
}
