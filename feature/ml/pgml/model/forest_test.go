package model

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

// randomForest grows 100 trees of 31 leaves by splitting random leaves, and returns rows for them.
func randomForest(t testing.TB, r *rand.Rand, rows, scores int, value func() float64) (*Forest, Matrix) {
	x := NewMatrix(rows, 50)
	for i := range x.Data {
		if x.Data[i] = value(); r.IntN(50) == 0 {
			x.Data[i] = math.NaN()
		}
	}
	f := &Forest{Bias: make([]float64, scores), Float32: rows%2 == 1}
	for range 100 {
		tree := Tree{Splits: make([]Split, 30), Leaves: NewMatrix(31, scores)}
		open := []*int32{new(int32)}
		for i := range tree.Splits {
			s, k := &tree.Splits[i], r.IntN(len(open))
			*s = Split{Feature: r.Int32N(50), Threshold: value(), MissingLeft: r.IntN(2) == 0, ZeroMissing: r.IntN(200) == 0}
			*open[k], open[k] = int32(i), &s.Left
			open = append(open, &s.Right)
		}
		for i, child := range open {
			*child, tree.Leaves.Row(i)[i%scores] = ^int32(i), r.Float64()
		}
		f.Trees = append(f.Trees, tree)
	}
	if _, err := f.Prepare(x.Cols); err != nil {
		t.Fatal(err)
	}
	return f, x
}

func TestPackedForestAgreesWithTraversal(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	edges := []float64{0, math.Copysign(0, -1), 0.1, float64(float32(0.1)), -1, 1, 5e-324, -1e300, math.Inf(1), math.Inf(-1)}
	for rows := lanes; rows < 200; rows += 7 {
		f, x := randomForest(t, r, rows, 1+rows%3, func() float64 { return edges[r.IntN(len(edges))] })
		got, want := NewMatrix(rows, len(f.Bias)), NewMatrix(rows, len(f.Bias))
		f.Predict(x, got)
		f.packed = nil
		f.Predict(x, want)
		if !slices.Equal(got.Data, want.Data) {
			t.Fatalf("%d rows: got %v, want %v", rows, got, want)
		}
	}
}

func BenchmarkForest(b *testing.B) {
	r := rand.New(rand.NewPCG(1, 2))
	f, x := randomForest(b, r, 1000, 1, r.NormFloat64)
	out := NewMatrix(x.Rows, 1)
	for b.Loop() {
		f.Predict(x, out)
	}
}
