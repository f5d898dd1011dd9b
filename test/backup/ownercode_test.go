package backup

import (
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

// ownerCode is a schema in which every kind of expression fails unless it runs without superuser rights.
const ownerCode = `
CREATE FUNCTION own.guard(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$
BEGIN
  IF (SELECT rolsuper FROM pg_roles WHERE rolname = current_user) THEN RAISE 'ran as a superuser'; END IF;
  PERFORM set_config('work_mem', '77MB', false);
  RETURN $1;
END $$;
CREATE DOMAIN own.checked AS int CHECK (own.guard(VALUE) > 0);
CREATE TABLE own.t (k own.checked PRIMARY KEY, list own.checked[] DEFAULT '{1}' CHECK (list <> '{2}'), n int CHECK (own.guard(n) > 0),
  same bool GENERATED ALWAYS AS (list = '{3}') STORED) PARTITION BY LIST (k);
CREATE TABLE own.t1 PARTITION OF own.t FOR VALUES IN (1);
CREATE INDEX ON own.t (own.guard(n)) WHERE list <> '{4}';
CREATE POLICY p ON own.t USING (list <> '{5}');
CREATE RULE r AS ON DELETE TO own.t WHERE old.list = '{6}' DO INSTEAD NOTHING;
INSERT INTO own.t VALUES (1, DEFAULT, 1)`

// TestRestoreRunsCodeAsOwner checks that undrop and restore_table never run an owner's code with the caller's privileges.
func TestRestoreRunsCodeAsOwner(t *testing.T) {
	testsize.Slow(t)
	const parts = `SELECT (SELECT count(*) FROM pg_constraint WHERE conrelid = c.oid), (SELECT count(*) FROM pg_attrdef WHERE adrelid = c.oid),
		(SELECT count(*) FROM pg_index WHERE indrelid = c.oid), relhasrules, (SELECT count(*) FROM own.t), current_setting('work_mem')
		FROM pg_class c WHERE oid = 'own.t'::regclass`
	db := servertest.StartRestartable(t, map[string]string{"datapunk.history": "3600"}).Restart()
	db.Do("CREATE ROLE al; CREATE ROLE bo; CREATE SCHEMA own AUTHORIZATION al; GRANT USAGE ON SCHEMA own TO PUBLIC")
	db.Do("SET ROLE al", ownerCode, "RESET ROLE; SET work_mem = '5MB'")
	moment := db.Now()
	db.Do("DROP TABLE own.t", "CALL datapunk.undrop('own.t')")
	db.Await(parts, "3|2|2|t|1|5MB")
	db.Do("CALL datapunk.restore_table('own.t', '" + moment + "', new_name => 'public.copy')")
	db.Await("SELECT k, current_setting('work_mem') FROM copy", "1|5MB")

	db.Do("DROP TABLE own.t", "REASSIGN OWNED BY al TO bo; DROP OWNED BY al; DROP ROLE al")
	db.Refuses("CALL datapunk.undrop('own.t')", "does not exist any more")
	db.Await("CALL datapunk.undrop('own.t', 'public.orphan'); SELECT k FROM orphan", "1")
}

// TestBuiltinsAreNotShadowed gives the schema name datapunk to an ordinary role.
func TestBuiltinsAreNotShadowed(t *testing.T) {
	db := servertest.NewDatabase(t, servertest.Start(t), "shadowed")
	db.Do("CREATE ROLE al; CREATE SCHEMA datapunk AUTHORIZATION al", "SET ROLE al",
		"CREATE PROCEDURE datapunk.undrop(name text) LANGUAGE plpgsql AS 'BEGIN RAISE ''the role''''s own''; END'",
		"CREATE VIEW datapunk.segments AS SELECT 1 AS own")
	db.Refuses("CALL datapunk.undrop('t')", "the role's own")
	db.Await("SELECT own FROM datapunk.segments", "1")
	db.Do("RESET ROLE")
	db.Refuses("CALL datapunk.undrop('t')", "no dropped table")
	db.Await("SELECT count(relname) FROM datapunk.segments", "0")
}

// TestUndropIsNotPublished checks that a subscriber, which still has the table, does not get its rows a second time.
func TestUndropIsNotPublished(t *testing.T) {
	testsize.Slow(t)
	const inserts = `SELECT count(*) FROM pg_logical_slot_peek_binary_changes('s', NULL, NULL, 'proto_version', '1', 'publication_names', 'p')
		WHERE get_byte(data, 0) = ascii('I')`
	db := servertest.StartRestartable(t, map[string]string{"datapunk.history": "3600"}).Restart()
	db.Do("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1), (2); CREATE PUBLICATION p FOR ALL TABLES",
		"SELECT pg_create_logical_replication_slot('s', 'pgoutput')", "DROP TABLE t", "BEGIN", "CALL datapunk.undrop('t')", "INSERT INTO t VALUES (3)", "COMMIT")
	db.Await(inserts, "1")
}

// TestKeyValidationRunsCastAsOwner adds a foreign key whose comparison needs a user's cast.
func TestKeyValidationRunsCastAsOwner(t *testing.T) {
	db := servertest.NewDatabase(t, servertest.Start(t), "casting")
	db.Do("CREATE ROLE al; CREATE SCHEMA AUTHORIZATION al", "SET ROLE al", `CREATE TYPE grade AS ENUM ('one');
		CREATE FUNCTION number(grade) RETURNS int LANGUAGE plpgsql AS 'BEGIN RAISE ''ran as %'', current_user; END';
		CREATE CAST (grade AS int) WITH FUNCTION number AS IMPLICIT;
		CREATE TABLE parent (id int PRIMARY KEY); CREATE TABLE child (g grade); INSERT INTO parent VALUES (1); INSERT INTO child VALUES ('one')`)
	db.Refuses("ALTER TABLE child ADD FOREIGN KEY (g) REFERENCES parent", "ran as al")
}
