package system

import (
	"strings"
	"sync"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/compat"
	"datapunk/types"
)

// aclItems prints grants as aclitems: grantee=privileges/grantor.
func aclItems(grants []desc.Grant, name func(types.OID) string, level compat.Level) []string {
	list := make([]string, 0, len(grants))
	for _, g := range grants {
		if g.Grantee == g.Grantor && !compat.MaintainPrivilege.In(level) {
			if g.Privileges &^= desc.Maintain; g.Privileges == 0 {
				continue
			}
		}
		var b strings.Builder
		if g.Grantee != 0 {
			b.WriteString(aclRole(name(g.Grantee)))
		}
		b.WriteByte('=')
		for bit, letter := range desc.PrivilegeLetters {
			if g.Privileges&(1<<bit) != 0 {
				b.WriteRune(letter)
				if g.Options&(1<<bit) != 0 {
					b.WriteByte('*')
				}
			}
		}
		b.WriteByte('/')
		b.WriteString(aclRole(name(g.Grantor)))
		list = append(list, b.String())
	}
	return list
}

// aclRole quotes a role's name within an aclitem.
func aclRole(name string) string {
	for i := range len(name) {
		c := name[i]
		if !(c == '_' || c >= '0' && c <= '9' || c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z') {
			return `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
		}
	}
	return name
}

// defaultGrants is pg_default_acl.
func defaultGrants() Table {
	return Table{Name: "pg_default_acl", Fill: func(r *Rows, s *Source) {
		for o := range s.All(desc.ClassDefaultGrants) {
			g := o.(*desc.DefaultGrants)
			class := g.Class
			if class == 's' {
				class = 'S'
			}
			r.Add(g.OID, g.Role, g.Schema, class, aclOf(s, g.Grants))
		}
	}}
}

// parameterGrants is pg_parameter_acl.
func parameterGrants() Table {
	return Table{Name: "pg_parameter_acl", Fill: func(r *Rows, s *Source) {
		for o := range s.All(desc.ClassParameter) {
			p := o.(*desc.Parameter)
			r.Add(p.OID, p.Name, aclOf(s, p.Grants))
		}
	}}
}

// functionGrants has the ACLs of the built-in functions that PUBLIC may not execute.
var functionGrants = sync.OnceValue(func() map[types.OID][]desc.Grant {
	m := map[types.OID][]desc.Grant{}
	text, err := factFiles.ReadFile("facts/proc_acl.tsv")
	if err != nil {
		panic(err)
	}
	for _, f := range types.Facts(string(text)) {
		m[types.FactOID(f[0])] = grants(f[1])
	}
	return m
})

// initialGrants returns the privileges on a built-in function before any GRANT or REVOKE.
func initialGrants(function types.OID, level compat.Level) []desc.Grant {
	const currentLogfile, currentLogfileOfFormat = 3800, 3801
	if (function == currentLogfile || function == currentLogfileOfFormat) && compat.MonitorCurrentLogfile.In(level) {
		return grants("{postgres=X/postgres,pg_monitor=X/postgres}")
	}
	return functionGrants()[function]
}

// extendedFunctions maps newer forms of pg_logical_emit_message and pg_create_logical_replication_slot to the forms of PostgreSQL 15,
// whose privileges they share, so that an existing REVOKE covers them.
var extendedFunctions = map[types.OID]types.OID{14762: 3577, 14763: 3578, 14764: 3786}

// GrantsOn lists the privileges on a function, type or language, nil for the usual ones.
func GrantsOn(s catalog.Snapshot, on desc.ID) []desc.Grant {
	if g, ok := s.Get(desc.GrantsClass(on.Class), on.OID).(*desc.ObjectGrants); ok {
		return g.Grants
	}
	if catalog.IsBuiltin(on.OID) {
		return builtinGrants(on)
	}
	if on.Class == desc.ClassProc {
		if original := extendedFunctions[on.OID]; original != 0 {
			return GrantsOn(s, desc.ID{Class: on.Class, OID: original})
		}
		return initialGrants(on.OID, s.Level())
	}
	return nil
}

// OwnerOf returns the owner of a function. A built-in one may have been reassigned.
func OwnerOf(s catalog.Snapshot, function, owner types.OID) types.OID {
	if g, ok := s.Get(desc.GrantsClass(desc.ClassProc), function).(*desc.ObjectGrants); ok && g.Owner != 0 {
		return g.Owner
	}
	return owner
}

// GrantedOwn returns the built-in functions, types, languages and tablespaces whose privileges or owner were changed.
func GrantedOwn(s catalog.Snapshot) (list []*desc.ObjectGrants) {
	for _, class := range []types.OID{desc.ClassProc, desc.ClassType, desc.ClassLanguage, desc.ClassTablespace} {
		for o := range s.All(desc.GrantsClass(class)) {
			if g := o.(*desc.ObjectGrants); g.On.OID < desc.FirstUser {
				list = append(list, g)
			}
		}
	}
	return list
}

// ObjectACL is GrantsOn as the catalogs show it.
func ObjectACL(s *Source, class, oid types.OID) any {
	return aclOf(s, GrantsOn(s, desc.ID{Class: class, OID: oid}))
}

// LanguageName is the name of a language.
func LanguageName(s catalog.Snapshot, oid types.OID) string {
	if e, ok := s.Get(desc.ClassExtension, oid).(*desc.Extension); ok {
		return e.Name
	}
	for _, f := range factRows("pg_language") {
		if types.FactOID(f[0]) == oid {
			return f[1]
		}
	}
	return ""
}

// addInitial adds to pg_init_privs the built-in schema, and what the scripts of extensions have granted and revoked.
func addInitial(r *Rows, s *Source) {
	for _, m := range builtins.members {
		r.Add(m.On.OID, m.On.Class, m.On.Sub, byte('i'), aclOf(s, m.Grants))
	}
	for o := range s.All(desc.ClassExtension) {
		for _, g := range o.(*desc.Extension).Initial {
			if s.Get(g.On.Class, g.On.OID) != nil {
				r.Add(g.On.OID, g.On.Class, g.On.Sub, byte('e'), aclOf(s, g.Grants))
			}
		}
	}
}
