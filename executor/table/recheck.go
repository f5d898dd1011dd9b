package table

import (
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/types/vector"
)

// Recheck tests a joined row again after one of its base rows has changed concurrently (PostgreSQL's EvalPlanQual). It
// replaces that row's columns by those of its latest version, and evaluates the conditions once more.
type Recheck struct {
	hierarchy *Hierarchy
	numbers   []int16
	places    []int // the position of each column in the joined row
	mark      int   // the position of the base row's key
	cols      []plan.Column
	outer     []outerSide
	conds     []*eval.Eval
}

// outerSide is the nullable side of an outer join.
type outerSide struct {
	on     []*eval.Eval
	places []int
}

// NewRecheck compiles a Recheck for joined rows whose column positions are given by layout. mark is the position of the
// column that holds the storage key of the row to be changed or locked.
func NewRecheck(f *Hierarchy, node *plan.Recheck, layout eval.Layout, mark int, env *eval.Env) (*Recheck, error) {
	r := &Recheck{hierarchy: f, mark: mark}
	for i, c := range node.Columns {
		if p, ok := layout[c.ID]; ok {
			r.numbers, r.places, r.cols = append(r.numbers, node.Numbers[i]), append(r.places, p), append(r.cols, c)
		}
	}
	compile := func(conds []expr.Expr) (out []*eval.Eval, err error) {
		for _, c := range conds {
			e, err := eval.Compile(c, layout, env)
			if err != nil {
				return nil, err
			}
			out = append(out, e)
		}
		return out, nil
	}
	for _, side := range node.Outer {
		on, err := compile(side.On)
		if err != nil {
			return nil, err
		}
		o := outerSide{on: on}
		for _, id := range side.Columns {
			if p, ok := layout[id]; ok {
				o.places = append(o.places, p)
			}
		}
		r.outer = append(r.outer, o)
	}
	var err error
	r.conds, err = compile(node.Conds)
	return r, err
}

// Row puts the latest version (key and value) into a one-row batch of constants, and reports whether the row still
// satisfies the conditions.
func (r *Recheck) Row(from kv.OverflowReader, row *vector.Batch, key, value []byte) (bool, error) {
	out := make([]*vector.Vector, len(r.cols))
	for i, c := range r.cols {
		out[i] = vector.New(c.T, 1)
	}
	m, err := r.hierarchy.Of(key)
	if err != nil {
		return false, err
	}
	numbers := r.numbers
	if m.numbers != nil {
		numbers = make([]int16, len(r.numbers))
		for i, n := range r.numbers {
			numbers[i] = m.Number(n)
		}
	}
	if err := m.Decode(from, value, numbers, out, 0); err != nil {
		return false, err
	}
	for i, p := range r.places {
		out[i].Const = true
		row.Cols[p] = out[i]
	}
	row.Cols[r.mark] = vector.Value(row.Cols[r.mark].Type, key)
	for _, side := range r.outer {
		joined, err := holds(side.on, row)
		if err != nil {
			return false, err
		}
		if !joined {
			for _, p := range side.places {
				row.Cols[p] = vector.NullConst(row.Cols[p].Type)
			}
		}
	}
	return holds(r.conds, row)
}

// holds reports whether the only row of a batch satisfies all conditions.
func holds(conds []*eval.Eval, row *vector.Batch) (bool, error) {
	sel, err := eval.Filter(conds, row, []int32{0}, make([]int32, 0, 1))
	return len(sel) > 0, vector.WithoutRow(err)
}

// Constants returns row i of b as a one-row batch of constant vectors.
func Constants(b *vector.Batch, i int) *vector.Batch {
	row := &vector.Batch{N: 1}
	row.Cols = sliceutil.Map(b.Cols, func(v *vector.Vector) *vector.Vector { return vector.NewConst(v, i) })
	return row
}
