package governor

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/types"
)

// Kind is what a Scope stands for.
type Kind uint8

// The kinds, from the narrowest to the widest.
const (
	OfRoleInDatabase Kind = iota
	OfRole
	OfGroup
	OfDatabase
	OfBackground
	OfNode
)

func (k Kind) String() string {
	return [...]string{"role in database", "role", "resource group", "database", "background", "node"}[k]
}

// Scope identifies a pool.
type Scope struct {
	Kind           Kind
	Role, Database types.OID
	Group          string
}

func (s Scope) compare(o Scope) int {
	return cmp.Or(cmp.Compare(s.Kind, o.Kind), cmp.Compare(s.Role, o.Role), cmp.Compare(s.Database, o.Database), cmp.Compare(s.Group, o.Group))
}

// policy is all limits at one moment. It does not change once it is installed.
type policy struct {
	roles, databases map[types.OID]string
	superusers       map[types.OID]bool
	logins           map[types.OID]bool      // the roles that may have sessions, which outlive NOLOGIN
	owners           map[types.OID]types.OID // of databases
	limits           map[Scope]*Limits
	assigned         map[Scope]string // to groups
	defaultGroup     string
	pools            map[Scope]*pool // for each of limits
	configured       bool
	limitsStorage    bool
}

func newPolicy() *policy {
	return &policy{roles: map[types.OID]string{}, databases: map[types.OID]string{}, superusers: map[types.OID]bool{},
		logins: map[types.OID]bool{}, owners: map[types.OID]types.OID{},
		limits: map[Scope]*Limits{}, assigned: map[Scope]string{}, pools: map[Scope]*pool{}}
}

func (g *Governor) readPolicy(shared catalog.Snapshot) *policy {
	p, previous := newPolicy(), g.policy.Load()
	ofRoles, base := g.defaults(shared)
	p.defaultGroup, ofRoles.Group = ofRoles.Group, ""
	for o := range shared.All(desc.ClassRole) {
		role, inherited := o.(*desc.Role), base
		p.logins[role.OID] = role.Login || previous != nil && previous.logins[role.OID]
		if p.logins[role.OID] && !role.Superuser {
			inherited = ofRoles
		}
		p.roles[role.OID], p.superusers[role.OID] = role.Name, role.Superuser
		p.add(Scope{Kind: OfRole, Role: role.OID}, g.overlay(inherited, role.Config))
	}
	for o := range shared.All(desc.ClassDatabase) {
		db := o.(*desc.Database)
		p.databases[db.OID], p.owners[db.OID] = db.Name, db.Owner
		p.add(Scope{Kind: OfDatabase, Database: db.OID}, g.overlay(base, db.Config))
		for key, config := range db.RoleConfig {
			if role, _ := strconv.ParseUint(key, 10, 32); p.roles[types.OID(role)] != "" {
				p.add(Scope{Kind: OfRoleInDatabase, Role: types.OID(role), Database: db.OID}, g.overlay(base, config))
			}
		}
	}
	for _, group := range g.Groups(shared) {
		p.add(Scope{Kind: OfGroup, Group: group.Name}, group.Limits)
	}
	node, background := Limits{MaxQueued: Unbounded, MaxStorage: -1}, Limits{MaxStorage: -1}
	node.set(MaxConcurrency, g.Setting(MaxActive))
	node.set(QueueTimeout, g.Setting(AdmissionTimeout))
	p.add(Scope{Kind: OfNode}, node)
	p.configured = len(p.limits) > 0 || g.Setting(ResourceControl) == "on"
	background.set(CPUShare, g.Setting(BackgroundShare))
	p.add(Scope{Kind: OfBackground}, background)
	return p
}

func (p *policy) add(scope Scope, l Limits) {
	if l.Group != "" {
		p.assigned[scope] = l.Group
	}
	if l.restricts() || scope.Kind == OfGroup {
		p.limits[scope], p.limitsStorage = new(l), p.limitsStorage || l.MaxStorage >= 0
	}
}

// groupOf returns the group of a role in a database, by the precedence of settings, or "". It skips groups that do not exist.
func (p *policy) groupOf(role, database types.OID) string {
	exists := func(name string) bool { return p.limits[Scope{Kind: OfGroup, Group: name}] != nil }
	for _, scope := range []Scope{{Kind: OfRoleInDatabase, Role: role, Database: database}, {Kind: OfRole, Role: role}, {Kind: OfDatabase, Database: database}} {
		if name := p.assigned[scope]; exists(name) {
			return name
		}
	}
	if !p.superusers[role] && exists(p.defaultGroup) {
		return p.defaultGroup
	}
	return ""
}

func (p *policy) scopesOf(role, database types.OID) []Scope {
	return []Scope{{Kind: OfRoleInDatabase, Role: role, Database: database}, {Kind: OfRole, Role: role},
		{Kind: OfGroup, Group: p.groupOf(role, database)}, {Kind: OfDatabase, Database: database}}
}

// poolsOf returns the pools of some scopes that have a certain limit, in order and without duplicates.
func (p *policy) poolsOf(scopes []Scope, has func(*Limits) bool) (pools []*pool) {
	for _, scope := range scopes {
		if l := p.limits[scope]; l != nil && has(l) {
			pools = append(pools, p.pools[scope])
		}
	}
	slices.SortFunc(pools, func(a, b *pool) int { return a.scope.compare(b.scope) })
	return slices.Compact(pools)
}

// has reports whether all that an account names still exists.
func (p *policy) has(k accountKey) bool {
	return p.roles[k.Login] != "" && p.roles[k.Role] != "" && p.databases[k.Database] != "" &&
		(k.group == "" || p.name(Scope{Kind: OfGroup, Group: k.group}) != "")
}

// name returns the name of a scope's object, or "" if that was dropped.
func (p *policy) name(s Scope) string {
	role, database := p.roles[s.Role], p.databases[s.Database]
	switch {
	case s.Kind == OfRoleInDatabase && role != "" && database != "":
		return role + "@" + database
	case s.Kind == OfRole, s.Kind == OfDatabase:
		return role + database
	case s.Kind == OfGroup && p.limits[s] != nil:
		return s.Group
	case s.Kind >= OfBackground:
		return s.Kind.String()
	}
	return ""
}

// describe names a scope in messages.
func (p *policy) describe(s Scope) string {
	switch s.Kind {
	case OfNode:
		return "this node"
	case OfRoleInDatabase:
		return fmt.Sprintf(`role "%s" in database "%s"`, p.roles[s.Role], p.databases[s.Database])
	}
	return fmt.Sprintf(`%s "%s"`, s.Kind, p.name(s))
}

// Members describes the roles and databases that a catalog assigns to each group.
func (g *Governor) Members(snapshot catalog.Snapshot) map[string][]string {
	p, members := g.readPolicy(snapshot), map[string][]string{}
	if p.defaultGroup != "" {
		members[p.defaultGroup] = []string{"all roles"}
	}
	for scope, group := range p.assigned {
		members[group] = append(members[group], p.describe(scope))
	}
	for _, list := range members {
		slices.Sort(list)
	}
	return members
}
