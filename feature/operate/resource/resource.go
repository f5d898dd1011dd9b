// Package resource is the SQL interface of resource groups, quotas and admission control (docs/guide/resources.md): their settings,
// functions, views and metrics. Its subpackage governor enforces them.
package resource

import (
	"math"

	"datapunk/ext"
	"datapunk/server/resource/governor"
)

func init() {
	ext.Register(ext.Extension{Name: "resource", Settings: settings,
		Views:            []ext.View{groupsView, usageView, quotasView},
		BuiltinFunctions: []ext.BuiltinFunction{createFunction, alterFunction, dropFunction},
		Metrics:          []ext.MetricSet{usageMetrics, quotaMetrics}})
}

// stored is the context of quotas: only a superuser sets them, and not by SET.
const stored = "superuser-backend"

var settings = []ext.Setting{
	{Name: governor.ResourceGroup, Kind: "string", Context: stored, About: "The resource group of a role or database."},
	{Name: governor.CPUShare, Kind: "integer", Default: "0", Max: 100, Context: stored,
		About: "Percent of the processors that a role or database gets while others need them; 0 is no limit."},
	quota(governor.MaxMemory, "kB", "0", "Work memory of all statements of a role or database; 0 is no limit."),
	quota(governor.MaxConcurrency, "", "0", "Statements of a role or database that run at once; 0 is no limit."),
	quota(governor.MaxQueued, "", "1000", "Statements that may wait for datapunk.max_concurrency."),
	quota(governor.QueueTimeout, "ms", "30000", "The longest wait for datapunk.max_concurrency or datapunk.max_qps; 0 refuses at once."),
	quota(governor.Runaway, "ms", "0", "Elapsed time after which a statement of a role or database is a runaway; 0 is no limit."),
	{Name: governor.RunawayAction, Kind: "enum", Default: "kill", Options: []string{"kill", "cooldown"}, Context: stored,
		About: "Whether a runaway statement fails or goes on at low priority."},
	{Name: governor.MaxQPS, Kind: "real", Default: "0", Max: 1e9, Context: stored, About: "Statements a second of a role or database; 0 is no limit."},
	quota(governor.MaxIngestBytes, "B", "0", "Bytes of rows and index entries that a role or database writes a second; 0 is no limit."),
	{Name: governor.MaxStorage, Kind: "integer", Unit: "MB", Default: "-1", Min: -1, Max: math.MaxInt32, Context: stored,
		About: "Size of a database, or of the tables that a role owns; -1 is no limit."},

	{Name: governor.LoadControl, Kind: "integer", Default: "200", Max: math.MaxInt32, Context: "sighup",
		About: "With more sessions than this, BEGIN queues while most open transactions wait for row locks; 0 turns that off."},
	{Name: governor.MaxActive, Kind: "integer", Default: "0", Max: math.MaxInt32, Context: "sighup",
		About: "Statements of clients that run at once on this node, while the others queue; 0 is no limit."},
	{Name: governor.AdmissionTimeout, Kind: "integer", Unit: "ms", Default: "60000", Max: math.MaxInt32, Context: "sighup",
		About: "The longest wait for datapunk.max_active_statements; 0 refuses at once."},
	{Name: governor.BackgroundShare, Kind: "integer", Default: "10", Min: 1, Max: 100, Context: "sighup",
		About: "Percent of the processors that work of low priority gets while others need them."},
	{Name: governor.ResourceControl, Kind: "enum", Default: "auto", Options: []string{"auto", "on"}, Context: "sighup",
		About: "Whether usage is counted and bulk work yields always, or only while a limit or resource group exists."},
	{Name: governor.Priority, Kind: "enum", Default: "auto", Options: []string{"auto", "normal", "low"},
		About: "Statements of low priority yield the processors to others; auto means low for bulk work and jobs under resource control."},
}

func quota(name, unit, value, about string) ext.Setting {
	return ext.Setting{Name: name, Kind: "integer", Unit: unit, Default: value, Max: math.MaxInt32, Context: stored, About: about}
}

func governorOf(s ext.Session) *governor.Governor {
	return s.Host().Monitor().(governor.Monitor).Governor()
}
