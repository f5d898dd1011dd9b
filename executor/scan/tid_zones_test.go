package scan

import (
	"sync/atomic"
	"testing"

	"datapunk/catalog/desc"
	"datapunk/executor/op"
	"datapunk/executor/table"
	"datapunk/kv"
	"datapunk/planner/plan"
)

type zoneCache struct{ atomic.Pointer[tidZones] }

func (c *zoneCache) Shared(kv.StorageID, int, func(int) any) any { return &c.Pointer }

// unreadView is a snapshot that must not be scanned.
type unreadView struct {
	kv.View
	t        *testing.T
	snapshot kv.Timestamp
}

func (v unreadView) Snapshot() kv.Timestamp { return v.snapshot }
func (unreadView) Shared(bool) bool         { return true }
func (v unreadView) Scan(kv.Span, kv.ScanOptions) kv.Scanner {
	v.t.Fatal("the table is read for its zone map")
	return nil
}

// A zone map that excludes less than half of the table is not used, nor brought up to date, which would read the table twice.
func TestTIDZonesFallBack(t *testing.T) {
	ordered := []tidZone{{[]byte("a"), 1, 10}, {[]byte("b"), 11, 20}, {[]byte("c"), 21, 30}, {[]byte("d"), 31, 40}}
	random := []tidZone{{[]byte("a"), 1, 37}, {[]byte("b"), 2, 38}, {[]byte("c"), 3, 39}, {[]byte("d"), 4, 40}}
	for name, c := range map[string]struct {
		zones    []tidZone
		from, to uint64
		snapshot kv.Timestamp // the map's is 1
		rows     int          // 0 for a full scan
	}{
		"one zone":                    {ordered, 11, 21, 1, 10},
		"half of the zones":           {ordered, 10, 21, 1, 20},
		"most zones":                  {ordered, 10, 22, 1, 0},
		"random keys":                 {random, 11, 21, 1, 0},
		"random keys, after a change": {random, 11, 21, 2, 0},
	} {
		t.Run(name, func(t *testing.T) {
			cache, r := &zoneCache{}, &desc.Relation{Kind: desc.Table, Storage: 100}
			cache.Store(&tidZones{snapshot: 1, zones: c.zones, zoneRows: 10})
			env := &op.Env{View: unreadView{t: t, snapshot: c.snapshot}, IndexCache: cache}
			s := spanBuilder{scanContext: &scanContext{env: env, node: &plan.Scan{Table: r}, table: &table.Table{Desc: r}}}
			if _, rows, ok, err := s.tidSpans(c.from, c.to); rows != c.rows || ok != (c.rows > 0) || err != nil {
				t.Errorf("%d rows, %v, %v; want %d rows", rows, ok, err, c.rows)
			}
		})
	}
}
