package authenticate

import (
	"context"
	"errors"
	"fmt"

	"datapunk/catalog"
	"datapunk/server/auth/provision"
)

// applyGroups gives an authenticated role the memberships that its groups map to. If they cannot be changed, the login fails.
func (l *Attempt) applyGroups() error {
	if l.Rule == nil || l.Rule.GroupMap == "" || l.Verified != 0 || l.Role == nil || !l.Role.Login {
		return nil
	}
	shared, err := l.Catalog()
	if err != nil {
		return err
	}
	if wanted := l.mappedMemberships(shared); wanted.Differ(shared) {
		ctx, cancel := context.WithTimeout(l.Context, l.Timeout)
		defer cancel()
		if err := l.StoreMemberships(ctx, wanted); err != nil {
			return l.failed(fmt.Errorf("could not update the role's memberships: %w", err))
		}
		if shared, err = l.Catalog(); err != nil {
			return err
		}
	}
	// The rule may have matched by a membership that is now revoked.
	rule, err := FindRule(l.Context, l.Rules, l.Client, l.Encrypted, shared, l.Role)
	if err == nil && rule != l.Rule {
		err = l.failed(errors.New("another rule applies to the role's new memberships"))
	}
	return err
}

func (l *Attempt) mappedMemberships(shared catalog.Snapshot) provision.Memberships {
	m := provision.Memberships{Member: l.Role.OID, Source: "group_map " + l.Rule.GroupMap, AsOf: max(l.issued.Unix(), 0)}
	for _, group := range l.groups {
		for _, target := range l.Rules.Targets(l.Rule.GroupMap, group, l.Rule.LDAP != nil) {
			role := provision.Find(shared, target.Role)
			if role != nil && role.OID != m.Member && (!target.Derived || provision.IsPlainGroup(shared, role)) {
				m.Roles = append(m.Roles, role.Name)
			}
		}
	}
	return m
}
