package store

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
)

// WithRights returns the definitions of an earlier snapshot under the access rules of a later one: its roles, owners,
// grants and row security. A REPEATABLE READ transaction on a follower needs the old definitions to read its old rows, but
// must lose rights as it would on the leader. Objects that were dropped in between keep their rules.
func (s *Store) WithRights(earlier, later catalog.Snapshot) catalog.Snapshot {
	then, now := earlier.(*snapshot), later.(*snapshot)
	mixed := &snapshot{version: s.draft(), database: then.database, own: then.own.clone(), shared: now.shared, builtin: s.builtin}
	for id, old := range then.own.objects.all() {
		current := now.own.objects.at(id)
		if current == old {
			continue
		}
		switch old := old.(type) {
		case *desc.Relation:
			if current != nil {
				mixed.own.put(then.relationWithRights(old, current.(*desc.Relation), now))
			}
		case *desc.Schema:
			if current, ok := current.(*desc.Schema); ok {
				schema := *old
				schema.Owner, schema.Grants = current.Owner, current.Grants
				mixed.own.put(&schema)
			}
		case *desc.Function:
			function := *old
			if current, ok := current.(*desc.Function); !ok {
				function.Definer = false
			} else if then.satisfies(current.Depends, now) { // policies call functions, so the body is an access rule too
				function = *current
				function.Name, function.Schema = old.Name, old.Schema
			} else {
				function.Owner, function.Definer = current.Owner, old.Definer && current.Definer && old.Owner == current.Owner
			}
			mixed.own.put(&function)
		case *desc.ObjectGrants:
			if current == nil && (then.Get(old.On.Class, old.On.OID) == nil || now.Get(old.On.Class, old.On.OID) != nil) {
				mixed.own.remove(id) // back to the default
			}
		}
	}
	for id, current := range now.own.objects.all() {
		if _, ok := current.(*desc.ObjectGrants); ok && then.own.objects.at(id) != current {
			mixed.own.put(current)
		}
	}
	return mixed
}

// relationWithRights returns old, a relation of s, with the access rules of current.
func (s *snapshot) relationWithRights(old, current *desc.Relation, now *snapshot) *desc.Relation {
	r := old.Clone()
	r.Owner, r.Grants, r.System = current.Owner, current.Grants, current.System
	r.Secured, r.Forced, r.Policies = current.Secured, current.Forced, slices.Clone(current.Policies)
	if r.View != nil {
		r.Options = current.Options // security_invoker and security_barrier
	}
	for i := range min(len(r.Columns), len(current.Columns)) {
		r.Columns[i].Grants = current.Columns[i].Grants
	}
	if current.Shapes != nil {
		return current // a system relation, whose definition never changes
	}
	for i := range r.Policies {
		if p := &r.Policies[i]; !s.satisfies(p.Depends, now) { // it cannot be evaluated on the old rows, so it admits none
			p.Using, p.Check, p.Depends = "false", "", nil
		}
	}
	return r
}

// satisfies reports whether s has the objects and columns that something in a later snapshot depends on.
func (s *snapshot) satisfies(needs []desc.Need, later *snapshot) bool {
	for _, n := range needs {
		o := s.Get(n.On.Class, n.On.OID)
		if o == nil && !Shared(n.On.Class) && later.Get(n.On.Class, n.On.OID) != nil {
			return false
		}
		if r, ok := o.(*desc.Relation); ok && int(n.On.Sub) > len(r.Columns) {
			return false
		}
	}
	return true
}
