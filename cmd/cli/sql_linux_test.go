package cli

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

// terminalShell is an interactive shell on a pseudo-terminal.
type terminalShell struct {
	*exec.Cmd
	t      *testing.T
	keys   *os.File
	screen *bufio.Reader
}

func startTerminalShell(t *testing.T, home string, args ...string) *terminalShell {
	s := startOnTerminal(t, home, append([]string{"sql"}, args...)...)
	s.press("", editing)
	return s
}

func startOnTerminal(t *testing.T, home string, args ...string) *terminalShell {
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skip(err)
	}
	t.Cleanup(func() { master.Close() })
	must(t, unix.IoctlSetPointerInt(int(master.Fd()), unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetInt(int(master.Fd()), unix.TIOCGPTN)
	must(t, err)
	terminal, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	must(t, err)
	must(t, unix.IoctlSetWinsize(int(master.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 24, Col: 80}))
	s := &terminalShell{exec.CommandContext(t.Context(), os.Args[0], args...), t, master, bufio.NewReader(master)}
	s.Env = []string{"HOME=" + home, "TMPDIR=" + home, "PATH=" + os.Getenv("PATH"), "TERM=xterm", "PAGER=sed s/^/paged:/", "EDITOR=sed -i s/20/21/",
		"DATAPUNK_TEST_PACKAGE=" + os.Getenv("DATAPUNK_TEST_PACKAGE")}
	s.Stdin, s.Stdout, s.Stderr, s.SysProcAttr = terminal, terminal, terminal, &syscall.SysProcAttr{Setsid: true, Setctty: true}
	must(t, s.Start())
	must(t, terminal.Close()) // so that reads fail once the shell has ended
	return s
}

// editing is printed when the editor has taken over the terminal.
const editing = "\x1b[?2004h"

// press types keys, and waits for each text in turn.
func (s *terminalShell) press(keys string, texts ...string) {
	s.t.Helper()
	defer time.AfterFunc(time.Minute, func() { _ = s.Process.Kill() }).Stop()
	_, err := s.keys.WriteString(keys)
	must(s.t, err)
	for _, text := range texts {
		for seen := []byte(nil); !bytes.HasSuffix(seen, []byte(text)); {
			c, err := s.screen.ReadByte()
			if seen = append(seen, c); err != nil {
				s.t.Fatalf("no %q after %q: %q", text, keys, seen[max(len(seen)-1000, 0):])
			}
		}
	}
}

// enter types the rest of a line, and waits for some texts and the next prompt.
func (s *terminalShell) enter(keys string, texts ...string) {
	s.t.Helper()
	s.press(keys+"\r", append(texts, editing)...)
}

func TestShellDiscardsUnfinishedStatement(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run("CREATE TABLE t AS SELECT 1 AS a")
	s := startTerminalShell(t, t.TempDir(), n.URL("postgres", "postgres"))
	s.enter("DELETE FROM t")
	s.press("WHERE a = \x03", editing)
	s.enter("INSERT INTO t VALUES (2);")
	s.press("SELECT pg_sleep(600); DELETE FROM t;\rDELETE FROM t;\r", "\x1b[?2004l")
	n.Await("SELECT count(*) FROM pg_stat_activity WHERE query LIKE 'SELECT pg_sleep%'", "1")
	s.press("\x03", "canceling statement", editing)
	s.enter("DELETE FROM t")
	s.press("\x04")
	must(t, s.Wait())
	n.Want("SELECT a FROM t ORDER BY 1", "1", "2")
}

// On a slow link or a busy machine, the keys after Ctrl-C arrive in the same read.
func TestShellKeysInOneRead(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run("CREATE TABLE t AS SELECT 1 AS a")
	s := startTerminalShell(t, t.TempDir(), n.URL("postgres", "postgres"))
	s.enter("DELETE FROM t\x03\r;SELECT 6 * 700;", "4200")
	n.Want("TABLE t", "1")
	const search, shiftF3 = "\x12", "\x1b[1;2R"
	for _, keys := range []string{"DELETE\x03", search + "SEL\x03", search + "none\x03", shiftF3} {
		s.enter(keys+"SELECT 7 * 700;", "4900")
	}
}

func TestShellCompletion(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	n := nodetest.Start(t)
	n.Run(`CREATE SCHEMA shop; CREATE TABLE shop."Größen" (weight int)`)
	s := startTerminalShell(t, t.TempDir(), n.URL("postgres", "postgres"))
	s.enter("BEGIN ISOLATION LEVEL REPEATABLE READ;")
	for _, step := range [][2]string{{"SEL", "SELECT "}, {"sum(weight) fr", "from "}, {"sho", "shop."}, {"grö", `shop."Größen" `}, {"g WHERE g.", "g.weight "},
		{"> width_b", "width_bucket("}} {
		s.press(step[0]+"\t", step[1])
	}
	n.Run(`INSERT INTO shop."Größen" VALUES (4711)`) // visible only if completion has taken no snapshot
	s.enter("1, 0, 2, 2);", "4711")
	s.press("\\conni\t", `\conninfo`)
}

func TestShellAtTerminal(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	home := t.TempDir()
	s := startTerminalShell(t, home, "--data", home+"/data")
	s.enter("\x1b[200~CREATE TABLE t (a int,\r\tb text);\rCOPY t FROM stdin;\r1\tx\r\\.\x1b[201~", "COPY 1")
	s.enter("COPY t FROM stdin;\r2\ty\r\\.", "COPY 1")
	s.enter("SELECT length('"+strings.Repeat("日", 700)+"');", " 700\r\n") // spans several reads
	s.enter("SELECT generate_series(1, 30);", "paged:(30 rows)")
	s.enter("COPY (SELECT chr(27)) TO stdout;", `\x1B`)
	s.enter("CREATE ROLE app PASSWORD")
	s.enter("'hunter2';", "CREATE ROLE")
	s.press("\\password app\r", "Enter new")
	s.press("hunter2\r", "again")
	s.enter("hunter2")
	s.enter("SELECT 20 * 200")
	s.enter(`; \e`, "4000", "4200")
	must(t, s.Process.Signal(syscall.SIGTERM))
	if _ = s.Wait(); s.ProcessState.ExitCode() != 1 {
		t.Errorf("SIGTERM: %v", s.ProcessState)
	}
	if history := readText(t, home+"/.datapunk_history"); strings.Contains(history, "hunter2") {
		t.Errorf("the history has a password: %s", history)
	}
	s = startTerminalShell(t, home, "--data", home+"/data")
	s.enter("\x1b[A", "4200")
	s.enter("TABLE t;", "(2 rows)")
	s.press("\\q\r")
	must(t, s.Wait())
}
