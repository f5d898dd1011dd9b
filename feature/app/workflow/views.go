package workflow

import (
	"fmt"
	"strings"

	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/types"
)

var views = []ext.View{
	{OID: 15132, Name: "workflows", Grantee: ext.Public, Comment: "The current role's workflows in this database.",
		Rows: ownRows(`SELECT name, pg_get_userbyid(owner), CASE WHEN paused OR installation <> $2 THEN 'paused' ELSE 'active' END, schedule, next_run, concurrency,
			(SELECT jsonb_agg(jsonb_strip_nulls(to_jsonb(d) - 'workflow' - 'position') ORDER BY position) FROM datapunk_workflow.definitions d WHERE workflow = w.id)
			FROM datapunk_workflow.workflows w WHERE id = ANY ($1::bigint[]) ORDER BY name`),
		Columns: []ext.Column{
			{Name: "name", Type: types.Text, Comment: "The workflow."},
			{Name: "owner", Type: types.Text, Comment: "The role as which it runs."},
			{Name: "state", Type: types.Text, Comment: "active or paused."},
			{Name: "schedule", Type: types.IntervalType, Comment: "The interval at which it starts."},
			{Name: "next_run", Type: types.Timestamptz, Comment: "Its next scheduled start."},
			{Name: "concurrency", Type: types.Int4, Comment: "How many of its tasks run at once."},
			{Name: "steps", Type: types.JSONB, Comment: "The arguments of add_step."},
		}},
	{OID: 15136, Name: "workflow_runs", Grantee: ext.Public, Comment: "The running and recent runs of those workflows.",
		Rows: ownRows(`SELECT r.id, w.name, state, started, ended, error, key
			FROM datapunk_workflow.runs r JOIN datapunk_workflow.workflows w ON w.id = workflow WHERE w.id = ANY ($1::bigint[]) ORDER BY r.id`),
		Columns: []ext.Column{
			{Name: "run", Type: types.Int8, Comment: "The ID of the run."},
			{Name: "workflow", Type: types.Text, Comment: "The workflow."},
			{Name: "state", Type: types.Text, Comment: "running, succeeded, failed or cancelled."},
			{Name: "started", Type: types.Timestamptz, Comment: "When it started."},
			{Name: "ended", Type: types.Timestamptz, Comment: "When it ended."},
			{Name: "error", Type: types.Text, Comment: "The step that failed, and why."},
			{Name: "key", Type: types.Text, Comment: "The key of start_workflow."},
		}},
	{OID: 15140, Name: "workflow_steps", Grantee: ext.Public, Comment: "The steps of those runs.",
		Rows: ownRows(`SELECT run, name, state, after, items, done, failures, started, ended, error
			FROM datapunk_workflow.steps WHERE workflow = ANY ($1::bigint[]) ORDER BY run, position`),
		Columns: []ext.Column{
			{Name: "run", Type: types.Int8, Comment: "The ID of the run."},
			{Name: "step", Type: types.Text, Comment: "The step."},
			{Name: "state", Type: types.Text, Comment: "waiting, running, succeeded, skipped, failed or cancelled."},
			{Name: "after", Type: textArray, Comment: "The steps that it waits for."},
			{Name: "items", Type: types.Int4, Comment: "Its number of tasks."},
			{Name: "done", Type: types.Int4, Comment: "How many of them have succeeded."},
			{Name: "failures", Type: types.Int4, Comment: "The number of failed attempts."},
			{Name: "started", Type: types.Timestamptz, Comment: "When it became ready."},
			{Name: "ended", Type: types.Timestamptz, Comment: "When it ended."},
			{Name: "error", Type: types.Text, Comment: "The error of the last failed attempt."},
		}},
}

// ownRows runs a query whose $1 has the IDs of the current role's workflows, and whose $2 is ext.Installation.
func ownRows(sql string) func(ext.Session, func(string) bool) ([]ext.Row, error) {
	return func(s ext.Session, _ func(string) bool) ([]ext.Row, error) {
		all, err := query(s, "SELECT id, owner::oid FROM datapunk_workflow.workflows")
		if len(all) == 0 {
			return nil, err
		}
		snapshot, err := s.Catalog()
		if err != nil {
			return nil, err
		}
		var own []string
		for _, w := range all {
			if object.ActsAs(snapshot, s.User().OID, types.OID(w.Int(1))) {
				own = append(own, fmt.Sprint(w[0]))
			}
		}
		here, err := ext.Installation(s, extension)
		if err != nil {
			return nil, err
		}
		return s.System(sql, "{"+strings.Join(own, ",")+"}", here)
	}
}

func outputOf(s ext.Session, args ext.Row) (any, error) {
	id, err := findRun(s, args[0])
	if err != nil {
		return nil, err
	}
	rows, err := s.System("SELECT value FROM datapunk_workflow.outputs WHERE run = $1 AND name = $2", id, args[1])
	if len(rows) == 0 {
		return nil, err
	}
	return rows[0][0], nil
}

var metrics = []ext.MetricSet{{Name: "datapunk_workflow", Labels: []string{"workflow"}, PerDatabase: true, Ranked: true,
	Metrics: []ext.Metric{
		ext.Gauge.Named("running_runs", "Runs under way."),
		ext.Gauge.Named("failed_runs", "Retained runs that have failed and were not retried."),
		ext.MaxGauge.Named("lag_seconds", "How long the oldest unfinished task has been due.")},
	Rows: func(s ext.Session) ([]ext.Row, error) {
		return query(s, `SELECT name, count(*) FILTER (WHERE state = 'running'), count(*) FILTER (WHERE state = 'failed'),
				greatest(now() - (SELECT min(due) FROM datapunk_workflow.tasks WHERE workflow = w.id), '0'), count(*) FILTER (WHERE state <> 'succeeded')
			FROM datapunk_workflow.workflows w LEFT JOIN datapunk_workflow.runs ON workflow = w.id GROUP BY w.id`)
	}}}
