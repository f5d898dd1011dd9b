package backup

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/backup"
	"datapunk/server/node"
	"datapunk/server/servertest"
)

func archivingPeer(t *testing.T) (*servertest.Peer, *backup.Target) {
	target, _ := backup.Open(t.TempDir())
	p := servertest.NewPeer(t, map[string]string{"datapunk.archive": target.Name}).Start()
	p.AwaitLog("can restore any moment", 1)
	return p, target
}

// flipMiddleBit damages a file in place.
func flipMiddleBit(path string) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	data[len(data)/2] ^= 1
	return os.WriteFile(path, data, 0o600)
}

func TestArchiveOwnership(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	original, target := archivingPeer(t)
	expire := "CALL datapunk.backup('" + target.Name + "', keep => '1 ms')"

	empty := servertest.NewPeer(t, original.Options.Settings)
	servertest.WantErrorText(t, empty.TryStart(), "has the backups of one")
	empty.Options.Settings, empty.Options.NoCreate = nil, true
	servertest.WantErrorText(t, empty.TryStart(), "--no-create")
	empty.Options.NoCreate = false
	empty.Start().Writer().Refuses(expire, "belongs to another database")

	successor := servertest.RestoredPeer(t, target, original.Options.Settings)
	successor.Options.NoCreate = true
	successor.Start().AwaitLog("belongs to the original", 1)
	db := successor.Writer()
	db.Refuses(expire, "belongs to the original")
	db.Refuses("CALL datapunk.take_over_archive()", "has not been activated")
	db.Do("CREATE TABLE who AS SELECT 'successor'", "CALL datapunk.activate()")
	successor.AwaitLog("can restore any moment", 1)
	original.Writer().Refuses(expire, "another timeline")
	servertest.RestoreAt(t, target, "").Await("TABLE who", "successor")

	original.Writer().Do("CREATE TABLE who AS SELECT 'original'", "CALL datapunk.take_over_archive()")
	db.Refuses(expire, "another timeline")
	if err := os.Remove(target.Name + "/writers/owner"); err != nil {
		t.Fatal(err)
	}
	empty.Writer().Refuses(expire, "belongs to another database")
	original.Stop()
	servertest.RestoreAt(t, target, "").Await("TABLE who", "original")
}

func TestRestoredSubscriptionsPause(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	publisher, original := servertest.NewPeer(t, nil).Start(), servertest.NewPeer(t, nil).Start()
	target, _ := backup.Open(t.TempDir())
	publisher.Writer().Do("CREATE TABLE t (id int PRIMARY KEY); CREATE PUBLICATION p FOR TABLE t",
		"CREATE TABLE u AS SELECT 7 id; CREATE PUBLICATION q FOR TABLE u")
	original.Writer().Do("CREATE TABLE t (id int PRIMARY KEY)", "CREATE SUBSCRIPTION s CONNECTION '"+publisher.URL()+"' PUBLICATION p")
	original.Writer().Await("SELECT srsubstate FROM pg_subscription_rel", "r")
	original.Writer().Do("CALL datapunk.backup('" + target.Name + "')")
	original.Stop()
	original.Options.Settings = map[string]string{"max_logical_replication_workers": "0"}
	original.Start()
	publisher.Writer().Do("INSERT INTO t VALUES (1)")

	restored := servertest.RestoredPeer(t, target, nil).Start()
	restored.AwaitLog("subscriptions are paused", 1)
	db := restored.Writer()
	db.Do("CREATE TABLE u (id int)", "CREATE SUBSCRIPTION own CONNECTION '"+publisher.URL()+"' PUBLICATION q")
	db.Await("TABLE u", "7") // so the launcher has seen the other one too
	db.Await("SELECT subname FROM pg_stat_subscription WHERE pid IS NOT NULL", "own")
	db.Refuses("DROP SUBSCRIPTION s", "restored copy")
	db.Do("CALL datapunk.activate()")
	db.Await("TABLE t", "1")
	original.Writer().Await("SELECT count(*) FROM t", "0")
}

// TestArchiveDamage damages each object of a target in each way. A restore has to give all commits or fail, and the last time
// that verify lists has to be restorable.
func TestArchiveDamage(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	p, target := archivingPeer(t)
	db := p.Writer()
	for i := range 3 {
		db.Do(fmt.Sprintf("CREATE TABLE t%d ()", i))
		if i == 0 {
			db.Do("CALL datapunk.backup()")
		}
		db.Try("CALL datapunk.undrop('none')") // it flushes the archive
	}
	p.Stop()
	whole, err := node.Restore(t.Context(), target, backup.Moment{}, t.TempDir())
	if err != nil || whole.Doubts != nil {
		t.Fatal(whole.Doubts, err)
	}
	for _, folder := range []string{"backups", "stream"} {
		files, _ := os.ReadDir(filepath.Join(target.Name, folder))
		for _, file := range files[len(files)-2:] {
			for how, damage := range map[string]func(string) error{"flipped": flipMiddleBit, "removed": os.Remove} {
				damaged, _ := backup.Open(servertest.CopyDirectory(t, target.Name))
				if err := damage(filepath.Join(damaged.Name, folder, file.Name())); err != nil {
					t.Fatal(err)
				}
				r, err := node.Restore(t.Context(), damaged, backup.Moment{}, t.TempDir())
				if (err == nil) != (folder == "backups") || err == nil && !r.Last.Equal(whole.Last) {
					t.Errorf("%s %s: restored up to %v of %v: %v", file.Name(), how, r.Last, whole.Last, err)
				}
				var last time.Time
				var fault error
				damaged.Verify(t.Context(), func(_ *backup.Manifest, until time.Time) { last = until }, func(err error) { fault = err })
				if err != nil && fault == nil {
					t.Errorf("%s %s: verify finds nothing", file.Name(), how)
				}
				if _, err := node.Restore(t.Context(), damaged, backup.Moment{Time: last}, t.TempDir()); err != nil {
					t.Errorf("%s %s: verify lists %v: %v", file.Name(), how, last, err)
				}
			}
		}
	}
}

func TestRestoreOutsideArchive(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testRestoreOutsideArchive)
}

func testRestoreOutsideArchive(t *testing.T) {
	p, target := archivingPeer(t)
	restore := func(at time.Time) error {
		r, err := node.Restore(t.Context(), target, backup.Moment{Time: at}, t.TempDir())
		if err == nil && r.Doubts != nil {
			return r.Doubts[0]
		}
		return err
	}
	time.Sleep(time.Second)
	idle, archiving := time.Now(), p.Options.Settings
	time.Sleep(time.Second)
	p.Stop()
	time.Sleep(time.Second)
	_, err := node.Restore(t.Context(), target, backup.Moment{Time: time.Now()}, t.TempDir())
	servertest.WantErrorText(t, err, "cannot restore the state")
	p.Options.Settings = nil
	p.Start().AwaitLog("has ended\n", 1)
	p.Writer().Do("CREATE TABLE t ()")
	off := time.Now()
	time.Sleep(time.Second)
	p.Stop()
	p.Options.Settings = archiving
	p.Start().AwaitLog("can restore any moment", 2)
	p.Stop()
	if err := restore(idle); err != nil {
		t.Errorf("an idle time is no gap: %v", err)
	}
	servertest.WantErrorText(t, restore(off), "cannot restore the state")
	servertest.WantErrorText(t, restore(time.Now().Add(time.Hour)), "in the future")
	backups, _ := target.Backups(t.Context())
	os.Remove(filepath.Join(target.Name, backups[len(backups)-1].Name))
	servertest.WantErrorText(t, restore(time.Time{}), "is missing")
}

func TestRetentionIsCareful(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	p, dir := servertest.NewPeer(t, map[string]string{"autovacuum": "off"}).Start(), t.TempDir()
	db, expire := p.Writer(), "CALL datapunk.backup('"+dir+"', keep => '1 ms')"
	db.Do(expire)
	chunks, _ := filepath.Glob(dir + "/chunks/*")
	for _, name := range chunks {
		flipMiddleBit(name)
	}
	foreign := []string{"chunks/film.ts", "chunks/" + strings.Repeat("a", 64), "backups/README"}
	for _, name := range foreign {
		os.WriteFile(filepath.Join(dir, name), []byte("foreign"), 0o600)
	}
	db.Refuses("CALL datapunk.backup('"+dir+"', keep => '2')", "needs a unit")
	db.Do(expire, expire)
	target, _ := backup.Open(dir)
	servertest.RestoreAt(t, target, "") // the damaged chunks were not reused
	for _, name := range foreign {
		if _, err := os.Stat(filepath.Join(dir, name)); err != nil {
			t.Error(err)
		}
	}
	db.Do("CREATE TABLE t AS SELECT g, md5(g::text) FROM generate_series(1, 20000) g", "CHECKPOINT")
	largest, size := "", int64(0)
	files, _ := filepath.Glob(p.Options.Data + "/rows/*.sst")
	for _, name := range files {
		if info, err := os.Stat(name); err == nil && info.Size() > size {
			largest, size = name, info.Size()
		}
	}
	if err := flipMiddleBit(largest); err != nil {
		t.Fatal(err)
	}
	db.Refuses(expire, "cannot back up a damaged file")
}

func TestTypedRetentionNeedsUnit(t *testing.T) {
	testsize.Slow(t)
	db := servertest.StartRestartable(t, nil).Restart()
	call := "CALL datapunk.backup('" + t.TempDir() + "', keep => "
	db.Refuses(call+"interval '7')", "needs a unit")
	db.Refuses(call+"'7'::interval)", "needs a unit")
	db.Do(call+"interval '7' day)", call+"interval '7 days')")
}
