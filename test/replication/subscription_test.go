package replication

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/config"
	"datapunk/server/servertest"
)

var subscriptionCases = map[string]func(servertest.Pair){
	"rows": func(p servertest.Pair) {
		p.Both(`CREATE TYPE mood AS ENUM ('sad', 'ok'); CREATE TYPE pair AS (a int, b text); CREATE EXTENSION citext; CREATE SCHEMA "Odd Schema";
			CREATE TABLE t (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, m mood, p pair, j jsonb, ts timestamptz, f float8, b bytea, a text[], long text, g int GENERATED ALWAYS AS (id * 2) STORED);
			CREATE TABLE "Odd Schema"."T's" ("the key" citext PRIMARY KEY, "select" varchar(3))`)
		fill := `INSERT INTO t (m, p, j, ts, f, b, a, long) SELECT 'ok', (g, 'x,"y')::pair, '{"a": [1]}', '2020-01-02 03:04:05.6+02', 1 / 3.0, '\x00ff', '{"",NULL}',
			(SELECT string_agg(md5(i::text), E'\t\n\\') FROM generate_series(1, 500) i) FROM generate_series(1, 20) g`
		p.Pub.Do(fill, `INSERT INTO "Odd Schema"."T's" VALUES ('A', ''), ('b', NULL)`, "CREATE PUBLICATION p FOR ALL TABLES")
		p.Subscribe("p", "")
		all := []string{"SELECT md5(t::text) FROM t ORDER BY id", `SELECT *, "select" IS NULL FROM "Odd Schema"."T's" ORDER BY 1`}
		awaitEqual(p, all...)
		for _, mode := range []string{"false", "true"} {
			p.Sub.Do("ALTER SUBSCRIPTION s SET (binary = " + mode + ")")
			p.Pub.Do(fill, "UPDATE t SET m = 'sad' WHERE id % 3 = 0", "UPDATE t SET id = DEFAULT WHERE id % 7 = 0", "DELETE FROM t WHERE id % 5 = 0",
				`UPDATE "Odd Schema"."T's" SET "the key" = "the key" || 'é'`, `INSERT INTO "Odd Schema"."T's" VALUES ('`+mode+`', '')`)
			awaitEqual(p, all...)
		}
		p.Pub.Do("BEGIN; TRUNCATE t; INSERT INTO t DEFAULT VALUES; COMMIT")
		awaitEqual(p, all...)
		awaitCaughtUp(p)
		p.Sub.Await("SELECT count(pid) FROM pg_stat_subscription WHERE subname = 's' AND received_lsn IS NOT NULL", "1")
		p.Sub.Do("DROP SUBSCRIPTION s")
		p.Pub.Await("SELECT count(*) FROM pg_replication_slots WHERE database = current_database()", "0")
		p.Sub.Await("SELECT (SELECT count(*) FROM pg_replication_origin), count(*) FROM pg_subscription_rel", "0|0")
	},
	"without keys": func(p servertest.Pair) {
		p.Both("CREATE TABLE t (a int, b text)")
		p.Pub.Do("ALTER TABLE t REPLICA IDENTITY FULL", "INSERT INTO t VALUES (1, 'x'), (1, 'x'), (1, 'x'), (2, NULL), (2, NULL)", "CREATE PUBLICATION p FOR TABLE t")
		p.Subscribe("p", "")
		p.Pub.Do("DELETE FROM t WHERE ctid = (SELECT min(ctid) FROM t WHERE a = 1)", "UPDATE t SET a = 3 WHERE ctid = (SELECT min(ctid) FROM t WHERE b IS NULL)")
		p.Sub.Await("SELECT * FROM t ORDER BY 1", "1|x 1|x 2| 3|")
	},
	"values that are rounded or have no plain equality": func(p servertest.Pair) {
		p.Both("CREATE TYPE mood AS ENUM ('ok'); CREATE DOMAIN felt AS mood")
		p.Pub.Do(`CREATE TABLE keyed (k numeric PRIMARY KEY, v int); CREATE TABLE whole (at timestamp, f felt, v int); ALTER TABLE whole REPLICA IDENTITY FULL;
			INSERT INTO keyed VALUES (1.23, 1), (2.26, 2); CREATE PUBLICATION p FOR ALL TABLES`)
		p.Sub.Do("CREATE TABLE keyed (k numeric(5, 1) PRIMARY KEY, v int); CREATE TABLE whole (at timestamp(0), f felt, v int)")
		p.Subscribe("p", "")
		p.Pub.Do("INSERT INTO whole VALUES ('2020-01-01 00:00:00.7', 'ok', 1)", "UPDATE whole SET v = 2; UPDATE keyed SET v = v + 10; DELETE FROM keyed WHERE v = 11")
		p.Sub.Await("SELECT * FROM keyed, whole", "2.3|12|2020-01-01 00:00:01|ok|2")
	},
	"deferrable keys": func(p servertest.Pair) {
		p.Both(`CREATE TABLE t (id int PRIMARY KEY DEFERRABLE, v int); CREATE TABLE x (id int PRIMARY KEY, r int4range, EXCLUDE USING gist (r WITH &&) DEFERRABLE)`)
		p.Pub.Do(`ALTER TABLE t REPLICA IDENTITY FULL; INSERT INTO t VALUES (1, 1), (2, 2), (3, 3); INSERT INTO x VALUES (1, '[1,2)'), (2, '[2,3)');
			CREATE PUBLICATION p FOR ALL TABLES`)
		p.Subscribe("p", "")
		p.Pub.Do("UPDATE t SET id = 4 - id", "UPDATE x SET r = int4range(3 - id, 4 - id)")
		awaitEqual(p, "TABLE t ORDER BY 1", "TABLE x ORDER BY 1")
	},
	"truncated after a swap": func(p servertest.Pair) {
		p.Both(`CREATE TABLE t (id int PRIMARY KEY, v int UNIQUE DEFERRABLE);
			CREATE TABLE u (id int PRIMARY KEY, v int UNIQUE DEFERRABLE INITIALLY DEFERRED)`)
		p.Sub.Do(`CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
			CREATE CONSTRAINT TRIGGER c AFTER UPDATE ON t DEFERRABLE FOR EACH ROW EXECUTE FUNCTION f(); ALTER TABLE t ENABLE ALWAYS TRIGGER c`)
		p.Pub.Do("INSERT INTO t VALUES (1, 1), (2, 2); INSERT INTO u TABLE t; CREATE PUBLICATION p FOR ALL TABLES")
		p.Subscribe("p", "")
		p.Pub.Do("UPDATE u SET v = 0; UPDATE t SET v = 3 - v; TRUNCATE t; INSERT INTO t VALUES (3, 1); UPDATE u SET v = -id")
		awaitEqual(p, "TABLE t ORDER BY 1", "TABLE u ORDER BY 1")
	},
	"rewritten during the copy of another": func(p servertest.Pair) {
		p.Both("CREATE TABLE a (id int); CREATE TABLE b (id int PRIMARY KEY)")
		p.Pub.Do("INSERT INTO b VALUES (1); CREATE PUBLICATION p FOR ALL TABLES")
		whileCopying(p, "ALTER TABLE b ALTER id TYPE bigint")
		awaitEqual(p, "TABLE b")
	},
	"renamed during the copy of another": func(p servertest.Pair) {
		p.Both("CREATE TABLE a (id int); CREATE TABLE b (id int)")
		p.Pub.Do("CREATE TABLE next AS SELECT 1 AS id; CREATE PUBLICATION p FOR TABLE a, b")
		whileCopying(p, "INSERT INTO next VALUES (2); DROP TABLE b; ALTER TABLE next RENAME TO b; ALTER PUBLICATION p ADD TABLE b")
		awaitEqual(p, "TABLE b ORDER BY 1")
	},
	"a column renamed during the copy of another": func(p servertest.Pair) {
		p.Both("CREATE TABLE a (id int); CREATE TABLE b (v text)")
		p.Sub.Do("ALTER TABLE b ADD old text")
		p.Pub.Do("INSERT INTO b VALUES ('x'); CREATE PUBLICATION p FOR TABLE a, b")
		whileCopying(p, "ALTER TABLE b RENAME v TO old; ALTER TABLE b ADD v text")
		p.Sub.Await("SELECT concat(v, old) FROM b", "x")
	},
	"attached during the copy of another": func(p servertest.Pair) {
		p.Both("CREATE TABLE a (id int)")
		p.Sub.Do("CREATE TABLE b (id int)")
		p.Pub.Do("CREATE TABLE b (id int) PARTITION BY LIST (id); CREATE TABLE next AS SELECT 1 AS id; CREATE PUBLICATION p FOR TABLE a, b WITH (publish_via_partition_root)")
		whileCopying(p, "INSERT INTO next VALUES (2); ALTER TABLE b ATTACH PARTITION next DEFAULT")
		awaitEqual(p, "TABLE b ORDER BY 1")
	},
	"unpublished during the copy of another": func(p servertest.Pair) {
		p.Both("CREATE TABLE a (id int); CREATE TABLE b (v text)")
		p.Pub.Do("INSERT INTO b VALUES ('x'); CREATE PUBLICATION p FOR TABLE a, b")
		whileCopying(p, "ALTER PUBLICATION p DROP TABLE b")
		awaitEqual(p, "TABLE b")
	},
	"no key is sent": func(p servertest.Pair) {
		p.Both("CREATE TABLE t (k int NOT NULL) PARTITION BY LIST (k); CREATE TABLE rest PARTITION OF t (PRIMARY KEY (k)) DEFAULT")
		p.Pub.Do("INSERT INTO t VALUES (1), (2); CREATE PUBLICATION p FOR TABLE t WITH (publish_via_partition_root)")
		p.Subscribe("p", "WITH (disable_on_error)")
		p.Pub.Do("DELETE FROM t WHERE k = 2")
		p.Sub.Await("SELECT subenabled, (SELECT count(*) FROM t) FROM pg_subscription WHERE subname = 's'", "f|2")
	},
	"filters and other columns": func(p servertest.Pair) {
		p.Pub.Do("CREATE TABLE t (id int PRIMARY KEY, v text, secret text)", "INSERT INTO t VALUES (1, 'a', 's'), (20, 'b', 's'), (200, 'c', 's')",
			"CREATE PUBLICATION low FOR TABLE t (id, v) WHERE (id < 10)", "CREATE PUBLICATION \"High One\" FOR TABLE t (id, v) WHERE (id > 100)")
		p.Sub.Do("CREATE TABLE t (own text DEFAULT 'mine', v varchar, id bigint PRIMARY KEY)")
		p.Pub.Do("CREATE PUBLICATION whole FOR TABLE t")
		p.Sub.Refuses("CREATE SUBSCRIPTION s CONNECTION '"+p.Pub.URL+"' PUBLICATION low, whole", "different column lists")
		p.Subscribe(`low, "High One"`, "")
		p.Sub.Await("SELECT * FROM t ORDER BY id", "mine|a|1 mine|c|200")
		p.Sub.Do("UPDATE t SET own = 'kept' WHERE id = 200")
		p.Pub.Do("UPDATE t SET id = 2 WHERE id = 20", "UPDATE t SET id = 30 WHERE id = 1", "UPDATE t SET v = 'C' WHERE id = 200")
		p.Sub.Await("SELECT * FROM t ORDER BY id", "mine|b|2 kept|C|200")
	},
	"partitions": func(p servertest.Pair) {
		p.Pub.Do(`CREATE TABLE t (k int PRIMARY KEY, v text) PARTITION BY RANGE (k); CREATE TABLE low PARTITION OF t FOR VALUES FROM (0) TO (10);
			CREATE TABLE high PARTITION OF t DEFAULT; INSERT INTO t VALUES (1, 'a'), (12, 'b'); CREATE PUBLICATION p FOR TABLE t WITH (publish_via_partition_root)`)
		p.Sub.Do(`CREATE TABLE t (v text, k int PRIMARY KEY) PARTITION BY HASH (k); CREATE TABLE t0 PARTITION OF t FOR VALUES WITH (MODULUS 2, REMAINDER 0);
			CREATE TABLE t1 PARTITION OF t FOR VALUES WITH (MODULUS 2, REMAINDER 1)`)
		p.Subscribe("p", "")
		p.Pub.Do("INSERT INTO t SELECT g, 'n' FROM generate_series(2, 5) g", "UPDATE t SET k = k + 20 WHERE k < 3", "UPDATE t SET k = k + 3 WHERE k < 10", "DELETE FROM t WHERE k = 12")
		awaitEqual(p, "SELECT k, v FROM t ORDER BY 1")
		p.Pub.Do("TRUNCATE t")
		p.Sub.Await("SELECT count(*) FROM t", "0")
	},
	"triggers and foreign keys": func(p servertest.Pair) {
		p.Both("CREATE TABLE t (id int PRIMARY KEY)")
		p.Sub.Do(`CREATE TABLE absent (id int PRIMARY KEY); ALTER TABLE t ADD FOREIGN KEY (id) REFERENCES absent; CREATE TABLE fired (name text);
			CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO public.fired VALUES (TG_NAME); RETURN NEW; END $$;
			CREATE TRIGGER usual AFTER INSERT ON t FOR EACH ROW EXECUTE FUNCTION f(); CREATE TRIGGER replica AFTER INSERT ON t FOR EACH ROW EXECUTE FUNCTION f();
			ALTER TABLE t ENABLE REPLICA TRIGGER replica`)
		p.Pub.Do("CREATE PUBLICATION p FOR TABLE t")
		p.Subscribe("p", "WITH (copy_data = false)")
		p.Pub.Do("INSERT INTO t VALUES (1)")
		p.Sub.Await("SELECT * FROM fired", "replica")
	},
	"a domain that asks": func(p servertest.Pair) {
		p.Both(`CREATE TABLE known (id int); INSERT INTO known VALUES (1), (2);
			CREATE FUNCTION is_known(int) RETURNS bool LANGUAGE sql AS 'SELECT bool_or(id = $1) FROM public.known';
			CREATE DOMAIN id AS int CHECK (is_known(VALUE)); CREATE TABLE t (id id)`)
		p.Pub.Do("CREATE PUBLICATION p FOR TABLE t")
		p.Subscribe("p", "")
		p.Pub.Do("INSERT INTO t VALUES (1)", "INSERT INTO t VALUES (2)") // the second comes without a Parse
		awaitEqual(p, "TABLE t ORDER BY 1")
	},
	"refresh": func(p servertest.Pair) {
		p.Both("CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE b (id int PRIMARY KEY)")
		p.Pub.Do("CREATE PUBLICATION p FOR TABLE a; CREATE PUBLICATION q FOR TABLE b")
		p.Subscribe("p", "")
		p.Sub.Do("ALTER SUBSCRIPTION s DISABLE")
		p.Pub.Await("SELECT active FROM pg_replication_slots WHERE slot_name = 's'", "f")
		p.Pub.Do("INSERT INTO a VALUES (1); INSERT INTO b VALUES (1)") // it waits in the slot, and comes with the copy of b too
		p.Sub.Do("ALTER SUBSCRIPTION s ENABLE", "ALTER SUBSCRIPTION s ADD PUBLICATION q")
		p.Pub.Do("INSERT INTO b VALUES (2)")
		awaitEqual(p, "TABLE a", "TABLE b ORDER BY 1")
		p.AwaitCopied()
		p.Sub.Refuses("BEGIN; ALTER SUBSCRIPTION s REFRESH PUBLICATION", "cannot run inside a transaction block")
		p.Sub.Do("ROLLBACK", "ALTER SUBSCRIPTION s DROP PUBLICATION p")
		p.Pub.Do("INSERT INTO a VALUES (3); INSERT INTO b VALUES (3)")
		awaitEqual(p, "TABLE b ORDER BY 1")
		p.Sub.Await("SELECT srrelid::regclass, (SELECT count(*) FROM a) FROM pg_subscription_rel", "b|1")
		p.Pub.Do("CREATE TABLE c (id int); ALTER PUBLICATION q ADD TABLE c")
		p.Sub.Refuses("ALTER SUBSCRIPTION s REFRESH PUBLICATION", `relation "public.c" does not exist`)
	},
	"row security": func(p servertest.Pair) {
		p.Both("CREATE TABLE t (id int PRIMARY KEY)")
		p.Pub.Do("INSERT INTO t VALUES (1); CREATE PUBLICATION p FOR TABLE t")
		p.Sub.Do("CREATE ROLE follower SUPERUSER LOGIN; GRANT ALL ON t TO follower; ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY open ON t USING (true)",
			"SET ROLE follower", fmt.Sprintf("CREATE SUBSCRIPTION s CONNECTION '%s' PUBLICATION p WITH (disable_on_error, enabled = false)", p.Pub.URL), "RESET ROLE")
		defer p.Sub.Do("DROP SUBSCRIPTION s", "DROP OWNED BY follower", "DROP ROLE follower")
		state := "SELECT subenabled, apply_error_count, sync_error_count FROM pg_subscription JOIN pg_stat_subscription_stats ON subid = oid"
		p.Sub.Do("ALTER ROLE follower NOSUPERUSER", "ALTER SUBSCRIPTION s ENABLE")
		p.Sub.Await(state, "f|0|1")
		p.Sub.Do("ALTER ROLE follower BYPASSRLS", "ALTER SUBSCRIPTION s ENABLE")
		p.Pub.Do("INSERT INTO t VALUES (2)")
		awaitEqual(p, "TABLE t ORDER BY 1")
		p.Sub.Await("SELECT srsubstate FROM pg_subscription_rel", "r")
		p.Sub.Do("ALTER ROLE follower NOBYPASSRLS")
		p.Pub.Do("DELETE FROM t")
		p.Sub.Await(state, "f|1|1")
		p.Sub.Await("SELECT count(*) FROM t", "2")
	},
	"conflicts": func(p servertest.Pair) {
		p.Both("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)")
		p.Pub.Do("CREATE PUBLICATION p FOR TABLE t")
		p.Sub.Do(fmt.Sprintf("CREATE SUBSCRIPTION s CONNECTION '%s' PUBLICATION p WITH (disable_on_error)", p.Pub.URL))
		defer p.Sub.Do("DROP SUBSCRIPTION s")
		state := "SELECT subenabled, apply_error_count, sync_error_count FROM pg_subscription JOIN pg_stat_subscription_stats ON subid = oid"
		p.Sub.Await(state, "f|0|1")
		p.Sub.Do("TRUNCATE t", "ALTER SUBSCRIPTION s ENABLE")
		awaitEqual(p, "TABLE t")
		p.AwaitCopied()
		p.Sub.Do("INSERT INTO t VALUES (2)")
		p.Pub.Do("SELECT pg_create_logical_replication_slot('watch', 'pgoutput', true)", "INSERT INTO t VALUES (3), (2)", "INSERT INTO t VALUES (4)")
		p.Sub.Await(state, "f|1|1")
		commit := p.Pub.Do(`SELECT '0/0'::pg_lsn + ('x' || encode(substr(data, 2, 8), 'hex'))::bit(64)::bigint
			FROM pg_logical_slot_peek_binary_changes('watch', NULL, NULL, 'proto_version', '1', 'publication_names', 'p') LIMIT 1`)
		p.Pub.Do("SELECT pg_drop_replication_slot('watch')")
		p.Sub.Do("ALTER SUBSCRIPTION s SKIP (lsn = '"+commit+"')", "ALTER SUBSCRIPTION s ENABLE")
		p.Sub.Await("TABLE t ORDER BY 1", "1 2 4")
		p.Sub.Await("SELECT subskiplsn FROM pg_subscription", "0/0")
	},
}

// workerErrors are those that a case is about. Any other fails it, though the worker tries again and may succeed then.
var workerErrors = map[string][]string{
	"no key is sent": {`ERROR:  publisher did not send replica identity column expected by the logical replication target relation "public.t"`},
	"conflicts":      slices.Repeat([]string{`ERROR:  duplicate key value violates unique constraint "t_pkey"`}, 2),
	"row security":   slices.Repeat([]string{`ERROR:  user "follower" cannot replicate into relation with row-level security enabled: "t"`}, 2),
}

// ofClient begins the lines that sessions log, and not those of workers.
const ofClient = "client: "

// TestSubscriptions plays each case between two nodes. With an oracle it does so between a node and PostgreSQL, both ways.
func TestSubscriptions(t *testing.T) {
	testsize.Slow(t)
	log := &servertest.LogBuffer{}
	logged := func() string {
		return servertest.StartWith(t, config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Log: log, Settings: map[string]string{"log_line_prefix": "%q" + ofClient}})
	}
	ways := map[string][2]string{"": {logged(), logged()}}
	if *servertest.OracleURL != "" {
		ways = map[string][2]string{"from PostgreSQL ": {*servertest.OracleURL, ways[""][0]}, "to PostgreSQL ": {ways[""][1], *servertest.OracleURL}}
	}
	for way, servers := range ways {
		for name, play := range subscriptionCases {
			t.Run(way+name, func(t *testing.T) {
				log.Take()
				play(servertest.Pair{Pub: servertest.NewDatabase(t, servers[0], "publisher"), Sub: servertest.NewDatabase(t, servers[1], "subscriber")})
				if *servertest.OracleURL != "" && servers[1] == *servertest.OracleURL {
					return // the worker is PostgreSQL's
				}
				got := slices.DeleteFunc(log.Take(), func(line string) bool {
					return !strings.HasPrefix(line, "ERROR:") && !strings.HasPrefix(line, "FATAL:")
				})
				if !slices.Equal(got, workerErrors[name]) {
					t.Errorf("the worker's errors are %q, want %q", got, workerErrors[name])
				}
			})
		}
	}
}

// TestSubscriptionRestarts stops either node while rows without a key are on their way: each arrives once.
func TestSubscriptionRestarts(t *testing.T) {
	testsize.Slow(t)
	quick := map[string]string{"wal_retrieve_retry_interval": "20"}
	from, to := servertest.StartRestartable(t, quick), servertest.StartRestartable(t, quick)
	p := servertest.Pair{Pub: servertest.Dial(t, servertest.URL(from.Node)), Sub: servertest.Dial(t, servertest.URL(to.Node))}
	p.Both("CREATE TABLE t (n int)")
	p.Pub.Do("CREATE PUBLICATION p FOR TABLE t")
	p.Sub.Do(fmt.Sprintf("CREATE SUBSCRIPTION s CONNECTION '%s' PUBLICATION p", p.Pub.URL))
	for round := range 4 {
		for i := range 50 {
			p.Pub.Do(fmt.Sprintf("INSERT INTO t SELECT %d FROM generate_series(1, 20)", round*50+i))
		}
		if round%2 == 0 {
			p.Sub = to.Restart()
		} else {
			p.Pub.Do("ALTER TABLE t RENAME n TO away", "ALTER TABLE t RENAME away TO n") // what waits in the slot needs the catalog of before
			p.Pub = from.Restart()
		}
	}
	awaitCaughtUp(p)
	p.Sub.Await("SELECT count(*), count(DISTINCT n) FROM t", "4000|200")
}

// TestYoungerPublication reads changes from before one of the reader's publications was made.
func TestYoungerPublication(t *testing.T) {
	db := servertest.Dial(t, servertest.Start(t))
	db.Do("CREATE TABLE t (n int)", "SELECT pg_create_logical_replication_slot('s', 'pgoutput')", "INSERT INTO t VALUES (1)", "CREATE PUBLICATION p FOR TABLE t", "INSERT INTO t VALUES (2)")
	db.Await("SELECT string_agg(chr(get_byte(data, 0)), '') FROM pg_logical_slot_get_binary_changes('s', NULL, NULL, 'proto_version', '1', 'publication_names', 'p')", "BRIC")
}

// TestRenamedBeforeCopy: the rows do not go to a table that has taken the name while the copy waited for its lock.
func TestRenamedBeforeCopy(t *testing.T) {
	testsize.Slow(t)
	p := servertest.Pair{Pub: servertest.Dial(t, servertest.Start(t)), Sub: servertest.Dial(t, servertest.Start(t))}
	p.Both("CREATE TABLE t (n int)")
	p.Pub.Do("INSERT INTO t VALUES (1); CREATE TABLE old AS SELECT 2 AS n; CREATE PUBLICATION p FOR TABLE t")
	p.Sub.Do("CREATE SUBSCRIPTION s CONNECTION '" + p.Pub.URL + "' PUBLICATION p WITH (enabled = false)")
	other := servertest.Dial(t, p.Sub.URL)
	other.Do("BEGIN; LOCK t")
	p.Sub.Do("ALTER SUBSCRIPTION s ENABLE")
	p.Sub.Await("SELECT count(*) FROM pg_locks WHERE NOT granted", "1")
	other.Do("ALTER TABLE t RENAME TO old; CREATE TABLE t (n int); COMMIT")
	p.AwaitCopied()
	p.Sub.Await("SELECT count(*), (TABLE old) FROM t", "0|2")
}

// TestTableDescribedAgain: a reader hears of a table again after a change that the message itself does not show.
func TestTableDescribedAgain(t *testing.T) {
	db := servertest.Dial(t, servertest.Start(t))
	db.Do("CREATE TABLE t (n int NOT NULL); CREATE PUBLICATION p FOR TABLE t", "SELECT pg_create_logical_replication_slot('s', 'pgoutput')", "INSERT INTO t VALUES (1)",
		"CREATE TABLE other ()", "INSERT INTO t VALUES (2)", "ALTER TABLE t ALTER n DROP NOT NULL", "INSERT INTO t VALUES (NULL)")
	db.Await("SELECT string_agg(chr(get_byte(data, 0)), '') FROM pg_logical_slot_get_binary_changes('s', NULL, NULL, 'proto_version', '1', 'publication_names', 'p')", "BRICBICBRIC")
}

// TestShapesSubscribed: of two boxes with the same area, the right one is changed. PostgreSQL changes none, and fails.
func TestShapesSubscribed(t *testing.T) {
	testsize.Slow(t)
	p := servertest.Pair{Pub: servertest.Dial(t, servertest.Start(t)), Sub: servertest.Dial(t, servertest.Start(t))}
	p.Both("CREATE TABLE t (b box)")
	p.Pub.Do("ALTER TABLE t REPLICA IDENTITY FULL; INSERT INTO t VALUES ('(1,1),(0,0)'), ('(3,3),(2,2)'); CREATE PUBLICATION p FOR TABLE t")
	p.Subscribe("p", "")
	p.Pub.Do("DELETE FROM t WHERE b ~= '(3,3),(2,2)'")
	awaitEqual(p, "TABLE t")
}

// TestHostAddress: a subscription connects to hostaddr, whatever the name of the host is, and without one.
func TestHostAddress(t *testing.T) {
	pub, sub := servertest.Dial(t, servertest.Start(t)), servertest.Dial(t, servertest.Start(t))
	pub.Do("CREATE PUBLICATION p")
	_, port, _ := net.SplitHostPort(pub.Conn.Conn().RemoteAddr().String())
	for i, connection := range []string{
		"hostaddr=127.0.0.1 user=postgres port=" + port,
		"host=nowhere.invalid hostaddr=127.0.0.1 user=postgres port=" + port,
		"postgres://postgres@/postgres?hostaddr=127.0.0.1&port=" + port,
	} {
		sub.Do(fmt.Sprintf("CREATE SUBSCRIPTION s%d CONNECTION '%s' PUBLICATION p WITH (enabled = false)", i, connection))
	}
	pub.Await("SELECT count(*) FROM pg_replication_slots", "3")
}

// whileCopying subscribes to p, and has the publisher run a text in the midst of the copy of table a.
func whileCopying(p servertest.Pair, sql string) {
	p.Sub.Helper()
	p.Pub.Do("INSERT INTO a VALUES (1)")
	p.Sub.Do(`CREATE FUNCTION wait() RETURNS int LANGUAGE sql AS 'SELECT 1 FROM pg_catalog.pg_advisory_xact_lock(1)'; ALTER TABLE a ADD waited int DEFAULT wait()`,
		"SELECT pg_advisory_lock(1)", fmt.Sprintf("CREATE SUBSCRIPTION s CONNECTION '%s' PUBLICATION p", p.Pub.URL))
	p.Sub.Cleanup(func() { p.Sub.Do("DROP SUBSCRIPTION s") })
	p.Sub.Await("SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND NOT granted", "1")
	p.Pub.Do(sql)
	p.Sub.Do("SELECT pg_advisory_unlock(1)")
	p.AwaitCopied()
}

// awaitCaughtUp waits until the publisher knows that the subscriber has all of its commits.
func awaitCaughtUp(p servertest.Pair) {
	p.Pub.Helper()
	at := p.Pub.Do("SELECT pg_current_wal_lsn()")
	p.Pub.Await("SELECT replay_lsn >= '"+at+"' AND state = 'streaming' FROM pg_stat_replication WHERE application_name = 's'", "t")
}

// awaitEqual waits until both give the same rows for each query.
func awaitEqual(p servertest.Pair, queries ...string) {
	p.Pub.Helper()
	for _, sql := range queries {
		p.Sub.Await(sql, p.Pub.Do(sql))
	}
}
