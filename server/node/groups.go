package node

import (
	"context"
	"errors"
	"fmt"

	"datapunk/catalog"
	"datapunk/ext"
	"datapunk/server/auth/provision"
)

const askMemberships = "map groups to roles"

// applyGroups gives an authenticated role the memberships that its groups map to. If they cannot be changed, the login fails.
func (l *loginRole) applyGroups() error {
	if l.rule == nil || l.rule.GroupMap == "" || l.verified != 0 || l.account == nil || !l.account.Login {
		return nil
	}
	shared, err := l.service.engine.Catalog.Latest(0)
	if err != nil {
		return err
	}
	if wanted := l.mappedMemberships(shared); wanted.Differ(shared) {
		if err := l.storeMemberships(wanted); err != nil {
			return l.failed(fmt.Errorf("could not update the role's memberships: %w", err))
		}
		if shared, err = l.service.engine.Catalog.Latest(0); err != nil {
			return err
		}
	}
	// The rule may have matched by a membership that is now revoked.
	rule, err := l.ruled(l.maps, l.request, l.secured != nil, shared, l.account)
	if err == nil && rule != l.rule {
		err = l.failed(errors.New("another rule applies to the role's new memberships"))
	}
	return err
}

func (l *loginRole) mappedMemberships(shared catalog.Snapshot) provision.Memberships {
	m := provision.Memberships{Member: l.account.OID, Source: "group_map " + l.rule.GroupMap, AsOf: max(l.issued.Unix(), 0)}
	for _, group := range l.groups {
		for _, target := range l.maps.Targets(l.rule.GroupMap, group, l.rule.LDAP != nil) {
			role := provision.Find(shared, target.Role)
			if role != nil && role.OID != m.Member && (!target.Derived || provision.IsPlainGroup(shared, role)) {
				m.Roles = append(m.Roles, role.Name)
			}
		}
	}
	return m
}

// storeMemberships returns when this node's catalog has them.
func (l *loginRole) storeMemberships(wanted provision.Memberships) error {
	ctx, cancel := context.WithTimeout(l.living, l.Terms().Startup)
	defer cancel()
	m := l.Member()
	if m == nil {
		return l.service.setMemberships(ctx, wanted)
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
