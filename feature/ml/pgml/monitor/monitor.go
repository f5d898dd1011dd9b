// Package monitor is the part of pgml that watches deployed models: the prediction log, drift, accuracy, alerts and retraining.
package monitor

import (
	_ "embed" // for the script

	"datapunk/ext"
	"datapunk/feature/ml/pgml/registry"
	"datapunk/sql/function"
)

const logSizeSetting = "pgml.log_size"

//go:embed monitor.sql
var script string

// SQL is this part of the extension.
var SQL = registry.Part{Script: script, Jobs: listJobs,
	Functions: function.Table{
		"log_prediction":  function.Row(logPrediction),
		"log_actual":      ext.Function(managing(logActual)),
		"drift":           ext.SetFunction(managing(drift)),
		"accuracy":        ext.SetFunction(managing(accuracy)),
		"create_alert":    ext.Function(managing(createAlert)),
		"create_pipeline": ext.Function(managing(createPipeline)),
	},
	Settings: []ext.Setting{{Name: logSizeSetting, Kind: "integer", Default: "100000", Max: 1e8, Context: "sighup",
		About: "Sets how many logged predictions a project keeps."}}}

// managing wraps a function whose first argument is a project that the current role has to manage.
func managing[T any](fn func(ext.Session, *registry.Project, ext.Row) (T, error)) func(ext.Session, ext.Row) (T, error) {
	return func(s ext.Session, args ext.Row) (none T, err error) {
		p, err := registry.Find(s, args.Text(0), registry.Manage)
		if err != nil {
			return none, err
		}
		return fn(s, p, args)
	}
}
