// Package authenticate checks that a client is who it claims to be. It finds the rule of pg_hba.conf, runs the rule's method
// (password, certificate, LDAP, OAuth or GSSAPI), slows down guessing, and maps the client's groups to roles.
package authenticate

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/ext"
	"datapunk/internal/clock"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/server/auth/clientcert"
	"datapunk/server/auth/gss"
	"datapunk/server/auth/hba"
	"datapunk/server/auth/oauth"
)

// Node is the state that a node's logins share. The exported fields are set before the first login.
type Node struct {
	// Context ends when the node stops.
	Context context.Context
	Clock   clock.Clock
	Logf    func(format string, args ...any)
	// Secret makes up stable verifiers for unknown roles, so that a client cannot tell them from known ones.
	Secret [32]byte
	// ClientCAs is nil without ssl_ca_file.
	ClientCAs atomic.Pointer[clientcert.Verifier]

	validators sync.Map // *hba.OAuth → *oauth.Validator, until the rules are reloaded
	kerberos   gss.Acceptor
	throttle   Throttle

	mu     sync.Mutex
	counts []ext.Logins
}

func (s *Node) validator(o *hba.OAuth) *oauth.Validator {
	v, _ := s.validators.LoadOrStore(o, oauth.New(o, time.Now))
	return v.(*oauth.Validator)
}

// ForgetProviders drops the cached keys of identity providers, after the rules have changed.
func (s *Node) ForgetProviders() { s.validators.Clear() }

// Count counts a login.
func (s *Node) Count(method string, succeeded bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	i, found := slices.BinarySearchFunc(s.counts, method, func(c ext.Logins, method string) int { return strings.Compare(c.Method, method) })
	if !found {
		s.counts = slices.Insert(s.counts, i, ext.Logins{Method: method})
	}
	if succeeded {
		s.counts[i].Succeeded++
	} else {
		s.counts[i].Failed++
	}
}

// Counts returns the logins so far, by method.
func (s *Node) Counts() []ext.Logins {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.counts)
}

// finish counts the outcome of run, and returns it once auth_delay.milliseconds allows.
func (l *Attempt) finish(outcome error) error {
	if _, failed := errors.AsType[*pgerr.Error](outcome); outcome != nil && !failed || l.discovery || l.Internal {
		return outcome // psql hangs up to prompt for a password
	}
	var wait time.Duration
	if delay := time.Duration(setting.AuthDelay.In(l.Settings)) * time.Millisecond; delay > 0 {
		var ok bool
		attempt := Login{Address: l.address(), Role: l.Client.User, Failed: outcome != nil}
		if wait, ok = l.throttle.Wait(attempt, l.Clock.Now(), delay, l.Timeout); !ok {
			l.Client.Dialog.Retract()
			outcome = Refused("too many failed logins for user \"%s\"", l.Client.User).WithHint("Try again later.")
		}
	}
	l.Count(l.Method, outcome == nil)
	if wait > 0 && clock.Sleep(l.Context, l.Clock, wait) != nil {
		l.Client.Dialog.Retract()
		return &pgerr.Error{Severity: "FATAL", Code: pgerr.CannotConnectNow, Message: "the database system is shutting down"}
	}
	return outcome
}
