package lineage_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	_ "datapunk/feature/app/pg_cron"
	_ "datapunk/feature/connect/pipeline"
	_ "datapunk/feature/connect/sink"
	"datapunk/server/nodetest"
)

// walk prints the edges of column_lineage.
func walk(args string) string {
	return `SELECT depth || ' ' || replace(concat_ws('.', target, target_column) || '<' || concat_ws('.', source, source_column) || ':' || kind || ' ' || via, 'public.', '')
		FROM datapunk.column_lineage(` + args + ")"
}

func TestColumnLineage(t *testing.T) {
	n := nodetest.Start(t)
	n.Run(`CREATE TABLE orders (id int, net int, gross int GENERATED ALWAYS AS (net * 2) STORED, state text); CREATE TABLE audit (amount int);
		CREATE VIEW paid AS SELECT id, gross FROM orders WHERE state = 'paid'; CREATE MATERIALIZED VIEW total AS SELECT sum(gross) FROM paid;
		CREATE FUNCTION log() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO audit VALUES (new.net); RETURN new; END';
		CREATE TRIGGER log AFTER INSERT ON orders FOR EACH ROW EXECUTE FUNCTION log(); CREATE ROLE app LOGIN; GRANT SELECT ON total, paid TO app`)
	n.Want(walk("'total'"), "1 total.sum<paid.gross:aggregation materialized view", "2 paid.gross<orders.gross:identity view", "2 paid<orders.state:filter view",
		"3 orders.gross<orders.net:transformation generated column")
	n.Want(walk("'orders', 'state'"), "1 paid<orders.state:filter view", "2 total.sum<paid.gross:aggregation materialized view")
	n.Want(walk("'orders', 'state', direct_only => true"))
	n.Want(walk("'audit', follow => 'upstream'"), "1 audit.amount<orders.net:identity function log()")
	n.Fails(walk("'audit', 'missing'"), "42703")
	n.Fails(walk("'audit', follow => 'sideways'"), "22023")

	app := n.As("app")
	app.Want(walk("'total'"), "1 total.sum<paid.gross:aggregation materialized view")
	app.Want(edgesOf("SELECT gross FROM paid", true), "gross<paid.gross:identity")
	app.Want(edgesOf("SELECT net FROM orders", true), "NULL")
	app.Fails(walk("'orders'"), "42501")
	app.Fails("SELECT datapunk.dependents('orders.net')", "42501")
	n.Run("GRANT SELECT (state) ON orders TO app")
	app.Want(walk("'paid', follow => 'upstream'"), "1 paid<orders.state:filter view")
}

func TestDependents(t *testing.T) {
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer receiver.Close()
	n := nodetest.Start(t, "datapunk.track_lineage=on", "datapunk.outbound_allow="+receiver.Listener.Addr().String())
	n.Run(`CREATE EXTENSION pg_cron; CREATE TABLE film (id int PRIMARY KEY, title text, year int); CREATE INDEX by_title ON film (lower(title));
		CREATE VIEW titles AS SELECT title FROM film; CREATE VIEW years AS SELECT year FROM film; CREATE VIEW counted AS SELECT count(*) FROM titles;
		CREATE FUNCTION first() RETURNS text LANGUAGE sql AS 'SELECT min(title) FROM film';
		CREATE FUNCTION newest() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT max(year) FROM film); END';
		CREATE PROCEDURE report() LANGUAGE plpgsql AS 'BEGIN RAISE NOTICE ''%'', first(); END';
		CREATE FUNCTION tidy() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN new.title := ''x''; RETURN new; END';
		CREATE TRIGGER tidy BEFORE INSERT ON film FOR EACH ROW EXECUTE FUNCTION tidy();
		CREATE POLICY named ON film USING (title <> ''); CREATE TABLE copied AS SELECT title, year FROM film; CREATE TABLE loud (id int, word text);
		SELECT cron.schedule('nightly', '0 3 1 1 *', 'CALL report()'), cron.schedule('other', '0 3 1 1 *', 'DELETE FROM film WHERE year < 0'),
			datapunk.create_contract('films', 'schema: [{name: film, properties: [{name: title}]}]'),
			datapunk.create_pipeline('shout', source => 'film', target => 'loud', cursor_column => 'id', transform => 'SELECT id, upper(title) word FROM batch')`)
	n.Run(fmt.Sprintf("SELECT datapunk.create_sink('feed', 'loud', '%s')", receiver.URL))
	n.Await("SELECT count(*) FROM datapunk.column_lineage('copied', direct_only => true)", "2")
	n.Want("SELECT depth, object_type, object, dependency FROM datapunk.dependents('film.title') ORDER BY 1, 2, 3",
		"1|contract|films|contract", "1|function|public.first()|body", "1|function|public.tidy()|body", "1|index|public.by_title|catalog", "1|pipeline|shout|data",
		"1|policy|named on public.film|catalog", "1|table column|public.copied.title|data", "1|table column|public.loud.word|data", "1|view|public.titles|catalog",
		"2|procedure|public.report()|body", "2|sink|feed|data", "2|trigger|tidy on public.film|catalog", "2|view|public.counted|catalog", "3|cron job|nightly|body")
	n.Want("SELECT object FROM datapunk.dependents('public.film') WHERE object ~ 'years|newest|other' ORDER BY 1", "other", "public.newest()", "public.years")
	n.Want(walk("'loud', 'word'"), "1 loud.word<film.title:transformation pipeline shout", "2 film<film.year:filter cron job other",
		"1 feed.word<loud.word:identity sink feed")
	n.Fails("SELECT datapunk.dependents('film.missing')", "42703")
	n.Fails("SELECT datapunk.dependents('missing')", "42P01")
	n.Run("SELECT datapunk.drop_sink('feed')")
}

// BenchmarkColumnLineage walks a chain of views in a database that has as many routines.
func BenchmarkColumnLineage(b *testing.B) {
	for _, size := range []int{40, 400} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			n := nodetest.Start(b)
			var script strings.Builder
			script.WriteString("CREATE TABLE v0 (a int, b int, c int);")
			for i := 1; i <= size; i++ {
				fmt.Fprintf(&script, `CREATE VIEW v%d AS SELECT a + b a, b, c FROM v%d WHERE c > 0;
					CREATE FUNCTION f%[1]d() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT a FROM v0); END';`, i, i/2)
			}
			n.Run(script.String())
			for b.Loop() {
				n.Run("SELECT count(*) FROM datapunk.column_lineage('v0')")
			}
		})
	}
}
