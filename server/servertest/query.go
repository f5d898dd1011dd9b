package servertest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/server/nodetest"
)

// StartBlocked runs a statement and returns once it waits for a lock of another.
func StartBlocked(t *testing.T, conn, watch *pgx.Conn, sql string) chan error {
	t.Helper()
	ctx := context.Background()
	done := make(chan error, 1)
	pid := conn.PgConn().PID()
	go func() {
		_, err := conn.Exec(ctx, sql)
		done <- err
	}()
	for limit := time.Now().Add(time.Minute); time.Now().Before(limit); {
		var n int
		if err := watch.QueryRow(ctx, "SELECT cardinality(pg_blocking_pids($1))", int32(pid)).Scan(&n); err != nil {
			t.Fatal(err)
		}
		if n > 0 {
			return done
		}
		select {
		case err := <-done:
			t.Fatalf("%s did not wait: %v", sql, err)
		case <-time.After(5 * time.Millisecond):
		}
	}
	t.Fatalf("%s does not wait", sql)
	return nil
}

// WantError runs a statement that is to fail with a code, in a transaction of which nothing stays.
func WantError(t *testing.T, conn *pgx.Conn, want pgerr.Code, sql string) {
	t.Helper()
	_, err := conn.Exec(context.Background(), sql)
	if got := SQLState(err); got != string(want) {
		t.Errorf("%s: code %q, want %q (%v)", sql, got, want, err)
	}
	Exec(t, conn, "ROLLBACK")
}

// Column returns the first column of what a query finds.
func Column(t *testing.T, conn *pgx.Conn, sql string) string {
	t.Helper()
	found, err := conn.Query(context.Background(), sql)
	if err != nil {
		t.Fatal(err)
	}
	list, err := pgx.CollectRows(found, pgx.RowTo[any])
	if err != nil {
		t.Fatal(err)
	}
	return strings.Trim(fmt.Sprint(list), "[]")
}

// WantOutput checks the first row of a statement, with | between its values, or a part of its error's code, message and hint.
func WantOutput(t *testing.T, conn *pgx.Conn, sql, want string) {
	t.Helper()
	result := conn.PgConn().ExecParams(t.Context(), sql, nil, nil, nil, nil).Read()
	if e, ok := result.Err.(*pgconn.PgError); ok {
		if got := e.Code + " " + e.Message + " " + e.Hint; len(want) < len(e.Code) || !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", sql, got, want)
		}
	} else if len(result.Rows) == 0 || string(bytes.Join(result.Rows[0], []byte("|"))) != want {
		t.Errorf("%s: got %s, %v, want %s", sql, result.Rows, result.Err, want)
	}
}

// Diff shows the lines that are in one text alone.
func Diff(got, want string) string {
	count := map[string]int{}
	for _, l := range strings.Split(want, "\n") {
		count[l]++
	}
	var b strings.Builder
	for _, l := range strings.Split(got, "\n") {
		if count[l]--; count[l] < 0 {
			b.WriteString("+ " + l + "\n")
		}
	}
	for _, l := range strings.Split(want, "\n") {
		if count[l] > 0 {
			count[l]--
			b.WriteString("- " + l + "\n")
		}
	}
	return b.String()
}

// Exec runs statements, and fails the test at an error.
func Exec(t *testing.T, conn *pgx.Conn, list ...string) {
	t.Helper()
	for _, sql := range list {
		if _, err := conn.Exec(context.Background(), sql, pgx.QueryExecModeSimpleProtocol); err != nil {
			t.Fatalf("%s: %v", sql, err)
		}
	}
}

// SQLState returns the code of a server's error.
func SQLState(err error) string {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e.Code
	}
	return ""
}

// Rows runs a query and returns its rows, values separated by tabs.
func Rows(t *testing.T, conn *pgconn.PgConn, sql string) []string {
	t.Helper()
	results, err := conn.Exec(context.Background(), sql).ReadAll()
	if err != nil {
		t.Fatalf("%s: %v", sql, err)
	}
	var list []string
	for _, row := range results[0].Rows {
		values := sliceutil.Map(row, func(v []byte) string { return string(v) })
		list = append(list, strings.Join(values, "\t"))
	}
	return list
}

// ConnectRaw opens a connection without pgx's type mapping and statement cache.
func ConnectRaw(t *testing.T, url string) *pgconn.PgConn {
	t.Helper()
	conn, err := nodetest.Dial(context.Background(), url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close(context.Background()) })
	return conn
}

// Sorted returns a sorted copy of rows.
func Sorted(rows []string) []string { return slices.Sorted(slices.Values(rows)) }

// Truncate leaves the first characters of a long text.
func Truncate(text string, most int) string {
	if len(text) <= most {
		return text
	}
	return text[:most] + "…"
}

var failed = regexp.MustCompile(`^ERROR (\w+): (.*?)( at \d+)?$`)

// ErrorOf is the error in an answer, if there is one.
func ErrorOf(lines []string) (code, message string) {
	for _, l := range lines {
		if strings.HasPrefix(l, "LOST") {
			return "LOST", l
		}
		if m := failed.FindStringSubmatch(l); m != nil {
			return m[1], m[2]
		}
	}
	return "", ""
}

// Explain returns the plan of a statement as text.
func Explain(t *testing.T, conn *pgx.Conn, sql string) string {
	rows, err := conn.Query(context.Background(), "EXPLAIN "+sql, pgx.QueryExecModeSimpleProtocol)
	if err != nil {
		t.Fatal(err)
	}
	lines, _ := pgx.CollectRows(rows, pgx.RowTo[string])
	return strings.Join(lines, "\n")
}

// Connect opens a connection until the test ends.
func Connect(t *testing.T, url string) *pgx.Conn {
	t.Helper()
	conn, err := nodetest.DialPgx(context.Background(), url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close(context.Background()) })
	return conn
}
