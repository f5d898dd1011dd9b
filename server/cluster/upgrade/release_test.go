package upgrade_test

import (
	"testing"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
)

func TestUpgradeSetsRelease(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testUpgradeSetsRelease)
}

func testUpgradeSetsRelease(t *testing.T) {
	const show = "SHOW datapunk.compatible_release"
	n := startOld(t)
	n.Want(show, "0.3")
	n.Await("SELECT count(*) FROM pg_db_role_setting WHERE setconfig = '{datapunk.compatible_release=0.3}'", "3")
	n.Want(readFormat, "datapunk kv 1\n")
	n.Run("CREATE DATABASE copied TEMPLATE words")
	n.Run("CREATE DATABASE fresh")
	words := connect(t, n, "words")
	words.Run("SELECT datapunk.create_alert('a', 'SELECT 1 WHERE false')") // as if release 0.4 had been here
	words.Run("SELECT dolt_branch('b')")
	n.Run("ALTER DATABASE postgres SET datapunk.compatible_release = 0.4")
	n.Restart()
	for database, want := range map[string]string{
		"words": "0.3", "words/b": "0.3", "copied": "0.3", "fresh": "0.4", "postgres": "0.4",
	} {
		connect(t, n, database).Want(show, want)
	}
	n.Run("ALTER DATABASE words RESET ALL")
	connect(t, n, "words").Want(show, "unknown")
}

func TestRelationSizeByRelease(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := startOld(t)
	n.Run("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t SELECT generate_series(1, 3000); ANALYZE t")
	n.Want("SELECT pg_relation_size('t') = pg_table_size('t')", "t")
	const below = "SELECT count(*) FROM t, pg_class WHERE relname = 't' AND t.ctid < format('(%s,0)', "
	n.Want(below+"relpages)::tid", "3000")
	n.Want("SET datapunk.compatible_release = 0.4; "+below+"pg_relation_size('t') / 8192)::tid", "3000")
}
