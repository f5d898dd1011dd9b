package backup

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/backup"
	"datapunk/server/node"
	"datapunk/server/servertest"
)

// TestRestoreToMoments does something of each kind that the stream has, with backups in between and within, and restores the
// node as it was after each.
func TestRestoreToMoments(t *testing.T) {
	testsize.Slow(t)
	n, db, target := servertest.StartArchiving(t)
	other := servertest.Dial(t, db.URL)
	const state = `SELECT (SELECT string_agg(relname, ',' ORDER BY relname) FROM pg_class WHERE relnamespace = 'public'::regnamespace),
		count(*), md5(string_agg(t::text, '' ORDER BY id)), (SELECT count(*) FROM pg_largeobject) FROM t`
	moments := map[string]string{}
	note := func() { moments[db.Now()] = db.Do(state) }
	db.Do("CREATE TABLE t (id serial PRIMARY KEY, v text)", "INSERT INTO t (v) SELECT g FROM generate_series(1, 100) g")
	note()
	other.Do("BEGIN; CREATE TABLE loaded AS SELECT g, md5(g::text) FROM generate_series(1, 80000) g; UPDATE t SET v = 'open' WHERE id < 10")
	db.Do("BEGIN; INSERT INTO t (v) VALUES ('prepared'); PREPARE TRANSACTION 'kept'", "BEGIN; DELETE FROM t WHERE id = 50; PREPARE TRANSACTION 'undone'")
	db.Do("CALL datapunk.backup()")
	other.Do("COMMIT")
	db.Do("ROLLBACK PREPARED 'undone'", "COMMIT PREPARED 'kept'", "UPDATE t SET v = 'after' WHERE id = 50", "CREATE INDEX ON t (v)", "SELECT lo_from_bytea(0, 'large')")
	note()
	db = n.Restart()
	db.Do("ALTER TABLE t ALTER id TYPE bigint, ADD more int DEFAULT 7", "DROP TABLE loaded", "DELETE FROM t WHERE id % 2 = 0", "CREATE DATABASE second")
	note()
	db.Do("TRUNCATE t", "INSERT INTO t (v) VALUES ('last')")
	moments[""] = db.Do(state)
	n.Restart() // a node archives all when it stops
	for moment, want := range moments {
		back := servertest.RestoreAt(t, target, moment)
		back.Await(state, want)
		back.Do("INSERT INTO t (v) VALUES ('the sequence goes on')", "CREATE TABLE fresh (a int PRIMARY KEY)")
		back.Await("SELECT current_setting('datapunk.archive'), count(*) FROM pg_prepared_xacts", "|0")
	}
	if _, err := node.Restore(context.Background(), target, backup.Moment{Time: time.Unix(1e9, 0)}, t.TempDir()); err == nil || !strings.Contains(err.Error(), "no backup from before") {
		t.Errorf("before the first backup: %v", err)
	}
}

// TestBackupUnderLoad copies a node without an archive while transfers and loads go on.
func TestBackupUnderLoad(t *testing.T) {
	testsize.Slow(t)
	db := servertest.Dial(t, servertest.Start(t))
	db.Do("CREATE TABLE account (id int PRIMARY KEY, balance int); CREATE INDEX ON account (balance); INSERT INTO account SELECT g, 0 FROM generate_series(0, 99) g")
	ctx, stop := context.WithCancel(context.Background())
	var load sync.WaitGroup
	for _, work := range []string{"UPDATE account SET balance = balance + CASE id WHEN %d %% 99 THEN 1 ELSE -1 END WHERE id IN (%[1]d %% 99, 99)",
		"DROP TABLE IF EXISTS l; CREATE TABLE l AS SELECT g, %d FROM generate_series(1, 5000) g; CREATE INDEX ON l (g)"} {
		client := servertest.Dial(t, db.URL)
		client.Do(fmt.Sprintf(work, 0))
		load.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				if _, err := client.Try(fmt.Sprintf(work, i)); err != nil {
					t.Error(err)
				}
			}
		})
	}
	targets := []string{t.TempDir(), t.TempDir()}
	for _, dir := range targets {
		db.Do("CALL datapunk.backup('" + dir + "')")
	}
	stop()
	load.Wait()
	for _, dir := range targets {
		target, _ := backup.Open(dir)
		servertest.RestoreAt(t, target, "").Await("SELECT sum(balance), count(*), (SELECT count(*) FROM l) FROM account", "0|100|5000")
	}
}

// TestBackupsKept makes a second backup, which stores little; lets the first expire; and damages each object that is left.
func TestBackupsKept(t *testing.T) {
	testsize.Slow(t)
	ctx := context.Background()
	n, db, target := servertest.StartArchiving(t)
	db.Do("CREATE TABLE t AS SELECT g, md5(g::text) FROM generate_series(1, 80000) g", "CALL datapunk.backup()")
	n.Restart()
	db = n.Restart() // the log with the table's descriptor is in a file now
	db.Do("INSERT INTO t VALUES (0)", "CALL datapunk.backup(keep => '1 ms')", "INSERT INTO t SELECT * FROM t")
	db.Await("SELECT archived_through > '"+db.Now()+"' FROM datapunk.archive_status", "t") // a stopping node archives for only 5 s
	n.Restart()
	list, err := target.Backups(ctx)
	if err != nil || len(list) != 2 || list[1].Added > list[0].Added/4 {
		t.Fatalf("backups %+v, %v", list, err)
	}
	faults := func() (n int) {
		if err := target.Verify(ctx, func(*backup.Manifest, time.Time) {}, func(error) { n++ }); err != nil {
			t.Fatal(err)
		}
		return n
	}
	if faults() > 0 {
		t.Fatal("a sound target has faults")
	}
	servertest.RestoreAt(t, target, "").Await("SELECT count(*) FROM t", "160002")
	filepath.WalkDir(target.Name, func(path string, d fs.DirEntry, _ error) error {
		if data, _ := os.ReadFile(path); !d.IsDir() {
			data[len(data)/3] ^= 4
			if os.WriteFile(path, data, 0o600); faults() == 0 {
				t.Errorf("a flipped bit of %s is not found", path)
			}
			data[len(data)/3] ^= 4
			os.WriteFile(path, data, 0o600)
		}
		return nil
	})
}

// TestBackupByAnotherName: the archive goes on from a backup whose target was spelt in another way.
func TestBackupByAnotherName(t *testing.T) {
	testsize.Slow(t)
	n, db, target := servertest.StartArchiving(t)
	db.Do("CALL datapunk.backup('"+target.Name+"/', keep => '1 ms')", "CREATE TABLE t AS SELECT 1")
	n.Restart()
	servertest.RestoreAt(t, target, "").Await("TABLE t", "1")
}

// TestBackupAfterLargeCommit: a backup's last commit lies in a file of the stream, which the backup lacks.
func TestBackupAfterLargeCommit(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n, db, target := servertest.StartArchiving(t)
	db.Do("CREATE TABLE t AS SELECT g, repeat('x', 1000) FROM generate_series(1, 2000) g", "CALL datapunk.backup()", "INSERT INTO t VALUES (0)")
	n.Restart()
	servertest.RestoreAt(t, target, "").Await("SELECT count(*) FROM t", "2001")
}

// TestTargetVanishes: the node keeps its commits until the target is back, or has a new backup.
func TestTargetVanishes(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testTargetVanishes)
}

func testTargetVanishes(t *testing.T) {
	n, db, target := servertest.StartArchiving(t)
	db.Do("CREATE TABLE t (n int)")
	away := filepath.Join(t.TempDir(), "away")
	for i, mend := range []func() error{
		func() error { return os.Rename(away, target.Name) },
		func() error { _, err := db.Try("CALL datapunk.backup()"); return err },
	} {
		db.Await("SELECT archived_count > 0 FROM pg_stat_archiver", "t")
		time.Sleep(300 * time.Millisecond) // between two rounds, and after the first backup is noted
		if err := os.Rename(target.Name, away); err != nil {
			t.Fatal(err)
		}
		db.Do("INSERT INTO t VALUES (1)")
		db.Await("SELECT failed_count > 0 FROM pg_stat_archiver", "t")
		if err := mend(); err != nil {
			t.Fatal(err)
		}
		db.Do("INSERT INTO t VALUES (2)")
		db = n.Restart()
		servertest.RestoreAt(t, target, "").Await("SELECT count(*) FROM t", fmt.Sprint(2*i+2))
		db.Do("UPDATE t SET n = 3")
	}
}

// TestOlderCopyArchives: the commits of a node that was set back are not mixed with those that it has lost.
func TestOlderCopyArchives(t *testing.T) {
	testsize.Slow(t)
	simulation.Run(t, testOlderCopyArchives)
}

func testOlderCopyArchives(t *testing.T) {
	n, db, target := servertest.StartArchiving(t)
	db.Do("CREATE TABLE t (life int)")
	n.Node.Stop()
	older := servertest.CopyDirectory(t, n.Options.Data)
	n.Node = nil
	db = n.Restart()
	db.Do("INSERT INTO t VALUES (1), (1)")
	first := db.Now()
	before, _ := target.Backups(t.Context())
	n.Options.Data = older
	n.Restart().Do("INSERT INTO t VALUES (2)")
	for list, limit := before, time.Now().Add(10*time.Second); len(list) == len(before) && time.Now().Before(limit); time.Sleep(10 * time.Millisecond) {
		list, _ = target.Backups(t.Context())
	}
	n.Restart()
	servertest.RestoreAt(t, target, "").Await("TABLE t", "2")
	servertest.RestoreAt(t, target, first).Await("TABLE t", "1 1")
}

const film = `CREATE ROLE owner; CREATE ROLE guest; CREATE TABLE studio (id int PRIMARY KEY); INSERT INTO studio VALUES (1);
	CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
	CREATE TABLE film (id serial, no int GENERATED ALWAYS AS IDENTITY (START 5), "Title" text COLLATE "C" NOT NULL DEFAULT 'it''s' CHECK ("Title" <> ''),
		studio int REFERENCES studio, twice int GENERATED ALWAYS AS (id * 2) STORED, PRIMARY KEY (id)) WITH (fillfactor = 70);
	CREATE UNIQUE INDEX by_title ON film (lower("Title")) WHERE id > 0; CREATE TRIGGER touch BEFORE UPDATE ON film FOR EACH ROW EXECUTE FUNCTION touch();
	ALTER TABLE film OWNER TO owner, ENABLE ROW LEVEL SECURITY, DISABLE TRIGGER touch; CREATE POLICY few ON film FOR SELECT TO guest USING (id < 2);
	GRANT SELECT, UPDATE ("Title") ON film TO guest; COMMENT ON COLUMN film.no IS 'number';
	SECURITY LABEL FOR datapunk ON TABLE film IS 'owner=a'; SECURITY LABEL FOR datapunk ON COLUMN film.no IS 'tags=b';
	INSERT INTO film ("Title", studio) VALUES (E'tab\there', 1), ('é', NULL);
	CREATE TABLE log (at int PRIMARY KEY, v text) PARTITION BY RANGE (at); CREATE TABLE log1 PARTITION OF log FOR VALUES FROM (0) TO (10);
	CREATE TABLE log2 PARTITION OF log DEFAULT; CREATE INDEX ON log (v); INSERT INTO log VALUES (1, 'a'), (20, 'b');
	ALTER INDEX log1_v_idx RENAME TO own_name; ALTER TABLE log1 RENAME CONSTRAINT log1_pkey TO own_key; ALTER TABLE log1 CLUSTER ON own_name;
	CREATE TRIGGER touch BEFORE UPDATE ON log FOR EACH ROW EXECUTE FUNCTION touch(); ALTER TABLE log2 DISABLE TRIGGER touch;
	CREATE RULE never AS ON INSERT TO film DO INSTEAD NOTHING; ALTER TABLE film DISABLE RULE never, ALTER "Title" SET STATISTICS 7, ALTER "Title" SET STORAGE MAIN;
	CREATE STATISTICS pair ON id, studio FROM film; COMMENT ON STATISTICS pair IS 'e'; GRANT USAGE ON film_id_seq TO guest;
	COMMENT ON INDEX by_title IS 'a'; COMMENT ON CONSTRAINT film_pkey ON film IS 'b'; COMMENT ON TRIGGER touch ON film IS 'c'; COMMENT ON POLICY few ON film IS 'd';
	CREATE ROLE agent; GRANT INSERT ON film TO guest; GRANT DELETE, UPDATE ON film TO agent WITH GRANT OPTION; SET ROLE agent; GRANT DELETE, UPDATE (studio) ON film TO guest; RESET ROLE;
	REVOKE TRUNCATE ON film FROM owner; ALTER TABLE film ALTER no RESTART 70; ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO guest`

// filmNow is all that there is to know of the two tables.
const filmNow = `SELECT x FROM (SELECT f::text FROM film f UNION ALL SELECT tableoid::regclass || l::text FROM log l
	UNION ALL SELECT concat(relname, relkind, relowner::regrole, relacl, reloptions, relrowsecurity, pg_get_expr(relpartbound, oid)) FROM pg_class WHERE relnamespace = 'public'::regnamespace
	UNION ALL SELECT indexdef FROM pg_indexes WHERE schemaname = 'public' UNION ALL SELECT conname || pg_get_constraintdef(oid) FROM pg_constraint WHERE connamespace = 'public'::regnamespace
	UNION ALL SELECT concat(attname, attidentity, attgenerated, attnotnull, attcollation, attacl, attstattarget, attstorage, col_description(attrelid, attnum)) FROM pg_attribute WHERE attrelid = 'film'::regclass
	UNION ALL SELECT pg_get_expr(adbin, adrelid) FROM pg_attrdef UNION ALL SELECT p::text FROM pg_policies p UNION ALL SELECT concat(tgname, tgenabled) FROM pg_trigger WHERE NOT tgisinternal
	UNION ALL SELECT ev_enabled::text FROM pg_rewrite WHERE rulename = 'never' UNION ALL SELECT description FROM pg_description WHERE objoid >= 16384
	UNION ALL SELECT indexrelid::regclass::text FROM pg_index WHERE indisclustered
	) all_of (x) ORDER BY 1`

// TestUndrop brings tables back from the past that the store keeps, and from the archive.
func TestUndrop(t *testing.T) {
	testsize.Slow(t)
	_, archived, _ := servertest.StartArchiving(t)
	for name, db := range map[string]*servertest.Client{"archive": archived, "history": servertest.StartRestartable(t, map[string]string{"datapunk.history": "3600"}).Restart()} {
		t.Run(name, func(t *testing.T) {
			db.T = t
			db.Do("CREATE TABLE film (older int); DROP TABLE film", film)
			want, before := db.Do(filmNow), db.Now()
			db.Do("DROP TABLE film, log", "CALL datapunk.undrop('film')", "CALL datapunk.undrop('public.log')")
			db.Await(filmNow, want)
			db.Await("INSERT INTO film DEFAULT VALUES RETURNING id > 2, no", "t|70")
			db.Await("SELECT label FROM pg_seclabel WHERE objoid = 'film'::regclass ORDER BY objsubid", "owner=a tags=b")
			db.Refuses("CALL datapunk.undrop('film')", "already exists")
			db.Refuses("CALL datapunk.restore_table('film', now() + '1 day', 'later')", "in the future")
			db.Refuses("CALL datapunk.undrop('never')", "no dropped table")

			db.Do("DELETE FROM log", `CALL datapunk.restore_table('log', '`+before+`', new_name => '"Old Log"')`)
			db.Await(`TABLE "Old Log" ORDER BY 1`, "1|a 20|b")
			db.Do("BEGIN; DROP TABLE film, studio; COMMIT")
			db.Refuses("CALL datapunk.undrop('film')", "a part of the table cannot be restored")
			db.Do("CALL datapunk.undrop('film', accept_loss => true)") // without its foreign key
			db.Await("SELECT count(*) FROM film", "3")
			db.Do("CREATE SCHEMA a; CREATE SCHEMA b; CREATE TABLE a.t AS SELECT 'a'; CREATE TABLE b.t AS SELECT 'b'", "DROP SCHEMA a CASCADE", "DROP SCHEMA b CASCADE",
				"CREATE SCHEMA a", "CALL datapunk.undrop('a.t')")
			db.Await("TABLE a.t", "a")
			db.Refuses("CALL datapunk.undrop('c.t')", "no dropped table")
			db.Do("CREATE TABLE n (id serial); GRANT USAGE ON n_id_seq TO guest; COMMENT ON SEQUENCE n_id_seq IS 'old'", "DROP TABLE n",
				"CREATE SEQUENCE n_id_seq START 50", "CALL datapunk.undrop('n', accept_loss => true)") // it leaves the sequence alone that has taken the name
			db.Await("SELECT nextval(oid), relacl, obj_description(oid) FROM pg_class WHERE relname = 'n_id_seq'", "50||")
			db.Do("CREATE DOMAIN small AS int; CREATE TABLE d AS SELECT 9::small, '{9}'::small[] AS list; ALTER DOMAIN small ADD CHECK (VALUE < 5) NOT VALID",
				"DROP TABLE d", "CREATE TABLE d (); DROP TABLE d", "CALL datapunk.undrop('d')") // no moment has the second d
			db.Await("TABLE d", "9|{9}")
			db.Refuses("INSERT INTO d VALUES (9)", "violates check")
			db.Do("CREATE TABLE brief (); DROP TABLE brief")
			db.Refuses("CALL datapunk.undrop('brief')", "no dropped table")
			db.Do("CREATE TABLE t AS SELECT 'public'", "DROP TABLE t", "DROP TABLE a.t", "CALL datapunk.undrop('t')")
			db.Await("TABLE t", "public")
			db.Do("CREATE ROLE gone; CREATE TABLE a.g (); GRANT SELECT ON a.g TO gone WITH GRANT OPTION; GRANT INSERT ON a.g TO agent; GRANT USAGE ON SCHEMA a TO gone",
				"SET ROLE gone; GRANT SELECT ON a.g TO agent; RESET ROLE", "DROP TABLE a.g", "DROP OWNED BY gone; DROP ROLE gone", "CALL datapunk.undrop('g')")
			db.Await("SELECT has_table_privilege('agent', 'a.g', 'select'), has_table_privilege('agent', 'a.g', 'insert')", "f|t")
			db.Do("CREATE ROLE twice; GRANT SELECT ON a.g TO twice WITH GRANT OPTION", "DROP TABLE a.g", "DROP ROLE twice; CREATE ROLE twice", "CALL datapunk.undrop('a.g')")
			db.Refuses("SET ROLE owner; CALL datapunk.undrop('studio')", "permission denied for procedure undrop")
		})
	}
}

func TestRestoreDatabase(t *testing.T) {
	testsize.Slow(t)
	_, first, _ := servertest.StartArchiving(t)
	first.Do("CREATE DATABASE shop")
	in := func(name string) *servertest.Client {
		return servertest.Dial(t, strings.Replace(first.URL, "/postgres?", "/"+name+"?", 1))
	}
	shop := in("shop")
	shop.Do(film, "SELECT lo_from_bytea(77, 'large')", "COMMENT ON DATABASE shop IS 'ours'")
	shop.Do("SET allow_in_place_tablespaces = on", "CREATE TABLESPACE spare LOCATION ''", "ALTER TABLE studio SET TABLESPACE spare",
		"CREATE ROLE tuned; ALTER ROLE tuned IN DATABASE shop SET work_mem = '1MB'")
	in("shop").Do("CREATE TEMP TABLE passing () INHERITS (studio)")
	want, before := shop.Do(filmNow), shop.Now()
	first.Refuses("CALL datapunk.restore_database('shop', '"+before+"')", "already exists")
	first.Do("DROP DATABASE shop WITH (FORCE)", "DROP ROLE guest, tuned", "DROP TABLESPACE spare", "CALL datapunk.restore_database('shop', '"+before+"', 'back')")
	back := in("back")
	back.Await(filmNow, want)
	back.Await("INSERT INTO film DEFAULT VALUES RETURNING id > 2, encode(lo_get(77), 'escape')", "t|large")
	back.Await("SELECT shobj_description(oid, 'pg_database'), (SELECT count(*) FROM pg_class WHERE relpersistence = 't') FROM pg_database WHERE datname = 'back'", "ours|0")
	back.Await("SELECT reltablespace, (SELECT count(*) FROM pg_db_role_setting) FROM pg_class WHERE relname = 'studio'", "0|0")

	_, _, foreign := servertest.StartArchiving(t)
	first.Refuses("CALL datapunk.restore_database('postgres', new_name => 'other', source => '"+foreign.Name+"')", "is of another node")
}

func TestAsOf(t *testing.T) {
	testsize.Slow(t)
	n := servertest.StartRestartable(t, map[string]string{"datapunk.history": "3600"})
	db := n.Restart()
	db.Do("CREATE TABLE t (id int PRIMARY KEY, v text); CREATE INDEX ON t (v); INSERT INTO t VALUES (1, 'a'), (2, 'b'); CREATE ROLE plain")
	first := db.Now()
	db.Do("UPDATE t SET v = 'A' WHERE id = 1", "DELETE FROM t WHERE id = 2", "ALTER TABLE t ADD more int DEFAULT 5, ALTER id TYPE bigint")
	second := db.Now()
	db.Do("PREPARE p AS SELECT v FROM t WHERE id = 1", "EXECUTE p", "TRUNCATE t", "VACUUM", "CREATE INDEX CONCURRENTLY ON t (more)", "DROP TABLE t", "CREATE TABLE later (a int)", "VACUUM")
	for _, c := range [][3]string{{first, "1|a 2|b", "a"}, {second, "1|A|5", "A"}} {
		db.Do("SET datapunk.as_of = '" + c[0] + "'")
		db.Await("TABLE t ORDER BY 1", c[1])
		db.Await("EXECUTE p", c[2])
		db.Await("SELECT id FROM t WHERE v = '"+c[2]+"'", "1")
		db.Refuses("TABLE later", "does not exist")
		db.Await("SELECT count(*) FROM t WHERE NOT pg_visible_in_snapshot(xmin::text::xid8, pg_current_snapshot())", "0")
	}
	db.Refuses("DELETE FROM t", "read-only")
	db.Refuses("BEGIN READ WRITE, ISOLATION LEVEL READ COMMITTED; DELETE FROM t", "read-only")
	db.Do("ROLLBACK", "SET datapunk.as_of = '2001-01-01'")
	db.Refuses("TABLE t", "no longer kept")
	db.Do("RESET datapunk.as_of", "INSERT INTO later VALUES (1)")
	db.Refuses("SET datapunk.as_of = 'tomorrow'", "invalid value")
	db.Refuses("SET datapunk.as_of = '"+first+"'; TABLE later", "inside a transaction block")
	db.Do("SET ROLE plain")
	db.Refuses("SET datapunk.as_of = '"+first+"'", "permission denied")
	db = n.Restart()
	db.Do("SET datapunk.as_of = '" + first + "'")
	db.Refuses("TABLE t", "no longer kept")
}
