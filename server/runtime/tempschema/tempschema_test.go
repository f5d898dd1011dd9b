package tempschema

import (
	"errors"
	"testing"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/testsize"
	"datapunk/server/monitor/tablestats"
	"datapunk/sql/stmtenv/envtest"
)

func TestOrphanIsDropped(t *testing.T) {
	testsize.Slow(t)
	s := envtest.New(t)
	temp := New(&Env{Env: s.Env})
	oid, err := temp.Create(t.Context())
	s.Must(err)
	_, err = s.Txn.Commit(t.Context())
	s.Must(err)
	s.NextTxn()
	s.Equal("true", temp.Find(s.CatalogChanges.Snapshot().Schema) == oid)
	var orphans Orphans
	s.Must(orphans.Find(s.DB, s.Catalogs))
	s.Equal("true", orphans.Has(1001))
	s.Must(orphans.Drop(t.Context()))
	s.Must(s.CatalogChanges.Refresh())
	s.Equal("0", temp.Find(s.CatalogChanges.Snapshot().Schema))
}

// TestUnusedTablesAreNotTruncated commits beside an ON COMMIT DELETE ROWS table, which must need no DDL unless it was written.
func TestUnusedTablesAreNotTruncated(t *testing.T) {
	testsize.Slow(t)
	const schema, used = 20000, "DDL"
	work := envtest.Table(20010, "work")
	work.Schema, work.Persistence, work.OnCommit = schema, desc.Temp, 'd'
	s := envtest.New(t, &desc.Schema{OID: schema, Name: Prefix + "1001", Temp: true}, work, envtest.Table(20020, "item"))
	s.CatalogWriter = func() (catalog.Writer, error) { return nil, errors.New(used) }
	temp := Schema{env: &Env{Env: s.Env}, oid: schema}
	s.Must(temp.PreCommit(t.Context(), nil))
	s.Must(temp.PreCommit(t.Context(), []tablestats.Delta{{Storage: 20020}}))
	s.Equal(used, temp.PreCommit(t.Context(), []tablestats.Delta{{Storage: work.Storage}}))
}
