package compatibility

import (
	"testing"

	"datapunk/server/nodetest"
)

// PostgreSQL would apply the parent's expression to the child's rows.
func TestChildCannotOverrideVirtualColumn(t *testing.T) {
	n := nodetest.Start(t)
	n.Run(`CREATE TABLE p (a int, b int GENERATED ALWAYS AS (a + 1)); CREATE TABLE same () INHERITS (p);
		CREATE TABLE other (a int, b int GENERATED ALWAYS AS (-a)); CREATE TABLE parted (LIKE p INCLUDING GENERATED) PARTITION BY LIST (a)`)
	for _, sql := range []string{
		"CREATE TABLE c (b int GENERATED ALWAYS AS (-a)) INHERITS (p)",
		"CREATE TABLE c PARTITION OF parted (b GENERATED ALWAYS AS (-a)) DEFAULT",
		"ALTER TABLE other INHERIT p",
		"ALTER TABLE parted ATTACH PARTITION other DEFAULT",
		"ALTER TABLE same ALTER b SET EXPRESSION AS (-a)",
		"ALTER TABLE ONLY p ALTER b SET EXPRESSION AS (-a)",
	} {
		n.Fails(sql, "0A000")
	}
	n.Run("ALTER TABLE p ALTER b SET EXPRESSION AS (-a); ALTER TABLE other INHERIT p")
}

// An index never returns a deleted row, even if a function in it has changed its results.
func TestIndexOnChangedFunction(t *testing.T) {
	n := nodetest.Start(t)
	n.Run(`CREATE TYPE mood AS ENUM ('sad', 'glad'); CREATE FUNCTION label(mood) RETURNS text IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN $1::text; END';
		CREATE TABLE t (id int PRIMARY KEY, m mood); CREATE INDEX ON t (label(m)); INSERT INTO t VALUES (1, 'sad');
		INSERT INTO t SELECT generate_series(2, 1000), 'glad'; ANALYZE t`)
	n.Run("ALTER TYPE mood RENAME VALUE 'sad' TO 'blue'")
	n.Want("SELECT id FROM t WHERE label(m) = 'blue'", "1")
	n.Run("CREATE OR REPLACE FUNCTION label(mood) RETURNS text IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN upper($1::text); END'")
	n.Run("DELETE FROM t")
	n.Run("CALL datapunk.check()")
	n.Want("SELECT count(*) FROM t WHERE label(m) = 'blue'", "0")
}

// A session with another time zone computes other keys, and still replaces and removes the right entries.
func TestIndexOnFunctionOfSettings(t *testing.T) {
	n := nodetest.Start(t)
	n.Run(`SET timezone = 'Europe/Berlin'; SET work_mem = 64;
		CREATE FUNCTION day(timestamptz) RETURNS date IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN $1::date; END';
		CREATE TABLE t (id int PRIMARY KEY, at timestamptz, note text);
		INSERT INTO t SELECT g, timestamptz '2024-01-01 00:30' - g * interval '1 day' FROM generate_series(1, 3000) g;
		CREATE UNIQUE INDEX ON t (day(at)); CREATE INDEX ON t (day(at)) INCLUDE (note); CREATE INDEX ON t USING hash (day(at));
		CREATE INDEX ON t (id) WHERE day(at) < '2023-12-31' OR id = 0`)
	n.Run("SET timezone = 'UTC'; DELETE FROM t WHERE id % 3 = 1")
	n.Run("UPDATE t SET at = at + interval '12 hours', note = 'noon' WHERE id % 3 = 2; UPDATE t SET id = -id, at = at + interval '12 hours' WHERE id = 3")
	n.Run("SET timezone = 'Europe/Berlin'; SET enable_seqscan = off")
	n.Want("SELECT count(*), count(note) FROM t WHERE day(at) < '2024-01-01'", "2000|1000")
	n.Run("ALTER DATABASE postgres SET timezone FROM CURRENT")
	n.Run("CALL datapunk.check()")
}
