package mysql_fdw

import (
	"slices"

	"datapunk/feature/internal/connector"
	"datapunk/ingest/binlog"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
)

func (wrapper) ReadSchema(env *function.Env, r fdw.ChangeRequest) (relations []connector.Relation, err error) {
	err = describeSource(env, r, func(_ *binlog.Conn, tables []*converter) error {
		for _, t := range tables {
			relation := connector.Relation{Name: t.remote.Table, State: t.remote.State(), Obstacle: t.absent, Missing: t.absent != nil,
				View: t.remote.View, Cascades: t.cascadesFrom(tables)}
			if obstacle := t.remote.Obstacle(); obstacle != nil {
				relation.Obstacle = pgerr.Of(obstacle)
			}
			relations = append(relations, relation)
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
		key.ParentColumns = sliceutil.Map(reference.Columns, func(column string) string { return tables[parent].fieldName(column) })
		keys = append(keys, key)
	}
	return keys
}
