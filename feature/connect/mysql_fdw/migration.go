package mysql_fdw

import (
	"fmt"
	"slices"
	"strings"

	"datapunk/feature/internal/connector"
	"datapunk/ingest/binlog"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
)

var _ connector.Migrator = wrapper{}

// Definition implements connector.Migrator.
func (wrapper) Definition(env *function.Env, r fdw.ChangeRequest, table int, state string) (*connector.Definition, error) {
	r.Tables = r.Tables[table : table+1]
	s, err := newSource(env, r)
	if err != nil {
		return nil, err
	}
	t, err := binlog.ParseState(s.names[0], state)
	if err != nil {
		return nil, err
	}
	d := &connector.Definition{Dropped: t.Gone, Cascades: t.Cascades}
	for i, c := range t.Columns {
		column := connector.Column{ID: t.ColumnID(i), Name: c.Name, Type: c.Type.Postgres(), NotNull: c.NotNull, Key: slices.Contains(t.Key, c.Name), Hidden: !s.seesAll}
		if strings.HasPrefix(column.Type, "timestamp") {
			column.Precise = fmt.Sprintf("%s(%d)", column.Type, c.Type.Length)
		}
		if c.Fill != nil {
			text, err := c.Type.AppendInput(nil, []byte(*c.Fill))
			if column.Fill = new(string(text)); err != nil {
				return nil, err
			}
		}
		d.Columns = append(d.Columns, column)
	}
	return d, nil
}

// Redeclare implements connector.Redeclarer.
func (s *stream) Redeclare(table int, foreign *fdw.Table) {
	s.tables[table].Table = foreign
	delete(s.converters, s.names[table])
}

// Redeclare implements connector.Redeclarer.
func (s *snapshot) Redeclare(table int, foreign *fdw.Table) {
	s.source.tables[table].Table = foreign
	s.converters[table] = s.source.newConverter(table, s.converters[table].remote)
}
