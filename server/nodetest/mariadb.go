package nodetest

import (
	"fmt"
	"os/exec"
	"os/user"
	"slices"
	"strings"
	"testing"
)

// MariaDB is a server whose user root has no password.
type MariaDB struct{ *Daemon }

// StartMariaDB starts one with further options of mariadbd.
func StartMariaDB(t testing.TB, options ...string) MariaDB {
	return MariaDB{StartDaemon(t, func(port, directory string) []string {
		me, err := user.Current()
		Must(t, err)
		shared := []string{"--no-defaults", "--datadir=" + directory, "--tmpdir=" + t.TempDir(), // a starting server deletes the files of others
			"--user=" + me.Username, "--innodb-log-file-size=16M"}
		install := exec.Command("mariadb-install-db", append(shared, "--auth-root-authentication-method=normal", "--skip-test-db")...)
		if out, err := install.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return slices.Concat([]string{"mariadbd"}, shared, []string{"--bind-address=127.0.0.1", "--port=" + port, "--socket=" + directory + "/s"}, options)
	})}
}

// Try runs statements as root and returns their rows, with | between the values.
func (m MariaDB) Try(sql string) (string, error) {
	client := exec.Command("mariadb", "--no-defaults", "-h127.0.0.1", "-P"+m.Port, "-uroot", "-NB", "--default-character-set=utf8mb4")
	client.Stdin = strings.NewReader(sql)
	out, err := client.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%w: %s", err, out)
	}
	return strings.ReplaceAll(strings.TrimSuffix(string(out), "\n"), "\t", "|"), nil
}

// Run is Try for statements that have to succeed.
func (m MariaDB) Run(sql string) string {
	m.t.Helper()
	rows, err := m.Try(sql)
	Must(m.t, err)
	return rows
}
