package execution

import (
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// TestWideResults compares statements whose values fill several batches with what narrow values imply.
func TestWideResults(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t)
	n.Run(`CREATE TABLE n AS SELECT i id, i * 37 % 100 k FROM generate_series(1, 100) i; CREATE SEQUENCE s;
		CREATE FUNCTION wide(i int) RETURNS text LANGUAGE plpgsql STABLE STRICT AS 'BEGIN RETURN rpad(i::text, 200000); END';
		CREATE FUNCTION narrow(v text) RETURNS int LANGUAGE sql IMMUTABLE STRICT AS 'SELECT rtrim(left(v, 9))::int'`)
	for _, e := range []string{
		"narrow(wide(id))", "narrow(CASE WHEN id % 3 = 0 THEN id::text ELSE wide(id) END)", "narrow(coalesce(wide(nullif(id, 50)), '50'))",
		"narrow((ARRAY[wide(id), 'x'])[1])", "narrow((ROW(wide(id), 1)).f1)", "narrow((SELECT wide(m.id) FROM n m WHERE m.id = n.id))",
		"narrow((array_fill(wide(id), '{2}')::varchar(200000)[])[2])",
	} {
		n.Want("SELECT count(*) FROM (SELECT * FROM n ORDER BY k OFFSET 0) n WHERE id = "+e, "100")
	}
	n.Want("SELECT sum(narrow(v)), count(DISTINCT v) FROM (SELECT wide(id) v FROM n OFFSET 0) s", "5050|100")
	n.Want("SELECT count(*), sum(narrow(m)) FROM (SELECT max(wide(id)) m FROM n GROUP BY wide(k)) s", "100|5050")
	n.Fails("SELECT count(narrow(wide(id)) / (id - 90)) FROM n", "22012")
	n.Want("SELECT count(*) FROM (SELECT wide(id), 1 / (id - 90) FROM n LIMIT 89) s", "89")

	// Side effects happen once for each row.
	n.Want("SELECT sum(narrow(wide((SELECT nextval('s')::int WHERE id > 0)))) FROM n", "5050")
	n.Want("SELECT max(v), count(w) FROM (SELECT nextval('s') v, wide(id) w FROM n) s", "200|100")

	// A stable function beside a wide column is repeated only for the first batch and while the chunks grow.
	n.Run("CREATE SEQUENCE calls; CREATE FUNCTION counted(int) RETURNS int LANGUAGE plpgsql STABLE AS 'BEGIN RETURN nextval(''calls''); END'")
	n.Want("SELECT max(c) < 900, count(w) FROM (SELECT counted(g) c, repeat('x', 600000 + g) w FROM generate_series(1, 300) g OFFSET 0) s", "t|300")

	// A sort returns values that it has stored out of line.
	n.Want(`SELECT count(*) FILTER (WHERE v IS NOT DISTINCT FROM wide(nullif(id, 7))), bool_and(k = place - 1) FROM (
		SELECT *, row_number() OVER (ORDER BY k) place FROM (SELECT *, wide(nullif(id, 7)) v FROM n OFFSET 0) s) s`, "100|t")
}

// Computed keys and arguments are evaluated for a part of each batch.
func TestWideKeys(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t)
	n.Run(`CREATE TABLE n AS SELECT i id, i * 37 % 100 k FROM generate_series(1, 100) i;
		CREATE FUNCTION wide(i int) RETURNS text LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN rpad(i::text, 200000); END'`)
	for _, settings := range []string{"enable_mergejoin = off", "work_mem = '64kB'", "enable_mergejoin = on; SET enable_hashjoin = off"} {
		n.Run("SET enable_nestloop = off; SET " + settings)
		n.Want("SELECT count(*), count(a), count(b), sum(a.id - b.k) FROM n a FULL JOIN n b ON wide(a.id) = wide(b.k)", "101|100|100|0")
		n.Want("SELECT count(*) FROM n a WHERE EXISTS (SELECT FROM n b WHERE wide(a.id) = wide(b.k))", "99")
		n.Want("SELECT sum(rtrim(v)::int) FROM (SELECT lag(wide(k)) OVER (PARTITION BY k % 2 ORDER BY k) v FROM n) s", "4753")
	}
}

// Aggregates whose states outgrow work_mem return the same values, in the same order.
func TestSpilledCollectors(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t)
	n.Run(`CREATE TABLE t AS SELECT i, i % 37 k, nullif(repeat(md5(i::text), i % 40), '') v FROM generate_series(1, 4000) i;
		CREATE VIEW collected AS SELECT k, md5(ROW(string_agg(v, i::text), array_agg(v), array_agg(ARRAY[i, k]), json_agg(v),
			jsonb_agg(i) FILTER (WHERE i % 3 = 0), json_object_agg(i, v), jsonb_object_agg(i % 50, v), json_agg_strict(v),
			xmlagg(xmlelement(name a, v)), array_agg(v ORDER BY i DESC), string_agg(DISTINCT v, ','), count(*))::text)
			FROM t GROUP BY GROUPING SETS (k, (k, i % 2));
		SET work_mem = '1GB'; CREATE TABLE expected AS TABLE collected; SET work_mem = '64kB'`)
	n.Want("SELECT count(*) FROM (TABLE collected INTERSECT ALL TABLE expected) s", "111")
}
