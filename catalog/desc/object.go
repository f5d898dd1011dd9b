// Package desc defines the catalog's descriptors: the definitions of databases, schemas, relations, types, roles and all other
// objects. Each implements Object. A published descriptor is immutable; DDL changes a copy and stores that.
//
// A descriptor is stored as JSON under its class and OID (docs/format/catalog.md). Later releases only add fields, so they can
// read every earlier descriptor.
package desc

import (
	"cmp"
	"strconv"

	"datapunk/internal/ctype"
	"datapunk/types"
	"datapunk/types/collate"
)

// ID identifies a catalog object as pg_depend does: by its class (the OID of the system catalog that lists it), its own OID
// and, for a column, the column number.
type ID struct {
	Class types.OID `json:"c"`
	OID   types.OID `json:"o"`
	Sub   int16     `json:"s,omitempty"`
}

// The classes. Each is the OID of a system catalog.
const (
	ClassType       types.OID = 1247
	ClassAttribute  types.OID = 1249
	ClassProc       types.OID = 1255
	ClassRelation   types.OID = 1259
	ClassRole       types.OID = 1260
	ClassMember     types.OID = 1261
	ClassDatabase   types.OID = 1262
	ClassTablespace types.OID = 1213
	ClassAttrdef    types.OID = 2604
	ClassCast       types.OID = 2605
	ClassConstraint types.OID = 2606
	ClassOpClass    types.OID = 2616
	ClassOpFamily   types.OID = 2753
	ClassOperator   types.OID = 2617
	ClassRewrite    types.OID = 2618
	ClassSchema     types.OID = 2615
	ClassComment    types.OID = 2609
	ClassExtension  types.OID = 3079
	ClassCollation  types.OID = 3456
	ClassLanguage   types.OID = 2612
	ClassStatistics types.OID = 2619
	// The built-in objects of the following classes come from the embedded tables (facts/*.tsv).
	ClassAccessMethod types.OID = 2601
	ClassConversion   types.OID = 2607
	ClassTSConfig     types.OID = 3602
	ClassTSDictionary types.OID = 3600
	ClassTSParser     types.OID = 3601
	ClassTSTemplate   types.OID = 3764
	// ClassLargeObject is pg_largeobject. It is both the class of large objects and the table of their pages.
	ClassLargeObject types.OID = 2613
	// LargeObjectHeads is pg_largeobject_metadata.
	LargeObjectHeads types.OID = 2995
	// ClassStatisticsObject is pg_statistic_ext.
	ClassStatisticsObject types.OID = 3381
	// ClassParameter is pg_parameter_acl.
	ClassParameter types.OID = 6243
	// ClassDefaultGrants is pg_default_acl.
	ClassDefaultGrants types.OID = 826
	// ClassSharedComment is the class of comments on roles, databases and tablespaces, which belong to no database. All other
	// comments have ClassComment.
	ClassSharedComment types.OID = 2396
)

// The built-in tablespaces: pg_default, and pg_global for shared objects.
const (
	DefaultSpace types.OID = 1663
	GlobalSpace  types.OID = 1664
)

// FirstUser is the first OID given to a user's object, as in PostgreSQL.
const FirstUser = types.FirstUser

// Object is any descriptor.
type Object interface {
	ID() ID
	// Lookup returns the key under which the object is found by name. An object with an empty name cannot be looked up.
	Lookup() Lookup
	// Needs returns the object's dependencies.
	Needs() []Need
}

// Lookup is the key for finding an object by name. Namespace is usually a schema's OID, and 0 for global names. Objects of
// different classes have different keys.
type Lookup struct {
	Class     types.OID
	Namespace types.OID
	Name      string
}

// Need is a dependency on another object (a row of pg_depend).
type Need struct {
	On   ID       `json:"on"`
	Kind NeedKind `json:"k,omitempty"` // 0 is Normal
	// Sub is the column of the dependent object that has the dependency, or 0 for the whole object.
	Sub int16 `json:"s,omitempty"`
}

// NeedKind is pg_depend.deptype.
type NeedKind byte

// The kinds of dependency. A normal one makes DROP RESTRICT fail. With an automatic or internal one, the dependent object is
// dropped too.
const (
	Normal    NeedKind = 'n'
	Automatic NeedKind = 'a'
	Internal  NeedKind = 'i'
	Member    NeedKind = 'e' // member of an extension; behaves like Internal
	Follows   NeedKind = 'x' // DEPENDS ON EXTENSION; behaves like Automatic
)

// Deptype returns the letter that pg_depend shows.
func (n Need) Deptype() NeedKind {
	return cmp.Or(n.Kind, Normal)
}

// Grant is an ACL entry (aclitem): the privileges that Grantor has granted to Grantee, which is 0 for PUBLIC. Options are the
// privileges held WITH GRANT OPTION.
type Grant struct {
	Grantee    types.OID `json:"to"`
	Grantor    types.OID `json:"by"`
	Privileges Privilege `json:"p"`
	Options    Privilege `json:"o,omitempty"`
}

// Privilege is a set of privileges (PostgreSQL manual, 5.7).
type Privilege uint32

// The privileges, in the order in which aclitem prints them.
const (
	Insert Privilege = 1 << iota
	Select
	Update
	Delete
	Truncate
	References
	Trigger
	Execute
	Usage
	Create
	Temporary
	Connect
	SetParameter
	AlterSystem
	Maintain
)

// PrivilegeLetters has each privilege's aclitem letter at the position of its bit.
const PrivilegeLetters = "arwdDxtXUCTcsAm"

// Role is a role (pg_authid), with its memberships.
type Role struct {
	OID         types.OID    `json:"oid"`
	Name        string       `json:"name"`
	Superuser   bool         `json:"super,omitempty"`
	NoInherit   bool         `json:"noinherit,omitempty"`
	CreateRole  bool         `json:"createrole,omitempty"`
	CreateDB    bool         `json:"createdb,omitempty"`
	Login       bool         `json:"login,omitempty"`
	Replication bool         `json:"replication,omitempty"`
	BypassRLS   bool         `json:"bypassrls,omitempty"`
	ConnLimit   *int32       `json:"connlimit,omitempty"` // nil is -1, no limit
	Password    string       `json:"password,omitempty"`  // a SCRAM or MD5 verifier
	ValidUntil  *int64       `json:"until,omitempty"`     // µs since 2000-01-01
	MemberOf    []Membership `json:"memberof,omitempty"`
	Config      []string     `json:"config,omitempty"` // name=value, in every database
	// AllConfig has the name=value settings of ALTER ROLE ALL. It is stored in the bootstrap superuser, which cannot be
	// dropped.
	AllConfig []string `json:"allconfig,omitempty"`
	// PasswordsRequired, also stored only in the bootstrap superuser, disables trust authentication for TCP connections on
	// nodes without a pg_hba.conf.
	PasswordsRequired bool `json:"passwordsrequired,omitempty"`
	// Disabled is set while a role that had LOGIN lacks it. That distinguishes a locked account from a group role.
	Disabled bool `json:"disabled,omitempty"`
	// Restricted is set if CreateRole has the limits of PostgreSQL 16 at every compatibility level.
	Restricted bool `json:"restricted,omitempty"`
}

// Database is a database.
type Database struct {
	OID        types.OID           `json:"oid"`
	Name       string              `json:"name"`
	Owner      types.OID           `json:"owner"`
	Template   bool                `json:"template,omitempty"`
	NoConnect  bool                `json:"noconnect,omitempty"`
	ConnLimit  *int32              `json:"connlimit,omitempty"`
	Collate    string              `json:"collate"`
	Ctype      string              `json:"ctype"`
	Builtin    string              `json:"builtin,omitempty"` // the locale, if the provider is builtin
	Grants     []Grant             `json:"acl"`               // nil means the default privileges
	Config     []string            `json:"config,omitempty"`
	RoleConfig map[string][]string `json:"roleconfig,omitempty"` // by role OID in decimal
	Space      types.OID           `json:"space,omitempty"`      // default tablespace; 0 means pg_default
	// Root is set in a branch. It is the database whose name, with a slash, begins the branch's.
	Root types.OID `json:"root,omitempty"`
	// ASCIICase makes the libc locales C and POSIX change the case of ASCII letters only, and selects PostgreSQL's
	// derivation of collations. It never changes, because stored values depend on it (decision 082).
	ASCIICase bool `json:"asciicase,omitempty"`
	// Collation is the OID that the default collation has in this database, and selects its predefined collations (collate.Set).
	// It is 0 in a database of an earlier release, and changes only while the database is empty (decision 092).
	Collation types.OID `json:"collation,omitempty"`
}

// CtypeKinds returns the case rules and character classes that the database's locale selects.
func (d *Database) CtypeKinds() ctype.Database {
	if !d.ASCIICase {
		return ctype.Database{}
	}
	return collate.Set(d.Collation).DatabaseCtype(d.Ctype, d.Builtin)
}

// Schema is a namespace.
type Schema struct {
	OID    types.OID `json:"oid"`
	Name   string    `json:"name"`
	Owner  types.OID `json:"owner"`
	Grants []Grant   `json:"acl"`
	Temp   bool      `json:"temp,omitempty"` // a session's temporary schema
}

// Comment is the text of COMMENT ON, and the security labels of the same object. Text is empty if there is no comment.
type Comment struct {
	On   ID     `json:"on"`
	Text string `json:"text"`
	// Labels maps each provider to its label.
	Labels map[string]string `json:"labels,omitempty"`
}

// DefaultGrants is an entry of ALTER DEFAULT PRIVILEGES, for a role's new objects of one class. If Schema is 0 it replaces the
// built-in defaults. Otherwise it adds to them in that schema.
type DefaultGrants struct {
	OID    types.OID `json:"oid"`
	Role   types.OID `json:"role"`
	Schema types.OID `json:"schema,omitempty"`
	Class  byte      `json:"class"` // as in catalog/privilege.Defaults
	Grants []Grant   `json:"acl"`
}

// ID implements Object.
func (g *DefaultGrants) ID() ID { return ID{Class: ClassDefaultGrants, OID: g.OID} }

// Lookup identifies the entry by role, schema and class.
func (g *DefaultGrants) Lookup() Lookup { return DefaultGrantsOf(g.Role, g.Schema, g.Class) }

// DefaultGrantsOf returns the lookup key of a DefaultGrants entry.
func DefaultGrantsOf(role, schema types.OID, class byte) Lookup {
	return Lookup{Class: ClassDefaultGrants, Namespace: schema, Name: string(class) + strconv.FormatUint(uint64(role), 10)}
}

// Needs returns the schema. Dropping it drops the entry.
func (g *DefaultGrants) Needs() []Need {
	if g.Schema == 0 {
		return nil
	}
	return []Need{{On: ID{Class: ClassSchema, OID: g.Schema}, Kind: Automatic}}
}

// ObjectGrants is an ACL that is stored apart from its object, such as that of a function, type or language. Built-in objects
// have no descriptor that could hold it.
type ObjectGrants struct {
	On     ID      `json:"on"`
	Grants []Grant `json:"acl"`
	// Owner is the role to which a built-in function was reassigned, or 0.
	Owner types.OID `json:"owner,omitempty"`
}

// Parameter is the ACL of a setting (pg_parameter_acl), shared by all databases. A setting with the default privileges has no
// Parameter.
type Parameter struct {
	OID    types.OID `json:"oid"`
	Name   string    `json:"name"` // in lower case
	Grants []Grant   `json:"acl"`
}

// ID implements Object.
func (p *Parameter) ID() ID { return ID{Class: ClassParameter, OID: p.OID} }

// Lookup returns the setting's name.
func (p *Parameter) Lookup() Lookup { return Lookup{Class: ClassParameter, Name: p.Name} }

// Needs returns nil.
func (p *Parameter) Needs() []Need { return nil }

const classInitPrivs types.OID = 3394

// GrantsClass returns the class under which ObjectGrants on objects of the given class are stored.
func GrantsClass(class types.OID) types.OID { return classInitPrivs<<16 | class }

// GrantedClass is the inverse of GrantsClass. It returns 0 for any other class.
func GrantedClass(class types.OID) types.OID {
	if class>>16 == classInitPrivs {
		return class & 0xffff
	}
	return 0
}

// ID returns the OID of the target object, in the class that GrantsClass returns.
func (g *ObjectGrants) ID() ID { return ID{Class: GrantsClass(g.On.Class), OID: g.On.OID} }

// Lookup returns an empty key, since ObjectGrants are found by their target.
func (g *ObjectGrants) Lookup() Lookup { return Lookup{} }

// Needs returns nil: no dependency on the target is recorded.
func (g *ObjectGrants) Needs() []Need { return nil }

// ID implements Object.
func (r *Role) ID() ID { return ID{Class: ClassRole, OID: r.OID} }

// Lookup returns the role's name.
func (r *Role) Lookup() Lookup { return Lookup{Class: ClassRole, Name: r.Name} }

// Needs returns nil. References to roles, such as ownership, are found through RolesOf instead.
func (r *Role) Needs() []Need { return nil }

// ID implements Object.
func (d *Database) ID() ID { return ID{Class: ClassDatabase, OID: d.OID} }

// Lookup returns the database's name.
func (d *Database) Lookup() Lookup { return Lookup{Class: ClassDatabase, Name: d.Name} }

// Needs returns nil; see Role.Needs.
func (d *Database) Needs() []Need { return nil }

// ID implements Object.
func (s *Schema) ID() ID { return ID{Class: ClassSchema, OID: s.OID} }

// Lookup returns the schema's name.
func (s *Schema) Lookup() Lookup { return Lookup{Class: ClassSchema, Name: s.Name} }

// Needs returns nil; see Role.Needs.
func (s *Schema) Needs() []Need { return nil }

// ID returns CommentID of the commented object.
func (c *Comment) ID() ID { return CommentID(c.On) }

// CommentID returns the ID of the comment on an object.
func CommentID(on ID) ID { return ID{Class: ClassComment<<16 | on.Class, OID: on.OID, Sub: on.Sub} }

// SharesComments reports whether comments on objects of a class are in pg_shdescription rather than pg_description.
func SharesComments(class types.OID) bool {
	return class == ClassRole || class == ClassDatabase || class == ClassTablespace
}

// CommentedClass returns the class of the commented objects for a class of comments, and 0 for any other class.
func CommentedClass(class types.OID) types.OID {
	if class>>16 == ClassComment {
		return class & 0xffff
	}
	return 0
}

// Lookup returns an empty key, since a comment is found by its target.
func (c *Comment) Lookup() Lookup { return Lookup{} }

// Needs returns an automatic dependency, so the comment is dropped with its object.
func (c *Comment) Needs() []Need { return []Need{{On: c.On, Kind: Automatic}} }

// The fixed OIDs of template1, template0, postgres and the bootstrap superuser, as in PostgreSQL.
const (
	TemplateDatabase types.OID = 1
	EmptyDatabase    types.OID = 4
	PostgresDatabase types.OID = 5
	Superuser        types.OID = 10
)
