package tempschema

import (
	"testing"

	"datapunk/internal/testsize"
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
