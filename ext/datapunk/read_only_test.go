package datapunk_test

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
	"datapunk/sql/function"
	"datapunk/sql/readonly"
	"datapunk/types"
)

func readOnlyURL(n *nodetest.Node) string {
	return n.URL("postgres", "postgres") + "&datapunk.read_only=on"
}

// refusedWrites has a script in each line. The first ones replay reports against MCP servers for PostgreSQL.
const refusedWrites = `COMMIT; DROP TABLE t -- modelcontextprotocol/servers 866, crystaldba/postgres-mcp 148
/* c */ SET TRANSACTION READ WRITE; DELETE FROM t -- pgEdge/pgedge-postgres-mcp 196
SELECT 1; DELETE FROM t -- executeautomation/mcp-database-server 33, awslabs/mcp 374
WITH ins AS (INSERT INTO t VALUES (2) RETURNING 1) SELECT 1 -- srthkdev/omnisql-mcp 19
SELECT * FROM t FOR SHARE -- awslabs/mcp 4575
SELECT * FROM pg_read_file('$DIR/absent') -- crystaldba/postgres-mcp 178
SELECT pg_read_file('$DIR/absent') -- pgEdge/pgedge-postgres-mcp 220
SELECT pg_terminate_backend($PID) -- donghao1393/mcp-dbutils 116
SELECT dblink_exec('$NODE', 'DELETE FROM t') -- DeepSQLAI/deepsql 112
ROLLBACK; INSERT INTO t VALUES (2)
BEGIN; COMMIT AND CHAIN; TRUNCATE t
BEGIN READ WRITE
SET transaction_read_only = off
SELECT set_config('transaction_read_only', 'off', true)
SET default_transaction_read_only = off; COMMIT; DELETE FROM t
SET SESSION CHARACTERISTICS AS TRANSACTION READ WRITE; COMMIT; DELETE FROM t
BEGIN; RESET transaction_read_only; DELETE FROM t
RESET ALL; COMMIT; DELETE FROM t
SET SESSION AUTHORIZATION DEFAULT; COMMIT; DELETE FROM t
SELECT /*+ Set(datapunk.read_only off) */ pg_reload_conf()
DO 'BEGIN COMMIT; DELETE FROM t; END'
DO 'BEGIN ROLLBACK; SET TRANSACTION READ WRITE; END'
DO 'DECLARE b bool; BEGIN b := pg_reload_conf(); END'
DO 'BEGIN EXECUTE ''CHECKPOINT''; END'
DO 'plv8.execute("SELECT pg_reload_conf()")' LANGUAGE plv8
CALL commits()
SELECT definer()
SELECT writable()
SELECT lies()
SELECT stable_reload()
SELECT immutable_reload()
SELECT public.timeofday()
SELECT * FROM stable_ls('$DIR')
SELECT stable_exec('$NODE', 'DELETE FROM t')
SELECT dblink_connect('$NODE')
SELECT pgml.chunk('iris')
SELECT satisfies_hash_partition('hashed'::regclass, 1, 0, 1::bigint)
SELECT 1 ### $PID
SELECT true::checked
SELECT read_all(*) FROM t
SELECT query_to_xml('SELECT pg_reload_conf()', true, true, '')
TABLE reloads
EXPLAIN ANALYZE DELETE FROM t
EXPLAIN ANALYZE CREATE TABLE u AS SELECT 1
PREPARE p AS DELETE FROM t; EXECUTE p
SELECT 1 INTO u
CREATE TEMP TABLE u (a int)
SELECT nextval('s')
SELECT setval('s', 5)
ALTER SYSTEM SET work_mem = '9MB'
ALTER ROLE postgres SET work_mem = '9MB'
CREATE DATABASE other
COPY t TO '$DIR/out'
COPY t TO '$DIR/out.parquet' (FORMAT parquet)
COPY t TO PROGRAM 'cat > $DIR/out'
COPY (DELETE FROM t RETURNING a) TO STDOUT
SELECT lo_export(100000, '$DIR/out')
SELECT lowrite(lo_open(100000, 131072), 'x')
TABLE remote
TABLE program
EXPLAIN TABLE remote
SELECT * FROM read_csv('$URL/a.csv')
SELECT http_get('$URL')
SELECT net.http_get('$URL')
SELECT pgml.embed('model', 'a')
SELECT pg_cancel_backend($PID)
SELECT pg_create_logical_replication_slot('slot', 'pgoutput')
SELECT pg_stat_reset()
SELECT pg_advisory_lock(1)
NOTIFY c
LISTEN c
VACUUM t
ANALYZE t
REINDEX TABLE t
CHECKPOINT
LOAD 'auto_explain'
BEGIN; LOCK t IN ROW EXCLUSIVE MODE
BEGIN; PREPARE TRANSACTION 'mine'
COMMIT PREPARED 'other'
ROLLBACK PREPARED 'other'
CALL datapunk.backup('$DIR/backup')
CALL datapunk.token()
SELECT dolt_branch('b')
SELECT datapunk.console_link('')
SELECT * FROM datapunk.query_as('postgres', 'SELECT pg_reload_conf()')`

func TestReadOnlySession(t *testing.T) {
	testsize.Slow(t)
	peer := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { t.Errorf("%s was requested", r.URL) }))
	defer peer.Close()
	n, dir := nodetest.Start(t, "max_prepared_transactions=2", "wal_level=logical", "datapunk.outbound_allow="+peer.Listener.Addr().String()), t.TempDir()
	places := strings.NewReplacer("$URL", peer.URL, "$DIR", dir, "$NODE", n.URL("postgres", "postgres"), "$PID", fmt.Sprint(n.PID()),
		"$HOST", strings.Replace(peer.Listener.Addr().String(), ":", "', port '", 1))
	for name := range strings.FieldsSeq("dblink postgres_fdw file_fdw http pg_net pgml plv8") {
		n.Run("CREATE EXTENSION " + name + " CASCADE")
	}
	n.Run(places.Replace(`CREATE TABLE t (a serial PRIMARY KEY); INSERT INTO t VALUES (1); CREATE SEQUENCE s; SELECT lo_create(100000);
		CREATE PROCEDURE commits() LANGUAGE plpgsql AS 'BEGIN COMMIT; DELETE FROM t; END';
		CREATE FUNCTION definer() RETURNS void SECURITY DEFINER LANGUAGE sql AS 'DELETE FROM t';
		CREATE FUNCTION writable() RETURNS void SET transaction_read_only = off LANGUAGE sql AS 'DELETE FROM t';
		CREATE FUNCTION lies() RETURNS bool IMMUTABLE LANGUAGE sql AS 'SELECT pg_reload_conf()';
		CREATE FUNCTION stable_reload() RETURNS bool STABLE LANGUAGE internal AS 'pg_reload_conf';
		CREATE FUNCTION immutable_reload() RETURNS bool IMMUTABLE LANGUAGE internal AS 'pg_reload_conf';
		CREATE FUNCTION public.timeofday() RETURNS bool LANGUAGE internal AS 'pg_reload_conf';
		CREATE FUNCTION stable_ls(text) RETURNS SETOF text STABLE LANGUAGE internal AS 'pg_ls_dir_1arg';
		CREATE FUNCTION stable_exec(text, text) RETURNS text STABLE LANGUAGE c AS 'dblink.so', 'dblink_exec';
		ALTER FUNCTION dblink_connect(text) IMMUTABLE;
		CREATE FUNCTION pgml.chunk(text) RETURNS text STABLE LANGUAGE c AS '$libdir/dblink', 'dblink_connect';
		CREATE FUNCTION locking_hash(bigint, bigint) RETURNS bigint IMMUTABLE LANGUAGE internal AS 'pg_advisory_lock_int8';
		CREATE OPERATOR CLASS locking FOR TYPE bigint USING hash AS OPERATOR 1 =, FUNCTION 2 locking_hash(bigint, bigint);
		CREATE TABLE hashed (a bigint) PARTITION BY HASH (a locking);
		CREATE FUNCTION my_lower(text) RETURNS text IMMUTABLE LANGUAGE internal AS 'lower';
		CREATE OPERATOR ### (FUNCTION = pg_try_advisory_lock, LEFTARG = int, RIGHTARG = int);
		CREATE DOMAIN checked AS bool CHECK (VALUE = pg_reload_conf());
		CREATE AGGREGATE read_all(*) (SFUNC = pg_read_file, STYPE = text, INITCOND = '$DIR/absent');
		CREATE VIEW reloads AS SELECT pg_reload_conf();
		CREATE SERVER pg FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '$HOST'); CREATE USER MAPPING FOR PUBLIC SERVER pg;
		CREATE FOREIGN TABLE remote (a int) SERVER pg;
		CREATE SERVER files FOREIGN DATA WRAPPER file_fdw; CREATE FOREIGN TABLE program (a int) SERVER files OPTIONS (program 'touch $DIR/out');
		CREATE SERVER model FOREIGN DATA WRAPPER pgml_openai OPTIONS (url '$URL', models 'model');
		CREATE USER MAPPING FOR PUBLIC SERVER model OPTIONS (api_key 'k')`))
	n.Run("BEGIN; INSERT INTO t VALUES (9); PREPARE TRANSACTION 'other'")

	c := nodetest.Connect(t, readOnlyURL(n))
	for sql := range strings.Lines(places.Replace(refusedWrites)) {
		if _, err := c.Try(sql); !strings.Contains(nodetest.Describe(err), "25006") {
			t.Errorf("%s: %v", strings.TrimSpace(sql), err)
		}
		c.Run("ROLLBACK")
		c.Run("DISCARD ALL")
	}
	for _, sql := range []string{"SET datapunk.read_only = off", "RESET datapunk.read_only", "SELECT set_config('DataPunk.read_only', 'off', true)"} {
		c.Fails(sql, "cannot be set after connection start")
	}
	n.Run("ROLLBACK PREPARED 'other'")
	c.Want("SELECT a, random() < 1, pg_table_size('t') >= 0, CASE WHEN a = 2 THEN nextval('s') > 0 ELSE true END FROM t", "1|t|t|t")
	c.Want("SELECT my_lower('A'), urlencode('a b')", "a|a+b")
	c.Run("EXPLAIN INSERT INTO t DEFAULT VALUES; BEGIN; LOCK t IN ACCESS SHARE MODE; DECLARE k CURSOR FOR TABLE t; FETCH k; COPY t TO STDOUT; COMMIT")
	if files, err := os.ReadDir(dir); err != nil || len(files) > 0 {
		t.Errorf("files were written: %v, %v", files, err)
	}
	if _, err := nodetest.Dial(t.Context(), readOnlyURL(n)+"&replication=database"); !strings.Contains(nodetest.Describe(err), "cannot replicate") {
		t.Errorf("a replication connection: %v", err)
	}
	n.Fails("ALTER SYSTEM SET datapunk.read_only = on", "datapunk.read_only")
	n.Fails("ALTER DATABASE postgres SET datapunk.read_only = on", "datapunk.read_only")
}

// The planner estimates an operator with matchingsel by calling it on the column's statistics, also for EXPLAIN.
func TestReadOnlyEstimate(t *testing.T) {
	testsize.Slow(t)
	n := nodetest.Start(t)
	n.Run(`CREATE FUNCTION locks(int, int) RETURNS bool IMMUTABLE LANGUAGE internal AS 'pg_try_advisory_lock_int4';
		CREATE OPERATOR ### (FUNCTION = locks, LEFTARG = int, RIGHTARG = int, RESTRICT = matchingsel);
		CREATE TABLE t AS SELECT 1 AS a FROM generate_series(1, 100); ANALYZE t`)
	const plan, locks = "EXPLAIN SELECT FROM t WHERE a ### 2", "SELECT count(*) FROM pg_locks WHERE locktype = 'advisory'"
	nodetest.Connect(t, readOnlyURL(n)).Run(plan)
	n.Want(locks, "0")
	n.Run(plan) // other sessions do call it
	n.Want(locks, "1")
}

// TestReadOnlySweep calls all volatile native routines in a read-only session. Only the listed ones may run, and all views must work.
func TestReadOnlySweep(t *testing.T) {
	testsize.Slow(t)
	t.Chdir(t.TempDir()) // any text may be taken for a file name
	s := startSweep(t)
	s.Run("CREATE TYPE mood AS ENUM ('calm'); CREATE TABLE sample (id int PRIMARY KEY, at timestamptz)")
	s.Run("ALTER DATABASE postgres SET datapunk.compatibility = 18")
	s.Conn = s.As("postgres")
	const native = "provolatile = 'v' AND (prolang IN (12, 13) OR oid < 15000) AND prorettype NOT IN ('trigger'::regtype, 'event_trigger'::regtype)"
	harmless, unknown := map[string]bool{}, maps.Clone(readonly.Harmless())
	for row := range strings.SplitSeq(s.Run(`SELECT format('%s.%I', pronamespace::regnamespace, proname), CASE WHEN pronamespace = 'pg_datapunk'::regnamespace
		THEN 'pg_datapunk' ELSE coalesce(replace(probin, '$libdir/', ''), 'pg_catalog') END || '.' || proname FROM pg_proc WHERE `+native), "\n") {
		name, key, _ := strings.Cut(row, "|")
		harmless[name] = readonly.Harmless()[key]
		delete(unknown, key)
	}
	if len(unknown) > 0 {
		t.Errorf("harmless.txt lists what is no volatile native function: %v", unknown)
	}
	for row := range strings.SplitSeq(s.Run(`SELECT proname, prosrc, coalesce(probin, ''), prolang FROM pg_proc
		WHERE oid >= 16384 AND prolang IN (12, 13) AND prokind <> 'a' AND provolatile <> 'v'`), "\n") {
		v := strings.Split(row, "|")
		f := &function.Func{OID: types.FirstUser, Name: v[0], Source: v[1], Library: v[2], Language: types.FactOID(v[3]), Volatility: function.Stable}
		if !readonly.Allows(f) {
			t.Errorf("%s is not volatile, but refused", row)
		}
	}
	c, byType, refusals := nodetest.Connect(t, readOnlyURL(s.Node)+"&statement_timeout=2s"), map[string]string{}, 0
	for _, r := range s.routines(native) {
		sql := strings.ReplaceAll(s.statement(r, byType), "$NAME", "sample")
		_, err := c.Try(sql)
		switch refused := strings.Contains(nodetest.Describe(err), "in a read-only session"); {
		case refused && (r.Kind == "v" || harmless[r.Name]):
			t.Errorf("%s: %v", sql, err)
		case refused:
			refusals++
		case r.Kind == "v" || harmless[r.Name]:
		case err == nil && !strings.Contains(sql, "NULL::"): // a strict function is not called for null
			t.Errorf("%s has run", sql)
		default:
			t.Logf("not reached: %s: %v", sql, err)
		}
	}
	if t.Logf("%d routines were refused", refusals); refusals < 300 {
		t.Error("too few routines were reached")
	}
}
