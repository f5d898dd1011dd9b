package ext

import (
	"context"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/safesql"
	"datapunk/types/vector"
)

// Query is one statement that an extension runs in the current transaction, as PL/pgSQL's EXECUTE would: with the current role's
// privileges and search path.
type Query struct {
	SQL  string
	Args []any // typed as for Session.System, or constant vectors
	// UserSQL is for a statement that the current role wrote, which then means what it would in a client's session. Otherwise other
	// roles' objects cannot shadow built-in ones, and for a superuser their routines run as their owners.
	UserSQL bool
	// UserTables is for generated DDL whose tables are the user's own. They follow datapunk.default_organization; others are in key order.
	UserTables bool
	// IgnoreJSONCasts keeps to_json and similar functions from calling other roles' casts. It also affects views and constraints.
	IgnoreJSONCasts bool
	// Integrity checks need two options that foreign keys have: Newest reads all that is committed, at any isolation level,
	// and Unforced ignores FORCE ROW LEVEL SECURITY on the current role's own tables.
	Newest, Unforced bool
	// Input, if not nil, is a relation that only this statement sees.
	Input *Input
	// Columns is called with the result's columns, and then Each with every row or Batches with every batch. All are optional.
	Columns func([]types.Field) error
	Each    func(Row) error
	Batches func(*vector.Batch) error
}

// Input is an ephemeral named relation, like a trigger's transition table.
type Input struct {
	Name    string
	Columns []types.Field
	// Table, if not 0, makes the rows versions of a table's rows: its privileges, row policies and masks apply to them. Columns then
	// begins with all its columns that are not dropped.
	Table types.OID
	// Scan is called whenever a statement starts to read the relation.
	Scan func() function.Rows
	// Rows, if not 0, is the expected number of rows. It sizes the first batch.
	Rows int
}

// Relation returns the relation that the text of a regclass names.
func Relation(s Session, regclass string) (*desc.Relation, catalog.Snapshot, error) {
	oid := vector.New(Regclass, 1)
	if err := SetValue(s.Env().Format, oid, 0, regclass); err != nil {
		return nil, nil, err
	}
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, nil, err
	}
	if r := snapshot.Relation(types.OID(vector.Of[int64](oid)[0])); r != nil {
		return r, snapshot, nil
	}
	return nil, nil, pgerr.Newf(pgerr.UndefinedTable, "relation with OID %s does not exist", regclass)
}

// Regclass is the type of parameters that name a relation.
var Regclass = types.BuiltinNamed("regclass")

// QuoteName quotes an identifier for a statement at any compatibility level.
func QuoteName(name string) string { return safesql.Ident(name).String() }

// QualifiedName returns the name of a relation with its schema, quoted where necessary.
func QualifiedName(s catalog.Snapshot, r *desc.Relation) string {
	return format.QuoteIdent(s.Schema(r.Schema).Name) + "." + format.QuoteIdent(r.Name)
}

// RelationName returns the qualified name of a relation for a statement.
func RelationName(s catalog.Snapshot, r *desc.Relation) safesql.SQL {
	return safesql.Qualified(s.Schema(r.Schema).Name, r.Name)
}

// Installed reports whether the session's database has an extension. It fails like CheckMigrated.
func Installed(s Session, extension string) (bool, error) {
	snapshot, err := s.Catalog()
	if err == nil {
		err = CheckMigrated(snapshot, extension)
	}
	return err == nil && snapshot.Find(desc.Lookup{Class: desc.ClassExtension, Name: extension}) != nil, err
}

// CheckMigrated returns an error if a database has an extension without its Extension.RequiredMigrations.
func CheckMigrated(c catalog.Snapshot, extension string) error {
	installed, _ := c.Find(desc.Lookup{Class: desc.ClassExtension, Name: extension}).(*desc.Extension)
	if e := Find(extension); e == nil || installed == nil || installed.Migrations >= e.RequiredMigrations {
		return nil
	}
	return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "extension \"%s\" has not been migrated to this release yet", extension).
		WithHint("The primary migrates it in the background. If this error persists, see the check \"upgrade\" in datapunk.health.")
}

// Installation returns a text that identifies an extension in this very database. It differs in a restored dump and in a copy made by
// CREATE DATABASE, where jobs that consume from or write to other systems must not start by themselves.
func Installation(s Session, extension string) (string, error) {
	rows, err := s.System(`SELECT concat_ws('/', system_identifier, $1, (SELECT oid FROM pg_extension WHERE extname = $2)) FROM pg_control_system()`,
		s.Database().OID, extension)
	if err != nil {
		return "", err
	}
	return rows[0].Text(0), nil
}

// QuoteLiteral quotes a string, whatever standard_conforming_strings is.
func QuoteLiteral(text string) string {
	return safesql.Literal(text).String()
}

// WithSession runs fn in one transaction of a new session.
func WithSession(ctx context.Context, h Host, login Login, fn func(Session) error) error {
	conn, err := h.Connect(login)
	if err != nil {
		return err
	}
	defer conn.Close()
	return conn.Do(ctx, fn)
}

// SystemIfInstalled is Session.System for a query on an extension's tables. It returns no rows in a database without them.
func SystemIfInstalled(s Session, extension, sql string, args ...any) ([]Row, error) {
	if installed, err := Installed(s, extension); !installed {
		return nil, err
	}
	return s.System(sql, args...)
}

// CreateTable creates a permanent table as the current role, from a name that a user has written as in SQL. It also returns the
// qualified name, since a temporary table may hide the bare one.
func CreateTable(s Session, name, columns string) (r *desc.Relation, qualified string, err error) {
	var schema any
	if _, err := s.Run(Query{SQL: "SELECT current_schema", Each: func(r Row) error { schema = r[0]; return nil }}); err != nil {
		return nil, "", err
	}
	rows, err := s.System(`SELECT string_agg(quote_ident(part), '.' ORDER BY n)
		FROM parse_ident($1) parts, unnest(CASE cardinality(parts) WHEN 1 THEN $2 || parts ELSE parts END) WITH ORDINALITY p (part, n)`, name, schema)
	if err != nil {
		return nil, "", err
	}
	qualified = safesql.Unchecked(rows[0].Text(0)).String()
	if _, err := s.Run(Query{SQL: "CREATE TABLE " + qualified + " (" + columns + ")"}); err != nil {
		return nil, "", err
	}
	if r, _, err = Relation(s, qualified); err == nil && r.Persistence != desc.Permanent {
		err = pgerr.Newf(pgerr.InvalidTableDefinition, "%s cannot be temporary", r.Name)
	}
	return r, qualified, err
}
