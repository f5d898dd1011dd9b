package execution

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

const tagged = `CREATE EXTENSION amcheck VERSION '1.5'; CREATE EXTENSION pgstattuple; CREATE EXTENSION btree_gin; CREATE EXTENSION pg_trgm;
	CREATE TABLE t (id int PRIMARY KEY, n int, tags int[], name text);
	CREATE FUNCTION tags(n int) RETURNS int[] RETURN CASE WHEN n % 19 = 0 THEN NULL WHEN n % 17 = 0 THEN '{}' ELSE ARRAY[n % 3, 10 + n % 11, 100 + n % 101] END;
	CREATE PROCEDURE add(low int, high int) LANGUAGE sql AS
		'INSERT INTO t SELECT g, g % 50, tags(g), left(md5(g::text), 8) FROM generate_series(low, high) g ON CONFLICT DO NOTHING';
	CALL add(1, 1500); CREATE INDEX by_tags ON t USING gin (tags, n); CREATE INDEX by_name ON t USING gin (name gin_trgm_ops) WHERE n > 5`

// searchesAgree compares searches of the indexes of tagged with scans in the same snapshot.
func searchesAgree(c *nodetest.Conn) {
	for _, cond := range []string{"tags @> '{1,12}'", "tags && '{105,13}' AND n < 20", "tags <@ '{0,1,10,11,100,101,102}'", "n = 7", "name LIKE '%ab1%' AND n > 5"} {
		c.Want(fmt.Sprintf(`SET enable_seqscan = off; SELECT ARRAY(SELECT id FROM t WHERE %s ORDER BY id DESC) =
			ARRAY(SELECT id FROM t WHERE (%[1]s)::int = 1 ORDER BY id DESC)`, cond), "t")
	}
	c.Run("SELECT gin_index_check('by_tags'), gin_index_check('by_name')")
}

// wantLists checks the layout of by_tags by the number of its keys.
func wantLists(c *nodetest.Conn, want string) {
	c.Want("SELECT tuple_count < 3 * (SELECT count(*) FROM t) FROM pgstattuple('by_tags')", want)
}

// TestPostingListsUnderLoad changes rows in several sessions, while the indexes are searched, merged and rebuilt.
func TestPostingListsUnderLoad(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t)
	n.Run(tagged)
	var writers sync.WaitGroup
	var done atomic.Bool
	for seed := range 3 {
		c, r := n.As("postgres"), rand.New(rand.NewPCG(uint64(seed), 1))
		c.Run("SET gin_pending_list_limit = 64")
		writers.Go(func() {
			for !done.Load() {
				low := 1000*seed + r.IntN(900)
				high := low + r.IntN(1<<r.IntN(7))
				sql := []string{"CALL add(%d, %d)", "DELETE FROM t WHERE id BETWEEN %d AND %d", "UPDATE t SET n = (n + 1) %% 50, tags = tags(id + n) WHERE id BETWEEN %d AND %d",
					"BEGIN; DELETE FROM t WHERE id BETWEEN %d AND %d; CALL add(%[1]d, %[2]d); COMMIT", "BEGIN; UPDATE t SET name = name || 'ab1' WHERE id BETWEEN %d AND %d; ROLLBACK"}[r.IntN(5)]
				if _, err := c.Try(fmt.Sprintf(sql, low, high)); err != nil {
					t.Error(sql, err)
					return
				}
			}
		})
	}
	stop := func() { done.Store(true); writers.Wait() }
	defer stop()
	for sql := range strings.SplitSeq(`SELECT; VACUUM t; REINDEX INDEX CONCURRENTLY by_tags; SELECT gin_clean_pending_list('by_tags'); REINDEX INDEX CONCURRENTLY by_name;
		ALTER TABLE t ADD r float DEFAULT random(); ALTER INDEX by_tags SET (fastupdate = off); ALTER INDEX by_tags RESET (fastupdate); VACUUM FULL t;
		ALTER TABLE t SET (datapunk.compressed = on); VACUUM t`, ";") {
		n.Run(sql)
		searchesAgree(n.Conn)
	}
	stop()
	n.Restart()
	searchesAgree(n.Conn)
	n.Run("CALL datapunk.check()")
}

func TestPostingListLayouts(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, func(t *testing.T) {
		n := nodetest.Start(t, "autovacuum=off")
		n.Run(tagged)
		n.Run("SET enable_seqscan = off")
		n.Explains("SELECT id FROM t WHERE tags @> '{1,12}'", "by_tags")
		n.Want("SELECT pg_read_file('FORMAT')", "datapunk kv 12\n")
		for _, step := range [][2]string{
			{"SELECT", "t"},
			{"ALTER INDEX by_tags SET (fastupdate = off); REINDEX INDEX by_tags", "f"},
			{"ALTER INDEX by_tags RESET (fastupdate); CALL add(1501, 1600)", "f"},
			{"REINDEX INDEX CONCURRENTLY by_tags", "t"},
			{"TRUNCATE t; INSERT INTO t SELECT g, g % 50, tags(g), md5(g::text) FROM generate_series(1, 300) g", "t"},
			{"SET LOCAL gin_pending_list_limit = 64; CALL add(1, 9000)", "f"},
			{"REINDEX TABLE t", "t"},
		} {
			n.Run(step[0])
			wantLists(n.Conn, step[1])
			searchesAgree(n.Conn)
		}
		const cleaned = "SELECT gin_clean_pending_list('by_tags')"
		for _, rows := range []int{1, 100} { // the sweep, and the commit itself, start the merger
			n.Run(fmt.Sprintf("UPDATE t SET n = n + 1 WHERE id <= %d", rows))
			time.Sleep(map[int]time.Duration{1: time.Minute, 100: time.Second}[rows])
			n.Want(cleaned, "0")
		}
		n.Run("UPDATE t SET n = n + 1 WHERE id = 1")
		n.Want(cleaned, "1")
		n.Run("CREATE ROLE visitor")
		n.Fails("SET ROLE visitor; "+cleaned, "42501")
	})
}

// A prepared transaction keeps its epoch alive across a restart.
func TestPostingListsOfPreparedTransaction(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t, "max_prepared_transactions=1")
	n.Run(tagged)
	n.Run("UPDATE t SET n = 8 WHERE id <= 5")
	n.Run("BEGIN; CALL add(2001, 2100); UPDATE t SET n = 7 WHERE id <= 100; PREPARE TRANSACTION 'p'")
	n.Restart()
	for _, sql := range []string{"CALL add(3001, 3010)", "VACUUM t", "CALL add(3011, 3020)", "VACUUM t", "COMMIT PREPARED 'p'", "VACUUM t"} {
		n.Run(sql)
		searchesAgree(n.Conn)
	}
}
