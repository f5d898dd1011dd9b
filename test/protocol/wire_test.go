package protocol

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"datapunk/internal/pgerr"
	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// TestExtended goes through the extended protocol with binary values both ways.
func TestExtended(t *testing.T) {
	ctx := context.Background()
	conn := servertest.Connect(t, servertest.Start(t))
	if _, err := conn.Exec(ctx, "CREATE TABLE t (id int PRIMARY KEY, big int8, f float8, s text, b bool)"); err != nil {
		t.Fatal(err)
	}
	for i := range 10 {
		if _, err := conn.Exec(ctx, "INSERT INTO t VALUES ($1, $2, $3, $4, $5)", i, int64(i)<<40, float64(i)/4, fmt.Sprint("s", i), i%2 == 0); err != nil {
			t.Fatal(err)
		}
	}
	rows, err := conn.Query(ctx, "SELECT * FROM t WHERE id > $1 AND b = $2 ORDER BY id", 3, true)
	if err != nil {
		t.Fatal(err)
	}
	got, err := pgx.CollectRows(rows, func(r pgx.CollectableRow) (string, error) {
		var id int
		var big int64
		var f float64
		var s string
		var b bool
		err := r.Scan(&id, &big, &f, &s, &b)
		return fmt.Sprint(id, " ", big, " ", f, " ", s, " ", b), err
	})
	if want := "[4 4398046511104 1 s4 true 6 6597069766656 1.5 s6 true 8 8796093022208 2 s8 true]"; err != nil || fmt.Sprint(got) != want {
		t.Fatalf("got %v, %v", got, err)
	}
	// A pipeline whose middle fails: what follows up to Sync is skipped and rolled back.
	batch := &pgx.Batch{}
	batch.Queue("INSERT INTO t (id) VALUES (100)")
	batch.Queue("INSERT INTO t (id) VALUES (1)")
	batch.Queue("INSERT INTO t (id) VALUES (101)")
	err = conn.SendBatch(ctx, batch).Close()
	var e *pgconn.PgError
	if !errors.As(err, &e) || e.Code != "23505" {
		t.Fatalf("got %v", err)
	}
	var n int
	if err := conn.QueryRow(ctx, "SELECT count(*) FROM t WHERE id >= 100").Scan(&n); err != nil || n != 0 {
		t.Fatalf("%d rows of a failed pipeline stayed, %v", n, err)
	}
}

// TestUtilityParameters gives parameters to queries within other statements, as cursors of drivers do.
func TestUtilityParameters(t *testing.T) {
	ctx := context.Background()
	conn := servertest.Connect(t, servertest.Start(t))
	if _, err := conn.Exec(ctx, "CREATE PROCEDURE twice(INOUT a int, b int) LANGUAGE plpgsql AS 'BEGIN a := a * b; END'"); err != nil {
		t.Fatal(err)
	}
	tx, err := conn.Begin(ctx)
	if err != nil {
		t.Fatal(err)
	}
	defer tx.Rollback(ctx)
	for _, c := range []struct {
		sql  string
		args []any
		want string
	}{
		{"DECLARE c CURSOR FOR SELECT i * $1 AS x FROM generate_series(1, $2) i", []any{2, 3}, "[]"},
		{"FETCH ALL FROM c", nil, "[[2] [4] [6]]"},
		{"CREATE TABLE made AS SELECT i + $1::int AS x FROM generate_series(1, 3) i WHERE i > $2", []any{10, 1}, "[]"},
		{"SELECT x FROM made ORDER BY 1", nil, "[[12] [13]]"},
		{"EXPLAIN (COSTS OFF) SELECT $1::text", []any{"a"}, "[[Result]]"},
		{"CALL twice($1, $2)", []any{6, 7}, "[[42]]"},
		{"SHOW work_mem", nil, "[[4MB]]"},
	} {
		rows, err := tx.Query(ctx, c.sql, c.args...)
		if err != nil {
			t.Fatalf("%s: %v", c.sql, err)
		}
		got, err := pgx.CollectRows(rows, func(r pgx.CollectableRow) ([]any, error) { return r.Values() })
		if err != nil || fmt.Sprint(got) != c.want {
			t.Fatalf("%s gives %v, %v, want %s", c.sql, got, err, c.want)
		}
	}
}

// TestErrorAtOnce is for clients that wait for the answer to Parse before they send Sync.
func TestErrorAtOnce(t *testing.T) {
	wire, err := servertest.Connect(t, servertest.Start(t)).PgConn().Hijack()
	if err != nil {
		t.Fatal(err)
	}
	defer wire.Conn.Close()
	wire.Conn.SetDeadline(time.Now().Add(20 * time.Second))
	expect := func(want any, send ...pgproto3.FrontendMessage) {
		t.Helper()
		for _, m := range send {
			wire.Frontend.Send(m)
		}
		if err := wire.Frontend.Flush(); err != nil {
			t.Fatal(err)
		}
		if got, err := wire.Frontend.Receive(); err != nil || fmt.Sprintf("%T", got) != fmt.Sprintf("%T", want) {
			t.Fatalf("got %T, %v, want %T", got, err, want)
		}
	}
	expect(&pgproto3.ErrorResponse{}, &pgproto3.Parse{Query: "SELECT * FROM nosuch"}, &pgproto3.Describe{ObjectType: 'S'}, &pgproto3.Flush{})
	expect(&pgproto3.ReadyForQuery{}, &pgproto3.Sync{})
	expect(&pgproto3.ParseComplete{}, &pgproto3.Parse{Query: "SELECT 1"}, &pgproto3.Sync{})
}

// TestFunctionCall calls functions by their numbers, as libpq does for large objects.
func TestFunctionCall(t *testing.T) {
	wire, err := servertest.Connect(t, servertest.Start(t)).PgConn().Hijack()
	if err != nil {
		t.Fatal(err)
	}
	defer wire.Conn.Close()
	wire.Conn.SetDeadline(time.Now().Add(20 * time.Second))
	const int4pl, loCreat, loOpen, sum = 177, 957, 952, 2108
	number := func(n uint32) []byte { return binary.BigEndian.AppendUint32(nil, n) }
	for _, c := range []struct {
		function uint32
		formats  []uint16
		args     [][]byte
		result   uint16
		want     string
	}{
		{int4pl, []uint16{1}, [][]byte{number(1), number(2)}, 1, "\x00\x00\x00\x03"},
		{int4pl, []uint16{1, 0}, [][]byte{number(1), []byte("2")}, 0, "3"},
		{int4pl, nil, [][]byte{[]byte("1"), nil}, 0, "null"},
		{int4pl, nil, [][]byte{[]byte("1"), []byte("x")}, 0, string(pgerr.InvalidTextRepresentation)},
		{loCreat, nil, nil, 0, string(pgerr.ProtocolViolation)},
		{sum, nil, [][]byte{[]byte("1")}, 0, string(pgerr.InvalidParameterValue)},
		{99999, nil, nil, 0, string(pgerr.UndefinedFunction)},
		{loOpen, []uint16{1}, [][]byte{number(4711), number(0x40000)}, 1, string(pgerr.UndefinedObject)},
	} {
		wire.Frontend.Send(&pgproto3.FunctionCall{Function: c.function, ArgFormatCodes: c.formats, Arguments: c.args, ResultFormatCode: c.result})
		if err := wire.Frontend.Flush(); err != nil {
			t.Fatal(err)
		}
		got := ""
		for got != "done" {
			m, err := wire.Frontend.Receive()
			if err != nil {
				t.Fatal(err)
			}
			switch m := m.(type) {
			case *pgproto3.FunctionCallResponse:
				if got = string(m.Result); m.Result == nil {
					got = "null"
				}
			case *pgproto3.ErrorResponse:
				got = m.Code
			case *pgproto3.ReadyForQuery:
				if got != c.want {
					t.Errorf("function %d gives %q, want %q", c.function, got, c.want)
				}
				got = "done"
			default:
				t.Fatalf("function %d: %T", c.function, m)
			}
		}
	}
}

// TestCopy loads and unloads rows, and reports the line of a bad one.
func TestCopy(t *testing.T) {
	ctx := context.Background()
	conn := servertest.Connect(t, servertest.Start(t))
	if _, err := conn.Exec(ctx, "CREATE TABLE t (id int PRIMARY KEY, s text)"); err != nil {
		t.Fatal(err)
	}
	text := "1\tone\n2\t\\N\n3\ta\\tb\\\\c\\nd\n"
	tag, err := conn.PgConn().CopyFrom(ctx, strings.NewReader(text), "COPY t FROM STDIN")
	if err != nil || tag.RowsAffected() != 3 {
		t.Fatalf("%v, %v", tag, err)
	}
	var out strings.Builder
	if _, err := conn.PgConn().CopyTo(ctx, &out, "COPY (SELECT * FROM t ORDER BY id) TO STDOUT"); err != nil || out.String() != text {
		t.Fatalf("got %q, %v", out.String(), err)
	}
	_, err = conn.PgConn().CopyFrom(ctx, strings.NewReader("4\tx\nfive\ty\n"), "COPY t FROM STDIN")
	var e *pgconn.PgError
	if !errors.As(err, &e) || e.Code != "22P02" || e.Where != `COPY t, line 2, column id: "five"` {
		t.Fatalf("got %v, where %q", err, e.Where)
	}
	out.Reset()
	if _, err := conn.PgConn().CopyTo(ctx, &out, "COPY t TO STDOUT (FORMAT csv, HEADER)"); err != nil || out.String() != "id,s\n1,one\n2,\n3,\"a\tb\\c\nd\"\n" {
		t.Fatalf("got %q, %v", out.String(), err)
	}
}

// TestCopyOptions has rows left out by WHERE, FREEZE where it is due, and nulls by force.
func TestCopyOptions(t *testing.T) {
	ctx := context.Background()
	conn := servertest.Connect(t, servertest.Start(t))
	servertest.Exec(t, conn, "CREATE TABLE t (a int, b text DEFAULT 'd', c text, d text)")
	for _, c := range []struct{ sql, in, want string }{
		{"COPY t (a) FROM STDIN WHERE a > 1 AND b = 'd'", "1\n2\n3\n", ""},
		{"COPY t FROM STDIN (FORMAT csv, FORCE_NOT_NULL (c, d), FORCE_NULL (c, d))", "4,,,\"\"\n", ""},
		{"COPY t (a) FROM STDIN (FREEZE)", "5\n", string(pgerr.ObjectNotInPrerequisiteState)},
		{"COPY t (a) FROM STDIN WHERE a IN (SELECT 1)", "5\n", string(pgerr.FeatureNotSupported)},
	} {
		if _, err := conn.PgConn().CopyFrom(ctx, strings.NewReader(c.in), c.sql); servertest.SQLState(err) != c.want {
			t.Errorf("%s: %v", c.sql, err)
		}
	}
	var out strings.Builder
	if _, err := conn.PgConn().CopyTo(ctx, &out, "COPY t TO STDOUT"); err != nil || out.String() != "2\td\t\\N\t\\N\n3\td\t\\N\t\\N\n4\t\\N\t\t\\N\n" {
		t.Errorf("got %q, %v", out.String(), err)
	}
	servertest.Exec(t, conn, "BEGIN", "TRUNCATE t")
	if _, err := conn.PgConn().CopyFrom(ctx, strings.NewReader("5\n"), "COPY t (a) FROM STDIN (FREEZE)"); err != nil {
		t.Error(err)
	}
}

// TestCancel ends a statement from outside.
func TestCancel(t *testing.T) {
	ctx := context.Background()
	conn := servertest.Connect(t, servertest.Start(t))
	done := make(chan error, 1)
	go func() {
		_, err := conn.Exec(ctx, "SELECT pg_sleep(60)")
		done <- err
	}()
	deadline := time.Now().Add(10 * time.Second)
	for {
		if err := conn.PgConn().CancelRequest(ctx); err != nil {
			t.Fatal(err)
		}
		select {
		case err := <-done:
			var e *pgconn.PgError
			if !errors.As(err, &e) || e.Code != "57014" {
				t.Fatalf("got %v", err)
			}
			return
		case <-time.After(20 * time.Millisecond):
			if time.Now().After(deadline) {
				t.Fatal("not cancelled within 10 s")
			}
		}
	}
}

// TestCancelText: one cancel ends a text, whether it comes while that is parsed or between two of its statements.
func TestCancelText(t *testing.T) {
	ctx := context.Background()
	url := servertest.Start(t)
	conn, other := servertest.Connect(t, url), servertest.Connect(t, url)
	for _, sql := range []string{
		strings.Repeat("SELECT 1 + 2 + 3;", 30_000) + "SELECT pg_sleep(30)",
		"SELECT pg_cancel_backend(pg_backend_pid()); SELECT pg_sleep(30)",
	} {
		done := make(chan error, 1)
		go func() { done <- conn.PgConn().Exec(ctx, sql).Close() }()
		for sent := len(sql) < 100; !sent && len(done) == 0; {
			if err := other.QueryRow(ctx, "SELECT count(pg_cancel_backend(pid)) > 0 FROM pg_stat_activity WHERE pid = $1 AND state = 'active'", conn.PgConn().PID()).Scan(&sent); err != nil {
				t.Fatal(err)
			}
		}
		if err := <-done; servertest.SQLState(err) != "57014" {
			t.Errorf("%.40s: %v", sql, err)
		}
	}
}

// TestExecuteOfItself: statements that name each other end with an error, also where the log asks what they do.
func TestExecuteOfItself(t *testing.T) {
	testsize.Slow(t)
	ctx := context.Background()
	conn := servertest.Connect(t, servertest.Start(t)).PgConn()
	for name, sql := range map[string]string{"a": "EXECUTE b", "b": "EXECUTE a", "c": "EXPLAIN ANALYZE EXECUTE c", "d": "EXECUTE e", "e": "SET work_mem = '1MB'"} {
		if _, err := conn.Prepare(ctx, name, sql, nil); err != nil {
			t.Fatal(err)
		}
	}
	for _, logged := range []string{"none", "ddl"} {
		if err := conn.Exec(ctx, "SET log_statement = "+logged).Close(); err != nil {
			t.Fatal(err)
		}
		if err := conn.Exec(ctx, "EXECUTE a").Close(); servertest.SQLState(err) != "54001" {
			t.Errorf("a: %v", err)
		}
		if err := conn.Exec(ctx, "DO 'BEGIN EXECUTE ''EXECUTE a''; END'").Close(); servertest.SQLState(err) != "54001" {
			t.Errorf("a in a function: %v", err)
		}
		if err := conn.Exec(ctx, "EXECUTE c").Close(); servertest.SQLState(err) != "0A000" {
			t.Errorf("c: %v", err)
		}
		if err := conn.Exec(ctx, "EXECUTE d").Close(); err != nil {
			t.Errorf("d: %v", err)
		}
	}
}

// TestSleepIsShown: tools find a session that sleeps by its wait event.
func TestSleepIsShown(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	url := servertest.Start(t)
	conn, other := servertest.Connect(t, url), servertest.Connect(t, url)
	done := make(chan error, 1)
	go func() { done <- conn.PgConn().Exec(context.Background(), "SELECT pg_sleep(30)").Close() }()
	for found := false; !found; {
		if err := other.QueryRow(ctx, "SELECT count(pg_cancel_backend(pid)) > 0 FROM pg_stat_activity WHERE wait_event_type = 'Timeout' AND wait_event = 'PgSleep'").Scan(&found); err != nil {
			t.Fatal(err)
		}
	}
	if err := <-done; servertest.SQLState(err) != "57014" {
		t.Error(err)
	}
}

// TestCancelPlanning: a timeout ends loops of the planner that would take minutes, and the session goes on.
func TestCancelPlanning(t *testing.T) {
	testsize.Slow(t)
	ctx := context.Background()
	conn := servertest.Connect(t, servertest.Start(t))
	if _, err := conn.Exec(ctx, "CREATE TABLE t (a int PRIMARY KEY, b int)"); err != nil {
		t.Fatal(err)
	}
	var sql strings.Builder
	sql.WriteString("SET LOCAL statement_timeout = '1500ms'; SELECT FROM t WHERE true")
	for i := range 20_000 {
		fmt.Fprintf(&sql, " AND (a <> %[1]d OR b > %[1]d)", i)
	}
	if _, err := conn.Exec(ctx, sql.String()); err != nil && servertest.SQLState(err) != "57014" {
		t.Error(err)
	}
	if _, err := conn.Exec(ctx, "SELECT FROM t WHERE a = 1"); err != nil {
		t.Error(err)
	}
}

// TestRestart finds committed rows after a stop, and nothing of an open transaction.
func TestRestart(t *testing.T) {
	ctx := context.Background()
	dir := t.TempDir()
	t.Run("first", func(t *testing.T) {
		url := servertest.StartAt(t, dir)
		conn := servertest.Connect(t, url)
		for _, sql := range []string{"CREATE TABLE t (id int PRIMARY KEY, s text)", "CREATE INDEX ON t (s)", "INSERT INTO t VALUES (1, 'one'), (2, 'two')"} {
			if _, err := conn.Exec(ctx, sql); err != nil {
				t.Fatal(err)
			}
		}
		open := servertest.Connect(t, url)
		if _, err := open.Exec(ctx, "BEGIN; INSERT INTO t VALUES (3, 'three')"); err != nil {
			t.Fatal(err)
		}
	})
	t.Run("second", func(t *testing.T) {
		conn := servertest.Connect(t, servertest.StartAt(t, dir))
		var n, id int
		if err := conn.QueryRow(ctx, "SELECT count(*) FROM t").Scan(&n); err != nil || n != 2 {
			t.Fatalf("%d rows, %v", n, err)
		}
		if err := conn.QueryRow(ctx, "SELECT id FROM t WHERE s = 'two'").Scan(&id); err != nil || id != 2 {
			t.Fatalf("id %d, %v", id, err)
		}
	})
}

// TestBank moves money between accounts from several connections: every reader sees
// the same sum, at both isolation levels, and updates of one row wait and recheck.
func TestBank(t *testing.T) {
	testsize.Slow(t)
	ctx := context.Background()
	url := servertest.Start(t)
	conn := servertest.Connect(t, url)
	const accounts, clients, rounds = 5, 4, 50
	if _, err := conn.Exec(ctx, "CREATE TABLE a (id int PRIMARY KEY, v int NOT NULL)"); err != nil {
		t.Fatal(err)
	}
	for i := range accounts {
		if _, err := conn.Exec(ctx, "INSERT INTO a VALUES ($1, 100)", i); err != nil {
			t.Fatal(err)
		}
	}
	var wait sync.WaitGroup
	conflicts := make([]int, clients)
	for c := range clients {
		mine := servertest.Connect(t, url)
		level := []string{"READ COMMITTED", "REPEATABLE READ"}[c%2]
		wait.Add(1)
		go func() {
			defer wait.Done()
			for r := range rounds {
				from, to := (c+r)%accounts, (c+2*r+1)%accounts
				err := func() error {
					if _, err := mine.Exec(ctx, "BEGIN ISOLATION LEVEL "+level); err != nil {
						return err
					}
					if _, err := mine.Exec(ctx, "UPDATE a SET v = v - 1 WHERE id = $1", min(from, to)); err != nil {
						return err
					}
					if _, err := mine.Exec(ctx, "UPDATE a SET v = v + 1 WHERE id = $1", max(from, to)); err != nil {
						return err
					}
					var sum int
					if err := mine.QueryRow(ctx, "SELECT sum(v) FROM a").Scan(&sum); err != nil {
						return err
					}
					if sum != accounts*100 {
						t.Errorf("%s sees the sum %d", level, sum)
					}
					_, err := mine.Exec(ctx, "COMMIT")
					return err
				}()
				var e *pgconn.PgError
				switch {
				case err == nil:
				case errors.As(err, &e) && e.Code == "40001" && level == "REPEATABLE READ":
					conflicts[c]++
					if _, err := mine.Exec(ctx, "ROLLBACK"); err != nil {
						t.Error(err)
					}
				default:
					t.Errorf("%s: %v", level, err)
					return
				}
			}
		}()
	}
	wait.Wait()
	var sum int
	if err := conn.QueryRow(ctx, "SELECT sum(v) FROM a").Scan(&sum); err != nil || sum != accounts*100 {
		t.Fatalf("sum %d, %v", sum, err)
	}
	t.Logf("write conflicts a client: %v", conflicts)
}

// TestColumnOrigins: a result's column names the table whose it is, also through subqueries,
// WITH queries and joins with a name; a view is a table of its own.
func TestColumnOrigins(t *testing.T) {
	ctx := context.Background()
	conn := servertest.Connect(t, servertest.Start(t))
	servertest.Exec(t, conn, "CREATE TABLE t (a int, b int)", "CREATE VIEW v AS SELECT b, a + 1 AS c FROM t")
	for query, want := range map[string]string{
		"SELECT b FROM (SELECT b, generate_series(1, 2) FROM t) s":          "t.2",
		"WITH q AS (SELECT a, b FROM t) SELECT z.x, q.b FROM q, q AS z (x)": "t.1 t.2",
		"SELECT j.b FROM (t JOIN (SELECT 1 AS a) o USING (a)) j":            "t.2",
		"SELECT c, b FROM v":                                                     "v.2 v.1",
		"SELECT b FROM t UNION SELECT b FROM t":                                  "-",
		"SELECT a + 1, l.n FROM t, LATERAL (SELECT t.b AS n) l":                  "- t.2",
		"SELECT s.c FROM (SELECT b AS c FROM (SELECT b FROM t LIMIT 1) s) s (c)": "t.2",
	} {
		rows, err := conn.Query(ctx, query)
		if err != nil {
			t.Fatal(err)
		}
		fields := slices.Clone(rows.FieldDescriptions())
		rows.Close()
		var got []string
		for _, f := range fields {
			name := "-"
			if f.TableOID != 0 {
				if err := conn.QueryRow(ctx, "SELECT relname || '.' || $2::int FROM pg_class WHERE oid = $1", f.TableOID, int(f.TableAttributeNumber)).Scan(&name); err != nil {
					t.Fatal(err)
				}
			}
			got = append(got, name)
		}
		if s := strings.Join(got, " "); s != want {
			t.Errorf("%s: %s, want %s", query, s, want)
		}
	}
}

// TestUnnamedPortalEnds: a simple query ends the unnamed portal, which would else keep its table
// in use.
func TestUnnamedPortalEnds(t *testing.T) {
	ctx := context.Background()
	conn := servertest.Connect(t, servertest.Start(t))
	servertest.Exec(t, conn, "CREATE TABLE t (a int)", "INSERT INTO t VALUES (1), (2)", "BEGIN")
	c := conn.PgConn()
	if r := c.ExecParams(ctx, "SELECT a FROM t", nil, nil, nil, nil).Read(); r.Err != nil {
		t.Fatal(r.Err)
	}
	if _, err := c.Exec(ctx, "ALTER TABLE t ADD b int; COMMIT").ReadAll(); err != nil {
		t.Fatal(err)
	}
}
