package nodetest

import (
	"os"
	"os/exec"
	"os/user"
	"slices"
	"testing"
)

// StartMySQL starts the server that the variable MYSQLD names, with further options. MariaDB's client serves it too.
func StartMySQL(t testing.TB, options ...string) MariaDB {
	return MariaDB{StartDaemon(t, func(port, directory string) []string {
		me, err := user.Current()
		Must(t, err)
		shared := []string{os.Getenv("MYSQLD"), "--no-defaults", "--datadir=" + directory, "--tmpdir=" + t.TempDir(), "--user=" + me.Username,
			"--innodb-redo-log-capacity=16M", "--performance-schema=0"}
		if out, err := exec.Command(shared[0], append(shared[1:], "--initialize-insecure")...).CombinedOutput(); err != nil {
			t.Fatalf("MYSQLD=%s: %v: %s", shared[0], err, out)
		}
		return slices.Concat(shared, []string{"--bind-address=127.0.0.1", "--port=" + port, "--socket=s", "--loose-mysqlx=0"}, options)
	})}
}

// EachMySQL runs a test in parallel on MariaDB and on MySQL, with a row log.
func EachMySQL(t *testing.T, test func(*testing.T, MariaDB)) {
	t.Parallel()
	for name, start := range map[string]func(testing.TB, ...string) MariaDB{"MariaDB": StartMariaDB, "MySQL": StartMySQL} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, start(t, "--log-bin=log", "--binlog-format=ROW", "--character-set-server=utf8mb4", "--default-time-zone=+05:30",
				"--sync-binlog=0", "--innodb-flush-log-at-trx-commit=2"))
		})
	}
}
