package monitor

import (
	"cmp"
	"fmt"
	"time"

	"datapunk/ext"
	"datapunk/ext/pgml/registry"
	"datapunk/internal/pgerr"
)

// Alerts and pipelines are ordinary alerts and workflows, which the caller creates with its own privileges.

// literal quotes a Go value, and gives it a type.
func literal(value any, typ string) string {
	if d, ok := value.(time.Duration); ok {
		value = fmt.Sprintf("%.3f seconds", d.Seconds())
	}
	if text, _, ok := ext.TextOf(value); ok {
		return ext.QuoteLiteral(text) + "::" + typ
	}
	return "NULL::" + typ
}

func createAlert(s ext.Session, p *registry.Project, args ext.Row) (any, error) {
	name, span, minScore, notify := "model "+p.Name, args[1], args[2], args[3]
	if span == nil {
		return nil, pgerr.New(pgerr.NullValueNotAllowed, "span must not be null")
	}
	query := fmt.Sprintf(`SELECT 'drift' AS problem, feature, psi AS value FROM pgml.drift(%[1]s, %[2]s) WHERE drifted
UNION ALL SELECT 'score', NULL, coalesce(accuracy, r2) FROM pgml.accuracy(%[1]s, %[2]s)
WHERE model_id IN (SELECT id FROM pgml.deployed_models) AND labelled >= %[3]d AND coalesce(accuracy, r2) < %[4]s`,
		literal(p.Name, "text"), literal(span, "interval"), minPredictions, literal(minScore, "float8"))
	_, err := s.Run(ext.Query{SQL: "SELECT pg_datapunk.create_alert($1, $2, notify => $3, schedule => '5 minutes', timeout => '4 minutes')", Args: []any{name, query, notify}})
	return name, err
}

// The steps of a pipeline. Training locks the project, so the newest model is the step's own.
const (
	trainStep = `SELECT pgml.train(d.name, algorithm => m.algorithm, hyperparams => m.hyperparams, search => m.search, search_params => m.search_params,
  search_args => m.search_args, automatic_deploy => false, relation_name => s.relation_name, y_column_name => s.y_column_name[1],
  test_size => s.test_size, test_sampling => s.test_sampling, preprocess => coalesce(s.analysis -> 'preprocess', '{}'))
FROM pgml.deployed_models d JOIN pgml.models m USING (id) LEFT JOIN pgml.snapshots s ON s.id = m.snapshot_id WHERE d.name = %[1]s;
SELECT jsonb_build_object('model', m.id, 'score', score, 'deployed_model', d.id, 'deployed_score', metrics -> 'deployed_score', 'better', metrics -> 'better')
FROM pgml.deployed_models d JOIN pgml.trained_models t USING (name) JOIN pgml.models m ON m.id = t.id WHERE name = %[1]s ORDER BY m.id DESC LIMIT 1`
	gateStep   = `SELECT $1 -> 'train' -> 'better' = 'true' AND (($1 -> 'train' ->> 'score')::float8 < %s) IS NOT TRUE`
	deployStep = `SELECT pgml.deploy(($1 -> 'train' -> 'model')::bigint) FROM pgml.deployed_models WHERE id = ($1 -> 'train' -> 'deployed_model')::bigint`
)

func createPipeline(s ext.Session, p *registry.Project, args ext.Row) (any, error) {
	name, project := "retrain "+p.Name, literal(p.Name, "text")
	schedule, driftSpan, minScore, prepare, timeout := args[1], args[2], args[3], args.Text(4), args[5]
	trained, err := s.System("SELECT 1 FROM pgml.deployed_models JOIN pgml.models USING (id) WHERE name = $1 AND snapshot_id IS NOT NULL", p.Name)
	if len(trained) == 0 {
		return nil, cmp.Or[error](err, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "project %q has no deployed model from pgml.train", p.Name))
	}
	_, err = s.Run(ext.Query{SQL: "SELECT pg_datapunk.create_workflow($1, $2::interval, replace => true)", Args: []any{name, schedule}})
	add := func(step, sql string, after, onlyIf any) {
		if err == nil {
			_, err = s.Run(ext.Query{SQL: "SELECT pg_datapunk.add_step($1, $2, $3, after => $4::text[], only_if => $5, timeout => $6::interval, retries => 1)",
				Args: []any{name, step, sql, after, onlyIf, timeout}})
		}
	}
	var after, onlyIf any
	if driftSpan != nil {
		add("drift", fmt.Sprintf("SELECT bool_or(drifted) FROM pgml.drift(%s, %s)", project, literal(driftSpan, "interval")), nil, nil)
		onlyIf = "drift"
	}
	if prepare != "" {
		add("prepare", prepare, nil, onlyIf)
		after, onlyIf = "{prepare}", nil
	}
	add("train", fmt.Sprintf(trainStep, project), after, onlyIf)
	add("better", fmt.Sprintf(gateStep, literal(minScore, "float8")), "{train}", nil)
	add("deploy", deployStep, "{train}", "better")
	return name, err
}
