package pipeline_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// export returns a file with the rows from one id to another, in that direction.
func export(from, to int) string {
	var content strings.Builder
	content.WriteString("id,name\n")
	for id, step := from, min(max(to-from, -1), 1); id != to+step; id += step {
		fmt.Fprintf(&content, "%d,card payment at the corner shop\n", id)
	}
	return content.String()
}

func TestReplacedExport(t *testing.T) {
	testsize.Slow(t)
	for name, versions := range map[string][2]string{
		"newest first":   {export(2000, 1), export(5000, 1)},
		"rolling window": {export(1, 2000), export(1990, 5000)},
		"one row again":  {export(1, 2000), export(2000, 5000)},
		"sorted again":   {export(1, 2000), export(9000, 1)},
	} {
		t.Run(name, func(t *testing.T) {
			simulation.Run(t, func(t *testing.T) {
				n, s := startFiles(t, "")
				s.put("all.csv", versions[0])
				n.Await(counts, "running|2000|0|0")
				s.put("all.csv", versions[1])
				n.Await("SELECT state, rows_loaded, last_error ~ 'mirror' FROM datapunk.pipelines", "failing|2000|t")
				n.Run("SELECT datapunk.alter_pipeline('p', mode => 'mirror')")
				rows := strings.Count(versions[1], "\n") - 1
				n.Await("SELECT count(*), count(DISTINCT id), (SELECT state FROM datapunk.pipelines) FROM t", fmt.Sprintf("%d|%[1]d|running", rows))
			})
		})
	}
}

func TestMirror(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testMirror)
}

func testMirror(t *testing.T) {
	simulation.Parallel(t)
	n, s := nodetest.Start(t), spool{t, t.TempDir()}
	n.Run(`CREATE ROLE ann LOGIN IN ROLE pg_read_server_files; GRANT CREATE ON SCHEMA public TO ann; SET ROLE ann;
		CREATE TABLE t (id int PRIMARY KEY, day date, own text); CREATE TABLE child (id int REFERENCES t ON DELETE CASCADE)`)
	create := "SELECT datapunk.create_pipeline('p', '" + s.dir + "/', 't', mode => 'mirror'"
	if _, err := n.Try(create + ")"); err == nil || !strings.Contains(err.Error(), "foreign key") {
		t.Fatalf("without upsert: %v", err)
	}
	s.put("a.csv", "id;day\n1;25.04.2026\n2;26.04.2026\n")
	s.put("b.json", `[{"id": 3}]`)
	n.Run(create + ", upsert => true)")
	const rows, state = "TABLE t ORDER BY id", "SELECT state, last_error ~ '%s' FROM datapunk.pipelines"
	n.Await(rows, "1|2026-04-25|NULL", "2|2026-04-26|NULL", "3|NULL|NULL")
	n.Run("UPDATE t SET own = 'kept' WHERE id = 1; INSERT INTO child VALUES (1), (2)")

	// An empty download and a bad row change nothing.
	s.put("a.csv", "")
	n.Await(fmt.Sprintf(state, "is empty"), "failing|t")
	s.put("a.csv", "\n")
	n.Await(fmt.Sprintf(state, "none of the columns"), "failing|t")
	s.put("a.csv", "id;day\n1;01.05.2026\nx;\n")
	n.Await(fmt.Sprintf(state, "line 3"), "failing|t")
	n.Want("SELECT count(*) FROM t", "3")

	s.put("a.csv", "id;day\n4;\n1;01.05.2026\n")
	nodetest.Must(t, os.Remove(s.dir+"/b.json"))
	n.Await(rows, "1|2026-05-01|kept", "4|NULL|NULL")
	n.Want("TABLE child", "1")
	n.Want("SELECT records_loaded, done FROM datapunk.pipeline_files", "2|t")

	n.Restart()
	s.put("a.csv", "id;day\n")
	n.Await("SELECT count(*), (SELECT state FROM datapunk.pipelines) FROM t", "0|running")
}

func TestSamePreamble(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, func(t *testing.T) {
		n, s := startFiles(t, `, options => '{"skip": 5}'`)
		const preamble = "Bank\nAccount 1\nOwner Ann\nCurrency EUR\nType current\n"
		s.put("a.csv", preamble+export(1, 2000))
		n.Await(counts, "running|2000|0|0")
		s.put("a.csv", preamble+export(2001, 4000))
		n.Await(counts, "running|4000|0|0")
	})
}

func TestMirrorInPlace(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testMirrorInPlace)
}

func testMirrorInPlace(t *testing.T) {
	simulation.Parallel(t)
	n, s := nodetest.Start(t), spool{t, t.TempDir()}
	s.put("a.json", `{"id": "a", "mail": "m", "day": "03.04.2026"}`)
	s.put("b.json", `{"id": "b", "day": "25.04.2026", "plan": "paid"}`)
	n.Run(`CREATE TABLE t (id text PRIMARY KEY, mail text UNIQUE, day date, plan text DEFAULT 'free');
		SELECT datapunk.create_pipeline('p', '` + s.dir + `/', 't', mode => 'mirror', upsert => true)`)
	n.Await("TABLE t ORDER BY id", "a|m|2026-04-03|free", "b|NULL|2026-04-25|paid")

	// A unique value moves to another row, and keys are omitted.
	n.Restart()
	s.put("a.json", `{"id": "c", "mail": "m"}`)
	s.put("b.json", `{"id": "b"}`)
	n.Await("TABLE t ORDER BY id", "b|NULL|NULL|free", "c|m|NULL|free")

	s.put("b.json", `{"error": "not found"}`)
	n.Await("SELECT last_error ~ 'none of the columns' FROM datapunk.pipelines", "t")
	n.Run(`CREATE FUNCTION fold() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN new.id = lower(new.id); RETURN new; END';
		CREATE TRIGGER fold BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION fold()`)
	s.put("b.json", `{"id": "B"}`)
	n.Await("SELECT last_error ~ 'other keys', (SELECT count(*) FROM t) FROM datapunk.pipelines", "t|2")
}
