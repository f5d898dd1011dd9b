package tablestats

import (
	"testing"

	"datapunk/internal/testsize"
	"datapunk/sql/stmtenv/envtest"
)

func TestRowsIncludeOwnWrites(t *testing.T) {
	testsize.Slow(t)
	s := envtest.New(t, envtest.Table(20000, "t"))
	n, snapshot := &Node{DB: s.DB}, s.CatalogChanges.Snapshot()
	size, found := n.Size(snapshot, "relation", 20000)
	s.Equal("0 true", size, found)
	n.Rows.Add(20000, 100, 100)
	own := []Delta{{Storage: 20000, Rows: 10, Changed: 10}, {Storage: 7, Rows: 5, Changed: 5}}
	s.Equal("100 110", n.Provider(snapshot, nil).Rows(20000), n.Provider(snapshot, own).Rows(20000))
	size, found = n.Size(snapshot, "relation", 20000)
	s.Equal("8192 true", size, found) // although nothing is on disk
}
