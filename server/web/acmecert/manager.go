// Package acmecert obtains and renews certificates by ACME (RFC 8555), with the challenge tls-alpn-01 (RFC 8737).
//
// The account, the certificates and the pending challenge are one replicated State. Only the leader orders, and every node can answer
// the authority's validation and serve the result.
//
// Invariants:
//
//	M1  A handshake never reads the store or contacts the authority.
//	M2  A certificate stays in use until its successor is stored.
package acmecert

import (
	"context"
	"crypto/tls"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/acme"

	"datapunk/internal/clock"
	"datapunk/internal/maputil"
)

// Protocol is the ALPN name of a validation, which a listener has to offer.
const Protocol = acme.ALPNProto

// RefreshInterval is how often a node should call Refresh.
const RefreshInterval = time.Second

// After a failure the next order waits for firstDelay, then twice as long, up to maxDelay. Let's Encrypt allows five failed validations an hour.
const firstDelay, maxDelay = 2 * time.Minute, 2 * time.Hour

// minRenewalInterval keeps a wrong clock from ordering in a loop.
const minRenewalInterval = time.Hour

// State is what the nodes share.
type State struct {
	AccountKey string            `json:"account_key,omitempty"` // PEM
	Domains    map[string]Domain `json:"domains,omitempty"`
}

// Domain is the state of one name. A pair is a private key and its chain, in PEM.
type Domain struct {
	Pair      string `json:"pair,omitempty"`
	Directory string `json:"directory,omitempty"` // that has issued Pair
	Challenge string `json:"challenge,omitempty"` // the pair that answers a pending validation
	Failure   string `json:"failure,omitempty"`   // of the last order
}

// Store keeps the State.
type Store interface {
	Load() (State, error)
	Update(context.Context, func(*State)) error
	// AwaitReplicas returns when the other nodes should have refreshed.
	AwaitReplicas(context.Context) error
}

// Manager has a node's copy of the State. The zero value has no certificates.
type Manager struct {
	current atomic.Pointer[map[string]*parsed]
	retries map[string]retry // used by Renew only
}

type parsed struct {
	Domain
	certificate, challenge *tls.Certificate // may be nil
}

type retry struct {
	at      time.Time
	delay   time.Duration
	setting [3]string // a change ends the wait
}

func parsePair(pair string) *tls.Certificate {
	if c, err := tls.X509KeyPair([]byte(pair), []byte(pair)); err == nil {
		return &c
	}
	return nil
}

func (m *Manager) find(name string) *parsed {
	if all := m.current.Load(); all != nil && (*all)[name] != nil {
		return (*all)[name]
	}
	return &parsed{}
}

// Refresh reads the State.
func (m *Manager) Refresh(store Store) error {
	state, err := store.Load()
	if err != nil {
		return err
	}
	all := map[string]*parsed{}
	for name, d := range state.Domains {
		if all[name] = m.find(name); all[name].Domain != d {
			all[name] = &parsed{d, parsePair(d.Pair), parsePair(d.Challenge)}
		}
	}
	m.current.Store(&all)
	return nil
}

// Certificate returns the one for a handshake, or nil if there is none for its name.
func (m *Manager) Certificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	if m.current.Load() == nil {
		return nil, errors.New("the certificates have not been read yet")
	}
	d := m.find(strings.ToLower(hello.ServerName))
	if !slices.Equal(hello.SupportedProtos, []string{Protocol}) {
		return d.certificate, nil
	}
	if d.challenge == nil {
		return nil, errors.New("no validation is pending")
	}
	return d.challenge, nil
}

// Status returns the certificate of a name, which may be nil, and why its last order has failed.
func (m *Manager) Status(name string) (_ *tls.Certificate, failure string) {
	d := m.find(name)
	return d.certificate, d.Failure
}

// RenewalTime is when a third of a certificate's lifetime is left.
func RenewalTime(c *tls.Certificate) time.Time {
	return c.Leaf.NotAfter.Add(-c.Leaf.NotAfter.Sub(c.Leaf.NotBefore) / 3)
}

// pauseAfter returns how long no order follows the one for a pair. It ends before the certificate is due.
func pauseAfter(pair string) time.Duration {
	if c := parsePair(pair); c != nil {
		return min(minRenewalInterval, c.Leaf.NotAfter.Sub(RenewalTime(c)))
	}
	return minRenewalInterval
}

// Renew orders the certificates that are missing or due. The leader calls it after Refresh, from one goroutine.
func (m *Manager) Renew(ctx context.Context, config Config, store Store, c clock.Clock, logf func(string, ...any)) {
	setting := [3]string{config.Directory, config.Email, config.CAFile}
	for _, name := range config.Domains {
		d, last := m.find(name), m.retries[name]
		if last.setting != setting {
			last = retry{}
		}
		o := &order{Config: config, name: name, store: store, manager: m, began: c.Now()}
		current := d.certificate != nil && d.Directory == config.Directory && c.Now().Before(RenewalTime(d.certificate))
		if current && d.Failure != "" { // of an order from another directory
			_ = o.update(ctx, func(d *Domain) { d.Failure = "" }) // the next call tries again
		}
		if current || c.Now().Before(last.at) {
			continue
		}
		pair, err := o.run(ctx)
		if ctx.Err() != nil {
			return
		}
		next := retry{delay: firstDelay, setting: setting}
		if err != nil {
			wait, _ := acme.RateLimit(err)
			next.delay = max(firstDelay, min(2*last.delay, maxDelay), wait)
			logf("could not get a certificate for %s: %v; trying again in %v", name, err, next.delay)
		}
		stored := o.update(ctx, func(d *Domain) {
			if d.Challenge, d.Failure = "", ""; err != nil {
				d.Failure = strings.ToValidUTF8(err.Error()[:min(len(err.Error()), 1000)], "")
			} else {
				d.Pair, d.Directory = pair, config.Directory
			}
		})
		if stored != nil {
			logf("could not store the result of the order for %s: %v", name, stored)
		} else if err == nil {
			logf("got a certificate for %s", name)
		}
		if next.at = c.Now().Add(next.delay); err == nil && stored == nil {
			next.at, next.delay = c.Now().Add(pauseAfter(pair)), 0
		}
		maputil.Put(&m.retries, name, next)
	}
}

// update changes the order's Domain. It also removes the expired ones that are no longer wanted.
func (o *order) update(ctx context.Context, change func(*Domain)) error {
	err := o.store.Update(ctx, func(s *State) {
		maps.DeleteFunc(s.Domains, func(name string, d Domain) bool {
			c := parsePair(d.Pair)
			return !slices.Contains(o.Domains, name) && (c == nil || o.began.After(c.Leaf.NotAfter))
		})
		d := s.Domains[o.name]
		if change(&d); s.Domains == nil {
			s.Domains = map[string]Domain{}
		}
		s.Domains[o.name] = d
	})
	if err != nil {
		return err
	}
	return o.manager.Refresh(o.store)
}
