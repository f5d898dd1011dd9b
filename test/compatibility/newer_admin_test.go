package compatibility

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/testsize"
	"datapunk/server/servertest"
)

func TestDirectTLS(t *testing.T) {
	e := servertest.StartWithSettings(t, "secret", nil)
	options := "sslmode=require&sslnegotiation=direct&channel_binding=require&max_protocol_version=3.2"
	servertest.Dial(t, strings.Replace(e.URL, "sslmode=disable", options, 1)).Await("SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()", "t")
}

func TestReservedConnectionsRole(t *testing.T) {
	e := servertest.StartWithSettings(t, "", map[string]string{"max_connections": "5", "superuser_reserved_connections": "1", "reserved_connections": "3"})
	e.Do("CREATE USER plain; CREATE USER monitor IN ROLE pg_use_reserved_connections")
	if _, err := pgconn.Connect(t.Context(), e.URL+"&user=plain"); servertest.SQLState(err) != "53300" {
		t.Error(err)
	}
	servertest.Dial(t, e.URL+"&user=monitor")
}

func TestAlterSystemOfNewerVersions(t *testing.T) {
	testsize.Slow(t)
	e := servertest.StartWithSettings(t, "", nil)
	e.Do("ALTER SYSTEM SET app.colour = 'it''s red'", "SELECT pg_reload_conf()")
	e.Await("SELECT current_setting('app.colour', true)", "it's red")
	e.Refuses(`ALTER SYSTEM SET app."a b" = 1`, "42602")
	e.Refuses("ALTER SYSTEM SET allow_alter_system = off", "cannot be changed")
	servertest.StartWithSettings(t, "", map[string]string{"allow_alter_system": "off"}).Refuses("ALTER SYSTEM RESET ALL", "not allowed")
}

func TestTablespaceLocation(t *testing.T) {
	e, dir := servertest.Dial(t, servertest.Start(t)), t.TempDir()
	e.Do("CREATE TABLESPACE s LOCATION '"+dir+"/'", "CREATE TABLE t TABLESPACE s AS SELECT 1")
	e.Await("SELECT pg_tablespace_location(reltablespace) FROM pg_class WHERE relname = 't'", dir)
	e.Refuses("CREATE TABLESPACE again LOCATION '"+dir+"'", "already in use")
	e.Refuses("CREATE TABLESPACE missing LOCATION '"+dir+"/x'", "does not exist")
}

func TestRestoredStatisticsReachPlanner(t *testing.T) {
	e := servertest.Dial(t, servertest.Start(t))
	plan := e.Do("CREATE TABLE t (a int)", "SELECT pg_restore_relation_stats('schemaname', 'public', 'relname', 't', 'reltuples', 1e4::real)",
		`SELECT pg_restore_attribute_stats('schemaname', 'public', 'relname', 't', 'attname', 'a', 'inherited', false,
			'most_common_vals', '{7}', 'most_common_freqs', '{0.25}'::real[])`, "EXPLAIN SELECT FROM t WHERE a = 7")
	if !strings.Contains(plan, "rows=2500 ") {
		t.Error(plan)
	}
}

func TestSubscriptionOfOrdinaryRole(t *testing.T) {
	testsize.Slow(t)
	logical := map[string]string{"wal_level": "logical"}
	p := servertest.Pair{Pub: servertest.StartWithSettings(t, "secret", logical), Sub: servertest.StartWithSettings(t, "", logical)}
	p.Both("CREATE TABLE t (a int PRIMARY KEY, b int UNIQUE DEFERRABLE)")
	p.Pub.Do("INSERT INTO t VALUES (1, 1); CREATE PUBLICATION p FOR TABLE t")
	p.Sub.Do(`CREATE ROLE keeper; CREATE USER follower IN ROLE pg_create_subscription, keeper; GRANT CREATE ON DATABASE postgres TO follower;
		ALTER TABLE t ADD who name DEFAULT current_user, OWNER TO keeper; SET ROLE follower`)
	create := "CREATE SUBSCRIPTION s CONNECTION '" + p.Sub.URL
	p.Sub.Refuses(create+"' PUBLICATION p", "password is required")
	p.Sub.Refuses(create+"unused' PUBLICATION p", "require_auth") // this node trusts its clients
	p.Sub.Refuses(create+"' PUBLICATION p WITH (password_required = false)", "superuser-only")
	for _, key := range []string{"service", "servicefile", "passfile", "sslrootcert", "sslcert", "sslkey", "sslcrl", "sslcrldir"} {
		p.Sub.Refuses(create+"unused&"+key+"=missing' PUBLICATION p", `permission denied to use connection option "`+key+`"`)
	}
	p.Sub.Refuses("CREATE SUBSCRIPTION s CONNECTION 'postgres://u:p@127.0.0.1/d?ssl%72ootcert=missing' PUBLICATION p", `option "sslrootcert"`)
	p.Sub.Do("RESET ROLE; GRANT pg_read_server_files TO follower; SET ROLE follower")
	p.Sub.Refuses(create+"unused&passfile=missing' PUBLICATION p", "require_auth")
	p.Sub.Do("RESET ROLE; REVOKE pg_read_server_files FROM follower; SET ROLE follower")
	p.Subscribe("p", "WITH (origin = none, streaming = parallel, failover)")
	p.Sub.Refuses("ALTER SUBSCRIPTION s SET (password_required = false)", "superuser-only")
	p.Pub.Do("SELECT pg_replication_origin_create('o')", "SELECT pg_replication_origin_session_setup('o')", "INSERT INTO t VALUES (9, 9)",
		"SELECT pg_replication_origin_session_reset()", "INSERT INTO t VALUES (2, 2)", "UPDATE t SET b = 3 - b WHERE a < 3")
	p.Sub.Await("SELECT * FROM t ORDER BY a", "1|2|keeper 2|1|keeper")
	p.Pub.Do("TRUNCATE t")
	p.Sub.Await("TABLE t", "")
	p.Sub.Do("ALTER SUBSCRIPTION s SET (run_as_owner)")
	p.Pub.Do("INSERT INTO t VALUES (3, 3)")
	p.Sub.Await("TABLE t", "3|3|follower")
	p.Pub.Await("SELECT failover FROM pg_replication_slots", "t")
	p.Sub.Do("ALTER SUBSCRIPTION s DISABLE", "ALTER SUBSCRIPTION s SET (failover = false)")
	p.Pub.Await("SELECT failover FROM pg_replication_slots", "f")
}

func TestIndexStatistics(t *testing.T) {
	e := servertest.Dial(t, servertest.Start(t))
	e.Do(`CREATE EXTENSION pgstattuple; CREATE TABLE t AS SELECT generate_series(1, 50) a;
		CREATE INDEX b ON t (a); CREATE INDEX h ON t USING hash (a); CREATE INDEX g ON t USING gin ((ARRAY[a]))`)
	e.Await("SELECT avg_leaf_density, live_items, pending_tuples FROM pgstatindex('b'), pgstathashindex('h'), pgstatginindex('g')", "100|50|0")
	const pending = "SELECT pending_pages, pending_tuples FROM pgstatginindex('g')"
	e.Do("BEGIN", "INSERT INTO t VALUES (51), (52), (53)")
	e.Await(pending, "1|3")
	e.Do("COMMIT", "SELECT gin_clean_pending_list('g')")
	e.Await(pending, "0|0")
	e.Refuses("SELECT pgstatginindex('b')", "not a GIN index")
	e.Refuses("SELECT pgstatindex('h')", "not a btree index")
}

func TestPublisherForNewerSubscribers(t *testing.T) {
	e := servertest.StartWithSettings(t, "", map[string]string{"wal_level": "logical", "datapunk.compatibility": "17"})
	e.Do(`CREATE TABLE t (a int) PARTITION BY LIST (a); CREATE TABLE part PARTITION OF t DEFAULT; CREATE PUBLICATION leaf FOR TABLE part;
		CREATE PUBLICATION root FOR TABLE t WITH (publish_via_partition_root, publish_generated_columns = none)`,
		"SELECT pg_create_logical_replication_slot('s', 'pgoutput', failover => true)",
		"SELECT pg_create_logical_replication_slot('t', 'pgoutput')", "SELECT pg_logical_emit_message(false, 'p', 'm', true)")
	e.Await("SELECT relid::regclass FROM (SELECT (pg_get_publication_tables(VARIADIC array_agg(pubname::text))).* FROM pg_publication)", "t")
	e.Await("SELECT relid::regclass FROM pg_get_publication_tables('leaf')", "part")
	e.Await("SELECT failover FROM pg_replication_slots ORDER BY slot_name", "t f")
	e.Refuses("SELECT pg_logical_slot_peek_binary_changes('s', NULL, NULL, 'proto_version', '9')", "protocol 4 or lower")
	e.Await(`SELECT count(*) FROM pg_logical_slot_peek_binary_changes('s', NULL, NULL,
		'proto_version', '4', 'publication_names', 'root', 'streaming', 'parallel', 'origin', 'any', 'messages', 'on')`, "1")
}

func TestNewerOverloadsAreRestricted(t *testing.T) {
	e := servertest.Dial(t, servertest.Start(t))
	e.Await("SELECT pg_read_file('none', true) IS NULL, pg_read_binary_file('none', true) IS NULL", "t|t")
	e.Refuses("SELECT pg_read_file('none', false)", "58P01")
	e.Do("REVOKE ALL ON FUNCTION pg_logical_emit_message(bool, text, text) FROM PUBLIC; CREATE ROLE u; SET ROLE u")
	for _, call := range []string{"pg_read_file('x', true)", "pg_read_binary_file('x', true)", "pg_logical_emit_message(true, 'p', 'm', true)"} {
		e.Refuses("SELECT "+call, "permission denied for function")
	}
}
