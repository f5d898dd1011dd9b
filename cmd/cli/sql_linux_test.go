package cli

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"datapunk/server/nodetest"
)

func TestShellScript(t *testing.T) {
	t.Parallel()
	n := nodetest.Start(t)
	n.Run("CREATE TABLE t ()")
	for _, c := range []struct{ script, rows, errors string }{
		{"SELECT '\n\\q\n';", "1", ""},
		{"INSERT INTO t SELECT -- not yet;\nWHERE false;", "1", ""},
		{"SELECT 1/0; -- comment", "1", "division by zero"},
		{"INSERT INTO t SELECT\n\\r\n;", "1", ""},
		{"SELEC $$\n\\q\n$$;", "1", "syntax error"},
		{"SELECT E'\\';\n', $a$;\n$a$ AS \";\n\\q\" /* ;\n\\q\n*/;", "1", ""},
		{"SELECT 1/0;", "1", "division by zero"},
		{"-- comment\n\\set ON_ERROR_STOP on\nSELECT 1/0;", "0", "division by zero"},
		{"\\set ON_ERROR_STOP\n\\unknown other", "0", "invalid command"},
		{"SELECT 1/0;\n\\q", "0", "division by zero"},
	} {
		n.Run("TRUNCATE t")
		var stderr strings.Builder
		shell := exec.Command(os.Args[0], "sql", n.URL("postgres", "postgres"))
		shell.Stdin, shell.Stderr = strings.NewReader(c.script+"\nINSERT INTO t SELECT"), &stderr
		if err := shell.Run(); (err == nil) != (c.errors == "") || !strings.Contains(stderr.String(), c.errors) {
			t.Errorf("%q: %v, %q", c.script, err, &stderr)
		}
		n.Want("SELECT count(*) FROM t", c.rows)
	}
}

func TestShellDiscardsUnfinishedStatement(t *testing.T) {
	t.Parallel()
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skip(err)
	}
	defer master.Close()
	must(t, unix.IoctlSetPointerInt(int(master.Fd()), unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetInt(int(master.Fd()), unix.TIOCGPTN)
	must(t, err)
	terminal, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	must(t, err)
	n := nodetest.Start(t)
	n.Run("CREATE TABLE t AS SELECT 1 AS a")
	shell := exec.CommandContext(t.Context(), os.Args[0], "sql", n.URL("postgres", "postgres"))
	shell.Stdin, shell.Stdout = terminal, terminal
	must(t, shell.Start())
	terminal.Close()
	screen := bufio.NewReader(master)
	for _, keys := range []string{"DELETE FROM t\r", "WHERE a = \x03", "INSERT INTO t VALUES (2);\r", "DELETE FROM t\r", "\x04"} {
		_, err := screen.ReadString('>') // the prompt
		must(t, err)
		_, err = master.WriteString(keys)
		must(t, err)
	}
	must(t, shell.Wait())
	n.Want("SELECT a FROM t ORDER BY 1", "1", "2")
}
