package citus_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

func concurrently(table string) string {
	return "SELECT create_distributed_table_concurrently('" + table + "', 'k')"
}

// settled checks that all tables are sound and share one colocation.
func settled(n *nodetest.Node) {
	n.Want("SELECT count(DISTINCT colocationid) FROM pg_dist_partition", "1")
	n.Run("CALL datapunk.check()")
}

func TestOnlineDistributionUnderLoad(t *testing.T) {
	testsize.Slow(t)
	n := start(t)
	n.Run("CREATE EXTENSION amcheck; CREATE ROLE alice LOGIN; CREATE ROLE bob LOGIN; GRANT ALL ON SCHEMA public TO alice; GRANT ALL ON t TO alice")
	n.Run("SELECT undistribute_table('t')") // nothing is placed at first
	alice := n.As("alice")
	alice.Run(`CREATE TABLE accounts (k int PRIMARY KEY REFERENCES t, balance int, name text UNIQUE, tags int[], large text);
		CREATE INDEX ON accounts (balance); CREATE INDEX ON accounts USING gin (tags);
		INSERT INTO accounts SELECT k, 0, v, ARRAY[k % 10], repeat(md5(v), 300) FROM t; ALTER TABLE accounts ADD late int DEFAULT 5;
		CREATE TABLE ledger (k int REFERENCES accounts, id serial, amount int, PRIMARY KEY (k, id)) PARTITION BY HASH (id);
		CREATE TABLE even PARTITION OF ledger FOR VALUES WITH (MODULUS 2, REMAINDER 0); CREATE TABLE odd PARTITION OF ledger FOR VALUES WITH (MODULUS 2, REMAINDER 1);
		CREATE FUNCTION book() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO ledger (k, amount) VALUES (new.k, new.balance - old.balance); RETURN NULL; END';
		CREATE TRIGGER book AFTER UPDATE ON accounts FOR EACH ROW EXECUTE FUNCTION book();
		ALTER TABLE accounts ENABLE ROW LEVEL SECURITY; CREATE POLICY few ON accounts USING (k < 4); GRANT ALL ON accounts TO bob`)
	n.As("bob").Fails(concurrently("accounts"), "42501")

	const balanced = "SELECT count(*) FROM accounts LEFT JOIN (SELECT k, sum(amount) FROM ledger GROUP BY k) l USING (k) WHERE balance = coalesce(sum, 0)"
	var done atomic.Bool
	var updates atomic.Int64
	var clients sync.WaitGroup
	stop := func() { done.Store(true); clients.Wait() }
	defer stop()
	for range 3 {
		c := n.As("alice")
		clients.Go(func() {
			for !done.Load() {
				if _, err := c.Try(fmt.Sprint("UPDATE accounts SET balance = balance + 1 WHERE k = ", 1+rand.IntN(100))); err != nil {
					t.Error("update: ", err)
					return
				} else if updates.Add(1)%4 > 0 {
					continue
				}
				if got, err := c.Try(balanced); got != "300" {
					t.Errorf("%q accounts are balanced: %v", got, err)
					return
				}
			}
		})
	}
	n.Await("SELECT count(*) > 50 FROM ledger", "t")
	before := n.Run("SELECT now()")
	alice.Run(concurrently("accounts"))
	n.Run("SELECT isolate_tenant_to_new_shard('accounts', 7)")
	n.Run(concurrently("t"))
	alice.Run(concurrently("ledger"))
	stop()

	settled(n)
	spread(n.Conn, "accounts")
	n.Want(balanced, "300")
	n.Want("SELECT count(*) FROM ledger", fmt.Sprint(updates.Load()))
	n.Run("SELECT bt_index_check('accounts_name_key', true), bt_index_check('accounts_balance_idx', true)")
	n.Want("SELECT sum(late) FROM accounts WHERE large = repeat(md5(name), 300)", "1500")
	n.Run("SET enable_seqscan = off")
	n.Want("SELECT count(*) FROM accounts WHERE tags @> '{3}'", "30")
	n.As("bob").Want("SELECT count(*) FROM accounts", "3")
	n.Fails("UPDATE accounts SET name = 'v1' WHERE k = 2", "23505")
	n.Fails("DELETE FROM t", "23503")
	n.Fails("DELETE FROM accounts", "23503")
	n.Fails(concurrently("accounts"), "already distributed")
	n.Run("SET datapunk.as_of = '" + before + "'")
	n.Want("SELECT count(*) FROM accounts WHERE large = repeat(md5(name), 300)", "300")
}

func TestOnlineDistributionResumes(t *testing.T) {
	testsize.Slow(t)
	n := start(t)
	n.Run("CREATE TABLE a (k int PRIMARY KEY, v text); INSERT INTO a SELECT k, repeat(v, 100) FROM t")
	const total = "SELECT sum(k) FROM a JOIN t USING (k)"
	interrupt := func(when string) {
		var call sync.WaitGroup
		c := n.As("postgres")
		pid := c.Run("SELECT pg_backend_pid()")
		call.Go(func() { c.Fails(concurrently("a"), "57014") })
		n.Await(when, "t")
		n.Want(total, "45150")
		n.Run("SELECT pg_cancel_backend(" + pid + ")")
		call.Wait()
	}
	old := n.As("postgres")
	old.Run("BEGIN; TABLE a")
	interrupt("SELECT count(*) > 0 FROM pg_locks WHERE NOT granted")
	old.Fails(concurrently("a"), "25001")
	old.Run("ROLLBACK")

	throttle := func(rate string) {
		n.Run("ALTER SYSTEM SET datapunk.rebalance_rate = '" + rate + "'")
		n.Run("SELECT pg_reload_conf()")
		n.Await("SHOW datapunk.rebalance_rate", rate)
	}
	throttle("1kB")
	interrupt("SELECT count(*) = 2 FROM citus_tables")
	throttle("0")
	n.Restart()
	n.Want(total, "45150")
	n.Fails("SELECT create_distributed_table_concurrently('a', 'k', shard_count => 5)", "still being distributed")
	n.Fails("SELECT citus_move_shard_placement(get_shard_id_for_distribution_column('a', 1), 0, 1)", "still being distributed")

	old = n.As("postgres")
	old.Run("BEGIN ISOLATION LEVEL REPEATABLE READ; SET datapunk.distribute = always; TABLE t")
	n.Run(concurrently("a"))
	old.Fails(total, "40001") // its snapshot has the tables in different groups
	n.Want(total, "45150")
	spread(n.Conn, "a")
	settled(n)
}

func TestOnlineDistributionLimits(t *testing.T) {
	testsize.Slow(t)
	n := start(t)
	n.Run(`CREATE EXTENSION vector; CREATE TABLE heap (k int); CREATE TABLE other (id int PRIMARY KEY, k int); CREATE TEMP TABLE temp (k int PRIMARY KEY);
		CREATE TABLE points (k int PRIMARY KEY, p vector(2)); INSERT INTO points SELECT k, ARRAY[k, 0] FROM t; CREATE INDEX near ON points USING hnsw (p vector_l2_ops);
		CREATE FUNCTION count_later() RETURNS bigint STABLE LANGUAGE plpgsql AS 'BEGIN PERFORM pg_advisory_lock(1); RETURN (SELECT count(*) FROM points); END'`)
	for _, table := range []string{"heap", "other", "temp"} {
		n.Fails(concurrently(table), "0A000")
	}

	var statement sync.WaitGroup
	old := n.As("postgres")
	n.Run("SELECT pg_advisory_lock(1)")
	statement.Go(func() { old.Fails("SELECT count_later()", "40001") }) // its snapshot is older than the moved rows
	n.Await("SELECT count(*) FROM pg_locks WHERE NOT granted", "1")
	n.Run("SELECT create_distributed_table_concurrently('points', 'k', colocate_with => 'none', shard_count => 6); SELECT pg_advisory_unlock(1)")
	statement.Wait()

	spread(n.Conn, "points")
	for _, sql := range []string{"SET enable_seqscan = off; DELETE FROM points WHERE k = 8", "VACUUM points", "REINDEX INDEX CONCURRENTLY near"} {
		n.Run(sql)
		n.Want("SELECT k FROM points ORDER BY p <-> '[7.9,0]' LIMIT 2", "7", "9")
	}
	n.Run("CALL datapunk.check()")
}

func TestOnlineDistributionIsDDL(t *testing.T) {
	n := start(t)
	n.Run(`CREATE ROLE alice LOGIN; CREATE TABLE a (k int PRIMARY KEY); ALTER TABLE a OWNER TO alice; CREATE TABLE seen (who text, tag text, object text);
		CREATE FUNCTION note() RETURNS event_trigger LANGUAGE plpgsql AS
			'BEGIN INSERT INTO seen SELECT current_user, command_tag, object_identity FROM pg_event_trigger_ddl_commands(); END';
		CREATE EVENT TRIGGER note ON ddl_command_end WHEN TAG IN ('ALTER TABLE') EXECUTE FUNCTION note()`)
	n.As("alice").Fails(concurrently("a"), "permission denied for table seen")
	n.Want("SELECT count(*) FROM citus_tables", "1")
	n.Run("GRANT ALL ON seen TO alice")
	n.As("alice").Run(concurrently("a"))
	n.Want("SELECT DISTINCT * FROM seen", "alice|ALTER TABLE|public.a")
}

// Posting lists cannot follow their rows, so the index is rebuilt first. That waits for no snapshot, least of all the caller's.
func TestOnlineMovesOfPostingLists(t *testing.T) {
	testsize.Slow(t)
	for name, call := range map[string]string{"distribute": concurrently("docs"), "move_database": "SELECT datapunk.move_database('postgres', 2)"} {
		t.Run(name, func(t *testing.T) {
			n := start(t)
			n.Run(`CREATE TABLE docs (k int PRIMARY KEY, tags int[], body text); CREATE INDEX by_tags ON docs USING gin (tags); COMMENT ON INDEX by_tags IS 'kept';
				INSERT INTO docs SELECT k, ARRAY[k % 10], (SELECT string_agg(md5(k || ' ' || g), '') FROM generate_series(1, 1000) g) FROM generate_series(1, 700) k`)
			n.Run("CHECKPOINT")
			const threes = "SELECT count(*) FROM docs WHERE tags @> '{3}'"
			reader, writer := n.As("postgres"), n.As("postgres")
			reader.Run("SET enable_seqscan = off; BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")

			// The rebuild waits for this transaction, and other writers go on meanwhile.
			writer.Run("BEGIN; UPDATE docs SET tags = '{3}' WHERE k = 1")
			var caller sync.WaitGroup
			defer caller.Wait()
			caller.Go(func() {
				if _, err := n.Try(call); err != nil {
					t.Error(err)
				}
			})
			other := n.As("postgres")
			other.Await("SELECT indisvalid FROM pg_index WHERE indexrelid = to_regclass('by_tags_ccnew')", "f")
			other.Run("INSERT INTO docs VALUES (0, '{3, 4}'); DELETE FROM docs WHERE k IN (3, 13, 23)")
			writer.Run("COMMIT")
			caller.Wait()

			if got, err := reader.Try(threes); got != "70" && (err == nil || !strings.Contains(nodetest.Describe(err), "40001")) {
				t.Errorf("an older snapshot has %q rows: %v", got, err)
			}
			reader.Run("ROLLBACK")
			n.Run("SET enable_seqscan = off")
			n.Explains(threes, "by_tags")
			n.Want(threes, "69")
			n.Want("SELECT min(group_id) > 0 FROM datapunk.shards WHERE table_name = 'docs'::regclass", "t")
			n.Want("SELECT relname, reloptions, obj_description(oid) FROM pg_class WHERE relname LIKE 'by_tags%'", "by_tags|NULL|kept")
			n.Run("CALL datapunk.check()")
		})
	}
}

// A cancelled move leaves no copy of an index, however long the table's users keep that from being dropped.
func TestCancelledRebuildOfPostingLists(t *testing.T) {
	testsize.Slow(t)
	for name, use := range map[string]string{"before the swap": "UPDATE docs SET tags = '{3}' WHERE k = 3", "after the swap": "SELECT count(*) FROM docs"} {
		t.Run(name, func(t *testing.T) {
			n := start(t)
			n.Run(`CREATE TABLE docs (k int PRIMARY KEY, tags int[], body text); CREATE INDEX by_tags ON docs USING gin (tags);
				INSERT INTO docs SELECT k, ARRAY[k % 10], (SELECT string_agg(md5(k || ' ' || g), '') FROM generate_series(1, 1000) g) FROM generate_series(1, 700) k`)
			n.Run("CHECKPOINT")
			user, other, pid := n.As("postgres"), n.As("postgres"), n.Run("SELECT pg_backend_pid()")
			before := n.Run("SELECT pg_relation_filenode('by_tags')")
			user.Run("BEGIN; " + use)
			var caller sync.WaitGroup
			caller.Go(func() { n.Fails("SELECT datapunk.move_database('postgres', 2)", "57014") })
			other.Await("SELECT indisvalid FROM pg_index WHERE indexrelid = to_regclass('by_tags_ccnew')", "f")
			other.Await("SELECT pg_relation_filenode('by_tags') <> "+before, map[bool]string{true: "t", false: "f"}[name == "after the swap"])
			other.Run("SELECT pg_cancel_backend(" + pid + ")")
			caller.Wait()
			user.Run("COMMIT")
			n.Await("SELECT relname, indisvalid FROM pg_index JOIN pg_class ON oid = indexrelid WHERE relname LIKE 'by_tags%'", "by_tags|t")
			n.Run("SELECT datapunk.move_database('postgres', 2)")
			n.Run("SET enable_seqscan = off")
			n.Want("SELECT count(*) FROM docs WHERE tags @> '{3}'", "70")
			n.Run("CALL datapunk.check()")
		})
	}
}

// Nor does a rebuild that fails after a restart has resumed it. Its key waits while the sequence gate is 2, and fails at 3.
func TestResumedRebuildOfPostingListsFails(t *testing.T) {
	testsize.Slow(t)
	n := start(t)
	n.Run(`CREATE SEQUENCE gate; SELECT setval('gate', 1);
		CREATE FUNCTION key(tags int[]) RETURNS int[] IMMUTABLE LANGUAGE plpgsql AS $$BEGIN
			WHILE pg_sequence_last_value('public.gate') = 2 LOOP PERFORM pg_sleep(0.01); END LOOP;
			ASSERT pg_sequence_last_value('public.gate') = 1;
			RETURN tags;
		END$$;
		CREATE TABLE docs (k int PRIMARY KEY, tags int[], body text); CREATE INDEX by_tags ON docs USING gin (key(tags));
		INSERT INTO docs SELECT k, ARRAY[k % 10], (SELECT string_agg(md5(k || ' ' || g), '') FROM generate_series(1, 1000) g) FROM generate_series(1, 700) k`)
	n.Run("CHECKPOINT")
	n.Run("SELECT setval('gate', 2)")
	const building = "SELECT command FROM pg_stat_progress_create_index"
	n.As("postgres").Exec(t.Context(), "SELECT datapunk.move_database('postgres', 2)") // its result is never read
	n.Await(building, "REINDEX CONCURRENTLY")
	n.Restart()
	n.Await(building, "REINDEX CONCURRENTLY")
	n.Run("SELECT setval('gate', 3)")
	n.Await("SELECT relname, indisvalid FROM pg_index JOIN pg_class ON oid = indexrelid WHERE relname LIKE 'by_tags%'", "by_tags|t")
}
