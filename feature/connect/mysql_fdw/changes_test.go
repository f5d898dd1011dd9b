package mysql_fdw_test

import (
	"strings"
	"testing"

	"datapunk/server/nodetest"
)

// mirror creates the database d, and a node whose pipeline p carries its tables from the schema src to public.
func mirror(t *testing.T, m nodetest.MariaDB, source, target string) *nodetest.Node {
	m.Run(`DROP DATABASE IF EXISTS d; CREATE DATABASE d; USE d; CREATE USER IF NOT EXISTS u IDENTIFIED BY 'secret';
		GRANT SELECT, LOCK TABLES ON d.* TO u; GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO u;` + source)
	n := nodetest.Start(t)
	n.Run(`CREATE EXTENSION mysql_fdw; CREATE SERVER s FOREIGN DATA WRAPPER mysql_fdw OPTIONS (host '127.0.0.1', port '` + m.Port + `');
		CREATE USER MAPPING FOR PUBLIC SERVER s OPTIONS (username 'u', password 'secret');
		CREATE SCHEMA src; IMPORT FOREIGN SCHEMA d FROM SERVER s INTO src;` + target + `; SELECT datapunk.create_schema_pipeline('p', 'src', 'public')`)
	verified(n)
	return n
}

func verified(n *nodetest.Node) {
	n.Want("SELECT * FROM datapunk.verify_pipeline('p') WHERE NOT equal")
}

func TestChanges(t *testing.T) {
	nodetest.EachMySQL(t, func(t *testing.T, m nodetest.MariaDB) {
		t.Run("RelatedTables", func(t *testing.T) { testRelatedTables(t, m) })
		t.Run("CreatedCascades", func(t *testing.T) { testCreatedCascades(t, m) })
		t.Run("Resync", func(t *testing.T) { testResync(t, m) })
		t.Run("LargerScale", func(t *testing.T) { testLargerScale(t, m) })
		t.Run("Values", func(t *testing.T) { testValues(t, m) })
	})
}

func testRelatedTables(t *testing.T, m nodetest.MariaDB) {
	const related = `CREATE TABLE item (sku varchar(9) PRIMARY KEY);
		CREATE TABLE sale (id int PRIMARY KEY, sku varchar(9), FOREIGN KEY (sku) REFERENCES item (sku) ON UPDATE CASCADE ON DELETE CASCADE);
		CREATE TABLE note (sale int, n int, FOREIGN KEY (sale) REFERENCES sale (id) ON DELETE SET NULL);`
	n := mirror(t, m, related+`CREATE TABLE plain (id int NOT NULL UNIQUE, v int) ENGINE = MyISAM; INSERT INTO plain VALUES (1, 1);
		INSERT INTO item VALUES ('a'), ('b'); INSERT INTO sale VALUES (1, 'a'), (2, 'b'); INSERT INTO note VALUES (1, 0), (2, 0), (2, 0)`, related)
	m.Run(`USE d; BEGIN; UPDATE item SET sku = 'c' WHERE sku = 'a'; UPDATE note SET n = 1 WHERE sale = 2 LIMIT 1; DELETE FROM item WHERE sku = 'b';
		DELETE FROM note WHERE sale IS NULL AND n = 0; COMMIT; UPDATE plain SET id = 2;
		SET foreign_key_checks = 0; BEGIN; DELETE FROM item; INSERT INTO item VALUES ('c'); COMMIT`)
	verified(n)
	n.Want("TABLE sale", "1|c")
	n.Want("TABLE note ORDER BY n", "1|0", "NULL|1")
}

func testCreatedCascades(t *testing.T, m nodetest.MariaDB) {
	n := mirror(t, m, `CREATE TABLE item (id int PRIMARY KEY, Code char(1) UNIQUE); CREATE VIEW a AS SELECT id FROM item;
		CREATE TABLE box (id int PRIMARY KEY, code char(1), FOREIGN KEY (code) REFERENCES item (code) ON UPDATE CASCADE ON DELETE SET NULL);
		INSERT INTO item VALUES (1, 'a'), (2, 'b'); INSERT INTO box VALUES (1, 'a'), (2, 'b')`, "")
	m.Run("USE d; CREATE TABLE note (item int PRIMARY KEY, FOREIGN KEY (item) REFERENCES item (id) ON DELETE CASCADE); INSERT INTO note VALUES (1), (2)")
	n.Await("TABLE note ORDER BY 1", "1", "2")
	m.Run("USE d; DELETE FROM item WHERE id = 2; UPDATE item SET code = 'c'")
	verified(n)
	n.Want("SELECT indexname FROM pg_indexes WHERE tablename IN ('box', 'note') ORDER BY 1", "box_code_idx", "box_pkey", "note_pkey")
}

func testResync(t *testing.T, m nodetest.MariaDB) {
	n := mirror(t, m, "CREATE TABLE a (id int PRIMARY KEY, v int); CREATE TABLE b (id int); INSERT INTO a VALUES (1, 1)", "")
	m.Run("USE d; INSERT INTO b VALUES (1); ALTER TABLE a DROP v; UPDATE a SET id = 2; INSERT INTO b VALUES (2)")
	n.AwaitFailure("`a`: its definition changed by ALTER TABLE DROP v")
	n.Want("TABLE b", "1")
	n.Run("ALTER TABLE src.a DROP v; ALTER TABLE a DROP v; SELECT datapunk.resync_pipeline('p', 'a')")
	verified(n)
	n.Want("SELECT * FROM a, b ORDER BY 2", "2|1", "2|2")
	m.Run("DROP TABLE d.b")
	n.AwaitFailure("cannot follow `d`.`b`")
	n.Run("SELECT datapunk.remove_pipeline_table('p', 'src.b')")
	m.Run("CREATE TABLE d.c SELECT 1 AS id")
	n.Await("SELECT to_regclass('c')", "c")
	n.Await("TABLE c", "1")
}

func testLargerScale(t *testing.T, m nodetest.MariaDB) {
	n := mirror(t, m, "CREATE TABLE t (n decimal(5,2))", "")
	m.Run("USE d; ALTER TABLE t MODIFY n decimal(9,4); INSERT INTO t VALUES (1.2345)")
	n.AwaitFailure("more fractional digits")
	n.Run("ALTER TABLE t ALTER n TYPE numeric; ALTER TABLE src.t ALTER n TYPE numeric(9,4)")
	n.Await("TABLE t", "1.2345")
}

func testValues(t *testing.T, m nodetest.MariaDB) {
	const insert = `INSERT INTO d.t VALUES (4294967295, ST_GeomFromText('POINT(52 13)', 4326), x'81e8', '{"b": [1.0, 1e2, "é"], "a": null}', 0.1, 0);`
	n := mirror(t, m, "CREATE TABLE t (u int unsigned, p point, s text CHARSET cp1250, j json, f float, y year);"+insert, "")
	n.Want("SELECT u FROM src.t WHERE u = -1 AND u % 3 <> 1")
	m.Run(insert + "UPDATE d.t SET u = 1")
	verified(n)
	n.Want("TABLE t", n.Run("TABLE src.t"))
	if strings.Contains(m.Run("SELECT version()"), "MariaDB") {
		return
	}
	// After FLUSH PRIVILEGES, caching_sha2_password needs TLS or the server's public key.
	n.Run("ALTER SERVER s OPTIONS (ssl_mode 'required')")
	for _, mode := range []string{"required", "disabled"} {
		n.Run("ALTER SERVER s OPTIONS (SET ssl_mode '" + mode + "')")
		m.Run("FLUSH PRIVILEGES")
		verified(n)
	}
	m.Run("ALTER USER u REQUIRE SSL")
	n.Run("SELECT datapunk.resync_pipeline('p')")
	n.AwaitFailure("Access denied")
}
