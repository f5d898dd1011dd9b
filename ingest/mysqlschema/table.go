package mysqlschema

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/pingcap/tidb/pkg/parser/ast"

	"datapunk/ingest/mysqllex"
	"datapunk/internal/sliceutil"
)

// Table is a translated table.
type Table struct {
	Source  mysqllex.Name
	Name    string // qualified and quoted
	Columns []*Column
	Steps   []Step
	// NextValue is that of the AUTO_INCREMENT column, if known.
	NextValue uint64

	schema      *Schema
	collation   string
	key         []string
	created     bool
	constraints []constraint
}

// CreateTable translates a CREATE TABLE. Its items are parsed one by one, so that one in an unknown dialect does not cost the others.
func (s *Schema) CreateTable(database string, statement mysqllex.Tokens) (*Table, error) {
	_, rest := statement.Object()
	name, rest := rest.Name(database)
	body, options := rest.Group()
	if len(body) == 0 || body.Is(0, "LIKE", "SELECT") || options.Find("SELECT") >= 0 {
		return nil, fmt.Errorf("table %s is not defined by a list of columns", name.Table)
	} else if s.tables[name] != nil {
		return nil, fmt.Errorf("table %s is defined twice", name.Table)
	}
	t := &Table{Source: name, Name: s.relation(name), schema: s, collation: defaultCollation("utf8mb4")}
	s.Tables, s.tables[name] = append(s.Tables, t), t
	t.options(options)
	var columns, constraints []mysqllex.Tokens
	for _, item := range body.List() {
		if isConstraint(item) {
			constraints = append(constraints, item)
		} else {
			c, attributes := t.declare(item)
			t.Columns, columns = append(t.Columns, c), append(columns, attributes)
		}
	}
	for i, attributes := range columns {
		t.define(t.Columns[i], attributes)
	}
	for _, item := range constraints {
		t.addConstraint(item)
	}
	return t, nil
}

func isConstraint(item mysqllex.Tokens) bool {
	return item.Is(0, "PRIMARY", "UNIQUE", "KEY", "INDEX", "CONSTRAINT", "FOREIGN", "CHECK", "FULLTEXT", "SPATIAL") ||
		item.Is(0, "PERIOD", "VECTOR") && item.Is(1, "FOR", "KEY", "INDEX")
}

func (t *Table) options(options mysqllex.Tokens) {
	value := func(name string) string {
		if i := options.Find(name); i >= 0 {
			return options[i+1:].Skip("=").Value(0)
		}
		return ""
	}
	next, _ := strconv.ParseUint(value("AUTO_INCREMENT"), 10, 64)
	if charset := cmp.Or(value("CHARSET"), value("SET")); charset != "" {
		t.collation = defaultCollation(charset)
	}
	t.NextValue, t.collation = max(t.NextValue, next), cmp.Or(value("COLLATE"), t.collation)
	if comment := value("COMMENT"); comment != "" {
		t.step(Indexes, "comment", "COMMENT ON TABLE %s IS %s", t.Name, Literal(comment))
	}
	if options.Find("PARTITION") >= 0 {
		t.schema.report.Changed(t.Source.Table, "partitions are merged into one table")
	}
	if options.Find("VERSIONING") >= 0 {
		t.omit("system versioning", "only the current rows are imported")
	}
}

// Alter translates the actions of an ALTER TABLE with which a dump completes a table.
func (t *Table) Alter(actions mysqllex.Tokens) {
	for _, action := range actions.List() {
		switch c := t.Column(action.Skip("MODIFY", "COLUMN").Value(0)); {
		case action.Is(1, "KEYS"):
		case action.Is(0, "ADD") && isConstraint(action[1:]):
			t.addConstraint(action[1:])
		case action.Is(0, "AUTO_INCREMENT", "COMMENT", "ENGINE"):
			t.options(action)
		case action.Is(0, "MODIFY") && action.Find("AUTO_INCREMENT") >= 0 && c != nil:
			t.autoIncrement(c)
		default:
			t.omit(action.String(), "this form of ALTER TABLE is not translated")
		}
	}
}

// CreateIndex translates a CREATE INDEX, and reports whether its table exists.
func (s *Schema) CreateIndex(database string, statement mysqllex.Tokens) bool {
	on := statement.Find("ON")
	name, columns := statement[on+1:].Name(database)
	if on < 1 || s.tables[name] == nil {
		return false
	}
	s.tables[name].addConstraint(slices.Concat(statement[1:on], columns))
	return true
}

// Column returns a column by its name in the source, or nil.
func (t *Table) Column(name string) *Column {
	return sliceutil.First(t.Columns, func(c *Column) bool { return strings.EqualFold(c.Source, name) })
}

// Create returns the CREATE TABLE. A primary key that is added later becomes a Step.
func (t *Table) Create() string {
	var items []string
	for _, c := range t.Columns {
		item := c.Name + " " + c.Type.Postgres()
		if c.Generated != "" {
			item += " GENERATED ALWAYS AS (" + c.Generated + ") STORED"
		}
		if c.NotNull {
			item += " NOT NULL"
		}
		items = append(items, item)
	}
	if t.created = true; t.key != nil {
		items = append(items, "PRIMARY KEY ("+strings.Join(t.key, ", ")+")")
	}
	return "CREATE TABLE " + t.Name + " (" + strings.Join(items, ", ") + ")"
}

// SetSequence returns a statement that moves the AUTO_INCREMENT column's sequence to its next value, or "".
func (t *Table) SetSequence() string {
	for _, c := range t.Columns {
		if c.autoIncrement {
			return fmt.Sprintf(`SELECT setval(seqrelid::regclass, least(n, seqmax)::bigint, n > seqmax)
				FROM pg_sequence, (SELECT greatest(max(%s) + 1.0, %d, 1) AS n FROM %s) x WHERE seqrelid = pg_get_serial_sequence(%s, %s)::regclass`,
				c.Name, t.NextValue, t.Name, Literal(t.Name), Literal(c.Unquoted))
		}
	}
	return ""
}

func (t *Table) step(phase Phase, part, format string, args ...any) {
	t.Steps = append(t.Steps, Step{phase, t.Source.Table + ": " + part, fmt.Sprintf(format, args...)})
}

func (t *Table) omit(part, reason string) { t.schema.report.Omitted(t.Source.Table+": "+part, reason) }

// parseItem parses a column or constraint. The result is empty after a syntax error.
func (t *Table) parseItem(item string) *ast.CreateTableStmt {
	if node, ok := t.schema.parse("CREATE TABLE t (" + item + ")"); ok {
		return node.(*ast.CreateTableStmt)
	}
	return &ast.CreateTableStmt{}
}

// translate returns an expression on the table's columns, or reports the part that has it as omitted.
func (t *Table) translate(part string, as func(*translator, ast.ExprNode) string, e ast.ExprNode) (string, bool) {
	x := &translator{schema: t.schema, database: t.Source.Database, scope: t.fields()}
	sql := as(x, e)
	return sql, x.finish(t.Source.Table + ": " + part)
}
