package backup

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/backup"
	"datapunk/server/node"
	"datapunk/server/servertest"
)

// copiedNodes gives two stopped nodes with copies of one directory, which has an archive and a table.
func copiedNodes(t *testing.T) (a, b *servertest.Peer, target *backup.Target) {
	target, _ = backup.Open(t.TempDir())
	a = servertest.NewPeer(t, map[string]string{"datapunk.archive": target.Name}).Start()
	a.AwaitLog("can restore any moment", 1)
	a.Writer().Do("CREATE TABLE t (who text)")
	a.Stop()
	b = servertest.NewPeer(t, a.Options.Settings)
	b.Options.Data = servertest.CopyDirectory(t, a.Options.Data)
	return a, b, target
}

func faultsOf(t *testing.T, target *backup.Target) (faults string) {
	t.Helper()
	if err := target.Verify(t.Context(), func(*backup.Manifest, time.Time) {}, func(err error) { faults += err.Error() + "\n" }); err != nil {
		t.Fatal(err)
	}
	return faults
}

// TestCopiesShareArchive: a node that has found the archive to be its own notices a copy that writes there later.
func TestCopiesShareArchive(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testCopiesShareArchive)
}

func testCopiesShareArchive(t *testing.T) {
	a, b, target := copiedNodes(t)
	db := a.Start().Writer()
	db.Try("CALL datapunk.undrop('none')") // it flushes the archive
	time.Sleep(100 * time.Millisecond)
	b.Start().Writer().Do("SELECT pg_stat_reset_shared('archiver')", "INSERT INTO t VALUES ('b')")
	b.Writer().Await("SELECT archived_count > 0 FROM pg_stat_archiver", "t")
	time.Sleep(time.Millisecond) // histories differ by their commit timestamps
	db.Do("INSERT INTO t VALUES ('a')")
	a.AwaitLog("another node writes to the archive", 1)
	a.AwaitLog("can restore any moment", 2)
	db.Do("INSERT INTO t VALUES ('a')")
	a.Stop()
	b.Writer().Do("INSERT INTO t VALUES ('b')")
	b.AwaitLog("another node writes to the archive", 1)
	b.Stop()

	if faults := faultsOf(t, target); !strings.Contains(faults, "two nodes have written") {
		t.Errorf("verify: %q", faults)
	}
	dir := t.TempDir()
	if r, err := node.Restore(t.Context(), target, backup.Moment{}, dir); err != nil || len(r.Doubts) != 1 {
		t.Fatalf("restore: %v, %v", r.Doubts, err)
	}
	servertest.Dial(t, servertest.StartAt(t, dir)).Await("TABLE t", "a a")
}

// TestMixedArchive puts the batches of two histories into one target, as nodes do that do not notice each other.
func TestMixedArchive(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testMixedArchive)
}

func testMixedArchive(t *testing.T) {
	a, b, target := copiedNodes(t)
	shared, before := servertest.CopyDirectory(t, target.Name), time.Now()
	time.Sleep(time.Second)
	// live adds a row in each of two runs of a node, and returns the batches that each run has archived.
	origin := a.Options.Data
	live := func(p *servertest.Peer, row string) (runs [2][]string) {
		p.Options.Data = servertest.CopyDirectory(t, origin)
		for i := range runs {
			old, _ := filepath.Glob(target.Name + "/stream/*")
			time.Sleep(time.Second) // histories differ by their commit timestamps
			p.Start()
			synctest.Wait() // so that all histories have their batches at the same positions
			p.Writer().Do("INSERT INTO t VALUES ('" + row + "')")
			p.Stop()
			names, _ := filepath.Glob(servertest.CopyDirectory(t, target.Name) + "/stream/*")
			runs[i] = names[len(old):]
		}
		if err := os.RemoveAll(target.Name); err != nil {
			t.Fatal(err)
		} else if err := os.CopyFS(target.Name, os.DirFS(shared)); err != nil {
			t.Fatal(err)
		}
		return runs
	}
	longer, ofA, ofB := live(a, "longer"), live(a, "a"), live(b, "b")
	if !slices.EqualFunc(ofA[1], ofB[1], func(x, y string) bool { return filepath.Base(x) == filepath.Base(y) }) {
		t.Fatalf("the histories of a and b need batches of the same names, but these are %q and %q", ofA, ofB)
	}

	for name, c := range map[string]struct {
		batches []string
		want    string // the rows, unless the restore is refused
		sound   bool
	}{
		"one history":    {slices.Concat(ofA[:]...), "a a", true},
		"side by side":   {slices.Concat(ofA[0], ofA[1], longer[0], longer[1]), "", false},
		"overwritten":    {slices.Concat(ofA[0], ofB[1]), "", false},
		"one moved away": {slices.Concat(ofA[0], ofA[1], longer[1]), "", false},
		"other is moved": {slices.Concat(ofA[1], longer[0], longer[1]), "longer longer", false},
	} {
		mixed, _ := backup.Open(servertest.CopyDirectory(t, shared))
		for _, path := range c.batches {
			if err := os.Link(path, filepath.Join(mixed.Name, "stream", filepath.Base(path))); err != nil && !os.IsExist(err) {
				t.Fatal(err)
			}
		}
		if faults := faultsOf(t, mixed); strings.Contains(faults, "two histories") == c.sound {
			t.Errorf("%s: verify says %q", name, faults)
		}
		dir := t.TempDir()
		r, err := node.Restore(t.Context(), mixed, backup.Moment{}, dir)
		if c.want == "" {
			if err == nil || !strings.Contains(err.Error(), "two histories") {
				t.Errorf("%s: the restore gives %v", name, err)
			}
			if r, err := node.Restore(t.Context(), mixed, backup.Moment{Time: before}, t.TempDir()); err != nil || !r.Reached {
				t.Errorf("%s: the restore to a moment before gives %v", name, err)
			}
		} else if err != nil || (r.Doubts == nil) != c.sound {
			t.Errorf("%s: the restore gives %v, %v", name, r.Doubts, err)
		} else {
			servertest.Dial(t, servertest.StartAt(t, dir)).Await("TABLE t", c.want)
		}
	}
}
