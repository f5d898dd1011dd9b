package mysql_fdw

import (
	"context"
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

// TraceRenames lets the tables that are to be copied keep the IDs of the columns that were renamed after a position. Without the
// log, columns are known by their names.
func (s *snapshot) TraceRenames(ctx context.Context, since string) error {
	var indexes []int
	var earlier []*binlog.Table
	for i, t := range s.source.tables {
		if last, none := binlog.ParseState(s.source.names[i], t.State); t.Skip && none == nil {
			indexes, earlier = append(indexes, i), append(earlier, last)
		}
	}
	from, none := binlog.ParsePosition(since)
	if none != nil || earlier == nil {
		return nil
	}
	renamed, lost := binlog.TraceRenames(function.Pinned(ctx), s.source.config, binlog.Request{From: from, Until: s.position, Consumer: s.consumer}, earlier)
	for k := 0; lost == nil && k < len(indexes); k++ {
		i := indexes[k]
		s.converters[i] = s.source.newConverter(i, s.converters[i].remote.Succeeding(renamed[k]))
	}
	return ctx.Err()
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
