package session

import (
	"cmp"
	"context"

	"datapunk/kv"
	"datapunk/server/cluster/member"
	"datapunk/server/monitor/backends"
	"datapunk/server/monitor/stats"
	"datapunk/sql/function"
)

// PID returns the PID for a new session.
func (e *Engine) PID() int32 {
	var m *member.Member
	if e.Cluster != nil {
		m = e.Cluster.Member()
	}
	for {
		if pid := backends.NextPID(e.PIDs, m); !e.PIDInUse(pid) {
			return pid
		}
	}
}

// PIDInUse reports whether a session or an orphaned temporary schema has a PID.
func (e *Engine) PIDInUse(pid int32) bool { return e.orphans.Has(pid) || e.session(pid) != nil }

// findProcesses implements backends.Node.Find.
func (e *Engine) findProcesses(match func(*stats.Backend) bool) (list []backends.Process) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, s := range e.mu.sessions {
		if match(&s.backend) {
			list = append(list, backends.Process{Backend: &s.backend, Terminate: s.Terminate, WritesLocally: s.localWriter.Load()})
		}
	}
	return list
}

func (s *Session) callContext() context.Context {
	return function.Pinned(cmp.Or(s.env.Eval.Context, s.engine.Context))
}

func (s *Session) clusterLocks() []kv.LockInfo { return s.engine.Sessions.Locks(s.callContext()) }

func (s *Session) clusterBackends() []*stats.Backend {
	return s.engine.Sessions.WithRemote(s.callContext(), s.engine.Backends())
}

func (s *Session) signal(b *stats.Backend, terminate bool) (bool, error) {
	return s.engine.Sessions.Signal(s.callContext(), b, terminate)
}
