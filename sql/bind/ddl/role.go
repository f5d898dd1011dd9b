package ddl

import (
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// roleOptions are the options of CREATE and ALTER ROLE.
type roleOptions struct {
	set        []func(*desc.Role)
	named      map[string]bool
	only       bool // only the password is set
	password   *string
	noPassword bool
	lists      map[string][]types.OID
}

func (b *Binder) roleOptions(options []*pg.Node) (*roleOptions, error) {
	r := &roleOptions{named: map[string]bool{}, lists: map[string][]types.OID{}}
	for _, o := range options {
		d := o.GetDefElem()
		if r.named[d.Defname] {
			return nil, b.Errorf(d.Location, pgerr.SyntaxError, "conflicting or redundant options")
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
			r.set = append(r.set, func(x *desc.Role) { x.Login, x.Disabled = on, !on && (x.Login || x.Disabled) })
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
			b.Noticef(pgerr.SuccessfulCompletion, "SYSID can no longer be specified")
		default:
			return nil, pgerr.Unsupported("role option %s", d.Defname)
		}
	}
	r.only = len(r.named) == 1 && r.named["password"]
	return r, nil
}

// checkNotReserved rejects a change to a predefined role.
func checkNotReserved(r *pg.RoleSpec) error {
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
	if err := checkNotReserved(n.Role); err != nil {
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
		CreateDB: o.named["createdb"], Attributes: len(o.set) > 0 || o.named["password"],
		Change: func(r *desc.Role) {
			for _, set := range o.set {
				set(r)
			}
		}}, nil
}

// SettingValue returns the value of a SET statement; a list is joined with commas.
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

// zoneInterval returns the value of SET TIME ZONE INTERVAL '…' HOUR TO MINUTE.
func zoneInterval(t *pg.TypeCast) string {
	mods := sliceutil.Map(t.TypeName.Typmods, parser.ConstText)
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
	default: // SET TRANSACTION and related statements
		return nil, pgerr.Newf(pgerr.UndefinedObject, "unrecognized configuration parameter \"%s\"", n.Name)
	}
	return c, nil
}

func (b *Binder) alterRoleSet(n *pg.AlterRoleSetStmt) (logical.Utility, error) {
	c := &logical.Configure{What: "ROLE"}
	var err error
	if n.Role != nil {
		if err := checkNotReserved(n.Role); err != nil {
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
