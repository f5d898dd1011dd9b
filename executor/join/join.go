// Package join implements hash join, merge join, nested loop join and as-of join.
//
// A hash join builds its table from the right side. If that does not fit into memory, it becomes a Grace hash join:
// both sides spill to hash partitions, and each pair of partitions is joined separately. A pair whose right side is
// still too large is repartitioned by further bits of the hash. If that does not help because of a skewed key, the
// right side is loaded in chunks, and the left partition is read once for each chunk.
//
// Null-safe equalities are hash keys too. Inequalities are searched in a sorted index of the build side (candidates.go).
//
// A merge join advances through both sides in key order. The right rows with one key form a group, with which each left
// row of that key is paired. A group that spans batches is materialized, and spills if it is large. Rows with a null
// key never match.
//
// Invariants:
//
//	J1  All matches of a left row are in one partition, so whether it has any is known after that partition's last
//	    chunk.
//	J2  Keys that are not plain columns spill with the row, and are not evaluated again.
//	J3  Merge joins and nested loops preserve the order of the left rows, except in FULL joins.
package join

import (
	"datapunk/executor/op"
	"datapunk/internal/sliceutil"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/types"
	"datapunk/types/vector"
)

// side is one input of a hash or merge join. It locates the join keys in the input's batches and in spilled rows.
type side struct {
	in     op.Operator
	chunks op.Chunks
	width  int
	exprs  []*eval.Eval
	places []int         // position of each join key in a spilled row
	types  []*types.Type // column types of a spilled row: the input's, then computed keys
}

func newSide(env *op.Env, node plan.Node, in op.Operator, keys []expr.Expr) (*side, error) {
	s := &side{in: in, width: len(node.Output())}
	layout := plan.Layout(node.Output())
	s.types = sliceutil.Map(node.Output(), func(c plan.Column) *types.Type { return c.T })
	var err error
	if s.exprs, err = op.Compile(keys, layout, env); err != nil {
		return nil, err
	}
	for _, k := range keys {
		if c, ok := k.(*expr.Column); ok {
			if place, ok := layout[c.ID]; ok {
				s.places = append(s.places, place)
				continue
			}
		}
		s.places = append(s.places, len(s.types))
		s.types = append(s.types, k.Type())
	}
	return s, nil
}

// next reads the input's next rows, only as many as keep their evaluated join keys within the memory limit of one
// batch.
func (s *side) next(budget int) (*vector.Batch, error) { return s.chunks.Next(s.in, budget, s.exprs) }

// keys computes the keys of a batch of the input.
func (s *side) keys(b *vector.Batch, sel []int32) ([]*vector.Vector, error) {
	return values(s.exprs, b, sel)
}

// read returns an iterator that reads in, which is this side's input or a worker's clone of it, and evaluates the join
// keys. Rows with a null key are skipped unless nullKeys is set.
func (s *side) read(in op.Operator, nullKeys bool) source {
	var buffer []int32
	var chunks op.Chunks
	return func() (b *vector.Batch, cols, keys []*vector.Vector, sel []int32, err error) {
		if b, err = chunks.Next(in, vector.Size, s.exprs); b == nil || err != nil {
			return nil, nil, nil, nil, err
		}
		sel = b.Selection(nil)
		if keys, err = s.keys(b, sel); err != nil {
			return nil, nil, nil, nil, err
		}
		if !nullKeys {
			sel = withoutNulls(keys, sel, &buffer)
		}
		return b, b.Cols[:s.width], keys, sel, nil
	}
}

// row returns the columns to write when rows spill: the input columns, followed by the keys that are not plain columns.
func (s *side) row(cols, keys []*vector.Vector) []*vector.Vector {
	if len(s.types) == s.width {
		return cols
	}
	out := append([]*vector.Vector(nil), cols[:s.width]...)
	for i, p := range s.places {
		if p >= s.width {
			out = append(out, keys[i])
		}
	}
	return out
}

// kept returns the key columns of a spilled batch.
func (s *side) kept(b *vector.Batch) []*vector.Vector {
	out := make([]*vector.Vector, len(s.places))
	for i, p := range s.places {
		out[i] = b.Cols[p]
	}
	return out
}

// values evaluates join keys for the selected rows. Unlike in a filter or projection, an error is raised at once rather
// than postponed until its row is requested, since building a hash table reads all rows anyway.
func values(keys []*eval.Eval, b *vector.Batch, sel []int32) ([]*vector.Vector, error) {
	out := make([]*vector.Vector, len(keys))
	for i, k := range keys {
		v, err := k.Run(b, sel)
		if err != nil {
			return nil, vector.WithoutRow(err)
		}
		out[i] = v
	}
	return out, nil
}

// withoutNulls returns the rows of sel that have no null key: sel itself if no row is dropped, else a list in buffer.
func withoutNulls(keys []*vector.Vector, sel []int32, buffer *[]int32) []int32 {
	for _, v := range keys {
		if v.Const && v.Null(0) {
			return nil
		} else if !v.Const && len(v.Nulls) > 0 {
			sel = v.Nulls.Without(sel, *buffer)
			*buffer = sel
		}
	}
	return sel
}

func passes(conds []*eval.Eval, b *vector.Batch) (bool, error) {
	sel, err := eval.Filter(conds, b, vector.Sequence(nil, 1), make([]int32, 0, 1))
	if err != nil {
		return false, vector.WithoutRow(err)
	}
	return len(sel) > 0, nil
}
