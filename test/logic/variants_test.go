package logic

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"datapunk/internal/testsize"
	"datapunk/server/config"
	"datapunk/server/servertest"
)

var planBaselines = flag.Bool("plan-baselines", false, "run TestLogicPlanBaselines")

// TestLogicStreamed runs testdata/logic beside an archive and a slot. All that it does has to be decoded, and redone up to
// moments in its midst. make long runs it.
func TestLogicStreamed(t *testing.T) {
	if os.Getenv("STREAMED") == "" {
		t.Skip("make long")
	}
	n, db, target := servertest.StartArchiving(t)
	db.Do("SELECT pg_create_logical_replication_slot('everything', 'test_decoding')")
	began := time.Now()
	logic(t, db.URL, nil, func(*servertest.Block, []string) bool { return true }) // some answers tell of slots and settings
	took := time.Since(began)
	lines := 0
	for more := 1; more > 0; lines += more {
		fmt.Sscan(db.Do("SELECT count(*) FROM pg_logical_slot_get_binary_changes('everything', NULL, 200000)"), &more)
	}
	if lines < 100000 {
		t.Errorf("only %d lines were decoded", lines)
	}
	n.Restart()
	for _, share := range []time.Duration{1, 3, 5, 8} {
		servertest.RestoreAt(t, target, began.Add(took*share/8).Format(time.RFC3339Nano))
	}
}

// TestLogicPlanBaselines checks that baselines and feedback change no result.
func TestLogicPlanBaselines(t *testing.T) {
	if !*planBaselines {
		t.Skip("make plan-baselines")
	}
	logic(t, servertest.Start(t), map[string]string{"datapunk.plan_baselines": "on", "datapunk.plan_regression_min_time": "0"}, asWanted)
}

// TestLogicCluster runs testdata/logic on a follower of three nodes. Afterwards the directories of all have to be sound. make long
// runs it.
func TestLogicCluster(t *testing.T) {
	if os.Getenv("CLUSTERED") == "" {
		t.Skip("make long")
	}
	a, b, c := servertest.StartCluster(t, map[string]string{"datapunk.election_timeout": "5s", "max_prepared_transactions": "0"})
	logic(t, b.URL(), nil, asWanted)
	servertest.WantSameOn(b.Writer(), "SELECT count(*), (SELECT count(*) FROM pg_proc), (SELECT count(*) FROM pg_authid) FROM pg_class", b, c)
	for _, p := range []*servertest.Peer{b, c, a} {
		p.Check()
	}
}

// TestLogicSegments runs the files of TestLogic on a node that keeps every table column by column too: its rows come from
// segments, and from what has changed since.
func TestLogicSegments(t *testing.T) {
	testsize.Slow(t)
	if *servertest.OracleURL != "" || *servertest.RewriteFiles {
		t.Skip("the files belong to TestLogic")
	}
	n := servertest.StartNode(t, config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Segments: true})
	logicVariant(t, servertest.URL(n), nil, func(b *servertest.Block, got []string) bool { // EXPLAIN ANALYZE has one line more
		return asWanted(b, slices.DeleteFunc(slices.Clone(got), func(line string) bool { return strings.Contains(line, "  Segments: read=") }))
	})
	if read := n.SegmentScans(); read < 1000 {
		t.Errorf("only %d scans read segments", read)
	}
}

// TestPlacedLogic runs the logic files in a database whose tables are on another node (make placed).
func TestPlacedLogic(t *testing.T) {
	if !*servertest.Sharded {
		t.Skip("a part of make placed")
	}
	a, _, _ := servertest.StartCluster(t, map[string]string{"datapunk.election_timeout": "5s", "datapunk.voters": "1", "max_prepared_transactions": "0", "datapunk.distribute": "off"})
	a.Writer().Do("SELECT datapunk.move_database('postgres', 2)")
	// The safe point keeps dead rows, pg_stat_wal covers the meta group, and pgrowlocks is refused.
	differs := regexp.MustCompile(`n_dead_tup|wal_bytes|pgrowlocks\(`)
	logic(t, a.URL(), nil, func(b *servertest.Block, got []string) bool { return asWanted(b, got) || differs.MatchString(b.SQL) })
}
