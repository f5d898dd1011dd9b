package scrub_test

import (
	"archive/zip"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	_ "datapunk/ext/citext"
	_ "datapunk/ext/pg_trgm"
	_ "datapunk/feature/schema/branch"
	_ "datapunk/feature/search/pg_textsearch"
	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/internal/threshold"
	"datapunk/server/nodetest"
)

// start05 starts a node on the directory that release 0.5 has made by testdata/NAME-0.5.sql.
func start05(t *testing.T, name string, settings ...string) *nodetest.Node {
	archive, err := zip.OpenReader("testdata/" + name + "-0.5.zip")
	nodetest.Must(t, err)
	defer archive.Close()
	dir := t.TempDir()
	nodetest.Must(t, os.CopyFS(dir, archive))
	return nodetest.StartIn(t, dir, settings...)
}

func needsRealSizes(t *testing.T) {
	if testsize.Slow(t); threshold.Small {
		t.Skip("the directory has segments of the real size: make test-slow")
	}
}

func TestUpgradeFrom05(t *testing.T) {
	needsRealSizes(t)
	simulation.Run(t, func(t *testing.T) {
		n := start05(t, "release", "datapunk.scrub_share=0")
		n.Want("SELECT count(*) FROM sale WHERE discount = 0 OR (place).x <> 1", "0")
		n.Await("SELECT detail LIKE '%upgrade%' FROM datapunk.health WHERE name = 'scrubber' AND state = 'ok'", "f")
		want := []string{
			"scrubber|index public.by_discount in database \"postgres/early\" differed from its table, and is rebuilt",
			"scrubber|index public.by_discount in database postgres differed from its table, and is rebuilt",
			"scrubber|materialized view public.doubled in database postgres differed from its query, and was refreshed",
			"scrubber|materialized view public.live in database postgres differed from its query, and was refreshed",
			"scrubber|materialized view public.total in database postgres differed from its query, and was refreshed",
			"scrubber|the column segments of table public.sale in database postgres differed from its rows in columns discount, place, and are rebuilt",
			"upgrade|an earlier release may have written wrong entries into index public.folded in database postgres, which calls a user-defined function",
			"upgrade|release 0.5 may have computed materialized view public.doubled in database \"postgres/early\" from wrong values",
			"upgrade|release 0.5 may have computed materialized view public.outdated in database \"postgres/early\" from wrong values",
			"upgrade|release 0.5 may have computed materialized view public.outdated in database postgres from wrong values",
			"upgrade|release 0.5 may have computed materialized view public.total in database \"postgres/early\" from wrong values",
			"upgrade|release 0.5 may have stored shifted attributes in column place of table public.sale in database \"postgres/early\"",
			"upgrade|release 0.5 may have stored zeros in place of values in column discount and shifted attributes in column place of table public.sale in database postgres",
			"upgrade|release 0.5 may have stored zeros in place of values in column discount of table public.updated in database postgres",
		}
		n.Want(findings, want...)
		n.Want("SELECT (TABLE total), (TABLE doubled), (TABLE outdated), (SELECT sum(sum) FROM live)", "81600.00|163200.00|81580.50|81580.50")
		n.Want("SET enable_seqscan = off; SELECT count(*) FROM sale WHERE discount = 0 AND id > 65000", "0")
		n.Run("RESET enable_seqscan; REINDEX INDEX folded")
		n.Run("CALL datapunk.check()")

		n.Restart()
		if plan := n.Run("EXPLAIN ANALYZE SELECT sum(discount) FROM sale"); !strings.Contains(plan, "Segments: read=") {
			t.Errorf("the new segments are not read:\n%s", plan)
		}
		n.Run("REFRESH MATERIALIZED VIEW outdated; DROP TABLE word")
		n.Want("SELECT count(*) FROM ("+findings+") f", "12")
		n.Run("CALL datapunk.acknowledge_findings()")
		n.Restart()
		n.Want(findings)
	})
}

func TestCaseRulesOf05(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, func(t *testing.T) {
		n := start05(t, "case-rules", "datapunk.scrub_share=0")
		c := nodetest.Connect(t, n.URL("postgres", "plain"))
		findsAll := func() {
			t.Helper()
			for g := 1; g <= 8; g++ {
				c.Want(fmt.Sprintf("SELECT id FROM tagged WHERE tags = '{TAG%d}'", g), fmt.Sprint(g))
				c.Want(fmt.Sprintf("SELECT count(*) FROM mail WHERE addresses = '{USER%d}'", g), "1")
			}
			c.Want("SELECT id FROM city WHERE lower(name) = 'Ä' ORDER BY id", "1", "2")
			for _, table := range []string{"lost", "pinned", "watched"} {
				c.Want("SELECT count(*) FROM "+table+" WHERE lower(name) = 'Ä'", "1")
			}
		}
		prunes := func(query string) {
			t.Helper()
			if plan := c.Run("EXPLAIN " + query); strings.Contains(plan, "Append") {
				t.Errorf("no partition is pruned:\n%s", plan)
			}
		}
		findsAll()
		time.Sleep(3 * round)
		n.Want(findings,
			"scrubber|index public.by_rank in database plain differed from its table, and is rebuilt",
			"scrubber|index public.by_text in database plain differed from its table, and is rebuilt",
			"upgrade|generated column folded of table public.city_a in database plain keeps outdated values: writing them fails with SQLSTATE 23514",
			"upgrade|generated column folded of table public.custom in database plain keeps outdated values: an expression calls a user-defined function",
			"upgrade|generated column words of table public.note in database plain had outdated values, which were computed again",
			"upgrade|index public.by_trigrams in database plain has the case rules of an earlier release, and serves no search by similarity",
			"upgrade|table public.city_a in database plain had rows that belong into other partitions, which were moved",
			"upgrade|table public.city_a in database plain keeps rows outside its bounds: they would violate a unique key",
			"upgrade|table public.lost_a in database plain keeps rows outside its bounds: no partition accepts them",
			"upgrade|table public.mail_0 in database plain had rows that belong into other partitions, which were moved",
			"upgrade|table public.mail_1 in database plain had rows that belong into other partitions, which were moved",
			"upgrade|table public.pinned_a in database plain keeps rows outside its bounds: they would violate a foreign key",
			"upgrade|table public.tagged_0 in database plain had rows that belong into other partitions, which were moved",
			"upgrade|table public.tagged_1 in database plain had rows that belong into other partitions, which were moved",
			"upgrade|table public.watched_a in database plain keeps rows outside its bounds: a trigger or rule would fire that is enabled ALWAYS or for REPLICA")
		findsAll()
		prunes("SELECT * FROM tagged WHERE tags = '{a}'")
		c.Want("SELECT count(*), sum(id), (SELECT count(*) FROM child), (SELECT sum FROM live) FROM tagged", "200|20100|200|20100")
		c.Want("SELECT tableoid::regclass, folded FROM city WHERE id = 1", "city_other|Ä")
		c.Run("SET enable_seqscan = off")
		c.Want("SELECT body FROM note WHERE words @@ to_tsquery('simple', 'Ärger') AND to_tsvector('simple', body) @@ to_tsquery('simple', 'Ärger')", "Ärger")
		c.Want("SELECT body, body <@> to_bm25query('Ärger', 'by_rank') < 0 FROM note ORDER BY body <@> to_bm25query('Ärger', 'by_rank') LIMIT 1", "Ärger|t")
		c.Fails("CALL datapunk.check()", "4 faults found")

		n.Restart()
		c = nodetest.Connect(t, n.URL("postgres", "plain"))
		findsAll()
		time.Sleep(round)
		const query = "SELECT * FROM lost WHERE lower(name) = 'Ä'"
		old := nodetest.Connect(t, n.URL("postgres", "plain"))
		old.Run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
		c.Run(`CREATE TABLE lost_other PARTITION OF lost DEFAULT; DELETE FROM city WHERE name = 'b'; DROP TABLE pin;
			ALTER TABLE watched_a ENABLE TRIGGER refuse`)
		time.Sleep(5 * round)
		c.Want("SELECT tableoid::regclass FROM lost", "lost_other")
		old.Want(query, "Ä")
		old.Run("COMMIT")
		time.Sleep(2 * round)
		findsAll()
		prunes(query)
		c.Want("SELECT count(*) FROM ("+findings+") f WHERE detail LIKE '%outside%'", "0")
		c.Run("CALL datapunk.check()")
	})
}
