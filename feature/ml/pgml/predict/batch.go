package predict

import (
	"datapunk/ext"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/vector"
)

// predictBatch predicts from an array of rows, or from one with the features of several rows in turn.
func predictBatch(c *function.Call, args []*vector.Vector) (function.Rows, error) {
	s, m, err := resolve(c, args, 0, scalarTasks...)
	if err != nil {
		return nil, err
	}
	t := args[1].Type.BaseType()
	if !isArray(t) {
		return nil, pgerr.Newf(pgerr.DatatypeMismatch, "pgml.predict_batch takes an array, not %s", t.Name)
	}
	if err := budget.Check(4 * int64(args[1].Len(0))); err != nil {
		return nil, err
	}
	all, err := array.Decode(args[1].Bytes(0), t.Elem)
	if err != nil {
		return nil, err
	}
	n := all.N
	decode := func(d *decoder, i int, x []float64) error { return d.decode(all.Elems, i, x) }
	if !isRow(t.Elem.BaseType()) {
		width := newDecoder(c.Env, m).width()
		if n /= width; all.N%width != 0 || len(all.Dims) > 1 && int(all.Dims[0].Length) != n {
			return nil, pgerr.Newf(pgerr.InvalidParameterValue, "the array does not consist of rows of %d features", width)
		}
		decode = func(d *decoder, i int, x []float64) error { return d.decodeElements(all.Elems, i*width, x) }
	}
	results := vector.New(types.Float4, n)
	var sel []int32
	for i := range n {
		if isRow(t.Elem.BaseType()) && all.Elems.Null(i) {
			results.SetNull(i)
		} else {
			sel = append(sel, int32(i))
		}
	}
	err = predictRows(s, m, sel, decode, writeValue, results)
	return ext.Rows(n, func(k int, out []*vector.Vector, i int) { out[0].Set(i, results, k) }), vector.WithoutRow(err)
}
