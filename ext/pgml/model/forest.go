package model

import (
	"encoding/gob"
	"math"
)

func init() { gob.RegisterName("forest", &Forest{}) }

// Forest is a sum of decision trees. A random forest has its leaves divided by the number of trees.
type Forest struct {
	Trees []Tree
	Bias  []float64 // for each score
	Link  Link
	// Float32 rounds the features before they are compared, for a model that was trained on such.
	Float32 bool
}

// Tree adds a row of Leaves to the scores from Score on. Without splits it has one leaf.
type Tree struct {
	Splits []Split
	Leaves Matrix
	Score  int
}

// Split sends a row left if its feature is at most Threshold. A child is the index of a later split, or ^i for leaf i.
type Split struct {
	Feature, Left, Right int32
	Threshold            float64
	MissingLeft          bool
}

// Prepare implements Estimator.
func (f *Forest) Prepare(features int) (int, error) {
	for n, t := range f.Trees {
		valid := t.Leaves.Rows > 0 && len(t.Leaves.Data) == t.Leaves.Rows*t.Leaves.Cols && t.Score >= 0 && t.Score+t.Leaves.Cols <= len(f.Bias)
		for i, s := range t.Splits {
			follows := func(child int) bool { return child < 0 && ^child < t.Leaves.Rows || child > i && child < len(t.Splits) }
			valid = valid && s.Feature >= 0 && int(s.Feature) < features && follows(int(s.Left)) && follows(int(s.Right))
		}
		if !valid {
			return 0, Invalid("tree %d refers to a missing feature, node or output", n)
		}
	}
	return f.Link.Outputs(len(f.Bias))
}

// Predict implements Estimator.
func (f *Forest) Predict(x, out Matrix) error {
	for i := range x.Rows {
		scores := out.Row(i)
		copy(scores, f.Bias)
		for n := range f.Trees {
			t := &f.Trees[n]
			for k, value := range t.Leaves.Row(t.leaf(x.Row(i), f.Float32)) {
				scores[t.Score+k] += value
			}
		}
		f.Link.Apply(scores)
	}
	return nil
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
		if at = s.Right; x <= s.Threshold || s.MissingLeft && math.IsNaN(x) {
			at = s.Left
		}
	}
	return int(^at)
}
