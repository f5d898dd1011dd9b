package serverlog_test

import (
	"testing"

	_ "datapunk/feature/operate/serverlog"
	"datapunk/server/nodetest"
)

func TestLog(t *testing.T) {
	t.Parallel()
	n := nodetest.Start(t)
	n.Run("CREATE TABLE t (id int PRIMARY KEY); CREATE ROLE watcher LOGIN IN ROLE pg_monitor, pg_read_all_data")
	n.Fails("INSERT INTO t VALUES (1), (1)", "23505")
	n.Want("SELECT error_severity, user_name, database_name, pid = pg_backend_pid(), detail, query FROM datapunk.log WHERE sqlstate = '23505'",
		"ERROR|postgres|postgres|t|Key (id)=(1) already exists.|INSERT INTO t VALUES (1), (1)")

	watcher := n.As("watcher")
	watcher.Fails("TABLE datapunk.log", "42501")
	n.Run("GRANT SELECT ON datapunk.log TO watcher")
	watcher.Want("SELECT user_name FROM datapunk.log WHERE sqlstate = '42501'", "watcher")

	n.Run("DO $$BEGIN FOR i IN 1..200 LOOP RAISE LOG '% %', i, repeat('€', 20000); END LOOP; END$$")
	n.Want(`SELECT sum(octet_length(message)) BETWEEN 3 << 20 AND 4 << 20, bool_or(message LIKE '200 €%...'), bool_or(message LIKE '1 %')
		FROM datapunk.log`, "t|t|f")
}
