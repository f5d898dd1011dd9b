package sessions

import (
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgproto3"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// converse plays steps on a new connection and tells what has come back: first values, codes of errors, reported settings,
// the status of each ReadyForQuery, and "gone". A step is a simple query, a pause, or a message; Sync and Flush wait for answers.
func converse(t *testing.T, url string, steps ...any) string {
	t.Helper()
	conn := servertest.Connect(t, url).PgConn()
	if err := conn.Conn().SetDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	wire := conn.Frontend()
	var got []string
	answer := func(flushed bool) {
		for wire.Flush() == nil {
			m, err := wire.Receive()
			if err != nil {
				break
			}
			switch m := m.(type) {
			case *pgproto3.DataRow:
				got = append(got, string(m.Values[0]))
			case *pgproto3.ErrorResponse:
				got = append(got, m.Code)
			case *pgproto3.ParameterStatus:
				got = append(got, m.Name+"="+m.Value)
			case *pgproto3.CopyInResponse:
				return
			case *pgproto3.CommandComplete:
				if flushed {
					return
				}
			case *pgproto3.ReadyForQuery:
				got = append(got, string(m.TxStatus))
				return
			}
		}
		got = append(got, "gone")
	}
	for _, step := range steps {
		switch step := step.(type) {
		case string:
			wire.Send(&pgproto3.Query{String: step})
			answer(false)
		case time.Duration:
			time.Sleep(step)
		case piped:
			wire.Send(&pgproto3.Parse{Query: string(step)})
			wire.Send(&pgproto3.Bind{})
			wire.Send(&pgproto3.Execute{})
		case *pgproto3.Sync, *pgproto3.FunctionCall:
			wire.Send(step.(pgproto3.FrontendMessage))
			answer(false)
		case *pgproto3.Flush:
			wire.Send(step)
			answer(true)
		case pgproto3.FrontendMessage:
			wire.Send(step)
		}
	}
	return strings.Join(got, " ")
}

// piped is a step of converse: a statement in the extended protocol, without Sync.
type piped string

// TestLasting looks at what one step of a connection leaves behind for the next.
func TestLasting(t *testing.T) {
	url := servertest.Start(t)
	if *servertest.OracleURL != "" {
		url = *servertest.OracleURL
	}
	const (
		table, rows = "CREATE TEMP TABLE t(a int UNIQUE DEFERRABLE INITIALLY DEFERRED)", "SELECT count(*) FROM t"
		insert      = piped("INSERT INTO t VALUES (1)")
		memory, who = "SHOW work_mem", "SELECT current_user"
	)
	sync := &pgproto3.Sync{}
	missing := &pgproto3.Describe{ObjectType: 'S', Name: "missing"}
	for name, c := range map[string]struct {
		steps []any
		want  string
	}{
		"describe in a pipeline": {[]any{table, insert, missing, sync, rows}, "I 26000 I 0 I"},
		"describe in a block":    {[]any{"BEGIN", missing, sync}, "T 26000 E"},
		"encoding of Parse":      {[]any{table, insert, piped("SELECT '\xff'"), sync, rows}, "I 22021 I 0 I"},
		"encoding of Query":      {[]any{"BEGIN", "SELECT '\xff'"}, "T 22021 E"},
		"function call":          {[]any{"BEGIN", &pgproto3.FunctionCall{Function: 1}}, "T 42883 E"},
		"too many formats":       {[]any{"BEGIN", &pgproto3.Parse{Query: "SELECT 1"}, &pgproto3.Bind{ResultFormatCodes: []int16{0, 0}}, sync}, "T 08P01 E"},
		"bind after a failure": {[]any{&pgproto3.Parse{Name: "n", Query: "SELECT 1"}, sync, "BEGIN; SELECT 1/0", &pgproto3.Bind{PreparedStatement: "n"}, sync,
			&pgproto3.Describe{ObjectType: 'S', Name: "n"}, sync}, "I 22012 E 25P02 E 25P02 E"},
		"formats of an earlier portal": {[]any{&pgproto3.Parse{Query: "SELECT 1"}, &pgproto3.Bind{DestinationPortal: "c", ResultFormatCodes: []int16{1}}, sync,
			"BEGIN; DECLARE c CURSOR FOR SELECT 7", &pgproto3.Execute{Portal: "c"}, sync}, "I T 7 T"},
		"binary cursor": {[]any{"BEGIN; DECLARE c BINARY CURSOR FOR SELECT 7::int2; FETCH c; SELECT 7"}, "\x00\x07 7 T"},

		"reports": {[]any{"SET application_name = a", "SET LOCAL application_name = b; SELECT 1", "BEGIN; SET application_name = c", "ROLLBACK", "RESET ALL", "DISCARD ALL"},
			"application_name=a I 1 I application_name=c T application_name=a I application_name= I I"},

		"SET LOCAL first":               {[]any{"SET LOCAL work_mem = '9MB'; " + memory, memory}, "9MB I 4MB I"},
		"SET LOCAL alone":               {[]any{"SET LOCAL work_mem = '9MB'; SET a.b = 1", memory, "SHOW a.b"}, "I 4MB I 1 I"},
		"SET LOCAL ROLE first":          {[]any{"SET LOCAL ROLE pg_monitor; " + who, who}, "pg_monitor I postgres I"},
		"SET before an error":           {[]any{"SET work_mem = '9MB'; SELECT 1/0", memory}, "22012 I 4MB I"},
		"SET in a pipeline":             {[]any{piped("SET work_mem = '9MB'"), piped("SELECT 1/0"), sync, memory}, "22012 I 4MB I"},
		"SET LOCAL in a pipeline":       {[]any{piped("SET LOCAL ROLE pg_monitor"), piped(who), sync, who}, "pg_monitor I postgres I"},
		"SET TRANSACTION in a pipeline": {[]any{piped("SET TRANSACTION READ ONLY"), piped(table), sync, "SET TRANSACTION READ ONLY", table}, "25006 I I I"},
		"SET stays":                     {[]any{piped("SET work_mem = '9MB'"), sync, "SELECT 1/0", memory}, "I 22012 I 9MB I"},
		"SET TRANSACTION first":         {[]any{"SET TRANSACTION READ ONLY; " + table, table}, "25006 I I"},
		"BEGIN that fails":              {[]any{"SELECT 1; BEGIN ISOLATION LEVEL SERIALIZABLE"}, "1 25001 I"},

		"role after an undone user": {[]any{"SET ROLE pg_monitor", "BEGIN; SET SESSION AUTHORIZATION pg_read_all_data; ROLLBACK", who, "SET SESSION AUTHORIZATION postgres", who},
			"is_superuser=off I I pg_monitor I is_superuser=on I postgres I"},
		"ON COMMIT under another role": {[]any{"BEGIN; CREATE TEMP TABLE t(a int) ON COMMIT DROP; SET LOCAL ROLE pg_monitor; COMMIT", rows}, "I 42P01 I"},
		"held by a commit that fails":  {[]any{table, "BEGIN; DECLARE c CURSOR WITH HOLD FOR SELECT 1; INSERT INTO t VALUES (1), (1)", "COMMIT", "FETCH c"}, "I T 23505 I 34000 I"},
	} {
		t.Run(name, func(t *testing.T) {
			if got := converse(t, url, c.steps...); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
	t.Run("FATAL in COPY", func(t *testing.T) {
		if got := converse(t, url, table, "COPY t FROM STDIN", "SELECT 1"); !strings.HasSuffix(got, "08P01 gone") {
			t.Errorf("got %q", got)
		}
	})
	t.Run("seen by others", func(t *testing.T) {
		conn := servertest.Connect(t, url)
		for _, sql := range []string{"SET application_name = lasting", "BEGIN; SELECT 1/0"} {
			_, _ = conn.Exec(t.Context(), sql)
			if got := converse(t, url, "SELECT xact_start IS NULL FROM pg_stat_activity WHERE application_name = 'lasting'"); got != "t I" {
				t.Errorf("after %s: %q", sql, got)
			}
		}
	})
}

// TestReloadAfterUndoing: a value that a session has set keeps those of a reload out only for as long as it holds.
func TestReloadAfterUndoing(t *testing.T) {
	url := servertest.Start(t)
	if *servertest.OracleURL != "" {
		url = *servertest.OracleURL
	}
	run := func(conn *pgx.Conn, sql string) (value string) {
		t.Helper()
		results, err := conn.PgConn().Exec(t.Context(), sql).ReadAll()
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range results {
			if len(r.Rows) > 0 {
				value = string(r.Rows[0][0])
			}
		}
		return value
	}
	admin := servertest.Connect(t, url)
	defer run(admin, "SELECT pg_reload_conf()")
	defer run(admin, "ALTER SYSTEM RESET work_mem")
	const set = "SET work_mem = '1MB'"
	cases := []struct{ before, during, after, want string }{
		{"BEGIN; " + set + "; ROLLBACK", "9MB", "", "9MB"},
		{"BEGIN; SAVEPOINT a; " + set + "; ROLLBACK TO a; COMMIT", "9MB", "", "9MB"},
		{"BEGIN; SET LOCAL work_mem = '1MB'", "1MB", "COMMIT", "9MB"},
		{"BEGIN; " + set, "1MB", "ROLLBACK", "9MB"},
		{"BEGIN; " + set, "1MB", "COMMIT", "1MB"},
		{"BEGIN; SAVEPOINT a", "9MB", "ROLLBACK TO a", "9MB"},
		{"BEGIN; " + set + "; COMMIT; BEGIN; RESET work_mem; ROLLBACK", "1MB", "", "1MB"},
	}
	var conns []*pgx.Conn
	for i, c := range cases {
		conns = append(conns, servertest.Connect(t, url))
		run(conns[i], c.before)
	}
	run(admin, "ALTER SYSTEM SET work_mem = '9MB'")
	run(admin, "SELECT pg_reload_conf()")
	for i := 0; i < 500 && run(admin, "SHOW work_mem") != "9MB"; i++ {
		time.Sleep(10 * time.Millisecond)
	}
	for i, c := range cases {
		during := run(conns[i], "SHOW work_mem")
		if after := run(conns[i], c.after+"; SHOW work_mem"); during != c.during || after != c.want {
			t.Errorf("%v: got %s, then %s", c, during, after)
		}
	}
}

func TestIdleSessionTimeout(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testIdleSessionTimeout)
}

func testIdleSessionTimeout(t *testing.T) {
	const set = "SET idle_session_timeout = 100"
	url, sync := servertest.Start(t), &pgproto3.Sync{}
	if got := converse(t, url, set, piped("SELECT 1"), sync, time.Second, "SELECT 2"); got != "I 1 I 57P05 gone" {
		t.Errorf("an idle session: %q", got)
	}
	if got := converse(t, url, piped(set), &pgproto3.Flush{}, time.Second, piped("RESET ALL"), sync); got != "I" {
		t.Errorf("a pause in a pipeline: %q", got)
	}
}
