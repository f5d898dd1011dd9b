package connection

import (
	"context"
	"encoding/binary"
	"io"
	"sync"
	"syscall"
	"time"

	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
	"datapunk/internal/platform"
	"datapunk/server/auth/provision"
	"datapunk/server/extension/exthost"
	"datapunk/server/session"
)

// Sessions tracks the sessions of an open store, and the work that it does for other nodes, so that all of them can be ended before
// the store closes. Call Init after setting the fields.
type Sessions struct {
	Engine     *session.Engine
	Extensions *exthost.Host
	Entropy    io.Reader // for cancel keys
	IsStandby  func() bool
	// Fenced returns the error that the clients of a fenced node get, or nil.
	Fenced func() error
	// SyncRules brings the cluster's access rules into effect.
	SyncRules func() error
	// StoreMemberships is authenticate.Attempt.StoreMemberships.
	StoreMemberships func(context.Context, provision.Memberships) error

	mu struct {
		sync.Mutex
		closing  bool
		sessions map[int32]*entry
		work     map[io.Closer]bool // for other nodes; closing one ends it
		gone     sync.Cond          // a session or some work has ended
	}
}

// Init returns s, ready for use.
func (s *Sessions) Init() *Sessions {
	s.mu.sessions, s.mu.work, s.mu.gone.L = map[int32]*entry{}, map[io.Closer]bool{}, &s.mu
	return s
}

// Count returns the number of sessions.
func (s *Sessions) Count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.mu.sessions)
}

// Hold registers work, which EndAll closes and then awaits until release is called. It fails if the store is closing.
func (s *Sessions) Hold(work io.Closer) (release func(), ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.closing {
		return nil, false
	}
	s.mu.work[work] = true
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.mu.work, work)
		s.mu.gone.Broadcast()
	}, true
}

type canceler struct{ cancel func() }

func (c *canceler) Close() error {
	c.cancel()
	return nil
}

// Use is Hold for work that ends with the returned context. release must be called in any case.
func (s *Sessions) Use(ctx context.Context) (_ context.Context, release func(), ok bool) {
	ctx, cancel := context.WithCancel(ctx)
	done, ok := s.Hold(&canceler{cancel})
	if !ok {
		return ctx, cancel, false
	}
	return ctx, func() { cancel(); done() }, true
}

// Terminate tells all sessions to end, without waiting for them.
func (s *Sessions) Terminate(why error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.mu.sessions {
		e.session.End(why)
	}
}

// Reopen admits sessions again after EndAll.
func (s *Sessions) Reopen() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.closing = false
}

// entry is a session and its cancel key.
type entry struct {
	session   *session.Session
	secret    uint32
	conn      syscall.RawConn // of the client, or nil
	abandoned func() bool     // see pgwire.Backend.Watch
}

// EndAll ends all sessions, waits for them, and admits no more.
func (s *Sessions) EndAll(why error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.closing = true
	for _, e := range s.mu.sessions {
		e.session.End(why)
	}
	for work := range s.mu.work {
		work.Close()
	}
	for len(s.mu.sessions)+len(s.mu.work) > 0 {
		s.mu.gone.Wait()
	}
}

// openSession opens a session, which Cancel finds.
func (s *Sessions) openSession(pid int32, user, database string, options map[string]string) (*Tracked, error) {
	if err := s.Fenced(); err != nil && !isAdmin(options) {
		return nil, err
	}
	opened, err := s.Track(func() (*session.Session, error) { return s.Engine.NewAs(pid, user, database, options) })
	if err != nil {
		return nil, err
	}
	if err := s.Engine.CheckLevel(opened.Format().Level); err != nil {
		opened.Close()
		return nil, err
	}
	return opened, nil
}

// Track calls open unless the store is closing, and registers the session.
func (s *Sessions) Track(open func() (*session.Session, error)) (*Tracked, error) {
	var secret [4]byte
	_, _ = io.ReadFull(s.Entropy, secret[:]) // crypto/rand does not fail
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.closing {
		return nil, CannotConnect("the database system is shutting down")
	}
	opened, err := open()
	if err != nil {
		return nil, err
	}
	s.mu.sessions[opened.PID()] = &entry{session: opened, secret: binary.BigEndian.Uint32(secret[:])}
	return &Tracked{opened, s}, nil
}

// Tracked is a session that unregisters itself when it is closed.
type Tracked struct {
	*session.Session
	sessions *Sessions
}

func (t *Tracked) Close() {
	defer func() {
		t.sessions.mu.Lock()
		defer t.sessions.mu.Unlock()
		delete(t.sessions.mu.sessions, t.PID())
		t.sessions.mu.gone.Broadcast()
	}()
	t.Session.Close()
}

// find returns a session's entry, or nil.
func (s *Sessions) find(pid int32) *entry {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.sessions[pid]
}

// watchEvery is how often the connections of busy sessions are checked. Each session adds watchSpacing.
const watchEvery, watchSpacing = 50 * time.Millisecond, 200 * time.Microsecond

// Watch includes the session in WatchClients.
func (c *client) Watch(abandoned func() bool) {
	c.service.mu.Lock()
	defer c.service.mu.Unlock()
	c.entry.abandoned = abandoned
}

// WatchClients cancels the statements of clients that have gone, which would keep their locks
// until they have something to send. A close behind unread messages is ignored on purpose: a client may send Terminate without
// waiting for its writes, which PostgreSQL completes by default.
func (s *Sessions) WatchClients(ctx context.Context, c clock.Clock) {
	for pause := watchEvery; clock.Sleep(ctx, c, pause) == nil; {
		var busy []entry
		s.mu.Lock()
		pause = watchEvery + time.Duration(len(s.mu.sessions))*watchSpacing
		for _, e := range s.mu.sessions {
			if e.conn != nil && e.abandoned != nil && e.session.Busy() {
				busy = append(busy, *e)
			}
		}
		s.mu.Unlock()
		for _, e := range busy {
			if platform.PeerGone(e.conn) && e.abandoned() {
				e.session.Interrupt(&pgerr.Error{Severity: "FATAL", Code: pgerr.ConnectionFailure, Message: "connection to client lost"})
			}
		}
	}
}
