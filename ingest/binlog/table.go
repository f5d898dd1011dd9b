package binlog

import (
	"slices"
	"strings"

	"datapunk/ingest/mysqllex"
	"datapunk/ingest/mysqltype"
	"datapunk/internal/pgerr"
)

// Table describes a table of the source.
type Table struct {
	mysqllex.Name
	Definition    string // its CREATE TABLE
	Columns       []Column
	Key           []int // the primary key, as indexes into Columns
	Transactional bool  // if not, a snapshot may contain later changes
	Cascades      bool  // whether a foreign key changes its rows, which the log omits

	obstacle string // why it cannot be followed
	hidden   int    // columns for unique hashes and expression indexes, which follow the others in the log
}

// Column describes a column.
type Column struct {
	Name string
	Type mysqltype.Type

	declared, charset string
	labels            []string // of an enum or set
}

// Describe returns a table's current definition. Within a snapshot it also blocks DDL on the table.
func (c *Conn) Describe(name mysqllex.Name) (*Table, error) {
	if err := c.Exec("SELECT 1 FROM " + name.String() + " LIMIT 0"); err != nil {
		return nil, err
	}
	created, err := c.Query("SHOW CREATE TABLE " + name.String())
	if err != nil {
		return nil, err
	}
	t := &Table{Name: name, Definition: created[0][1]}
	rows, err := c.Query("SHOW FULL COLUMNS FROM " + name.String())
	for i, row := range rows {
		column := Column{Name: row[0], Type: mysqltype.Parse(row[1]), declared: row[1]}
		column.charset, _, _ = strings.Cut(row[2], "_")
		arguments, attributes := mysqllex.Scan(row[1]).From(1).Group()
		if column.Type.Name == "enum" || column.Type.Name == "set" {
			column.labels = arguments.Values()
		}
		if attributes.Find("COMPRESSED") >= 0 {
			t.obstacle = "has a compressed column"
		}
		if t.Columns = append(t.Columns, column); row[4] == "PRI" {
			t.Key = append(t.Key, i)
		}
	}
	t.inspect()
	return t, err
}

func (t *Table) inspect() {
	kind, rest := mysqllex.Scan(t.Definition).Object()
	body, options := rest.From(1).Group()
	t.Transactional = options.Is(options.Find("ENGINE")+2, "InnoDB", "RocksDB")
	for _, item := range body.List() {
		t.Cascades = t.Cascades || item.Find("REFERENCES") >= 0 && item.Find("CASCADE", "NULL") >= 0
		if item.Is(0, "UNIQUE") && item.Find("HASH") >= 0 || item.Find("KEY") >= 0 && strings.Contains(item.String(), "((") {
			t.hidden++
		}
	}
	switch {
	case kind != "table":
		t.obstacle = "is a view"
	case options.Find("VERSIONING") >= 0:
		t.obstacle = "is system-versioned"
	case !t.Transactional && t.Key == nil:
		t.obstacle = "has neither transactions nor a primary key"
	}
}

func (t *Table) checkFollowable() error {
	if t.obstacle != "" {
		return pgerr.Newf(pgerr.FeatureNotSupported, "cannot follow %s, which %s", t.Name, t.obstacle)
	}
	return nil
}

// SameKey reports whether two rows have the same primary key.
func (t *Table) SameKey(a, b Row) bool {
	return !slices.ContainsFunc(t.Key, func(i int) bool { return string(a[i]) != string(b[i]) })
}

// Scan starts to read all rows of a table, which NextRow returns.
func (c *Conn) Scan(t *Table) error {
	list := make([]string, len(t.Columns))
	for i, column := range t.Columns {
		if list[i] = mysqllex.Quote(column.Name); column.Type.Kind == mysqltype.Float {
			list[i] += " + 0e0" // all digits, as in the log
		}
	}
	return c.start("SELECT " + strings.Join(list, ", ") + " FROM " + t.Name.String())
}
