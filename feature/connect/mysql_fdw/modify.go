package mysql_fdw

import (
	"fmt"
	"strings"

	"datapunk/feature/internal/remote"
	"datapunk/ingest/mysqltype"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/sql/remotesql"
	"datapunk/types"
	"datapunk/types/datetime"
	"datapunk/types/format"
	"datapunk/types/vector"
)

func (wrapper) Updatable(t *fdw.Table) bool {
	return remote.Bool(remote.Inherited(t), "updatable", true)
}

// Truncate deletes the rows, since MySQL's TRUNCATE commits.
func (wrapper) Truncate(env *function.Env, tables []*fdw.Table, user types.OID, cascade, restart bool) error {
	if cascade || restart {
		return pgerr.Unsupported("TRUNCATE with CASCADE or RESTART IDENTITY on a table of mysql_fdw")
	}
	for _, t := range tables {
		if err := remote.CheckTruncatable(t); err != nil {
			return err
		}
	}
	c, err := connect(env, tables[0].Server, user)
	for i := 0; err == nil && i < len(tables); i++ {
		err = c.Exec(env.Context, "DELETE FROM "+tableName(tables[i]))
	}
	return err
}

// modification inserts and deletes many rows with one statement, and updates one at a time.
type modification struct {
	fdw.ModifyRequest
	env          *function.Env
	conn         *connection
	written, key []column
	names        []string // of written
	queue        []string // tuples or conditions
	bytes        int
	affected     int64
}

func (wrapper) Modify(env *function.Env, r fdw.ModifyRequest) (fdw.Modification, error) {
	if r.Returning && r.Command != fdw.Delete {
		return nil, pgerr.Unsupported("reading back a row written through mysql_fdw").
			WithDetail("RETURNING, AFTER ROW triggers and WITH CHECK OPTION need that.")
	}
	c, err := connect(env, r.Table.Server, r.User)
	if err != nil {
		return nil, err
	}
	columns, err := c.columns(env.Context, tableName(r.Table))
	m := &modification{ModifyRequest: r, env: env, conn: c, key: primaryKey(columns)}
	for _, k := range r.Columns {
		column := find(columns, r.Table.Columns[k])
		m.written, m.names = append(m.written, column), append(m.names, quote(column.name))
	}
	return m, err
}

// keyFetch reads a key column as the text that keyLiteral takes.
func (c column) keyFetch() string {
	switch c.Kind {
	case mysqltype.String, mysqltype.Binary:
		return "HEX(CONCAT(@))"
	case mysqltype.Bit:
		return "(@ + 0)"
	}
	return ""
}

func (c column) keyLiteral(text string) string {
	switch c.Kind {
	case mysqltype.String:
		return "_" + c.charset + " X" + literal(text)
	case mysqltype.Binary:
		return "X" + literal(text)
	case mysqltype.Integer, mysqltype.Decimal, mysqltype.Bit: // a string would be compared as a float
		return fmt.Sprintf("CAST(%s AS DECIMAL(65, %d))", literal(text), c.Scale)
	}
	return literal(text)
}

// value writes row i of a vector for the column.
func (c column) value(v *vector.Vector, i int) (string, error) {
	text := func() string { return literal(string(format.AppendText(nil, nil, v, i))) }
	switch t := v.Type.BaseType(); {
	case c.generated:
		return "DEFAULT", nil
	case v.Null(i):
		return "NULL", nil
	case c.Kind == mysqltype.Bit && (t.Category == 'V' || t.Category == 'S'):
		return "b" + text(), nil
	case c.Kind == mysqltype.Binary && c.Length == 16 && t == types.UUID:
		return "X" + strings.ReplaceAll(text(), "-", ""), nil
	case c.Kind == mysqltype.Spatial && t != types.Bytea:
		return mysqltype.GeometrySQL(string(format.AppendText(nil, nil, v, i)), literal)
	case c.Name == "time" && t == types.IntervalType:
		x := vector.Of[datetime.Interval](v)[v.Index(i)]
		return fmt.Sprintf("SEC_TO_TIME(%d * 0.000001 + %d)", x.Micros, (int64(x.Days)+30*int64(x.Months))*86400), nil
	case t.IsArray() || t == types.NumericType && c.Kind == mysqltype.Decimal:
		return text(), nil
	}
	if sql, ok := remotesql.Literal(fdw.MySQL, v, i); ok {
		return sql, nil
	}
	return "", pgerr.Newf(pgerr.DataException, "MySQL has no value %s for column \"%s\"", text(), c.name)
}

func (m *modification) Add(id []string, row []*vector.Vector, i int) (err error) {
	if m.Command != fdw.Insert && len(id) != len(m.key) {
		return pgerr.Newf(pgerr.FdwError, "the primary key of foreign table \"%s\" has changed since the statement was planned", m.Table.Name)
	}
	values, conditions := make([]string, len(m.Columns)), make([]string, len(id))
	for n, k := range m.Columns {
		if values[n], err = m.written[n].value(row[k], i); err != nil {
			return err
		}
	}
	for n, text := range id {
		conditions[n] = quote(m.key[n].name) + " = " + m.key[n].keyLiteral(text)
	}
	item := strings.Join(conditions, " AND ")
	switch m.Command {
	case fdw.Insert:
		item = strings.Join(values, ", ")
	case fdw.Update:
		for n, name := range m.names {
			values[n] = name + " = " + values[n]
		}
		m.affected++ // the row is locked; the server counts only those that differ
		return m.conn.Exec(m.env.Context, "UPDATE "+tableName(m.Table)+" SET "+strings.Join(values, ", ")+" WHERE "+item)
	}
	if m.queue, m.bytes = append(m.queue, item), m.bytes+len(item); m.bytes > remote.BatchBytes/2 {
		return m.send()
	}
	return nil
}

func (m *modification) send() error {
	if m.queue == nil {
		return nil
	}
	var sql string
	if m.Command == fdw.Delete {
		sql = "DELETE FROM " + tableName(m.Table) + " WHERE " + strings.Join(m.queue, " OR ")
	} else {
		sql = "INSERT INTO " + tableName(m.Table) + " (" + strings.Join(m.names, ", ") + ") VALUES (" + strings.Join(m.queue, "), (") + ")"
	}
	if m.DoNothing && m.names != nil { // INSERT IGNORE would also hide invalid values
		sql += " ON DUPLICATE KEY UPDATE " + m.names[0] + " = " + m.names[0]
	}
	n, err := m.conn.modify(m.env.Context, sql)
	m.queue, m.bytes, m.affected = nil, 0, m.affected+n
	return err
}

func (m *modification) Flush([]*vector.Vector) (affected int64, err error) {
	err = m.send()
	affected, m.affected = m.affected, 0
	return affected, err
}
