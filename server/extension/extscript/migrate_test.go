package extscript_test

import (
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"datapunk/ext"
	_ "datapunk/ext/datapunk"
	_ "datapunk/feature/analytics/timescaledb"
	_ "datapunk/feature/schema/history"
	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/config"
	"datapunk/server/nodetest"
)

const problems = "SELECT detail FROM datapunk.health WHERE name = 'upgrade'"

// startWith runs a node as if timescaledb had further migrations, which its script lacks. No other node may run meanwhile.
func startWith(t *testing.T, options config.Options, migrations ...string) (connect func(database string) *nodetest.Conn, stop func()) {
	e := ext.Find("timescaledb")
	released := e.Migrations
	e.Migrations, e.ScriptIsCurrent = slices.Concat(make([]string, len(released)), migrations), false
	n, err := nodetest.StartNode(t, options)
	nodetest.Must(t, err)
	stop = sync.OnceFunc(func() {
		nodetest.Must(t, n.Stop())
		e.Migrations, e.ScriptIsCurrent = released, true
	})
	t.Cleanup(stop)
	return func(database string) *nodetest.Conn {
		return nodetest.Connect(t, "postgres://postgres@"+n.Addr()+"/"+database+"?sslmode=disable&default_transaction_read_only=off")
	}, stop
}

func TestMigrations(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testMigrations)
}

func testMigrations(t *testing.T) {
	log, err := os.Create(t.TempDir() + "/log")
	nodetest.Must(t, err)
	t.Cleanup(func() { nodetest.Must(t, log.Close()) })
	options := config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Log: log}
	nodetest.Must(t, options.Set("autovacuum_naptime=1"))
	migrations := []string{
		"CREATE TABLE steps (n int); INSERT INTO steps VALUES (1); CREATE SEQUENCE attempts",
		"CREATE TABLE added (n int); INSERT INTO steps VALUES (2); SELECT nextval('attempts')",
		"ALTER TABLE steps ADD CHECK (n > 0); INSERT INTO steps VALUES (3)",
	}
	const steps = "SELECT n FROM steps ORDER BY n"

	connect, stop := startWith(t, options, migrations[0])
	c := connect("postgres")
	c.Want("CREATE EXTENSION timescaledb; "+steps, "1")
	c.Run(`INSERT INTO steps VALUES (0); SELECT datapunk.require('primary_key');
		CREATE FUNCTION refuse() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'no DDL'; END $$;
		CREATE EVENT TRIGGER frozen ON ddl_command_start EXECUTE FUNCTION refuse()`)
	c.Run("ALTER SYSTEM SET default_transaction_read_only = on")
	stop()

	connect, _ = startWith(t, options, migrations...)
	c = connect("postgres")
	c.Await("SELECT last_value >= 2 FROM attempts", "t")
	c.Await(problems, "extension timescaledb in database postgres cannot be migrated: SQLSTATE 23514")
	c.Want(steps, "0", "1")
	c.Want("SELECT to_regclass('added')", "NULL")
	c.Run("DELETE FROM steps WHERE n = 0")
	c.Await(problems)
	c.Want("SELECT count(*) FROM pg_depend WHERE objid = 'added'::regclass AND deptype = 'e'", "1")
	if text, err := os.ReadFile(log.Name()); strings.Count(string(text), "steps_n_check") != 1 {
		t.Errorf("the failure is not logged once: %v\n%s", err, text)
	}

	c.Run("CREATE DATABASE other")
	other := connect("other")
	other.Want("CREATE SCHEMA datapunk_timescaledb; CREATE EXTENSION timescaledb; "+steps, "1", "2", "3")
	c.Await(problems, "extension timescaledb in database other cannot be migrated: it needs the name of schema datapunk_timescaledb")
	other.Run("ALTER SCHEMA datapunk_timescaledb RENAME TO mine")
	c.Await(problems)
	other.Await("SELECT count(*) FROM datapunk_timescaledb.dumped_objects", "0")
	other.Want(steps, "1", "2", "3")
	c.Want(steps, "1", "2", "3")
}

func TestOldDumpOfDroppedOwner(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t)
	oid := n.Run("CREATE EXTENSION timescaledb; CREATE ROLE stranger; CREATE TABLE plain (r regrole); SELECT 'stranger'::regrole::oid")
	for _, owner := range []string{oid, "stranger"} {
		n.Copy("COPY _timescaledb_config.bgw_job (application_name, schedule_interval, proc_schema, proc_name, scheduled, initial_start, owner) FROM STDIN",
			"job\t1 day\tpublic\tchore\tf\t2001-01-01\t"+owner+"\n")
	}
	n.Want("SELECT owner FROM _timescaledb_config.bgw_job ORDER BY id", "1", "stranger")
	n.Copy("COPY plain FROM STDIN", oid+"\n")
	n.Want("TABLE plain", "stranger")
}
