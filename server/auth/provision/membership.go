package provision

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/types"
)

// Memberships are all the roles that one source gives a member.
type Memberships struct {
	Member types.OID
	Source string
	Roles  []string
	// AsOf is when the source said so, in Unix seconds, or 0 for now. What is older than the last change is ignored, so that an
	// old token does not bring a membership back.
	AsOf int64
}

// change is what it takes to put Memberships into effect.
type change struct {
	member        string
	grant, revoke []string
	record        Record
}

// IsMember reports whether a role is a direct member of another.
func IsMember(c catalog.Snapshot, member *desc.Role, of string) bool {
	parent := Find(c, of)
	return parent != nil && slices.ContainsFunc(member.MemberOf, func(m desc.Membership) bool { return m.Role == parent.OID })
}

// granted reports whether any source has granted a role.
func (r Record) granted(role string) bool {
	for _, roles := range r.Grants {
		if slices.Contains(roles, role) {
			return true
		}
	}
	return false
}

// plan returns nil if there is nothing to do.
func (m Memberships) plan(c catalog.Snapshot) *change {
	member := c.Role(m.Member)
	if member == nil {
		return nil
	}
	x := &change{member: member.Name, record: RecordOf(c, member)}
	if m.AsOf != 0 {
		if m.AsOf < x.record.AsOf[m.Source] {
			return nil
		}
		x.record.AsOf[m.Source] = m.AsOf
	}
	var managed []string
	for _, role := range slices.Compact(slices.Sorted(slices.Values(m.Roles))) {
		if !IsMember(c, member, role) {
			x.grant = append(x.grant, role)
		} else if !x.record.granted(role) {
			continue // an administrator's
		}
		managed = append(managed, role)
	}
	before := x.record.Grants[m.Source]
	if x.grant == nil && slices.Equal(before, managed) {
		return nil
	}
	x.record.Grants[m.Source] = managed
	x.revoke = slices.DeleteFunc(before, func(role string) bool { return x.record.granted(role) || !IsMember(c, member, role) })
	return x
}

// Differ reports whether SetMemberships would change anything.
func (m Memberships) Differ(c catalog.Snapshot) bool { return m.plan(c) != nil }

// SetMemberships grants the missing roles, and revokes those that only this source had granted and no longer lists.
func (e *Editor) SetMemberships(m Memberships) error {
	x := m.plan(e.Catalog)
	if x == nil {
		return nil
	}
	if err := e.Save(x.member, x.record); err != nil {
		return err
	}
	for _, role := range x.revoke {
		if err := e.Run(x.member, "REVOKE "+ext.QuoteName(role)+" FROM "+ext.QuoteName(x.member)+" CASCADE"); err != nil {
			return err
		}
	}
	for _, role := range x.grant {
		if err := e.Run(x.member, "GRANT "+ext.QuoteName(role)+" TO "+ext.QuoteName(x.member)); err != nil {
			return err
		}
	}
	return nil
}

// followDDL keeps the records true when a granted role is renamed, revoked or dropped.
func followDDL(s ext.Session, c *ext.DDLCommand) error {
	for _, id := range c.Changed {
		if id.Class != desc.ClassRole {
			continue
		}
		before, after := c.Before.Role(id.OID), c.After.Role(id.OID)
		if before == nil || after == nil {
			continue
		}
		for _, m := range before.MemberOf {
			if parent := c.Before.Role(m.Role); parent != nil && len(after.MemberOf) < len(before.MemberOf) && !IsMember(c.After, after, parent.Name) {
				if err := replaceGrant(s, Role{after, RecordOf(c.After, after)}, parent.Name); err != nil {
					return err
				}
			}
		}
		if before.Name == after.Name {
			continue
		}
		for _, member := range All(c.After) {
			if err := replaceGrant(s, member, before.Name, after.Name); err != nil {
				return err
			}
		}
	}
	return nil
}

// replaceGrant replaces a name in a member's record, by another or by none.
func replaceGrant(s ext.Session, member Role, old string, with ...string) error {
	if !member.Record.granted(old) {
		return nil
	}
	return Edit(s, func(e *Editor) error {
		r := RecordOf(e.Catalog, member.Role)
		for source, roles := range r.Grants {
			if i := slices.Index(roles, old); i >= 0 {
				r.Grants[source] = slices.Sorted(slices.Values(slices.Replace(roles, i, i+1, with...)))
			}
		}
		return e.Save(member.Name, r)
	})
}
