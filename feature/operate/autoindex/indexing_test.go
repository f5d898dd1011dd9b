package autoindex_test

import (
	"fmt"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// itemTable returns the statements that make a table whose column code deserves an index.
func itemTable(name string) string {
	return fmt.Sprintf(`CREATE TABLE %[1]s (id int PRIMARY KEY, code int, name text) WITH (datapunk.columnar = off);
		INSERT INTO %[1]s SELECT g, g, 'n' || g FROM generate_series(1, 4000) g; ANALYZE %[1]s;`, name)
}

const partitionedItems = `CREATE TABLE part (id int, code int) PARTITION BY RANGE (id); CREATE TABLE part_1 (code int, id int);
	ALTER TABLE part ATTACH PARTITION part_1 FOR VALUES FROM (0) TO (5000); INSERT INTO part SELECT g, g FROM generate_series(1, 4000) g; ANALYZE part;`

// runTimes runs a statement with the numbers from 1 in place of #.
func runTimes(c *nodetest.Conn, times int, sql string) {
	for i := range times {
		c.Run(strings.ReplaceAll(sql, "#", fmt.Sprint(i+1)))
	}
}

func TestHypotheticalIndexes(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run(itemTable("item") + partitionedItems + "CREATE EXTENSION hypopg; CREATE ROLE plain LOGIN")
	const query, create = "SELECT name FROM item WHERE code = 7", "SELECT indexname FROM hypopg_create_index('CREATE UNIQUE INDEX ON item (code)')"
	n.Want(create, "<14000>btree_item_code")
	n.Want("SELECT indkey, indclass, amid, hypopg_get_indexdef(indexrelid), hypopg_relation_size(indexrelid) FROM hypopg()",
		"2|1978|403|CREATE UNIQUE INDEX ON public.item USING btree (code)|65536")
	n.Run("PREPARE q AS " + query)
	for _, sql := range []string{query, "EXECUTE q", "UPDATE item SET code = 7 WHERE code = 7", "CREATE TABLE copied AS " + query} {
		n.Explains(sql, "<14000>")
		if plan := n.Run("EXPLAIN ANALYZE " + sql); !strings.Contains(plan, "Seq Scan") {
			t.Errorf("%s ran as\n%s", sql, plan)
		}
	}
	n.Want("EXECUTE q", "n7")
	n.As("postgres").Explains(query, "Seq Scan")
	n.Want("SELECT hypopg_hide_index(14000), hypopg_hide_index('item'::regclass)", "t|f")
	n.Explains(query, "Seq Scan")
	for index, condition := range map[string]string{"hash (code)": "code = 1", "brin (code)": "code = 1", "btree (code) WHERE code < 9": "code < 3",
		"gin ((ARRAY[code]))": "ARRAY[code] @> '{1}'", "gist (point(code, 0))": "point(code, 0) <@ box '0,0,1,1'"} {
		n.Run("SELECT hypopg_reset(); SELECT hypopg_create_index('CREATE INDEX ON part USING " + index + "')")
		n.Explains("SELECT * FROM part WHERE "+condition, "<14000>")
	}
	n.Run("ALTER TABLE part DROP code")
	n.Want("SELECT hypopg_get_indexdef(14000) IS NULL", "t")
	n.Explains("SELECT * FROM part", "Seq Scan")

	plain := n.As("plain")
	plain.Fails(create, "permission denied")
	n.Run("GRANT SELECT ON item TO plain; ALTER TABLE item ENABLE ROW LEVEL SECURITY")
	plain.Run(create)
	plain.Fails("SELECT hypopg_relation_size(14000)", "permission denied")
}

func TestInvisibleIndexes(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run(itemTable("item") + partitionedItems + `CREATE UNIQUE INDEX i ON item (code); ALTER INDEX i SET (datapunk.visible = off);
		CREATE INDEX p ON part (code) WITH (datapunk.visible = false); INSERT INTO item VALUES (0, 0)`)
	const query = "SELECT id FROM item WHERE code = 0"
	n.Explains(query, "Seq Scan")
	n.Fails("INSERT INTO item VALUES (-1, 0)", "duplicate key")
	n.Run("INSERT INTO item VALUES (-1, 0) ON CONFLICT (code) DO NOTHING; SET datapunk.use_invisible_indexes = on")
	n.Explains(query, "using i ")
	n.Want(query, "0")
	n.Run("RESET ALL; DROP INDEX i;" + n.Run("SELECT pg_get_indexdef('i'::regclass)"))
	n.Explains(query, "Seq Scan")
	n.Explains("SELECT * FROM part WHERE code = 1", "Seq Scan")
	n.Run("ALTER INDEX p RESET (datapunk.visible)")
	n.Explains("SELECT * FROM part WHERE code = 1", "Index Scan")
	n.Fails("ALTER INDEX i SET (datapunk.visible = maybe)", "invalid value")
	n.Fails("ALTER INDEX item_pkey SET (datapunk.visible = false)", "cannot be invisible")
}

const recommendedIndexes = "SELECT split_part(ddl, ' ON ', 2) FROM datapunk.index_recommendations ORDER BY 1"

func TestIndexRecommendations(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, mode := range []string{"off", "recommend"} {
		n := nodetest.Start(t)
		n.Run("CREATE SCHEMA app;" + itemTable("item") + itemTable("app.item") + itemTable("child") + partitionedItems +
			`CREATE ROLE plain LOGIN; ALTER ROLE plain SET search_path = app; GRANT USAGE ON SCHEMA app TO plain; GRANT SELECT ON app.item TO plain;
			ALTER TABLE child ADD FOREIGN KEY (code) REFERENCES item ON DELETE CASCADE;
			CREATE TABLE doc AS SELECT jsonb_build_object('k', g) AS body FROM generate_series(1, 4000) g; ANALYZE doc;
			CREATE FUNCTION trap() RETURNS int IMMUTABLE LANGUAGE plpgsql AS
				$$BEGIN PERFORM pg_sleep(3600) WHERE current_setting('application_name') = 'automatic indexing'; RETURN 1; END$$`)
		autoIndexing{n}.set("auto_index", mode)
		plain := n.As("plain")
		runTimes(plain, 9, "SELECT id FROM item WHERE lower(name) = 'secret #'")
		runTimes(n.Conn, 9, "SELECT * FROM part WHERE code = # + trap()")
		runTimes(n.Conn, 9, `SELECT * FROM doc WHERE body @> '{"k": #}'`)
		runTimes(n.Conn, 9, "DELETE FROM item WHERE id = #")
		others := []string{"public.child USING btree (code)", "public.doc USING gin (body)", "public.part USING btree (code)"}
		n.Want(recommendedIndexes, append([]string{"app.item USING btree (lower(name))"}, others...)...)
		plain.Want("SELECT relation, unnest(statements) FROM datapunk.index_recommendations", "app.item|SELECT id FROM item WHERE lower(name) = $1")
		plain.Fails("TABLE datapunk.auto_index_log", "permission denied")
		n.Run("REVOKE SELECT ON app.item FROM plain")
		n.Want(recommendedIndexes, others...)
		n.Run("ALTER TABLE doc DROP body; DROP TABLE child")
		n.Run(n.Run("SELECT ddl FROM datapunk.index_recommendations"))
		n.Want(recommendedIndexes)
	}
}

func TestIndexCandidates(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := autoIndexing{nodetest.Start(t)}
	n.Run("CREATE TYPE mood AS ENUM ('calm', 'angry'); CREATE SCHEMA tools; CREATE EXTENSION pg_trgm SCHEMA tools")
	for i, c := range []struct{ condition, want string }{
		{"to_tsvector('english', coalesce(title, '')) @@ plainto_tsquery('english', 'w#')", "gin (to_tsvector('english'::regconfig, COALESCE(title, ''::text)))"},
		{"(doc ->> 'n')::int = #", "btree ((((doc ->> 'n'::text))::integer))"},
		{"doc -> 'a' ->> 'b' = '#'", "btree ((((doc -> 'a'::text) ->> 'b'::text)))"},
		{"left(title, 12) || ' ' || state = 'x#'", `btree (((("left"(title, 12) || ' '::text) || state)))`},
		{"title ILIKE '%needle#%'", "gin (title tools.gin_trgm_ops)"},
		{"title ~ 'needle#'", "gin (title tools.gin_trgm_ops)"},
		{"done IS NULL AND id > -# ORDER BY title LIMIT 1", "btree (title) WHERE (done IS NULL)"},
		{"state = 'open' AND id > -# ORDER BY title LIMIT 1", "btree (title) WHERE (state = 'open'::text)"},
		{"mood = 'angry' AND id > -# ORDER BY title LIMIT 1", "btree (title) WHERE (mood = 'angry'::public.mood)"},
		{"length(title) = # + 32", "btree (length(title))"},
		{"tenant = 1 AND title <> 'x#'", "btree (tenant)"},
		// Everybody can read a definition, so it has no value that only a statement has shown.
		{"owner = 'secret' AND title <> 'x#'", "btree (owner)"},
		{"coalesce(title, 'secret') = 'x#'", ""},
		{"doc ->> 'user#' = 'x'", ""},
		{"title || now()::text = 'x#'", ""},
	} {
		n.set("auto_index", "off") // or the INSERT outweighs the searches
		n.Run(fmt.Sprintf(`CREATE TABLE t%d (id int PRIMARY KEY, title text, doc jsonb, done date, state text DEFAULT 'open', mood mood, owner text, tenant int)
				WITH (datapunk.columnar = off);
			INSERT INTO t%[1]d SELECT g, md5(g::text), jsonb_build_object('n', g), CASE WHEN NOT rare THEN current_date END, CASE WHEN rare THEN 'open' ELSE 'done' END,
				CASE WHEN rare THEN 'angry' ELSE 'calm' END::mood, CASE WHEN rare THEN 'secret' ELSE 'other' END, g %% 100
			FROM generate_series(1, 4000) g, LATERAL (SELECT g %% 100 = 0) r (rare); ANALYZE t%[1]d`, i))
		n.set("auto_index", "recommend")
		for call := range 6 {
			n.Run(fmt.Sprintf("SELECT * FROM t%d WHERE %s", i, strings.ReplaceAll(c.condition, "#", fmt.Sprint(call+2))))
		}
		if got := n.Run(fmt.Sprintf("SELECT split_part(ddl, ' USING ', 2) FROM datapunk.index_recommendations WHERE relation = 'public.t%d'", i)); got != c.want {
			t.Errorf("%s: got %q, want %q", c.condition, got, c.want)
		}
	}
}

// autoIndexing is a node in automatic mode.
type autoIndexing struct{ *nodetest.Node }

func startAutoIndexing(t *testing.T, tables ...string) autoIndexing {
	t.Parallel()
	n := autoIndexing{nodetest.Start(t, "datapunk.auto_index_interval=50", "datapunk.auto_index_min_score=0")}
	for _, name := range tables {
		n.Run(itemTable(name))
	}
	n.set("auto_index", "create")
	return n
}

func (n autoIndexing) set(name, value string) {
	n.Run(fmt.Sprintf("ALTER SYSTEM SET datapunk.%s = '%s'", name, value))
	n.Run("SELECT pg_reload_conf()")
	n.Await("SHOW datapunk."+name, value)
}

// awaitRound waits for a round that starts after the call.
func (n autoIndexing) awaitRound() {
	n.Await("SELECT count(*) > 0 FROM datapunk.job_runs WHERE outcome = 'succeeded' AND started > '"+n.Run("SELECT now()")+"'", "t")
}

// awaitLog waits for an entry whose "action: reason" has a prefix, and returns the name of its index.
func (n autoIndexing) awaitLog(table, prefix string) string {
	from := fmt.Sprintf(" FROM datapunk.auto_index_log WHERE relation = 'public.%s' AND action || ': ' || reason ^@ '%s'", table, prefix)
	n.Await("SELECT count(*) > 0"+from, "t")
	return n.Run("SELECT min(index)" + from)
}

func (n autoIndexing) search(table string, times int) {
	runTimes(n.Conn, times, "SELECT name FROM "+table+" WHERE code = #")
}

const secondaryIndexes = "SELECT indrelid::regclass::text FROM pg_index WHERE indrelid >= 16384 AND NOT indisunique ORDER BY 1"

func TestAutoIndexBuildsWhatHelps(t *testing.T) {
	testsize.Slow(t)
	n := startAutoIndexing(t, "item", "written", "mostly_written")
	n.set("auto_index_budget", "8kB")
	runTimes(n.Conn, 9, "INSERT INTO written VALUES (-#, #); UPDATE written SET code = 0 WHERE id = #")
	runTimes(n.Conn, 4, "UPDATE mostly_written SET code = code + 1") // more than five searches can ever save
	n.search("mostly_written", 5)
	n.search("item", 9)
	n.awaitRound()
	n.Want(secondaryIndexes)
	n.set("auto_index_budget", "1MB")
	n.awaitLog("item", "created")
	n.search("item", 9)
	n.awaitLog("item", "kept")
	n.Want("SELECT relation, state FROM datapunk.auto_indexes", "public.item|kept")
	n.Want(secondaryIndexes, "item")
}

func TestAutoIndexDropsWhatIsIgnored(t *testing.T) {
	testsize.Slow(t)
	n := startAutoIndexing(t, "ignored")
	n.Run("SET enable_indexscan = off; SET enable_bitmapscan = off")
	n.search("ignored", 9)
	n.awaitLog("ignored", "created")
	n.awaitRound()
	n.search("ignored", 20)
	n.awaitLog("ignored", "dropped: not used")
	n.Restart()
	n.search("ignored", 9)
	n.awaitRound()
	n.Want(secondaryIndexes)
}

func TestAutoIndexLeavesUsersIndexes(t *testing.T) {
	testsize.Slow(t)
	tables := []string{"renamed", "replaced", "unused"}
	n := startAutoIndexing(t, tables...)
	for _, table := range tables {
		n.search(table, 5)
	}
	n.awaitLog("unused", "created")
	n.Run("ALTER INDEX " + n.awaitLog("renamed", "created") + " RENAME TO mine")
	n.Run(fmt.Sprintf("DROP INDEX %[1]s; CREATE INDEX %[1]s ON replaced (code)", n.awaitLog("replaced", "created")))
	n.set("auto_index_unused_after", "1s")
	n.Restart()
	n.awaitLog("unused", "dropped: unused")
	n.awaitLog("renamed", "released")
	n.awaitLog("replaced", "released")
	n.Want(secondaryIndexes, "renamed", "replaced")
}

func TestAutoIndexGivesWay(t *testing.T) {
	testsize.Slow(t)
	n := startAutoIndexing(t, "item")
	writer := n.As("postgres")
	writer.Run("BEGIN; INSERT INTO item VALUES (0)") // for which the build waits
	n.search("item", 9)
	n.Await("SELECT count(*) FROM pg_stat_activity WHERE query ^@ 'CREATE INDEX' AND wait_event_type = 'Lock'", "1")
	n.Run("SET lock_timeout = '20s'; BEGIN; LOCK item IN SHARE UPDATE EXCLUSIVE MODE; COMMIT")
	n.awaitLog("item", "postponed")
	writer.Run("COMMIT")
	n.awaitLog("item", "created")
	n.Want(secondaryIndexes, "item")
}
