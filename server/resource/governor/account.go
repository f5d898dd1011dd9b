package governor

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"datapunk/types"
)

// Identity is who runs a statement. The limits of both roles apply, so that SET ROLE can only add some.
type Identity struct{ Login, Role, Database types.OID }

type accountKey struct {
	Identity
	group string
	low   bool
}

// account counts the usage of one identity at one priority.
type account struct {
	statements, refused, runaways, written atomic.Int64
	running, queued, throttled             atomic.Int64 // nanoseconds; running is the time between waits, summed over goroutines
	messages, committing                   atomic.Int64 // a count and nanoseconds, since the last tick

	// These belong to Governor.mu.
	binding *binding
	cpu     time.Duration
	ran     int64   // running at the last tick
	demand  float64 // in processors, smoothed
}

// binding lists the pools that one policy applies to an account, by their kinds of limits. It does not change.
type binding struct {
	accountKey
	policy                                    *policy
	account                                   *account
	gates, rate, ingest, cpu, memory, runaway []*pool
}

// quotaGates returns the gates other than the node's, which is the last.
func (b *binding) quotaGates() []*pool {
	if n := len(b.gates); n > 0 && b.gates[n-1].scope.Kind == OfNode {
		return b.gates[:n-1]
	}
	return b.gates
}

// bind returns the binding under the current policy. The caller holds mu.
func (g *Governor) bind(id Identity, low bool) *binding {
	p := g.policy.Load()
	key := accountKey{id, cmp.Or(p.groupOf(id.Login, id.Database), p.groupOf(id.Role, id.Database)), low}
	a := g.accounts[key]
	if a == nil {
		a = &account{}
		g.accounts[key] = a
	}
	if a.binding != nil && a.binding.policy == p {
		return a.binding
	}
	scopes := slices.Concat(p.scopesOf(id.Login, id.Database), p.scopesOf(id.Role, id.Database), []Scope{{Kind: OfNode}})
	if low {
		scopes = append(scopes, Scope{Kind: OfBackground})
	}
	a.binding = &binding{accountKey: key, policy: p, account: a,
		gates:   p.poolsOf(scopes, func(l *Limits) bool { return l.MaxConcurrency > 0 }),
		rate:    p.poolsOf(scopes, func(l *Limits) bool { return l.MaxQPS > 0 }),
		ingest:  p.poolsOf(scopes, func(l *Limits) bool { return l.MaxIngestBytes > 0 }),
		cpu:     p.poolsOf(scopes, func(l *Limits) bool { return l.CPUShare > 0 }),
		memory:  p.poolsOf(scopes, func(l *Limits) bool { return l.MaxMemory > 0 }),
		runaway: p.poolsOf(scopes, func(l *Limits) bool { return l.Runaway > 0 })}
	return a.binding
}
