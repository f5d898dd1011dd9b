package planner

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

// clusteredEvents has the rows of each account next to each other in the order of "at", but for a few recent ones.
const clusteredEvents = `
	CREATE TABLE account (id int PRIMARY KEY, name text);
	INSERT INTO account SELECT g, 'a' || g FROM generate_series(0, 39) g;
	CREATE TABLE event (id int PRIMARY KEY, account int, at int, day int, amount numeric, body text) PARTITIONING;
	PARTITIONS
	INSERT INTO event SELECT g, CASE WHEN g % 7 = 0 AND g > 39980 THEN 1 ELSE g / 1000 END, g, nullif(g / 3000, 5), g % 10 / 4.0, md5(g::text)
		FROM generate_series(0, 39999) g;
	CREATE INDEX ON event (account); CREATE INDEX ON event (at); CREATE INDEX ON event (day); ANALYZE`

func eventTables(partitioned bool) string {
	if !partitioned {
		return strings.NewReplacer("PARTITIONING", "", "PARTITIONS", "").Replace(clusteredEvents)
	}
	return strings.NewReplacer("PARTITIONING", "PARTITION BY HASH (id)", "PARTITIONS", `
		CREATE TABLE event0 PARTITION OF event FOR VALUES WITH (MODULUS 2, REMAINDER 0);
		CREATE TABLE event1 PARTITION OF event FOR VALUES WITH (MODULUS 2, REMAINDER 1);`).Replace(clusteredEvents)
}

var scanCounts = regexp.MustCompile(`Scan.*actual rows=(\d+)\S* loops=(\d+)|Removed by Filter: (\d+)`)

// rowsScanned returns the rows that the scans of a query return or filter out, and its plan.
func rowsScanned(c *nodetest.Conn, query string) (total int, plan string) {
	plan = c.Run("EXPLAIN (ANALYZE, COSTS OFF, TIMING OFF, SUMMARY OFF) " + query)
	loops := 1
	for _, m := range scanCounts.FindAllStringSubmatch(plan, -1) {
		if m[2] != "" {
			loops, _ = strconv.Atoi(m[2])
		}
		rows, _ := strconv.Atoi(m[1] + m[3])
		total += rows * loops
	}
	return total, plan
}

func TestAdaptiveLimit(t *testing.T) {
	testsize.Slow(t)
	for _, partitioned := range []bool{false, true} {
		c := nodetest.Connect(t, servertest.Start(t))
		c.Run(eventTables(partitioned))
		c.Run(`SET datapunk.disabled_optimizations = 'column-segments';
			PREPARE latest AS SELECT id FROM event WHERE account = $1 ORDER BY at DESC LIMIT 5`)
		for _, query := range []string{
			"SELECT * FROM event WHERE account = 1 ORDER BY at DESC LIMIT 5",
			"SELECT * FROM event WHERE account = 1 ORDER BY at DESC LIMIT 3 OFFSET 2",
			"SELECT id FROM event WHERE account = 1 ORDER BY at DESC FETCH FIRST 4 ROWS WITH TIES",
			"SELECT id FROM event WHERE account = 2 ORDER BY at DESC, body LIMIT 1",
			"SELECT id, random() < 2 FROM event WHERE account = 1 ORDER BY at DESC LIMIT 5",
			"SELECT id FROM event WHERE account = 1 ORDER BY at DESC LIMIT 5 FOR UPDATE SKIP LOCKED",
			"SELECT max(at) FROM event WHERE account = 2",
			"SELECT e.id FROM event e JOIN account a ON a.id = e.account WHERE a.name = 'a1' ORDER BY at DESC LIMIT 4",
			"SELECT id FROM event WHERE account IN (SELECT id FROM account WHERE name = 'a1') ORDER BY at DESC LIMIT 4",
			"SELECT e.* FROM generate_series(1, 2) a, LATERAL (SELECT id FROM event WHERE account = a ORDER BY at DESC LIMIT 4) e",
		} {
			wantSameWithout(t, c, "adaptive-limit", query)
			if rows, plan := rowsScanned(c, query); rows > 15000 || !partitioned && !strings.Contains(plan, "Adaptive Limit") {
				t.Errorf("%s scans %d rows:\n%s", query, rows, plan)
			}
			if plan := c.Run("EXPLAIN " + query); strings.Contains(plan, "Adaptive") {
				t.Errorf("plain EXPLAIN shows the fallback:\n%s", plan)
			}
		}
		c.Run("SET plan_cache_mode = force_generic_plan")
		for range 2 {
			c.Want("EXECUTE latest(39)", "39999\n39997\n39996\n39995\n39994")
			c.Want("EXECUTE latest(1)", "39998\n39991\n39984\n1999\n1998")
			c.Want("EXECUTE latest(77)", "")
		}
		if rows, plan := rowsScanned(c, "EXECUTE latest(2)"); rows > 15000 {
			t.Errorf("the generic plan scans %d rows:\n%s", rows, plan)
		}
		if _, plan := rowsScanned(c, "EXECUTE latest(39)"); strings.Contains(plan, "Adaptive") {
			t.Errorf("the fallback runs although the matches come first:\n%s", plan)
		}
		// The sort would test rows that the walk does not reach.
		c.Want("SELECT id FROM event WHERE account = 2 AND 1 / (id - 2000) >= 0 ORDER BY at DESC LIMIT 1", "2999")
		c.Run("BEGIN; DECLARE c CURSOR FOR SELECT id FROM event WHERE account = 2 ORDER BY at DESC LIMIT 2")
		if c.Want("FETCH c", "2999"); !partitioned {
			c.Want("DELETE FROM event WHERE CURRENT OF c RETURNING id", "2999")
		}
		c.Run("ROLLBACK")
		c.Want(`WITH d AS (DELETE FROM event WHERE id IN (SELECT id FROM event WHERE account = 1 ORDER BY at DESC LIMIT 5 FOR UPDATE) RETURNING id)
			SELECT count(*), min(id) FROM d`, "5|1998")
	}
}

func TestAdaptiveLimitAmongTransactions(t *testing.T) {
	testsize.Slow(t)
	url := servertest.Start(t)
	a, b := nodetest.Connect(t, url), nodetest.Connect(t, url)
	a.Run(eventTables(false))
	const latest = "SELECT id FROM event WHERE account = 1 ORDER BY at DESC LIMIT 4"
	a.Run("BEGIN; SELECT FROM event WHERE id IN (39991, 1999, 1997) FOR UPDATE")
	b.Want("BEGIN; "+latest+" FOR UPDATE SKIP LOCKED", "39998", "39984", "1998", "1996")
	a.Want("SELECT count(*) FROM (SELECT FROM event WHERE account = 1 FOR UPDATE SKIP LOCKED) free", "999")
	a.Run("ROLLBACK")
	b.Run("ROLLBACK")

	// Each inserts a row that the other would have returned, in a part of the index that the walk has not reached.
	for _, c := range []*nodetest.Conn{a, b} {
		c.Want("BEGIN ISOLATION LEVEL SERIALIZABLE; "+latest, "39998", "39991", "39984", "1999")
	}
	a.Run("INSERT INTO event VALUES (-1, 1, 5000); COMMIT")
	b.Fails("INSERT INTO event VALUES (-2, 1, 6000); COMMIT", "40001")
}

// A fallback that is far more expensive than estimated is abandoned.
func TestAdaptiveLimitAbandonsFallback(t *testing.T) {
	testsize.Slow(t)
	c := nodetest.Connect(t, servertest.Start(t))
	c.Run(eventTables(false))
	c.Run("ALTER TABLE event SET (autovacuum_enabled = off); UPDATE event SET account = 1 WHERE id < 37000")
	const query = "SELECT id FROM event WHERE account = 1 ORDER BY at DESC LIMIT 5"
	c.Want(query, "39998\n39991\n39984\n36999\n36998")
	if rows, plan := rowsScanned(c, query); rows > 15000 || !strings.Contains(plan, "Adaptive Limit") {
		t.Errorf("%d rows are scanned:\n%s", rows, plan)
	}
}

// TestAdaptiveLimitTies changes the plan in the middle of a group of ties, and checks that no row is lost or repeated.
func TestAdaptiveLimitTies(t *testing.T) {
	testsize.Slow(t)
	r := rand.New(rand.NewPCG(*servertest.Seed, 0))
	pick := func(list ...string) string { return list[r.IntN(len(list))] }
	for _, partitioned := range []bool{false, true} {
		c := nodetest.Connect(t, servertest.Start(t))
		c.Run(eventTables(partitioned))
		switched := 0
		for range 40 {
			c.Run("SET datapunk.forced_fallbacks = '" + pick("", "adaptive-limit", "all") + "'")
			from := pick("event e", "event e JOIN account a ON a.id = e.account AND a.name < 'a3'", "event e LEFT JOIN account a ON a.id = e.id") +
				fmt.Sprintf(" WHERE e.id %% %d < 1 AND ", 1+r.IntN(40)) +
				pick("account IN (1, 2, 3, 4, 5, 39)", "account IN (0, 14, 16, 20, 21, 22, 30)", "account IN (SELECT id FROM account WHERE name LIKE 'a1%')", "body < '1'")
			order := pick("day", "day DESC", "day DESC, amount", "day, e.id DESC")
			keys := strings.ReplaceAll(order, " DESC", "")
			limit := pick("LIMIT 7", "LIMIT 60", "LIMIT 20 OFFSET 15", "FETCH FIRST 30 ROWS WITH TIES", "LIMIT 25 FOR SHARE OF e")
			query := fmt.Sprintf("SELECT e.id AS event, ROW(%s)::text AS keys, amount FROM %s ORDER BY %s %s", keys, from, order, limit)
			digest := "SELECT count(*), count(DISTINCT event), md5(string_agg(keys, '')) FROM (" + query + ") q"
			got := c.Run(digest)
			if _, plan := rowsScanned(c, query); strings.Contains(plan, "Adaptive Limit") {
				switched++
			}
			c.Run("SET datapunk.disabled_optimizations = 'adaptive-limit'")
			c.Want(digest, got)
			c.Run("RESET datapunk.disabled_optimizations")
		}
		if switched < 10 {
			t.Errorf("only %d queries changed their plan", switched)
		}
	}
}

func TestPrefixEstimate(t *testing.T) {
	testsize.Slow(t)
	c := nodetest.Connect(t, servertest.Start(t))
	c.Run(`CREATE TABLE t AS SELECT md5(g::text) AS hash, 'user' || g || '@example.com' AS mail, initcap(md5(g::text)) COLLATE "en-x-icu" AS word,
		'SKU-' || lpad(g::text, 6, '0') AS sku FROM generate_series(1, 30000) g; ANALYZE t`)
	for _, test := range []string{"hash LIKE 'ab%'", "hash LIKE '0f%'", "hash LIKE '7%'", "hash LIKE 'c4c%'", "hash ^@ '3e'", "hash ~ '^d1'",
		"mail LIKE 'user123%'", "mail LIKE 'user29%'", "word LIKE 'Ab%'", "sku LIKE 'SKU-0123%'", "sku LIKE 'SKU-01%'"} {
		query := "SELECT * FROM t WHERE " + test
		actual, _ := strconv.ParseFloat(c.Run("SELECT count(*) FROM t WHERE "+test), 64)
		estimate, _ := strconv.ParseFloat(regexp.MustCompile(`rows=(\d+)`).FindStringSubmatch(c.Run("EXPLAIN " + query))[1], 64)
		if estimate > 3*actual || actual > 3*estimate {
			t.Errorf("%s: estimated %v rows, and there are %v", test, estimate, actual)
		}
	}
}
