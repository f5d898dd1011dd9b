// Package hooks calls what extensions have attached to a session: hooks for statements and planning, libraries, and states.
package hooks

import (
	"datapunk/ext"
	"datapunk/sql/function"
	"datapunk/sql/stmtenv"
)

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	Host     ext.Host
	Builtins *function.Registry

	// AddLibrary records a LOAD.
	AddLibrary func(name string)
}

// Set has the statement and planner hooks that a session's settings turn on.
type Set struct {
	Kinds    ext.StatementKinds // that any of them wants
	list     []hook
	Planners []*ext.PlannerHook
	Auditor  ext.Auditor
}

type hook struct {
	kinds ext.StatementKinds
	done  func(ext.Host, ext.Statement)
}

// Wanted returns the hooks for the current settings.
func Wanted(env *Env) (h Set) {
	for _, e := range ext.All() {
		if e.NeedsLoad && !env.Loaded(e.Name) {
			continue
		}
		if e.Planner != nil && env.Host != nil && e.Planner.Wants(env.Setting) {
			h.Planners = append(h.Planners, e.Planner)
		}
		if e.Audit != nil && env.Host != nil && h.Auditor == nil {
			h.Auditor = e.Audit(env.Setting)
		}
		if e.Statements == nil || env.Host == nil {
			continue
		}
		if kinds := e.Statements.Wants(env.Setting); kinds != 0 {
			h.Kinds, h.list = h.Kinds|kinds, append(h.list, hook{kinds, e.Statements.Done})
		}
	}
	return h
}

// Report passes a finished statement to the hooks that want its kind.
func (h Set) Report(host ext.Host, st ext.Statement) {
	if st.Kind == ext.Utilities {
		st.Planning = 0
	}
	for _, hook := range h.list {
		if hook.kinds&st.Kind != 0 {
			st.CountsPlan = hook.kinds&ext.Plans != 0 && st.Planning > 0
			hook.done(host, st)
		}
	}
}
