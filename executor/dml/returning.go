package dml

import (
	"slices"

	"datapunk/executor/op"
	"datapunk/executor/table"
	"datapunk/internal/pgerr"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// returning evaluates the RETURNING list for each changed row, and collects the results in a batch. The expressions
// read a row that consists of the old.* and new.* columns that they mention, then the changed row, then the input row.
type returning struct {
	env      *op.Env
	list     []expr.Expr
	exprs    []*eval.Eval // list, compiled
	out      *vector.Batch
	taken    *vector.Batch // the last result of take if it had one row, for reuse
	sel      [1]int32
	cols     []plan.Column
	versions []versionColumn
}

// versionColumn is a column that RETURNING reads as old.x or new.x. Column number 0 is a pseudo-column that says
// whether that version of the row exists (logical.RowVersion.Exists); an inserted row has no old version.
type versionColumn struct {
	logical.Col
	old bool
}

// rowVersion is a row before or after its change, as RETURNING sees it: in the column order of the table that the
// statement names. cols is nil if there is no such row, as before an insertion.
type rowVersion struct {
	cols   []*vector.Vector
	table  types.OID
	number uint64
	locked bool // ON CONFLICT has updated the row, so that its xmax is not 0
}

// version converts a row of t's table, which may be a partition, to the form in which RETURNING reads it.
func (t *target) version(cols []*vector.Vector, number uint64) rowVersion {
	return rowVersion{cols: t.member.ToNamed(cols), table: t.Table.Desc.OID, number: number}
}

// newReturning compiles RETURNING. row is the layout of the changed row.
func newReturning(env *op.Env, list []expr.Expr, cols []plan.Column, row eval.Layout, change *logical.Change,
	input []plan.Column) (r *returning, err error) {
	r = &returning{env: env, list: list, cols: cols}
	if len(list) == 0 {
		return r, nil
	}
	if r.versions, err = versionColumns(change, list); err != nil {
		return nil, err
	}
	all := eval.Layout{}
	for i, c := range slices.Backward(input) {
		all[c.ID] = len(r.versions) + len(change.Table.Relation.Columns) + i
	}
	for id, i := range row {
		all[id] = len(r.versions) + i
	}
	for i, c := range r.versions {
		all[c.ID] = i
	}
	r.exprs, err = op.Compile(list, all, env)
	return r, err
}

// versionColumns returns the columns that the RETURNING list reads as old.x or new.x.
func versionColumns(change *logical.Change, list []expr.Expr) (cols []versionColumn, err error) {
	for which, version := range change.Versions {
		if version == nil {
			continue
		}
		used, old := map[expr.ColumnID]bool{}, which == 0
		for _, e := range list {
			expr.Columns(e, used)
		}
		for _, c := range append(slices.Clip(version.Cols), logical.Col{ID: version.Exists, Type: types.BoolType}) {
			if !used[c.ID] {
				continue
			}
			if old && c.Number < 0 && c.Name == "xmin" {
				return nil, pgerr.Unsupported("old.xmin in RETURNING")
			}
			cols = append(cols, versionColumn{c, old})
		}
	}
	return cols, nil
}

// value returns the value of old.x or new.x in RETURNING, given that version of the row. It is null if the version does
// not exist.
func (r *returning) value(c versionColumn, row rowVersion) *vector.Vector {
	var system int64
	switch {
	case row.cols == nil:
		return vector.NullConst(c.Type)
	case c.Number > 0:
		return row.cols[c.Number-1]
	case c.Number == 0:
		return vector.NewConst(vector.Value(c.Type, true), 0)
	case c.Name == "ctid":
		system = table.CTID(row.number)
	case c.Name == "tableoid":
		system = int64(row.table)
	case c.Name == "xmin" || c.Name == "xmax" && (c.old || row.locked):
		system = int64(uint32(r.env.Txn.XID()))
	}
	return vector.NewConst(vector.Value(c.Type, system), 0)
}

// add evaluates RETURNING for row i of b, and appends the result to the output batch.
func (r *returning) add(b *vector.Batch, i int, old, new rowVersion) error {
	if r.exprs == nil {
		return nil
	}
	if r.versions != nil {
		cols := make([]*vector.Vector, len(r.versions), len(r.versions)+len(b.Cols))
		for k, c := range r.versions {
			row := new
			if c.old {
				row = old
			}
			cols[k] = r.value(c, row)
		}
		b = &vector.Batch{N: b.N, Cols: append(cols, b.Cols...)}
	}
	if r.out == nil && r.taken != nil {
		r.out, r.taken = r.taken, nil
		r.out.N, r.out.Sel = 0, nil
		for _, v := range r.out.Cols {
			v.Init(v.Type, 1)
		}
	} else if r.out == nil {
		r.out = &vector.Batch{}
		for _, c := range r.cols {
			r.out.Cols = append(r.out.Cols, vector.New(c.T, 1))
		}
	}
	r.sel[0] = int32(i)
	for k, e := range r.exprs {
		v, err := e.Run(b, r.sel[:])
		if err != nil {
			return vector.WithoutRow(err)
		}
		r.out.Cols[k].Grow(r.out.N + 1)
		r.out.Cols[k].Set(r.out.N, v, i)
	}
	r.out.N++
	return nil
}

// take returns the output batch and starts a new one. It returns nil if there are no rows. The batch is valid until
// the next call of add.
func (r *returning) take() *vector.Batch {
	out := r.out
	if r.out = nil; out != nil && out.N == 1 && out.HeapBytes() < 1<<10 {
		r.taken = out
	}
	return out
}
