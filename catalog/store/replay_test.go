package store

import (
	"testing"

	"datapunk/catalog/desc"
	"datapunk/internal/testsize"
	"datapunk/kv/kvtest"
	"datapunk/types"
)

// During a rolling upgrade the leader still writes a whole row as a list of columns.
func TestFollowerUpgradesWholeRows(t *testing.T) {
	testsize.Slow(t)
	const list = `"@y20001"(1, "@c1")`
	table := &desc.Relation{OID: 20000, Name: "t", Kind: desc.Table, RowType: 20001, RowArray: 20002,
		Columns: []desc.Column{{Name: "a", Type: types.OIDInt4}}, Checks: []desc.Check{{OID: 20003, Expr: list}}}
	index := &desc.Relation{OID: 20004, Name: "i", Kind: desc.Index, Index: &desc.IndexDef{Table: table.OID, Keys: []desc.IndexKey{{Expr: list}}}}
	s, _ := begin(t, kvtest.New())
	r := ReplayedChanges{Store: s}
	for _, o := range []desc.Object{index, table} {
		r.changes = append(r.changes, change{database: desc.PostgresDatabase, id: o.ID(), object: o})
	}
	r.Publish()
	now, err := s.Latest(desc.PostgresDatabase)
	if err != nil {
		t.Fatal(err)
	}
	if check, key := now.Relation(table.OID).Checks[0].Expr, now.Relation(index.OID).Index.Keys[0].Expr; check != `"@c0"` || key != check {
		t.Errorf("check %s, index key %s", check, key)
	}
}
