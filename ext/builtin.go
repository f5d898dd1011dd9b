package ext

import (
	"fmt"
	"regexp"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/privilege"
	"datapunk/catalog/system"
	"datapunk/sql/function"
	"datapunk/types"
)

// View is a read-only view of the built-in schema datapunk. It exists in every database without CREATE EXTENSION, is left out of
// dumps, and cannot be dropped or altered. The server checks the SELECT privilege as it does for any view.
type View struct {
	// OID is stored in privileges and in users' views, so it must never change. A view also takes the next three OIDs, for its row
	// type, array type and rule. Datapunk uses 15010 to 15999; 16000 to 16383 are for other extensions.
	OID types.OID
	// Name consists of lower-case letters, digits and underscores. Comment is shown by \dv+.
	Name, Comment string
	// Columns are stored by position: later versions may only append.
	Columns []Column
	// Grantee may read the view until GRANT or REVOKE says otherwise.
	Grantee Grantee
	// Rows is called for each scan, and returns rows that fit in memory. A column for which wanted reports false is not read, and
	// may be left nil. Session.User is the role that runs the statement, even if it reads through another role's view.
	Rows func(s Session, wanted func(column string) bool) ([]Row, error)
}

// Column is a column of a View. Its type must be one of pg_catalog.
type Column struct {
	Name    string
	Type    *types.Type
	Comment string
}

// Procedure is a procedure of the built-in schema datapunk, with the same lifetime as a View. Names cannot be overloaded.
type Procedure struct {
	// OID, Name and Comment are as in View. A procedure takes one OID.
	OID           types.OID
	Name, Comment string
	// Parameters lists the required ones first. Arguments are converted to their types as by CAST.
	Parameters []Parameter
	// Grantee may call the procedure until GRANT or REVOKE says otherwise.
	Grantee Grantee
	// Run is called in the caller's transaction, possibly within a function, after the server has checked the EXECUTE privilege.
	// args has a value for each parameter. Any role may be granted the privilege, so Run must check Session.Superuser before it
	// does what could make the caller one.
	Run func(s Session, args Row) error
}

// Parameter is an input parameter of a Procedure. Its type must be one of pg_catalog.
type Parameter struct {
	Name    string
	Type    *types.Type
	Comment string
	// Required parameters refuse null. The others default to it.
	Required bool
	// Variadic is for the last parameter of a BuiltinFunction, whose Type is then an array.
	Variadic bool
	// CheckLiteral, if not nil, is called with an argument that is written as a string literal, before that is converted.
	CheckLiteral func(s Session, text string) error
}

// Grantee says who may use a View or Procedure by default, besides superusers.
type Grantee uint8

// The default grantees.
const (
	Superusers   Grantee = iota // nobody else
	ReadAllStats                // roles with the privileges of pg_read_all_stats
	Public                      // every role
)

// grants returns the initial privileges on an object of a class of privilege.Defaults.
func (g Grantee) grants(class byte, granted desc.Privilege) []desc.Grant {
	owner := desc.Grant{Grantee: desc.Superuser, Grantor: desc.Superuser, Privileges: privilege.Defaults[class].Owner}
	switch g {
	case ReadAllStats:
		return []desc.Grant{owner, {Grantee: system.ReadAllStats, Grantor: desc.Superuser, Privileges: granted}}
	case Public:
		return []desc.Grant{owner, {Grantor: desc.Superuser, Privileges: granted}}
	}
	return []desc.Grant{owner}
}

var (
	views       = map[string]*View{}
	procedures  = map[string]*Procedure{}
	builtinOIDs = map[types.OID]string{}
	builtinName = regexp.MustCompile(`^[a-z][a-z0-9_]*$`)
)

// FindView returns the built-in view of a name, or nil.
func FindView(name string) *View { return views[name] }

// FindProcedure returns the built-in procedure of a name, or nil.
func FindProcedure(name string) *Procedure { return procedures[name] }

// reserve claims a name and count OIDs, and panics if they are invalid or taken.
func reserve(name string, first, count types.OID) {
	const lowest, longest = catalog.BuiltinSchema + 10, 63 - len(catalog.BuiltinName+".")
	if !builtinName.MatchString(name) || len(name) > longest || views[name] != nil || procedures[name] != nil {
		panic(fmt.Sprintf("ext: the name %q is invalid or taken", name))
	}
	if first < lowest || first > types.FirstUser-count {
		panic(fmt.Sprintf("ext: the OID of %q must be between %d and %d", name, lowest, types.FirstUser-count))
	}
	for oid := first; oid < first+count; oid++ {
		if other := builtinOIDs[oid]; other != "" {
			panic(fmt.Sprintf("ext: %q and %q both take OID %d", other, name, oid))
		}
		builtinOIDs[oid] = name
	}
}

func (v *View) register() {
	reserve(v.Name, v.OID, 4)
	views[v.Name] = v
	query := fmt.Sprintf(`SELECT * FROM "%s.%s"() AS "%[2]s"`, catalog.BuiltinName, v.Name) // a table function that the binder knows
	r := &desc.Relation{OID: v.OID, Name: v.Name, Schema: catalog.BuiltinSchema, Owner: desc.Superuser, Kind: desc.ViewKind,
		Persistence: desc.Permanent, Replica: 'n', RowType: v.OID + 1, RowArray: v.OID + 2, Grants: v.Grantee.grants('r', desc.Select),
		View: &desc.ViewDef{Query: query, RuleOID: v.OID + 3}}
	comments := []string{v.Comment}
	for _, c := range v.Columns {
		r.Columns = append(r.Columns, desc.Column{Name: c.Name, Type: c.Type.OID, Mod: -1, Collation: c.Type.Collation})
		comments = append(comments, c.Comment)
	}
	system.DefineView(r, comments)
}

func (p *Procedure) register() {
	for i, parameter := range p.Parameters {
		if i > 0 && parameter.Required && !p.Parameters[i-1].Required {
			panic(fmt.Sprintf("ext: required parameter %q of %q follows an optional one", parameter.Name, p.Name))
		}
	}
	reserve(p.Name, p.OID, 1)
	procedures[p.Name] = p
	system.DefineProcedure(p.OID, p.Grantee.grants('f', desc.Execute), p.Comment)
}

// Procedures returns the pg_proc entries of all built-in procedures and functions, for function.Registry.
func Procedures() (list []*function.Func) {
	for _, e := range inOrder {
		for _, p := range e.Procedures {
			f := builtinRoutine(e, p.OID, p.Name, p.Parameters)
			f.Kind, f.Impl = 'p', &Uncallable // CALL uses Run
			list = append(list, f)
		}
		for i := range e.BuiltinFunctions {
			list = append(list, e.BuiltinFunctions[i].entry(e))
		}
	}
	return list
}
