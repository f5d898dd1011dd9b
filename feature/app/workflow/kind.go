package workflow

import "datapunk/ext"

var objectKinds = []ext.ObjectKind{{
	Name: "workflow", Creator: "datapunk.create_workflow", Operable: true, Installation: "installation",
	Root: ext.ObjectTable{Name: "datapunk_workflow.workflows", Owner: "owner", Status: []string{"next_run", "paused"}},
	Parts: []ext.ObjectTable{
		{Name: "datapunk_workflow.definitions", Links: []ext.Link{toWorkflow}, References: []ext.Reference{
			{Column: "sql", Form: ext.SQLText, Context: "search_path"}, {Column: "request", Form: ext.SQLText, Context: "search_path"}}},
		{Name: "datapunk_workflow.runs", Class: ext.StatusState, Links: []ext.Link{toWorkflow}},
		{Name: "datapunk_workflow.steps", Class: ext.StatusState, Links: []ext.Link{toRun, toWorkflow}},
		{Name: "datapunk_workflow.outputs", Class: ext.StatusState, Links: []ext.Link{toRun}},
		{Name: "datapunk_workflow.tasks", Class: ext.StatusState, Links: []ext.Link{toRun, toWorkflow}}},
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
