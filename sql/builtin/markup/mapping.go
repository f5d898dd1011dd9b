package markup

import (
	"errors"
	"fmt"
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/safesql"
	"datapunk/types/vector"
	"datapunk/types/xml"
)

// mapping is the state of one call of table_to_xml or a related function.
type mapping struct {
	c *function.Call
	b strings.Builder
	// nulls includes an element for null columns. forest makes each row a top-level element, without an enclosing one.
	nulls, forest bool
	target        string // the namespace, or ""
}

// source is a source of rows: a query with its table's name, or a cursor.
type source struct {
	query, cursor string
	count         int64
	name          string // of the table, "" for none
	table         types.OID
}

// errEnough stops a query when only its columns are needed.
var errEnough = errors.New("markup: the columns are enough")

func mappings(t function.Table) {
	// Each comes in three forms: the data, their schema, and both.
	type write func(m *mapping, args []*vector.Vector, i int) (data func(schema string) error, schema func() error)
	add := func(name string, own int, w write) {
		forms := []string{"_to_xml", "_to_xmlschema", "_to_xml_and_xmlschema"}
		if name == "cursor" { // it can be read only once
			forms = forms[:2]
		}
		for form, suffix := range forms {
			t[name+suffix] = function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
				first := own
				if form == 1 && name == "cursor" { // the row count does not affect the schema
					first--
				}
				m := &mapping{c: c, nulls: truth(args[first], i), forest: truth(args[first+1], i), target: args[first+2].String(i)}
				data, schema := w(m, args, i)
				text, err := "", error(nil)
				if form > 0 {
					err = schema()
					text = m.b.String()
				}
				if err == nil && form != 1 {
					m.b.Reset()
					err = data(text)
					text = m.b.String()
				}
				out.SetString(i, text)
				return err
			})
		}
	}
	add("query", 1, func(m *mapping, args []*vector.Vector, i int) (func(string) error, func() error) {
		from := source{query: safesql.Unchecked(args[0].String(i)).String()}
		return func(s string) error { return m.rows(from, s, true) }, func() error { return m.tableSchema(from) }
	})
	add("cursor", 2, func(m *mapping, args []*vector.Vector, i int) (func(string) error, func() error) {
		from := source{cursor: args[0].String(i)}
		if len(args) > 4 {
			from.count = int64(vector.Of[int32](args[1])[args[1].Index(i)])
		}
		return func(string) error { return m.rows(from, "", true) }, func() error { return m.tableSchema(from) }
	})
	add("table", 1, func(m *mapping, args []*vector.Vector, i int) (func(string) error, func() error) {
		from, err := m.table(types.OID(vector.Of[int64](args[0])[args[0].Index(i)]))
		return func(s string) error { return errors.Join(err, m.rows(from, s, true)) }, func() error { return errors.Join(err, m.tableSchema(from)) }
	})
	add("schema", 1, func(m *mapping, args []*vector.Vector, i int) (func(string) error, func() error) {
		name := args[0].String(i)
		return func(s string) error { return m.schema(name, s, true) }, func() error { return m.schemaSchema(name) }
	})
	add("database", 0, func(m *mapping, _ []*vector.Vector, _ int) (func(string) error, func() error) {
		return m.database, m.databaseSchema
	})
}

func truth(v *vector.Vector, i int) bool { return vector.Of[bool](v)[v.Index(i)] }

func (m *mapping) printf(format string, args ...any) { fmt.Fprintf(&m.b, format, args...) }

// The namespaces of XML Schema.
const (
	instances = "http://www.w3.org/2001/XMLSchema-instance"
	schemas   = "http://www.w3.org/2001/XMLSchema"
)

// open begins the element around data; only the outermost has namespaces.
func (m *mapping) open(name, schema string, outermost bool) {
	m.printf("<%s", name)
	if outermost {
		m.printf(" xmlns:xsi=\"%s\"", instances)
		if m.target != "" {
			m.printf(" xmlns=\"%s\"", m.target)
		}
	}
	switch {
	case schema == "":
	case m.target != "":
		m.printf(" xsi:schemaLocation=\"%s #\"", m.target)
	default:
		m.b.WriteString(" xsi:noNamespaceSchemaLocation=\"#\"")
	}
	m.b.WriteString(">\n")
}

// around writes an element that contains a schema, followed by what fn writes.
func (m *mapping) around(name, schema string, outermost bool, fn func() error) error {
	m.open(name, schema, outermost)
	m.b.WriteByte('\n')
	m.inline(schema)
	err := fn()
	m.printf("</%s>\n", name)
	return err
}

func (m *mapping) inline(schema string) {
	if schema != "" {
		m.b.WriteString(schema + "\n\n")
	}
}

// rows writes the rows of a query, cursor or table.
func (m *mapping) rows(from source, schema string, outermost bool) error {
	table := "table"
	if from.name != "" {
		table = xml.Name(from.name, true, false)
	}
	var columns []string
	write := func() error {
		return m.read(from, func(list []types.Field) error {
			for _, c := range list {
				columns = append(columns, xml.Name(c.Name, true, false))
			}
			return nil
		}, func(row []*vector.Vector, i int) error {
			if !m.forest {
				m.b.WriteString("<row>\n")
				err := m.row(columns, row, i)
				m.b.WriteString("</row>\n\n")
				return err
			}
			name := table
			if from.name == "" {
				name = "row"
			}
			m.open(name, "", outermost)
			err := m.row(columns, row, i)
			m.printf("</%s>\n\n", name)
			return err
		})
	}
	if m.forest {
		m.inline(schema)
		return write()
	}
	return m.around(table, schema, outermost, write)
}

// row writes the columns of one row.
func (m *mapping) row(columns []string, row []*vector.Vector, i int) error {
	for k, name := range columns {
		if !row[k].Null(i) {
			value, err := format.AppendXML(nil, m.c.Env.Format, row[k], i, true)
			if err != nil {
				return err
			}
			m.printf("  <%s>%s</%s>\n", name, value, name)
		} else if m.nulls {
			m.printf("  <%s xsi:nil=\"true\"/>\n", name)
		}
	}
	return nil
}

// read gives the columns of a source, then its rows unless fn is nil.
func (m *mapping) read(from source, check func([]types.Field) error, fn func([]*vector.Vector, int) error) error {
	if from.cursor != "" {
		return m.c.Env.Runner.Fetch(from.cursor, from.count, check, fn)
	}
	if fn == nil {
		return m.c.Env.Runner.Select(from.query, check, fn)
	}
	return m.c.Env.Runner.Execute(from.query, check, fn)
}

// list runs a catalog query that returns OIDs and names.
func (m *mapping) list(query string) (oids []types.OID, names []string, err error) {
	err = m.c.Env.Runner.Select(query, func([]types.Field) error { return nil }, func(row []*vector.Vector, i int) error {
		oids = append(oids, types.OID(vector.Of[int64](row[0])[row[0].Index(i)]))
		names = append(names, string(row[1].Bytes(i)))
		return nil
	})
	return oids, names, err
}

// table returns the source of a table's rows.
func (m *mapping) table(oid types.OID) (source, error) {
	_, names, err := m.list(fmt.Sprintf("SELECT oid, relname FROM pg_catalog.pg_class WHERE oid = %d", oid))
	if err == nil && len(names) == 0 {
		err = pgerr.Newf(pgerr.UndefinedTable, "could not open relation with OID %d", oid)
	}
	if err != nil {
		return source{}, err
	}
	name, _ := m.c.Env.Format.Names.RegOut("regclass", oid)
	return source{query: safesql.Format("SELECT * FROM %s", safesql.Unchecked(name)).String(), name: names[0], table: oid}, nil
}

// visible are the tables that the user may read, of a schema.
func (m *mapping) visible(schema types.OID) ([]types.OID, []string, error) {
	return m.list(fmt.Sprintf("SELECT oid, relname FROM pg_catalog.pg_class WHERE relnamespace = %d AND relkind IN ('r', 'm', 'v') "+
		"AND pg_catalog.has_table_privilege(oid, 'SELECT') ORDER BY relname", schema))
}

// schemas returns the database's schemas, except the system's.
func (m *mapping) schemas() ([]types.OID, []string, error) {
	return m.list("SELECT oid, nspname FROM pg_catalog.pg_namespace WHERE pg_catalog.has_schema_privilege(oid, 'USAGE') " +
		"AND nspname !~ '^pg_' AND nspname <> 'information_schema' AND oid <> 'pg_datapunk'::regnamespace ORDER BY nspname")
}

func (m *mapping) find(schema string) (types.OID, error) {
	oid, err := m.c.Env.Format.Names.RegIn("regnamespace", format.QuoteIdent(schema))
	return oid, err
}

func (m *mapping) schema(name, schema string, outermost bool) error {
	oid, err := m.find(name)
	if err != nil {
		return err
	}
	tables, _, err := m.visible(oid)
	if err != nil {
		return err
	}
	return m.around(xml.Name(name, true, false), schema, outermost, func() error {
		for _, t := range tables {
			from, err := m.table(t)
			if err == nil {
				err = m.rows(from, "", false)
			}
			if err != nil {
				return err
			}
			m.b.WriteByte('\n')
		}
		return nil
	})
}

func (m *mapping) database(schema string) error {
	_, names, err := m.schemas()
	if err != nil {
		return err
	}
	return m.around(xml.Name(m.c.Env.Names.Database(), true, false), schema, true, func() error {
		for _, name := range names {
			if err := m.schema(name, "", false); err != nil {
				return err
			}
			m.b.WriteByte('\n')
		}
		return nil
	})
}
