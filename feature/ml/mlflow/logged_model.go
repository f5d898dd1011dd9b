package mlflow

import (
	"cmp"
	"strings"

	"datapunk/internal/pgerr"
)

const modelMetrics = "FROM mlflow.metrics m WHERE m.model_id = t.model_id AND m.model_id <> ''"

var loggedModels = &entity{
	name: "model", table: "mlflow.logged_models", owner: experimentOwner, updated: "last_updated_timestamp_ms",
	key: "model_id = $1 AND lifecycle_stage = 'active'", identify: func(r *request) []any { return []any{r.ModelID} },
	json: `jsonb_build_object('info', to_jsonb(t) - 'params' - 'lifecycle_stage'
			|| jsonb_build_object('experiment_id', experiment_id::text, 'status', 'LOGGED_MODEL_' || status, 'tags', mlflow.pairs(tags)),
		'data', jsonb_build_object('params', mlflow.pairs(params), 'metrics', (SELECT jsonb_agg(` + metricJSON + `) ` + modelMetrics + `)))`,
	attributes: attributes(`model_id name model_type status source_run_id creation_time=creation_timestamp_ms# creation_timestamp=creation_timestamp_ms#
		last_updated_time=last_updated_timestamp_ms# last_updated_timestamp=last_updated_timestamp_ms#`),
	order:  "creation_timestamp_ms DESC, model_id",
	metric: modelMetrics + " AND key = %s ORDER BY m.timestamp DESC, step DESC LIMIT 1",
}

func createLoggedModel(r *request) (object, error) {
	tags, badTag := r.properties(r.Tags)
	params, badParam := r.properties(r.Params)
	if err := cmp.Or(badTag, badParam, r.admit(loggedModels)); err != nil {
		return nil, err
	}
	id, err := r.newID()
	if err != nil {
		return nil, err
	}
	r.ModelID = "m-" + id
	if err := r.write(`INSERT INTO mlflow.logged_models (model_id, experiment_id, name, model_type, source_run_id, artifact_uri, params, tags)
		SELECT $1, $2, $3, nullif($4, ''), nullif($5, ''), rtrim(artifact_location, '/') || '/models/' || $1 || '/artifacts', $6::jsonb, $7::jsonb
		FROM mlflow.experiments WHERE experiment_id = $2`,
		r.ModelID, int64(r.ExperimentID), cmp.Or(r.Name, r.ModelID[:10]), r.ModelType, r.SourceRunID, params, tags); err != nil {
		return nil, err
	}
	return loggedModels.get(r)
}

func finalizeLoggedModel(r *request) error {
	status := strings.TrimPrefix(r.Status, "LOGGED_MODEL_")
	if status != "READY" && status != "UPLOAD_FAILED" {
		return invalid("%.40q is not a final status", r.Status)
	}
	return loggedModels.update(r, "status = ?", status)
}

func searchLoggedModels(r *request) (object, error) {
	if len(r.Datasets) > 0 {
		return nil, pgerr.Unsupported("searching models by dataset")
	}
	s := &search{entity: loggedModels}
	s.inExperiments(r)
	s.inView("ACTIVE_ONLY")
	return s.run(r)
}
