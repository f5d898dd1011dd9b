// Package alert runs queries on a schedule, and reports to a webhook, Alertmanager or NOTIFY when they start and stop returning rows.
//
// An alert is a row of datapunk_alert.alerts and a continuous job. The job keeps the alert's status in memory and stores it when it
// changes. Notifications do not depend on that write, so they are also sent while the disk is full.
package alert

import (
	"embed"
	"sync"

	"datapunk/ext"
	"datapunk/ext/object"
	"datapunk/types"
)

const extension = "datapunk_alert"

//go:embed *.control *.sql
var scripts embed.FS

func init() {
	ext.Register(ext.Extension{Name: extension, Files: scripts, Kinds: objectKinds, Health: health, Jobs: listJobs, Views: views, BuiltinFunctions: functions,
		Start: func(ext.Host) (any, error) { return new(sync.Map), nil }})
}

// running returns the statuses of the alerts that run on a node, by alertKey, and the functions that wake them, by wakeKey.
func running(h ext.Host) *sync.Map {
	statuses, _ := h.State(extension) // Start cannot fail
	return statuses.(*sync.Map)
}

var nameParameter = ext.Parameter{Name: "name", Type: types.Text, Required: true, Comment: "The alert."}

var functions = []ext.BuiltinFunction{
	{OID: 15631, Name: "create_alert", Impl: ext.Function(create), Comment: "Creates an alert, which fires while its query returns rows.",
		Parameters: []ext.Parameter{nameParameter,
			{Name: "query", Type: types.Text, Required: true, Comment: "It runs read-only, as the current role and with the current search path."},
			{Name: "for_time", Type: types.IntervalType, Comment: "How long it has to return rows before the alert fires; 0 by default."},
			{Name: "notify", Type: types.Text, Comment: "A webhook, Alertmanager's `…/api/v2/alerts`, or a channel; `datapunk_alerts` by default."},
			{Name: "schedule", Type: types.IntervalType, Comment: "The time between evaluations; 5 seconds by default."},
			{Name: "timeout", Type: types.IntervalType, Comment: "The limit for one evaluation; 30 seconds by default."},
			{Name: "labels", Type: types.JSONB, Comment: "An object of strings for routing, such as `{\"severity\": \"page\"}`."},
			{Name: "summary", Type: types.Text, Comment: "A text for the recipient."}}},
	{OID: 15632, Name: "drop_alert", Grantee: ext.Public, Impl: ext.Function(drop), Comment: "Removes an alert and its history.",
		Parameters: []ext.Parameter{nameParameter}},
	{OID: 15633, Name: "pause_alert", Grantee: ext.Public, Impl: ext.Function(object.Operation("alert", pause)), Comment: "Stops an alert's evaluations, and resolves it.",
		Parameters: []ext.Parameter{nameParameter}},
	{OID: 15634, Name: "resume_alert", Grantee: ext.Public, Impl: ext.Function(object.Operation("alert", resume)), Comment: "Starts a paused or restored alert.",
		Parameters: []ext.Parameter{nameParameter}},
}
