package autoindex_test

import (
	"testing"

	_ "datapunk/feature/operate/metrics"
	"datapunk/server/nodetest"
)

func TestExplainStatement(t *testing.T) {
	n := nodetest.Start(t)
	n.Run(`CREATE ROLE app LOGIN; CREATE ROLE other LOGIN; CREATE TABLE visit AS SELECT g AS id, g AS page FROM generate_series(1, 30000) g;
		ALTER TABLE visit OWNER TO app; ANALYZE visit;
		CREATE FUNCTION folded() RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN RETURN 1; END $$`)
	app := n.As("app")
	for range 20 {
		app.Run("SELECT id FROM visit WHERE page = 7")
	}
	app.Run("SELECT id FROM visit WHERE id = folded()")
	const advice = `SELECT plan #>> '{0,Plan,Node Type}', ddl FROM datapunk.explain_statement('app', 'SELECT id FROM visit WHERE page = $1')`
	app.Want(advice, "Seq Scan|NULL", "NULL|CREATE INDEX CONCURRENTLY ON public.visit USING btree (page)")
	n.As("other").Fails(advice, "pg_read_all_stats")
	n.Fails("SELECT datapunk.explain_statement('app', 'TABLE visit')", "has not recorded")
	n.Run("CREATE INDEX ON visit (page)")
	n.Want(advice, "Index Scan|NULL")

	n.Run("CREATE OR REPLACE FUNCTION folded() RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN RAISE 'called'; END $$")
	n.Want("SELECT plan::text ~ 'folded' FROM datapunk.explain_statement('app', 'SELECT id FROM visit WHERE id = folded()') WHERE ddl IS NULL", "t")
}
