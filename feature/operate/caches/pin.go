package caches

import (
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/server/resource/cachecontrol"
	"datapunk/types"
)

var pinnedTables = ext.BuiltinFunction{OID: 15682, Name: "pinned_tables", Grantee: ext.ReadAllStats, Impl: ext.SetFunction(pinnedRows),
	Comment: "Lists the tables of the current database that are pinned in the row cache.",
	Columns: []ext.Column{{Name: "relid", Type: types.Oid, Comment: "The table."}, {Name: "relname", Type: types.Text, Comment: "Its name."}}}

func pinnedRows(s ext.Session, _ ext.Row) (list []ext.Row, _ error) {
	snapshot, err := s.Catalog()
	if err != nil {
		return nil, err
	}
	for o := range snapshot.LocalObjects() {
		if r, _ := o.(*desc.Relation); cachecontrol.Pinned(r) {
			list = append(list, ext.Row{int64(r.OID), r.Name})
		}
	}
	return list, nil
}
