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
	c.Want("ALTER TABLE ONLY t ALTER c20 SET DEFAULT 1; SELECT object, definition_before, definition_after"+last,
		"table public.t|ALTER TABLE ONLY public.t ALTER COLUMN c20 SET DEFAULT 20;|ALTER TABLE ONLY public.t ALTER COLUMN c20 SET DEFAULT 1;")
	c.Want("ALTER TABLE t DISABLE TRIGGER ALL; SELECT command, object, undo"+last, "ALTER TABLE|NULL|NULL")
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
	whole := allocations("SELECT length(pg_get_tabledef('t'))")
	for _, sql := range []string{"ALTER TABLE t DISABLE TRIGGER ALL", "ALTER TABLE t ADD x int", "CREATE POLICY q ON t USING (true)"} {
		if n := allocations(sql); n > whole/4 {
			t.Errorf("%s: %d allocations, and %d to print the table", sql, n, whole)
		}
	}
}
