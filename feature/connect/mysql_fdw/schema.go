package mysql_fdw

import (
	"slices"

	"datapunk/feature/internal/connector"
	"datapunk/ingest/binlog"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
)

var _ connector.SchemaReader = wrapper{}

func (wrapper) ReadSchema(env *function.Env, r fdw.ChangeRequest) (relations []connector.Relation, err error) {
	err = describeSource(env, r, func(_ *binlog.Conn, tables []*converter) error {
		for _, t := range tables {
			relations = append(relations, connector.Relation{View: t.remote.View, Cascades: t.cascadesFrom(tables)})
		}
		return nil
	})
	return relations, err
}

func (c *converter) cascadesFrom(tables []*converter) (keys []connector.ForeignKey) {
	for i, reference := range c.remote.Parents {
		parent := slices.IndexFunc(tables, func(t *converter) bool { return t.remote.Name == reference.Table })
		if parent < 0 || !tables[parent].remote.IsUnique(reference.Columns) {
			continue
		}
		key := connector.ForeignKey{Cascade: c.table.Cascades[i], Parent: parent}
		for _, column := range reference.Columns {
			key.ParentColumns = append(key.ParentColumns, tables[parent].fieldName(column))
		}
		keys = append(keys, key)
	}
	return keys
}
