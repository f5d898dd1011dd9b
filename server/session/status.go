package session

import (
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"

	"datapunk/internal/knob"
	"datapunk/types/datetime"
)

// status is what other sessions may see of one (pg_stat_activity).
type status struct {
	mu struct {
		sync.Mutex
		seen
	}
}

// seen is a copy of a status.
type seen struct {
	state       string // active, idle, idle in transaction, idle in transaction (aborted)
	query       string
	application string
	queryStart  datetime.Timestamp
	changed     datetime.Timestamp
	xactStart   datetime.Timestamp // 0: no transaction
	client      netip.AddrPort     // not valid if the connection is local
	server      netip.AddrPort
	active      datetime.Timestamp // µs spent in statements so far
	waiting     datetime.Timestamp // and within a transaction between them
	hostname    string
	secured     *TLS // or nil
}

// TLS is how a client's connection is secured.
type TLS struct {
	Version, Cipher string
	Bits            int32
}

// Connected notes the ends of the session's connection, the name of the client's machine if it is known, and its TLS if it has that.
func (s *Session) Connected(client, server net.Addr, name string, secured *TLS) {
	s.status.mu.Lock()
	defer s.status.mu.Unlock()
	s.status.mu.client, s.status.mu.server, s.status.mu.hostname = address(client), address(server), name
	s.status.mu.secured = secured
}

func address(a net.Addr) netip.AddrPort {
	tcp, ok := a.(*net.TCPAddr)
	if !ok {
		return netip.AddrPort{}
	}
	p := tcp.AddrPort()
	return netip.AddrPortFrom(p.Addr().Unmap().WithZone(""), p.Port())
}

// spent adds the time until now to what the session has spent in its state.
func (m *seen) spent(now datetime.Timestamp) {
	switch m.state {
	case "active":
		m.active += max(now-m.changed, 0)
	case "idle in transaction", "idle in transaction (aborted)":
		m.waiting += max(now-m.changed, 0)
	}
}

// running notes that a statement begins.
func (s *Session) running(sql string) {
	s.sqlNow, s.phase, s.nodeNow = sql, "", nil
	c, state := s.current(), "active"
	if !c.activities {
		sql, state = "", "disabled"
	} else if len(sql) > c.querySize {
		sql = sql[:c.querySize]
	}
	s.status.mu.Lock()
	defer s.status.mu.Unlock()
	m := &s.status.mu
	m.spent(s.stmtTime)
	m.state, m.query, m.queryStart, m.changed, m.application = state, sql, s.stmtTime, s.stmtTime, c.application
	if m.xactStart == 0 || s.txn == nil {
		m.xactStart = s.stmtTime
	}
}

// resting notes that the client is awaited.
func (s *Session) resting() {
	now, application := s.engine.Now(), s.current().application
	s.status.mu.Lock()
	defer s.status.mu.Unlock()
	m := &s.status.mu
	m.spent(now)
	m.changed, m.application = now, application
	switch {
	case m.state == "disabled":
	case s.failed:
		if m.state = "idle in transaction (aborted)"; len(s.savepoints) == 0 { // nothing is left of it
			m.xactStart = 0
		}
	case s.block:
		m.state = "idle in transaction"
	default:
		m.state, m.xactStart = "idle", 0
	}
}

// Busy tells whether some session runs a statement.
func (e *Engine) Busy() bool {
	e.mu.Lock()
	sessions := slices.Collect(maps.Values(e.mu.sessions))
	e.mu.Unlock()
	return slices.ContainsFunc(sessions, func(s *Session) bool { return s.Busy() && s.sending.Load() == nil }) // a sender never ends
}

// view copies the status.
func (s *Session) view() seen {
	s.status.mu.Lock()
	defer s.status.mu.Unlock()
	return s.status.mu.seen
}

// Keepalives are how a connection finds out that the client's machine is gone; 0: as the system does.
type Keepalives struct{ Idle, Interval, Count, Timeout int } // s, s, probes, ms

// OnKeepalives sets who brings them into effect, now and when they change.
func (s *Session) OnKeepalives(apply func(Keepalives)) {
	s.onKeepalives = apply
	apply(s.keepalives())
}

func (s *Session) keepalives() Keepalives {
	return Keepalives{int(knob.TCPKeepalivesIdle.In(s)), int(knob.TCPKeepalivesInterval.In(s)), int(knob.TCPKeepalivesCount.In(s)), int(knob.TCPUserTimeout.In(s))}
}
