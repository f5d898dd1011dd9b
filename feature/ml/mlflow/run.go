package mlflow

import (
	"cmp"
	"encoding/json"
	"slices"

	"datapunk/internal/textutil"
)

const (
	runNameTag = "mlflow.runName"
	runInfo    = `to_jsonb(t) - '{params,tags,dataset_inputs,model_inputs,model_outputs,metric_count}'::text[]
		|| jsonb_build_object('experiment_id', experiment_id::text, 'run_uuid', run_id)`
)

var runs = &entity{
	name: "run", table: "mlflow.runs", owner: experimentOwner, lifecycle: "lifecycle_stage",
	key: "run_id = $1", identify: func(r *request) []any { return []any{r.RunID} },
	json: `jsonb_build_object('info', ` + runInfo + `,
		'data', jsonb_build_object('params', mlflow.pairs(params), 'tags', mlflow.pairs(tags),
			'metrics', (SELECT jsonb_agg(to_jsonb(m) - 'run_id') FROM mlflow.latest_metrics m WHERE m.run_id = t.run_id)),
		'inputs', jsonb_build_object('dataset_inputs', dataset_inputs, 'model_inputs', model_inputs),
		'outputs', jsonb_build_object('model_outputs', model_outputs))`,
	attributes: attributes("run_id run_name user_id status artifact_uri start_time# end_time# created=start_time#"),
	order:      "start_time DESC, run_id",
	metric:     "FROM mlflow.latest_metrics m WHERE m.run_id = t.run_id AND key = %s",
}

func createRun(r *request) (object, error) {
	tags, err := r.properties(r.Tags)
	if err = cmp.Or(err, r.admit(runs)); err != nil {
		return nil, err
	}
	if r.RunID, err = r.newID(); err != nil {
		return nil, err
	}
	if err := r.write(`INSERT INTO mlflow.runs (run_id, experiment_id, run_name, user_id, start_time, artifact_uri, tags)
		SELECT $1, $2, $3, $4, coalesce(nullif($5, 0), mlflow.now_ms()), rtrim(artifact_location, '/') || '/' || $1 || '/artifacts',
			$6::jsonb || jsonb_build_object($7, $3)
		FROM mlflow.experiments WHERE experiment_id = $2`,
		r.RunID, int64(r.ExperimentID), cmp.Or(r.runName(), "run-"+r.RunID[:8]), r.session.User().Name, int64(r.StartTime), tags, runNameTag); err != nil {
		return nil, err
	}
	return runs.get(r)
}

// runName returns the name that the request gives to a run, directly or by a tag.
func (r *request) runName() (name string) {
	for _, tag := range append(r.Tags, r.pair) {
		if tag.Key == runNameTag {
			name = string(tag.Value)
		}
	}
	return cmp.Or(r.RunName, name)
}

// setRunTags keeps the run's name equal to its tag.
func setRunTags(r *request) error {
	name := r.runName()
	if err := runs.setTags(r); err != nil || name == "" {
		return err
	}
	return runs.update(r, "run_name = ?, tags = tags || jsonb_build_object(?, ?)", name, runNameTag, name)
}

func updateRun(r *request) error {
	if !slices.Contains([]string{"", "RUNNING", "SCHEDULED", "FINISHED", "FAILED", "KILLED"}, r.Status) {
		return invalid("unknown status %.40q", r.Status)
	}
	if err := setRunTags(r); err != nil {
		return err
	}
	return runs.update(r, "status = coalesce(nullif(?, ''), status), end_time = coalesce(nullif(?, 0), end_time)", r.Status, int64(r.EndTime))
}

// restoreRun needs an active experiment, since mlflow.gc removes all runs of a deleted one.
func restoreRun(r *request) (object, error) {
	row, err := runs.find(r, "experiment_id")
	if err != nil {
		return nil, err
	}
	r.ExperimentID = integer(row.Int(0))
	if err := experiments.lockActive(r, "KEY SHARE"); err != nil {
		return nil, err
	}
	return runs.setLifecycle(active)(r)
}

func getRunInfo(r *request) (object, error) {
	row, err := runs.find(r, "jsonb_strip_nulls("+runInfo+")")
	if err != nil {
		return nil, err
	}
	return object{"run_info": json.RawMessage(row.Text(0))}, nil
}

func searchRuns(r *request) (object, error) {
	s := &search{entity: runs}
	s.inExperiments(r)
	s.inView(r.RunViewType)
	return s.run(r)
}

// appendNew adds the elements that a run's list lacks.
func appendNew(r *request, column string, elements []object) error {
	if len(elements) == 0 {
		return nil
	}
	return runs.update(r, column+" = "+column+` || (SELECT coalesce(jsonb_agg(e), '[]') FROM jsonb_array_elements(?::jsonb) e
		WHERE NOT `+column+" @> jsonb_build_array(e))", textutil.JSON(elements))
}

func logInputs(r *request) error {
	if err := appendNew(r, "dataset_inputs", r.Datasets); err != nil {
		return err
	}
	return appendNew(r, "model_inputs", r.Models)
}

func logOutputs(r *request) error { return appendNew(r, "model_outputs", r.Models) }
