package mlflow

import (
	"cmp"
	"fmt"
	"strings"

	"datapunk/ext"
)

const experimentOwner = "(SELECT owner FROM mlflow.experiments e WHERE e.experiment_id = t.experiment_id)"

// Clients use experiment 0 unless they choose one. Each role has its own, with this name.
func (r *request) defaultExperiment() string { return "Default (" + r.session.User().Name + ")" }

var experiments = &entity{
	name: "experiment", table: "mlflow.experiments", owner: "owner", lifecycle: "lifecycle_stage", updated: "last_update_time",
	key: "experiment_id = $1", identify: func(r *request) []any { return []any{int64(r.ExperimentID)} },
	json:       "to_jsonb(t) - 'owner' || jsonb_build_object('experiment_id', experiment_id::text, 'tags', mlflow.pairs(tags))",
	attributes: attributes("name experiment_id# creation_time# last_update_time#"),
	order:      "creation_time DESC, experiment_id DESC",
}

const insertExperiment = `INSERT INTO mlflow.experiments (experiment_id, name, artifact_location, tags, owner)
	SELECT id, $1, coalesce(nullif($2, ''), 'mlflow-artifacts:/' || id), $3::jsonb, $4::oid FROM nextval('mlflow.experiments_experiment_id_seq') id `

// checkExperimentName keeps a role from taking the default experiment of another, and with it that role's runs.
func (r *request) checkExperimentName(name string) error {
	if strings.HasPrefix(name, "Default (") && name != r.defaultExperiment() {
		return invalid("the name %.200q is reserved for a role's default experiment", name)
	}
	return checkName("name", name)
}

func createExperiment(r *request) (object, error) {
	tags, err := r.properties(r.Tags)
	if err = cmp.Or(err, r.checkExperimentName(r.Name)); err != nil {
		return nil, err
	}
	role := r.session.User().OID
	rows, err := r.session.System(insertExperiment+"RETURNING experiment_id", r.Name, r.ArtifactLocation, tags, role)
	if err != nil {
		return nil, err
	}
	return object{"experiment_id": fmt.Sprint(rows[0][0])}, r.checkLimit(maxObjects, "SELECT count(*) FROM mlflow.experiments WHERE owner = $1::oid", role)
}

// resolveDefault replaces experiment 0 by the role's default experiment, which it creates on first use.
func (r *request) resolveDefault() error {
	if r.ExperimentID != 0 {
		return nil
	}
	if err := r.write(insertExperiment+"ON CONFLICT DO NOTHING", r.defaultExperiment(), "", "{}", r.session.User().OID); err != nil {
		return err
	}
	row, err := experiments.findWhere(r, "experiment_id", "name = $1", r.defaultExperiment())
	if err == nil {
		r.ExperimentID = integer(row.Int(0))
	}
	return err
}

// admit checks that the request's experiment can take another object.
func (r *request) admit(e *entity) error {
	if err := r.resolveDefault(); err != nil {
		return err
	}
	if err := experiments.lockActive(r, "KEY SHARE"); err != nil {
		return err
	}
	return r.checkLimit(maxObjects, "SELECT count(*) + 1 FROM "+e.table+" WHERE experiment_id = $1", int64(r.ExperimentID))
}

// orDefault lets a handler take experiment 0.
func orDefault(handle handler) handler {
	return then(func(r *request) (object, error) { return nil, r.resolveDefault() }, handle)
}

func getExperimentByName(r *request) (object, error) {
	return experiments.getWhere(r, "name = $1", r.ExperimentName)
}

func searchExperiments(r *request) (object, error) {
	s := &search{entity: experiments}
	s.inView(r.ViewType)
	return s.run(r)
}

func setExperimentLifecycle(stage string) handler {
	return func(r *request) (object, error) {
		if current, err := experiments.lock(r, "UPDATE"); err != nil || current == stage {
			return nil, err
		}
		if err := experiments.update(r, "lifecycle_stage = ?", stage); err != nil {
			return nil, err
		}
		return nil, r.write("UPDATE mlflow.runs SET lifecycle_stage = $2 WHERE experiment_id = $1", int64(r.ExperimentID), stage)
	}
}

// collectGarbage removes the deleted objects of the current role for good, with their metrics and artifacts.
func collectGarbage(s ext.Session, _ ext.Row) (any, error) {
	const garbage = "experiment_id IN (SELECT * FROM own) AND lifecycle_stage = 'deleted' OR experiment_id IN (SELECT * FROM e)"
	directories, err := s.System(`WITH own AS (SELECT experiment_id FROM mlflow.experiments WHERE pg_has_role($1::oid, owner::oid, 'USAGE')),
			e AS (DELETE FROM mlflow.experiments WHERE experiment_id IN (SELECT * FROM own) AND lifecycle_stage = 'deleted' RETURNING experiment_id),
			r AS (DELETE FROM mlflow.runs WHERE `+garbage+` RETURNING experiment_id, run_id),
			m AS (DELETE FROM mlflow.logged_models WHERE `+garbage+` RETURNING experiment_id, model_id),
			history AS (DELETE FROM mlflow.metrics WHERE run_id IN (SELECT run_id FROM r)),
			latest AS (DELETE FROM mlflow.latest_metrics WHERE run_id IN (SELECT run_id FROM r))
		SELECT experiment_id::text FROM e UNION ALL SELECT experiment_id || '/' || run_id FROM r
		UNION ALL SELECT experiment_id || '/models/' || model_id FROM m`, s.User().OID)
	for i := 0; i < len(directories) && err == nil; i++ {
		_, err = s.System(deleteTree, directories[i][0])
	}
	return nil, err
}
