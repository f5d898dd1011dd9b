package policy

import (
	"cmp"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

var privilegesFunction = ext.BuiltinFunction{OID: 15254, Name: "effective_privileges", Grantee: ext.Public, Impl: ext.SetFunction(effective),
	Comment:    "Lists a role's privileges in this database, once for each way in which it has them.",
	Parameters: []ext.Parameter{{Name: "role", Type: types.Text, Comment: "By default the current one."}},
	Columns: []ext.Column{text("object_type", "As in GRANT."), text("object", "Its name."), text("column_name", "Null for the whole object."),
		text("privilege", "As in GRANT."), text("source", "What confers it."), text("via", "The chain of memberships."),
		{Name: "expires", Type: types.Timestamptz, Comment: "Of a grant by tag."}}}

// subject is a role whose privileges are explained.
type subject struct {
	catalog catalog.Snapshot
	role    *desc.Role
	// paths has the shortest chain of memberships to each role whose privileges it inherits, and to PUBLIC.
	paths map[types.OID]string
}

func newSubject(c catalog.Snapshot, role *desc.Role) subject {
	s := subject{c, role, map[types.OID]string{0: "PUBLIC", role.OID: role.Name}}
	for queue := []*desc.Role{role}; len(queue) > 0; queue = queue[1:] {
		r := queue[0]
		for _, m := range r.MemberOf {
			if group := c.Role(m.Role); group != nil && r.Inherits(m) && s.paths[m.Role] == "" {
				s.paths[m.Role], queue = s.paths[r.OID]+" > "+group.Name, append(queue, group)
			}
		}
	}
	if d, ok := c.Get(desc.ClassDatabase, c.Database()).(*desc.Database); ok && privilege.Inherits(c, role.OID, privilege.DatabaseOwner) {
		s.paths[privilege.DatabaseOwner] = s.paths[d.Owner] + " > pg_database_owner"
	}
	return s
}

// askedRole returns a role about which the current one may ask.
func askedRole(s ext.Session, c catalog.Snapshot, name string) (*desc.Role, error) {
	me := s.User()
	role, err := roleNamed(c, cmp.Or(name, me.Name))
	if err == nil && !privilege.Member(c, me.OID, role.OID) && !privilege.Inherits(c, me.OID, system.ReadAllStats) {
		err = pgerr.Newf(pgerr.InsufficientPrivilege, "must be member of role \"%s\" or have privileges of pg_read_all_stats", role.Name)
	}
	return role, err
}

// source is one way in which a role has privileges.
type source struct {
	privileges desc.Privilege
	what, via  string
	expires    time.Time
}

// on lists the sources of the privileges on an object.
func (s subject) on(o privilege.Object) (list []source) {
	defaults := privilege.Defaults[o.Class]
	if s.role.Superuser {
		return []source{{privileges: defaults.Owner, what: "superuser", via: s.role.Name}}
	}
	held, _ := o.Held(s.catalog, s.role.OID)
	add := func(grantee types.OID, set desc.Privilege, what string) {
		if via := s.paths[grantee]; via != "" && set&held != 0 {
			list = append(list, source{privileges: set & held, what: what, via: via})
		}
	}
	if o.Grants == nil {
		add(o.Owner, defaults.Owner, "owner")
		add(0, defaults.Public, "default")
	}
	for _, g := range o.Grants {
		if g.Grantee == o.Owner {
			add(g.Grantee, g.Privileges, "owner")
		} else {
			add(g.Grantee, g.Privileges, "granted by "+roleName(s.catalog, g.Grantor))
		}
	}
	ungranted := o
	ungranted.Owner, ungranted.Grants = desc.Superuser, []desc.Grant{}
	for _, predefined := range []types.OID{privilege.ReadAllData, privilege.WriteAllData, desc.MaintainRole} {
		implied, _ := ungranted.Held(s.catalog, predefined)
		add(predefined, implied&defaults.Owner, "predefined role")
	}
	return list
}

// onRelation lists the sources for a column alone, or with 0 for the whole relation.
func (s subject) onRelation(r *desc.Relation, column int16) []source {
	o, possible := privilege.Relation(r), privilege.RowPrivileges
	if column != 0 {
		o, possible = privilege.Object{Class: 'c', Owner: r.Owner, Grants: r.ColumnGrants(column)}, possible&^desc.Delete
	}
	list := s.on(o)
	for _, g := range privilege.TagGrants(s.catalog, r.OID, column) {
		if via := s.paths[g.Grantee]; via != "" && r.Kind != desc.SequenceKind {
			list = append(list, source{g.Privilege & possible, "tag " + g.Tag, via, g.Expires})
		}
	}
	return list
}

func routineObject(c catalog.Snapshot, oid, owner types.OID) privilege.Object {
	return privilege.Object{Class: 'f', Word: "routine", Owner: owner, Grants: system.GrantsOn(c, desc.ID{Class: desc.ClassProc, OID: oid})}
}

func effective(s ext.Session, args ext.Row) (rows []ext.Row, _ error) {
	c, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	role, err := askedRole(s, c, args.Text(0))
	if err != nil {
		return nil, err
	}
	who := newSubject(c, role)
	report := func(word, name string, column any, sources []source) {
		for _, from := range sources {
			for _, p := range privilegeNames(from.privileges) {
				rows = append(rows, ext.Row{word, name, column, p, from.what, from.via, from.expires})
			}
		}
	}
	plain := func(o privilege.Object) { report(o.Word, o.Name, nil, who.on(o)) }
	plain(privilege.Database(c.Get(desc.ClassDatabase, c.Database()).(*desc.Database)))
	for _, class := range []types.OID{desc.ClassSchema, desc.ClassRelation, desc.ClassProc, desc.ClassForeignWrapper, desc.ClassForeignServer, desc.ClassTablespace} {
		for o := range c.All(class) {
			switch o := o.(type) {
			case *desc.Schema:
				plain(privilege.Schema(o))
			case *desc.Relation:
				if o.OID < desc.FirstUser || o.Kind == desc.Index || o.Kind == desc.CompositeRel {
					continue
				}
				word, name := privilege.Relation(o).Word, ext.QualifiedName(c, o)
				report(word, name, nil, who.onRelation(o, 0))
				for i := range o.Columns {
					if !o.Columns[i].Dropped {
						report(word, name, o.Columns[i].Name, who.onRelation(o, int16(i+1)))
					}
				}
			case *desc.Function:
				if name, shown := s.Env().Format.Names.RegOut("regprocedure", o.OID); shown {
					report("routine", name, nil, who.on(routineObject(c, o.OID, o.Owner)))
				}
			case desc.PlainObject:
				plain(privilege.Plain(o))
			}
		}
	}
	return rows, nil
}
