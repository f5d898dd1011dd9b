// Package predict has the inference functions of pgml.
//
// A kernel decodes a batch of arrays or rows into a matrix on the session's goroutine, and evaluates the model on several.
package predict

import (
	_ "embed" // for the script
	"sync/atomic"
	"time"

	"datapunk/ext"
	"datapunk/ext/pgml/model"
	"datapunk/ext/pgml/registry"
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
	d := newDecoder(s.Env(), r.Model)
	d.raw = make([]any, len(r.Model.Inputs))
	x, y := model.NewMatrix(1, r.Model.Features()), model.NewMatrix(1, r.Model.Outputs())
	if err := d.decode(features, i, x.Data); err != nil {
		return nil, err
	}
	return &Prediction{r, d.raw, y.Data}, evaluate(s, r.Model, x, y)
}
