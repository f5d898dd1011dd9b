package schemadiff

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"time"

	"datapunk/catalog/desc"
	"datapunk/catalog/system"
	"datapunk/internal/compat"
	"datapunk/internal/textutil"
	"datapunk/types"
)

func (m *model) schema(s *desc.Schema) {
	o := m.addPlain(s, "SCHEMA", s.Name, schemaRank, s.Owner)
	o.create, o.holdsData, o.acl = "CREATE "+o.target, true, m.acl('n', s.Owner, s.Grants, o.target)
}

func (m *model) extension(e *desc.Extension) {
	o := m.addNamed(e, "EXTENSION", m.ident(e.Name), extensionRank, 0)
	alter, schema := "ALTER "+o.target, m.nameOf(desc.ClassSchema, e.Schema)
	o.definition, o.holdsData = o.target, true
	o.create = "CREATE " + o.target + " WITH SCHEMA " + schema + " VERSION " + literal(e.Version)
	o.lossy = slices.ContainsFunc(e.Members, func(id desc.ID) bool {
		r, ok := m.catalog.Get(id.Class, id.OID).(*desc.Relation)
		return ok && r.Kind == desc.Table
	})
	o.setInline("version", alter+" UPDATE TO "+literal(e.Version), "")
	o.setInline("schema", alter+" SET SCHEMA "+schema, "")
}

// settings adds the settings of a role or database as attributes.
func (m *model) settings(o *object, alter string, settings []string) {
	for _, setting := range settings {
		name, clause := m.setClause(setting)
		o.attributes = append(o.attributes, attribute{name: alter + name, value: setting, set: alter + " " + clause, reset: alter + " RESET " + name})
	}
}

func connectionLimit(limit *int32) string {
	if limit == nil {
		return " CONNECTION LIMIT -1"
	}
	return " CONNECTION LIMIT " + strconv.Itoa(int(*limit))
}

// role prints a role without its password.
func (m *model) role(r *desc.Role) {
	o := m.addPlain(r, "ROLE", r.Name, sharedRank, 0)
	alter, options := "ALTER "+o.target, ""
	for i, has := range []bool{r.Superuser, !r.NoInherit, r.CreateRole, r.CreateDB, r.Login, r.Replication, r.BypassRLS} {
		option := " " + textutil.When(!has, "NO") + []string{"SUPERUSER", "INHERIT", "CREATEROLE", "CREATEDB", "LOGIN", "REPLICATION", "BYPASSRLS"}[i]
		options += option
		o.setInline("option "+strconv.Itoa(i), alter+option, "")
	}
	o.definition, o.create = o.target, "CREATE "+o.target+options+connectionLimit(r.ConnLimit)
	o.setInline("limit", alter+connectionLimit(r.ConnLimit), "")
	if r.Password != "" && m.redact { // the history notes a change, which it cannot undo
		unknown := alter + " PASSWORD " + literal(hidden)
		o.attributes = append(o.attributes, attribute{name: "password", value: r.Password, set: unknown, reset: alter + " PASSWORD NULL"})
	}
	if until := r.ValidUntil; until != nil {
		const postgresEpoch = 946684800
		text := time.Unix(postgresEpoch+*until/1e6, *until%1e6*1e3).UTC().Format("2006-01-02 15:04:05.999999+00")
		text = cmp.Or(map[int64]string{1<<63 - 1: "infinity", -1 << 63: "-infinity"}[*until], text)
		o.set("expiry", alter+" VALID UNTIL "+literal(text), alter+" VALID UNTIL 'infinity'")
	}
	for _, g := range r.MemberOf {
		group, member := m.roleName(g.Role), m.ident(r.Name)
		with := list(textutil.When(g.Admin, "ADMIN OPTION"), textutil.When(g.Inherit != nil && *g.Inherit == r.NoInherit, "INHERIT "+boolean(r.NoInherit)), textutil.When(g.NoSet, "SET false"))
		grant := "GRANT " + group + " TO " + member + textutil.When(with != "", " WITH "+with)
		o.set(grant, grant, "REVOKE "+group+" FROM "+member)
	}
	m.settings(o, alter, r.Config)
	m.settings(o, "ALTER ROLE ALL", r.AllConfig)
}

func (m *model) database(d *desc.Database) {
	o := m.addPlain(d, "DATABASE", d.Name, sharedRank, d.Owner)
	alter := "ALTER " + o.target
	options := " ALLOW_CONNECTIONS " + boolean(!d.NoConnect) + " IS_TEMPLATE " + boolean(d.Template) + connectionLimit(d.ConnLimit)
	o.definition, o.lossy, o.acl = o.target, true, m.acl('d', d.Owner, d.Grants, o.target)
	l := system.AppliedLocale(d, compat.PG17)
	o.create = "CREATE " + o.target + " TEMPLATE template0 LC_COLLATE " + literal(l.Collate) + " LC_CTYPE " + literal(l.Ctype) +
		textutil.When(l.Builtin != "", " LOCALE_PROVIDER builtin BUILTIN_LOCALE "+literal(l.Builtin)) + options
	o.setInline("options", alter+options, "")
	m.inTablespace(o, alter, d.Space)
	m.settings(o, alter, d.Config)
	for _, key := range slices.Sorted(maps.Keys(d.RoleConfig)) {
		role, _ := strconv.ParseUint(key, 10, 32)
		m.settings(o, "ALTER ROLE "+m.roleName(types.OID(role))+" IN "+o.target, d.RoleConfig[key])
	}
}

func (m *model) tablespace(t *desc.Tablespace) {
	o := m.addPlain(t, "TABLESPACE", t.Name, sharedRank, t.Owner)
	_, location := m.splitOption("location=" + t.Location)
	o.create, o.acl = "CREATE "+o.target+" LOCATION "+literal(location), m.acl('t', t.Owner, t.Grants, o.target)
	m.storageParameters(o, "ALTER "+o.target, t.Options, false)
}

func (m *model) parameter(p *desc.Parameter) {
	name := m.dotted(p.Name)
	m.add(p.ID(), "parameter "+name, sharedRank).acl = m.acl('p', desc.Superuser, p.Grants, "PARAMETER "+name)
}
