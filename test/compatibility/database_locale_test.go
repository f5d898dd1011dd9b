package compatibility

import (
	"io"
	"regexp"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/config"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

func TestDatabaseShowsAppliedLocale(t *testing.T) {
	c := nodetest.Connect(t, servertest.Start(t))
	for options, want := range map[string]string{
		"LOCALE 'C.utf8'":                     "C.utf8|C.utf8|f",
		"LOCALE 'English_United States.1252'": "en_US.UTF-8|en_US.UTF-8|t",
		"LOCALE 'Turkish_Türkiye.1254'":       "tr_TR.UTF-8|tr_TR.UTF-8|t",
		"LC_COLLATE 'de-DE' LC_CTYPE 'UTF-8'": "de_DE.UTF-8|C.UTF-8|t",

		"LOCALE 'en_US.UTF-8' LOCALE_PROVIDER builtin BUILTIN_LOCALE 'C.UTF-8'": "C|en_US.UTF-8|f",
	} {
		c.Run("CREATE DATABASE d TEMPLATE template0 " + options)
		c.Want("SELECT datcollate, datctype, datcollversion IS NOT NULL FROM pg_database WHERE datname = 'd'", want)
		c.Run("DROP DATABASE d")
	}
	c.Fails("CREATE DATABASE d TEMPLATE template0 LOCALE 'xx_XX.UTF-8'", "42809")
}

// Each query has the words a, B and c, whose order by code point differs.
func TestDatabaseLocaleApplies(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	for name, options := range map[string]string{"libc": "LOCALE 'en_US.UTF-8'", "icu": "LOCALE_PROVIDER icu ICU_LOCALE 'en-US'"} {
		n.Run("CREATE DATABASE " + name + " TEMPLATE template0 " + options)
		c := nodetest.Connect(t, n.URL("postgres", name))
		c.Run(`CREATE DOMAIN label AS text CHECK (VALUE < 'D'); CREATE TYPE boxed AS (w text); CREATE TYPE words AS RANGE (subtype = text);
			CREATE TABLE t (w text PRIMARY KEY, v varchar(5) UNIQUE, p char(3), d label, b boxed, j jsonb UNIQUE, low text GENERATED ALWAYS AS (least(w, 'D')) STORED);
			INSERT INTO t SELECT w, w, w, w, ROW(w)::boxed, to_jsonb(w) FROM unnest('{c,B,a}'::text[]) w;
			CREATE TABLE part (w text) PARTITION BY RANGE (w); CREATE TABLE early PARTITION OF part FOR VALUES FROM ('a') TO ('D');
			INSERT INTO part SELECT w FROM t; CREATE VIEW v AS SELECT j #>> '{}' AS w FROM t; CREATE MATERIALIZED VIEW m AS TABLE v; CREATE INDEX ON m (w);
			CREATE TABLE documents (j jsonb PRIMARY KEY) PARTITION BY RANGE (j);
			CREATE TABLE first PARTITION OF documents FOR VALUES FROM ('"a"') TO ('"D"'); INSERT INTO documents SELECT j FROM t;
			CREATE FUNCTION outs(OUT w text) RETURNS SETOF text LANGUAGE plpgsql AS 'BEGIN RETURN QUERY SELECT t.w FROM t; END';
			CREATE FUNCTION before_d(i int) RETURNS bool LANGUAGE plpgsql AS 'DECLARE s text := chr(i); BEGIN RETURN s < ''D''; END'`)
		for _, query := range []string{
			"SELECT w FROM t ORDER BY w", "SELECT w FROM t ORDER BY v", "SELECT w FROM t ORDER BY p", "SELECT w FROM t ORDER BY d",
			"SELECT w FROM t ORDER BY b", "SELECT w FROM t ORDER BY (b).w", "SELECT w FROM t ORDER BY ARRAY[w]", "SELECT w FROM t ORDER BY ROW(w, 1)",
			"SELECT low FROM t ORDER BY 1", "SELECT w FROM t ORDER BY chr(ascii(w))", "SELECT w FROM t WHERE w BETWEEN 'a' AND 'D' ORDER BY w",
			"SELECT w FROM t WHERE w <@ words('a', 'D') ORDER BY w", "SELECT w FROM t WHERE before_d(ascii(w)) ORDER BY w",
			"SELECT w FROM part WHERE w < 'D' ORDER BY w", "TABLE v ORDER BY 1", "TABLE m ORDER BY 1", "SELECT * FROM outs() ORDER BY 1",
			"SELECT w FROM t ORDER BY j", `SELECT w FROM t WHERE j BETWEEN '"a"' AND '"D"' ORDER BY j`, "SELECT w FROM t ORDER BY jsonb_build_object(w, 1)",
			`SELECT least(j, '"D"') #>> '{}' FROM t ORDER BY 1`, "SELECT jsonb_array_elements_text(jsonb_agg(DISTINCT j)) FROM t",
			"SET enable_hashjoin = off; SET enable_nestloop = off; SELECT w FROM t JOIN (SELECT to_jsonb(w) AS j FROM m) s USING (j) ORDER BY j",
			`SELECT j #>> '{}' FROM documents WHERE j < '"D"' ORDER BY j`,
			"SELECT w FROM t ORDER BY ARRAY[j]", "SELECT w FROM t ORDER BY ROW(j, 1)", `SELECT w FROM t WHERE ARRAY[j] < ARRAY['"D"'::jsonb] ORDER BY w`,
			"VALUES ('c'), ('B'), ('a') ORDER BY 1", "SELECT 'c' UNION SELECT 'B' UNION SELECT 'a' ORDER BY 1",
			`SELECT * FROM jsonb_to_recordset('[{"w":"c"},{"w":"B"},{"w":"a"}]') r (w text) ORDER BY 1`,
			"SELECT unnest(array_agg(w ORDER BY w)) FROM v", "SELECT unnest(ARRAY[min(w), 'B', max(w)]) FROM v",
			"SELECT w FROM (SELECT w, rank() OVER (ORDER BY w) FROM v) s ORDER BY rank", `SELECT w FROM t ORDER BY w COLLATE "C" COLLATE "default"`,
		} {
			for _, scans := range []string{"on", "off"} {
				c.Want("SET enable_seqscan = "+scans+"; "+query, "a", "B", "c")
			}
		}
		c.Want(`CREATE TYPE span AS RANGE (subtype = jsonb); SELECT span('"a"', '"D"') @> '"B"'::jsonb, width_bucket('"B"', ARRAY['"a"', '"D"']::jsonb[])`, "t|1")
		c.Run(`CREATE TYPE doc AS (n int, j jsonb); CREATE FUNCTION doc_of(jsonb) RETURNS doc LANGUAGE plpgsql AS 'BEGIN RETURN (1, $1); END';
			CREATE TABLE nest (w text, a jsonb[], d doc UNIQUE, early bool GENERATED ALWAYS AS (a < ARRAY['"b"'::jsonb]) STORED) PARTITION BY RANGE (d);
			CREATE TABLE low PARTITION OF nest FOR VALUES FROM (MINVALUE) TO (ROW(1, '"b"')::doc);
			CREATE TABLE high PARTITION OF nest FOR VALUES FROM (ROW(1, '"b"')::doc) TO (MAXVALUE);
			CREATE INDEX ON nest (a); INSERT INTO nest SELECT w, ARRAY[j], doc_of(j) FROM t;
			CREATE MATERIALIZED VIEW extreme WITH (datapunk.incremental = on) AS SELECT min(a) FROM low`)
		for _, query := range []string{
			"SELECT w FROM nest ORDER BY a", "SELECT w FROM nest ORDER BY d", "SELECT w FROM nest ORDER BY ROW(1, d)", "SELECT w FROM nest ORDER BY ARRAY[d]",
			`SELECT w FROM nest WHERE a BETWEEN ARRAY['"a"'::jsonb] AND ARRAY['"D"'::jsonb] ORDER BY w`,
			`SELECT w FROM nest WHERE d BETWEEN ROW(1, '"a"')::doc AND ROW(1, '"D"')::doc ORDER BY w`,
			`SELECT w FROM (SELECT w, ROW(1, j) r, ROW(1, '"a"'::jsonb) low FROM t) s WHERE r >= low ORDER BY w`,
			"SELECT (unnest(array_agg(DISTINCT doc_of(j)))).j ->> 0 FROM t", `SELECT unnest(min(a) || '"B"'::jsonb || max(a)) ->> 0 FROM nest`,
			"SELECT (unnest(percentile_disc('{0,0.5,1}'::float8[]) WITHIN GROUP (ORDER BY d))).j ->> 0 FROM nest",
			`SELECT (least(d, ROW(1, '"D"')::doc)).j ->> 0 FROM nest ORDER BY 1`,
		} {
			for _, scans := range []string{"on", "off"} {
				c.Want("SET enable_seqscan = "+scans+"; "+query, "a", "B", "c")
			}
		}
		c.Want("SELECT count(*), count(*) FILTER (WHERE early), (SELECT min[1] ->> 0 FROM extreme) FROM low", "1|1|a")
		c.Explains("SELECT a FROM low ORDER BY a", "Index")
		c.Want("CREATE MATERIALIZED VIEW lowest WITH (datapunk.incremental = on) AS SELECT w FROM t ORDER BY j LIMIT 1; TABLE lowest", "a")
		c.Want(`SELECT w FROM t ORDER BY w COLLATE "C"`, "B", "a", "c")
		c.Want(`SELECT DISTINCT attcollation, pg_collation_for('a'::text) FROM pg_attribute WHERE attrelid IN ('t'::regclass, 't_pkey'::regclass) AND attcollation <> 0`,
			`100|"default"`)
		c.Want("SELECT count(*) FROM pg_indexes, pg_views WHERE indexdef || definition ~ 'COLLATE' AND tablename IN ('t', 'm') AND viewname = 'v'", "0")
		c.Want("SELECT DISTINCT indcollation::text FROM pg_index WHERE indexrelid = 't_j_key'::regclass", "0")
		c.Run("CREATE INDEX ON t (v DESC, low)")
		c.Explains("SELECT v, low, w FROM t ORDER BY v DESC, low", "Index Only Scan")
		c.Want("SELECT v, low, w FROM t ORDER BY v DESC, low", "c|c|c", "B|B|B", "a|a|a")
		c.Run("CALL datapunk.check()")
		c.Run("CREATE TABLE many AS SELECT chr(CASE i % 2 WHEN 0 THEN 97 ELSE 65 END + i / 100) || i AS w FROM generate_series(0, 2599) i; ANALYZE many")
		if plan := c.Run("EXPLAIN SELECT FROM many WHERE w < 'N'"); !regexp.MustCompile(`rows=1[23]\d\d `).MatchString(plan) {
			t.Errorf("half of the rows match: %s", plan)
		}
	}
	n.Want(`SELECT upper(w), lower(w), initcap(w), w ILIKE 'iı' FROM (SELECT 'iI' COLLATE "tr_TR") s (w)`, "İI|iı|İı|t")
	n.Restart()
	n.Run("CREATE DATABASE copied TEMPLATE libc")
	nodetest.Connect(t, n.URL("postgres", "copied")).Want("SELECT min(w), current_setting('lc_collate') FROM t", "a|en_US.UTF-8")
	n.Fails("CREATE DATABASE other TEMPLATE libc LOCALE 'sv_SE.UTF-8'", "incompatible with the collation of the template")
	n.Fails("CREATE DATABASE other LOCALE_PROVIDER icu ICU_LOCALE 'und-u-kf-upper'", "0A000")
	n.Run("CREATE DATABASE natural_order LOCALE_PROVIDER icu ICU_LOCALE 'sv-u-kn-true'")
	nodetest.Connect(t, n.URL("postgres", "natural_order")).Want("SELECT 'a9' < 'A10', 'z' < 'ä'", "t|t")
	n.Want("SELECT datname, datlocprovider, daticulocale FROM pg_database WHERE datcollversion IS NOT NULL ORDER BY 1", "copied|c|NULL", "icu|i|en-US", "libc|c|NULL",
		"natural_order|i|sv-u-kn")
	n.Run("CREATE TABLE t ()")
	n.Fails("CREATE DATABASE other TEMPLATE postgres LC_COLLATE 'sv_SE.UTF-8'", "incompatible with the collation of the template")
}

// The results are those of PostgreSQL 15.
func TestDatabaseCaseRules(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	queries := []string{
		`SELECT upper('éi'), lower('ÉI'), initcap('élan 3d'), 'É' ILIKE 'é', 'É' ~* 'é', 'é' ~ '\w', '"１"'::jsonb @@ '$ like_regex "\\d"'`,
		"SELECT 'É'::citext = 'é', 'I'::citext = 'i', 'ΑΣ'::citext = 'ας', citext_hash('É') = citext_hash('é')",
		"SELECT to_tsvector('simple', 'ÉI a€b')",
		"SELECT string_agg(s, ' ' ORDER BY s COLLATE \"C\") FROM word WHERE s % 'abc' AND similarity(s, 'abc') = 1 OR s % 'ıRM' AND similarity(s, 'ıRM') = 1 OR s ~ 'İzm'",
	}
	for options, want := range map[string][]string{
		"LOCALE 'C'":                             {"éI|Éi|éLan 3d|f|f|f|f", "f|t|f|f", "'a€b':2 'Éi':1", "abcéééé İzmir"},
		"LC_COLLATE 'C' LC_CTYPE 'tr_TR.UTF-8'":  {"Éİ|éı|Élan 3d|t|t|t|f", "t|f|f|t", "'a':2 'b':3 'éı':1", "IRM İzmir"},
		"LC_COLLATE 'tr_TR.UTF-8'":               {"ÉI|éi|Élan 3d|t|t|t|f", "t|t|f|t", "'a':2 'b':3 'éi':1", "İzmir"},
		"LOCALE_PROVIDER icu ICU_LOCALE 'en-US'": {"ÉI|éi|Élan 3d|t|t|t|t", "t|t|t|t", "'a':2 'b':3 'éi':1", "İzmir"},
	} {
		n.Run("CREATE DATABASE d TEMPLATE template0 " + options)
		c := nodetest.Connect(t, n.URL("postgres", "d"))
		c.Run(`CREATE EXTENSION citext; CREATE EXTENSION pg_trgm; CREATE TABLE word (s text); CREATE INDEX ON word USING gin (s gin_trgm_ops);
			INSERT INTO word VALUES ('abcéééé'), ('IRM'), ('İzmir'); SET enable_seqscan = off`)
		for i, query := range queries {
			c.Want(query, want[i])
		}
		n.Run("DROP DATABASE d WITH (FORCE)")
	}
	n.Run("CREATE DATABASE ascii LOCALE 'C'")
	c := nodetest.Connect(t, n.URL("postgres", "ascii"))
	c.Run("CREATE TABLE person (name text); CREATE UNIQUE INDEX ON person (lower(name)); INSERT INTO person VALUES ('Émile'), ('émile')")
	n.Restart()
	n.Fails("CREATE DATABASE other TEMPLATE ascii LC_CTYPE 'C.UTF-8'", "incompatible with the LC_CTYPE of the template")
}

func TestTrigramIndexFollowsCaseRules(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t)
	n.Run("CREATE EXTENSION pg_trgm; SET enable_seqscan = off")
	for _, c := range [][3]string{{"el-x-icu", "ΟΔΟΣ ΑΘΗΝΑΣ", "%οδος%"}, {"en-x-icu", "İzmir", "i\u0307zmir"}, {"tr_TR", "ISPARTA", "%ıspa%"}, {"tr-x-icu", "ısparta", "ISP%"}} {
		n.Run(`CREATE TABLE t (s text COLLATE "` + c[0] + `"); CREATE INDEX ON t USING gin (s gin_trgm_ops); INSERT INTO t VALUES ('` + c[1] + "')")
		n.Want("SELECT s FROM t WHERE s ILIKE '"+c[2]+"'", c[1])
		n.Run("DROP TABLE t")
	}
}

func TestPredicateSeesWholeGroups(t *testing.T) {
	n := nodetest.Connect(t, servertest.Start(t))
	n.Run(`CREATE COLLATION ci (provider = icu, locale = 'und-u-ks-level2', deterministic = false); CREATE TYPE amount AS (n numeric);
		CREATE TABLE t (s text COLLATE ci, a amount); INSERT INTO t VALUES ('a', ROW(1.0)), ('A', ROW(1.00))`)
	n.Want(`SELECT count(*) FROM t GROUP BY s HAVING s = 'a' COLLATE "C"`, "2")
	n.Want(`SELECT n FROM (SELECT s, count(*) OVER (PARTITION BY s) AS n FROM t) w WHERE s = 'a' COLLATE "C"`, "2")
	n.Want("SELECT count(*) FROM t GROUP BY a HAVING a *= ROW(1.0)::amount", "2")
}

func TestDirectoryLocale(t *testing.T) {
	testsize.Slow(t)
	o := config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Log: io.Discard, Locale: "sv_SE.UTF-8"}
	running, err := nodetest.StartNode(t, o)
	nodetest.Must(t, err)
	nodetest.Must(t, running.Stop())
	o.Locale = "en_US.UTF-8"
	if _, err := nodetest.StartNode(t, o); err == nil || !strings.Contains(err.Error(), "was not created with locale") {
		t.Errorf("another locale: %v", err)
	}
	n := nodetest.StartIn(t, o.Data)
	n.Run("CREATE DATABASE later")
	nodetest.Connect(t, n.URL("postgres", "later")).Want("SELECT 'a' < 'B', 'z' < 'ä'", "t|t")
}

func TestAlterLocaleOfEmptyDatabase(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t)
	n.Run("CREATE DATABASE shop")
	n.Fails("ALTER DATABASE postgres LOCALE 'en_US.UTF-8'", "55006")
	n.Fails("ALTER DATABASE template1 LOCALE 'en_US.UTF-8'", "0A000")
	n.Fails("ALTER DATABASE shop LOCALE 'xx_XX'", "42809")
	n.Run("ALTER DATABASE shop LOCALE 'en_US.UTF-8'")
	shop := nodetest.Connect(t, n.URL("postgres", "shop"))
	shop.Want("CREATE TABLE t (s text PRIMARY KEY); INSERT INTO t VALUES ('B'), ('a'); TABLE t", "a", "B")
	n.Fails("ALTER DATABASE shop LOCALE 'C'", "55000")
}
