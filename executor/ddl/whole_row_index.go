package ddl

import (
	"datapunk/catalog/desc"
	"datapunk/sql/logical"
	"datapunk/types"
)

// UPDATE and DELETE find the index entry to remove by computing it again from the old row. If an index expression
// refers to the whole row, as in f(t), its value may change with the table's row type, and the old entries would no
// longer be found. So such indexes are rebuilt whenever the row type changes.

// changesRowType reports whether an action of ALTER TABLE adds a column or changes a column's type. removeColumn
// handles dropped columns, which other statements drop too.
func changesRowType(a logical.Action) bool {
	_, adds := a.(*logical.AddColumn)
	return adds || setsType(a)
}

// wholeRowIndexes returns the indexes of some tables whose expressions refer to the whole row, as in f(t). It also
// upgrades the definitions that an older release has stored in another form, so the caller must rebuild all the
// returned indexes.
func (x indexDDL) wholeRowIndexes(tables ...*desc.Relation) (list []types.OID, err error) {
	for _, table := range tables {
		for _, oid := range table.Indexes {
			index := x.Writer.Snapshot().Relation(oid)
			if index == nil {
				continue
			}
			def := *index.Index
			if def.UpgradeWholeRows(table, true); !def.HasWholeRow() {
				continue
			}
			if err := x.changeRelation(oid, func(i *desc.Relation) { i.Index = &def }); err != nil {
				return nil, err
			}
			list = append(list, oid)
		}
	}
	return list, nil
}

// rebuildIndexes rebuilds the listed indexes that still exist and are valid.
func (x indexDDL) rebuildIndexes(list []types.OID) error {
	for _, oid := range list {
		if index := x.Writer.Snapshot().Relation(oid); index != nil && !index.Index.Invalid {
			if _, err := x.reindex(index.Index.Table, oid); err != nil {
				return err
			}
		}
	}
	return nil
}

func setsType(a logical.Action) bool {
	_, ok := a.(*logical.SetType)
	return ok
}
