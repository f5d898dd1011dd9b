package session

import (
	"cmp"
	"maps"
	"net"
	"slices"
	"strings"

	"datapunk/internal/setting"
	"datapunk/server/monitor/stats"
)

// running publishes that a statement has started.
func (s *Session) running(sql string) {
	s.log.sql, s.log.phase, s.log.node = sql, "", nil
	c, state := s.current(), "active"
	if !c.activities {
		sql, state = "", "disabled"
	} else if len(sql) > c.querySize {
		sql = sql[:c.querySize]
	}
	s.backend.ReportActive(s.env.StatementTime, state, sql, c.application, s.env.Txn != nil)
	if !c.conforming && strings.Contains(sql, `\'`) {
		s.backend.OmitText()
	}
}

// Busy reports whether any session is running a statement.
func (e *Engine) Busy() bool {
	e.mu.Lock()
	sessions := slices.Collect(maps.Values(e.mu.sessions))
	e.mu.Unlock()
	return slices.ContainsFunc(sessions, func(s *Session) bool { return s.Busy() && s.backend.Sender.Load() == nil }) // a sender never ends
}

// Keepalives has the TCP keepalive parameters of a connection. 0 selects the system's default.
type Keepalives struct{ Idle, Interval, Count, Timeout int } // s, s, probes, ms

// OnKeepalives sets the callback that applies them. It is called at once, and whenever they change.
func (s *Session) OnKeepalives(apply func(Keepalives)) {
	s.onKeepalives = apply
	apply(s.keepalives())
}

func (s *Session) keepalives() Keepalives {
	return Keepalives{int(setting.TCPKeepalivesIdle.In(s)), int(setting.TCPKeepalivesInterval.In(s)), int(setting.TCPKeepalivesCount.In(s)), int(setting.TCPUserTimeout.In(s))}
}

// Status publishes that the session is idle, and returns the status for ReadyForQuery: I, T or E.
func (s *Session) Status() byte {
	status := byte('I')
	if s.failed {
		status = 'E'
	} else if s.block {
		status = 'T'
	}
	s.backend.ReportIdle(s.engine.Now(), s.current().application, status, len(s.savepoints) > 0)
	return status
}

// Connected publishes the endpoints of the session's connection.
func (s *Session) Connected(client, server net.Addr, hostname, systemUser string, tls *stats.TLS) {
	s.backend.Connected(client, server, hostname, systemUser, tls)
}

// Backends returns the status of all sessions, ordered by PID.
func (e *Engine) Backends() (list []*stats.Backend) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, s := range e.mu.sessions {
		list = append(list, &s.backend)
	}
	slices.SortFunc(list, func(a, b *stats.Backend) int { return cmp.Compare(a.PID, b.PID) })
	return list
}

// peers returns the replication peers of a cluster member.
func (e *Engine) peers() []stats.Peer {
	if e.Cluster == nil || e.Cluster.Member() == nil {
		return nil
	}
	_, committed := e.DB.Stream().Ends()
	return e.role.processes.Update(e.Cluster.Member().Partners(committed), e.PID, e.Now())
}

// Stats returns the node's statistics.
func (e *Engine) Stats() *stats.Node { return &e.stats }

// session returns the session with a PID, or nil.
func (e *Engine) session(pid int32) *Session {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.mu.sessions[pid]
}
