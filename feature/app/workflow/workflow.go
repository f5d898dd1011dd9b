// Package workflow runs directed acyclic graphs of SQL and HTTP steps. All state is in tables; package outbox runs the due tasks.
//
// Invariants:
//
//	F1  A SQL task commits together with its output and the tasks that follow, or not at all. So it takes effect exactly once.
//	F2  A run's steps and tasks change only under a lock on its row. A task takes that after its work, and rolls back if it is no longer due.
//	F3  A task's idempotency key is committed before its first attempt.
package workflow

import (
	"embed"

	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/feature/internal/outbox"
	"datapunk/types"
)

const extension = "datapunk_workflow"

const (
	maxSteps       = 200
	maxItems       = 10_000
	maxValueBytes  = 1 << 20  // of an input, or a task's output
	maxOutputBytes = 16 << 20 // of all tasks of a step
	maxRunning     = 64       // tasks of a database
	keptRuns       = 1000     // ended ones of a workflow
)

//go:embed *.control *.sql
var scripts embed.FS

func init() {
	ext.Register(ext.Extension{Name: extension, Files: scripts, Kinds: objectKinds, Health: health, Views: views, BuiltinFunctions: functions, Metrics: metrics,
		Start: outbox.Start, Jobs: outbox.Outbox{Extension: extension, Poll: poll, Prune: prune}.Jobs})
}

var (
	workflowParameter = ext.Parameter{Name: "name", Type: types.Text, Required: true, Comment: "The workflow."}
	runParameter      = ext.Parameter{Name: "run", Type: types.Int8, Required: true, Comment: "The ID of the run."}
	textArray         = types.BuiltinNamed("_text")
)

var functions = []ext.BuiltinFunction{
	{OID: 15124, Name: "create_workflow", Impl: ext.CalendarFunction(create), Comment: "Creates a workflow without steps, which runs as the current role.",
		Parameters: []ext.Parameter{workflowParameter,
			{Name: "schedule", Type: types.IntervalType, Comment: "Starts a run at this interval, unless one is under way."},
			{Name: "concurrency", Type: types.Int4, Comment: "How many of its tasks run at once; 4 by default."},
			{Name: "replace", Type: types.BoolType, Comment: "Redefines an existing workflow. Its runs keep their steps."}}},
	{OID: 15125, Name: "add_step", Grantee: ext.Public, Impl: ext.CalendarFunction(onWorkflow(addStep)), Comment: "Adds a step to a workflow.",
		Parameters: []ext.Parameter{
			{Name: "workflow", Type: types.Text, Required: true, Comment: "The workflow."},
			{Name: "name", Type: types.Text, Required: true, Comment: "The step."},
			{Name: "sql", Type: types.Text, Comment: "Statements with the parameter `$1` of type jsonb."},
			{Name: "url", Type: types.Text, Comment: "Where to send an HTTP request."},
			{Name: "request", Type: types.Text, Comment: "A query for a JSON object that sets the request's `url`, `method`, `headers` or `body`."},
			{Name: "sleep", Type: types.IntervalType, Comment: "How long to wait first."},
			{Name: "after", Type: textArray, Comment: "The steps that it waits for, and whose outputs it gets."},
			{Name: "for_each", Type: types.Text, Comment: "A step, or `input`, with an array. The step runs once for each element."},
			{Name: "only_if", Type: types.Text, Comment: "A step whose output has to be true."},
			{Name: "retries", Type: types.Int4, Comment: "How often a failed attempt is repeated; 2 by default."},
			{Name: "retry_delay", Type: types.IntervalType, Comment: "The wait before the first retry; 1 second by default."},
			{Name: "timeout", Type: types.IntervalType, Comment: "The limit for one attempt; 5 minutes by default."}}},
	{OID: 15126, Name: "drop_workflow", Grantee: ext.Public, Impl: ext.Function(onWorkflow(drop)), Comment: "Removes a workflow and its runs.", Parameters: []ext.Parameter{workflowParameter}},
	{OID: 15127, Name: "pause_workflow", Grantee: ext.Public, Impl: ext.Function(object.Operation("workflow", onWorkflow(pause))), Comment: "Keeps further tasks from starting.", Parameters: []ext.Parameter{workflowParameter}},
	{OID: 15128, Name: "resume_workflow", Grantee: ext.Public, Impl: ext.Function(object.Operation("workflow", onWorkflow(resume))), Comment: "Continues a paused or restored workflow.", Parameters: []ext.Parameter{workflowParameter}},
	{OID: 15129, Name: "start_workflow", Grantee: ext.Public, Returns: types.Int8, Comment: "Starts a run at commit, and returns its ID.",
		Impl: ext.Function(object.Operation("workflow", onWorkflow(func(s ext.Session, id int64, args ext.Row) (any, error) {
			return startRun(s, id, args.Text(1), args[2])
		}))),
		Parameters: []ext.Parameter{workflowParameter,
			{Name: "input", Type: types.JSONB, Comment: "A value for all steps."},
			{Name: "key", Type: types.Text, Comment: "If a run has this key already, its ID is returned instead."}}},
	{OID: 15130, Name: "cancel_workflow_run", Grantee: ext.Public, Returns: types.BoolType, Impl: onRun(run.cancel),
		Comment: "Stops a run, and reports whether it was running.", Parameters: []ext.Parameter{runParameter}},
	{OID: 15131, Name: "retry_workflow_run", Grantee: ext.Public, Returns: types.BoolType, Impl: onRun(run.retry),
		Comment: "Continues a run where it stopped, and reports whether it had failed or was cancelled.", Parameters: []ext.Parameter{runParameter}},
	{OID: 15144, Name: "workflow_output", Grantee: ext.Public, Returns: types.JSONB, Impl: ext.Function(outputOf), Comment: "Returns a step's output, or null if it has none yet.",
		Parameters: []ext.Parameter{runParameter, {Name: "step", Type: types.Text, Required: true, Comment: "The step, or `input`."}}},
}
