package execution

import (
	"testing"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

func TestPrimaryKeyAsIndex(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t, "autovacuum=off")
	n.Run("CREATE TABLE t AS SELECT -g AS id, g % 1000 AS k, nullif(g, 7) AS holes FROM generate_series(1, 100000) g; CREATE INDEX i ON t (k)")
	const add, sorted, unsorted = "ALTER TABLE t ADD PRIMARY KEY (id);", "-100000", "-1"
	for sql, first := range map[string]string{
		add:                   unsorted,
		"DROP INDEX i;" + add: sorted,
		"SET LOCAL check_function_bodies = off;" + add:                      sorted,
		"SET LOCAL datapunk.disabled_optimizations = 'key-as-index';" + add: sorted,
		"ALTER TABLE t SET (datapunk.organization = key);" + add:            sorted,
		add + "ALTER TABLE t SET (datapunk.organization = key);":            sorted,
	} {
		n.Run("BEGIN;" + sql)
		if got := n.Run("SELECT id FROM t WHERE holes IS DISTINCT FROM 0 LIMIT 1"); got != first {
			t.Errorf("after %s the first row is %s", sql, got)
		}
		n.Run("ROLLBACK")
	}
	n.Fails("ALTER TABLE t ADD PRIMARY KEY (k)", "could not create unique index")
	n.Fails("ALTER TABLE t ADD PRIMARY KEY (holes)", "contains null values")
	n.Run(add + "CREATE TABLE child (t int REFERENCES t ON DELETE CASCADE); INSERT INTO child VALUES (-5), (-6); DELETE FROM t WHERE id = -5")
	n.Restart()
	n.Fails("INSERT INTO t VALUES (-6)", "t_pkey")
	n.Fails("INSERT INTO t VALUES (NULL)", "23502")
	n.Want("SELECT t, k FROM child JOIN t ON id = child.t", "-6|6")
	n.Want("SELECT reloptions IS NULL FROM pg_class WHERE relname = 't'", "t")
}
