package schemadiff

import (
	"cmp"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/internal/sliceutil"
	"datapunk/internal/textutil"
	"datapunk/sql/conceal"
)

// genericOptions adds the options of a foreign object as attributes, and returns its OPTIONS clause.
func (m *model) genericOptions(o *object, alter string, options []string) string {
	var all []string
	for _, option := range options {
		name, value := m.splitOption(option)
		item := m.ident(name) + " " + literal(value)
		all = append(all, item)
		o.attributes = append(o.attributes, attribute{name: "option " + name, inlined: true, value: option,
			set: alter + " OPTIONS (ADD " + item + ")", change: alter + " OPTIONS (SET " + item + ")", reset: alter + " OPTIONS (DROP " + m.ident(name) + ")"})
	}
	return textutil.When(all != nil, " OPTIONS ("+list(all...)+")")
}

func (m *model) wrapper(w *desc.ForeignWrapper) {
	o := m.addPlain(w, "FOREIGN DATA WRAPPER", w.Name, serverRank, w.Owner)
	alter := "ALTER " + o.target
	o.definition, o.create, o.acl = o.target, "CREATE "+o.target, m.acl('F', w.Owner, w.Grants, o.target)
	if w.Handler != 0 {
		clause := " HANDLER " + m.nameOf(desc.ClassProc, w.Handler)
		o.create += clause
		o.setInline("handler", alter+clause, alter+" NO HANDLER")
	}
	if w.Validator != 0 {
		clause := " VALIDATOR " + m.nameOf(desc.ClassProc, w.Validator)
		o.create += clause
		o.setInline("validator", alter+clause, alter+" NO VALIDATOR")
	}
	o.create += m.genericOptions(o, alter, w.Options)
}

func (m *model) server(s *desc.ForeignServer) {
	o := m.addPlain(s, "SERVER", s.Name, serverRank, s.Owner)
	alter, kind, version := "ALTER "+o.target, textutil.When(s.Type != "", " TYPE "+literal(s.Type)), textutil.When(s.Version != "", " VERSION "+literal(s.Version))
	wrapper := " FOREIGN DATA WRAPPER " + m.nameOf(desc.ClassForeignWrapper, s.Wrapper)
	if version != "" {
		o.setInline("version", alter+version, alter+" VERSION NULL")
	}
	o.definition, o.acl = kind+wrapper, m.acl('S', s.Owner, s.Grants, "FOREIGN "+o.target)
	o.create = "CREATE " + o.target + kind + version + wrapper + m.genericOptions(o, alter, s.Options)
}

func (m *model) userMapping(u *desc.UserMapping) {
	server := m.catalog.Get(desc.ClassForeignServer, u.Server).(*desc.ForeignServer)
	o := m.add(u.ID(), "user mapping "+m.ident(server.Name)+"."+m.roleName(u.Role), serverRank)
	o.target = "USER MAPPING FOR " + m.roleName(u.Role) + " SERVER " + m.ident(server.Name)
	o.definition, o.create, o.drop, o.needs = o.target, "CREATE "+o.target, "DROP "+o.target, needed(u.Needs())
	switch {
	case m.hidesSecrets():
		masked := sliceutil.Map(u.Options, func(option string) string {
			name, _ := m.splitOption(option)
			return name + "=" + hidden
		})
		o.create += m.genericOptions(o, "ALTER "+o.target, masked)
		for i := range o.attributes {
			o.attributes[i].value = u.Options[i]
		}
	case m.mayRead(u, server):
		o.create += m.genericOptions(o, "ALTER "+o.target, u.Options)
	}
}

func (m *model) hidesSecrets() bool { return m.redact || m.session.Setting(conceal.Setting) == "on" }

// mayRead is the rule of pg_user_mappings.
func (m *model) mayRead(u *desc.UserMapping, server *desc.ForeignServer) bool {
	role := m.session.User().OID
	owns := privilege.Inherits(m.viewer, role, server.Owner)
	return m.session.Superuser() || u.Role == 0 && owns || u.Role == role && (owns || privilege.Plain(server).Allows(m.viewer, role, desc.Usage) == nil)
}

func (m *model) publication(p *desc.Publication) {
	o := m.addPlain(p, "PUBLICATION", p.Name, publicationRank, p.Owner)
	publish := list(textutil.When(p.Without&desc.Insert == 0, "insert"), textutil.When(p.Without&desc.Update == 0, "update"),
		textutil.When(p.Without&desc.Delete == 0, "delete"), textutil.When(p.Without&desc.Truncate == 0, "truncate"))
	options := "(publish = " + literal(publish) + ", publish_via_partition_root = " + boolean(p.ViaRoot) + ")"
	o.definition = "CREATE " + o.target + textutil.When(p.AllTables, " FOR ALL TABLES")
	o.create = o.definition + " WITH " + options
	o.setInline("options", "ALTER "+o.target+" SET "+options, "")
	if set := "ALTER " + o.target + " SET (publish_generated_columns = "; p.Generated {
		o.set("generated", set+"stored)", set+"none)")
	}
}

func boolean(value bool) string { return cmp.Or(textutil.When(value, "true"), "false") }

func (m *model) publishedTable(p *desc.PublicationTable) {
	publication, table := m.nameOf(desc.ClassPublication, p.Publication), m.catalog.Relation(p.Relation)
	o := m.add(p.ID(), "publication table "+publication+"."+m.relationName(p.Relation), publicationRank)
	alter, member := "ALTER PUBLICATION "+publication, " TABLE ONLY "+m.relationName(p.Relation)
	o.create, o.drop, o.needs = alter+" ADD"+member, alter+" DROP"+member, needed(p.Needs())
	if len(p.Columns) > 0 {
		o.create += " (" + list(sliceutil.Map(p.Columns, func(n int16) string { return m.ident(table.ColumnName(n)) })...) + ")"
	}
	if p.Where != "" {
		o.create += " WHERE (" + m.expression(p.Where, p.Relation) + ")"
	}
}

func (m *model) publishedSchema(p *desc.PublicationSchema) {
	publication, schema := m.nameOf(desc.ClassPublication, p.Publication), m.nameOf(desc.ClassSchema, p.Schema)
	o := m.add(p.ID(), "publication schema "+publication+"."+schema, publicationRank)
	alter, member := "ALTER PUBLICATION "+publication, " TABLES IN SCHEMA "+schema
	o.create, o.drop, o.needs = alter+" ADD"+member, alter+" DROP"+member, needed(p.Needs())
}

// subscription prints one that does not connect, as pg_dump does.
func (m *model) subscription(s *desc.Subscription) {
	o := m.addPlain(s, "SUBSCRIPTION", s.Name, publicationRank, s.Owner)
	alter, connection, slot := "ALTER "+o.target, hidden, "NONE"
	if !m.hidesSecrets() && m.session.Superuser() {
		connection = s.Connection
	}
	if s.Slot != nil {
		slot = literal(*s.Slot)
	}
	publications := " PUBLICATION " + list(sliceutil.Map(s.Publications, m.ident)...)
	options := list("slot_name = "+slot, "binary = "+boolean(s.Binary), "streaming = "+cmp.Or(textutil.When(s.Parallel, "parallel"), boolean(s.Stream)),
		"disable_on_error = "+boolean(s.DisableOnError), "synchronous_commit = "+literal(cmp.Or(s.Commit, "off")), textutil.When(s.NoOrigin, "origin = none"),
		textutil.When(s.AsTableOwner, "run_as_owner = false"), textutil.When(s.PasswordRequired, "password_required = true"), textutil.When(s.Failover, "failover = true"))
	o.definition = o.target + boolean(s.TwoPhase)
	o.create = "CREATE " + o.target + " CONNECTION " + literal(connection) + publications +
		" WITH (" + list("connect = false", options, textutil.When(s.TwoPhase, "two_phase = true")) + ")"
	o.attributes = append(o.attributes, attribute{name: "connection", inlined: true, value: s.Connection, set: alter + " CONNECTION " + literal(connection)})
	o.setInline("publications", alter+" SET"+publications+" WITH (refresh = false)", "")
	o.setInline("options", alter+" SET ("+options+")", "")
	if s.Enabled {
		o.setInline("enabled", alter+" ENABLE", alter+" DISABLE")
	}
}
