package console

import (
	"crypto/rand"
	"crypto/sha256"
	"sync"
	"time"

	"datapunk/ext"
	"datapunk/internal/maputil"
)

const (
	linkLifetime  = 15 * time.Minute
	loginLifetime = 12 * time.Hour
	// maxTokens is how many links, and how many logins, a role has. Another replaces its oldest.
	maxTokens = 32
)

// state is the console's state on one node.
type state struct{ links, logins tokens }

func start(h ext.Host) (any, error) {
	return &state{links: tokens{now: h.Now, lifetime: linkLifetime}, logins: tokens{now: h.Now, lifetime: loginLifetime}}, nil
}

func stateOf(h ext.Host) (*state, error) {
	s, err := h.State(extension)
	if err != nil {
		return nil, err
	}
	return s.(*state), nil
}

// Close implements io.Closer.
func (s *state) Close() error {
	s.logins.revoke(func(*login) bool { return true })
	return nil
}

// login is what a token stands for. Its password is kept so that each session is authenticated anew.
type login struct {
	ext.Credentials
	expires time.Time
	editors editors
}

// tokens finds logins by the hash of their token, so that the time of a lookup says nothing about it.
type tokens struct {
	now      func() time.Time
	lifetime time.Duration

	mu     sync.Mutex
	byHash map[[sha256.Size]byte]*login
}

func (t *tokens) issue(c ext.Credentials) string {
	token, now := rand.Text(), t.now()
	oldest, count := &login{Credentials: c, expires: now.Add(t.lifetime)}, 0
	t.mu.Lock()
	defer t.mu.Unlock()
	maputil.Put(&t.byHash, sha256.Sum256([]byte(token)), oldest)
	for _, l := range t.byHash {
		if l.User != c.User {
			continue
		}
		if count++; l.expires.Before(oldest.expires) {
			oldest = l
		}
	}
	t.revokeLocked(func(l *login) bool { return l == oldest && count > maxTokens || now.After(l.expires) })
	return token
}

// find returns nil unless the token is valid. With consume, it is valid no longer.
func (t *tokens) find(token string, consume bool) *login {
	t.mu.Lock()
	defer t.mu.Unlock()
	found := t.byHash[sha256.Sum256([]byte(token))]
	expired := found != nil && t.now().After(found.expires)
	if consume || expired {
		t.revokeLocked(func(l *login) bool { return l == found })
	}
	if expired {
		return nil
	}
	return found
}

func (t *tokens) revoke(matches func(*login) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.revokeLocked(matches)
}

func (t *tokens) revokeLocked(matches func(*login) bool) {
	for hash, l := range t.byHash {
		if matches(l) {
			delete(t.byHash, hash)
			l.editors.closeAll()
		}
	}
}
