package autoindex_test

import (
	"fmt"
	"testing"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// In the simulated tests a statement takes as long as pause() sleeps, while its plan and its logical work are real.

// startWithKeptIndex returns a node that has built and kept an index on item (code). Before that, it calls history.
func startWithKeptIndex(t *testing.T, history func(autoIndexing)) autoIndexing {
	n := autoIndexing{nodetest.Start(t, "datapunk.auto_index_interval=1s", "datapunk.auto_index_min_score=0", "datapunk.auto_index=create")}
	n.Run(`CREATE TABLE item (id int PRIMARY KEY, code int, shelf int, name text) WITH (datapunk.columnar = off);
		INSERT INTO item SELECT g, CASE WHEN g % 2 = 0 THEN 0 ELSE g END, g / 40, 'n' FROM generate_series(1, 4000) g;
		CREATE INDEX by_shelf ON item (shelf); ANALYZE item;
		CREATE FUNCTION pause() RETURNS int STABLE LANGUAGE plpgsql AS $$BEGIN PERFORM pg_sleep(current_setting('test.ms')::float8 / 1000); RETURN 0; END$$`)
	history(n)
	n.runFor(10, 9, searchByCode)
	n.awaitLog("item", "created")
	n.awaitRound()
	n.runFor(1, 9, searchByCode)
	n.awaitLog("item", "kept")
	return n
}

const searchByCode = "SELECT (SELECT pause()), max(name) FROM item WHERE code = # * 2 + 1"

func (n autoIndexing) runFor(ms, times int, sql string) {
	n.Run(fmt.Sprint("SET test.ms = ", ms))
	runTimes(n.Conn, times, sql)
}

func TestAutoIndexIsAvoidedWhereItHarms(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testAutoIndexIsAvoidedWhereItHarms)
}

func testAutoIndexIsAvoidedWhereItHarms(t *testing.T) {
	// The optimizer cannot know that the subquery returns the code of half of the rows.
	const misled = "UPDATE item SET code = code + 1, name = 'changed' WHERE code = (SELECT pause()) AND shelf = #"
	const late = "SELECT count(name) FROM item WHERE code = (SELECT pause()) AND shelf = #"
	n := startWithKeptIndex(t, func(n autoIndexing) { n.runFor(1, 4, misled) })
	for _, sql := range []string{misled, late} { // the second has never run without the index
		explained := sql[:len(sql)-1] + "1"
		n.Explains(explained, "auto_item_code")
		n.runFor(50, 5, sql)
		n.Explains(explained, "by_shelf")
		n.runFor(1, 9, sql)
		n.Explains(explained, "by_shelf")
	}
	n.Await("SELECT count(*) FROM datapunk.auto_index_log WHERE action = 'avoided'", "2")
	n.Want("SELECT state FROM datapunk.auto_indexes", "kept")
	n.Explains("SELECT id FROM item WHERE code = 1", "auto_item_code")
	n.Want("SELECT count(*) FROM item WHERE code = 1", n.Run("SELECT count(*) FROM item WHERE code + 0 = 1")) // it was maintained

	n.runFor(900, 9, late) // the other plan has become slower still
	n.Explains(late[:len(late)-1]+"1", "auto_item_code")
}

func TestAutoIndexIsDroppedWhenWritesLoseMore(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testAutoIndexIsDroppedWhenWritesLoseMore)
}

func testAutoIndexIsDroppedWhenWritesLoseMore(t *testing.T) {
	const write = "UPDATE item SET code = code + 2 + (SELECT pause()) WHERE id = # * 2 + 1001"
	n := startWithKeptIndex(t, func(n autoIndexing) { n.runFor(20, 5, write) })
	n.runFor(200, 30, searchByCode) // load: more time for the same work
	n.awaitRound()
	n.Want("SELECT state FROM datapunk.auto_indexes", "kept")
	n.runFor(40, 100, write)
	n.awaitLog("item", "dropped: cost more than it saved")
}

func TestAutoIndexIsDroppedForNewWrites(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testAutoIndexIsDroppedForNewWrites)
}

func testAutoIndexIsDroppedForNewWrites(t *testing.T) {
	n := startWithKeptIndex(t, func(autoIndexing) {})
	n.Run("INSERT INTO item SELECT g, g FROM generate_series(5000, 45000) g") // there are no times without the index
	n.awaitLog("item", "dropped: cost more than it saved")
}

func TestAutoIndexBuildsPartialAndTrigramIndexes(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := autoIndexing{nodetest.Start(t, "datapunk.auto_index_interval=50", "datapunk.auto_index_min_score=0")}
	n.Run(`CREATE EXTENSION pg_trgm; CREATE TABLE task (id int PRIMARY KEY, done date, title text) WITH (datapunk.columnar = off);
		INSERT INTO task SELECT g, CASE WHEN g % 100 > 0 THEN current_date END, md5(g::text) FROM generate_series(1, 4000) g; ANALYZE task;
		PREPARE next AS SELECT * FROM task WHERE done IS NULL ORDER BY title LIMIT 1`)
	n.set("auto_index", "create")
	for range 2 {
		runTimes(n.Conn, 20, "EXECUTE next")
		runTimes(n.Conn, 20, "SELECT * FROM task WHERE title LIKE '%needle#%'")
		n.Await("SELECT ddl ~ 'WHERE', ddl ~ 'gin_trgm_ops' FROM datapunk.auto_indexes WHERE state <> 'building' ORDER BY 1", "f|t", "t|f")
	}
	n.Await("SELECT bool_and(idx_scan > 0) FROM pg_stat_user_indexes WHERE indexrelname ^@ 'auto'", "t")
}

func TestAutoIndexLetsTypesChange(t *testing.T) {
	testsize.Slow(t)
	n := startAutoIndexing(t)
	n.Run("CREATE TABLE flag AS SELECT (g % 100 = 0)::int AS b, g AS at FROM generate_series(1, 4000) g; ANALYZE flag")
	runTimes(n.Conn, 9, "SELECT * FROM flag WHERE b = 1 ORDER BY at LIMIT 5")
	n.awaitLog("flag", "created")
	n.Run("ALTER TABLE flag ALTER b TYPE boolean USING b = 1")
}

func TestAutoIndexNeverMakesWritesFail(t *testing.T) {
	testsize.Slow(t)
	n := startAutoIndexing(t)
	n.Run("CREATE TABLE doc AS SELECT jsonb_build_object('n', g, 's', g) AS body FROM generate_series(1, 4000) g; ANALYZE doc")
	runTimes(n.Conn, 9, "SELECT * FROM doc WHERE (body ->> 'n')::int = #")
	runTimes(n.Conn, 9, "SELECT * FROM doc WHERE coalesce(body ->> 's', '') = '#'")
	n.awaitLog("doc", "created")
	n.awaitRound()
	n.Want("SELECT ddl ~ 'COALESCE' FROM datapunk.auto_indexes", "t")
	n.Run(`INSERT INTO doc VALUES ('{"n": "text"}')`)
}
