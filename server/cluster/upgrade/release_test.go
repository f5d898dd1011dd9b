package upgrade_test

import (
	"testing"

	"datapunk/internal/testsize"
)

func TestCopyKeepsReleaseMark(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := startOld(t)
	n.Run("ALTER DATABASE words SET datapunk.compatible_release = unknown; ALTER DATABASE template1 SET datapunk.compatible_release = 0.3")
	n.Run("CREATE DATABASE copied TEMPLATE words")
	n.Run("CREATE DATABASE fresh")
	connect(t, n, "words").Run("SELECT dolt_branch('b')")
	for database, want := range map[string]string{"words/b": "unknown", "copied": "unknown", "fresh": "0.4"} {
		connect(t, n, database).Want("SHOW datapunk.compatible_release", want)
	}
}

func TestRelationSizeInOldDatabase(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := startOld(t)
	n.Run("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t SELECT generate_series(1, 3000)")
	n.Want("SELECT count(*) FROM t WHERE ctid < format('(%s,0)', pg_relation_size('t') / 8192)::tid", "3000")
}
