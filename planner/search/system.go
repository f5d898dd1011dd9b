package search

import (
	"math"
	"slices"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/catalog/stat"
	"datapunk/planner/estimate"
	"datapunk/planner/hint"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// system tells the relations that the catalog computes, with their rows.
func (s *Search) system(rel *desc.Relation) (float64, bool) {
	if s.opts.System == nil {
		return 0, false
	}
	return s.opts.System(rel)
}

// typical is what one can say of the columns of pg_catalog without having looked: kinds and
// schemas are few, names nearly all differ, and to a table belong some columns, few of them dropped or the system's.
func typical(c logical.Col) *stat.Column {
	distinct := 0.0
	switch {
	case c.Name == "attisdropped":
		return &stat.Column{Distinct: 2, Width: 1, Common: vector.Value(types.BoolType, false), Frequencies: []float64{0.99}, N: 1}
	case c.Name == "attnum":
		return &stat.Column{Distinct: 20, Width: 2, Common: vector.Value(types.Int2, int16(1)), Frequencies: []float64{0.1}, N: 1, Bounds: usualNumbers, B: 2}
	case c.Name == "relname", c.Name == "conname", c.Name == "typname":
		distinct = -0.9
	case c.Type == types.Char:
		distinct = 4
	case c.Type == types.BoolType:
		distinct = 2
	case strings.HasSuffix(c.Name, "namespace"):
		distinct = 2
	case strings.HasSuffix(c.Name, "relid"):
		distinct = -0.2
	default:
		return nil
	}
	return &stat.Column{Distinct: distinct, Width: float64(c.Type.Len)}
}

// usualNumbers are the first and the last that columns of a table have.
var usualNumbers = func() *vector.Vector {
	v := vector.New(types.Int2, 2)
	copy(vector.Of[int16](v), []int16{-2, 20})
	return v
}()

// systemScan reads a computed table: by the columns of that of its indexes which
// leaves the fewest rows, or all of it. outer are columns that a nested loop provides.
func (s *Search) systemScan(f *logical.TableRef, conds []expr.Expr, outer map[expr.ColumnID]bool, rows float64) *plan.SystemScan {
	n := &plan.SystemScan{Table: f.Relation, Alias: f.Alias, Filter: conds}
	s.catalogs = true
	own := s.ownColumns(f)
	n.Out, n.Numbers = s.readColumns(f)
	n.Est = plan.Estimate{Rows: s.selected(rows, conds), Total: rows * s.cost.SystemRow}
	h := s.scanHint(f)
	if h == nil && s.opts.NoIndexScan || h != nil && h.Ways&(hint.IndexScan|hint.BitmapScan) == 0 {
		return n
	}
	conds = slices.DeleteFunc(slices.Clone(conds), loose)
	depend := f.Relation.Name == "pg_depend"
	for _, oid := range f.Relation.Indexes {
		index := s.catalog.At(f.Relation.Level).Relation(oid)
		if index == nil || h != nil && !h.Allows(index.Name) {
			continue
		}
		var columns []int16
		var keys []expr.Expr
		var in expr.Expr
		used, matched := []int(nil), rows
		for _, k := range index.Index.Keys {
			key := columnOf(f.Cols, k.Column)
			if key == nil {
				break
			}
			k.Collation = 0 // the order does not matter
			i, value := findEqual(conds, used, key, own, &k)
			if i < 0 {
				i, value = findPattern(conds, key)
			}
			if i < 0 && depend && k.Column == index.Index.Keys[0].Column {
				continue // queries often omit the class, and the lookup goes by the object alone
			}
			if i < 0 && len(columns) == 0 {
				if i = slices.IndexFunc(conds, func(c expr.Expr) bool { return anyOf(c, key, own, &k) != nil }); i >= 0 {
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
			matched *= s.share(conds[i])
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
		if total := s.cost.SystemSeek + matched*s.cost.SystemRow; total < n.Est.Total {
			n.Columns, n.Keys, n.In, n.Est.Total = columns, keys, in, total
		}
	}
	return n
}

// loose tells a comparison under a nondeterministic collation. The catalog finds names by their bytes, and is of no help there.
func loose(cond expr.Expr) bool {
	if a, ok := cond.(*expr.AnyAll); ok {
		cond = a.Call
	}
	call, ok := cond.(*expr.Call)
	return ok && estimate.Loose(call)
}

// mostOfCatalog is how many relations are ordered by dynamic programming if most are the catalog's. Such a statement is planned
// for each run, and to look at all orders takes longer than any good one does.
const mostOfCatalog = 6

// ofCatalog tells a join of more of them.
func (s *Search) ofCatalog(rels []*relation) bool {
	n := 0
	for _, r := range rels {
		switch r.best.node.(type) {
		case *plan.SystemScan:
			n++
		case *plan.Scan:
			return false
		}
	}
	return len(rels) > mostOfCatalog && 2*n > len(rels)
}

// usesOuter tells whether a lookup's keys mention the outer side of a loop.
func (s *Search) usesOuter(n *plan.SystemScan, outer map[expr.ColumnID]bool) bool {
	for _, k := range append([]expr.Expr{n.In}, n.Keys...) {
		if k != nil && mentionsAny(k, outer) {
			return true
		}
	}
	return false
}

// findEqual finds the value that a key column has.
func findEqual(conds []expr.Expr, used []int, key expr.Expr, own map[expr.ColumnID]bool, k *desc.IndexKey) (int, expr.Expr) {
	for i, c := range conds {
		if op, value, _ := compared(c, key, own, k); op == "=" && !slices.Contains(used, i) {
			return i, value
		}
	}
	return -1, nil
}

// findPattern finds a match with a pattern that only one text meets, such as
// ^(name)$, by which psql looks for relations.
func findPattern(conds []expr.Expr, key expr.Expr) (int, expr.Expr) {
	for i, c := range conds {
		call, ok := c.(*expr.Call)
		if !ok || len(call.Args) != 2 || estimate.Operator(call) != "~" || !sameKey(call.Args[0], key) {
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
