package sessions

import (
	"context"
	"fmt"
	"io"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"datapunk/internal/pgerr"
	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// TestRoom: statements that make more than the process may hold fail alone, and those that make as much in small pieces do not.
func TestRoom(t *testing.T) {
	testsize.Nightly(t)
	ctx := context.Background()
	c := servertest.Connect(t, servertest.Start(t))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(400 << 20))
	doubling := "WITH w0 AS (SELECT 1 AS a)"
	for i := range 40 {
		doubling += fmt.Sprintf(", w%d AS NOT MATERIALIZED (SELECT x.a FROM w%d x, w%[2]d y)", i+1, i)
	}
	for _, sql := range []string{
		doubling + " SELECT * FROM w40",
		"SELECT length(repeat('x', 900000000))",
		"SELECT length(rpad('x', 250000000, 'ab'))",
		"SELECT length(replace(repeat('x', 5000000), 'x', repeat('y', 100)))",
		"SELECT cardinality(array_fill(1, ARRAY[100000000]))",
		"SELECT cardinality(string_to_array(repeat('a,', 20000000), ','))",
		"SELECT length(" + strings.Repeat("ROW(1, ", 28) + "'\"'" + strings.Repeat(")", 28) + "::text)",
		"SELECT jsonb_array_length(('[' || repeat('1,', 20000000) || '1]')::jsonb)",
		"SELECT cardinality(ARRAY(SELECT g FROM generate_series(1, 30000000) g))",
		"DO $$ DECLARE s text := 'x'; BEGIN FOR i IN 1..29 LOOP s := s || s; END LOOP; END $$",
		"DO $$ DECLARE a int[]; BEGIN FOR i IN 1..60000000 LOOP a[i] := i; END LOOP; END $$",
	} {
		if _, err := c.Exec(ctx, sql); servertest.SQLState(err) != string(pgerr.OutOfMemory) {
			t.Errorf("%s: %v", sql, err)
		}
	}
	var n int64
	if err := c.QueryRow(ctx, "SELECT sum(length(x)) FROM (SELECT repeat(md5(g::text), 100000) x FROM generate_series(1, 300) g OFFSET 0) s").Scan(&n); err != nil || n != 300*3200000 {
		t.Errorf("%d bytes in rows of 3 MB: %v", n, err)
	}
	if err := c.QueryRow(ctx, "SELECT sum(length(x)) FROM (SELECT string_agg(repeat('x', 1000), '') OVER (ORDER BY g) x FROM generate_series(1, 1000) g) s").Scan(&n); err != nil || n != 500500000 {
		t.Errorf("%d bytes of a window: %v", n, err)
	}
}

// TestLongLines: a line of COPY that takes more than there is fails alone, while it comes.
func TestLongLines(t *testing.T) {
	testsize.Slow(t)
	ctx := context.Background()
	c := servertest.Connect(t, servertest.Start(t))
	servertest.Exec(t, c, "CREATE TABLE t (a text)")
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(400 << 20))
	if _, err := c.PgConn().CopyFrom(ctx, io.LimitReader(endless{}, 600<<20), "COPY t FROM STDIN"); servertest.SQLState(err) != string(pgerr.OutOfMemory) {
		t.Errorf("a line of 600 MB: %v", err)
	}
	line := strings.Repeat("x", 5<<20) + "\n"
	if tag, err := c.PgConn().CopyFrom(ctx, strings.NewReader(strings.Repeat(line, 10)), "COPY t FROM STDIN"); err != nil || tag.RowsAffected() != 10 {
		t.Errorf("ten lines of 5 MB: %v, %v", tag, err)
	}
}

// endless is a text without an end.
type endless struct{}

func (endless) Read(b []byte) (int, error) {
	for i := range b {
		b[i] = 'x'
	}
	return len(b), nil
}

// TestLongValues: making a long value can be stopped.
func TestLongValues(t *testing.T) {
	testsize.Slow(t)
	c := servertest.Connect(t, servertest.Start(t))
	servertest.Exec(t, c, "SET statement_timeout = '300ms'")
	for _, sql := range []string{
		"SELECT jsonb_array_length(('[' || repeat('{\"a\":[1,2,3]},', 3000000) || '1]')::jsonb)",
		"SELECT cardinality(string_to_array(repeat('a,', 20000000), ','))",
		"SELECT length(" + strings.Repeat("ROW(1, ", 28) + "'\"'" + strings.Repeat(")", 28) + "::text)",
	} {
		start := time.Now()
		if _, err := c.Exec(context.Background(), sql); servertest.SQLState(err) != string(pgerr.QueryCanceled) {
			t.Errorf("%s: %v", sql, err)
		}
		t.Logf("%v: %s", time.Since(start), sql)
	}
}

// TestLongMessages: a message or a result that takes more than there is fails its transaction, and the session goes on.
func TestLongMessages(t *testing.T) {
	testsize.Slow(t)
	ctx := context.Background()
	c := servertest.Connect(t, servertest.Start(t))
	servertest.Exec(t, c, "CREATE TABLE t (a text)")
	servertest.Exec(t, c, "INSERT INTO t VALUES (repeat('x', 3000000))")
	long := strings.Repeat("x", 3<<20)
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	for name, try := range map[string]func() error{
		"statement": func() error { return c.PgConn().Exec(ctx, "SELECT '"+long+"'").Close() },
		"parameter": func() error {
			return c.PgConn().ExecParams(ctx, "SELECT length($1)", [][]byte{[]byte(long)}, nil, nil, nil).Read().Err
		},
		"result": func() error { return c.PgConn().Exec(ctx, "TABLE t").Close() },
		"copy": func() error {
			_, err := c.PgConn().CopyTo(ctx, io.Discard, "COPY t TO STDOUT")
			return err
		},
	} {
		servertest.Exec(t, c, "BEGIN")
		limit := debug.SetMemoryLimit(1 << 20)
		err := try()
		debug.SetMemoryLimit(limit)
		if servertest.SQLState(err) != string(pgerr.OutOfMemory) || c.PgConn().TxStatus() != 'E' {
			t.Errorf("%s without room: %v, status %c", name, err, c.PgConn().TxStatus())
		}
		servertest.Exec(t, c, "ROLLBACK")
		if err := try(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	var out strings.Builder
	if _, err := c.PgConn().CopyTo(ctx, &out, "COPY (SELECT a, 1 FROM t, generate_series(1, 2)) TO STDOUT"); err != nil || out.String() != strings.Repeat(long[:3000000]+"\t1\n", 2) {
		t.Errorf("%d bytes of two long lines: %v", out.Len(), err)
	}
}

// TestLongArguments: calls that are made aside, or in steps, since their arguments are long, give what others give.
func TestLongArguments(t *testing.T) {
	testsize.Slow(t)
	c := servertest.Connect(t, servertest.Start(t))
	servertest.Exec(t, c, "SET DateStyle = German")
	servertest.Exec(t, c, "CREATE TABLE t AS SELECT array_agg(date '2000-01-01' + g % 9000) a FROM generate_series(1, 270000) g")
	for _, test := range []string{
		"left(array_to_string(a, ' '), 21) = '02.01.2000 03.01.2000'",
		"concat(a) = a::text AND left(a::text, 11) = '{02.01.2000'",
		"a::timestamp[]::date[] = a",
		"ARRAY(SELECT unnest(a)) = a",
		"(ARRAY[a || NULL::date, NULL::date || a])[2:2][1:2]::text = '{{NULL,02.01.2000}}'",
		"(SELECT array_agg(length(repeat('x', n))) FROM unnest('{1,20000000,2,NULL,17000000,3}'::int[]) n) = '{1,20000000,2,NULL,17000000,3}'",
	} {
		var holds bool
		if err := c.QueryRow(context.Background(), "SELECT "+test+" FROM t").Scan(&holds); err != nil || !holds {
			t.Errorf("%s: %v", test, err)
		}
	}
}

// TestCancelAtEnd: what an implicit transaction leaves to its end can be cancelled.
func TestCancelAtEnd(t *testing.T) {
	c := servertest.Connect(t, servertest.Start(t))
	servertest.Exec(t, c, "CREATE TABLE t (a int)")
	servertest.Exec(t, c, "CREATE FUNCTION quit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_cancel_backend(pg_backend_pid()), pg_sleep(60); RETURN NULL; END'")
	servertest.Exec(t, c, "CREATE CONSTRAINT TRIGGER quit AFTER INSERT ON t INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION quit()")
	for _, sql := range []string{"INSERT INTO t VALUES (1)", "DECLARE c CURSOR WITH HOLD FOR SELECT pg_cancel_backend(pg_backend_pid()), pg_sleep(60)"} {
		if _, err := c.Exec(context.Background(), sql); servertest.SQLState(err) != string(pgerr.QueryCanceled) {
			t.Errorf("%s: %v", sql, err)
		}
	}
}
