package score

import (
	"math"
	"slices"
	"testing"

	"datapunk/feature/ml/pgml/model"
)

func TestClassification(t *testing.T) {
	// The model has its classes in the other order, and a tie across them.
	p := model.Matrix{Rows: 4, Cols: 2, Data: []float64{.1, .9, .6, .4, .6, .4, .8, .2}}
	m := Classification([]float64{0, 0, 1, 1}, []string{"false", "true"}, []string{"1", "0"}, p)
	for name, want := range map[string]float64{"accuracy": 0.75, "precision": 2. / 3, "recall": 1, "f1": 0.8, "mcc": 2 / math.Sqrt(12),
		"roc_auc": 0.875, "log_loss": -math.Log(.9*.4*.6*.8) / 4} {
		if got := m[name].(float64); math.Abs(got-want) > 1e-12 {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
	if curve := m["roc_curve"].([][2]float64); !slices.Equal(curve, [][2]float64{{0, 0}, {0, .5}, {.5, 1}, {1, 1}}) {
		t.Error(curve)
	}
}
