package history_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"datapunk/internal/testsize"
)

// largeTable returns a script that creates a table with n columns, checks and policies besides its key.
func largeTable(name string, n int) string {
	columns, policies := "", ""
	for i := range n {
		columns += fmt.Sprintf(", c%d int DEFAULT %[1]d CHECK (c%[1]d >= 0)", i)
		policies += fmt.Sprintf("; CREATE POLICY p%d ON %s USING (c%[1]d > 0)", i, name)
	}
	return "CREATE TABLE " + name + " (id serial PRIMARY KEY, plain int REFERENCES " + name + columns + ")" + policies
}

func TestUndoOnLargeTable(t *testing.T) {
	testsize.Slow(t)
	c := start(t)
	c.Run(largeTable("t", 40) + "; CREATE TABLE child () INHERITS (t); CREATE VIEW v AS SELECT c1 FROM t")
	const last = " FROM datapunk.ddl_history ORDER BY id DESC LIMIT 1"
	for _, sql := range []string{
		"ALTER TABLE t ADD x serial UNIQUE CHECK (x > c1)", "ALTER TABLE t DROP c2 CASCADE", "ALTER TABLE t RENAME c3 TO y", "ALTER TABLE t ALTER plain TYPE bigint",
		"ALTER TABLE t ALTER c4 SET DEFAULT 7, ALTER c5 DROP DEFAULT, ALTER c6 SET NOT NULL", "ALTER POLICY p7 ON t USING (c8 > 1)", "DROP POLICY p9 ON t",
		"COMMENT ON COLUMN t.c10 IS 'x'", "COMMENT ON POLICY p10 ON t IS 'x'", "GRANT SELECT (c11) ON t TO alice", "ALTER TABLE t OWNER TO alice",
		"ALTER TABLE t RENAME TO u", "CREATE INDEX ON t (c12)", "ALTER TABLE t ADD FOREIGN KEY (c13) REFERENCES t", "ALTER TABLE t DROP CONSTRAINT t_c14_check",
	} {
		before := c.describe("postgres")
		c.Run(sql)
		undo := c.Run("SELECT undo" + last)
		c.Run(undo)
		if !strings.Contains(sql, "DROP c2") { // the column comes back in another position
			c.wantSchema("postgres", before, sql+"\n"+undo)
		}
	}
	c.Want("ALTER TABLE t DISABLE TRIGGER ALL; SELECT command, object, undo"+last, "ALTER TABLE|NULL|NULL")
}

// The definitions that are assembled from cached parts equal those of a statement on the table itself, which prints all of it.
func TestWholeDefinitionsOfLargeTable(t *testing.T) {
	testsize.Slow(t)
	c := start(t)
	c.Run(largeTable("t", 40) + `; CREATE SCHEMA s; CREATE TYPE s.mood AS ENUM ('calm'); CREATE TABLE s.other (k int PRIMARY KEY); CREATE SEQUENCE s.counter;
		CREATE FUNCTION s.f(int) RETURNS int IMMUTABLE LANGUAGE sql RETURN 1; CREATE COLLATION s.bytewise (locale = 'C');
		ALTER TABLE t ADD m s.mood[] DEFAULT '{calm}', ADD o int NOT NULL REFERENCES s.other CHECK (s.f(o) < nextval('s.counter')), ADD late int DEFAULT s.f(1),
			ADD g int GENERATED ALWAYS AS (c1 + 1) STORED, ADD n regnamespace DEFAULT 's', ADD word text COLLATE s.bytewise, ADD i int GENERATED ALWAYS AS IDENTITY;
		CREATE POLICY q ON t TO bob USING (c1 IN (SELECT k FROM s.other)); GRANT SELECT (c2) ON t TO bob; COMMENT ON COLUMN t.c3 IS 'a'`)
	const last = " FROM datapunk.ddl_history ORDER BY id DESC LIMIT 1"
	whole := func() string {
		defer c.Run("ROLLBACK")
		return c.Run("BEGIN; COMMENT ON TABLE t IS 'x'; SELECT definition_before" + last)
	}
	for i, sql := range []string{"SELECT", "SELECT",
		"ALTER TABLE t RENAME c1 TO renamed", "ALTER TYPE s.mood RENAME VALUE 'calm' TO 'quiet'", "ALTER TYPE s.mood RENAME TO temper", "ALTER FUNCTION s.f RENAME TO g",
		"ALTER TABLE s.other RENAME k TO key", "ALTER TABLE s.other RENAME TO another", "ALTER SEQUENCE s.counter RENAME TO ticks", "ALTER INDEX t_pkey RENAME TO key",
		"ALTER COLLATION s.bytewise RENAME TO plain", "ALTER SCHEMA s RENAME TO z", "ALTER ROLE bob RENAME TO carol", "COMMENT ON COLUMN t.c3 IS 'b'",
		"ALTER TABLE t OWNER TO alice", "ALTER TABLE t DROP c4 CASCADE", "ALTER TABLE t ALTER o TYPE smallint", "BEGIN; ALTER TABLE t ADD x int CHECK (x > 0); ROLLBACK",
		"ALTER TABLE t ADD y int CHECK (y > 0)", "ALTER POLICY p5 ON t USING (y > 1)", "ALTER TABLE t ALTER c6 SET DEFAULT 1",
	} {
		c.Run(sql)
		want := whole()
		c.Run(fmt.Sprint("ALTER TABLE t ALTER plain SET STATISTICS ", i+1))
		if want += "|" + whole(); !strings.Contains(want, "c39 integer") {
			t.Fatalf("after %s the whole definitions are\n%s", sql, want)
		} else if got := c.Run("SELECT definition_before, definition_after" + last); got != want {
			t.Fatalf("after %s:\n%s\nwant\n%s", sql, got, want)
		}
	}
}

// TestCostOnLargeTable compares the allocations of a statement with those of printing its table once.
func TestCostOnLargeTable(t *testing.T) {
	testsize.Slow(t)
	c := start(t)
	c.Run(largeTable("t", 300))
	allocations := func(sql string) uint64 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		c.Run(sql)
		runtime.ReadMemStats(&after)
		return after.Mallocs - before.Mallocs
	}
	c.Run("ALTER TABLE t ADD first int") // prints the table once
	whole := allocations("SELECT length(pg_get_tabledef('t'))")
	for _, sql := range []string{"ALTER TABLE t DISABLE TRIGGER ALL", "ALTER TABLE t ADD x int", "CREATE POLICY q ON t USING (true)"} {
		if n := allocations(sql); n > whole/4 {
			t.Errorf("%s: %d allocations, and %d to print the table", sql, n, whole)
		}
	}
}
