// Package mysqlschema translates the definitions of MySQL and MariaDB tables and views, whether they come from a server or a dump.
package mysqlschema

import (
	"fmt"
	"slices"
	"strings"

	"github.com/pingcap/tidb/pkg/parser"
	"github.com/pingcap/tidb/pkg/parser/ast"

	"datapunk/ingest/mysqllex"
	"datapunk/internal/sqlscan"
	"datapunk/types/safesql"
)

// Report receives what is not carried over as it is.
type Report interface {
	Omitted(object, reason string)
	Changed(object, how string)
	// IgnoredCase is for a column, and Computes for an expression, with which queries may give other results than in the source.
	IgnoredCase(column, how string)
	Computes(object, how string)
	// LosesValues is for a column of which a value could not be carried over.
	LosesValues(column, how string)
}

// Phase is when a Step runs.
type Phase int

// The phases, in order.
const (
	BeforeData Phase = iota
	Indexes
	Constraints // these statements accept NOT VALID at their end
	Views
)

// Step is a statement without which the data is still complete.
type Step struct {
	Phase       Phase
	Object, SQL string
}

// Schema collects translated definitions.
type Schema struct {
	Tables []*Table

	report  Report
	parser  *parser.Parser
	schemas map[string]string        // by database
	names   map[mysqllex.Name]string // qualified, in the target
	taken   map[string]bool          // qualified names of relations
	tables  map[mysqllex.Name]*Table
	views   map[mysqllex.Name]mysqllex.Tokens

	translated map[mysqllex.Name]*translatedView
}

// New returns an empty Schema.
func New(report Report) *Schema {
	return &Schema{report: report, parser: parser.New(), schemas: map[string]string{}, names: map[mysqllex.Name]string{},
		taken: map[string]bool{}, tables: map[mysqllex.Name]*Table{}, views: map[mysqllex.Name]mysqllex.Tokens{}}
}

// Place chooses the schema for a database's objects. The default is the database's name.
func (s *Schema) Place(database, schema string) { s.schemas[database] = Quote(schema) }

// Namespace returns the quoted schema of a database.
func (s *Schema) Namespace(database string) string {
	if schema := s.schemas[database]; schema != "" {
		return schema
	}
	return identifier(database)
}

// Table returns a table by its name in the source, or nil.
func (s *Schema) Table(name mysqllex.Name) *Table { return s.tables[name] }

// Quote quotes an identifier for the target.
func Quote(name string) string { return safesql.Ident(name).String() }

// Literal quotes a string for the target.
func Literal(text string) string {
	return "'" + strings.ReplaceAll(strings.ReplaceAll(text, "'", "''"), "\x00", "\uFFFD") + "'"
}

func identifier(name string) string { return Quote(sqlscan.Fold(name)) }

const maxName = 63

func columnName(name string) string {
	switch name = sqlscan.Fold(name); name {
	case "xmin", "xmax", "cmin", "cmax", "ctid", "tableoid":
		name += "_"
	}
	return Quote(clip(name, maxName))
}

func clip(name string, n int) string { return strings.ToValidUTF8(name[:min(len(name), n)], "") }

// reserve returns an unused, quoted name for a relation.
func (s *Schema) reserve(database, wanted string) string {
	prefix, name := s.Namespace(database)+".", identifier(clip(wanted, maxName))
	for n := 2; s.taken[prefix+name]; n++ {
		name = identifier(fmt.Sprint(clip(wanted, maxName-5), "_", n))
	}
	s.taken[prefix+name] = true
	return name
}

// relation returns the qualified name of a table or view.
func (s *Schema) relation(name mysqllex.Name) string {
	if s.names[name] == "" {
		local := s.reserve(name.Database, name.Table)
		if s.names[name] = s.Namespace(name.Database) + "." + local; local != identifier(name.Table) {
			s.report.Changed(name.Table, "renamed to "+local)
		}
	}
	return s.names[name]
}

// reference is relation for a use of a name, whose case may differ from the definition's on some servers.
func (s *Schema) reference(database string, table *ast.TableName) string {
	if table.Schema.O != "" {
		database = table.Schema.O
	}
	if known := s.names[mysqllex.Name{Database: database, Table: table.Name.O}]; known != "" {
		return known
	}
	return s.Namespace(database) + "." + identifier(table.Name.O)
}

func (s *Schema) parse(sql string) (node ast.StmtNode, ok bool) {
	if len(sql) > maxDefinition {
		return nil, false
	}
	defer func() { _ = recover() }() // the parser panics at very long numbers
	node, err := s.parser.ParseOneStmt(sql, "", "")
	if err != nil {
		return nil, false
	}
	if _, ok = node.Accept(new(depthLimit)); !ok {
		return nil, false
	}
	return node, true
}

// Limits of a view, column or constraint. Both the parser and the translator are recursive.
const maxDefinition, maxDepth = 1 << 20, 4000

// depthLimit is an ast.Visitor that fails beyond maxDepth.
type depthLimit int

func (d *depthLimit) Enter(n ast.Node) (_ ast.Node, skip bool) {
	*d++
	return n, *d > maxDepth
}

func (d *depthLimit) Leave(n ast.Node) (_ ast.Node, ok bool) {
	*d--
	return n, *d < maxDepth
}

// Drop forgets a table or view.
func (s *Schema) Drop(name mysqllex.Name) {
	s.Tables = slices.DeleteFunc(s.Tables, func(t *Table) bool { return t.Source == name })
	delete(s.tables, name)
	delete(s.views, name)
}
