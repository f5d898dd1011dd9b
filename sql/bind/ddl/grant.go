package ddl

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/bind"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/sql/parser"
	"datapunk/sql/routine"
	"datapunk/types"
	"datapunk/types/format"
)

// privileges are the keywords of GRANT.
var privileges = map[string]desc.Privilege{
	"insert": desc.Insert, "select": desc.Select, "update": desc.Update, "delete": desc.Delete, "truncate": desc.Truncate,
	"references": desc.References, "trigger": desc.Trigger, "execute": desc.Execute, "usage": desc.Usage, "create": desc.Create,
	"temporary": desc.Temporary, "temp": desc.Temporary, "connect": desc.Connect, "set": desc.SetParameter, "alter system": desc.AlterSystem,
	"maintain": desc.Maintain,
}

// privilegeClass describes a class of objects for GRANT: its code, keyword and privileges.
type privilegeClass struct {
	letter byte
	word   string
	has    desc.Privilege
}

var grantable = map[pg.ObjectType]privilegeClass{
	pg.ObjectType_OBJECT_TABLE:    {'r', "table", desc.ClassicTablePrivileges | desc.Maintain | desc.Usage}, // TABLE may also name a sequence
	pg.ObjectType_OBJECT_SEQUENCE: {'s', "sequence", desc.Select | desc.Update | desc.Usage},
	pg.ObjectType_OBJECT_SCHEMA:   {'n', "schema", desc.Usage | desc.Create},
	pg.ObjectType_OBJECT_DATABASE: {'d', "database", desc.Create | desc.Temporary | desc.Connect},
	pg.ObjectType_OBJECT_FUNCTION: {'f', "function", desc.Execute}, pg.ObjectType_OBJECT_PROCEDURE: {'f', "procedure", desc.Execute},
	pg.ObjectType_OBJECT_ROUTINE: {'f', "routine", desc.Execute}, pg.ObjectType_OBJECT_TYPE: {'T', "type", desc.Usage},
	pg.ObjectType_OBJECT_LANGUAGE: {'l', "language", desc.Usage}, pg.ObjectType_OBJECT_DOMAIN: {'T', "domain", desc.Usage},
	pg.ObjectType_OBJECT_LARGEOBJECT: {'L', "large object", desc.Select | desc.Update}, pg.ObjectType_OBJECT_TABLESPACE: {'t', "tablespace", desc.Create},
	pg.ObjectType_OBJECT_FDW: {'F', "foreign-data wrapper", desc.Usage}, pg.ObjectType_OBJECT_FOREIGN_SERVER: {'S', "foreign server", desc.Usage},
	pg.ObjectType_OBJECT_PARAMETER_ACL: {'p', "parameter", desc.SetParameter | desc.AlterSystem},
}

func (b *Binder) grant(n *pg.GrantStmt) (logical.Utility, error) {
	class, ok := grantable[n.Objtype]
	if !ok {
		return nil, pgerr.Unsupported("GRANT on objects of type %s", strings.ToLower(strings.TrimPrefix(n.Objtype.String(), "OBJECT_")))
	}
	g := &logical.Grant{}
	if n.Grantor != nil {
		grantor, err := b.role(n.Grantor)
		if err != nil {
			return nil, err
		}
		if grantor != b.User {
			return nil, pgerr.New(pgerr.FeatureNotSupported, "grantor must be current user")
		}
	}
	if err := b.grantObjects(g, n, class); err != nil {
		return nil, err
	}
	if err := b.grantPrivileges(g, n, class); err != nil {
		return nil, err
	}
	for i, id := range g.Objects {
		switch t := b.Catalog.Type(id.OID); {
		case id.Class != desc.ClassType:
		case t.IsArray():
			return nil, pgerr.New(pgerr.InvalidGrantOperation, "cannot set privileges of array types").WithHint("Set the privileges of the element type instead.")
		case class.word == "domain" && t.Kind != types.Domain:
			return nil, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a domain", t.Name)
		}
		if id.Class == desc.ClassLanguage && id.OID != routine.SQL && id.OID != routine.PLpgSQL {
			return nil, pgerr.Newf(pgerr.WrongObjectType, "language \"%s\" is not trusted", n.Objects[i].GetString_().GetSval()).
				WithDetail("GRANT and REVOKE are not allowed on untrusted languages, because only superusers can use untrusted languages.")
		}
	}
	return g, nil
}

// grantPrivileges parses the privileges and grantees of a statement.
func (b *Binder) grantPrivileges(g *logical.Grant, n *pg.GrantStmt, class privilegeClass) error {
	g.Revoke, g.Class, g.Option, g.Cascade = !n.IsGrant, class.letter, n.GrantOption, n.Behavior == pg.DropBehavior_DROP_CASCADE
	g.All = len(n.Privileges) == 0
	for _, r := range n.Grantees {
		if r.GetRoleSpec().Roletype == pg.RoleSpecType_ROLESPEC_PUBLIC {
			g.Grantees = append(g.Grantees, 0)
			continue
		}
		oid, err := b.role(r.GetRoleSpec())
		if err != nil {
			return err
		}
		g.Grantees = append(g.Grantees, oid)
	}
	for _, p := range n.Privileges {
		a := p.GetAccessPriv()
		bit, known := privileges[a.PrivName]
		if !known && a.PrivName != "" {
			return pgerr.Newf(pgerr.SyntaxError, "unrecognized privilege type \"%s\"", a.PrivName)
		}
		if len(a.Cols) > 0 {
			if class.letter != 'r' {
				return pgerr.New(pgerr.InvalidGrantOperation, "column privileges are only valid for relations")
			}
			g.Columns = append(g.Columns, logical.ColumnPrivilege{Privileges: bit, Word: strings.ToUpper(a.PrivName), Names: bind.Names(a.Cols)})
			continue
		}
		if bit&^class.has != 0 {
			return pgerr.Newf(pgerr.InvalidGrantOperation, "invalid privilege type %s for %s", strings.ToUpper(a.PrivName), relationWord(class.word))
		}
		g.Privileges |= bit
	}
	return nil
}

// defaultPrivilegeClasses are the classes of objects that ALTER DEFAULT PRIVILEGES knows.
var defaultPrivilegeClasses = map[pg.ObjectType]privilegeClass{
	pg.ObjectType_OBJECT_TABLE:       grantable[pg.ObjectType_OBJECT_TABLE],
	pg.ObjectType_OBJECT_SEQUENCE:    grantable[pg.ObjectType_OBJECT_SEQUENCE],
	pg.ObjectType_OBJECT_SCHEMA:      grantable[pg.ObjectType_OBJECT_SCHEMA],
	pg.ObjectType_OBJECT_FUNCTION:    {'f', "function", desc.Execute},
	pg.ObjectType_OBJECT_TYPE:        {'T', "type", desc.Usage},
	pg.ObjectType_OBJECT_LARGEOBJECT: grantable[pg.ObjectType_OBJECT_LARGEOBJECT],
}

func (b *Binder) alterDefaultPrivileges(n *pg.AlterDefaultPrivilegesStmt) (logical.Utility, error) {
	g := &logical.DefaultGrants{Roles: []types.OID{b.User}}
	class := defaultPrivilegeClasses[n.Action.Objtype]
	if slices.ContainsFunc(n.Action.Privileges, func(p *pg.Node) bool { return len(p.GetAccessPriv().Cols) > 0 }) {
		return nil, pgerr.New(pgerr.InvalidGrantOperation, "default privileges cannot be set for columns")
	}
	if err := b.grantPrivileges(&g.Grant, n.Action, class); err != nil {
		return nil, err
	}
	for _, o := range n.Options {
		d := o.GetDefElem()
		items := d.Arg.GetList().Items
		if d.Defname == "roles" {
			var err error
			if g.Roles, err = b.roles(items); err != nil {
				return nil, err
			}
			continue
		}
		for _, name := range bind.Names(items) {
			schema, err := b.LookupSchema(name, -1)
			if err != nil {
				return nil, err
			}
			g.Schemas = append(g.Schemas, schema)
		}
	}
	if (class.letter == 'n' || class.letter == 'L') && g.Schemas != nil {
		return nil, pgerr.Newf(pgerr.InvalidGrantOperation, "cannot use IN SCHEMA clause when using GRANT/REVOKE ON %sS", strings.ToUpper(class.word))
	}
	return g, nil
}

func relationWord(word string) string {
	if word == "table" {
		return "relation"
	}
	return word
}

func (b *Binder) grantObjects(g *logical.Grant, n *pg.GrantStmt, class privilegeClass) error {
	if n.Targtype == pg.GrantTargetType_ACL_TARGET_ALL_IN_SCHEMA {
		for _, name := range bind.Names(n.Objects) {
			schema, err := b.UsableSchema(name, -1)
			if err != nil {
				return err
			}
			if class.letter == 'f' {
				for _, f := range b.Functions.Funcs() {
					if f.Schema == schema && (class.word == "routine" || (class.word == "procedure") == (f.Kind == function.Procedure)) {
						g.Objects = append(g.Objects, desc.ID{Class: desc.ClassProc, OID: f.OID})
					}
				}
				continue
			}
			g.Objects = append(g.Objects, b.relationsIn(schema, class.letter == 's')...)
		}
		return nil
	}
	for _, o := range n.Objects {
		switch class.letter {
		case 'p':
			name := o.GetString_().GetSval()
			if there := b.Catalog.Find(desc.Lookup{Class: desc.ClassParameter, Name: strings.ToLower(name)}) != nil; !there && n.IsGrant {
				if err := b.CheckParameter(name); err != nil {
					return err
				}
			}
			g.Parameters = append(g.Parameters, name)
		case 'r', 's':
			r, err := b.Named(o.GetRangeVar())
			if err != nil {
				return err
			}
			if class.letter == 's' && r.Kind != desc.SequenceKind {
				return pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a sequence", r.Name)
			}
			if r.Kind == desc.Index {
				return pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is an index", r.Name)
			}
			g.Objects = append(g.Objects, r.ID())
		case 'n':
			oid, err := b.LookupSchema(o.GetString_().GetSval(), -1)
			if err != nil {
				return err
			}
			g.Objects = append(g.Objects, desc.ID{Class: desc.ClassSchema, OID: oid})
		case 'd':
			db, err := b.database(o.GetString_().GetSval())
			if err != nil {
				return err
			}
			g.Objects = append(g.Objects, db.ID())
		default:
			id, err := b.plainObject(o, class)
			if err != nil {
				return err
			}
			g.Objects = append(g.Objects, id)
		}
	}
	return nil
}

// largeObject finds a large object by OID.
func (b *Binder) largeObject(n *pg.Node) (desc.ID, error) {
	text := parser.DecimalText(n.GetFloat())
	if i := n.GetInteger(); i != nil {
		text = strconv.Itoa(int(i.Ival))
	}
	oid, err := format.ParseOID(text)
	if err == nil {
		err = b.CheckLargeObject(types.OID(oid))
	}
	return desc.ID{Class: desc.ClassLargeObject, OID: types.OID(oid)}, err
}

// plainObject finds a function, type, language or large object.
func (b *Binder) plainObject(o *pg.Node, class privilegeClass) (id desc.ID, err error) {
	switch class.letter {
	case 'L':
		return b.largeObject(o)
	case 'F':
		return b.plainNamed(desc.ClassForeignWrapper, o.GetString_().GetSval())
	case 'S':
		return b.plainNamed(desc.ClassForeignServer, o.GetString_().GetSval())
	case 't':
		return b.builtinNamed(desc.ClassTablespace, []string{o.GetString_().GetSval()})
	case 'T':
		t, _, err := b.TypeName(&pg.TypeName{Names: o.GetList().GetItems(), Typemod: -1, Location: -1})
		if err != nil {
			return id, err
		}
		return desc.ID{Class: desc.ClassType, OID: t.OID}, nil
	case 'l':
		return b.builtinNamed(desc.ClassLanguage, []string{o.GetString_().GetSval()})
	}
	fn, err := b.functionNamed(o.GetObjectWithArgs(), class.word, nil)
	if pgerr.Is(err, pgerr.UndefinedFunction) {
		fn, err = b.widenedFunction(o.GetObjectWithArgs(), err)
	}
	if err != nil {
		return id, err
	}
	if procedure := fn.Kind == function.Procedure; class.word != "routine" && procedure != (class.word == "procedure") {
		return id, pgerr.Newf(pgerr.WrongObjectType, "%s is not a %s", b.signature(fn), class.word)
	}
	return desc.ID{Class: desc.ClassProc, OID: fn.OID}, nil
}

// CheckLanguageUsage checks the USAGE privilege on a language.
func (b *Binder) CheckLanguageUsage(language types.OID) error {
	if language == desc.PLpgSQLLanguage && b.Catalog.Get(desc.ClassExtension, desc.PLpgSQL) == nil {
		return pgerr.New(pgerr.UndefinedObject, "language \"plpgsql\" does not exist").WithHint("Use CREATE EXTENSION to load the language into the database.")
	}
	untrusted := language >= desc.FirstUser && !privilege.Superuser(b.Catalog, b.User)
	grants := system.GrantsOn(b.Catalog, desc.ID{Class: desc.ClassLanguage, OID: language})
	if held, _ := privilege.Held(b.Catalog, b.User, desc.Superuser, 'l', grants); held&desc.Usage == 0 || untrusted {
		return pgerr.Newf(pgerr.InsufficientPrivilege, "permission denied for language %s", system.LanguageName(b.Catalog, language))
	}
	return nil
}

// functionNamed finds a function by its name and argument types. Without argument types it must be of one of kinds, unless that
// is nil.
func (b *Binder) functionNamed(n *pg.ObjectWithArgs, word string, kinds []function.Kind) (*function.Func, error) {
	parts := bind.Names(n.Objname)
	name := parts[len(parts)-1]
	all := b.LookupFunctions(name)
	if len(parts) > 1 {
		schema, err := b.UsableQualifierSchema(parts, -1)
		if err != nil {
			return nil, err
		}
		all = b.Functions.NamedIn(schema, name)
	}
	var args []*types.Type
	var words []string
	for _, a := range n.Objargs {
		t, _, err := b.TypeOrShell(a.GetTypeName())
		if err != nil {
			pgerr.Of(err).Position = 0
			return nil, err
		}
		args, words = append(args, t), append(words, b.FormatType(t))
	}
	var found []*function.Func
	for _, f := range all {
		if n.ArgsUnspecified && (kinds == nil || slices.Contains(kinds, f.Kind)) || !n.ArgsUnspecified && slices.Equal(f.Args, args) {
			found = append(found, f)
		} else if mayListOutputs(n, word) && (word == "routine" || f.Kind == function.Procedure) && f.AllArgs != nil && slices.Equal(f.AllArgs, args) {
			found = append(found, f)
		}
	}
	shown := strings.Join(parts, ".")
	missing := word
	if word == "routine" {
		missing = "function"
	}
	switch {
	case len(found) == 1:
		return found[0], nil
	case len(found) > 1 && !n.ArgsUnspecified && mayListOutputs(n, word) && !slices.Equal(found[0].Args, found[1].Args):
		return nil, pgerr.Newf(pgerr.AmbiguousFunction, "%s name \"%s\" is not unique", word, shown)
	case len(found) > 1:
		return nil, pgerr.Newf(pgerr.AmbiguousFunction, "%s name \"%s\" is not unique", word, shown).
			WithHint("Specify the argument list to select the %s unambiguously.", word)
	case n.ArgsUnspecified:
		return nil, pgerr.Newf(pgerr.UndefinedFunction, "could not find a %s named \"%s\"", missing, shown)
	}
	if word == "aggregate" && words == nil {
		words = []string{"*"}
	}
	return nil, pgerr.Newf(pgerr.UndefinedFunction, "%s %s(%s) does not exist", missing, shown, strings.Join(words, ", "))
}

// mayListOutputs reports whether a procedure's argument list has no modes. By the SQL standard it may then include OUT
// parameters.
func mayListOutputs(n *pg.ObjectWithArgs, word string) bool {
	return (word == "procedure" || word == "routine") && len(n.Objfuncargs) > 0 && !slices.ContainsFunc(n.Objfuncargs, func(a *pg.Node) bool {
		return a.GetFunctionParameter().GetMode() != pg.FunctionParameterMode_FUNC_PARAM_DEFAULT
	})
}

func (b *Binder) database(name string) (*desc.Database, error) {
	if x, ok := b.Catalog.Find(desc.Lookup{Class: desc.ClassDatabase, Name: name}).(*desc.Database); ok {
		return x, nil
	}
	return nil, pgerr.Newf(pgerr.InvalidCatalogName, "database \"%s\" does not exist", name)
}

func (b *Binder) roles(list []*pg.Node) ([]types.OID, error) {
	var out []types.OID
	for _, n := range list {
		var oid types.OID
		var err error
		if a := n.GetAccessPriv(); a != nil {
			oid, err = b.role(&pg.RoleSpec{Roletype: pg.RoleSpecType_ROLESPEC_CSTRING, Rolename: a.PrivName})
		} else {
			oid, err = b.role(n.GetRoleSpec())
		}
		if err != nil {
			return nil, err
		}
		out = append(out, oid)
	}
	return out, nil
}

func (b *Binder) grantRole(n *pg.GrantRoleStmt) (logical.Utility, error) {
	g := &logical.GrantRole{Revoke: !n.IsGrant, Cascade: n.Behavior == pg.DropBehavior_DROP_CASCADE}
	if n.Grantor != nil && (n.IsGrant || compat.MembershipGrantors.In(b.Format.Level)) {
		var err error
		if g.Grantor, err = b.role(n.Grantor); err != nil {
			return nil, err
		}
	}
	var err error
	if g.Members, err = b.roles(n.GranteeRoles); err != nil {
		return nil, err
	}
	for _, o := range n.Opt {
		if err := b.membershipOption(g, o.GetDefElem()); err != nil {
			return nil, err
		}
	}
	for _, r := range n.GrantedRoles {
		if a := r.GetAccessPriv(); a.PrivName == "" || len(a.Cols) > 0 {
			return nil, pgerr.New(pgerr.InvalidGrantOperation, "column names cannot be included in GRANT/REVOKE ROLE")
		}
	}
	g.Roles, err = b.roles(n.GrantedRoles)
	return g, err
}

// membershipOption binds an option of GRANT or REVOKE of a role.
func (b *Binder) membershipOption(g *logical.GrantRole, d *pg.DefElem) error {
	switch on := d.Arg.GetBoolean().GetBoolval(); d.Defname {
	case "admin":
		g.Admin = &on
	case "inherit":
		g.Inherit = &on
	case "set":
		g.Set = &on
	default:
		return b.Errorf(d.Location, pgerr.SyntaxError, "unrecognized role option \"%s\"", d.Defname)
	}
	return nil
}

// relationsIn returns the tables and views of a schema, or its sequences. They are ordered by kind as in PostgreSQL, so that
// the same error is reported first.
func (b *Binder) relationsIn(schema types.OID, sequences bool) []desc.ID {
	var list []*desc.Relation
	for o := range b.Catalog.All(desc.ClassRelation) {
		if r := o.(*desc.Relation); r.Schema == schema && sequences == (r.Kind == desc.SequenceKind) && r.Kind != desc.Index && r.Kind != desc.CompositeRel {
			list = append(list, r)
		}
	}
	rank := func(r *desc.Relation) int {
		switch {
		case r.Partition != nil:
			return 3
		case r.Kind == desc.MatView:
			return 2
		case r.Kind == desc.ViewKind:
			return 1
		}
		return 0
	}
	slices.SortStableFunc(list, func(a, b *desc.Relation) int { return cmp.Compare(rank(a), rank(b)) })
	return sliceutil.Map(list, (*desc.Relation).ID)
}
