package privilege

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/label"
	"datapunk/internal/clock"
	"datapunk/types"
)

// RowPrivileges are those that can be granted by tag.
const RowPrivileges = desc.Select | desc.Insert | desc.Update | desc.Delete

// TagGrant is a grant by tag with its grantee.
type TagGrant struct {
	label.TagGrant
	Grantee types.OID
}

// TagGrants returns the unexpired grants by tag on a column, or with 0 on the whole relation.
func TagGrants(s catalog.Snapshot, relation types.OID, column int16) (list []TagGrant) {
	policies, table := label.Policies(s)
	if len(policies.Grants) == 0 {
		return nil
	}
	tags := label.Tags(s, desc.ID{Class: desc.ClassRelation, OID: relation, Sub: column})
	if len(tags) == 0 {
		return nil
	}
	for i := range table.Policies {
		p := &table.Policies[i]
		if g := policies.Grants[p.Name]; slices.Contains(tags, g.Tag) && !g.Expired(clock.Wall{}.Now()) {
			list = append(list, TagGrant{g, p.Roles[0]})
		}
	}
	return list
}

// ByTag returns what those grants give to a role.
func ByTag(s catalog.Snapshot, role, relation types.OID, column int16) (held desc.Privilege) {
	for _, g := range TagGrants(s, relation, column) {
		if Inherits(s, role, g.Grantee) {
			held |= g.Privilege
		}
	}
	if held != 0 {
		held &^= withheld(s, role, relation)
	}
	if held&^desc.Select != 0 && Internal(s, relation) {
		held &= desc.Select
	}
	return held
}
