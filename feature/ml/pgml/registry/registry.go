// Package registry stores the projects, models and deployments of pgml in tables, and checks the privileges on them.
package registry

import (
	"context"
	_ "embed" // for the script
	"sync"

	"datapunk/ext"
	"datapunk/sql/function"
)

// Extension is the name in CREATE EXTENSION.
const Extension = "pgml"

// Part is what a subpackage adds to the extension.
type Part struct {
	Script    string
	Functions function.Table
	Settings  []ext.Setting
	Metrics   []ext.MetricSet
	// Jobs is as in ext.Extension. The parts share one space of IDs.
	Jobs func(ctx context.Context, h ext.Host, database string) ([]ext.Job, error)
}

//go:embed registry.sql
var script string

// SQL is the registry's own part.
var SQL = Part{Script: script, Functions: function.Table{
	"has_project_privilege": ext.Function(hasPrivilege),
	"deploy_by_strategy":    ext.SetFunction(deployByStrategy),
	"deploy_model":          ext.SetFunction(deployModel),
	"drop_model":            ext.Function(dropModel),
	"drop_project":          byOwner(dropProject),
	"grant_project":         byOwner(grant),
	"revoke_project":        byOwner(revoke),
	"transfer_project":      byOwner(transfer),
}}

// Start is for ext.Extension.Start.
func Start(ext.Host) (any, error) { return new(sync.Map), nil }

// State returns the node's one value of a type, which is zero at first.
func State[T any](h ext.Host) *T {
	states, _ := h.State(Extension) // Start cannot fail
	state, found := states.(*sync.Map).Load((*T)(nil))
	if !found {
		state, _ = states.(*sync.Map).LoadOrStore((*T)(nil), new(T))
	}
	return state.(*T)
}
