package lifecycle

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"datapunk/server/nodetest"
)

// upgrade is a world that an earlier release has made, with further state that is no fixture's.
type upgrade struct {
	*world
	old, current string // binaries
	spool        string // the directory of the file pipeline
	files        int
	from03       bool // the old binary is of release 0.3, which neither migrated extensions nor tracked objects
}

// startOld runs the fixtures on $DATAPUNK_OLD_BINARY, except Edge Functions and those that refuse some events. For release 0.3 it
// also leaves out dashboards, which that lacks, and aggregates, which checkPlant covers.
func startOld(t *testing.T, cluster bool, events ...string) *upgrade {
	u := &upgrade{old: os.Getenv("DATAPUNK_OLD_BINARY"), spool: t.TempDir()}
	if u.old == "" {
		t.Skip("make upgrade")
	}
	nodetest.Need(t, "psql", "pg_dump", "pg_dumpall", "pg_restore")
	t.Parallel()
	version, err := exec.Command(u.old, "version").Output()
	nodetest.Must(t, err)
	u.from03 = strings.HasPrefix(string(version), "datapunk 0.1 ") // as all releases before 0.4 report
	s, key := suite(t), t.TempDir()+"/vault.key"
	nodetest.Must(t, os.WriteFile(key, []byte(strings.Repeat("5a", 32)), 0o600))
	u.current, s.Binary, s.unlisted = s.Binary, u.old, u.from03
	s.Settings = append(s.Settings, "vault.key_file="+key, "autovacuum_naptime=2", "max_prepared_transactions=2")
	u.world = s.start(t, slices.DeleteFunc(s.Fixtures, func(f Fixture) bool {
		return f.Kind == "edge function" || u.from03 && (f.Owner != "" || f.Kind == "dashboard") ||
			slices.ContainsFunc(events, func(e string) bool { return slices.Contains(f.Refuses, e) })
	}), event{cluster: cluster})
	return u
}

// in runs a script in a session of its own.
func (u *upgrade) in(role, database, script string) {
	u.t.Helper()
	c := u.dial(role, database)
	nodetest.Must(u.t, run(c, script))
	nodetest.Must(u.t, c.Close(u.t.Context()))
}

// addDatabases creates plant, with state that cannot be computed again; ruins, with orphans; and the template mold.
func (u *upgrade) addDatabases() {
	for _, name := range []string{"plant", "ruins", "mold"} {
		u.admin.Run("CREATE DATABASE " + name + " OWNER app")
		u.in("postgres", name, "CREATE EXTENSION timescaledb; GRANT CREATE ON SCHEMA public TO team; "+grant("create_pipeline")+"; "+grant("create_alert"))
		u.in("app", name, "CREATE TABLE log (at timestamptz PRIMARY KEY); SELECT datapunk.add_retention_policy('log', '1 year', 'at')")
	}
	u.in("app", "plant", `CREATE TABLE loaded (id int); SELECT datapunk.create_pipeline('files', '`+u.spool+`/*.json', 'loaded', schedule => '200 ms');
		CREATE TABLE readings (at timestamptz NOT NULL, v int); SELECT create_hypertable('readings', 'at');
		INSERT INTO readings VALUES ('2001-01-01', 100), ('2001-06-01', 200)

		CREATE MATERIALIZED VIEW daily WITH (timescaledb.continuous) AS SELECT time_bucket('1 day', at), sum(v) FROM readings GROUP BY 1

		SELECT drop_chunks('readings', older_than => '2002-01-01'::timestamptz)`)
	u.in("postgres", "plant", `CREATE EXTENSION supabase_vault; SELECT vault.create_secret('s3cr3t', 'crm')`)
	u.checkPlant()
	u.addOrphans()
	u.in("postgres", "mold", `SELECT datapunk.require('primary_key'); CREATE FUNCTION refuse() RETURNS event_trigger LANGUAGE plpgsql AS
		$$ BEGIN RAISE 'no DDL'; END $$; CREATE EVENT TRIGGER frozen ON ddl_command_start WHEN TAG IN ('CREATE TABLE') EXECUTE FUNCTION refuse()`)
	u.admin.Run("ALTER DATABASE mold SET default_transaction_read_only = on; ALTER DATABASE mold IS_TEMPLATE true ALLOW_CONNECTIONS false")
}

// addOrphans leaves objects without their owner or table.
func (u *upgrade) addOrphans() {
	u.admin.Run("CREATE ROLE leaver LOGIN IN ROLE team")
	u.in("leaver", "ruins", `CREATE PROCEDURE chore(id int, config jsonb) LANGUAGE sql AS 'SELECT 1'; SELECT add_job('chore', '1 hour');
		SELECT datapunk.create_alert('left', 'SELECT 1 WHERE false')`)
	u.in("postgres", "ruins", "REASSIGN OWNED BY leaver TO app; DROP OWNED BY leaver; DROP ROLE leaver")
	u.in("app", "ruins", `CREATE TABLE gone (id int, at timestamptz); SELECT datapunk.add_retention_policy('gone', '1 year', 'at');
		SELECT datapunk.create_pipeline('gone', '`+u.spool+`/*.none.json', 'gone'); SELECT datapunk.create_topic('news')

		DROP TABLE gone, news CASCADE`)
}

// checkPlant adds a file and a reading, and requires that each has counted once.
func (u *upgrade) checkPlant() {
	u.t.Helper()
	u.files++
	nodetest.Must(u.t, os.WriteFile(u.spool+"/next", fmt.Appendf(nil, `{"id": %d}`, u.files), 0o600))
	nodetest.Must(u.t, os.Rename(u.spool+"/next", fmt.Sprint(u.spool, "/", u.files, ".json")))
	c := u.dial("app", "plant")
	c.Await("SELECT count(*), max(id) FROM loaded", fmt.Sprint(u.files, "|", u.files))
	c.Run("INSERT INTO readings VALUES (now(), 1)")
	c.Run("CALL refresh_continuous_aggregate('daily', NULL, NULL)")
	c.Want("SELECT sum(sum), (SELECT sum(v) FROM readings) FROM daily", fmt.Sprint(300+u.files, "|", u.files))
	u.dial("postgres", "plant").Want("SELECT decrypted_secret FROM vault.decrypted_secrets", "s3cr3t")
}

// checkRetention requires that the table log has its policy.
func (u *upgrade) checkRetention(database string) {
	u.t.Helper()
	c := u.dial("app", database)
	c.Run("INSERT INTO log VALUES ('2001-01-01'); SELECT datapunk.run_retention_policy('log')")
	c.Want("SELECT count(*) FROM log", "0")
}

// checkOrphans requires that orphans are reported, have passed to nobody, and hinder neither DDL nor a dump.
func (u *upgrade) checkOrphans() {
	u.t.Helper()
	u.checkRetention("ruins")
	u.in("app", "ruins", "CREATE TABLE a (); ALTER TABLE a RENAME TO b; DROP TABLE b")
	u.admin.Run("CREATE DATABASE rebuilt")
	u.restore(u.dump("postgres", "ruins"), "rebuilt")
	for _, database := range []string{"ruins", "rebuilt"} {
		u.dial("postgres", database).Want("SELECT count(*), count(r.oid) FROM _timescaledb_config.bgw_job LEFT JOIN pg_roles r ON r.oid = owner AND rolname <> 'app'", "1|0")
	}
	if !u.from03 { // later releases leave no orphans
		return
	}
	c := u.dial("postgres", "ruins")
	c.Want("SELECT count(*) FROM datapunk.health WHERE name = 'timescaledb job' AND detail ~ 'has lost its owner in database ruins'", "1")
	c.Run("SELECT datapunk.drop_object(kind, name) FROM datapunk.objects WHERE owner IS NULL")
	u.dump("app", "ruins")
	c.Run("SELECT datapunk.drop_object(kind, name) FROM datapunk.objects WHERE kind IN ('pipeline', 'topic')")
	c.Await("SELECT detail FROM datapunk.health WHERE detail ~ 'ruins'")
}

// dump returns the name of a script.
func (u *upgrade) dump(role, database string) string {
	u.t.Helper()
	file := u.t.TempDir() + "/dump"
	nodetest.Must(u.t, command("pg_dump", "--file", file, u.url(role, database)))
	return file
}

func (u *upgrade) restore(file, database string) {
	u.t.Helper()
	nodetest.Must(u.t, command("psql", "-Xq", "-v", "ON_ERROR_STOP=1", "--output", file+".out", "--file", file, u.url("postgres", database)))
}
