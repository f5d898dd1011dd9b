package markup

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"datapunk/types"
	"datapunk/types/vector"
	"datapunk/types/xml"
)

// qualified is a name of several parts as XML has it.
func qualified(parts ...string) string {
	for i, p := range parts {
		if i > 0 {
			parts[i] = xml.Name(p, true, true)
		}
	}
	return strings.Join(parts, ".")
}

// document writes an XML Schema that contains what fn writes.
func (m *mapping) document(fn func() error) error {
	m.printf("<xsd:schema\n    xmlns:xsd=\"%s\"", schemas)
	if m.target != "" {
		m.printf("\n    targetNamespace=\"%s\"\n    elementFormDefault=\"qualified\"", m.target)
	}
	m.b.WriteString(">\n\n")
	err := fn()
	m.b.WriteString("</xsd:schema>")
	return err
}

// columns returns the columns of a table, query or cursor.
func (m *mapping) columns(from source) ([]types.Field, error) {
	var list []types.Field
	if from.table == 0 {
		err := m.read(from, func(columns []types.Field) error {
			list = columns
			return errEnough
		}, nil)
		if err == errEnough {
			err = nil
		}
		return list, err
	}
	err := m.c.Env.Runner.Select(fmt.Sprintf("SELECT attname, atttypid FROM pg_catalog.pg_attribute WHERE attrelid = %d AND attnum > 0 AND NOT attisdropped ORDER BY attnum",
		from.table), func([]types.Field) error { return nil }, func(row []*vector.Vector, i int) error {
		list = append(list, types.Field{Name: string(row[0].Bytes(i)), Type: m.c.Env.Names.TypeByOID(types.OID(vector.Of[int64](row[1])[row[1].Index(i)]))})
		return nil
	})
	return list, err
}

// tableSchema describes a table, query or cursor.
func (m *mapping) tableSchema(from source) error {
	columns, err := m.columns(from)
	if err != nil {
		return err
	}
	table, tableType, rowType := "table", "TableType", "RowType"
	switch {
	case from.table != 0:
		table = xml.Name(from.name, true, false)
		schema, err := m.schemaOf(from.table)
		if err != nil {
			return err
		}
		db := m.c.Env.Names.Database()
		tableType, rowType = qualified(tableType, db, schema, from.name), qualified(rowType, db, schema, from.name)
	case m.forest:
		table = "row"
	}
	return m.document(func() error {
		m.types(columns)
		m.printf("<xsd:complexType name=\"%s\">\n  <xsd:sequence>\n", rowType)
		empty := " minOccurs=\"0\""
		if m.nulls {
			empty = " nillable=\"true\""
		}
		for _, c := range columns {
			m.printf("    <xsd:element name=\"%s\" type=\"%s\"%s></xsd:element>\n", xml.Name(c.Name, true, false), m.typeName(c.Type, -1), empty)
		}
		m.b.WriteString("  </xsd:sequence>\n</xsd:complexType>\n\n")
		if !m.forest {
			m.printf("<xsd:complexType name=\"%s\">\n  <xsd:sequence>\n", tableType)
			m.printf("    <xsd:element name=\"row\" type=\"%s\" minOccurs=\"0\" maxOccurs=\"unbounded\"/>\n", rowType)
			m.b.WriteString("  </xsd:sequence>\n</xsd:complexType>\n\n")
			rowType = tableType
		}
		m.element(table, rowType)
		return nil
	})
}

func (m *mapping) element(name, typeName string) {
	m.printf("<xsd:element name=\"%s\" type=\"%s\"/>\n\n", name, typeName)
}

// schemaOf is the name of a table's schema.
func (m *mapping) schemaOf(table types.OID) (string, error) {
	schemas, _, err := m.list(fmt.Sprintf("SELECT relnamespace, relname FROM pg_catalog.pg_class WHERE oid = %d", table))
	if err != nil || len(schemas) == 0 {
		return "", err
	}
	name, _ := m.c.Env.Names.SchemaName(schemas[0])
	return name, nil
}

// typesOf describes the types of the columns of tables.
func (m *mapping) typesOf(tables []types.OID) error {
	var all []types.Field
	for _, t := range tables {
		columns, err := m.columns(source{table: t})
		if err != nil {
			return err
		}
		all = append(all, columns...)
	}
	m.types(all)
	return nil
}

// schemaSchema describes the tables of a schema.
func (m *mapping) schemaSchema(name string) error {
	oid, err := m.find(name)
	if err != nil {
		return err
	}
	tables, names, err := m.visible(oid)
	if err != nil {
		return err
	}
	return m.document(func() error {
		err := m.typesOf(tables)
		db := m.c.Env.Names.Database()
		kind, group, often := "TableType", "all", ""
		if m.forest {
			kind, group, often = "RowType", "sequence", " minOccurs=\"0\" maxOccurs=\"unbounded\""
		}
		schemaType := qualified("SchemaType", db, name)
		m.printf("<xsd:complexType name=\"%s\">\n  <xsd:%s>\n", schemaType, group)
		for _, table := range names {
			m.printf("    <xsd:element name=\"%s\" type=\"%s\"%s/>\n", xml.Name(table, true, false), qualified(kind, db, name, table), often)
		}
		m.printf("  </xsd:%s>\n</xsd:complexType>\n\n", group)
		m.element(xml.Name(name, true, false), schemaType)
		return err
	})
}

// databaseSchema describes the schemas of the database.
func (m *mapping) databaseSchema() error {
	oids, names, err := m.schemas()
	if err != nil {
		return err
	}
	var tables []types.OID
	for _, oid := range oids {
		list, _, err := m.visible(oid)
		if err != nil {
			return err
		}
		tables = append(tables, list...)
	}
	slices.Sort(tables)
	return m.document(func() error {
		err := m.typesOf(tables)
		db := m.c.Env.Names.Database()
		m.printf("<xsd:complexType name=\"%s\">\n  <xsd:all>\n", qualified("CatalogType", db))
		for _, name := range names {
			m.printf("    <xsd:element name=\"%s\" type=\"%s\"/>\n", xml.Name(name, true, false), qualified("SchemaType", db, name))
		}
		m.b.WriteString("  </xsd:all>\n</xsd:complexType>\n\n")
		m.element(xml.Name(db, true, false), qualified("CatalogType", db))
		return err
	})
}

// standard has the SQL/XML names of types. A length or precision is appended to the name.
var standard = map[types.OID]string{types.OIDBPChar: "CHAR", types.OIDVarchar: "VARCHAR", types.OIDNumeric: "NUMERIC", types.OIDInt4: "INTEGER",
	types.OIDInt2: "SMALLINT", types.OIDInt8: "BIGINT", types.OIDFloat4: "REAL", types.OIDFloat8: "DOUBLE", types.OIDBool: "BOOLEAN",
	types.OIDTime: "TIME", types.OIDTimetz: "TIME_WTZ", types.OIDTimestamp: "TIMESTAMP", types.OIDTimestamptz: "TIMESTAMP_WTZ",
	types.OIDDate: "DATE", types.OIDXML: "XML"}

func (m *mapping) typeName(t *types.Type, mod int32) string {
	name := standard[t.OID]
	const header = 4
	switch {
	case name == "":
		kind := "UDT"
		if t.Kind == types.Domain {
			kind = "Domain"
		}
		schema, _ := m.c.Env.Names.SchemaName(t.Schema)
		return qualified(kind, m.c.Env.Names.Database(), schema, t.Name)
	case mod < 0:
		return name
	case t.OID == types.OIDNumeric:
		return fmt.Sprintf("%s_%d_%d", name, (mod-header)>>16, (mod-header)&0xffff)
	case t.OID == types.OIDBPChar || t.OID == types.OIDVarchar:
		return fmt.Sprintf("%s_%d", name, mod-header)
	case t.Category == 'D' && t.OID != types.OIDDate:
		return fmt.Sprintf("%s_%d", name, mod)
	}
	return name
}

// types writes the definition of each column type once, including the base types of domains.
func (m *mapping) types(columns []types.Field) {
	var list []*types.Type
	add := func(t *types.Type) {
		if !slices.ContainsFunc(list, func(o *types.Type) bool { return o.OID == t.OID }) {
			list = append(list, t)
		}
	}
	for _, c := range columns {
		add(c.Type)
	}
	for i := 0; i < len(list); i++ {
		add(list[i].BaseType())
	}
	for _, t := range list {
		m.describe(t)
	}
}

// The patterns of dates and times.
const (
	datePattern = `\p{Nd}{4}-\p{Nd}{2}-\p{Nd}{2}`
	timePattern = `\p{Nd}{2}:\p{Nd}{2}:\p{Nd}{2}(.\p{Nd}+)?`
	zonePattern = `(\+|-)\p{Nd}{2}:\p{Nd}{2}`
)

func (m *mapping) describe(t *types.Type) {
	if t == types.XML {
		m.b.WriteString("<xsd:complexType mixed=\"true\">\n  <xsd:sequence>\n" +
			"    <xsd:any name=\"element\" minOccurs=\"0\" maxOccurs=\"unbounded\" processContents=\"skip\"/>\n" +
			"  </xsd:sequence>\n</xsd:complexType>\n\n")
		return
	}
	m.printf("<xsd:simpleType name=\"%s\">\n", m.typeName(t, -1))
	within := func(base string, lines ...string) {
		m.printf("  <xsd:restriction base=\"xsd:%s\">\n", base)
		for _, l := range lines {
			m.printf("    %s\n", l)
		}
		m.b.WriteString("  </xsd:restriction>\n")
	}
	whole := func(base string, low, high int64) {
		within(base, fmt.Sprintf("<xsd:maxInclusive value=\"%d\"/>", high), fmt.Sprintf("<xsd:minInclusive value=\"%d\"/>", low))
	}
	like := func(base, pattern string) { within(base, fmt.Sprintf("<xsd:pattern value=\"%s\"/>", pattern)) }
	plain := func(base string) { m.printf("  <xsd:restriction base=\"xsd:%s\"></xsd:restriction>\n", base) }
	switch t.OID {
	case types.OIDBPChar, types.OIDVarchar, types.OIDText:
		within("string")
	case types.OIDBytea:
		within(map[bool]string{true: "hexBinary", false: "base64Binary"}[m.c.Env.Format.XMLHex])
	case types.OIDInt2:
		whole("short", math.MinInt16, math.MaxInt16)
	case types.OIDInt4:
		whole("int", math.MinInt32, math.MaxInt32)
	case types.OIDInt8:
		whole("long", math.MinInt64, math.MaxInt64)
	case types.OIDFloat4:
		plain("float")
	case types.OIDFloat8:
		plain("double")
	case types.OIDBool:
		plain("boolean")
	case types.OIDTime:
		like("time", timePattern)
	case types.OIDTimetz:
		like("time", timePattern+zonePattern)
	case types.OIDTimestamp:
		like("dateTime", datePattern+"T"+timePattern)
	case types.OIDTimestamptz:
		like("dateTime", datePattern+"T"+timePattern+zonePattern)
	case types.OIDDate:
		like("date", datePattern)
	default:
		if t.Kind == types.Domain {
			mod := int32(-1)
			base := t
			for ; base.Kind == types.Domain; base = base.Base {
				mod = base.BaseMod
			}
			m.printf("  <xsd:restriction base=\"%s\"/>\n", m.typeName(base, mod))
		}
	}
	m.b.WriteString("</xsd:simpleType>\n\n")
}
