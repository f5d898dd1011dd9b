package dml

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/executor/op"
	"datapunk/internal/pgerr"
	"datapunk/sql/eval"
	"datapunk/sql/logical"
	"datapunk/types/vector"
)

// computeGenerated computes the generated columns of row i, apart from those in except. cols is indexed by column
// number.
func (w *tableWriter) computeGenerated(cols []*vector.Vector, i int, except ...int16) error {
	if len(w.generated) == 0 {
		return nil
	}
	b, sel := w.selectRow(cols, i)
	for k, g := range w.generated {
		if slices.Contains(except, w.change.Generated[k].Column) {
			continue
		}
		v, err := g.Run(b, sel)
		if err != nil {
			return vector.WithoutRow(err)
		}
		place := w.change.Generated[k].Column - 1
		cols[place].Grow(i + 1)
		cols[place].Set(i, v, i)
	}
	return nil
}

// checkConstraints checks row i against the NOT NULL and CHECK constraints.
func (w *tableWriter) checkConstraints(cols []*vector.Vector, i int) error {
	b, sel := w.selectRow(cols, i)
	rel := w.Table.Desc
	for _, k := range w.notNull {
		if cols[k].Null(i) {
			c := &rel.Columns[k]
			e := pgerr.Newf(pgerr.NotNullViolation, "null value in column \"%s\" of relation \"%s\" violates not-null constraint", c.Name, rel.Name).On(w.schemaName(), rel.Name)
			e.Column = c.Name
			return w.withFailingRow(e, cols, i)
		}
	}
	for k, c := range w.checks {
		if w.change.Checks[k].View != nil {
			continue
		}
		v, err := c.Run(b, sel)
		if err != nil {
			return vector.WithoutRow(err)
		}
		if j := v.Index(i); !v.Nulls.Get(j) && !vector.Of[bool](v)[j] {
			e := pgerr.Newf(pgerr.CheckViolation, "new row for relation \"%s\" violates check constraint \"%s\"", rel.Name, w.change.Checks[k].Name).On(w.schemaName(), rel.Name)
			e.Constraint = w.change.Checks[k].Name
			return w.withFailingRow(e, cols, i)
		}
	}
	return nil
}

// checkViewOptions checks that row i is visible through the views that have WITH CHECK OPTION.
func (w *tableWriter) checkViewOptions(cols []*vector.Vector, i int) error {
	return checkViewOptions(w.env, w.Table.Desc, w.change, w.checks, cols, i)
}

func checkViewOptions(env *op.Env, rel *desc.Relation, change *logical.Change, checks []*eval.Eval,
	cols []*vector.Vector, i int) error {
	for k, c := range checks {
		view := change.Checks[k].View
		if view == nil {
			continue
		}
		v, err := c.Run(&vector.Batch{Cols: cols, N: i + 1}, []int32{int32(i)})
		if err != nil {
			return vector.WithoutRow(err)
		}
		if j := v.Index(i); v.Nulls.Get(j) || !vector.Of[bool](v)[j] {
			return withFailingRow(env, pgerr.Newf(pgerr.WithCheckOptionViolation, "new row violates check option for view \"%s\"", view.Name), rel, change.Named, cols, i)
		}
	}
	return nil
}
