package window

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"datapunk/executor/flow"
	"datapunk/executor/optest"
	"datapunk/internal/optimization"
	"datapunk/internal/testsize"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// The columns of mixedRows.
const (
	partitionKey = iota
	integerKey
	dateKey
	textValue
	numericValue
	floatValue
	integerValue
)

// inRangeDate is in_range(date, date, interval, bool, bool).
const inRangeDate = 4133

// mixedRows returns rows in the order of their keys, in partitions of about the given size.
func mixedRows(r *rand.Rand, n, size int) *optest.Input {
	columns := []*types.Type{types.Int4, types.Int4, types.Date, types.Text, types.NumericType, types.Float8, types.Int4}
	in := &optest.Input{Rows: vector.NewBatch(columns, n+1), Batch: []int{0, 0, 1, 100}[r.IntN(4)]}
	for k, t := range columns {
		in.Out = append(in.Out, plan.Column{ID: expr.ColumnID(1 + k), Typing: expr.Of(t)})
	}
	cols, scales, extremes, ties := in.Rows.Cols, 1+r.IntN(2), r.IntN(3) == 0, 1+r.IntN(4)
	for i, partition, key := 0, 0, 0; i < n; i++ {
		if i == 0 || r.IntN(size) == 0 {
			partition, key = partition+1, []int{-50, math.MinInt32, math.MaxInt32 - 200}[r.IntN(3)]
		}
		if r.IntN(ties) == 0 {
			key += 1 + r.IntN(3)
		}
		vector.Of[int32](cols[partitionKey])[i] = int32(partition)
		vector.Of[int32](cols[integerKey])[i], vector.Of[int32](cols[dateKey])[i] = int32(key), int32(max(min(key, 1e6), -1e6))
		if key > math.MaxInt32 {
			cols[integerKey].SetNull(i)
			cols[dateKey].SetNull(i)
		}
		v := r.IntN(40) - 20
		cols[textValue].SetString(i, strings.Repeat(fmt.Sprint(v), r.IntN(9)))
		scale := r.IntN(scales)
		cols[numericValue].SetScaled(i, int64(v*(1+9*scale)), scale)
		vector.Of[int32](cols[integerValue])[i], vector.Of[float64](cols[floatValue])[i] = r.Int32()*int32(v%2), r.NormFloat64()*float64(v%3)
		if extremes && r.IntN(300) == 0 {
			vector.Of[float64](cols[floatValue])[i] = []float64{math.Inf(1), math.Inf(-1), math.NaN(), 1e308, 5e-324}[r.IntN(5)]
		}
		for _, c := range cols[textValue:] {
			if r.IntN(6) == 0 {
				c.SetNull(i)
			}
		}
	}
	in.Rows.N = n
	return in
}

// mixedWindow returns a window over mixedRows, with a random frame and a few random calls.
func mixedWindow(t *testing.T, r *rand.Rand, in *optest.Input, partitioned bool) *plan.Window {
	n := &plan.Window{Unary: plan.Unary{Base: plan.Base{Out: slices.Clone(in.Out)}, Input: in}}
	if partitioned {
		n.Partition = []expr.Expr{in.Column(partitionKey)}
	}
	f, key := &n.Frame, integerKey+r.IntN(2)
	f.Mode, f.Start, f.End = logical.FrameMode(r.IntN(3)), logical.UnboundedPreceding, logical.CurrentRow
	if r.IntN(5) > 0 {
		n.Order, n.Parallel = []expr.Order{{Expr: in.Column(key)}}, !partitioned && r.IntN(2) == 0
	}
	if r.IntN(3) > 0 && (n.Order != nil || f.Mode == logical.RowsMode) {
		f.Start, f.End = logical.Bound(r.IntN(4)), logical.Bound(1+r.IntN(4))
	}
	offset := func(b logical.Bound) (expr.Expr, types.OID) {
		switch rows := r.IntN([]int{4, 4, 150}[r.IntN(3)]); {
		case b != logical.Preceding && b != logical.Following:
			return nil, 0
		case f.Mode != logical.Range:
			return expr.NewConst(types.Int8, int64(rows)), 0
		case key == dateKey:
			return expr.NewConst(types.IntervalType, datetime.Interval{Days: int32(rows), Micros: r.Int64N(2) * day / 2}), inRangeDate
		default:
			return expr.NewConst(types.Int4, int32(rows)), inRangeInt4
		}
	}
	f.StartValue, f.StartInRange = offset(f.Start)
	f.EndValue, f.EndInRange = offset(f.End)
	number := func(least int) expr.Expr {
		return expr.NewConst(types.Int4, []int32{int32(least + r.IntN(7)), int32(least + r.IntN(7)), int32(r.IntN(100)), math.MaxInt32}[r.IntN(4)])
	}
	text, numeric, float, integer := in.Column(textValue), in.Column(numericValue), in.Column(floatValue), in.Column(integerValue)
	functions := optest.Functions(t).Funcs()
	for range 1 + r.IntN(3) {
		value := in.Column(textValue + r.IntN(4))
		if r.IntN(5) == 0 {
			value = &expr.IsNull{Typing: expr.Bool(), Arg: value}
		}
		calls := []struct {
			signature string
			result    *types.Type
			args      []expr.Expr
		}{
			{"row_number()", types.Int8, nil}, {"rank()", types.Int8, nil}, {"dense_rank()", types.Int8, nil},
			{"lag(anyelement)", value.Type(), []expr.Expr{value}},
			{"lead(anyelement,int4)", value.Type(), []expr.Expr{value, number(-3)}},
			{"lag(anycompatible,int4,anycompatible)", value.Type(), []expr.Expr{value, number(-3), value}},
			{"first_value(anyelement)", value.Type(), []expr.Expr{value}},
			{"last_value(anyelement)", value.Type(), []expr.Expr{value}},
			{"nth_value(anyelement,int4)", value.Type(), []expr.Expr{value, number(1)}},
			{"percent_rank()", types.Float8, nil}, {"cume_dist()", types.Float8, nil}, {"ntile(int4)", types.Int4, []expr.Expr{number(1)}},
			{"min(text)", types.Text, []expr.Expr{text}}, {"max(numeric)", types.NumericType, []expr.Expr{numeric}},
			{"sum(float8)", types.Float8, []expr.Expr{float}}, {"avg(float8)", types.Float8, []expr.Expr{float}},
			{"stddev(float8)", types.Float8, []expr.Expr{float}}, {"corr(float8,float8)", types.Float8, []expr.Expr{float, float}},
			{"sum(numeric)", types.NumericType, []expr.Expr{numeric}}, {"min(int4)", types.Int4, []expr.Expr{integer}},
		}
		c := calls[r.IntN([]int{7, len(calls)}[min(in.Rows.N%4, 1)])] // the first ones stream
		at := slices.IndexFunc(functions, func(f *function.Func) bool {
			return f.Impl != nil && strings.HasPrefix(c.signature, f.Name) && f.Signature() == c.signature
		})
		n.Calls = append(n.Calls, &expr.Window{Typing: expr.Of(c.result), Func: functions[at], Args: c.args})
		n.Out = append(n.Out, plan.Column{ID: expr.ColumnID(900 + len(n.Calls)), Typing: expr.Of(c.result)})
	}
	return n
}

// TestFastPaths compares the streamed, batched and vectorized paths with the computation of single rows.
func TestFastPaths(t *testing.T) {
	testsize.Slow(t)
	var streams, batches int
	for seed := range uint64(testsize.Rounds(1000)) {
		r := rand.New(rand.NewPCG(seed, 11))
		rows, size, partitioned := r.IntN(400), []int{2, 8, 100, 3000}[r.IntN(4)], r.IntN(2) == 0
		if seed%10 == 0 {
			rows = 2000 + r.IntN(8000)
		}
		if !partitioned {
			size = math.MaxInt
		}
		in := mixedRows(r, rows, size)
		n := mixedWindow(t, r, in, partitioned)
		if rows > 400 && n.Frame.Start != logical.UnboundedPreceding && n.Frame.End == logical.UnboundedFollowing {
			continue // quadratic without the optimizations
		}
		var want []string
		var wantErr error
		for i, l := range []optest.Limits{{}, {}, {Bytes: 9 << 10}, {Workers: 2}} {
			if l.Workers > 0 && !n.Parallel {
				continue
			}
			env, _ := optest.Env(t, l)
			if env.Functions = optest.Functions(t); i == 0 {
				env.Switches.Disabled = optimization.Of(optimization.BatchedWindows)
			}
			w, err := New(env, n, in)
			if err != nil {
				t.Fatal(err)
			}
			if w.streamed != nil {
				streams++
			} else if w.batched != nil {
				batches++
			}
			for _, c := range w.calls {
				if a, ok := c.run.(*aggregate); ok && i == 0 {
					a.framer = nil
				}
			}
			for range min(i+1, 2) {
				got, err := optest.Try(flow.NewGather(env, w, 0), r)
				if i == 0 {
					want, wantErr = got, err
				} else if fmt.Sprint(err) != fmt.Sprint(wantErr) || !slices.Equal(got, want) {
					k := 0
					for k < min(len(got), len(want)) && got[k] == want[k] {
						k++
					}
					t.Fatalf("seed %d, %+v, %+v: error %v, want %v; row %d:\n%v, want\n%v", seed, n.Frame, l, err, wantErr, k, got[k:min(k+1, len(got))], want[k:min(k+1, len(want))])
				}
			}
		}
	}
	if streams == 0 || batches == 0 {
		t.Errorf("%d windows were streamed, and %d batched", streams, batches)
	}
}

// TestStreamedNeedsNoFile expects a large partition to pass through little memory.
func TestStreamedNeedsNoFile(t *testing.T) {
	testsize.Slow(t)
	r := rand.New(rand.NewPCG(1, 12))
	in := sorted(r, 10_000, 100)
	n := node(t, optest.Functions(t), r, in)
	n.Partition, n.Order, n.Frame = nil, nil, logical.Frame{Mode: logical.Range, End: logical.CurrentRow}
	n.Calls, n.Out = n.Calls[:2], n.Out[:len(in.Out)+2]
	env, files := optest.Env(t, optest.Limits{Bytes: 9 << 10})
	w, err := New(env, n, in)
	if err != nil {
		t.Fatal(err)
	}
	if got := optest.Run(t, w, r); len(got) != in.Rows.N || files.Counts()["window"] > 0 {
		t.Errorf("%d rows, files %v", len(got), files.Counts())
	}
}
