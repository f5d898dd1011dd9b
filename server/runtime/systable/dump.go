package systable

import (
	"fmt"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/types"
)

// initialPrivileges is pg_init_privs, whose privtype pg_dump reads unless it omits privileges.
const initialPrivileges types.OID = 3394

// dumps reports whether the session is pg_dump's, and has locked a table in order to dump it.
func (t Tables) dumps(table types.OID) bool {
	dump, _ := t.env.Dump()
	return dump.Tables[table]
}

// checkDump refuses a scan by pg_dump or pg_dumpall if the dump would lose something that the level's
// catalogs cannot express. Both are recognized by their settings and columns, since application_name can be overridden.
func (t Tables) checkDump(rel *desc.Relation, numbers []int16) error {
	if rel.OID != desc.ClassMember && rel.OID != desc.ClassAttrdef && rel.OID != desc.ClassAttribute && rel.OID != initialPrivileges || setting.SearchPath.In(t.env) != "" {
		return nil
	}
	level := t.snapshot.Level()
	reads := func(column string) bool { return slices.Contains(numbers, rel.Number(column)) }
	switch {
	case rel.OID == desc.ClassMember && reads("admin_option") && reads("grantor"):
		if err := t.checkCreateRoleDump(); err != nil || reads("set_option") || compat.MembershipOptions.In(level) {
			return err
		}
		return t.checkMembershipDump()
	case rel.OID == desc.ClassMember || !t.dumping() || t.query == nil || t.query.dumpChecked:
	case rel.OID == desc.ClassAttrdef && !compat.GeneratedInheritance.In(level):
		t.query.dumpChecked = true
		return t.checkGenerationDump()
	case rel.OID == desc.ClassAttribute && reads("attnotnull") && !compat.TableNotNullConstraints.In(level):
		return t.checkNotNullDump()
	case rel.OID == initialPrivileges && reads("privtype") && !compat.MaintainPrivilege.In(level):
		t.query.dumpChecked = true
		return t.checkMaintainDump()
	}
	return nil
}

// errCannotDump says that only a program and a level of the given version can dump something.
func (t Tables) errCannotDump(program string, version int, what string, args ...any) *pgerr.Error {
	return pgerr.Newf(pgerr.FeatureNotSupported, "cannot dump %s at compatibility level %v", fmt.Sprintf(what, args...), t.snapshot.Level()).
		WithHint("Use %s %d or later with PGOPTIONS='-c datapunk.compatibility=%d'.", program, version, version)
}

// checkGenerationDump looks for a dumped inheritance child with a generation expression of its own, which pg_dump 15 omits.
func (t Tables) checkGenerationDump() error {
	for o := range t.snapshot.All(desc.ClassRelation) {
		child := o.(*desc.Relation)
		if child.Bound != nil || !t.dumps(child.OID) {
			continue
		}
		for _, parent := range child.Parents {
			for c := range ddlbind.OverriddenGenerations(t.snapshot.Relation(parent), child) {
				return t.errCannotDump("pg_dump", 17, "column \"%s\" of table \"%s\"", c.Name, child.Name).
					WithDetail("The dump would give it its parent's generation expression.")
			}
		}
	}
	return nil
}

// checkNotNullDump looks for a dumped NOT NULL constraint that is NOT VALID or NO INHERIT.
func (t Tables) checkNotNullDump() error {
	if t.query.notNullChecked {
		return nil
	}
	t.query.notNullChecked = true
	for o := range t.snapshot.All(desc.ClassRelation) {
		r := o.(*desc.Relation)
		for _, c := range r.Columns {
			if c.RejectsNull() && (c.NotNullDef.NotValid || c.NotNullDef.NoInherit) && t.dumps(r.OID) {
				return t.errCannotDump("pg_dump", 18, "the NOT NULL constraint on column \"%s\" of table \"%s\"", c.Name, r.Name).
					WithDetail("It is NOT VALID or NO INHERIT.")
			}
		}
	}
	return nil
}

// checkMaintainDump looks for grants of MAINTAIN, which pg_dump omits below 17.
func (t Tables) checkMaintainDump() error {
	maintains := func(g desc.Grant) bool { return g.Privileges&desc.Maintain != 0 && g.Grantee != g.Grantor }
	for o := range t.snapshot.All(desc.ClassRelation) {
		// pg_dump does not lock materialized views.
		if r := o.(*desc.Relation); (t.dumps(r.OID) || r.Kind == desc.MatView) && slices.ContainsFunc(r.Grants, maintains) {
			return t.errCannotDump("pg_dump", 17, "MAINTAIN in the privileges of \"%s\"", r.Name)
		}
	}
	for o := range t.snapshot.All(desc.ClassDefaultGrants) {
		if slices.ContainsFunc(o.(*desc.DefaultGrants).Grants, maintains) {
			return t.errCannotDump("pg_dump", 17, "MAINTAIN in the default privileges")
		}
	}
	return nil
}

// checkCreateRoleDump looks for a restricted CREATEROLE, which only a restore at level 17 or later restricts again.
func (t Tables) checkCreateRoleDump() error {
	if compat.RestrictedCreateRole.In(t.snapshot.Level()) {
		return nil
	}
	for o := range t.snapshot.All(desc.ClassRole) {
		if r := o.(*desc.Role); r.Restricted && !r.Superuser {
			return t.errCannotDump("pg_dumpall", 17, "role \"%s\"", r.Name).
				WithDetail("The dump would lose the restrictions of its CREATEROLE, and so grant more.")
		}
	}
	return nil
}

// checkMembershipDump looks for a restricted membership, which pg_dumpall 15 would turn into a plain one.
func (t Tables) checkMembershipDump() error {
	for o := range t.snapshot.All(desc.ClassRole) {
		member := o.(*desc.Role)
		for _, m := range member.MemberOf {
			if role := t.snapshot.Role(m.Role); role != nil && widensAsPlain(member, m.Role) {
				return t.errCannotDump("pg_dumpall", 17, "the membership of \"%s\" in \"%s\"", member.Name, role.Name).
					WithDetail("The dump would lose its options INHERIT and SET, and so grant more.")
			}
		}
	}
	return nil
}

// widensAsPlain reports whether a plain GRANT of a role would give a member more than all its memberships in it.
func widensAsPlain(member *desc.Role, role types.OID) bool {
	sets, inherits := false, member.NoInherit
	for _, m := range member.MemberOf {
		if m.Role == role {
			sets, inherits = sets || !m.NoSet, inherits || member.Inherits(m)
		}
	}
	return !sets || !inherits
}
