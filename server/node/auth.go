package node

import (
	"context"
	"crypto/rand"
	"errors"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/server/auth/authenticate"
	"datapunk/server/auth/provision"
)

func (n *Node) signOn() ext.SignOn { return n.logins.SignOn(n.shared.Rules()) }

const askMemberships = "map groups to roles"

// storeMemberships implements authenticate.Attempt.StoreMemberships.
func (s *service) storeMemberships(ctx context.Context, wanted provision.Memberships) error {
	m := s.Member()
	if m == nil {
		return s.setMemberships(ctx, wanted)
	}
	if err := m.AskLeader(ctx, askMemberships, wanted, nil); err != nil {
		return err
	}
	return m.Fresh(ctx, 0)
}

func (s *service) setMemberships(ctx context.Context, wanted provision.Memberships) error {
	databases := s.extensions.Monitor().Databases()
	if len(databases) == 0 {
		return errors.New("no database accepts connections")
	}
	return ext.WithSession(ctx, s.extensions, ext.Login{Database: databases[0], Application: "group_map"}, func(session ext.Session) error {
		return provision.Edit(session, func(e *provision.Editor) error { return e.SetMemberships(wanted) })
	})
}

// trustsLoopback reports whether the access rules, or their absence, may admit a TCP connection of the node's user without credentials.
func (s *service) trustsLoopback() bool {
	if rules := s.shared.Rules(); rules != nil {
		return authenticate.TrustsTCP(rules)
	}
	return !s.clients.RequiresPasswords(s.sessions)
}

// checkExposure fails if the node listens beyond loopback with neither rules nor a password, given or recorded.
func (n *Node) checkExposure() error {
	s := n.service.Load()
	_, _, err := n.options.Addresses(n.shared.Rules() != nil || s == nil || s.sessions.PasswordsRecorded())
	return err
}

// Superuser returns the bootstrap superuser, unless the store is not open.
func (n *Node) Superuser() (role ext.Name, ok bool) {
	if s := n.service.Load(); s != nil {
		if shared, err := s.engine.Catalog.Latest(0); err == nil && shared.Role(desc.Superuser) != nil {
			return ext.Name{OID: desc.Superuser, Name: shared.Role(desc.Superuser).Name}, true
		}
	}
	return role, false
}

func (s *service) setPassword(ctx context.Context, replace bool) error {
	return authenticate.SetSuperuserPassword(ctx, s.db, s.engine.Catalog, s.shared.Rules(), s.options.Password, replace, rand.Reader)
}
