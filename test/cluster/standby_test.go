package cluster

import (
	"errors"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

// A follower that began or ended a prepared transaction by itself would have other rows than the leader.
func TestFollowerLeavesPreparedAlone(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testFollowerLeavesPreparedAlone)
}

func testFollowerLeavesPreparedAlone(t *testing.T) {
	a, b, c := servertest.StartCluster(t, nil, "CREATE TABLE t (id int PRIMARY KEY)")
	db, read := a.Writer(), b.Reader()
	db.Do("BEGIN; INSERT INTO t VALUES (1); PREPARE TRANSACTION 'one'", "BEGIN; INSERT INTO t VALUES (2); PREPARE TRANSACTION 'two'")
	read.Await("SELECT count(*) FROM pg_prepared_xacts", "2")
	read.Refuses("COMMIT PREPARED 'one'", "cannot execute COMMIT PREPARED during recovery")
	read.Refuses("ROLLBACK PREPARED 'two'", "cannot execute ROLLBACK PREPARED during recovery")
	db.Do("ROLLBACK PREPARED 'one'", "COMMIT PREPARED 'two'")
	read.Refuses("BEGIN; PREPARE TRANSACTION 'own'", "cannot execute PREPARE TRANSACTION during recovery")
	db.Do("BEGIN; INSERT INTO t VALUES (3); PREPARE TRANSACTION 'own'", "COMMIT PREPARED 'own'")
	servertest.WantSameOn(db, "SELECT id FROM t ORDER BY id", b, c)

	read.Do("ROLLBACK", "BEGIN", "TABLE t")
	b.Lead()
	read.Refuses("PREPARE TRANSACTION 'late'", "during recovery")
	read.Await("SELECT count(*) FROM pg_prepared_xacts", "0")
}

// A follower refuses what it could only pretend to do.
func TestFollowerPretendsNothing(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testFollowerPretendsNothing)
}

func testFollowerPretendsNothing(t *testing.T) {
	_, b, _ := servertest.StartCluster(t, nil, "CREATE TABLE t (id int PRIMARY KEY)")
	read := b.Reader()
	for _, sql := range []string{"REINDEX TABLE t", "CLUSTER", "BEGIN; LOCK t", "BEGIN; LOCK t IN SHARE MODE", "DO 'BEGIN LOCK t; END'"} {
		read.Refuses(sql, "during recovery")
		read.Do("ROLLBACK")
	}
	read.Do("BEGIN; LOCK t IN ACCESS SHARE MODE; LOCK t IN ROW EXCLUSIVE MODE; COMMIT")
}

// Clients find a standby, and an operator switches over, whatever the default isolation is.
func TestSerializableProbe(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testSerializableProbe)
}

func testSerializableProbe(t *testing.T) {
	_, b, _ := servertest.StartCluster(t, nil, "CREATE TABLE t (id int)")
	url := b.URL() + "&default_transaction_isolation=serializable"
	read := servertest.Dial(t, url+"&target_session_attrs=standby")
	read.Refuses("TABLE t", "hot standby")
	read.Do("BEGIN ISOLATION LEVEL REPEATABLE READ", "TABLE t", "COMMIT")
	read.Do("SET default_transaction_isolation = 'repeatable read'", "TABLE t")
	carried := b.Writer()
	carried.Do("SELECT 1")
	var refusal *pgconn.PgError
	if _, err := carried.Try("SELECT pg_promote()"); !errors.As(err, &refusal) || !strings.Contains(refusal.Hint, "first statement") {
		t.Errorf("pg_promote as a second statement: %#v", err)
	}
	if got := servertest.Dial(t, url).Do("SELECT pg_promote()"); got != "t" {
		t.Errorf("pg_promote gives %s", got)
	}
}

const sharedValues = `CREATE TABLE t (id int PRIMARY KEY, f float8, b bytea);
	INSERT INTO t SELECT g, 1 / 7.0, '\x00ff' FROM generate_series(1, 3000) g; GRANT SELECT ON t TO PUBLIC; ANALYZE t`

// Shares go by the session that they work for, and not by what holds for a new session of the superuser.
func TestSharesAreNoLogins(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	a, _, _ := servertest.StartCluster(t, nil, "CREATE DATABASE shop CONNECTION LIMIT 2", "CREATE ROLE clerk LOGIN")
	admin, db := a.Writer(), servertest.Dial(t, strings.Replace(a.URL(), "/postgres?", "/shop?", 1))
	admin.Await("SELECT count(*) FROM datapunk.nodes WHERE version IS NOT NULL", "3")
	db.Do(sharedValues, "SET extra_float_digits = -12; SET bytea_output = escape")
	wantDistributed(db, "SELECT textin(float8out(f)), textin(byteaout(b)), count(*) FROM t GROUP BY 1, 2", `0.143|\000\377|3000`)

	var long sync.WaitGroup
	long.Go(func() { db.Refuses("SELECT count(*) FROM t x, t y, t z WHERE x.f + y.f + z.f > 0", "user request") })
	admin.Await("SELECT count(*) > 0 FROM pg_stat_activity WHERE backend_type = 'parallel worker'", "t")
	if second, err := nodetest.Dial(t.Context(), strings.Replace(db.URL, "postgres@", "clerk@", 1)); err != nil {
		t.Errorf("a second client beside a share: %v", err)
	} else {
		second.Close(t.Context())
	}
	db.Conn.CancelRequest(t.Context())
	long.Wait()

	for _, sql := range []string{"ALTER DATABASE shop SET role = clerk", "ALTER DATABASE shop ALLOW_CONNECTIONS false", "ALTER ROLE postgres NOLOGIN"} {
		admin.Do(sql)
		wantDistributed(db, "SELECT count(*) FROM t", "3000")
	}
}

// A follower's session does not keep its database from being renamed. Its shares must not read the one that has the name now.
func TestSharesAfterRename(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testSharesAfterRename)
}

func testSharesAfterRename(t *testing.T) {
	a, b, _ := servertest.StartCluster(t, nil, "CREATE DATABASE shop")
	shop := func(url string) *servertest.Client {
		return servertest.Dial(t, strings.Replace(url, "/postgres?", "/shop?", 1))
	}
	db := shop(a.URL())
	db.Do(sharedValues)
	db.Conn.Close(t.Context())
	read := shop(b.Reader().URL)
	a.Writer().Do("ALTER DATABASE shop RENAME TO old", "CREATE DATABASE shop TEMPLATE old")
	shop(a.URL()).Do("DELETE FROM t")
	b.Lead().Await("SELECT count(*) FROM datapunk.nodes WHERE version IS NOT NULL AND state = 'ready'", "3")
	wantDistributed(read, "SELECT count(*) FROM t", "3000")
}

// pg_stat_ssl tells of the client's own connection, and not of the link that carries its session.
func TestTLSShown(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testTLSShown)
}

func testTLSShown(t *testing.T) {
	a, b, _ := servertest.StartCluster(t, nil)
	const sql = "SELECT concat_ws(',', ssl, version, left(cipher, 4), bits IN (128, 256)) FROM pg_stat_ssl WHERE pid = pg_backend_pid()"
	for _, p := range []*servertest.Peer{a, b} {
		for mode, want := range map[string]string{"disable": "f", "require": "t,TLSv1.3,TLS_,t"} {
			if got := servertest.Dial(t, strings.Replace(p.URL(), "disable", mode, 1)).Do(sql); got != want {
				t.Errorf("with sslmode=%s at %s: %s, want %s", mode, p.Options.Listen, got, want)
			}
		}
	}
}

// wantDistributed fails the test unless a query runs on several nodes and returns the given rows.
func wantDistributed(e *servertest.Client, sql, want string) {
	e.Helper()
	e.Do("SET datapunk.distribute = always")
	if plan := e.Do("EXPLAIN " + sql); !strings.Contains(plan, "datapunk.shares") {
		e.Errorf("%s is not shared: %s", sql, plan)
	}
	if got, err := e.Try(sql); got != want || err != nil {
		e.Errorf("%s: %s, %v, want %s", sql, got, err, want)
	}
}
