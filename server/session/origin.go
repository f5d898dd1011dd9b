package session

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/executor/agenda"
	"datapunk/executor/op"
	"datapunk/sql/bind"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
)

// This file keeps users' code from running with the privileges of the server's statements (decision 061). The call stack carries
// the origin of the running statement, and the binder resolves names by it.

// asSystem begins the context of ext.Session.System, which lasts until restore. It has its own queue of AFTER triggers.
func (s *Session) asSystem() (restore func()) {
	role, path, origin := s.forConstraint(desc.Superuser), s.vars.SystemPath(), s.calls.SetOrigin(bind.Origin{Kind: bind.FromSystem})
	atEnd, levels := s.checks.Immediate, s.levels
	s.checks.Immediate, s.levels = agenda.Queue{}, nil
	return func() {
		s.checks.Immediate, s.levels = atEnd, levels
		s.calls.SetOrigin(origin)
		path()
		role()
	}
}

// checkOwner refuses an untrusted object within System. Work that has switched to an ordinary role, such as the action of a
// foreign key, gains nothing and is exempt.
func (s *Session) checkOwner(c catalog.Snapshot, kind, name string, object, owner types.OID) error {
	if o := s.calls.Origin(); o.Kind == bind.FromSystem && !o.Trusts(c, object, owner) && privilege.Superuser(c, s.env.User.OID) {
		return bind.Untrusted(kind, name)
	}
	return nil
}

// checkRelationOwners keeps System from users' relations, and so from their defaults, constraints, rules, policies and indexes.
func (s *Session) checkRelationOwners(c catalog.Snapshot, uses []logical.Use) error {
	if s.calls.Origin().Kind != bind.FromSystem {
		return nil
	}
	for _, u := range uses {
		if r := c.Relation(u.Relation); r != nil {
			if err := s.checkOwner(c, "relation", r.Name, r.OID, r.Owner); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkDomain implements domain.Env.CheckDomain.
func (s *Session) checkDomain(c catalog.Snapshot, t *types.Type) error {
	return s.checkOwner(c, "domain", t.Name, t.OID, t.Owner)
}

// Confine implements call.Session.
func (l language) Confine(c catalog.Snapshot, f *function.Func) (leave func(), err error) {
	if err := l.s.checkOwner(c, "function", f.Name, f.OID, f.Owner); err != nil || !privilege.Superuser(c, l.s.env.User.OID) {
		return nil, err
	}
	return l.s.forOwner(f.Owner), nil
}

// keepOrigin confines a trigger of the server's statement even if it is deferred beyond that statement.
func (s *Session) keepOrigin(duty *op.Duty) *op.Duty {
	if !duty.Constraint.Deferrable && !s.checks.Replaying() || s.calls.Origin().Kind == bind.FromUser {
		return duty
	}
	if duty.Confined == nil {
		confined := *duty
		confined.Run = func(note []byte) error {
			defer s.calls.SetOrigin(s.calls.SetOrigin(bind.Origin{Kind: max(bind.FromServer, s.calls.Origin().Kind)}))
			return duty.Run(note)
		}
		duty.Confined = &confined
	}
	return duty.Confined
}

// Trusts reports whether the running statement may call a routine that it does not name, such as a cast to json. Statements on
// users' tables may, since constraints, defaults and views have to keep their meaning. Confine still applies.
func (r *routines) Trusts(f *function.Func) bool {
	if r.s.calls.Origin().Kind <= bind.FromServer {
		return true
	}
	c, err := r.s.snapshot()
	return err == nil && r.s.calls.Origin().TrustsRoutine(c, f)
}
