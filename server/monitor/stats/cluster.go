package stats

import (
	"slices"

	"datapunk/internal/wait"
	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/datetime"
)

// backendsAndLocks leaves out the locks that other nodes hold for no visible session.
func (x *Reader) backendsAndLocks() ([]*Backend, []kv.LockInfo) {
	locks, backends := x.env.ClusterLocks(), x.env.ClusterBackends()
	pids := PIDs(backends)
	return backends, slices.DeleteFunc(locks, func(l kv.LockInfo) bool { return pids[l.Session] == 0 && l.Session > maxLocalSession })
}

// maxLocalSession separates the IDs that a store counts up from the hashed ones of other stores.
const maxLocalSession = 1 << 40

// Report is a Backend as it is sent to another node.
type Report struct {
	Status
	Node                                    uint64
	PID                                     int32
	Database, Role                          types.OID
	Locker                                  kv.SessionID
	Kind, State, Application, Hostname      string
	Started, QueryStart, Changed, XactStart datetime.Timestamp
	TLS                                     *TLS
	Wait                                    *wait.Event
}

// Report describes a backend of a node. locker is its ID in the receiver's lock reports.
func (b *Backend) Report(node uint64, locker kv.SessionID) Report {
	v := b.Status()
	r := Report{Status: v, Node: node, PID: b.PID, Database: b.Database, Role: b.Role, Locker: locker, Kind: b.Kind, State: v.state,
		Application: v.application, Hostname: v.hostname, Started: b.Started, QueryStart: v.queryStart, Changed: v.changed, XactStart: v.xactStart, TLS: v.tls}
	if e, waiting := b.waitEvent(v.state); waiting {
		r.Wait = &e
	}
	return r
}

// Backend returns a copy of the reported one.
func (r Report) Backend() *Backend {
	b := &Backend{Node: r.Node, PID: r.PID, Kind: r.Kind, Database: r.Database, Role: r.Role, Locker: r.Locker, Started: r.Started, reportedWait: r.Wait}
	r.state, r.application, r.hostname, r.tls = r.State, r.Application, r.Hostname, r.TLS
	r.queryStart, r.changed, r.xactStart = r.QueryStart, r.Changed, r.XactStart
	b.mu.Status = r.Status
	return b
}
