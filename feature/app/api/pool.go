package api

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/types"
)

const (
	application    = "data API"
	acquireTimeout = 10 * time.Second
	// Together these are less than the five seconds that DROP DATABASE waits for other sessions.
	idleTimeout, sweepInterval = 3 * time.Second, time.Second
)

// pool has the node's API sessions. Busy and idle ones together never exceed its size.
type pool struct {
	host ext.Host
	busy chan struct{}

	mu       sync.Mutex
	idle     []*session // least recently used first
	sweeping bool
}

// definitionsKey is the memo whose value identifies a version of the permanent definitions.
type definitionsKey struct{}

// sessionKey has the version of the definitions, so that ALTER ROLE … SET and REVOKE CONNECT apply to the next request.
type sessionKey struct {
	database, role types.OID
	version        any
	authenticator  string
}

type session struct {
	ext.ClientConn
	key      sessionKey
	address  string
	released time.Time
	used     bool // it then has the search path of its first request
}

func newPool(h ext.Host, size int) *pool { return &pool{host: h, busy: make(chan struct{}, size)} }

func (p *pool) acquire(ctx context.Context, e *Endpoint, role ext.Name) (*session, error) {
	if err := p.reserve(ctx); err != nil {
		return nil, err
	}
	version := e.Catalog.MemoDefinitions(definitionsKey{}, func() any { return new(int) })
	key := sessionKey{e.Catalog.Database(), role.OID, version, e.authenticator}
	if s := p.take(key); s != nil {
		if s.key == key && s.Ended() == nil {
			return s, nil
		}
		s.Close()
	}
	conn, err := p.host.ConnectClient(e.Database, role, application)
	if err != nil {
		<-p.busy
		return nil, err
	}
	conn.(engine.ClientConn).SetAuthenticator(e.authenticator)
	conn.OnTerminate(func() { time.AfterFunc(0, p.closeExpired) })
	return &session{ClientConn: conn, key: key}, nil
}

func (p *pool) reserve(ctx context.Context) error {
	select {
	case p.busy <- struct{}{}:
		return nil
	default:
	}
	select {
	case p.busy <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(acquireTimeout):
		return &Error{Status: http.StatusGatewayTimeout, Code: "PGRST003", Message: "Timed out acquiring connection from connection pool.", Hint: "See " + poolSetting + "."}
	}
}

// take removes an idle session of the database and role, or else the oldest if its place is needed.
func (p *pool) take(key sessionKey) *session {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, s := range slices.Backward(p.idle) {
		if s.key.database == key.database && s.key.role == key.role || i == 0 && len(p.idle)+len(p.busy) > cap(p.busy) {
			p.idle = slices.Delete(p.idle, i, i+1)
			return s
		}
	}
	return nil
}

func (p *pool) release(s *session, reusable bool) {
	if !reusable || !p.keep(s) {
		s.Close()
	}
	<-p.busy
}

func (p *pool) keep(s *session) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s.Ended() != nil {
		return false
	}
	if s.released, p.idle = p.host.Now(), append(p.idle, s); !p.sweeping {
		p.sweeping = true
		time.AfterFunc(sweepInterval, p.sweep)
	}
	return true
}

// sweep repeats while there are idle sessions.
func (p *pool) sweep() {
	p.closeExpired()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.sweeping = len(p.idle) > 0; p.sweeping {
		time.AfterFunc(sweepInterval, p.sweep)
	}
}

func (p *pool) closeExpired() {
	var expired, kept []*session
	p.mu.Lock()
	for _, s := range p.idle {
		if s.Ended() != nil || p.host.Now().Sub(s.released) > idleTimeout {
			expired = append(expired, s)
		} else {
			kept = append(kept, s)
		}
	}
	p.idle = kept
	p.mu.Unlock()
	for _, s := range expired {
		s.Close()
	}
}
