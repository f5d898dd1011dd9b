package mysql_fdw_test

import (
	"syscall"
	"testing"

	_ "datapunk/feature/connect/mysql_fdw"
	"datapunk/server/nodetest"
)

// start returns a node whose server s is a MariaDB with the database d.
func start(t *testing.T) (*nodetest.Node, nodetest.MariaDB) {
	t.Parallel()
	m := nodetest.StartMariaDB(t, "--default-time-zone=+05:30", "--character-set-server=utf8mb4")
	m.Run("CREATE DATABASE d")
	n := nodetest.Start(t)
	n.Run(`CREATE EXTENSION mysql_fdw; CREATE SERVER s FOREIGN DATA WRAPPER mysql_fdw OPTIONS (host '127.0.0.1', port '` + m.Port + `');
		CREATE USER MAPPING FOR PUBLIC SERVER s OPTIONS (username 'root'); SET timezone = UTC`)
	return n, m
}

func TestOptions(t *testing.T) {
	t.Parallel()
	n := nodetest.Start(t)
	n.Run("CREATE EXTENSION mysql_fdw")
	for options, want := range map[string]string{"port '1'": `"host" is required`, "password 'x'": `invalid option "password"`,
		"port 'x'": "22023", "mysql_default_file 'x'": "0A000"} {
		n.Fails("CREATE SERVER s FOREIGN DATA WRAPPER mysql_fdw OPTIONS ("+options+")", want)
	}
}

func TestPushdown(t *testing.T) {
	n, m := start(t)
	n.CheckPushdown(2000, "<query>;<query>;<query>;<update>;<delete> RETURNING x.*", func(table, values string) string {
		text := map[string]string{"a": "varchar(9) COLLATE utf8mb4_unicode_ci, KEY (s)", "b": "varchar(9) CHARSET latin1, KEY (s)", "c": "text"}[table]
		partial, zero := "error", "0000-00-00"
		if table == "a" {
			partial, zero = "null", "2020-00-00"
		}
		m.Run("USE d; SET sql_mode = NO_BACKSLASH_ESCAPES, time_zone = '+00:00'; CREATE TABLE " + table +
			" (id int unsigned PRIMARY KEY, i tinyint, n decimal(10,2), f double, s " + text + ", d date, t timestamp(1) NULL, KEY (d), KEY (t));" +
			"INSERT INTO " + table + " " + values + "; UPDATE " + table + " SET d = coalesce(d, '" + zero + "'), t = coalesce(t, 0) WHERE id % 2")
		return "SERVER s OPTIONS (dbname 'd', partial_dates '" + partial + "')"
	})
}

func TestTypes(t *testing.T) {
	n, m := start(t)
	m.Run(`USE d; SET sql_mode = ''; CREATE TABLE t (u bigint unsigned, one bit, bits bit(10), e enum('z', 'a) unsigned'), st set('p', 'q'),
			c char(4) CHARSET latin1, w varchar(4) CHARSET utf16, b blob, f float, y year, tm time(1), zero datetime, ts timestamp NULL, g point,
			z int(5) zerofill, id uuid, PRIMARY KEY (u, bits, e, c, w, y, tm, id));
		INSERT INTO t VALUES (18446744073709551615, 1, 5, 'a) unsigned', 'p,q', '€', '😀', x'00ff', 1.2345678, 2024, '-100:00:00.5', 0,
			'2024-01-01 05:30', POINT(1, 2), 7, '123e4567-e89b-12d3-a456-426655440000'); CREATE TABLE copy LIKE t`)
	n.Run("IMPORT FOREIGN SCHEMA d FROM SERVER s INTO public")
	const row = `18446744073709551615|t|0000000101|a) unsigned|p,q|€|😀|\x00ff|1.2345678|2024|-100:00:00.5|NULL|2024-01-01 00:00:00+00|` +
		`POINT(1 2)|7|123e4567-e89b-12d3-a456-426655440000`
	n.Want("TABLE t", row)
	n.Want("INSERT INTO copy TABLE t; DELETE FROM copy RETURNING *", row)
	n.Want("SELECT count(*), sum(u * u), min(w) FROM t WHERE zero IS NULL AND y <> 24 AND e < 'b' AND one AND u > -1",
		"1|340282366920938463426481119284349108225|😀")
	n.Fails("IMPORT FOREIGN SCHEMA missing FROM SERVER s INTO public", "HV00Q")
}

func TestSRID(t *testing.T) {
	n, m := start(t)
	m.Run("USE d; CREATE TABLE t (id int PRIMARY KEY, g geometry); INSERT INTO t VALUES (1, ST_GeomFromText('POINT(1 2)', 4326)), (2, NULL)")
	n.Run("IMPORT FOREIGN SCHEMA d FROM SERVER s INTO public; INSERT INTO t SELECT 3, g FROM t WHERE id = 1")
	const xy = "000000000000F03F0000000000000040" // as in the output of PostGIS
	n.Run("INSERT INTO t VALUES (4, '0101000020E6100000" + xy + "'), (5, '0101000000" + xy + "')")
	n.Want("SELECT g FROM t ORDER BY id", "SRID=4326;POINT(1 2)", "NULL", "SRID=4326;POINT(1 2)", "SRID=4326;POINT(1 2)", "POINT(1 2)")
	n.Fails("INSERT INTO t VALUES (6, '0101000080"+xy+"0000000000000040')", "two-dimensional")
	n.Fails("INSERT INTO t VALUES (6, 'SRID=x;POINT(1 2)')", "invalid SRID")
}

func TestPartialDates(t *testing.T) {
	n, m := start(t)
	m.Run("USE d; SET sql_mode = ''; CREATE TABLE t (id int PRIMARY KEY, born date); INSERT INTO t VALUES (1, 0), (2, '1999-00-00'), (3, '2000-01-01')")
	n.Run("IMPORT FOREIGN SCHEMA d FROM SERVER s INTO public")
	for _, sql := range []string{"TABLE t", "SELECT id FROM t WHERE born IS NULL", "SELECT min(born) FROM t", "DELETE FROM t WHERE born IS NULL"} {
		n.Fails(sql, `column "born" has a date whose year, month or day is zero`)
	}
	n.Want("SELECT count(born), min(born) FROM t WHERE id <> 2", "1|2000-01-01")
	n.Want("ALTER FOREIGN TABLE t OPTIONS (partial_dates 'null'); SELECT born FROM t ORDER BY id", "NULL", "NULL", "2000-01-01")
	n.Want("SELECT count(born) FROM t", "1")
	n.Want("ALTER FOREIGN TABLE t ALTER born TYPE text; SELECT born FROM t WHERE id = 2", "1999-00-00")
}

func TestWritesAndFailures(t *testing.T) {
	n, m := start(t)
	m.Run(`USE d; CREATE TABLE t (id int PRIMARY KEY, s varchar(5)); CREATE TABLE heap (i int);
		CREATE VIEW slow AS SELECT sleep(60) i; CREATE VIEW huge AS SELECT seq FROM seq_1_to_10000000000`)
	n.Run("IMPORT FOREIGN SCHEMA d FROM SERVER s INTO public")
	n.Run(`BEGIN; SET work_mem = '64kB'; INSERT INTO t SELECT i, 'a''\' FROM generate_series(1, 20000) i; INSERT INTO t SELECT -id, s FROM t; SAVEPOINT p`)
	n.Fails("DELETE FROM t WHERE id > 19000; INSERT INTO t VALUES (1)", "23505")
	n.Want("ROLLBACK TO p; SELECT seq FROM huge WHERE random() < 2 LIMIT 1", "1")
	n.Run("UPDATE t SET s = 'b' WHERE id = 2; INSERT INTO t VALUES (2, 'c'), (0, 'a') ON CONFLICT DO NOTHING; COMMIT")
	n.Want("SELECT s, count(*) FROM t GROUP BY 1 ORDER BY 1", "a|1", `a'\|39999`, "b|1")
	n.Want("BEGIN; TRUNCATE t; ROLLBACK; SELECT count(*) FROM t", "40001")
	n.Fails("DELETE FROM heap", "primary key")
	n.Fails("INSERT INTO heap VALUES (1) RETURNING i", "0A000")
	n.Fails("SET LOCAL statement_timeout = 200; TABLE slow", "57014")
	n.Run("CREATE ROLE u; GRANT SELECT ON t TO u")
	n.Fails("SET ROLE u; TABLE t", "password is required")

	m.Signal(syscall.SIGSTOP)
	n.Fails("SET statement_timeout = 200; TABLE heap", "57014")
	n.Fails("SET mysql_fdw.timeout = 1; TABLE heap", "could not connect")
	m.Signal(syscall.SIGCONT)
	n.Run("BEGIN; INSERT INTO heap VALUES (1)")
	m.Stop(syscall.SIGKILL)
	m.Start()
	n.Fails("COMMIT", "08006")
	n.Want("SELECT count(*) FROM heap", "0")
}

func TestStallAtTransactionEnd(t *testing.T) {
	n, m := start(t)
	m.Run("CREATE TABLE d.t (i int)")
	n.Run("IMPORT FOREIGN SCHEMA d FROM SERVER s INTO public; SELECT pg_advisory_lock(1)")
	committing, aborting, done := n.As("postgres"), n.As("postgres"), make(chan struct{})
	aborting.Run("BEGIN; SET mysql_fdw.timeout = 70; INSERT INTO t VALUES (1); SET LOCAL statement_timeout = '5s'; TABLE t")
	go func() {
		defer close(done)
		committing.Fails("TABLE t; SELECT pg_advisory_lock(1); SET statement_timeout = 200", "57014")
	}()
	n.Await("SELECT count(*) FROM pg_locks WHERE NOT granted", "1")
	m.Signal(syscall.SIGSTOP)
	n.Run("SELECT pg_advisory_unlock(1)")
	aborting.Fails("SET statement_timeout = 200; SELECT pg_sleep(600)", "57014")
	<-done
	aborting.Run("ROLLBACK")
	m.Signal(syscall.SIGCONT)
	aborting.Want("TABLE t")
}

func TestTLS(t *testing.T) {
	t.Parallel()
	server, client := nodetest.NewCertificate(t, "server"), nodetest.NewCertificate(t, "client")
	m := nodetest.StartMariaDB(t, "--ssl-cert="+server.File, "--ssl-key="+server.File, "--ssl-ca="+client.File, "--log-bin=log", "--binlog-format=ROW")
	m.Run(`CREATE DATABASE d; CREATE TABLE d.f (xmin binary(16) PRIMARY KEY); INSERT INTO d.f VALUES (x'ff');
		GRANT ALL ON *.* TO u IDENTIFIED BY 'secret' REQUIRE X509`)
	n := nodetest.Start(t)
	n.Run(`CREATE EXTENSION mysql_fdw; CREATE SERVER s FOREIGN DATA WRAPPER mysql_fdw OPTIONS (host 'localhost', port '` + m.Port + `');
		CREATE USER MAPPING FOR PUBLIC SERVER s OPTIONS (username 'u', password 'secret')`)
	const use, id = "IMPORT FOREIGN SCHEMA d FROM SERVER s INTO public", "ff000000-0000-0000-0000-000000000000"
	n.Fails(use, "Access denied")
	n.Fails("ALTER SERVER s OPTIONS (ssl_mode 'verify_ca', ssl_ca '"+client.File+"');"+use, "unknown authority")
	n.Run("ALTER SERVER s OPTIONS (ssl_ca '" + server.File + "', ssl_cert '" + client.File + "')")
	n.Fails(use, "wanted to match localhost")
	n.Want("ALTER SERVER s OPTIONS (ssl_mode 'verify_ca');"+use+"; ALTER TABLE f ALTER xmin_ TYPE uuid; TABLE f", id)
	n.Run("CREATE TABLE t (xmin_ uuid PRIMARY KEY); SELECT datapunk.create_pipeline('p', 'f', 't')")
	n.Await("TABLE t", id)
	n.Run("DELETE FROM f; INSERT INTO f VALUES ('ee" + id[2:] + "')")
	n.Await("TABLE t", "ee"+id[2:])
	m.Signal(syscall.SIGSTOP) // the cached connection has to use the new timeout
	n.Fails("SET mysql_fdw.timeout = 1; SET statement_timeout = '20s'; TABLE f", "timeout expired")
}
