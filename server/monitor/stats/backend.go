package stats

import (
	"net"
	"net/netip"
	"sync"
	"sync/atomic"

	"datapunk/executor/tally"
	"datapunk/internal/wait"
	"datapunk/kv"
	"datapunk/server/replication/sender"
	"datapunk/types"
	"datapunk/types/datetime"
)

// Status is the mutable part of a Backend.
type Status struct {
	state       string // active, idle, idle in transaction, idle in transaction (aborted)
	Query       string
	application string
	queryStart  datetime.Timestamp
	changed     datetime.Timestamp
	xactStart   datetime.Timestamp // 0: no transaction
	Client      netip.AddrPort     // not valid if the connection is local
	Server      netip.AddrPort
	active      datetime.Timestamp // µs spent in statements so far
	waiting     datetime.Timestamp // µs spent idle in transaction
	hostname    string
	SystemUser  string // method:identity, or "" if the client did not authenticate
	tls         *TLS   // or nil
}

// TLS is how a client's connection is secured.
type TLS struct {
	Version, Cipher string
	Bits            int32
	// The subject, decimal serial number and issuer of the client's certificate, or "".
	ClientDN, ClientSerial, IssuerDN string
}

// Connected records the ends of the session's connection, the name of the client's machine if it is known, and its TLS if it has
// that.
func (b *Backend) Connected(client, server net.Addr, name, systemUser string, secured *TLS) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.mu.Client, b.mu.Server, b.mu.hostname = address(client), address(server), name
	b.mu.tls, b.mu.SystemUser = secured, systemUser
}

func address(a net.Addr) netip.AddrPort {
	tcp, ok := a.(*net.TCPAddr)
	if !ok {
		return netip.AddrPort{}
	}
	p := tcp.AddrPort()
	return netip.AddrPortFrom(p.Addr().Unmap().WithZone(""), p.Port())
}

// account adds the time until now to what the session has spent in its state.
func (m *Status) account(now datetime.Timestamp) {
	switch m.state {
	case "active":
		m.active += max(now-m.changed, 0)
	case "idle in transaction", "idle in transaction (aborted)":
		m.waiting += max(now-m.changed, 0)
	}
}

// Status copies the status.
func (b *Backend) Status() Status {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.mu.Status
}

// WALSender is the backend_type of a replication connection.
const WALSender = "walsender"

// Backend is what a session publishes about itself. Other sessions read it concurrently; the plain fields never change.
type Backend struct {
	PID            int32
	Kind           string // backend_type
	Database, Role types.OID
	Locker         kv.SessionID
	Started        datetime.Timestamp
	// Node is 0 except in the copy of another node's backend.
	Node         uint64
	reportedWait *wait.Event

	Progress tally.Progress
	Waits    wait.Tracker
	Sender   atomic.Pointer[sender.Sender] // set during START_REPLICATION

	recording
	mu struct {
		sync.Mutex
		Status
	}
}

// ReportActive publishes the start of a statement. state is "active", or "disabled" if track_activities is off.
func (b *Backend) ReportActive(now datetime.Timestamp, state, sql, application string, inTxn bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	m := &b.mu
	m.account(now)
	b.endStatement(now, true)
	m.state, m.Query, m.queryStart, m.changed, m.application = state, sql, now, now, application
	if m.xactStart == 0 || !inTxn {
		m.xactStart = now
	}
}

// ReportApplication publishes a change of application_name.
func (b *Backend) ReportApplication(name string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.mu.application = name
}

// ReportIdle publishes that the session waits for its client. txnStatus is that of ReadyForQuery.
func (b *Backend) ReportIdle(now datetime.Timestamp, application string, txnStatus byte, hasSavepoints bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	m := &b.mu
	m.account(now)
	b.endStatement(now, false)
	m.changed, m.application = now, application
	switch {
	case m.state == "disabled":
	case txnStatus == 'E':
		if m.state = "idle in transaction (aborted)"; !hasSavepoints { // it is already rolled back
			m.xactStart = 0
		}
	case txnStatus == 'T':
		m.state = "idle in transaction"
	default:
		m.state, m.xactStart = "idle", 0
	}
}

// PIDs maps the lock owners of some backends to their PIDs.
func PIDs(backends []*Backend) map[kv.SessionID]int32 {
	m := map[kv.SessionID]int32{}
	for _, b := range backends {
		m[b.Locker] = b.PID
	}
	return m
}

// ClientAddress returns the client's address and port, or "" if the connection is local.
func (b *Backend) ClientAddress() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.mu.Client.IsValid() {
		return ""
	}
	return b.mu.Client.String()
}
