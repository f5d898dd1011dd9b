package topic

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"datapunk/ext"
	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

func init() { maintenanceSchedule = ext.Every(100 * time.Millisecond) }

func reading(group string) string {
	return "SELECT message FROM datapunk.topic_read('t', '" + group + "')"
}

func TestGroups(t *testing.T) {
	simulation.Run(t, testGroups)
}

func testGroups(t *testing.T) {
	n := nodetest.Start(t)
	n.Run("CREATE ROLE app LOGIN; SELECT datapunk.create_topic('t')")
	late, slow, app := n.As("postgres"), n.As("postgres"), n.As("app")
	late.Run("BEGIN; INSERT INTO t VALUES ('1')")
	n.Run("INSERT INTO t VALUES ('2')")
	n.Want(reading("a"), "2")
	late.Run("COMMIT")
	slow.Want("BEGIN;"+reading("a"), "1")
	n.Run("INSERT INTO t VALUES ('3', 'app')")
	n.Want(reading("a"))
	n.Want(reading("b"), "2", "1", "3")
	slow.Run("ROLLBACK")
	n.Want(reading("a"), "1", "3")
	n.Run("SELECT datapunk.topic_seek('t', 'a', 3), datapunk.topic_seek('t', 'b', since => '-infinity'), datapunk.topic_seek('t', 'c', since => 'infinity')")
	n.Want("SELECT topic, group_name, lag FROM datapunk.topic_groups", "t|a|1", "t|b|3", "t|c|0")

	app.Fails(reading("own"), "42501")
	n.Run("GRANT SELECT ON t TO app; ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON t USING (key = user)")
	app.Want(reading("own"), "3")
	app.Fails(reading("a"), "another role")
	app.Fails("SELECT datapunk.alter_topic('t', '1 second')", "must be owner")

	n.Run("SELECT datapunk.alter_topic('t', max_messages => 1)")
	n.Await("SELECT first_offset FROM datapunk.topics", "3")
	if n.Want(reading("b"), "3"); !slices.Contains(n.Notices, `2 messages of partition 0 expired before group "b" read them`) {
		t.Errorf("the notices are %q", n.Notices)
	}
	n.Run("SELECT datapunk.alter_topic('t', '1 ms')")
	n.Await("SELECT count(*) FROM t", "0")
	n.Run("DROP TABLE t; SELECT datapunk.create_topic('t')")
	n.Await("SELECT count(*) FROM datapunk_topic.groups", "0")
}

func TestEachMessageOnceInOrderOfItsKey(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t)
	n.Run("SELECT datapunk.create_topic('t', partitions => 3); CREATE TABLE seen (key text, v int, n serial)")
	var clients sync.WaitGroup
	for key := range 4 {
		publisher, consumer := n.As("postgres"), n.As("postgres")
		clients.Go(func() {
			for v := range 50 {
				publisher.Run(fmt.Sprintf("INSERT INTO t VALUES ('%d', '%d')", v+1, key))
			}
		})
		clients.Go(func() {
			consumer.Await("INSERT INTO seen SELECT key, message::int FROM datapunk.topic_read('t', 'g', 7, '10 ms'); SELECT count(*) FROM seen", "200")
		})
	}
	clients.Wait()
	n.Want("SELECT DISTINCT v = row_number() OVER (PARTITION BY key ORDER BY n) FROM seen", "t")
}

func TestBacklogOfSeveralBatches(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testBacklogOfSeveralBatches)
}

func testBacklogOfSeveralBatches(t *testing.T) {
	n := nodetest.Start(t)
	n.Run("SELECT datapunk.create_topic('t'); INSERT INTO t SELECT to_jsonb(g) FROM generate_series(1, 20001) g")
	n.Want("SELECT msg_offset FROM datapunk.topic_read('t', 'g', 1, '1 minute')", "1")
	n.Await("SELECT last_offset FROM datapunk.topics", "20001")
	n.Want("SELECT count(*) FROM t WHERE msg_offset = message::bigint", "20001")
}

func TestLimitLosesNoMessage(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t)
	n.Run("SELECT datapunk.create_topic('t'); INSERT INTO t VALUES ('1'), ('2'), ('3'), ('4')")
	n.Run("CREATE FUNCTION wrapped() RETURNS SETOF jsonb LANGUAGE sql AS $$SELECT message FROM datapunk.topic_read('t', 'g')$$")
	n.Run("CREATE FUNCTION twice() RETURNS SETOF jsonb LANGUAGE plpgsql AS 'BEGIN RETURN QUERY SELECT wrapped(); END'")
	n.Run("BEGIN; DECLARE c CURSOR FOR " + reading("g") + "; FETCH 1 c; CLOSE c")
	n.Fails("COMMIT", "discards messages")
	for _, sql := range []string{"SELECT EXISTS (" + reading("g") + ")", "SELECT * FROM wrapped() LIMIT 1", "SELECT wrapped() LIMIT 1", "SELECT twice() OFFSET 1",
		"DO $$DECLARE c CURSOR FOR SELECT * FROM twice(); m jsonb; BEGIN OPEN c; FETCH c INTO m; END$$", reading("g") + " LIMIT 1", reading("g") + " OFFSET 1", reading("g") + " ORDER BY 1 DESC LIMIT 1",
		"WITH m AS MATERIALIZED (" + reading("g") + ") TABLE m LIMIT 1", "SELECT (" + reading("g") + " LIMIT 1)", "SELECT datapunk.topic_read('t', 'g') LIMIT 1",
		"DO $$DECLARE m jsonb; BEGIN " + reading("g") + " INTO m; END$$"} {
		n.Fails(sql, "discards messages")
	}
	n.Want("SELECT message FROM datapunk.topic_read('t', 'g', 1) LIMIT 1", "1")
	n.Run("DO $$DECLARE n int; BEGIN SELECT count(*) INTO n FROM datapunk.topic_read('t', 'g', 2); END$$")
	n.Want(reading("g")+" LIMIT 100", "4")

	n.Run("PREPARE p (int) AS SELECT message FROM datapunk.topic_read('t', 'prepared', $1) LIMIT $1; SET plan_cache_mode = force_generic_plan")
	n.Want("EXECUTE p(2)", "1", "2")
	n.Run("DO $$DECLARE n int := 2; BEGIN PERFORM datapunk.topic_read('t', 'variable', n) LIMIT n; END$$")
	n.Run("DO $$DECLARE m jsonb; BEGIN FOR m IN " + reading("loop") + " LOOP END LOOP; END$$")
	n.Run("BEGIN; DECLARE c CURSOR FOR " + reading("cursor") + "; FETCH 4 c; COMMIT")
	n.Run("BEGIN; SAVEPOINT s; DECLARE c CURSOR FOR " + reading("undone") + "; FETCH 1 c; ROLLBACK TO s; COMMIT")
	n.Want("WITH m AS ("+reading("undone")+") SELECT count(*) FROM m WHERE EXISTS (TABLE m)", "4")
}

func TestJoinLosesNoMessage(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t)
	n.Run(`SELECT datapunk.create_topic('t'); INSERT INTO t (key, message) VALUES ('a', '[1]'), ('b', '[2]'), ('c', '[3]');
		CREATE TABLE known (key text PRIMARY KEY); INSERT INTO known VALUES ('a'); CREATE TABLE inbox (key text);
		CREATE FUNCTION keys() RETURNS TABLE (key text) LANGUAGE plpgsql AS $$BEGIN RETURN QUERY SELECT m.key FROM datapunk.topic_read('t', 'g') m; END$$`)
	batch := strings.NewReplacer("@", "datapunk.topic_read('t', 'g') m")
	for _, methods := range []string{"RESET ALL", "SET enable_hashjoin = off", "SET enable_mergejoin = off"} {
		n.Run(methods)
		for _, sql := range []string{
			"SELECT FROM @ JOIN known USING (key)", "SELECT count(*) FROM known JOIN @ USING (key)", "SELECT FROM known LEFT JOIN @ USING (key)",
			"SELECT FROM known k JOIN @ ON k.key > m.key", "SELECT FROM keys() JOIN known USING (key)",
			"WITH b AS (SELECT * FROM @) SELECT FROM b JOIN known USING (key)", "DELETE FROM known k USING @ WHERE k.key = m.key",
			"SELECT FROM known WHERE key IN (SELECT key FROM @)", "SELECT FROM known WHERE key NOT IN (SELECT key FROM @)",
			"SELECT 'a' IN (SELECT key FROM @)", "SELECT 'a' > ALL (SELECT key FROM @)",
			"TABLE known INTERSECT SELECT key FROM @", "TABLE known EXCEPT SELECT key FROM @", "SELECT key, count(*) FROM @ GROUP BY 1 LIMIT 1",
		} {
			n.Fails(batch.Replace(sql), "discards messages")
		}
		for _, sql := range []string{
			"SELECT count(*) FROM @ LEFT JOIN known USING (key)", "SELECT count(*) FROM known RIGHT JOIN @ USING (key)",
			"SELECT count(*) FROM @, jsonb_array_elements(message)", "SELECT count(*) FROM @, (SELECT max(key) FROM known) k",
			"SELECT count(*) FROM known k, datapunk.topic_read('t', k.key)",
			"SELECT count(*) + 1 FROM @ WHERE NOT EXISTS (SELECT FROM known k WHERE k.key = m.key)",
			"WITH b AS (INSERT INTO inbox SELECT key FROM @ RETURNING key) SELECT count(*) + 2 FROM b JOIN known USING (key)",
		} {
			n.Run("BEGIN")
			n.Want(batch.Replace(sql), "3")
			n.Run("ROLLBACK")
		}
	}
	for _, sql := range []string{"SELECT key FROM @ WHERE key = 'a'", "SELECT DISTINCT ON (partition) key FROM @ ORDER BY partition, key",
		"SELECT key FROM @ GROUP BY 1 HAVING max(msg_offset) = 1"} {
		n.Run("SELECT datapunk.topic_seek('t', 'g', since => '2000-01-01')")
		n.Want(batch.Replace(sql), "a")
		n.Want(batch.Replace("SELECT count(*) FROM @"), "0")
	}
}

func TestRetentionKeepsMonths(t *testing.T) {
	n := nodetest.Start(t)
	const retention = "SELECT retention FROM datapunk.topics"
	n.Want("SELECT datapunk.create_topic('t', '1 year');"+retention, "1 year")
	n.Want("SELECT datapunk.alter_topic('t', '1 month 36 hours');"+retention, "1 mon 1 day 12:00:00")
	n.Want("SELECT datapunk.alter_topic('t', max_messages => 5);"+retention, "1 mon 1 day 12:00:00")
	n.Want("SELECT datapunk.alter_topic('t', '10000 years');"+retention, "73200 days")
}
