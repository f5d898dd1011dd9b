package dataset

import (
	"math"
	"slices"
	"testing"

	"gonum.org/v1/gonum/floats"

	"datapunk/feature/ml/pgml/learn"
	"datapunk/feature/ml/pgml/model"
	"datapunk/types"
	"datapunk/types/vector"
)

func split(t *testing.T, rows, distinct int) Split {
	v := vector.New(types.Float8, rows)
	for i := range rows {
		vector.Of[float64](v)[i] = float64(i % distinct)
	}
	r := NewReader(&learn.Env{Context: t.Context(), Threads: 2}, []Column{{}}, false)
	if err := r.Add(&vector.Batch{Cols: []*vector.Vector{v}, N: rows}); err != nil {
		t.Fatal(err)
	}
	s, err := r.Split(Sampling{Method: "random", Size: 0.25})
	if err != nil || math.Abs(float64(s.Test.Rows)/float64(rows)-0.25) > 0.06 {
		t.Fatalf("%d test rows of %d: %v", s.Test.Rows, rows, err)
	}
	return s
}

func TestSplitIsStable(t *testing.T) {
	trained := split(t, 500, 500).Train.Columns[0].Values[0]
	for _, x := range split(t, 1000, 1000).Test.Columns[0].Values[0] {
		if slices.Contains(trained, x) {
			t.Errorf("training row %v became a test row", x)
		}
	}
	split(t, 1000, 1) // identical rows are divided too
}

// TestPreprocessing fits five rows, and encodes a sixth that must have had no influence.
func TestPreprocessing(t *testing.T) {
	numbers := Column{Values: [][]float64{{1, 2, 4, 9, 9, math.NaN()}}}
	categories := Column{Kind: model.Category, Values: [][]float64{{0, 0, 0, 1, 1, 1}}, Terms: []string{"b", "a"}}
	texts := Column{Kind: model.Text, Values: [][]float64{{0, 0, 0, 1, 1, 2}}, Terms: []string{"red", "red fox", "Fox, red hen"}}
	idf := 1 + math.Log(2)
	for _, c := range []struct {
		column Column
		rule   string
		want   []float64
	}{
		{numbers, ``, []float64{5}},
		{numbers, `"impute": "median", "scale": "min_max"`, []float64{0.375}},
		{numbers, `"impute": "mode", "scale": "robust"`, []float64{5. / 7}},
		{numbers, `"impute": "min", "scale": "max_abs"`, []float64{1. / 9}},
		{numbers, `"impute": "zero", "scale": "standard"`, []float64{-5 / math.Sqrt(11.6)}},
		{categories, ``, []float64{4.5}},
		{categories, `"encode": "one_hot"`, []float64{0, 1}},
		{categories, `"encode": "native"`, []float64{1}},
		{categories, `"encode": {"ordinal": ["c", "b", "a"]}`, []float64{3}},
		{texts, `"encode": "tfidf"`, []float64{1 / math.Hypot(1, idf), idf / math.Hypot(1, idf)}},
	} {
		rules, err := ParseRules(`{"x": {` + c.rule + "}}")
		if err != nil {
			t.Fatal(err)
		}
		c.column.Rule = rules["x"]
		table := Table{Rows: 6, Columns: []Column{c.column}, Y: []float64{1, 2, 3, 4, 5, 600}}
		inputs, data, err := table.Slice(0, 5).Fit(&learn.Env{Context: t.Context(), Threads: 2}, false)
		if err != nil {
			t.Fatal(err)
		}
		inputs[0].Prepare()
		x := model.NewMatrix(1, len(data.X))
		if table.Encode(&model.Model{Inputs: inputs}, 5, x); !floats.EqualApprox(x.Data, c.want, 1e-12) {
			t.Errorf("%s: got %v, want %v", c.rule, x.Data, c.want)
		}
	}
}

func TestTargetEncodingHidesOwnLabel(t *testing.T) {
	unique := Column{Values: [][]float64{{0, 1}}, Terms: []string{"a", "b"}}
	if x := (Table{Rows: 2, Y: []float64{3, 4}}).fitTarget(&unique, new(model.Input)); floats.Count(math.IsNaN, x) != 2 {
		t.Error(x)
	}
}
