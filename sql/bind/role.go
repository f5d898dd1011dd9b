package bind

import (
	"strings"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/format"
	"datapunk/types/vector"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// roleOptions are the options of CREATE and ALTER ROLE.
type roleOptions struct {
	set        []func(*desc.Role)
	named      map[string]bool
	only       bool // nothing but the password
	password   *string
	noPassword bool
	lists      map[string][]types.OID
}

func (b *Binder) roleOptions(options []*pg.Node) (*roleOptions, error) {
	r := &roleOptions{named: map[string]bool{}, lists: map[string][]types.OID{}}
	for _, o := range options {
		d := o.GetDefElem()
		if r.named[d.Defname] {
			return nil, b.errorf(d.Location, pgerr.SyntaxError, "conflicting or redundant options")
		}
		r.named[d.Defname] = true
		on := d.Arg.GetBoolean().GetBoolval()
		switch d.Defname {
		case "password":
			if s := d.Arg.GetString_(); s != nil {
				r.password = &s.Sval
			}
			r.noPassword = r.password == nil
		case "superuser":
			r.set = append(r.set, func(x *desc.Role) { x.Superuser = on })
		case "isreplication":
			r.set = append(r.set, func(x *desc.Role) { x.Replication = on })
		case "bypassrls":
			r.set = append(r.set, func(x *desc.Role) { x.BypassRLS = on })
		case "inherit":
			r.set = append(r.set, func(x *desc.Role) { x.NoInherit = !on })
		case "createrole":
			r.set = append(r.set, func(x *desc.Role) { x.CreateRole = on })
		case "createdb":
			r.set = append(r.set, func(x *desc.Role) { x.CreateDB = on })
		case "canlogin":
			r.set = append(r.set, func(x *desc.Role) { x.Login = on })
		case "connectionlimit":
			limit := d.Arg.GetInteger().GetIval()
			if limit < -1 {
				return nil, pgerr.Newf(pgerr.InvalidParameterValue, "invalid connection limit: %d", limit)
			}
			r.set = append(r.set, func(x *desc.Role) {
				if x.ConnLimit = &limit; limit < 0 {
					x.ConnLimit = nil
				}
			})
		case "validUntil":
			v := vector.New(types.Timestamptz, 1)
			if err := format.ParseText(b.Format, types.Timestamptz, -1, d.Arg.GetString_().GetSval(), v, 0); err != nil {
				return nil, err
			}
			at := vector.Of[int64](v)[0]
			r.set = append(r.set, func(x *desc.Role) { x.ValidUntil = &at })
		case "addroleto", "rolemembers", "adminmembers":
			list, err := b.roles(d.Arg.GetList().GetItems())
			if err != nil {
				return nil, err
			}
			r.lists[d.Defname] = list
		case "sysid":
			b.notice(pgerr.SuccessfulCompletion, "SYSID can no longer be specified")
		default:
			return nil, pgerr.Unsupported("role option %s", d.Defname)
		}
	}
	r.only = len(r.named) == 1 && r.named["password"]
	return r, nil
}

// alterable refuses to change a predefined role that is named.
func alterable(r *pg.RoleSpec) error {
	if r.GetRoletype() != pg.RoleSpecType_ROLESPEC_CSTRING || !strings.HasPrefix(r.Rolename, "pg_") {
		return nil
	}
	return pgerr.Newf(pgerr.ReservedName, "role name \"%s\" is reserved", r.Rolename).WithDetail("Cannot alter reserved roles.")
}

func (b *Binder) createRole(n *pg.CreateRoleStmt) (logical.Utility, error) {
	o, err := b.roleOptions(n.Options)
	if err != nil {
		return nil, err
	}
	r := &logical.CreateRole{Role: desc.Role{Name: n.Role, Login: n.StmtType == pg.RoleStmtType_ROLESTMT_USER}, Password: o.password,
		In: o.lists["addroleto"], Members: o.lists["rolemembers"], Admins: o.lists["adminmembers"]}
	for _, set := range o.set {
		set(&r.Role)
	}
	return r, nil
}

func (b *Binder) alterRole(n *pg.AlterRoleStmt) (logical.Utility, error) {
	if err := alterable(n.Role); err != nil {
		return nil, err
	}
	o, err := b.roleOptions(n.Options)
	if err != nil {
		return nil, err
	}
	oid, err := b.role(n.Role)
	if err != nil {
		return nil, err
	}
	return &logical.AlterRole{Role: oid, Super: o.named["superuser"], Replication: o.named["isreplication"], BypassRLS: o.named["bypassrls"],
		Password: o.password, NoPassword: o.noPassword, OwnOnly: o.only, Members: o.lists["rolemembers"], Remove: n.Action < 0,
		Change: func(r *desc.Role) {
			for _, set := range o.set {
				set(r)
			}
		}}, nil
}

// SettingValue is the value that SET gives, several with commas.
func SettingValue(n *pg.VariableSetStmt) string {
	var parts []string
	for _, a := range n.Args {
		text := parser.ConstText(a)
		if t := a.GetTypeCast(); t != nil {
			text = zoneInterval(t)
		}
		if format.NamesSetting(n.Name) {
			text = format.QuoteIdent(text)
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, ", ")
}

// zoneInterval is the value of SET TIME ZONE INTERVAL '…' HOUR TO MINUTE.
func zoneInterval(t *pg.TypeCast) string {
	var mods []string
	for _, m := range t.TypeName.Typmods {
		mods = append(mods, parser.ConstText(m))
	}
	text := parser.ConstText(t.Arg)
	mod, err := int32(-1), error(nil)
	if len(mods) > 0 {
		mod, err = format.ParseMod(types.IntervalType, mods)
	}
	if v, bad := datetime.ParseInterval(text, mod, nil); err == nil && bad == nil {
		text = string(datetime.AppendInterval(nil, v, new(datetime.Style)))
	}
	return "INTERVAL '" + text + "'"
}

// configure binds ALTER ROLE … SET and ALTER DATABASE … SET.
func (b *Binder) configure(c *logical.Configure, n *pg.VariableSetStmt) (logical.Utility, error) {
	c.Name = strings.ToLower(n.Name)
	switch n.Kind {
	case pg.VariableSetKind_VAR_RESET_ALL:
		c.Reset, c.Name = true, ""
	case pg.VariableSetKind_VAR_RESET, pg.VariableSetKind_VAR_SET_DEFAULT:
		c.Reset = true
	case pg.VariableSetKind_VAR_SET_CURRENT:
		c.Current = true
	case pg.VariableSetKind_VAR_SET_VALUE:
		c.Value = SettingValue(n)
	default: // SET TRANSACTION and its kin
		return nil, pgerr.Newf(pgerr.UndefinedObject, "unrecognized configuration parameter \"%s\"", n.Name)
	}
	return c, nil
}

func (b *Binder) alterRoleSet(n *pg.AlterRoleSetStmt) (logical.Utility, error) {
	c := &logical.Configure{What: "ROLE"}
	var err error
	if n.Role != nil {
		if err := alterable(n.Role); err != nil {
			return nil, err
		}
		if c.Role, err = b.role(n.Role); err != nil {
			return nil, err
		}
	}
	c.In = n.Database
	return b.configure(c, n.Setstmt)
}

func (b *Binder) dropRole(n *pg.DropRoleStmt) (logical.Utility, error) {
	d := &logical.DropRole{IfExists: n.MissingOk}
	for _, r := range n.Roles {
		if r.GetRoleSpec().Roletype != pg.RoleSpecType_ROLESPEC_CSTRING {
			return nil, pgerr.New(pgerr.InvalidParameterValue, "cannot use special role specifier in DROP ROLE")
		}
		d.Names = append(d.Names, r.GetRoleSpec().Rolename)
	}
	return d, nil
}

// comment binds COMMENT ON.
func (b *Binder) comment(n *pg.CommentStmt) (logical.Utility, error) {
	c := &logical.Comment{What: called(n.Objtype, n.Object)}
	if n.Comment != "" {
		c.Text = &n.Comment
	}
	var err error
	c.On, err = b.object(n.Objtype, n.Object)
	if err != nil && n.Objtype == pg.ObjectType_OBJECT_DATABASE && b.Notice != nil {
		e := pgerr.Of(err)
		e.Severity = "WARNING" // a dump may be restored under another name
		b.Notice(e)
		return c, nil
	}
	return c, err
}

// rangeOf is a relation's name as the parser gives it.
func rangeOf(parts []string) *pg.RangeVar {
	r := &pg.RangeVar{Relname: parts[len(parts)-1], Inh: true, Location: -1}
	if len(parts) > 1 {
		r.Schemaname = parts[len(parts)-2]
	}
	return r
}

func constraintNamed(r *desc.Relation, name string) types.OID {
	for _, c := range r.Checks {
		if c.Name == name {
			return c.OID
		}
	}
	for _, u := range r.Uniques {
		if u.Name == name {
			return u.OID
		}
	}
	for _, f := range r.ForeignKeys {
		if f.Name == name {
			return f.OID
		}
	}
	return 0
}

// createDatabase binds CREATE DATABASE.
func (b *Binder) createDatabase(n *pg.CreatedbStmt) (logical.Utility, error) {
	c := &logical.CreateDatabase{Template: desc.TemplateDatabase}
	c.Database = desc.Database{Name: n.Dbname, Owner: b.User}
	template, encoding := "template1", "UTF8"
	for _, o := range n.Options {
		d := o.GetDefElem()
		text := optionText(d.Arg)
		if d.Arg == nil {
			continue // DEFAULT
		}
		switch d.Defname {
		case "template":
			template = text
		case "owner":
			oid, err := b.role(&pg.RoleSpec{Roletype: pg.RoleSpecType_ROLESPEC_CSTRING, Rolename: text})
			if err != nil {
				return nil, err
			}
			c.Database.Owner = oid
		case "encoding":
			if e := strings.ToUpper(strings.ReplaceAll(text, "-", "")); e != "UTF8" && e != "UNICODE" && text != "6" {
				encoding = e
			}
		case "lc_collate":
			c.Database.Collate = text
		case "lc_ctype":
			c.Database.Ctype = text
		case "locale":
			c.Database.Collate, c.Database.Ctype = text, text
		case "locale_provider":
			if text != "libc" {
				return nil, pgerr.Unsupported("locale provider \"%s\"", text)
			}
		case "strategy", "collation_version", "oid": // without effect here
		case "tablespace":
			space, err := b.tablespace(text)
			if err != nil {
				return nil, err
			}
			c.Database.Space = space
		default:
			set, err := databaseOption(d)
			if err != nil {
				return nil, err
			}
			set(&c.Database)
		}
	}
	from, ok := b.Catalog.Find(desc.Lookup{Class: desc.ClassDatabase, Name: template}).(*desc.Database)
	if !ok {
		return nil, pgerr.Newf(pgerr.UndefinedDatabase, "template database \"%s\" does not exist", template)
	}
	if encoding != "UTF8" {
		return nil, otherEncoding(encoding, template)
	}
	c.Template = from.OID
	if c.Database.Collate == "" {
		c.Database.Collate = from.Collate
	}
	if c.Database.Ctype == "" {
		c.Database.Ctype = from.Ctype
	}
	return c, nil
}

// otherEncoding refuses a database that is not in UTF8. PostgreSQL makes one only from template0.
func otherEncoding(encoding, template string) error {
	if template == "template0" {
		return pgerr.Unsupported("a database with encoding %s", encoding).WithHint("Use UTF8. Clients and dumps may have another client_encoding.")
	}
	return pgerr.Newf(pgerr.InvalidParameterValue, "new encoding (%s) is incompatible with the encoding of the template database (UTF8)", encoding).
		WithHint("Use the same encoding as in the template database, or use template0 as template.")
}

// databaseOption is one of what CREATE and ALTER DATABASE share.
func databaseOption(d *pg.DefElem) (func(*desc.Database), error) {
	text := optionText(d.Arg)
	on := d.Arg.GetBoolean().GetBoolval() || text == "true" && d.Arg.GetBoolean() == nil
	switch d.Defname {
	case "connection_limit":
		limit := d.Arg.GetInteger().GetIval()
		if limit < -1 {
			return nil, pgerr.Newf(pgerr.InvalidParameterValue, "invalid connection limit: %d", limit)
		}
		return func(x *desc.Database) {
			if x.ConnLimit = &limit; limit < 0 {
				x.ConnLimit = nil
			}
		}, nil
	case "is_template":
		return func(x *desc.Database) { x.Template = on }, nil
	case "allow_connections":
		return func(x *desc.Database) { x.NoConnect = !on }, nil
	}
	return nil, pgerr.Newf(pgerr.SyntaxError, "option \"%s\" not recognized", d.Defname)
}

func (b *Binder) alterDatabase(n *pg.AlterDatabaseStmt) (logical.Utility, error) {
	db, err := b.database(n.Dbname)
	if err != nil {
		return nil, err
	}
	var list []func(*desc.Database)
	a := &logical.AlterDatabase{Database: db.OID}
	for _, o := range n.Options {
		if d := o.GetDefElem(); d.Defname == "tablespace" {
			if a.Space, err = b.tablespace(optionText(d.Arg)); err != nil {
				return nil, err
			}
			continue
		}
		set, err := databaseOption(o.GetDefElem())
		if err != nil {
			return nil, err
		}
		list = append(list, set)
	}
	a.Change = func(d *desc.Database) {
		for _, set := range list {
			set(d)
		}
	}
	return a, nil
}

func (b *Binder) dropDatabase(n *pg.DropdbStmt) (logical.Utility, error) {
	d := &logical.DropDatabase{}
	for _, o := range n.Options {
		if d.Force = o.GetDefElem().Defname == "force"; !d.Force {
			return nil, pgerr.Newf(pgerr.SyntaxError, "unrecognized DROP DATABASE option \"%s\"", o.GetDefElem().Defname)
		}
	}
	db, err := b.database(n.Dbname)
	if err != nil {
		if n.MissingOk {
			d.Missing = "database \"" + n.Dbname + "\""
			return d, nil
		}
		return nil, err
	}
	d.Database = db.OID
	return d, nil
}

// role finds a role by a RoleSpec.
func (b *Binder) role(r *pg.RoleSpec) (types.OID, error) {
	switch r.Roletype {
	case pg.RoleSpecType_ROLESPEC_CURRENT_USER, pg.RoleSpecType_ROLESPEC_CURRENT_ROLE:
		return b.User, nil
	case pg.RoleSpecType_ROLESPEC_SESSION_USER:
		return b.SessionUser, nil
	case pg.RoleSpecType_ROLESPEC_PUBLIC:
		return 0, pgerr.New(pgerr.UndefinedObject, "role \"public\" does not exist")
	}
	if x, ok := b.Catalog.Find(desc.Lookup{Class: desc.ClassRole, Name: r.Rolename}).(*desc.Role); ok {
		return x.OID, nil
	}
	return 0, pgerr.Newf(pgerr.UndefinedObject, "role \"%s\" does not exist", r.Rolename)
}
