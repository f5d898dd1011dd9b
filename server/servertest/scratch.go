package servertest

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"datapunk/server/nodetest"
)

// postgresBin is where Debian keeps the server of PostgreSQL 15.
const postgresBin = "/usr/lib/postgresql/15/bin"

var scratchBin = cmp.Or(os.Getenv("DATAPUNK_TEST_POSTGRES"), postgresBin)

// ScratchPostgres returns the URL of a PostgreSQL: that of -oracle, or a scratch one, stopped
// when the test ends. The test is skipped where there is none.
func ScratchPostgres(t *testing.T) string {
	t.Helper()
	if *OracleURL != "" {
		return *OracleURL
	}
	if _, err := os.Stat(filepath.Join(scratchBin, "initdb")); err != nil {
		t.Skip("needs initdb")
	}
	dir, err := os.MkdirTemp("", "postgres")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	var as *syscall.SysProcAttr
	if os.Getuid() == 0 { // the server refuses to be root
		who, err := user.Lookup("postgres")
		if err != nil {
			t.Skip("needs initdb, and its user postgres")
		}
		uid, _ := strconv.Atoi(who.Uid)
		gid, _ := strconv.Atoi(who.Gid)
		if err := os.Chown(dir, uid, gid); err != nil {
			t.Fatal(err)
		}
		as = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}}
	}
	run := func(name string, args ...string) {
		t.Helper()
		cmd := exec.Command(filepath.Join(scratchBin, name), args...)
		cmd.SysProcAttr, cmd.Dir = as, dir
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", name, err, out)
		}
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	port := l.Addr().(*net.TCPAddr).Port
	l.Close()
	data := filepath.Join(dir, "data")
	run("initdb", "-D", data, "-U", "postgres", "-E", "UTF8", "--locale=C", "--lc-collate="+cmp.Or(nodetest.Locale, "C"),
		"--lc-ctype="+cmp.Or(nodetest.Locale, "C.UTF-8"), "-A", "trust", "--no-sync")
	run("pg_ctl", "-D", data, "-w", "-l", filepath.Join(dir, "log"), "-o",
		fmt.Sprintf("-p %d -k %s -c listen_addresses=127.0.0.1 -c fsync=off -c timezone=%s", port, dir, nodetest.TimeZone), "start")
	t.Cleanup(func() { run("pg_ctl", "-D", data, "-m", "immediate", "stop") })
	return fmt.Sprintf("postgres://postgres@127.0.0.1:%d/postgres?sslmode=disable", port)
}
