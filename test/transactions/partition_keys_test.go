package transactions

import (
	"testing"

	"datapunk/server/servertest"
)

const partitionedKeys = `
CREATE TABLE p (a int PRIMARY KEY) PARTITION BY LIST (a);
CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1) PARTITION BY LIST (a); CREATE TABLE p11 PARTITION OF p1 DEFAULT;
CREATE TABLE c (a int REFERENCES p) PARTITION BY LIST (a);
INSERT INTO p VALUES (1)`

func TestDetachedPartitionKeepsForeignKey(t *testing.T) {
	db := servertest.NewDatabase(t, servertest.Start(t), "detached")
	db.Do(partitionedKeys, "CREATE TABLE c1 PARTITION OF c FOR VALUES IN (1, 2); INSERT INTO c VALUES (1)", "ALTER TABLE c DETACH PARTITION c1")
	db.Refuses("DELETE FROM p", "violates foreign key")
	db.Refuses("ALTER TABLE p DETACH PARTITION p1", "violates foreign key")

	db.Do("ALTER TABLE c ATTACH PARTITION c1 FOR VALUES IN (1, 2)")
	db.Await("SELECT count(*) FROM pg_constraint WHERE conrelid = 'c1'::regclass", "1")
	db.Refuses("DELETE FROM p", "violates foreign key")
	db.Do("CREATE TABLE p2 PARTITION OF p FOR VALUES IN (2); INSERT INTO p VALUES (2); INSERT INTO c VALUES (2)",
		"ALTER TABLE c DETACH PARTITION c1 CONCURRENTLY")
	db.Refuses("DELETE FROM p2", "violates foreign key")
	db.Do("DROP TABLE c1", "DELETE FROM p")
}

func TestAttachValidatesForeignKey(t *testing.T) {
	db := servertest.NewDatabase(t, servertest.Start(t), "attached")
	db.Do(partitionedKeys, "CREATE TABLE c1 AS SELECT 9 a; ALTER TABLE c1 ADD FOREIGN KEY (a) REFERENCES p NOT VALID")
	db.Refuses("ALTER TABLE c ATTACH PARTITION c1 DEFAULT", "violates foreign key")
	db.Do("CREATE TABLE c2 (a int REFERENCES p INITIALLY DEFERRED); ALTER TABLE c ATTACH PARTITION c2 DEFAULT", "BEGIN")
	db.Refuses("INSERT INTO c VALUES (9)", "violates foreign key")
}

func TestDetachChecksReferences(t *testing.T) {
	db := servertest.NewDatabase(t, servertest.Start(t), "referenced")
	db.Do("CREATE ROLE al; CREATE SCHEMA AUTHORIZATION al", "SET ROLE al", partitionedKeys, `CREATE TYPE grade AS ENUM ('one');
		CREATE FUNCTION number(grade) RETURNS int LANGUAGE plpgsql AS 'BEGIN ASSERT current_user = ''al''; RETURN 1; END';
		CREATE CAST (grade AS int) WITH FUNCTION number AS IMPLICIT;
		CREATE TABLE g (g grade); CREATE TABLE heir () INHERITS (g); INSERT INTO g VALUES ('one'); INSERT INTO heir TABLE g;
		ALTER TABLE g ADD FOREIGN KEY (g) REFERENCES p, ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY`, "RESET ROLE")
	db.Refuses("ALTER TABLE al.p DETACH PARTITION al.p1", "violates foreign key")
	db.Do("DELETE FROM ONLY al.g", "ALTER TABLE al.p DETACH PARTITION al.p1")
}
