package monitor

import (
	"cmp"
	"fmt"
	"time"

	"datapunk/ext"
	"datapunk/feature/ml/pgml/registry"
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
	trainStep = `SELECT pgml.train(%[1]s, automatic_deploy => false, %[2]s);
SELECT jsonb_build_object('model', m.id, 'score', score, 'deployed_model', d.id, 'deployed_score', metrics -> 'deployed_score', 'better', metrics -> 'better')
FROM pgml.deployed_models d JOIN pgml.trained_models t USING (name) JOIN pgml.models m ON m.id = t.id WHERE name = %[1]s ORDER BY m.id DESC LIMIT 1`
	gateStep   = `SELECT $1 -> 'train' -> 'better' = 'true' AND (($1 -> 'train' ->> 'score')::float8 < %s) IS NOT TRUE`
	deployStep = `SELECT pgml.deploy(($1 -> 'train' -> 'model')::bigint) FROM pgml.deployed_models WHERE id = ($1 -> 'train' -> 'deployed_model')::bigint`
)

// trainingArguments returns the arguments of pgml.train that repeat one of the caller's own trainings. A pipeline keeps them as
// constants, so that other managers of the project cannot choose what it reads and runs.
func trainingArguments(s ext.Session, p *registry.Project) (string, error) {
	deployed, err := p.Deployed(s)
	if err != nil {
		return "", err
	}
	rows, err := s.System(`SELECT format('relation_name => %L, y_column_name => %L, test_size => %L, test_sampling => %L, preprocess => %L, ',
			relation_name, y_column_name[1], test_size, test_sampling, analysis -> 'preprocess')
		|| format('algorithm => %L, hyperparams => %L, search => %L, search_params => %L, search_args => %L',
			algorithm, hyperparams - ARRAY(SELECT jsonb_object_keys(search_params)), search, search_params,
			search_args || jsonb_build_object('random_state', analysis -> 'seed'))
		FROM pgml.models m JOIN pgml.snapshots s ON s.id = snapshot_id
		WHERE m.project_id = $1 AND analysis ->> 'role' = $2 ORDER BY m.id = $3 DESC, m.id DESC LIMIT 1`, p.ID, s.User().Name, deployed)
	if len(rows) == 0 || deployed == 0 {
		return "", cmp.Or[error](err, pgerr.Newf(pgerr.ObjectNotInPrerequisiteState,
			"project %q needs a deployed model, and one that role %q has trained", p.Name, s.User().Name))
	}
	return rows[0].Text(0), nil
}

func createPipeline(s ext.Session, p *registry.Project, args ext.Row) (any, error) {
	// The steps use the ID, since anyone can take the name of a dropped project.
	name, project := "retrain "+p.Name, fmt.Sprintf("(SELECT name FROM pgml.projects WHERE id = %d)", p.ID)
	schedule, driftSpan, minScore, prepare, timeout := args[1], args[2], args[3], args.Text(4), args[5]
	arguments, err := trainingArguments(s, p)
	if err != nil {
		return nil, err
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
	add("train", fmt.Sprintf(trainStep, project, arguments), after, onlyIf)
	add("better", fmt.Sprintf(gateStep, literal(minScore, "float8")), "{train}", nil)
	add("deploy", deployStep, "{train}", "better")
	return name, err
}
