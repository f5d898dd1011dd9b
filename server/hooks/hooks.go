// Package hooks calls what extensions have attached to a session: hooks for statements and planning, libraries, and states.
package hooks

import "datapunk/ext"

// Session is what this package needs of a session.
type Session interface {
	Setting(name string) string
	Loaded(extension string) bool
	Host() ext.Host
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
func Wanted(s Session) (h Set) {
	for _, e := range ext.All() {
		if e.NeedsLoad && !s.Loaded(e.Name) {
			continue
		}
		if e.Planner != nil && s.Host() != nil && e.Planner.Wants(s.Setting) {
			h.Planners = append(h.Planners, e.Planner)
		}
		if e.Audit != nil && s.Host() != nil && h.Auditor == nil {
			h.Auditor = e.Audit(s.Setting)
		}
		if e.Statements == nil || s.Host() == nil {
			continue
		}
		if kinds := e.Statements.Wants(s.Setting); kinds != 0 {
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
