package interrupt

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/server/auth/login"
	"datapunk/server/monitor/stats"
	"datapunk/server/session/sqlerror"
	"datapunk/sql/stmtenv"
)

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	// ClusterBackends returns the visible sessions of all nodes.
	ClusterBackends func() []*stats.Backend
	// BackendOf returns the status of a session on this node, or nil.
	BackendOf func(pid int32) *stats.Backend
	// Signal cancels a session's statement or terminates it, and reports whether it still existed.
	Signal func(b *stats.Backend, terminate bool) (bool, error)
}

// Signals implements pg_cancel_backend, pg_terminate_backend and pg_blocking_pids.
type Signals struct{ env *Env }

// NewSignals returns the Signals that a session sends.
func NewSignals(env *Env) Signals { return Signals{env} }

func (a Signals) Cancel(pid int32) (bool, error) {
	other, err := a.target(pid, "cancel superuser query", "query is being canceled")
	if other == nil || err != nil {
		return false, err
	}
	return a.env.Signal(other, false)
}

// find returns a session of any node, or nil.
func (a Signals) find(pid int32) *stats.Backend {
	if b := a.env.BackendOf(pid); b != nil {
		return b
	}
	return sliceutil.First(a.env.ClusterBackends(), func(b *stats.Backend) bool { return b.PID == pid })
}

// target finds a session that the user may end, or its statement; nil and a warning if there is none.
func (a Signals) target(pid int32, superusers, others string) (*stats.Backend, error) {
	other := a.find(pid)
	if other == nil {
		a.env.Warn("PID %d is not a PostgreSQL backend process", pid)
		return nil, nil
	}
	snapshot, err := a.env.Catalog()
	if err != nil {
		return nil, err
	}
	user, whose := a.env.User.OID, other.Role
	switch {
	case privilege.Superuser(snapshot, user):
	case other.Kind == login.AutovacuumWorker && privilege.Inherits(snapshot, user, desc.SignalAutovacuumRole):
	case privilege.Superuser(snapshot, whose):
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "must be a superuser to %s", superusers)
	case !privilege.Inherits(snapshot, user, whose) && !privilege.Inherits(snapshot, user, system.SignalBackend):
		return nil, pgerr.Newf(pgerr.InsufficientPrivilege, "must be a member of the role whose %s or member of pg_signal_backend", others)
	}
	return other, nil
}

func (a Signals) Terminate(pid int32) (bool, error) {
	other, err := a.target(pid, "terminate superuser process", "process is being terminated")
	if other == nil || err != nil {
		return false, err
	}
	if _, err := a.env.Signal(other, true); err != nil {
		return false, err
	}
	if pid == a.env.PID {
		return true, sqlerror.Terminated()
	}
	return true, nil
}

func (a Signals) AwaitExit(pid int32, timeout int64) (bool, error) {
	const pollMillis = 5
	env := &a.env.Eval
	for start := env.Clock.Now(); a.find(pid) != nil; {
		remaining := timeout - (env.Clock.Now()-start)/1000
		if remaining <= 0 {
			unit := "milliseconds"
			if timeout == 1 {
				unit = "millisecond"
			}
			a.env.Warn("backend with PID %d did not terminate within %d %s", pid, timeout, unit)
			return false, nil
		}
		if err := env.Clock.Sleep(env.Context, min(remaining, pollMillis)*1000); err != nil {
			return false, err
		}
	}
	return true, nil
}

func (a Signals) BlockedBy(pid int32) []int32 {
	other := a.find(pid)
	if other == nil {
		return nil
	}
	var list []int32
	backends := stats.PIDs(a.env.ClusterBackends())
	for _, id := range a.env.DB.BlockedBy(other.Locker) {
		if pid, ok := backends[id]; ok {
			list = append(list, pid)
		} else if slices.ContainsFunc(a.env.DB.Prepared(), func(p kv.Prepared) bool { return p.Session == id }) {
			list = append(list, 0)
		}
	}
	return list
}
