package sessions

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/config"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

// TestLog reads what a session leaves in the server's log as its settings change.
func TestLog(t *testing.T) {
	testsize.Slow(t)
	ctx := context.Background()
	log := &servertest.LogBuffer{}
	conn := servertest.Connect(t, servertest.StartWith(t, config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Log: log, Settings: map[string]string{"log_line_prefix": "%q%u: "}}))
	log.Take()
	for _, c := range []struct {
		sql  string
		args []any
		want []string
	}{
		{"select 1/0", nil, []string{"postgres: ERROR:  division by zero", "postgres: STATEMENT:  select 1/0"}},
		{"set log_min_error_statement = panic", nil, []string{""}},
		{"select 1/0", nil, []string{"postgres: ERROR:  division by zero"}},
		{"set log_min_messages = fatal", nil, []string{""}},
		{"select 1/0", nil, []string{""}},
		{"set log_statement = ddl", nil, []string{""}},
		{"create table l (a int)", nil, []string{"postgres: LOG:  statement: create table l (a int)"}},
		{"insert into l values (1)", nil, []string{""}},
		{"selec 1", nil, []string{""}},
		{"set log_statement = mod", nil, []string{""}},
		{"insert into l values ($1)", []any{7}, []string{"postgres: LOG:  execute stmtcache: insert into l values ($1)", "postgres: DETAIL:  parameters: $1 = '7'"}},
		{"select 1", nil, []string{""}},
		{"set log_min_duration_statement = 0", nil, []string{"postgres: LOG:  duration: N ms  statement: set log_min_duration_statement = 0"}},
		{"select 1", nil, []string{"postgres: LOG:  duration: N ms  statement: select 1"}},
		{"delete from l", nil, []string{"postgres: LOG:  statement: delete from l", "postgres: LOG:  duration: N ms"}},
		{"prepare p as select 1", nil, []string{"postgres: LOG:  duration: N ms  statement: prepare p as select 1"}},
		{"execute p", nil, []string{"postgres: LOG:  duration: N ms  statement: execute p", "postgres: DETAIL:  prepare: prepare p as select 1"}},
	} {
		args := append([]any{pgx.QueryExecModeSimpleProtocol}, c.args...)
		if c.args != nil {
			args = c.args
		}
		conn.Exec(ctx, c.sql, args...)
		got := log.Take()
		for i := range got {
			got[i] = regexp.MustCompile(`stmtcache_\w+`).ReplaceAllString(got[i], "stmtcache")
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s leaves %q, want %q", c.sql, got, c.want)
		}
	}
}

// logs starts a node whose log is returned, and a session on it.
func logs(t *testing.T, settings map[string]string) (*servertest.LogBuffer, func(sql string, args ...any), string) {
	t.Helper()
	log := &servertest.LogBuffer{}
	settings["log_line_prefix"] = "%q%b: "
	url := servertest.StartWith(t, config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Log: log, Settings: settings})
	conn := servertest.Connect(t, url)
	return log, func(sql string, args ...any) {
		if args == nil {
			args = []any{pgx.QueryExecModeSimpleProtocol}
		}
		conn.Exec(context.Background(), sql, args...)
	}, url
}

// shape replaces the numbers of processes, transactions and files, which differ from run to run.
func shape(lines []string) []string {
	for i := range lines {
		lines[i] = regexp.MustCompile(`\d+(\.\d+)?`).ReplaceAllString(lines[i], "N")
	}
	return lines
}

// TestLogIdle looks at who is sent away while no statement runs: the last one has nothing to do with it.
func TestLogIdle(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testLogIdle)
}

func testLogIdle(t *testing.T) {
	log, run, _ := logs(t, map[string]string{"log_min_messages": "error"})
	log.Take()
	run("set idle_session_timeout = 50")
	time.Sleep(500 * time.Millisecond)
	if got, want := log.Take(), []string{"client backend: FATAL:  terminating connection due to idle-session timeout"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

// TestLogTags reads what the prefix says a session does.
func TestLogTags(t *testing.T) {
	log := &servertest.LogBuffer{}
	url := servertest.StartWith(t, config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Log: log,
		Settings: map[string]string{"log_line_prefix": "%i: ", "log_min_error_statement": "panic", "log_checkpoints": "off"}})
	conn, err := nodetest.DialPgx(context.Background(), url)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(context.Background())
	log.Take()
	for sql, want := range map[string]string{
		"begin; lock nope":          `LOCK TABLE: ERROR:  relation "nope" does not exist`,
		"select 1 nope nope":        `idle: ERROR:  syntax error at or near "nope" at character 15`,
		"select 1; drop table nope": `DROP TABLE: ERROR:  table "nope" does not exist`,
	} {
		conn.PgConn().Exec(context.Background(), sql).ReadAll()
		conn.PgConn().Exec(context.Background(), "rollback").ReadAll()
		if got := log.Take(); got[0] != want {
			t.Errorf("%s: %q, want %q", sql, got, want)
		}
	}
}

// TestLogTemporary reads of the temporary files of a statement that are large enough.
func TestLogTemporary(t *testing.T) {
	log, run, _ := logs(t, map[string]string{"work_mem": "64", "log_checkpoints": "off"})
	const sort = "select count(*) from (select g from generate_series(1, 20000) g order by 1 offset 1) x"
	log.Take()
	for limit, want := range map[string]int{"-1": 0, "0": 2, "1GB": 0} {
		run("set log_temp_files = '" + limit + "'")
		run(sort)
		got := shape(log.Take())
		if want == 0 && got[0] != "" || want > 0 && (len(got) < want || got[0] != `client backend: LOG:  temporary file: path "temporary/N.run", size N` || got[1] != "client backend: STATEMENT:  "+shape([]string{sort})[0]) {
			t.Errorf("with log_temp_files = %s there is %q", limit, got)
		}
	}
}

// TestLogLockWaits reads of a wait for a row and one for a table, and of a deadlock.
func TestLogLockWaits(t *testing.T) {
	ctx := context.Background()
	log, run, url := logs(t, map[string]string{"log_lock_waits": "on", "deadlock_timeout": "100"})
	other := servertest.Connect(t, url)
	run("create table l (a int primary key, b int)")
	run("insert into l values (1, 1), (2, 2)")
	for _, c := range []struct{ hold, wait, lock string }{
		{"update l set b = 3 where a = 1", "update l set b = 4 where a = 1", "ShareLock on transaction N"},
		{"lock table l", "select a from l", "AccessShareLock on relation N of database N"},
		{"select pg_advisory_xact_lock(7)", "select pg_advisory_lock(7)", "ExclusiveLock on advisory lock [N,N,N,N]"},
	} {
		if _, err := other.Exec(ctx, "begin; "+c.hold); err != nil {
			t.Fatal(err)
		}
		log.Take()
		done := make(chan bool)
		go func() {
			defer close(done)
			run(c.wait)
		}()
		var got []string
		for len(got) < 3 {
			got = append(got, slices.DeleteFunc(shape(log.Take()), func(s string) bool { return s == "" })...)
		}
		if _, err := other.Exec(ctx, "commit"); err != nil {
			t.Fatal(err)
		}
		<-done
		got = append(got, shape(log.Take())...)
		statement := "client backend: STATEMENT:  " + shape([]string{c.wait})[0]
		want := []string{"client backend: LOG:  process N still waiting for " + c.lock + " after N ms", "client backend: DETAIL:  Process holding the lock: N. Wait queue: N.", statement,
			"client backend: LOG:  process N acquired " + c.lock + " after N ms", statement}
		for i := range got {
			got[i] = strings.ReplaceAll(got[i], "N N ms", "N ms")
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s leaves\n%s\nwant\n%s", c.wait, strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	}
}

// TestLogDeadlock reads who was in a deadlock and with which statements, by the numbers that pg_stat_activity has.
func TestLogDeadlock(t *testing.T) {
	ctx := context.Background()
	log, _, url := logs(t, map[string]string{"log_lock_waits": "on", "deadlock_timeout": "200"})
	a, b := servertest.Connect(t, url), servertest.Connect(t, url)
	for _, sql := range []string{"create table l (a int primary key)", "insert into l values (1), (2)", "begin; delete from l where a = 1"} {
		if _, err := a.Exec(ctx, sql); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := b.Exec(ctx, "set deadlock_timeout = '1min'; begin; delete from l where a = 2"); err != nil {
		t.Fatal(err)
	}
	done := make(chan error)
	go func() {
		_, err := b.Exec(ctx, "delete from l where a = 1 and 8 = 8")
		done <- err
	}()
	_, err := a.Exec(ctx, "delete from l where a = 2 and 9 = 9")
	a.Exec(ctx, "rollback")
	if other := <-done; err == nil || other != nil {
		t.Fatalf("the errors are %v and %v", err, other)
	}
	text := strings.Join(log.Take(), "\n")
	for _, want := range []string{
		fmt.Sprintf("LOG:  process %d detected deadlock while waiting for ShareLock on transaction", a.PgConn().PID()),
		fmt.Sprintf("DETAIL:  Process holding the lock: %d. Wait queue: .", b.PgConn().PID()),
		fmt.Sprintf("; blocked by process %d.", b.PgConn().PID()),
		fmt.Sprintf("\n\tProcess %d: delete from l where a = 2 and 9 = 9\n\tProcess %d: delete from l where a = 1 and 8 = 8\n", a.PgConn().PID(), b.PgConn().PID()),
	} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is not in\n%s", want, text)
		}
	}
}

// TestLogParameters reads parameters, whole or in part, beside statements and errors.
func TestLogParameters(t *testing.T) {
	log, run, _ := logs(t, map[string]string{"log_checkpoints": "off"})
	run("set log_statement = 'all'")
	for _, c := range []struct{ set, sql, want string }{
		{"log_parameter_max_length = 4", "select length($1)", "parameters: $1 = 'abä...'"},
		{"log_parameter_max_length = -1", "select length($1)", "parameters: $1 = 'abäcd''e'"},
		{"log_parameter_max_length = 0", "select length($1)", ""},
		{"log_parameter_max_length_on_error = -1", "select 1 / (length($1) - 7)", "CONTEXT:  unnamed portal with parameters: $1 = 'abäcd''e'"},
		{"log_parameter_max_length_on_error = 2", "select 1 / (length($1) - 7)", "CONTEXT:  unnamed portal with parameters: $1 = 'ab...'"},
		{"log_parameter_max_length_on_error = 0", "select 1 / (length($1) - 7)", ""},
	} {
		run("set " + c.set)
		log.Take()
		run(c.sql, "abäcd'e")
		text := strings.Join(log.Take(), "\n")
		if c.want == "" && strings.Contains(text, "$1 =") || !strings.Contains(text, c.want) || text == "" {
			t.Errorf("%s with %s leaves\n%s\nwant %q", c.sql, c.set, text, c.want)
		}
	}
}

// TestLogSamples reads which statements are drawn.
func TestLogSamples(t *testing.T) {
	testsize.Slow(t)
	log, run, _ := logs(t, map[string]string{"log_checkpoints": "off", "log_min_duration_sample": "0"})
	count := func(setting string) (n int) {
		run("set " + setting)
		log.Take()
		for range 400 {
			run("select 7")
		}
		for _, line := range log.Take() {
			if line == "client backend: LOG:  duration: N ms  statement: select 7" {
				n++
			}
		}
		return n
	}
	for _, c := range []struct {
		setting     string
		least, most int
	}{
		{"log_statement_sample_rate = 1", 400, 400}, {"log_statement_sample_rate = 0.5", 100, 300}, {"log_statement_sample_rate = 0", 0, 0},
		{"log_transaction_sample_rate = 0.5", 100, 300}, {"log_transaction_sample_rate = 1", 400, 400}, {"log_transaction_sample_rate = 0", 0, 0},
	} {
		if n := count(c.setting); n < c.least || n > c.most {
			t.Errorf("with %s %d of 400 statements are logged", c.setting, n)
		}
	}
}

// TestLogCheckpoint reads of a flush what programs that read PostgreSQL's log look for.
func TestLogCheckpoint(t *testing.T) {
	log, run, _ := logs(t, map[string]string{"log_line_prefix": ""})
	run("create table c as select g from generate_series(1, 10000) g")
	log.Take()
	run("checkpoint")
	want := []string{"LOG:  checkpoint starting: immediate force wait", "LOG:  checkpoint complete: wrote N buffers (N%); N WAL file(s) added, N removed, N recycled; " +
		"write=N s, sync=N s, total=N s; sync files=N, longest=N s, average=N s; distance=N kB, estimate=N kB"}
	if got := shape(log.Take()); !slices.Equal(got, want) {
		t.Errorf("CHECKPOINT leaves %q", got)
	}
}

// TestLogUpkeep reads that statistics were gathered and rows removed without being asked, unless the table forbids it.
func TestLogUpkeep(t *testing.T) {
	testsize.Slow(t)
	log, run, url := logs(t, map[string]string{"log_checkpoints": "off", "log_autovacuum_min_duration": "0", "autovacuum_naptime": "1"})
	run("create table quiet (a int primary key) with (autovacuum_enabled = off)")
	run("insert into quiet select g from generate_series(1, 1000) g")
	run("create table busy (a int primary key, b int)")
	run("insert into busy select g, g from generate_series(1, 20000) g")
	run("update busy set b = 0")
	text, wanted := "", []string{"LOG:  automatic analyze of table \"postgres.public.busy\"\n\tavg read rate: N MB/s, avg write rate: N MB/s\n\tbuffer usage: N hits, N misses, N dirtied\n\tsystem usage: CPU: user: N s, system: N s, elapsed: N s",
		"LOG:  automatic vacuum of table \"postgres.public.busy\": index scans: N\n\tpages: N removed, N remain\n\ttuples: N removed, N remain, N are dead but not yet removable\n\tsystem usage: CPU:"}
	for range 300 {
		if lines := shape(log.Take()); lines[0] != "" {
			text += strings.Join(lines, "\n") + "\n"
		}
		if strings.Contains(text, wanted[0]) && strings.Contains(text, wanted[1]) {
			break
		}
		time.Sleep(100 * time.Millisecond)
	}
	for _, want := range wanted {
		if !strings.Contains(text, want) {
			t.Errorf("%q is not in\n%s", want, text)
		}
	}
	if strings.Contains(text, "quiet") {
		t.Errorf("there is upkeep of a table that forbids it:\n%s", text)
	}
	var vacuums, analyzes int
	if err := servertest.Connect(t, url).QueryRow(context.Background(), "select autovacuum_count, autoanalyze_count from pg_stat_user_tables where relname = 'busy' and last_autovacuum is not null").Scan(&vacuums, &analyzes); err != nil || vacuums == 0 || analyzes == 0 {
		t.Errorf("%d vacuums and %d analyzes are counted, %v", vacuums, analyzes, err)
	}
}

// TestLogLogin reads of a client who does not get in: by which rule, and under the connection's own number.
func TestLogLogin(t *testing.T) {
	log, rules := &servertest.LogBuffer{}, filepath.Join(t.TempDir(), "hba")
	if err := os.WriteFile(rules, []byte("host all postgres all trust\nhost all all all scram-sha-256 # others\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	url := servertest.StartWith(t, config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Log: log,
		Settings: map[string]string{"hba_file": rules, "log_line_prefix": "%p %i: ", "log_connections": "on", "log_checkpoints": "off"}})
	log.Take()
	if _, err := nodetest.DialPgx(context.Background(), strings.Replace(url, "postgres@", "nobody:x@", 1)); err == nil {
		t.Fatal("nobody got in")
	}
	got := log.Take()
	number, _, _ := strings.Cut(got[0], " ")
	want := []string{number + " authentication: FATAL:  password authentication failed for user \"nobody\"", number + " authentication: DETAIL:  Role \"nobody\" does not exist.",
		"\tConnection matched pg_hba.conf line 2: \"host all all all scram-sha-256 # others\""}
	if number == strconv.Itoa(os.Getpid()) || len(got) < 4 || !slices.Equal(got[1:4], want) {
		t.Errorf("%q, want %q", got, want)
	}
}

// TestLogElsewhere has the log go to files and to a logger of the test's own, which starts anew on the way.
func TestLogElsewhere(t *testing.T) {
	data, socket := t.TempDir(), filepath.Join(t.TempDir(), "s")
	listen := func() net.PacketConn {
		os.Remove(socket)
		l, err := net.ListenPacket("unixgram", socket)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { l.Close() })
		return l
	}
	hear := func(l net.PacketConn, want string) {
		t.Helper()
		b := make([]byte, 1024)
		l.SetReadDeadline(time.Now().Add(time.Minute))
		if n, _, err := l.ReadFrom(b); err != nil || !regexp.MustCompile(want).Match(b[:n]) {
			t.Errorf("the logger got %q, want %s: %v", b[:n], want, err)
		}
	}
	logger := listen()
	c := servertest.Connect(t, servertest.StartWith(t, config.Options{Data: data, Listen: "127.0.0.1:0", Syslog: socket, Settings: map[string]string{"log_destination": "syslog,csvlog",
		"logging_collector": "on", "log_filename": "l.log", "log_line_prefix": "%v %x ", "syslog_ident": "db", "syslog_facility": "local1", "log_checkpoints": "off"}}))
	hear(logger, `^<142>\w{3} [ \d]\d [\d:]{8} db\[\d+\]: \[1-1\]  0 LOG:  database system is ready to accept connections$`)
	logger.Close()
	logger = listen()
	servertest.Exec(t, c, "CREATE TABLE t (a int PRIMARY KEY)")
	if _, err := c.Exec(context.Background(), "INSERT INTO t VALUES (1), (1)"); err == nil {
		t.Fatal("a key is there twice")
	}
	hear(logger, `^<140>.*: \[1-1\] \d+/[1-9]\d* [1-9]\d* ERROR:  duplicate key`)
	var got string
	err := c.QueryRow(context.Background(), `SELECT concat_ws(' ', pg_rotate_logfile(), pg_current_logfile(), pg_current_logfile('stderr'),
		(SELECT string_agg(name, ',') FROM pg_ls_logdir()), pg_read_file(pg_current_logfile('csvlog')) ~ ',ERROR,23505,')`).Scan(&got)
	if err != nil || got != "t log/l.csv l.csv t" {
		t.Errorf("the log's files: %q, %v", got, err)
	}
}
