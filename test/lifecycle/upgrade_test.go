package lifecycle

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"datapunk/ext"
	"datapunk/internal/testsize"
	"datapunk/internal/version"
	"datapunk/server/nodetest"
)

// migrated lists the extensions whose objects are dumped by the server.
const migrated = `SELECT coalesce(string_agg(extname, ' ' ORDER BY extname), '') FROM pg_extension WHERE extcondition::text ~ 'dump_objects'`

// open starts the current binary on a directory.
func (u *upgrade) open(data string) {
	u.Binary, u.unlisted = u.current, false
	u.node = u.launch(func(string) string { return data })
	u.connect("shop")
}

// replaceBinary returns the data directory.
func (u *upgrade) replaceBinary() string {
	data := u.admin.Run("SHOW data_directory")
	u.node.Stop(syscall.SIGINT)
	u.open(data)
	return data
}

// awaitMigration waits for all extensions of a database that have objects to dump.
func (u *upgrade) awaitMigration(database string) {
	u.t.Helper()
	dumped := func(k ext.ObjectKind) bool { return k.Query == "" && !k.PlainDump && k.Root.Class != ext.LocalState }
	c := u.dial("postgres", database)
	for name := range strings.FieldsSeq(c.Run("SELECT extname FROM pg_extension ORDER BY oid")) {
		if e := ext.Find(name); e != nil && slices.ContainsFunc(e.Kinds, dumped) {
			c.Await(migrated+" AND extname = '"+name+"'", name)
		}
		if name == "timescaledb" { // release 0.4 has dumped its objects already
			c.Await("SELECT to_regproc('_timescaledb_functions.job_runs') IS NOT NULL", "t")
		}
	}
}

// carryOn checks all that startOld and addDatabases have made, except the template.
func (u *upgrade) carryOn() {
	u.t.Helper()
	for _, database := range []string{"shop", "plant", "ruins"} {
		u.awaitMigration(database)
	}
	u.check()
	u.checkPlant()
	u.checkOrphans()
	u.admin.Await("SELECT detail FROM datapunk.health WHERE name = 'upgrade'")
}

// checkTemplate requires that the template itself is migrated, without ever accepting connections.
func (u *upgrade) checkTemplate() {
	u.t.Helper()
	u.admin.Run("CREATE DATABASE casting OWNER app TEMPLATE mold")
	u.dial("postgres", "casting").Want(migrated, "datapunk_compliance timescaledb")
	u.checkRetention("casting")
}

// moveLineage records a write, which moves the lineage of release 0.4 into the database, and so into its dumps.
func (u *upgrade) moveLineage() {
	if !u.from03 {
		u.user.Run("SET LOCAL datapunk.track_lineage = on; CREATE TABLE public.recorded AS TABLE public.origin")
		u.admin.Await("SELECT count(*) FROM pg_extension WHERE extname = 'datapunk_lineage'", "1")
	}
}

// forget ends the checks of a fixture.
func (u *upgrade) forget(kind string) {
	u.subjects = slices.DeleteFunc(u.subjects, func(s *subject) bool { return s.Kind == kind })
}

func TestUpgradeDirectory(t *testing.T) {
	testsize.Slow(t)
	u := startOld(t, false)
	u.addDatabases()
	u.replaceBinary()
	u.carryOn()
	u.checkTemplate()
	u.moveLineage()
	u.undergo(event{name: "dump", all: dumping{}.restore}, true)
}

func TestUpgradeLetsOwnerDump(t *testing.T) {
	testsize.Slow(t)
	u := startOld(t, false, "owner's dump")
	u.replaceBinary()
	u.awaitMigration("shop")
	u.moveLineage()
	u.undergo(event{name: "owner's dump", all: dumping{byOwner: true}.restore}, true)
}

func TestUpgradeBackup(t *testing.T) {
	testsize.Slow(t)
	u := startOld(t, false)
	u.addDatabases()
	u.Binary, u.unlisted = u.current, false
	nodetest.Must(t, backUpAndRestore(u.world))
	u.carryOn()
	u.checkTemplate()
}

func TestUpgradeDump(t *testing.T) {
	testsize.Slow(t)
	u := startOld(t, false)
	u.addDatabases()
	script, err := exec.Command("pg_dumpall", "--dbname", u.url("postgres", "postgres")).Output()
	nodetest.Must(t, err)
	// The OID of a dropped role may be anybody's in the new node.
	orphan := u.dial("postgres", "ruins").Run("SELECT owner::oid FROM _timescaledb_config.bgw_job")
	u.stop()
	u.Binary, u.unlisted = u.current, false
	u.node = u.launch(func(directory string) string { return directory + "/data" })
	stranger := u.dial("postgres", "postgres").Run("CREATE ROLE stranger LOGIN SUPERUSER; SELECT 'stranger'::regrole::oid")
	script = bytes.ReplaceAll(script, []byte("\tchore\t"+orphan+"\t"), []byte("\tchore\t"+stranger+"\t"))
	file := t.TempDir() + "/dump"
	nodetest.Must(t, os.WriteFile(file, bytes.Replace(script, []byte("CREATE ROLE postgres;"), nil, 1), 0o600))
	u.restore(file, "postgres")
	u.forget("lineage") // earlier dumps lack it
	u.connect("shop")
	u.install()
	u.settle("dump")
	u.in("app", "plant", "SELECT datapunk.resume_pipeline('files')")
	u.carryOn()
}

// members lists the objects of extensions that a user's object can depend on. A migration may move a function to another schema.
const members = `SELECT extname || ': ' || coalesce(proname || '(' || oidvectortypes(proargtypes) || ')', pg_describe_object(classid, objid, 0)) AS member, prokind
	FROM pg_depend JOIN pg_extension e ON e.oid = refobjid LEFT JOIN pg_proc p ON classid = 'pg_proc'::regclass AND p.oid = objid
	WHERE refclassid = 'pg_extension'::regclass AND deptype = 'e' AND extname <> 'plpgsql'`

// A dump names the members of an extension whose privileges have changed, and those that users' objects depend on.
func TestUpgradeDumpOfAllExtensions(t *testing.T) {
	testsize.Slow(t)
	u := startOld(t, false)
	u.admin.Run("CREATE DATABASE extended")
	u.in("postgres", "extended", `DO $$ DECLARE n name; BEGIN
		FOR n IN SELECT name FROM pg_available_extensions LOOP EXECUTE format('CREATE EXTENSION IF NOT EXISTS %I CASCADE', n); END LOOP;
		FOR n IN SELECT nspname FROM pg_namespace WHERE oid >= 16384 OR nspname = 'public' LOOP
			EXECUTE format('GRANT USAGE ON SCHEMA %1$I TO app; GRANT SELECT ON ALL TABLES IN SCHEMA %1$I TO app; GRANT SELECT ON ALL SEQUENCES IN SCHEMA %1$I TO app;
				REVOKE ALL ON ALL ROUTINES IN SCHEMA %1$I FROM PUBLIC; GRANT ALL ON ALL ROUTINES IN SCHEMA %1$I TO app', n);
		END LOOP; END $$`)
	old := u.dial("postgres", "extended").Run("SELECT member FROM (" + members + ") m WHERE prokind IS DISTINCT FROM 'p'")
	file := u.dump("postgres", "extended")
	u.replaceBinary()
	u.admin.Run("CREATE DATABASE restored")
	u.restore(file, "restored")
	current := strings.Split(u.dial("postgres", "restored").Run("SELECT member FROM ("+members+") m"), "\n")
	for member := range strings.SplitSeq(old, "\n") {
		if !slices.Contains(current, member) {
			t.Errorf("%s is gone", member)
		}
	}
}

// A prepared transaction holds up the migration of one extension after its first statements, so that the kill finds it half done.
func TestUpgradeKilled(t *testing.T) {
	testsize.Slow(t)
	u := startOld(t, false)
	if !u.from03 {
		t.Skip("make upgrade runs it from release 0.3, whose workflows need a migration")
	}
	u.addDatabases()
	u.admin.Run("BEGIN; LOCK datapunk_workflow.workflows IN ROW EXCLUSIVE MODE; PREPARE TRANSACTION 'obstacle'")
	data := u.replaceBinary()
	for range 3 {
		u.admin.Await(`SELECT count(*) FROM pg_stat_activity JOIN pg_locks USING (pid)
			WHERE application_name = 'extension migration' AND NOT granted AND relation = 'datapunk_workflow.workflows'::regclass`, "1")
		u.stop()
		u.open(data)
	}
	u.admin.Want("SELECT to_regclass('datapunk_workflow.dumped_objects')", "NULL")
	u.admin.Await("SELECT count(*) FROM datapunk.health WHERE name = 'upgrade' AND detail ~ 'datapunk_workflow'", "1")
	u.check()
	u.admin.Run("ROLLBACK PREPARED 'obstacle'")
	nodetest.Must(t, crash(u.world))
	u.carryOn()
	u.checkTemplate()
}

func TestUpgradeStoppedCluster(t *testing.T) {
	testsize.Slow(t)
	u := startOld(t, true)
	u.addDatabases()
	var steps []string
	if u.from03 { // the data API waits for this confirmation
		steps = append(steps, "ALTER DATABASE shop SET datapunk.api_session_user_checked = on")
	}
	u.cluster.ReplaceAll(u.current, steps...)
	u.unlisted = false
	u.connect("shop")
	u.carryOn()
	u.checkTemplate()
}

func TestUpgradeRolling(t *testing.T) {
	testsize.Slow(t)
	if out, _ := exec.Command(os.Getenv("DATAPUNK_OLD_BINARY"), "version").Output(); !strings.HasPrefix(string(out), "datapunk "+version.Previous+" ") {
		t.Skip("make upgrade, which tests it from the last release")
	}
	u := startOld(t, true)
	u.addDatabases()
	first := u.cluster.Leader()
	last := (first + 2) % 3
	u.cluster.Replace((first+1)%3, u.current)
	u.checkMixed()
	u.cluster.Replace(first, u.current)
	for u.cluster.Leader() == last {
		u.cluster.Replace(last, u.old)
	}
	u.checkMixed()
	u.in("app", "plant", "SELECT datapunk.create_alert('meanwhile', 'SELECT 1 WHERE false')") // installs an extension
	u.admin.Run("CREATE DATABASE meanwhile")
	u.restore(u.dump("postgres", "plant"), "meanwhile")
	u.checkRetention("meanwhile")
	u.cluster.Stop(last) // it may yet return with the old binary
	u.checkMixed()
	u.cluster.Replace(last, u.old)

	u.cluster.Replace(last, u.current)
	u.connect("shop")
	u.carryOn()
	u.checkTemplate()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	out, err := exec.CommandContext(ctx, u.old, "start", "--data", u.cluster.Stop(last), "--listen", "127.0.0.1:0", "--socket", "").CombinedOutput()
	if ctx.Err() != nil || !regexp.MustCompile(`format|cluster version`).Match(out) {
		t.Errorf("the old binary has not refused the directory: %v\n%s", err, out)
	}
	u.cluster.Replace(last, u.current)
}

// checkMixed requires that a cluster with an old node works, and migrates nothing.
func (u *upgrade) checkMixed() {
	u.t.Helper()
	u.connect("shop")
	u.check()
	u.checkPlant()
	u.dump("postgres", "shop")
	u.admin.Want("SELECT detail FROM datapunk.health WHERE name = 'upgrade'")
}

func TestUpgradeBranches(t *testing.T) {
	testsize.Slow(t)
	const (
		notes = "SELECT string_agg(id::text, ' ' ORDER BY id) FROM notes"
		clean = "SELECT (SELECT count(*) FROM dolt_status), dirty FROM dolt_branches WHERE name = active_branch()"
	)
	u := startOld(t, false, "reset", "merge rows")
	u.user.Run("SELECT datapunk.pause_pipeline('p')") // after the migration it stores its cursor's window, which is a change
	u.forget("pipeline")
	u.user.Run("DROP MATERIALIZED VIEW IF EXISTS following") // its conversion is a change: see TestUpgradeBranchedAggregate
	u.forget("following aggregate")
	u.admin.Run("CREATE EXTENSION supabase_vault; SELECT vault.create_secret('s3cr3t', 'crm')")
	u.user.Run("CREATE TABLE notes (id int PRIMARY KEY)")
	first := u.user.Run("SELECT * FROM dolt_commit('-m', 'first')")
	u.in("app", "shop", "SELECT dolt_branch('side')\n\nSELECT dolt_branch('idle')\n\nINSERT INTO notes VALUES (1)\n\nSELECT dolt_commit('-m', 'second')")
	u.in("app", "shop/side", `INSERT INTO notes VALUES (2); CREATE TABLE log (at timestamptz PRIMARY KEY);
		SELECT datapunk.add_retention_policy('log', '1 year', 'at')

		SELECT dolt_commit('-m', 'side')`)
	u.replaceBinary()
	for _, database := range []string{"shop", "shop/side", "shop/idle"} {
		u.awaitMigration(database)
		u.dial("app", database).Want(clean, "0|f")
	}
	extensions := u.admin.Run(migrated)
	u.user.Want("SELECT conflicts FROM dolt_merge('side')", "0")
	u.user.Want(notes, "1 2")
	u.checkRetention("shop")

	idle := u.dial("app", "shop/idle")
	idle.Run("SELECT dolt_reset('--hard', 'main')")
	idle.Want(notes, "1 2")
	u.checkRetention("shop/idle")

	u.user.Run("SELECT dolt_branch('past', '" + first + "')")
	u.in("app", "shop/past", "INSERT INTO notes VALUES (3)\n\nSELECT dolt_commit('-m', 'past')\n\nSELECT dolt_merge('main')")
	u.user.Want("SELECT conflicts FROM dolt_merge('past')", "0")
	u.user.Want(notes, "1 2 3")
	u.awaitMigration("shop/past")

	for _, c := range []*nodetest.Conn{u.dial("app", "shop"), u.admin} {
		c.Run("SELECT dolt_reset('--hard', '" + first + "')")
		c.Want(notes, "NULL")
		c.Want(clean, "0|f")
		c.Want(migrated, extensions)
		c.Run("INSERT INTO notes VALUES (4)")
	}
	u.check()
	u.user.Run("SELECT dolt_reset('--hard')") // MLflow's objects stay as the check has left them
	u.check()
	u.admin.Want("SELECT decrypted_secret FROM vault.decrypted_secrets", "s3cr3t")
	u.moveLineage()
	u.undergo(event{name: "dump", all: dumping{}.restore}, true)
}

// A continuous aggregate that an old release has made as an incremental view is converted by a job, so only on main. That changes
// its definition, but does not hinder merges or resets.
func TestUpgradeBranchedAggregate(t *testing.T) {
	testsize.Slow(t)
	const (
		converted = "SELECT reloptions::text !~ 'datapunk.incremental' FROM pg_class WHERE relname = 'daily'"
		sums      = "SELECT string_agg(sum::text, ' ' ORDER BY time_bucket) FROM daily"
		refresh   = "CALL refresh_continuous_aggregate('daily', NULL, NULL)"
	)
	u := startOld(t, false)
	u.admin.Run("CREATE DATABASE plant OWNER app")
	u.in("postgres", "plant", "CREATE EXTENSION timescaledb")
	u.in("app", "plant", `CREATE TABLE readings (at timestamptz PRIMARY KEY, v int); SELECT create_hypertable('readings', 'at');
		INSERT INTO readings VALUES ('2001-01-01', 1)

		CREATE MATERIALIZED VIEW daily WITH (timescaledb.continuous) AS SELECT time_bucket('1 day', at), sum(v) FROM readings GROUP BY 1

		SELECT dolt_commit('-m', 'first')

		SELECT dolt_branch('side')`)
	if u.from03 || u.dial("app", "plant").Run(converted) == "t" {
		t.Skip("make upgrade runs it from release 0.4, whose aggregates a job converts")
	}
	u.in("app", "plant/side", "INSERT INTO readings VALUES ('2001-01-02', 2)\n\nSELECT dolt_commit('-m', 'side')")
	u.replaceBinary()
	main := u.dial("app", "plant")
	first := main.Run("SELECT hash FROM dolt_branches WHERE name = 'main'")
	main.Await(converted, "t")
	main.Want("SELECT name FROM dolt_branches WHERE dirty", "main")
	u.dial("app", "plant/side").Want(converted, "f")
	main.Want("SELECT conflicts FROM dolt_merge('side')", "0")
	main.Run(refresh)
	main.Want(sums, "1 2")

	main.Run("SELECT dolt_reset('--hard', '" + first + "')")
	main.Await(converted, "t")
	main.Run("INSERT INTO readings VALUES ('2001-01-03', 3)")
	main.Run(refresh)
	main.Want(sums, "1 3")
}

func TestUpgradeConversions(t *testing.T) {
	testsize.Slow(t)
	u := startOld(t, false, "reset")
	if !u.from03 {
		t.Skip("make upgrade runs it from release 0.3, which did not record conversions")
	}
	u.user.Run("CREATE TABLE bill (id int PRIMARY KEY, total int); INSERT INTO bill VALUES (1, 100); CREATE TABLE empty (LIKE bill)")
	for name, sql := range map[string]string{
		"euros":  "ALTER TABLE bill ALTER total TYPE int USING total / 100\n\nSELECT dolt_branch('nested')",
		"unseen": "ALTER TABLE empty ALTER total TYPE int USING total / 100",
		"benign": "ALTER TABLE bill ALTER total TYPE int USING abs(total)\n\nINSERT INTO bill VALUES (3, 300)\n\nSELECT dolt_branch('heir')",
		"plain":  "INSERT INTO bill VALUES (4, 400)",
	} {
		u.user.Run("SELECT dolt_branch('" + name + "')")
		u.in("app", "shop/"+name, sql)
	}
	u.user.Run("INSERT INTO bill VALUES (2, 200); INSERT INTO empty VALUES (2, 200)")
	u.replaceBinary()
	for _, name := range []string{"euros", "nested", "unseen", "benign", "heir"} {
		u.dial("app", "shop/"+name).Fails("SELECT dolt_merge('main')", "may have converted")
		if name != "unseen" { // which has nothing to merge
			u.user.Fails("SELECT dolt_merge('"+name+"')", "may have converted")
		}
	}
	u.user.Run("SELECT dolt_merge('plain')")
	u.user.Want("SET datapunk.merge_unverified = on; SELECT dolt_merge('benign'); SELECT sum(total) FROM bill", "1000")
}
