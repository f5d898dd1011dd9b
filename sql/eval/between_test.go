package eval_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/sqltest"
	"datapunk/types"
	"datapunk/types/vector"
)

// TestBetween: Filter leaves the rows for which each of some bounds, computed by itself, is true.
func TestBetween(t *testing.T) {
	w, random := sqltest.New(t, "t(s int2, i int4, l int8, d date)"), rand.New(rand.NewPCG(1, 2))
	numbers := []int64{math.MinInt64, math.MinInt32, math.MinInt16, -1, 0, 1, 2, math.MaxInt16, math.MaxInt32, math.MaxInt64}
	days := []string{"'-infinity'", "'1999-12-31'", "'2000-01-02'", "'infinity'", "timestamp '2000-01-01 12:00'", "NULL"}
	names := []string{"s", "i", "l", "d"}
	for range 500 {
		b := vector.NewBatch([]*types.Type{types.Int2, types.Int4, types.Int8, types.Date}, vector.Size)
		b.N = vector.Size
		var sel []int32
		for row := range b.N {
			x := numbers[random.IntN(len(numbers))]
			vector.Of[int16](b.Cols[0])[row], vector.Of[int64](b.Cols[2])[row] = int16(x), x
			vector.Of[int32](b.Cols[1])[row], vector.Of[int32](b.Cols[3])[row] = int32(x), int32(x)
			if random.IntN(4) > 0 {
				sel = append(sel, int32(row))
			}
		}
		b.Cols[random.IntN(4)].SetNull(random.IntN(b.N))
		list, column := slices.Clone(names), random.IntN(4)
		for range 1 + random.IntN(3) {
			if random.IntN(3) == 0 {
				column = random.IntN(4)
			}
			value := fmt.Sprintf("'%d'::int8", numbers[random.IntN(len(numbers))])
			if column == 3 {
				value = days[random.IntN(len(days))]
			} else if random.IntN(2) == 0 {
				value = fmt.Sprintf("1 + %d", random.IntN(4)-2)
			}
			list = append(list, fmt.Sprint(names[column], []string{" < ", " <= ", " > ", " >= ", " <> "}[random.IntN(5)], value))
		}
		bound, layout := w.Exprs(t, "t", list...), eval.Layout{}
		for place := range names {
			layout[bound[place].(*expr.Column).ID] = place
		}
		var conds []*eval.Eval
		want := slices.Clone(sel)
		for _, e := range bound[len(names):] {
			c, err := eval.Compile(e, layout, &eval.Env{Env: w.Env})
			if err != nil {
				t.Fatal(err)
			}
			v, err := c.Run(b, sel)
			if err != nil {
				t.Fatal(err)
			}
			conds = append(conds, c)
			want = slices.DeleteFunc(want, func(row int32) bool { return v.Null(int(row)) || !vector.Of[bool](v)[v.Index(int(row))] })
		}
		if got, err := eval.Filter(conds, b, sel, sel); err != nil || !slices.Equal(got, want) {
			t.Fatalf("%q leave %d rows, want %d (%v)", list[len(names):], len(got), len(want), err)
		}
	}
}
