package pipeline_test

import (
	"fmt"
	"os"
	"testing"

	_ "datapunk/ext/hstore"
	"datapunk/feature/connect/load"
	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

const ledger = "SELECT records_read, records_loaded, rows_rejected, records_filtered, rows_loaded FROM datapunk.pipelines"

const skipSevens = `CREATE FUNCTION skip() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
	CREATE TRIGGER skip BEFORE INSERT ON t FOR EACH ROW WHEN (new.id % 7 = 0) EXECUTE FUNCTION skip();`

func TestLedgerOfExpandingTransform(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testLedgerOfExpandingTransform)
}

func testLedgerOfExpandingTransform(t *testing.T) {
	n, s := startFiles(t, `, transform => $$SELECT e::int AS id, '2026-01-31' AS day, NULL AS n FROM batch, jsonb_array_elements(ids) e$$`)
	n.Run(skipSevens + "ALTER TABLE t ADD day date, ADD n int")
	s.put("a.json", `[{"ids": [1, 2, 3]}, {"ids": []}, {"ids": [7, 14]}, {"ids": [4, 21]}, {"ids": [5, -1]}, {"ids": [6]}]`)
	n.Await(ledger, "6|3|1|2|5")
	n.Want("SELECT records_read, records_loaded, rejected, records_filtered, rows FROM datapunk.copy_history", "6|3|1|2|5")
	n.Want("SELECT array_agg(id ORDER BY id), min(day) FROM t", "{1,2,3,4,6}|2026-01-31")
}

func TestLedgerOfRequestsAndCopy(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run("CREATE EXTENSION hstore; CREATE TABLE t (id int, tags hstore);" + skipSevens)
	const lines = "1,a=>b\n2,a=\n7,\n"
	for _, body := range []string{lines, `[{"id": 1}, {"tags": "a="}, {"id": 7}]`} {
		n.Want("SELECT datapunk.ingest('t', '"+body+"', on_error => 'report') - 'run_id' - 'errors'", `{"read": 3, "rows": 1, "filtered": 1, "rejected": 1}`)
	}
	n.Copy("COPY t FROM STDIN (FORMAT csv, error_table e)", lines)
	n.Copy("COPY t FROM STDIN (FORMAT csv, on_error ignore) WHERE id < 2", "1,\n2,\nx,\n")
	n.Want("SELECT records_read, records_loaded, rejected, records_filtered, count(*) FROM datapunk.copy_history GROUP BY 1, 2, 3, 4", "3|1|1|1|4")
}

func TestLinesWithoutHeader(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run("CREATE TABLE t (id int GENERATED ALWAYS AS IDENTITY, a int, b int); CREATE TABLE u (id serial, a int, b int)")
	n.Want("SELECT datapunk.ingest('t', 'x,5\n10,20\n', on_error => 'report')->'rejected'", "1")
	n.Want("TABLE t", "1|10|20")
	n.Fails("SELECT datapunk.ingest('t', '10')", "not clear")
	n.Fails("SELECT datapunk.ingest('u', '10,20')", "not clear")
}

func TestPartitionFoldersAndRetry(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testPartitionFoldersAndRetry)
}

func testPartitionFoldersAndRetry(t *testing.T) {
	n, s := nodetest.Start(t), spool{t, t.TempDir() + "/other=1/year=2024"}
	nodetest.Must(t, os.MkdirAll(s.dir, 0o700))
	s.put("a.csv", "n;id\n1;1\n2\nx;3\n")
	s.put("b.json", "{\"id\": 4, \"year\": 1999}\n{\"id\": 5}\n")
	s.put("c.json", "{\"id\": 6},\n")
	n.Run(`CREATE TABLE t (id int, n int, year int); CREATE TABLE u (LIKE t); SELECT datapunk.create_pipeline('p', '` + s.dir + `/', 't'),
		datapunk.create_pipeline('q', '` + s.dir + `/', 'u', 'SELECT id, n + 1 AS n, year FROM batch')`)
	n.Await(ledger, "6|3|3|0|3", "6|3|3|0|3")
	for _, table := range []string{"t", "u"} {
		n.Run("UPDATE " + table + `_errors SET raw = CASE raw WHEN '2' THEN '2;2' ELSE rtrim(raw, ',') END, fields = fields || '{"n": 3}'`)
		n.Want("SELECT * FROM datapunk.retry_errors('"+table+"')", "3|0")
		n.Want("SELECT array_agg(id ORDER BY id) FROM "+table+" WHERE year = 2024", "{1,2,3,5,6}")
	}
}

func TestTypesOfEarlierFiles(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testTypesOfEarlierFiles)
}

func testTypesOfEarlierFiles(t *testing.T) {
	n, s := startFiles(t, ", transform => 'SELECT a + coalesce(b, 0) AS id FROM batch'")
	s.put("a.json", `{"a": 1, "b": 1}`)
	n.Await(ids, "{2}|0")
	s.put("b.json", `[{"a": 3}, {"a": "x"}]`)
	n.Await(ledger, "3|2|1|0|2")
}

func TestUnbalancedLedger(t *testing.T) {
	if (load.Ledger{Read: 3, Loaded: 1, Rejected: 1}).Balance() == nil {
		t.Error("a record without a result was not noticed")
	}
}

func TestTransformSeesOneRecord(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testTransformSeesOneRecord)
}

func testTransformSeesOneRecord(t *testing.T) {
	n, s := startFiles(t, "")
	s.put("a.csv", "id\n1\n1\n2\n")
	for i, c := range [][2]string{
		{"SELECT * FROM batch WHERE id > 1", "{2}"},
		{"SELECT DISTINCT id FROM batch LIMIT 1", "{1,1,2}"},
		{"SELECT sum(id * k) AS id FROM batch, generate_series(1, 2) k", "{3,3,6}"},
		{"SELECT count(*) OVER () AS id FROM batch", "{1,1,1}"},
		{"SELECT b::text AS id FROM batch b", "{(1),(1),(2)}"},
		{"WITH w AS (TABLE batch) TABLE w UNION SELECT 1", "{1,1,1,2}"},
	} {
		n.Run(fmt.Sprintf("CREATE TABLE t%d (id text); SELECT datapunk.create_pipeline('p%[1]d', '%s/', 't%[1]d', '%[3]s')", i, s.dir, c[0]))
		defer n.Await(fmt.Sprint("SELECT array_agg(id ORDER BY id) FROM t", i), c[1])
	}
}

func TestMissingKeyUnderStar(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testMissingKeyUnderStar)
}

func testMissingKeyUnderStar(t *testing.T) {
	n, s := startFiles(t, ", transform => 'SELECT * FROM batch'")
	s.put("a.json", `[{"id": 1}, {"id": 2, "name": null}, {"id": 3, "name": "c"}, {}]`)
	s.put("b.json", `[{"id": 4}]`)
	s.put("c.json", `[{"name": "e"}, {}]`)
	n.Await("TABLE t ORDER BY 1, 2", "1|none", "2|NULL", "3|c", "4|none", "NULL|e", "NULL|none", "NULL|none")
}

func TestForwardReferences(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testForwardReferences)
}

func testForwardReferences(t *testing.T) {
	n := nodetest.Start(t)
	n.Run("CREATE TABLE t (id int PRIMARY KEY, parent int REFERENCES t, name text)")
	n.Want("SELECT datapunk.ingest('t', 'id,parent\n1,2\n9,99\n2,3\n3,4\n8,9\n4,\n', on_error => 'report')->'rejected'", "2")
	n.Want("SELECT array_agg(id ORDER BY id) FROM t", "{1,2,3,4}")

	var lines []byte // the first refers to the last, many batches later
	for id := 2; id <= 12000; id++ {
		lines = fmt.Appendf(lines, "%d,,the name of another row\n", id)
	}
	text, s := "1,12000,the name of the first row\n0,-1,bad\n"+string(lines), spool{t, t.TempDir()}
	const loaded, want = "SELECT count(*), min(name) FILTER (WHERE id = 1) FROM t", "12000|the name of the first row"
	n.Run("TRUNCATE t")
	n.Copy("COPY t FROM STDIN (FORMAT csv, error_table e)", text)
	n.Want(loaded, want)
	n.Want("SELECT line_no, raw FROM e", "2|0,-1,bad")
	s.put("a.csv", text)
	n.Run("TRUNCATE t; SELECT datapunk.create_pipeline('p', '" + s.dir + "/', 't')")
	n.Await(loaded, want)
}

func TestCycleAcrossBatches(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run("CREATE TABLE t (id int PRIMARY KEY, parent int REFERENCES t)")
	n.Want("SELECT datapunk.ingest('t', 'id,parent\n1,2\n8,9\n9,99\n2,3\n4,1\n3,1\n', on_error => 'report')->'rejected'", "2") // the bad rows split the batch
	n.Want("SELECT array_agg(id ORDER BY id) FROM t", "{1,2,3,4}")
}

func TestMissingKeyInSubquery(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testMissingKeyInSubquery)
}

func testMissingKeyInSubquery(t *testing.T) {
	n, s := startFiles(t, "")
	s.put("a.json", `[{"id": 1}, {"id": 2, "name": "b"}, {}]`)
	for i, c := range [][2]string{
		{"WITH w AS (TABLE batch) SELECT * FROM w", "none b none"},
		{"SELECT DISTINCT * FROM (TABLE batch UNION ALL TABLE batch) u", "none b none"},
		{"SELECT b.* FROM batch b, (SELECT 1 AS name) o WHERE o.name = 1", "none b none"},
		{"WITH w (id, name) AS (TABLE batch) TABLE w", "b"},
		{"SELECT id, to_jsonb(b) - $$id$$ AS name FROM batch b", `{} {"name": "b"} {}`},
	} {
		n.Run(fmt.Sprintf("CREATE TABLE t%d (LIKE t INCLUDING ALL); SELECT datapunk.create_pipeline('p%[1]d', '%s/', 't%[1]d', '%[3]s')", i, s.dir, c[0]))
		n.Await(fmt.Sprint("SELECT string_agg(name, ' ' ORDER BY id) FROM t", i), c[1])
	}
}

func TestWidthWithoutHeader(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testWidthWithoutHeader)
}

func testWidthWithoutHeader(t *testing.T) {
	n, s := startFiles(t, "")
	s.put("a.csv", "1,a\n91\n92\n")
	n.Await(ids, "{1}|0")
	n.Run("SELECT datapunk.resume_pipeline('p')")
	s.put("b.csv", "93\n")
	s.put("c.csv", "94,a,b\n95,a,b\n2,b\n")
	n.Await(counts, "running|2|5|0")
	n.Run("ALTER TABLE t ADD n int")
	s.put("d.csv", "3,c\n")
	s.put("e.csv", "4,d,1\n")
	n.Await(ids, "{1,2,3,4}|0")
}

func TestUnclearWidth(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testUnclearWidth)
}

func testUnclearWidth(t *testing.T) {
	n, s := startFiles(t, "")
	s.put("a.csv", "91\n1,a\n2,b\n")
	n.Await("SELECT state, last_error LIKE '%width%' FROM datapunk.pipelines", "failing|t")
	n.Run(`SELECT datapunk.alter_pipeline('p', options => '{"width": 2}')`)
	n.Await(counts, "running|2|1|0")
	n.Fails("SELECT * FROM read_csv('"+s.dir+"/a.csv', width => 0)", "width")
	n.Fails("SELECT * FROM read_csv('"+s.dir+"/a.csv', width => 1000000000)", "columns")
}
