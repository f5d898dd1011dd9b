package realtime

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"datapunk/feature/app/api"
	"datapunk/internal/pgerr"
)

// checkInterval is how long a revoked or expired credential may go unnoticed on an idle socket.
const checkInterval = time.Second

// heldToken is a token of a socket, as the hub's watch sees it. Only the watch uses identity.
type heldToken struct {
	text     string
	identity api.Identity
}

// authenticate returns the socket's request with the present configuration and the identity of a token, which it keeps in last.
func (s *socket) authenticate(token string, last *api.Identity) (r *api.Request, err error) {
	r = new(s.request)
	if r.Endpoint, err = api.Open(s.ctx, s.hub.host, s.databaseName); err != nil {
		return nil, err
	}
	if r.Catalog.Database() != s.database {
		return nil, errors.New("the database was replaced")
	}
	r.Identity, err = r.Reauthenticate(*last, r.APIKey, token)
	*last = r.Identity
	return r, err
}

// checkCredentials closes the socket if those of its handshake are no longer valid, and channels whose tokens are not.
func (s *socket) checkCredentials() {
	if _, err := s.authenticate(s.request.Bearer, &s.request.Identity); err != nil {
		s.stop(err)
		return
	}
	valid := map[string]bool{s.request.Bearer: true}
	for _, c := range s.channels {
		valid[c.token] = valid[c.token] || c.authenticate() != nil
	}
	s.publishTokens()
}

// publishTokens tells the watch what to check.
func (s *socket) publishTokens() {
	tokens := []heldToken{{s.request.Bearer, s.request.Identity}}
	for _, c := range s.channels {
		if !slices.ContainsFunc(tokens, func(t heldToken) bool { return t.text == c.token }) {
			tokens = append(tokens, heldToken{c.token, c.identity})
		}
	}
	s.tokens.Store(&tokens)
}

// watch adds a socket to those whose credentials are checked. One goroutine does that for all, so that idle sockets are not woken.
func (h *hub) watch(s *socket) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.watched[s] = true; !h.watching {
		h.watching = true
		time.AfterFunc(checkInterval, h.checkSockets)
	}
}

func (h *hub) unwatch(s *socket) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.watched, s)
}

// checkSockets repeats while there are sockets. One that fails is woken to check for itself, and to tell its client.
func (h *hub) checkSockets() {
	h.mu.Lock()
	sockets := slices.AppendSeq(make([]*socket, 0, len(h.watched)), maps.Keys(h.watched))
	h.watching = len(sockets) > 0
	h.mu.Unlock()
	if len(sockets) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(sockets[0].ctx), timeout)
	defer cancel()
	endpoints := map[string]*api.Endpoint{}
	for _, s := range sockets {
		e, opened := endpoints[s.databaseName]
		if !opened {
			_ = pgerr.Guard(func() (err error) { e, err = api.Open(ctx, h.host, s.databaseName); return err }) // the sockets report it
			endpoints[s.databaseName] = e
		}
		if e == nil || !s.admittedBy(e) {
			s.doubted.Store(true)
			s.wake()
		}
	}
	time.AfterFunc(checkInterval, h.checkSockets)
}

func (s *socket) admittedBy(e *api.Endpoint) bool {
	tokens := *s.tokens.Load()
	for i, t := range tokens {
		var err error
		if tokens[i].identity, err = e.Reauthenticate(t.identity, s.request.APIKey, t.text); err != nil {
			return false
		}
	}
	return e.Catalog.Database() == s.database
}
