package dbimport_test

import (
	"strings"
	"testing"

	"datapunk/server/nodetest"
)

func TestMySQLFilter(t *testing.T) {
	t.Parallel()
	m := nodetest.StartMariaDB(t, "--log-bin=log", "--binlog-format=ROW")
	m.Run(`CREATE DATABASE app; USE app; CREATE TABLE log (id int PRIMARY KEY); CREATE VIEW v AS SELECT * FROM log;
		CREATE TABLE t (id int PRIMARY KEY, FOREIGN KEY (id) REFERENCES log (id));
		CREATE TABLE log_line (id int PRIMARY KEY, FOREIGN KEY (id) REFERENCES log (id) ON DELETE CASCADE)`)
	d, url := newTarget(t, nodetest.Start(t), "d"), "mysql://root@"+m.Address+"/app"
	d.refuses("matches no table", url, "--include-table=u")
	d.refuses("cascade", url, "--follow", "--exclude-table=log")
	d.reports(d.status(url, "--exclude-table=log*"), "FOREIGN KEY", "view v", "tables: 1")
	m.Run("USE app; CREATE TABLE log2 (id int); INSERT INTO log VALUES (1); INSERT INTO t VALUES (1)")
	if out := d.imports(url, "--cutover"); strings.Contains(out, "not imported") {
		t.Error(out)
	}
	d.Want("SELECT id, to_regclass('log') FROM t", "1|NULL")
}
