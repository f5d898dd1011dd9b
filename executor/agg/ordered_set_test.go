package agg

import (
	"math/rand/v2"
	"slices"
	"testing"

	"datapunk/executor/optest"
	"datapunk/internal/optimization"
	"datapunk/internal/testsize"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/vector"
)

// TestOrderedSets compares percentiles by selection, and modes by hashing, with those of sorted rows.
func TestOrderedSets(t *testing.T) {
	testsize.Slow(t)
	registry := optest.Functions(t)
	for seed := range uint64(testsize.Rounds(120)) {
		r := rand.New(rand.NewPCG(seed, 13))
		rows := r.IntN(300)
		if seed%8 == 0 {
			rows = 9000
		}
		in := optest.Random(r, rows, []int{1, 5, 200, 1 << 30}[r.IntN(4)], 1)
		in.Out[2].M = 12<<16 + 4 // numeric(12, 0)
		n := &plan.Aggregate{Unary: plan.Unary{Input: in}}
		if r.IntN(3) > 0 {
			n.Keys, n.Out = []expr.Expr{in.Column(0)}, []plan.Column{in.Out[0]}
		}
		fractions := vector.New(types.Float8, 4)
		copy(vector.Of[float64](fractions), []float64{r.Float64(), 1, 0, r.Float64()})
		for column := range 4 {
			arg := in.Column(column)
			call := func(signature string, result *types.Type, direct ...expr.Expr) {
				n.Calls = append(n.Calls, &expr.Aggregate{Typing: expr.Of(result), Func: named(t, registry, signature), Direct: direct,
					Args: []expr.Expr{arg}, Order: []expr.Order{{Expr: arg, Desc: r.IntN(2) == 0}}})
				n.Out = append(n.Out, plan.Column{ID: expr.ColumnID(900 + len(n.Calls)), Typing: expr.Of(result)})
			}
			call("mode(anyelement)", arg.Type())
			call("percentile_disc(float8,anyelement)", arg.Type(), expr.NewConst(types.Float8, r.Float64()))
			call("percentile_disc(_float8,anyelement)", types.Builtin(arg.Type().Array), expr.NewConst(types.Builtin(types.Float8.Array), array.FromVector(types.Float8.OID, fractions, 4)))
		}
		var want []string
		for i, l := range []optest.Limits{{}, {}, {Rows: 100}, {Bytes: 64 << 10}} {
			env, _ := optest.Env(t, l)
			if i == 0 {
				env.Switches.Disabled = optimization.Of(optimization.PercentileSelection, optimization.HashedDistinct)
			} else if l.Rows > 0 && rows > 300 {
				continue
			}
			a, err := New(env, n, in)
			if err != nil {
				t.Fatal(err)
			}
			if got := optest.Sorted(optest.Run(t, a, r)); i == 0 {
				want = got
			} else if !slices.Equal(got, want) {
				t.Fatalf("seed %d, %+v: the groups differ", seed, l)
			}
		}
	}
}
