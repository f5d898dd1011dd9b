package txn

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"datapunk/internal/clock"
	"datapunk/internal/testsize"
	"datapunk/kv/kvtest"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// slowTables is a file system and a clock, on which creating an sstable takes a minute.
type slowTables struct {
	vfs.FS
	clock.Wall
	minutes atomic.Int64
}

func (s *slowTables) Now() time.Time {
	return time.Now().Add(time.Duration(s.minutes.Load()) * time.Minute)
}

func (s *slowTables) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if strings.HasSuffix(name, ".sst") {
		s.minutes.Add(1)
	}
	return s.FS.Create(name, category)
}

// After a scan has reported dead rows, the next report is ignored for a multiple of the time that the compaction took.
func TestCooldownCountsCompaction(t *testing.T) {
	testsize.Slow(t)
	slow := &slowTables{FS: vfs.NewMem()}
	db := openMem(t, func(o *Options) { o.FS, o.Clock, o.Scratch = slow, slow, true }).(*DB)
	defer db.Close()
	s := db.NewSession()
	defer s.Close()
	loadNoise(t, db, s)
	compacts := func() bool {
		change(t, s, 5, 1, putNoise) // so that a compaction has something to merge
		before := slow.minutes.Load()
		db.pipeline.GC.ReportDead(kvtest.Whole(5))
		if err := db.pipeline.Reclaim(t.Context()); err != nil {
			t.Fatal(err)
		}
		return slow.minutes.Load() > before
	}
	for i, want := range []bool{true, false} {
		if got := compacts(); got != want {
			t.Errorf("report %d: compacted %t", i+1, got)
		}
	}
	if slow.minutes.Add(24 * 60); !compacts() {
		t.Error("the cooldown has not ended after a day")
	}
}
