package sessions

import (
	"testing"

	"datapunk/internal/simulation"
	"datapunk/server/nodetest"
)

func TestSetConfigWithinStatement(t *testing.T) {
	n := nodetest.Start(t)
	n.Run(`CREATE TABLE zone (name text PRIMARY KEY, at timestamptz DEFAULT '2020-01-01Z', parent text REFERENCES zone);
		INSERT INTO zone VALUES ('Asia/Tokyo'), ('UTC')`)
	n.Want("SELECT set_config('TimeZone', name, true), at::time FROM zone", "Asia/Tokyo|09:00:00", "UTC|00:00:00")
	n.Fails("INSERT INTO zone SELECT set_config('session_replication_role', 'replica', true)", "0A000")
	n.Want("SELECT set_config('session_replication_role', 'replica', true) FROM zone", "replica", "replica")
}

func TestSettingChangedByRoutine(t *testing.T) {
	n := nodetest.Start(t)
	n.Run(`CREATE FUNCTION zone(name text) RETURNS text LANGUAGE plpgsql AS $$BEGIN RETURN set_config('TimeZone', name, true); END$$;
		CREATE TABLE t (id int);
		CREATE FUNCTION once() RETURNS trigger LANGUAGE plpgsql
			AS $$BEGIN SET LOCAL session_replication_role = replica; NEW.id = -NEW.id; RETURN NEW; END$$;
		CREATE TRIGGER once BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION once()`)
	n.Want("SELECT zone(z), at::text FROM (VALUES ('UTC', timestamptz '2020-01-01Z'), ('Asia/Tokyo', '2020-01-01Z')) v (z, at)",
		"UTC|2020-01-01 00:00:00+00", "Asia/Tokyo|2020-01-01 09:00:00+09")
	n.Want("INSERT INTO t VALUES (1), (2) RETURNING id", "-1", "2")
}

func TestSetClauseKeepsCallersRole(t *testing.T) {
	n := nodetest.Start(t)
	n.Run(`CREATE ROLE wide LOGIN; CREATE ROLE narrow ROLE wide;
		CREATE FUNCTION f() RETURNS name SET session_authorization = wide RETURN current_user`)
	c := n.As("wide")
	c.Want("BEGIN; SET ROLE narrow; SELECT f()", "wide")
	c.Want("SELECT current_user", "narrow")
}

func TestTimeoutSparesDeferredTriggers(t *testing.T) {
	simulation.Run(t, testTimeoutSparesDeferredTriggers)
}

func testTimeoutSparesDeferredTriggers(t *testing.T) {
	n := nodetest.Start(t, "max_prepared_transactions=1")
	n.Run(`CREATE TABLE t (id int); CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(2); RETURN NULL; END';
		CREATE CONSTRAINT TRIGGER slow AFTER INSERT ON t INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION slow()`)
	n.Run("SET statement_timeout = '1s'; BEGIN; INSERT INTO t VALUES (1); PREPARE TRANSACTION 'x'")
	n.Want("SELECT gid FROM pg_prepared_xacts", "x")
	n.Run("BEGIN; INSERT INTO t VALUES (2); COMMIT")
	n.Want("TABLE t", "2")
}

func TestHandlerCatchesTimeout(t *testing.T) {
	simulation.Run(t, func(t *testing.T) {
		n := nodetest.Start(t)
		n.Run("CREATE TABLE heard (what text); SET statement_timeout = '1s'")
		n.Run("DO $$ BEGIN PERFORM pg_sleep(20); EXCEPTION WHEN query_canceled THEN INSERT INTO heard VALUES (sqlerrm); END $$")
		n.Want("TABLE heard", "canceling statement due to statement timeout")
	})
}
