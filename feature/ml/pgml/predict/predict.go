// Package predict has the inference functions of pgml.
//
// A kernel divides a batch of arrays or rows among goroutines, which decode their rows into a matrix and evaluate the model.
package predict

import (
	_ "embed" // for the script
	"sync/atomic"
	"time"

	"datapunk/ext"
	"datapunk/feature/ml/pgml/model"
	"datapunk/feature/ml/pgml/registry"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

//go:embed predict.sql
var script string

// SQL is this package's part of the extension.
var SQL = registry.Part{
	Script: script,
	Functions: function.Table{
		"predict":       kernel(writeValue, scalarTasks...),
		"predict_label": kernel(writeLabel, model.Classification),
		"predict_proba": kernel(writeOutputs, model.Classification),
		"predict_joint": kernel(writeOutputs, model.Regression),
		"decompose":     kernel(writeOutputs, model.Decomposition),
		"predict_batch": {Set: predictBatch},
		"classes":       function.Row(listClasses),
	},
	Metrics: []ext.MetricSet{{
		Name: "datapunk_ml_inference",
		Metrics: []ext.Metric{
			ext.Counter.Named("rows_total", "Rows that models have predicted."),
			ext.Counter.Named("seconds_total", "Time spent evaluating models."),
		},
		Rows: func(s ext.Session) ([]ext.Row, error) {
			c := registry.State[counters](s.Host())
			return []ext.Row{{c.rows.Load(), time.Duration(c.nanoseconds.Load()).Seconds()}}, nil
		},
	}},
}

var scalarTasks = []model.Task{model.Regression, model.Classification, model.Clustering}

type counters struct{ rows, nanoseconds atomic.Int64 }

func count(s ext.Session, rows int, began time.Time) {
	c := registry.State[counters](s.Host())
	c.rows.Add(int64(rows))
	c.nanoseconds.Add(int64(s.Host().Now().Sub(began)))
}

// Prediction is the result of One.
type Prediction struct {
	*registry.Resolved
	// Inputs has the raw value of each model.Input: nil for a missing one, a float64 for a Number, a []float64 for an Array (NaN
	// for a null element), and otherwise a string.
	Inputs  []any
	Outputs []float64
}

// One predicts from row i of features, which is not null, with a project's deployed model. Value and Class interpret the outputs.
func One(s ext.Session, project string, features *vector.Vector, i int) (*Prediction, error) {
	r, err := registry.Resolve(s, project)
	if err != nil {
		return nil, err
	}
	defer count(s, 1, s.Host().Now())
	d := newDecoder(s.Env(), r.Model)
	d.raw = make([]any, len(r.Model.Inputs))
	x, y := model.NewMatrix(1, r.Model.Features()), model.NewMatrix(1, r.Model.Outputs())
	if err := d.decode(features, i, x.Data); err != nil {
		return nil, err
	}
	return &Prediction{r, d.raw, y.Data}, r.Model.Estimator.Predict(x, y)
}
