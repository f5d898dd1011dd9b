package planner

import (
	"fmt"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

// startKernelTable makes a columnar table t of seeded rows with nulls and extremes, large enough for parallel workers.
func startKernelTable(t *testing.T) *nodetest.Conn {
	testsize.Slow(t)
	c := nodetest.Connect(t, servertest.Start(t))
	c.Run(fmt.Sprintf(`CREATE TABLE t WITH (datapunk.columnar = on) AS SELECT id, h %% 5 AS few, nullif(h %% 9, 2) - 4 AS i,
			(nullif(h %% 2001, 7) / 8.0 - 125)::numeric(12, 2) AS p, (nullif(h %% 13, 3) - 6)::numeric(9, 3) AS q,
			CASE id WHEN 30000 THEN 92233720368547758.07 WHEN 30001 THEN -92233720368547758.08 ELSE round(h %% 97 / 4.0, 2) END AS edge,
			CASE WHEN id = 45000 THEN 'NaN' ELSE round(nullif(h %% 41, 1) / 2.0, h %% 3) END AS mixed,
			CASE h %% 3 WHEN 0 THEN nullif(h %% 61, 5) * interval '1 day' ELSE h %% 61 * interval '24 hours' END AS span,
			repeat('some long text ', h %% 2) || nullif(h %% 23, 4) AS s,
			CASE WHEN h %% 17 > 0 THEN string_to_array(repeat(h %% 100 || ',x,', CASE WHEN id = 9 THEN 3000 ELSE h %% 3 END), ',', 'x') END AS list,
			CASE WHEN h %% 19 > 0 THEN jsonb_build_object('k' || h %% 3, id, 'list', to_jsonb(array_fill(h %% 7, ARRAY[h %% 3]))) END AS doc
		FROM generate_series(1, 70000) id, abs(hashint4(id + %d)) h; ANALYZE t; SET parallel_setup_cost = 10`, *servertest.Seed%1e6))
	return c
}

func TestNumericKernelsAgainstGeneralOnes(t *testing.T) {
	c := startKernelTable(t)
	for _, e := range []string{
		"p % nullif(q, 0), 7.5 % nullif(p, 0), p % -0.3, edge % nullif(q, 0), edge % -0.01, sign(p), sign(edge), sign(mixed)",
		"least(p, 5), greatest(p, 5), least(p, 5.001), greatest(p, q), least(edge, p, 0), greatest(p, NULL, -p), least(p, 'NaN'), least(mixed, 3)",
		"round(p / 3, 2), round(mixed), round(p, i), (mixed / 7)::numeric(10, 4), round(edge * 1000 / 3, 1)",
	} {
		wantSameWithout(t, c, "batch-kernels", "SELECT id, "+e+" FROM t")
	}
	for _, group := range []string{"", " GROUP BY few", " GROUP BY s", " GROUP BY few + id / 2 * sign(few + 1)"} {
		for _, disabled := range []string{"batch-kernels", "parallel"} {
			wantSameWithout(t, c, disabled, "SELECT min(mixed), max(mixed), min(coalesce(abs(q), 0)), max(least(p, 0)), min(span), max(span) FROM t"+group)
		}
	}
	wantSameWithout(t, c, "hashed-in-list,dictionary-evaluation", "SELECT id, s IN ('1', 'some long text 12'), s NOT IN ('some long text 3', 'some long text 13') FROM t")
	wantSameWithout(t, c, "column-segments", "SELECT id, span, edge FROM t")
}

func TestBatchedSetsAgainstSingleRows(t *testing.T) {
	c := startKernelTable(t)
	for _, query := range []string{
		"SELECT id, unnest(list) FROM t",
		"SELECT DISTINCT few, length(unnest(list)) + i FROM t",
		"SELECT s, generate_series(p, p + i) FROM t WHERE few > 0",
		"SELECT id, jsonb_each(doc) FROM t",
		"SELECT id, string_to_table(s, ' ') FROM t LIMIT 5000",
		"SELECT id, u.* FROM t, unnest(list) WITH ORDINALITY u (v, n) WHERE n <> few OR v IS NULL",
		"SELECT id, u.* FROM t LEFT JOIN unnest(CASE WHEN few > 0 THEN array_fill(mixed, ARRAY[few - 1]) END) WITH ORDINALITY u ON true",
		"SELECT id, u.*, unnest(ARRAY[ROW(s)]) FROM t, unnest(ARRAY[ROW(i)]) u (v int)",
		"SELECT id, s, e.* FROM t LEFT JOIN jsonb_each_text(doc) WITH ORDINALITY e ON true",
		"SELECT id, e FROM t LEFT JOIN jsonb_array_elements(doc -> 'list') e ON e <> '3'",
		"SELECT id, k, n FROM t, jsonb_object_keys(doc) k, generate_series(1, length(k) - few) n",
		"SELECT id, (SELECT sum(n) FROM generate_series(1, few) g, generate_series(g, i) n) FROM t WHERE id < 3000",
	} {
		wantSameWithout(t, c, "batched-sets", query)
		if strings.Contains(query, "LIMIT") {
			continue
		}
		wantSameWithout(t, c, "parallel", query)
	}
}

func TestManyGroupsAgainstGrowingTables(t *testing.T) {
	c := startKernelTable(t)
	for _, key := range []string{"hashint4(id)", "md5((id / 2)::text), few", "CASE WHEN id < 20000 THEN hashint4(id) ELSE i END"} {
		query := "SELECT count(*), sum(p), avg(i), min(s), max(span), count(DISTINCT q), bool_or(i > 0), array_agg(s ORDER BY id) FROM t GROUP BY " + key
		wantSameWithout(t, c, "presized-groups", query)
		wantSameWithout(t, c, "presized-groups,parallel", "SELECT count(*), sum(p), var_pop(i) FROM t GROUP BY "+key)
	}
}

func TestArrayAggAgainstArraySubquery(t *testing.T) {
	c := startKernelTable(t)
	for _, column := range []string{"id", "i", "mixed", "span", "s", "doc", "i > 0", "(i, s)"} {
		c.Want(fmt.Sprintf(`SELECT bool_and(list::text = ARRAY(SELECT %[1]s FROM t WHERE few = g.few)::text)
			FROM (SELECT few, array_agg(%[1]s) AS list FROM t GROUP BY few) g`, column), "t")
		c.Want(fmt.Sprintf("SELECT array_agg(%[1]s)::text = ARRAY(SELECT %[1]s FROM t)::text FROM t", column), "t")
	}
}

// The build side has enough keys, in a wide enough range, for a runtime filter larger than the usual limit.
func TestLargeRuntimeFilter(t *testing.T) {
	testsize.Slow(t)
	c := nodetest.Connect(t, servertest.Start(t))
	c.Run(`CREATE TABLE keys AS SELECT nullif(g, 7) * 200 AS k FROM generate_series(1, 200001) g;
		CREATE TABLE facts WITH (datapunk.columnar = on) AS SELECT g AS id, nullif(abs(hashint4(g)) % 900000, 5) * 50 AS k FROM generate_series(1, 500003) g; ANALYZE`)
	for _, filter := range []string{"", " WHERE id % 3 = 0"} {
		wantSameWithout(t, c, "predicate-transfer", "SELECT id FROM facts JOIN keys USING (k)"+filter)
	}
}
