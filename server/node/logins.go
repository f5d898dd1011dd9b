package node

import (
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
	"datapunk/server/auth/throttle"
)

// logins is the state that a node's logins share.
type logins struct {
	certificates atomic.Pointer[clientcert.Verifier] // nil without ssl_ca_file
	validators   sync.Map                            // *hba.OAuth → *oauth.Validator, until the rules are reloaded
	kerberos     gss.Acceptor
	throttle     throttle.Throttle

	mu     sync.Mutex
	counts []ext.Logins
}

func (s *logins) validator(o *hba.OAuth) *oauth.Validator {
	v, _ := s.validators.LoadOrStore(o, oauth.New(o, time.Now))
	return v.(*oauth.Validator)
}

func (s *logins) count(method string, succeeded bool) {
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

func (s *logins) counted() []ext.Logins {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.counts)
}

// finish counts the outcome of run, and returns it once auth_delay.milliseconds allows.
func (l *loginRole) finish(outcome error) error {
	if _, failed := errors.AsType[*pgerr.Error](outcome); outcome != nil && !failed || l.discovery || l.via == viaDial {
		return outcome // psql hangs up to prompt for a password
	}
	var wait time.Duration
	if delay := time.Duration(setting.AuthDelay.In(l.configuration)) * time.Millisecond; delay > 0 {
		var ok bool
		attempt := throttle.Login{Address: l.address(), Role: l.request.User, Failed: outcome != nil}
		if wait, ok = l.logins.throttle.Wait(attempt, l.clock.Now(), delay, l.Terms().Startup); !ok {
			l.request.Dialog.Retract()
			outcome = refused("too many failed logins for user \"%s\"", l.request.User).WithHint("Try again later.")
		}
	}
	l.logins.count(l.method, outcome == nil)
	if wait > 0 && clock.Sleep(l.living, l.clock, wait) != nil {
		l.request.Dialog.Retract()
		return errNotNow("the database system is shutting down")
	}
	return outcome
}
