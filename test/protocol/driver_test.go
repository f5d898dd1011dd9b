package protocol

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// TestBinaryEncoded: the texts within binary values go both ways in the client's character set.
func TestBinaryEncoded(t *testing.T) {
	testsize.Slow(t)
	ctx, conn := context.Background(), servertest.ConnectRaw(t, servertest.Start(t))
	servertest.Rows(t, conn, `CREATE EXTENSION hstore; CREATE EXTENSION citext; CREATE TYPE mood AS ENUM ('müde'); CREATE TYPE pair AS (n int, m mood, t text[]);
		CREATE TYPE span AS RANGE (subtype = text); CREATE DOMAIN word AS varchar(4)`)
	servertest.Rows(t, conn, "SET client_encoding = latin1")
	for kind, text := range map[string]string{"text": "m\xfcde", "name": "\xfc", "char(3)": "\xfc", "word": "m\xfcde", "mood": "m\xfcde", "citext": "\xfc",
		"json": "\"\xfc\"", "jsonb": "\"\xfc\"", "jsonpath": "$.\"\xfc\"", "text[]": "{a,NULL,\xfc}", "pair": "(1,m\xfcde,{\xfc})", "span": "[a,\xfc)",
		"hstore": "\xfc=>NULL, ab=>\xfc\xfc", "tsvector": "a:1,2 \xfc:3 z\xfc", "tsquery": "\xfc:*A <2> !(b | \xfc\xfc)"} {
		value := fmt.Sprintf("'%s'::%s", text, kind)
		sent := conn.ExecParams(ctx, "SELECT "+value, nil, nil, nil, []int16{1}).Read()
		if sent.Err != nil {
			t.Fatalf("%s: %v", kind, sent.Err)
		}
		if wire := sent.Rows[0][0]; !bytes.Contains(wire, []byte{0xfc}) || bytes.Contains(wire, []byte("ü")) {
			t.Errorf("%s is sent as %q", kind, wire)
		}
		back := conn.ExecParams(ctx, fmt.Sprintf("SELECT $1::%s::text = %s::text", kind, value), sent.Rows[0], nil, []int16{1}, nil).Read()
		if back.Err != nil || string(back.Rows[0][0]) != "t" {
			t.Errorf("%s comes back as another: %v", kind, back.Err)
		}
	}
	if got := conn.ExecParams(ctx, `SELECT '\xc3bc'::bytea`, nil, nil, nil, []int16{1}).Read(); got.Err != nil || string(got.Rows[0][0]) != "ü" {
		t.Errorf("bytes: %q, %v", got.Rows, got.Err)
	}
	if err := conn.ExecParams(ctx, "SELECT chr(8364)", nil, nil, nil, []int16{1}).Read().Err; servertest.SQLState(err) != "22P05" {
		t.Errorf("a letter that the set lacks: %v", err)
	}
}

// TestStatementTime: each statement of the extended protocol has its own time, in a transaction block too.
func TestStatementTime(t *testing.T) {
	testsize.Slow(t)
	conn := servertest.ConnectRaw(t, servertest.Start(t))
	servertest.Rows(t, conn, "BEGIN")
	ask := func(sql string, params ...[]byte) []byte {
		got := conn.ExecParams(context.Background(), sql, params, nil, nil, nil).Read()
		if got.Err != nil {
			t.Fatal(got.Err)
		}
		return got.Rows[0][0]
	}
	before := ask("SELECT clock_timestamp() FROM pg_sleep(0.001)")
	if string(ask("SELECT statement_timestamp() >= $1 AND now() < $1", before)) != "t" {
		t.Error("the statement has the time of one before it")
	}
}

// TestArbiterByParameter: the WHERE of ON CONFLICT may name a partial index by a parameter, however often the statement runs.
func TestArbiterByParameter(t *testing.T) {
	ctx, conn := context.Background(), servertest.ConnectRaw(t, servertest.Start(t))
	servertest.Rows(t, conn, "CREATE TABLE t (name text, state varchar(9), n int); CREATE UNIQUE INDEX ON t (name) WHERE state = 'open'")
	upsert := func(state string) error {
		return conn.ExecParams(ctx, "INSERT INTO t VALUES ('a', 'open', 1) ON CONFLICT (name) WHERE state = $1::varchar DO UPDATE SET n = t.n + 1",
			[][]byte{[]byte(state)}, nil, nil, nil).Read().Err
	}
	for range 12 {
		if err := upsert("open"); err != nil {
			t.Fatal(err)
		}
	}
	if err := upsert("done"); servertest.SQLState(err) != "42P10" {
		t.Errorf("a value without an index: %v", err)
	}
	if got := conn.ExecParams(ctx, "SELECT sum(n) * count(*) FROM t", nil, nil, nil, nil).Read(); got.Err != nil || string(got.Rows[0][0]) != "12" {
		t.Errorf("got %s, %v", got.Rows, got.Err)
	}
}

// TestSources: notices have a source as errors do, and the routines that applications go by have PostgreSQL's names.
func TestSources(t *testing.T) {
	ctx := context.Background()
	options, err := pgconn.ParseConfig(servertest.Start(t))
	if err != nil {
		t.Fatal(err)
	}
	var heard []*pgconn.Notice
	options.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) { heard = append(heard, n) }
	conn, err := pgconn.ConnectConfig(ctx, options)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(ctx)
	servertest.Rows(t, conn, "COMMIT; DO $$ BEGIN RAISE NOTICE 'here'; END $$; CREATE TABLE t (id int PRIMARY KEY, up int REFERENCES t CHECK (up > 0))")
	if len(heard) != 2 || heard[0].File == "" || heard[0].Line == 0 || heard[1].Routine != "exec_stmt_raise" {
		t.Errorf("notices: %+v", heard)
	}
	for sql, routine := range map[string]string{"INSERT INTO t VALUES (1), (1)": "_bt_check_unique", "INSERT INTO t VALUES (1, 2)": "ri_ReportViolation",
		"INSERT INTO t VALUES (1, 0)": "ExecConstraints", "INSERT INTO t VALUES (true)": "transformAssignedExpr",
		"DO $$ BEGIN RAISE unique_violation; END $$": "exec_stmt_raise"} {
		_, err := conn.Exec(ctx, sql).ReadAll()
		if e, ok := errors.AsType[*pgconn.PgError](err); !ok || e.Routine != routine {
			t.Errorf("%s: %#v", sql, err)
		}
	}
}

// TestFetchPreparedEarly: a prepared FETCH has the columns of the cursor that has the name when it runs.
func TestFetchPreparedEarly(t *testing.T) {
	ctx, conn := context.Background(), servertest.ConnectRaw(t, servertest.Start(t))
	if _, err := conn.Prepare(ctx, "more", "FETCH ALL IN c", nil); err != nil {
		t.Fatal(err)
	}
	for i, query := range []string{"SELECT 1", "SELECT 'a', 2"} {
		servertest.Rows(t, conn, "BEGIN; DECLARE c CURSOR FOR "+query)
		if got := conn.ExecPrepared(ctx, "more", nil, nil, nil).Read(); got.Err != nil || len(got.FieldDescriptions) != i+1 || len(got.Rows[0]) != i+1 {
			t.Errorf("%s: %+v", query, got)
		}
		servertest.Rows(t, conn, "COMMIT")
	}
}

// TestCopyFailsSoon: a row that breaks a constraint ends a COPY whose rows trickle in, long before they fill a batch.
func TestCopyFailsSoon(t *testing.T) {
	testsize.Slow(t)
	conn := servertest.ConnectRaw(t, servertest.Start(t))
	servertest.Rows(t, conn, "CREATE TABLE t (n int NOT NULL)")
	source, sink := io.Pipe()
	defer source.Close()
	sent := make(chan int, 1)
	go func() {
		n := 0
		for line := "\\N\n"; n < 200; line, n = "1\n", n+1 {
			if _, err := io.WriteString(sink, line); err != nil {
				break
			}
			time.Sleep(50 * time.Millisecond)
		}
		sent <- n
		sink.Close()
	}()
	_, err := conn.CopyFrom(context.Background(), source, "COPY t FROM STDIN")
	source.Close()
	if n := <-sent; servertest.SQLState(err) != "23502" || n == 200 {
		t.Errorf("after %d rows: %v", n, err)
	}
}

// TestInsertedOrder: the rows of a table without a primary key are read as they came, whichever statements brought them.
func TestInsertedOrder(t *testing.T) {
	conn := servertest.Connect(t, servertest.Start(t))
	servertest.Exec(t, conn, "CREATE TABLE t (n int)")
	for i := range 12 {
		if _, err := conn.Exec(context.Background(), fmt.Sprintf("INSERT INTO t VALUES ($1 + %d)", i%3), i-i%3); err != nil {
			t.Fatal(err)
		}
	}
	if got := strings.Join(servertest.Rows(t, conn.PgConn(), "SELECT n FROM t"), " "); got != "0 1 2 3 4 5 6 7 8 9 10 11" {
		t.Errorf("got %s", got)
	}
}

// TestSettingsFallAtOnce: an error takes back what its transaction has set, and the client hears that before it rolls back.
func TestSettingsFallAtOnce(t *testing.T) {
	conn := servertest.ConnectRaw(t, servertest.Start(t))
	servertest.Rows(t, conn, "SET application_name = first")
	servertest.Rows(t, conn, "BEGIN; SET application_name = second; SAVEPOINT s; SET application_name = third")
	for _, want := range []string{"second", "first"} {
		if _, err := conn.Exec(context.Background(), "SELECT 1 / 0").ReadAll(); err == nil || conn.ParameterStatus("application_name") != want {
			t.Errorf("the name is %s after %v, not %s", conn.ParameterStatus("application_name"), err, want)
		}
		if want == "second" {
			servertest.Rows(t, conn, "ROLLBACK TO s; RELEASE s")
		}
	}
}
