package console

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/pgerr"
)

const (
	maxEditors = 16 // of one login
	// An editor's session ends when it has been idle for so long.
	idleTimeout            = time.Hour
	idleTransactionTimeout = 10 * time.Minute
)

// session is a SQL session. That of an editor lasts between requests, with its transaction, settings and temporary tables.
type session struct {
	*pgconn.PgConn
	busy      sync.Mutex
	onNotice  func(*pgconn.Notice) // of the current request, or nil
	cancelled atomic.Bool          // stops a script between its statements

	// For an editor:
	ctx    context.Context
	end    context.CancelFunc
	expiry *time.Timer
	zone   string // the console's, as it was last set
}

// editors are the sessions of a login's browser tabs, by the names that those have chosen.
type editors struct {
	mu     sync.Mutex
	byName map[string]*session
	closed bool
}

func (e *editors) find(name string) *session {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.byName[name]
}

// add registers a session, which is closed when it has ended and is no longer busy.
func (e *editors) add(ctx context.Context, name string, s *session) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	switch {
	case e.closed || e.byName[name] != nil:
		return errEnded()
	case len(e.byName) >= maxEditors:
		return pgerr.Newf(pgerr.TooManyConnections, "a login has at most %d editor sessions", maxEditors).WithHint("Close a tab, or log out.")
	case e.byName == nil:
		e.byName = map[string]*session{}
	}
	ctx = context.WithoutCancel(ctx)
	s.ctx, s.end = context.WithCancel(ctx)
	e.byName[name], s.expiry = s, time.AfterFunc(idleTimeout, s.end)
	context.AfterFunc(s.ctx, func() {
		e.mu.Lock()
		delete(e.byName, name)
		e.mu.Unlock()
		s.busy.Lock()
		defer s.busy.Unlock()
		s.expiry.Stop()
		_ = s.Close(ctx) // the server may have closed it
	})
	return nil
}

func (e *editors) closeAll() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.closed = true
	for _, s := range e.byName {
		s.end()
	}
}

func errEnded() error {
	return pgerr.New(pgerr.ConnectionDoesNotExist, "the editor's session has ended").
		WithDetail("An open transaction was rolled back, and its settings and temporary tables are gone.").WithHint("Run again to start a new session.")
}

// target says in which session a request runs.
type target struct {
	Database string
	Mode     mode
	TimeZone string // empty for the default of the role and database
	Editor   string // empty for a session that ends with the request
	Resume   bool   // the editor's session must exist, so that the rest of a transaction never runs in a new one
}

// withSession calls use with a context that ends with the request or the session.
func (r *request) withSession(t target, use func(context.Context, *session) error) error {
	s, err := r.findSession(t)
	if err != nil {
		return err
	}
	if t.Editor == "" {
		defer s.Close(r.Context())
		return use(r.Context(), s)
	}
	if !s.busy.TryLock() {
		return pgerr.New(pgerr.ObjectInUse, "the editor's session is still running a statement")
	}
	defer s.release()
	s.expiry.Stop()
	s.cancelled.Store(false)
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	defer context.AfterFunc(r.Context(), cancel)()
	if err := s.followZone(ctx, t.TimeZone); err != nil {
		return err
	}
	return use(ctx, s)
}

func (r *request) findSession(t target) (s *session, err error) {
	if s = r.login.editors.find(t.Editor); s != nil && s.ctx.Err() == nil {
		return s, nil
	} else if t.Resume {
		return nil, errEnded()
	}
	opened := &session{}
	opened.PgConn, err = r.connect(t, func(_ *pgconn.PgConn, n *pgconn.Notice) {
		if opened.onNotice != nil {
			opened.onNotice(n)
		}
	})
	if err == nil && t.Editor != "" {
		if err = r.login.editors.add(r.Context(), t.Editor, opened); err != nil {
			_ = opened.Close(r.Context())
		}
	}
	return opened, err
}

func (s *session) release() {
	defer s.busy.Unlock()
	switch s.onNotice = nil; {
	case s.IsClosed() || s.IsBusy():
		s.end()
	case s.TxStatus() == 'I':
		s.expiry.Reset(idleTimeout)
	default:
		s.expiry.Reset(idleTransactionTimeout)
	}
}

// namedEditor returns the session that the body names, or nil.
func (r *request) namedEditor() (*session, error) {
	var t target
	err := readJSON(r.Body, &t)
	return r.login.editors.find(t.Editor), err
}

func (r *request) cancel() error {
	s, err := r.namedEditor()
	if s == nil {
		return err
	}
	s.cancelled.Store(true)
	return s.CancelRequest(r.Context())
}

func (r *request) closeEditor() error {
	s, err := r.namedEditor()
	if s != nil {
		s.end()
	}
	return err
}
