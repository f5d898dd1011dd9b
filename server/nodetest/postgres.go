package nodetest

import (
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

// Postgres is a PostgreSQL server that trusts all local users. Stop it with SIGQUIT for a crash: SIGKILL leaves its children.
type Postgres struct{ *Daemon }

// StartPostgres starts one. settings are written name=value.
func StartPostgres(t testing.TB, settings ...string) Postgres {
	p := Postgres{StartDaemon(t, func(port, directory string) []string {
		var as []string
		if os.Getuid() == 0 { // which it refuses
			as = []string{"setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"}
			Must(t, os.Chmod(filepath.Dir(directory), 0o755))
			Must(t, exec.Command("chown", "postgres", directory).Run())
		}
		initdb := append(as, "initdb", "-N", "-A", "trust", "-U", "postgres", "-E", "UTF8", "--locale=C", directory)
		if out, err := exec.Command(initdb[0], initdb[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		command := append(as, "postgres", "-F", "-D", directory, "-h", "127.0.0.1", "-p", port, "-k", "")
		for _, s := range settings {
			command = append(command, "-c", s)
		}
		return command
	})}
	t.Cleanup(func() { p.Stop(syscall.SIGQUIT) })
	return p
}

// URL returns a connection string for the superuser.
func (p Postgres) URL(database string) string {
	return "postgres://postgres@" + p.Address + "/" + database + "?sslmode=disable"
}

// Connect waits for the end of recovery and connects as the superuser.
func (p Postgres) Connect(database string) *Conn {
	for end := time.Now().Add(patience); time.Now().Before(end) && exec.Command("pg_isready", "-d", p.URL(database)).Run() != nil; {
		time.Sleep(20 * time.Millisecond)
	}
	return Connect(p.t, p.URL(database))
}
