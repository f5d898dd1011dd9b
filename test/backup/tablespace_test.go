package backup

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/node"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

const (
	syncTablespaces = "CALL datapunk.sync_tablespaces()"
	sumOfTrips      = "SELECT count(*), sum(hashtext(note)) FROM trips"
)

// startWithTrips returns a node whose table trips is in the tablespace cold, between two local tables, and the table's checksum.
func startWithTrips(t *testing.T, location string) (*nodetest.Node, string) {
	n := nodetest.Start(t, "autovacuum=off", "datapunk.tablespace_retention=0", "datapunk.tablespace_timeout=2s")
	n.Run("CREATE TABLESPACE cold LOCATION '" + location + "'")
	for _, table := range []string{"below", "trips", "above"} {
		n.Run(fmt.Sprintf(`CREATE TABLE %s (id int PRIMARY KEY, note text); INSERT INTO %[1]s SELECT g, md5(g::text) FROM generate_series(1, 5000) g`, table))
	}
	for _, sql := range []string{"CHECKPOINT", "ALTER TABLE trips SET (datapunk.columnar = on)", "VACUUM trips", "ALTER TABLE trips SET TABLESPACE cold", syncTablespaces} {
		n.Run(sql)
	}
	n.Want("SELECT relation, pending_bytes, segment_bytes > 0, local_bytes < cold_bytes / 2 FROM datapunk.storage_report WHERE cold_bytes > 0", "trips|0|t|t")
	return n, n.Run(sumOfTrips)
}

// checkOutage restarts a node whose tablespace is down, and then ends the outage.
func checkOutage(n *nodetest.Node, sum string, end func()) {
	n.Restart()
	n.Fails(sumOfTrips, "is unavailable")
	n.Run("INSERT INTO below SELECT g FROM generate_series(9000, 5001, -1) g ON CONFLICT DO NOTHING; UPDATE above SET note = 'x'")
	n.Run("CHECKPOINT")
	n.Run("VACUUM below, above")
	n.Want("SELECT state, (SELECT count(*) FROM datapunk.corruption) FROM datapunk.tablespaces", "failing|0")
	n.Want("SELECT state FROM datapunk.health WHERE name = 'tablespaces'", "warning")
	n.Run("ALTER TABLE trips SET TABLESPACE pg_default")
	n.Fails("DROP TABLESPACE cold", "is unavailable")
	n.Run("ALTER TABLE trips SET TABLESPACE cold")
	end()
	n.Want(sumOfTrips, sum)
	n.Fails("INSERT INTO trips VALUES (2500)", "duplicate key")
	n.Run("CALL datapunk.check()")
}

func TestTablespaceOnDisk(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "disk")
	nodetest.Must(t, os.Mkdir(dir, 0o700))
	n, sum := startWithTrips(t, dir)
	backup := "CALL datapunk.backup('" + t.TempDir() + "')"
	n.Run(backup)
	nodetest.Must(t, os.Rename(dir, dir+"-unmounted"))
	n.Run(backup) // it has the cold files already
	n.Fails("CALL datapunk.backup('"+t.TempDir()+"')", "is unavailable")
	checkOutage(n, sum, func() { nodetest.Must(t, os.Rename(dir+"-unmounted", dir)) })
	n.Run("ALTER TABLE above SET TABLESPACE cold")
	n.Run(syncTablespaces)
	n.Run("DROP TABLE above; ALTER TABLE trips SET TABLESPACE pg_default")
	n.Run("DROP TABLESPACE cold")
	nodetest.Must(t, os.RemoveAll(dir))
	n.Want(sumOfTrips, sum)
	n.Run("CALL datapunk.check()")
}

func TestTablespaceUnmountedBeforeFirstMove(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n, dir := nodetest.Start(t), filepath.Join(t.TempDir(), "disk")
	nodetest.Must(t, os.Mkdir(dir, 0o700))
	n.Run("CREATE TABLESPACE cold LOCATION '" + dir + "'")
	nodetest.Must(t, os.Rename(dir, dir+"-unmounted"))
	nodetest.Must(t, os.Mkdir(dir, 0o700))
	n.Restart()
	n.Run("CREATE TABLE t TABLESPACE cold AS SELECT generate_series(1, 1000)")
	n.Fails(syncTablespaces, "mount its disk")
	n.Want("SELECT state FROM datapunk.health WHERE name = 'tablespaces'", "warning")
	nodetest.Must(t, os.Remove(dir)) // it is empty
	nodetest.Must(t, os.Rename(dir+"-unmounted", dir))
	n.Run(syncTablespaces)
}

func TestTablespaceIsMarkedByFollower(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, func(t *testing.T) {
		a, b, _ := servertest.StartCluster(t, nil)
		dir := t.TempDir()
		marker := filepath.Join(dir, "datapunk-tablespace")
		b.Stop()
		a.Writer().Do("CREATE TABLESPACE cold LOCATION '" + dir + "'")
		time.Sleep(2 * time.Second)
		nodetest.Must(t, os.Remove(marker)) // as on the disk of another machine
		b.Start().Reader().Await("SELECT count(*) FROM pg_tablespace WHERE spcname = 'cold'", "1")
		time.Sleep(2 * time.Second)
		_, err := os.Stat(marker)
		nodetest.Must(t, err)
	})
}

func TestTablespaceInStalledBucket(t *testing.T) {
	pid, err := strconv.Atoi(os.Getenv("TIER_PID"))
	if err != nil {
		t.Skip("needs SeaweedFS: make tiers")
	}
	n, sum := startWithTrips(t, os.Getenv("TIER_LOCATION"))
	n.Fails("CREATE TABLESPACE b LOCATION 's3://tiers/../b'", "must have the form")
	n.Fails("ALTER TABLESPACE cold SET (storage_class = 'GLACIER')", "invalid value")
	nodetest.Must(t, syscall.Kill(pid, syscall.SIGSTOP))
	defer syscall.Kill(pid, syscall.SIGCONT)
	checkOutage(n, sum, func() {
		nodetest.Must(t, syscall.Kill(pid, syscall.SIGCONT))
		n.Await("SELECT state FROM datapunk.tablespaces", "ok")
	})
}

func TestTablespacePolicy(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run("CREATE TABLESPACE cold LOCATION '" + t.TempDir() + "'")
	n.Fails("ALTER TABLESPACE cold SET (storage_class = 'STANDARD')", "requires an s3:// location")
	link := filepath.Join(t.TempDir(), "link")
	nodetest.Must(t, os.Symlink(filepath.Join(n.Run("SHOW data_directory"), "rows"), link))
	n.Run("CREATE TABLESPACE inside LOCATION '" + link + "'")
	n.Want("SELECT name, state FROM datapunk.tablespaces ORDER BY 1", "cold|ok", "inside|label")
	n.Run("CREATE ROLE al LOGIN; CREATE ROLE bo LOGIN; GRANT CREATE ON SCHEMA public TO al")
	al, bo := n.As("al"), n.As("bo")
	al.Run(`CREATE TABLE t (at date, k text) PARTITION BY RANGE (at); CREATE INDEX ON t (k);
		CREATE TABLE "Old" PARTITION OF t FOR VALUES FROM (MINVALUE) TO ('2001-01-01');
		CREATE TABLE split PARTITION OF t FOR VALUES FROM ('2001-01-01') TO ('2002-01-01') PARTITION BY RANGE (k);
		CREATE TABLE sub PARTITION OF split FOR VALUES FROM ('a') TO ('z');
		CREATE TABLE recent PARTITION OF t FOR VALUES FROM ('2002-01-01') TO (current_date - 80);
		CREATE TABLE future PARTITION OF t FOR VALUES FROM (current_date) TO (MAXVALUE); CREATE TABLE rest PARTITION OF t DEFAULT`)
	const add, remove = "SELECT datapunk.add_tiering_policy('t', after => '90 days', tablespace => 'cold', schedule => '1s')", "SELECT datapunk.remove_tiering_policy('t')"
	bo.Fails(add, "must be owner")
	al.Fails(add, "permission denied for tablespace")
	al.Fails("SELECT datapunk.add_tiering_policy('split', '1 day', 'cold')", "ranges of a date")
	al.Fails("SELECT datapunk.add_tiering_policy('t', '1 day', 'none')", "does not exist")
	n.Run("GRANT CREATE ON TABLESPACE cold TO al")
	al.Run(add)
	al.Fails(add, "already has")
	al.Want("TABLE datapunk.tiering_policies", "t|90 days|cold|00:00:01|al")
	al.Await("SELECT relname FROM pg_class WHERE reltablespace > 16000 ORDER BY 1", "Old", "Old_k_idx", "sub", "sub_k_idx")
	bo.Want("SELECT count(*) FROM datapunk.storage_report", "0")
	bo.Fails(remove, "must be owner")
	al.Run(remove)
	al.Fails(remove, "has no tiering policy")
}

// A standby has to outlive its primary's disks, so it keeps all tablespaces in its data directory.
func TestStandbyLeavesTablespacesAlone(t *testing.T) {
	testsize.Slow(t)
	location := t.TempDir()
	_, primary, target := servertest.StartArchiving(t)
	primary.Do("CREATE TABLESPACE cold LOCATION '"+location+"'", "CREATE TABLE trips (id int PRIMARY KEY, note text) TABLESPACE cold",
		"INSERT INTO trips SELECT g, md5(g::text) FROM generate_series(1, 5000) g", syncTablespaces, "CALL datapunk.backup()")
	before, err := os.ReadDir(location)
	nodetest.Must(t, err)

	dir := t.TempDir()
	_, err = node.RestoreStandby(t.Context(), target, dir)
	nodetest.Must(t, err)
	standby := servertest.Dial(t, servertest.StartAt(t, dir))
	standby.Await(sumOfTrips, primary.Do(sumOfTrips))
	standby.Do(syncTablespaces)
	if after, err := os.ReadDir(location); err != nil || len(after) != len(before) {
		t.Errorf("the location had %v, and now has %v: %v", before, after, err)
	}
}
