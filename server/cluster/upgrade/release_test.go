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
	for database, want := range map[string]string{"words/b": "off", "copied": "off", "fresh": "auto"} {
		connect(t, n, database).Want("SELECT coalesce(current_setting('datapunk.api_session_user_checked', true), 'auto')", want)
	}
	// Nodes of release 0.5 read the entry during a rolling upgrade.
	n.Want("SELECT setconfig FROM pg_db_role_setting JOIN pg_database d ON d.oid = setdatabase WHERE datname = 'copied'", "{datapunk.compatible_release=unknown}")
}

func TestRelationSizeInOldDatabase(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := startOld(t)
	n.Run("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t SELECT generate_series(1, 3000)")
	n.Want("SELECT count(*) FROM t WHERE ctid < format('(%s,0)', pg_relation_size('t') / 8192)::tid", "3000")
}
