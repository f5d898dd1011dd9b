package governor

import (
	"slices"
	"time"
)

// Usage is what an identity has used at one priority.
type Usage struct {
	Identity
	Group, LoginName, RoleName, DatabaseName    string
	Low                                         bool
	Statements, Refused, Runaways, WrittenBytes int64
	CPU, Queued, Throttled                      time.Duration
}

// Usage returns all accounts that have been used.
func (g *Governor) Usage() (list []Usage) {
	g.refresh()
	g.mu.Lock()
	defer g.mu.Unlock()
	p := g.policy.Load()
	for k, a := range g.accounts {
		list = append(list, Usage{k.Identity, k.group, p.roles[k.Login], p.roles[k.Role], p.databases[k.Database], k.low,
			a.statements.Load(), a.refused.Load(), a.runaways.Load(), a.written.Load(),
			a.cpu, time.Duration(a.queued.Load()), time.Duration(a.throttled.Load())})
	}
	return list
}

// Quota is the limits of a scope and their present use.
type Quota struct {
	Scope                                    Scope
	Name                                     string
	Limits                                   *Limits
	Applies                                  bool // to the identity that asks
	Active, Queued, Memory, Storage, Refused int64
}

// Quotas returns all scopes that have limits.
func (g *Governor) Quotas(id Identity) (list []Quota) {
	if !g.Active() {
		return nil
	}
	p := g.policy.Load()
	own := p.scopesOf(id.Role, id.Database)
	for scope, pool := range p.pools {
		active, queued := pool.gate.counts()
		list = append(list, Quota{scope, p.name(scope), p.limits[scope], scope.Kind >= OfBackground || slices.Contains(own, scope),
			active, queued, pool.memory.Used(), pool.stored.measured.Load(), pool.refused.Load()})
	}
	slices.SortFunc(list, func(a, b Quota) int { return a.Scope.compare(b.Scope) })
	return list
}
