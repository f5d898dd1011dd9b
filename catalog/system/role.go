package system

import (
	"cmp"
	_ "embed"
	"encoding/binary"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/types"
)

//go:embed facts/roles.tsv
var roleFacts string

// PredefinedRoles lists the roles that a new node has (manual, 22.5).
func PredefinedRoles() []*desc.Role {
	var list []*desc.Role
	for _, f := range types.Facts(roleFacts) {
		role := &desc.Role{OID: types.FactOID(f[0]), Name: f[1]}
		if f[2] != `\N` {
			for _, of := range strings.Fields(f[2]) {
				role.MemberOf = append(role.MemberOf, desc.Membership{Role: types.FactOID(of), Grantor: desc.Superuser})
			}
		}
		list = append(list, role)
	}
	return append(list, desc.NewerRoles...)
}

// The predefined roles that Go code refers to.
const (
	DatabaseOwner   types.OID = 6171
	ReadAllSettings types.OID = 3374
	ReadAllStats    types.OID = 3375
	StatScanTables  types.OID = 3377
	Checkpoint      types.OID = 4544
	SignalBackend   types.OID = 4200
)

func predefined(name string) types.OID {
	for _, f := range types.Facts(roleFacts) {
		if f[1] == name {
			return types.FactOID(f[0])
		}
	}
	return 0
}

// limit is a connection limit, -1 for none.
func limit(n *int32) int32 {
	if n == nil {
		return -1
	}
	return *n
}

// hidesRole reports whether a role is a predefined one that the session's level lacks and that is in no membership.
func (s *Source) hidesRole(oid types.OID) bool {
	listed := compat.NewPredefinedRoles
	if oid == desc.SignalAutovacuumRole {
		listed = compat.AutovacuumSignalRole
	}
	if listed.In(s.Level()) || !slices.ContainsFunc(desc.NewerRoles, func(r *desc.Role) bool { return r.OID == oid }) {
		return false
	}
	for o := range s.All(desc.ClassRole) {
		if slices.ContainsFunc(o.(*desc.Role).MemberOf, func(m desc.Membership) bool { return m.Role == oid || o.ID().OID == oid }) {
			return false
		}
	}
	return true
}

// roles is pg_authid.
func roles() Table {
	return globals("pg_authid", desc.ClassRole, "rolname", func(r *Rows, s *Source, x *desc.Role) {
		if s.hidesRole(x.OID) {
			return
		}
		var until any
		if x.ValidUntil != nil {
			until = *x.ValidUntil
		}
		r.Add(x.OID, x.Name, x.Superuser, !x.NoInherit, x.CreateRole, x.CreateDB, x.Login, x.Replication, x.BypassRLS, limit(x.ConnLimit),
			orNull(x.Password), until)
	})
}

// members is pg_auth_members.
func members() Table {
	return objects("pg_auth_members", desc.ClassRole, "member", func(r *Rows, s *Source, x *desc.Role) {
		role, byRole := s.key("roleid")
		for _, m := range x.MemberOf {
			if byRole && m.Role != role.OID() {
				continue
			}
			grantor := m.Grantor
			if compat.MembershipGrantors.In(s.Level()) {
				grantor = m.Authority()
			}
			r.Add(m.Role, x.OID, grantor, m.Admin, membershipOID(x.OID, m), x.Inherits(m), !m.NoSet)
		}
	})
}

// membershipOID returns the OID of a membership. One that is not tracked gets a stable hash above the usual OIDs.
func membershipOID(member types.OID, m desc.Membership) types.OID {
	key, _ := binary.Append(nil, binary.BigEndian, []types.OID{member, m.Role, m.Grantor})
	return cmp.Or(m.OID, types.OID(crc32.ChecksumIEEE(key)|1<<31))
}

const utf8 = 6 // pg_char_to_encoding('UTF8')

// databases is pg_database.
func databases() Table {
	return globals("pg_database", desc.ClassDatabase, "datname", func(r *Rows, s *Source, stored *desc.Database) {
		d := AppliedLocale(stored, s.Level())
		provider, locale, version := databaseLocale(s, d)
		r.Add(d.OID, d.Name, d.Owner, utf8, provider, d.Template, !d.NoConnect, limit(d.ConnLimit), FrozenXID, 1, cmp.Or(d.Space, desc.DefaultSpace),
			d.Collate, d.Ctype, locale, version, aclOf(s, d.Grants), hasLoginTrigger(s, d), locale, nil)
	})
}

// roleSettings is pg_db_role_setting.
func roleSettings() Table {
	ofRole := func(r *Rows, x *desc.Role) {
		if x != nil && len(x.Config) > 0 {
			r.Add(0, x.OID, x.Config)
		}
	}
	return Table{Name: "pg_db_role_setting",
		Fill: func(r *Rows, s *Source) {
			if all := s.Role(desc.Superuser).AllConfig; len(all) > 0 {
				r.Add(0, 0, all)
			}
			for o := range s.All(desc.ClassRole) {
				ofRole(r, o.(*desc.Role))
			}
			for o := range s.All(desc.ClassDatabase) {
				d := o.(*desc.Database)
				if len(d.Config) > 0 {
					r.Add(d.OID, 0, d.Config)
				}
				for _, role := range sorted(d.RoleConfig) {
					if n, _ := strconv.ParseUint(role, 10, 32); s.Role(types.OID(n)) != nil { // ignore the settings of a dropped role
						r.Add(d.OID, types.OID(n), d.RoleConfig[role])
					}
				}
			}
		},
		Find: map[string]func(*Rows, *Source, Key){"setrole": func(r *Rows, s *Source, key Key) { ofRole(r, s.Role(key.OID())) }},
		Finds: map[string]func(*Source, Key) bool{"setrole": func(s *Source, key Key) bool { // as pg_roles looks them up
			database, restricted := s.key("setdatabase")
			return restricted && database.Number == 0 && key.Number != 0
		}}}
}
