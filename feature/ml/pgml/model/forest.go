package model

import (
	"encoding/gob"
	"math"
	"slices"
)

func init() { gob.RegisterName("forest", &Forest{}) }

// Forest is a sum of decision trees. A random forest has its leaves divided by the number of trees.
type Forest struct {
	Trees []Tree
	Bias  []float64 // for each score
	Link  Link
	// Float32 rounds the features before they are compared, for a model that was trained on such.
	Float32 bool

	packed *packedForest
}

// Tree adds a row of Leaves to the scores from Score on. Without splits it has one leaf.
type Tree struct {
	Splits []Split
	Leaves Matrix
	Score  int
	Sets   [][]float64 // sorted category numbers
}

// Split sends a row left if its feature is at most Threshold. A child is the index of a later split, or ^i for leaf i.
type Split struct {
	Feature, Left, Right int32
	// Set, if not 0, replaces Threshold: a row goes left if its feature is in Tree.Sets[Set-1].
	Set         int32
	Threshold   float64
	MissingLeft bool
	ZeroMissing bool // zero counts as missing
}

// Prepare implements Estimator.
func (f *Forest) Prepare(features int) (int, error) {
	for n, t := range f.Trees {
		valid := t.Leaves.Rows > 0 && len(t.Leaves.Data) == t.Leaves.Rows*t.Leaves.Cols && t.Score >= 0 && t.Score+t.Leaves.Cols <= len(f.Bias)
		for i, s := range t.Splits {
			follows := func(child int) bool { return child < 0 && ^child < t.Leaves.Rows || child > i && child < len(t.Splits) }
			valid = valid && s.Feature >= 0 && int(s.Feature) < features && follows(int(s.Left)) && follows(int(s.Right))
			valid = valid && s.Set >= 0 && int(s.Set) <= len(t.Sets) && !math.IsNaN(s.Threshold)
		}
		if !valid {
			return 0, Invalid("tree %d refers to a missing feature, node or output", n)
		}
	}
	f.packed = pack(f)
	return f.Link.Outputs(len(f.Bias))
}

// Predict implements Estimator.
func (f *Forest) Predict(x, out Matrix) error {
	for i := range x.Rows {
		copy(out.Row(i), f.Bias)
	}
	if f.packed != nil && x.Rows >= lanes {
		f.packed.addScores(f, x, out)
	} else {
		for n := range f.Trees {
			f.Trees[n].addScores(x, out, f.Float32)
		}
	}
	for i := range x.Rows {
		f.Link.Apply(out.Row(i))
	}
	return nil
}

func (t *Tree) addScores(x, out Matrix, round bool) {
	for i := range x.Rows {
		t.addLeaf(t.leaf(x.Row(i), round), out.Row(i))
	}
}

func (t *Tree) addLeaf(leaf int, scores []float64) {
	for k, value := range t.Leaves.Row(leaf) {
		scores[t.Score+k] += value
	}
}

func (t *Tree) leaf(features []float64, round bool) int {
	if len(t.Splits) == 0 {
		return 0
	}
	var at int32
	for at >= 0 {
		s := &t.Splits[at]
		x := features[s.Feature]
		if round {
			x = float64(float32(x))
		}
		left := x <= s.Threshold
		if isMissing(x, s.ZeroMissing) {
			left = s.MissingLeft
		} else if s.Set > 0 {
			_, left = slices.BinarySearch(t.Sets[s.Set-1], math.Trunc(x))
		}
		if at = s.Right; left {
			at = s.Left
		}
	}
	return int(^at)
}

func isMissing(x float64, zeroMissing bool) bool {
	const zero = float64(float32(1e-35)) // as in LightGBM
	return math.IsNaN(x) || zeroMissing && math.Abs(x) <= zero
}
