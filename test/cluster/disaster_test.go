package cluster

import (
	"errors"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/backup"
	"datapunk/server/node"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

var quickElection = map[string]string{"datapunk.election_timeout": "1s"}

func stopAll(peers ...*servertest.Peer) {
	var stopping sync.WaitGroup
	for _, p := range peers {
		stopping.Go(p.Stop)
	}
	stopping.Wait()
}

func TestRecoveryFencesOldMembers(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testRecoveryFencesOldMembers)
}

func testRecoveryFencesOldMembers(t *testing.T) {
	target := t.TempDir()
	a, b, c := servertest.StartCluster(t, map[string]string{"datapunk.archive": target, "datapunk.election_timeout": "1s"})
	a.AwaitLog("can restore", 1)
	c.Stop()
	a.Writer().Do("CREATE TABLE lost ()")
	_, err := node.RecoverWith(c.Options, false)
	servertest.WantErrorText(t, err, "still has a leader")
	stopAll(a, b)
	if _, err := node.RecoverWith(c.Options, false); err != nil {
		t.Fatal(err)
	}
	unaware := map[*servertest.Peer]string{a: servertest.CopyDirectory(t, a.Options.Data), b: servertest.CopyDirectory(t, b.Options.Data)}

	c.Start().AwaitLog("can restore", 1)
	address := a.Options.Listen
	a.Options.Listen = "127.0.0.1:0"
	awaitFenced(a.Start()) // by calling the recovered node
	c.Stop()
	servertest.WantErrorText(t, a.TryStart(), "is fenced")

	c.Options.Listen = "127.0.0.1:0"
	c.Start()
	awaitFenced(b.Start()) // by being called
	c.Stop()

	a.Options.Listen = address
	for p, data := range unaware {
		p.Options.Data = data
		p.Start()
	}
	select { // whichever leads finds the archive taken over
	case err = <-a.Node.Failed():
	case err = <-b.Node.Failed():
	case <-time.After(30 * time.Second):
	}
	servertest.WantErrorText(t, err, "is fenced")
}

func TestEmptiedMemberIsFenced(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testEmptiedMemberIsFenced)
}

func testEmptiedMemberIsFenced(t *testing.T) {
	a := servertest.NewPeer(t, quickElection).Start()
	b := a.AddMember()
	b.Reader().Do("SELECT 1")
	a.Stop()
	a.Options.Data = t.TempDir()
	a.Start().AwaitLog("this node is fenced", 1)
	stopAll(a, b)
	_, err := nodetest.Dial(t.Context(), a.Start().URL())
	if servertest.WantErrorText(t, err, "is fenced"); a.Status("/primary") == http.StatusOK {
		t.Error("it poses as the primary")
	}
	admin := servertest.Dial(t, adminURL(a))
	admin.Await("SELECT state FROM datapunk.health WHERE name = 'identity'", "failing")
	admin.Do("CALL datapunk.activate()")
	b.Start()
	admin.Await("SELECT state FROM datapunk.health WHERE name = 'identity'", "warning")
	a.Writer().Do("CREATE TABLE t ()")
}

func TestFenceNeedsThePassword(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testFenceNeedsThePassword)
}

func testFenceNeedsThePassword(t *testing.T) {
	a := servertest.NewPeer(t, quickElection).Start()
	a.AddMember().Reader().Do("SELECT 1")
	a.Writer().Do("ALTER ROLE postgres PASSWORD 'of the cluster'")
	time.Sleep(time.Second) // until the follower has it
	for _, password := range []string{"another", "of the cluster"} {
		a.Stop()
		a.Options.Data, a.Options.Password = t.TempDir(), password
		a.Start()
		time.Sleep(time.Minute)
		a.AwaitLog("but this node is in no cluster", 1)
		if fenced := a.Status("/primary") != http.StatusOK; fenced != (password == "of the cluster") {
			t.Errorf("with the password %q: fenced is %v", password, fenced)
		}
	}
}

func TestIntendedDatabaseIsNotFenced(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testIntendedDatabaseIsNotFenced)
}

func testIntendedDatabaseIsNotFenced(t *testing.T) {
	a := servertest.NewPeer(t, quickElection).Start()
	a.AddMember().Reader().Do("SELECT 1")
	a.Stop()
	for _, noCreate := range []bool{true, false} {
		single := servertest.NewPeer(t, nil).Start()
		if !noCreate {
			single.Writer().Do("CALL datapunk.activate()")
		}
		single.Stop()
		single.Options.Listen, single.Options.NoCreate = a.Options.Listen, noCreate
		single.Start().AwaitLog("but this node is in no cluster", 1)
		db := single.Writer()
		db.Do("CREATE TABLE t ()")
		db.Await("SELECT state FROM datapunk.health WHERE name = 'identity'", "warning")
		single.Stop()
	}
}

func TestAllAddressesChange(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testAllAddressesChange)
}

func testAllAddressesChange(t *testing.T) {
	a, b, c := servertest.StartCluster(t, quickElection, "CREATE TABLE t AS SELECT 1")
	stopAll(a, b, c)
	a.Options.Listen, b.Options.Listen, c.Options.Listen = "127.0.0.1:0", c.Options.Listen, "127.0.0.1:0"
	a.Start()
	b.Options.Join, c.Options.Join = a.Options.Listen, a.Options.Listen
	b.Start()
	c.Start().AwaitHealthy()
	a.LocalReader().Await("SELECT address FROM datapunk.nodes ORDER BY id", a.Options.Listen+" "+b.Options.Listen+" "+c.Options.Listen)
	c.Writer().Do("INSERT INTO t VALUES (2)")
}

func TestClusterWideArchive(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testClusterWideArchive)
}

func testClusterWideArchive(t *testing.T) {
	target, _ := backup.Open(t.TempDir() + "/target")
	a := servertest.NewPeer(t, nil).Start()
	a.Options.Settings = map[string]string{"max_prepared_transactions": "5"}
	b := a.AddMember()
	b.Reader().Await("SELECT count(*) FROM datapunk.health WHERE detail LIKE 'max_prepared_transactions is 0 on node 1%'", "1")
	b.Reader().Do("ALTER SYSTEM SET datapunk.voters = 2", "SELECT pg_reload_conf()")
	a.Writer().Do("ALTER SYSTEM SET datapunk.archive = '"+target.Name+"'", "SELECT pg_reload_conf()")
	a.AwaitHealthy()
	a.AwaitLog("can restore", 1)
	db := b.Lead()
	db.Await("SHOW datapunk.archive", target.Name)
	db.Do("CREATE TABLE t AS SELECT 1")
	a.Reader().Await("SELECT state, archived_through > '"+db.Now()+"', last_backup < now() FROM datapunk.archive_status", "archiving|t|t")
	servertest.RestoreAt(t, target, "").Await("SELECT *, current_setting('datapunk.archive') FROM t", "1|")

	if err := os.Rename(target.Name, target.Name+".unmounted"); err != nil {
		t.Fatal(err)
	}
	db.Do("DROP TABLE t")
	a.Reader().Await("SELECT state FROM datapunk.health WHERE name = 'archive'", "failing")
	db.Do("ALTER SYSTEM RESET datapunk.archive", "SELECT pg_reload_conf()")
	a.Lead().Await("SELECT state FROM datapunk.archive_status", "off")
}

func TestLosingTheMajority(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	a, b, c := servertest.StartCluster(t, quickElection, "CREATE TABLE t (n int); CREATE ROLE plain LOGIN")
	db := a.Lead()
	c.Stop()
	db.Refuses("CALL datapunk.remove_node('2')", "no majority")
	b.Stop()
	db.Refuses("INSERT INTO t VALUES (1)", "FATAL")
	a.AwaitLog("no longer the leader", 1)
	for user, told := range map[string]bool{"postgres": true, "plain": false} {
		var refusal *pgconn.PgError
		conn, err := nodetest.Dial(t.Context(), adminURL(a)+"&user="+user)
		if err == nil {
			conn.Close(t.Context())
			t.Skip("the leader had given up before the commit, so its store is open")
		}
		if !errors.As(err, &refusal) || !strings.Contains(refusal.Detail, "node 2") || strings.Contains(refusal.Detail, b.Options.Listen) != told {
			t.Errorf("status as %s: %v, %+v", user, err, refusal)
		}
	}
}

func TestFollowerSessions(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testFollowerSessions)
}

func testFollowerSessions(t *testing.T) {
	a := servertest.NewPeer(t, map[string]string{"datapunk.voters": "1"}).Start()
	b, db := a.AddMember(), a.Writer()

	monitor := b.Writer()
	monitor.Do("SET application_name = monitor", "BEGIN")
	monitor.Await("SELECT pg_is_in_recovery()::int AS standby, current_setting('application_name')", "1|monitor")
	monitor.Do("SAVEPOINT still_in_the_transaction")
	b.Writer().Do("SET application_name = writer", "BEGIN", "CREATE ROLE sam LOGIN; CREATE ROLE staff", "COMMIT")

	const denied = "permission denied"
	const secured = "GRANT SELECT ON s.t TO sam; ALTER TABLE s.t ENABLE ROW LEVEL SECURITY; "
	for _, c := range []struct{ grant, revoke, want string }{
		{"ALTER ROLE sam SUPERUSER", "ALTER ROLE sam NOSUPERUSER", denied},
		{"GRANT SELECT ON s.t TO sam", "REVOKE SELECT ON s.t FROM sam", denied},
		{"GRANT SELECT (n) ON s.t TO sam", "REVOKE SELECT (n) ON s.t FROM sam", denied},
		{"GRANT SELECT ON s.t TO staff; GRANT staff TO sam", "REVOKE staff FROM sam", denied},
		{"ALTER TABLE s.t OWNER TO sam", "ALTER TABLE s.t OWNER TO staff", denied},
		{"GRANT SELECT ON s.t TO sam", "REVOKE USAGE ON SCHEMA s FROM PUBLIC", denied},
		{"GRANT SELECT ON s.t TO sam", "REVOKE EXECUTE ON FUNCTION s.f FROM PUBLIC", denied},
		{"GRANT SELECT ON s.t TO sam", secured + "CREATE POLICY p ON s.t USING (n = 1)", "1"},
		{secured + "ALTER ROLE sam BYPASSRLS", "ALTER ROLE sam NOBYPASSRLS", "0"},
		{secured + "CREATE POLICY p ON s.t USING (true)", "ALTER TABLE s.t ADD shown bool; ALTER POLICY p ON s.t USING (shown)", "0"},
		{"GRANT SELECT ON s.t TO sam", "DELETE FROM s.t; ALTER TABLE s.t ALTER n TYPE text", "2"},
	} {
		db.Do(`CREATE SCHEMA s; GRANT USAGE ON SCHEMA s TO PUBLIC; CREATE TABLE s.t AS SELECT generate_series(1, 2) n;
			CREATE FUNCTION s.f(int) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN $1; END'`, c.grant)
		sam := servertest.Dial(t, b.URL()+"&user=sam&default_transaction_read_only=on&datapunk.max_staleness=0")
		const query = "SELECT count(s.f(n)) FROM s.t"
		sam.Do("BEGIN ISOLATION LEVEL REPEATABLE READ")
		sam.Await(query, "2")
		db.Do(c.revoke)
		b.Reader() // it has the commit once a new session is open
		if got, err := sam.Try(query); got != c.want && (err == nil || c.want != denied || !strings.Contains(err.Error(), denied)) {
			t.Errorf("after %s: %s, %v", c.revoke, got, err)
		}
		db.Do("DROP SCHEMA s CASCADE")
	}

	old := servertest.Dial(t, b.URL()+"&user=sam")
	db.Do("DROP ROLE sam; CREATE ROLE sam LOGIN")
	b.Reader()
	old.Refuses("SELECT pg_is_in_recovery()", "dropped or renamed")

	a.Stop() // the follower cannot know now whether it has all commits
	_, err := nodetest.Dial(t.Context(), b.URL()+"&default_transaction_read_only=on&datapunk.max_staleness=1h&connect_timeout=1")
	if timeout := net.Error(nil); !errors.As(err, &timeout) || !timeout.Timeout() {
		t.Errorf("a new session without a leader: %v", err)
	}
}

// adminURL connects as datapunk status does.
func adminURL(p *servertest.Peer) string {
	return p.URL() + "&default_transaction_read_only=on&datapunk.max_staleness=-1&application_name=" +
		strings.ReplaceAll(node.AdminApplication, " ", "%20")
}

// awaitFenced waits until a member stops because its cluster was replaced.
func awaitFenced(p *servertest.Peer) {
	p.Helper()
	select {
	case err := <-p.Node.Failed():
		servertest.WantErrorText(p.T, err, "is fenced")
	case <-time.After(30 * time.Second):
		p.Error("the node goes on")
	}
	p.Stop()
}
