package privilege

import (
	"sync"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/types"
)

// path selects the memberships that a search follows.
type path uint8

const (
	anyGrant path = iota
	withInherit
	withSet
)

// roleSet is a role with those of which it is a direct or indirect member. It is immutable.
type roleSet struct {
	list []types.OID // nearest first
	has  map[types.OID]bool
}

// search is everything besides the roles' descriptors on which a roleSet depends.
type search struct {
	role, databaseOwner types.OID
	by                  path
}

type membershipsKey struct{}

var roleClass = []types.OID{desc.ClassRole}

// memberships returns the roles that a role reaches. All databases share the results until a role changes.
func memberships(s catalog.Snapshot, role types.OID, by path) *roleSet {
	q := search{role: role, by: by}
	if d, ok := s.Get(desc.ClassDatabase, s.Database()).(*desc.Database); ok {
		q.databaseOwner = d.Owner
	}
	cache := s.MemoIncremental(membershipsKey{}, roleClass, func(any, []desc.Object, []desc.Object) any { return new(sync.Map) }).(*sync.Map)
	set, ok := cache.Load(q)
	if !ok {
		set = q.run(s)
		cache.Store(q, set)
	}
	return set.(*roleSet)
}

// run searches breadth first.
func (q search) run(s catalog.Snapshot) *roleSet {
	set := &roleSet{has: map[types.OID]bool{}}
	add := func(role types.OID) {
		if !set.has[role] {
			set.has[role], set.list = true, append(set.list, role)
		}
	}
	add(q.role)
	for i := 0; i < len(set.list); i++ {
		r := s.Role(set.list[i])
		if r == nil {
			continue
		}
		for _, m := range r.MemberOf {
			if q.by == anyGrant || q.by == withInherit && r.Inherits(m) || q.by == withSet && !m.NoSet {
				add(m.Role)
			}
		}
		if r.OID == q.databaseOwner && (q.by != withInherit || !r.NoInherit || compat.MembershipOptions.In(s.Level())) {
			add(DatabaseOwner)
		}
	}
	return set
}
