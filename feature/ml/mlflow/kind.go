package mlflow

import (
	"datapunk/ext"
)

var objectKinds = []ext.ObjectKind{{
	// The paths of artifacts contain an experiment's number, so it cannot get another in a merge.
	Name: "mlflow experiment", Creator: "mlflow.transfer_experiment", Merge: ext.MergeSkipped, NoReset: true,
	Root: ext.ObjectTable{Name: "mlflow.experiments", Owner: "owner"},
	Parts: []ext.ObjectTable{
		{Name: "mlflow.runs", Class: ext.ProgressState, Links: toExperiment},
		{Name: "mlflow.metrics", Class: ext.StatusState, Links: toRun},
		{Name: "mlflow.latest_metrics", Class: ext.StatusState, Links: toRun},
		{Name: "mlflow.logged_models", Class: ext.StatusState, Links: toExperiment},
		{Name: "mlflow.artifacts", Rules: artifactRules, Class: ext.StatusState, Links: toExperiment},
		{Name: "mlflow.artifact_parts", Class: ext.StatusState, Links: []ext.Link{{Column: "path", Table: "mlflow.artifacts", Key: "path"}}}},
}, {
	Name: "mlflow model", Creator: "mlflow.transfer_model", Merge: ext.MergeSkipped, NoReset: true,
	Root:  ext.ObjectTable{Name: "mlflow.registered_models", Owner: "owner"},
	Parts: []ext.ObjectTable{{Name: "mlflow.model_versions", Class: ext.ProgressState, Links: []ext.Link{{Column: "name", Key: "name"}}}},
}}

var (
	toExperiment = []ext.Link{{Column: "experiment_id", Key: "experiment_id"}}
	toRun        = []ext.Link{{Column: "run_id", Table: "mlflow.runs", Key: "run_id"}}
)

var artifactRules = ext.ObjectRules{Valid: []string{"starts_with(path, experiment_id || '/')"}}
