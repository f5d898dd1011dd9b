// Package mlflow serves MLflow's REST API for tracking, artifacts and the model registry from tables.
//
// The HTTP route logs in as the client's role and calls mlflow.request, so each request is one transaction. A handler reads as that
// role, under row policies. It writes as the superuser, after entity.lock has checked the ownership.
package mlflow

import (
	"embed"
	"math"
	"sync/atomic"

	"datapunk/ext"
	"datapunk/sql/function"
)

//go:embed *.control *.sql
var scripts embed.FS

const (
	extension        = "mlflow"
	maxObjects       = "mlflow.max_objects"
	maxMetricValues  = "mlflow.max_metric_values"
	maxArtifactSpace = "mlflow.max_artifacts_mb"
)

type counters struct{ requests, errors atomic.Int64 }

func countersOf(h ext.Host) *counters {
	state, _ := h.State(extension) // Start cannot fail
	return state.(*counters)
}

func init() {
	limit := func(name, value, about string) ext.Setting {
		return ext.Setting{Name: name, Kind: "integer", Default: value, Min: 1, Max: math.MaxInt32, Context: "superuser", About: about}
	}
	ext.Register(ext.Extension{
		Name: extension, Files: scripts, Kinds: objectKinds, Routes: routes(),
		Start: func(ext.Host) (any, error) { return new(counters), nil },
		Functions: function.Table{
			"request":             ext.Function(dispatch),
			"write_artifact":      ext.Function(writeArtifact),
			"import_model":        ext.Function(importModel),
			"transfer_experiment": ext.Function(experiments.transfer),
			"transfer_model":      ext.Function(registeredModels.transfer),
			"gc":                  ext.Function(collectGarbage),
		},
		Settings: []ext.Setting{
			limit(maxObjects, "100000", "The most MLflow objects of one kind in an experiment, in a registered model or of a role."),
			limit(maxMetricValues, "1000000", "The most metric values of an MLflow run."),
			limit(maxArtifactSpace, "10240", "The most megabytes of artifacts in an MLflow experiment."),
		},
		Metrics: []ext.MetricSet{{
			Name:    "datapunk_mlflow",
			Metrics: []ext.Metric{ext.Counter.Named("requests_total", "Authenticated MLflow requests."), ext.Counter.Named("errors_total", "Authenticated MLflow requests that failed.")},
			Rows: func(s ext.Session) ([]ext.Row, error) {
				c := countersOf(s.Host())
				return []ext.Row{{c.requests.Load(), c.errors.Load()}}, nil
			},
		}},
	})
}
