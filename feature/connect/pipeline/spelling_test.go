package pipeline_test

import (
	"os"
	"strings"
	"testing"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

func startBank(t *testing.T, options string) (*nodetest.Node, spool) {
	simulation.Parallel(t)
	n, s := nodetest.Start(t), spool{t, t.TempDir()}
	n.Run(`CREATE TABLE t (id int PRIMARY KEY, day date, amount numeric);
		SELECT datapunk.create_pipeline('p', '` + s.dir + `/', 't', schedule => '10ms'` + options + `)`)
	return n, s
}

func TestSettledSpellings(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testSettledSpellings)
}

func testSettledSpellings(t *testing.T) {
	n, s := startBank(t, "")
	s.put("a.csv", "id;day;amount\n1;03.04.2026;5\n")
	n.Await("SELECT state, rows_loaded, last_error ~ 'date_order' FROM datapunk.pipelines", "failing|0|t")
	s.put("b.csv", "id;day;amount\n2;25.04.2026;1.300,50\nx;02.04.2026;2.000\n4;01.04.2026\n")
	n.Await(counts, "running|2|2|0")
	n.Run(`UPDATE t_errors SET fields = fields || '{"id": "3"}' WHERE fields IS NOT NULL; UPDATE t_errors SET raw = raw || ';3.000' WHERE fields IS NULL`)
	n.Want("SELECT * FROM datapunk.retry_errors('t')", "2|0")

	n.Restart()
	s.put("c.ndjson", `{"id": 5, "day": "05.04.2026", "amount": "1.250"}`+"\n"+`{"id": 6, "day": "06.04.2026", "amount": 1.250`+"\n")
	n.Await(counts, "running|3|3|0")
	n.Run("UPDATE t_errors SET raw = raw || '}'; SELECT datapunk.retry_errors('t')")
	n.Want("TABLE t ORDER BY id", "1|2026-04-03|5", "2|2026-04-25|1300.50", "3|2026-04-02|2000", "4|2026-04-01|3000", "5|2026-04-05|1250", "6|2026-04-06|1.250")

	// Once files have differed, none speaks for another.
	s.put("d.csv", "id,day\n7,04/25/2026\n")
	n.Await(counts, "running|4|3|0")
	s.put("e.csv", "id,day\n8,04/03/2026\n")
	n.Await(counts, "failing|4|3|1")
	n.Run(`SELECT datapunk.alter_pipeline('p', options => '{"date_order": "mdy"}')`)
	n.Await("SELECT day FROM t WHERE id = 8", "2026-04-03")
}

func TestPipelineOfEarlierRelease(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testPipelineOfEarlierRelease)
}

func testPipelineOfEarlierRelease(t *testing.T) {
	n, s := startBank(t, "")
	nodetest.Must(t, os.MkdirAll(s.dir+"/2026/_temporary", 0o700))
	n.Run(`UPDATE datapunk_pipeline.pipelines SET definition = definition - 'reads_as_import'; SELECT datapunk.resume_pipeline('p')`)
	nodetest.Must(t, os.WriteFile(s.dir+"/2026/c.csv", []byte("id\n4\n"), 0o600))
	nodetest.Must(t, os.WriteFile(s.dir+"/2026/_temporary/d.csv", []byte("id\n5\n"), 0o600))
	s.put("a.csv", "id;day\n1;03/04/2026\n")
	n.Await("SELECT state, rows_loaded, last_error ~ 'date_order' FROM datapunk.pipelines", "failing|0|t")
	s.put("b.csv", "id;day\n2;03/04/2026\n3;25/04/2026\n")
	n.Await("TABLE t ORDER BY id", "1|2026-04-03|NULL", "2|2026-04-03|NULL", "3|2026-04-25|NULL")

	for range 2 { // before and after it is stored
		n.Await(counts, "running|3|0|0")
		n.Want("SELECT source FROM datapunk.pipelines", s.dir+"/*")
		n.Run("SELECT datapunk.alter_pipeline('p', rate_limit => 0)")
	}
	n.Want("SELECT definition->>'files' FROM datapunk_pipeline.pipelines", s.dir+"/*")
}

func TestLinesThatAreNotData(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, func(t *testing.T) {
		n, s := startFiles(t, "")
		s.put("a.csv", "name;id\r\na;1\r\n;\r\n\ufeffname;id\r\n;2\r\n")
		n.Await("SELECT records_read, records_filtered, rows_rejected FROM datapunk.pipelines", "4|2|0")
		n.Want("TABLE t ORDER BY id", "1|a", "2|NULL")
		s.put("b.csv", "name;id\nc;3\nTotal;3\n")
		n.Await("SELECT state, last_error ~ 'totals' FROM datapunk.pipelines", "failing|t")
		n.Run(`SELECT datapunk.alter_pipeline('p', options => '{"totals": "skip"}')`)
		n.Await("SELECT state, records_read, records_filtered FROM datapunk.pipelines", "running|6|3")
	})
}

func TestTransformConvertsText(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, func(t *testing.T) {
		n, s := startBank(t, `, transform => $$SELECT id, to_date(booked, 'DD.MM.YYYY') AS day FROM batch$$`)
		s.put("a.csv", "id;booked\n1;03.04.2026\n")
		n.Await("TABLE t", "1|2026-04-03|NULL")
		n.Run(`CREATE TABLE u (id int, booked text); SELECT datapunk.create_pipeline('q', '` + s.dir + `/', 'u', 'TABLE batch')`)
		n.Await("TABLE u", "1|03.04.2026")
	})
}

func TestPlainLog(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, func(t *testing.T) {
		simulation.Parallel(t)
		n, s := nodetest.Start(t), spool{t, t.TempDir()}
		const first, second = "May 4 10:00:01 web started a, b", "May 4 10:00:02 web is ready"
		s.put("web.log", first+"\n"+second+"\n")
		n.Run(`CREATE TABLE t (line text); SELECT datapunk.create_pipeline('p', '` + s.dir + `/', 't')`)
		n.Await("TABLE t ORDER BY 1", first, second)
	})
}

func TestOneCurrency(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, func(t *testing.T) {
		n, s := startBank(t, "")
		s.put("a.csv", "id,amount\n1,$5.00\n")
		s.put("b.csv", "id,amount\n2,€7.00\n")
		n.Await(counts, "running|1|1|0")
		if _, err := n.Try("SELECT sum(amount) FROM read_csv('" + s.dir + "/') f (amount numeric)"); err == nil || !strings.Contains(err.Error(), "first amount") {
			t.Errorf("a query gives %v", err)
		}
	})
}
