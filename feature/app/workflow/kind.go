package workflow

import (
	"fmt"
	"time"

	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/feature/internal/extsql"
)

var objectKinds = []ext.ObjectKind{{
	Name: "workflow", Creator: "datapunk.create_workflow", Operable: true, Installation: "installation",
	Work: &ext.ObjectWork{State: object.StoredState, Switch: object.ByName(onWorkflow(pause), onWorkflow(resume))},
	Root: ext.ObjectTable{Name: "datapunk_workflow.workflows", Rules: workflowRules, Owner: "owner", Status: []string{"next_run", "paused"}},
	Parts: []ext.ObjectTable{
		{Name: "datapunk_workflow.definitions", Rules: definitionRules, Links: []ext.Link{toWorkflow}, References: []ext.Reference{
			{Column: "sql", Form: ext.SQLText, Context: "search_path"}, {Column: "request", Form: ext.SQLText, Context: "search_path"}}},
		{Name: "datapunk_workflow.runs", Class: ext.StatusState, Links: []ext.Link{toWorkflow}},
		{Name: "datapunk_workflow.steps", Class: ext.StatusState, Links: []ext.Link{toRun, toWorkflow}},
		{Name: "datapunk_workflow.outputs", Class: ext.StatusState, Links: []ext.Link{toRun}},
		{Name: "datapunk_workflow.tasks", Rules: taskRules, Class: ext.StatusState, Links: []ext.Link{toRun, toWorkflow}}},
	Copied: planNextRun, Revised: planNextRun,
}}

var (
	toWorkflow = ext.Link{Column: "workflow", Key: "id"}
	toRun      = ext.Link{Column: "run", Table: "datapunk_workflow.runs", Key: "id"}
)

// planNextRun makes a workflow due that has just got a schedule.
func planNextRun(r ext.Record) {
	if r["schedule"] == "" {
		delete(r, "next_run")
	} else if r["next_run"] == "" {
		r["next_run"] = "epoch"
	}
}

var workflowRules = ext.ObjectRules{Valid: []string{object.Duration("schedule", time.Second),
	fmt.Sprint("concurrency BETWEEN 1 AND ", maxRunning/2), "next_run BETWEEN 'epoch' AND '9999-01-01'"}}

var definitionRules = ext.ObjectRules{Renamed: updateRuns, Valid: []string{"name NOT IN ('input', 'item', 'run')",
	object.Duration("sleep", 0), object.Duration("retry_delay", 0), object.Duration("timeout", 0), "timeout > '0'", "retries BETWEEN 0 AND 1000", "array_ndims(after) = 1"}}

var taskRules = ext.ObjectRules{Valid: []string{"due BETWEEN 'epoch' AND '9999-01-01'"}}

// updateRuns passes a rename on to the runs under way, which have copies of the steps.
func updateRuns(s ext.Session, before, after ext.Record) error {
	return extsql.Exec(s, `UPDATE datapunk_workflow.steps SET sql = nullif($6, ''), request = nullif($7, '')
		WHERE run IN (SELECT id FROM datapunk_workflow.runs WHERE workflow = $1::bigint AND state <> 'succeeded') AND state <> 'succeeded'
			AND name = $2 AND search_path = $3 AND coalesce(sql, '') = $4 AND coalesce(request, '') = $5`,
		before["workflow"], before["name"], before["search_path"], before["sql"], before["request"], after["sql"], after["request"])
}
