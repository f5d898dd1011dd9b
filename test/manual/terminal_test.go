package manual

import (
	"bufio"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

// patience bounds the wait for a step, so that a hang fails with the output so far.
const patience = 3 * time.Minute

// terminal is a bash in an empty directory, with datapunk in its PATH and none of the user's settings.
type terminal struct {
	t         *testing.T
	directory string
	input     io.Writer
	pipe      *os.File
	output    *bufio.Reader
}

func openTerminal(t *testing.T) *terminal {
	bin, directory := t.TempDir(), t.TempDir()
	nodetest.Must(t, os.Symlink(servertest.Binary(t), filepath.Join(bin, "datapunk")))
	reader, writer, err := os.Pipe()
	nodetest.Must(t, err)
	defer writer.Close()
	bash := exec.Command("bash", "-eu", "-o", "pipefail")
	bash.Dir, bash.Stdout, bash.Stderr = directory, writer, writer
	bash.Env = []string{"PATH=" + bin + ":" + os.Getenv("PATH"), "HOME=" + directory, "TMPDIR=" + directory,
		"GOGC=" + os.Getenv("GOGC"), "GOCOVERDIR=" + os.Getenv("GOCOVERDIR")}
	bash.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	input, err := bash.StdinPipe()
	nodetest.Must(t, err)
	nodetest.Must(t, bash.Start())
	t.Cleanup(func() {
		_ = syscall.Kill(-bash.Process.Pid, syscall.SIGKILL) // also the nodes that a failed step has left
		_ = bash.Wait()
		reader.Close()
	})
	return &terminal{t: t, directory: directory, input: input, pipe: reader, output: bufio.NewReader(reader)}
}

// run returns the output of commands, all of which must succeed.
func (term *terminal) run(commands string) string {
	const end = "-- end of step --"
	return term.runUntil("{\n"+commands+"\n} </dev/null; echo '"+end+"'", end)
}

// runUntil sends commands and returns what is printed before a marker, without spaces at the ends of lines.
func (term *terminal) runUntil(commands, marker string) string {
	nodetest.Must(term.t, term.pipe.SetReadDeadline(time.Now().Add(patience)))
	// The trap stops background nodes after a failure: they would keep the pipe open.
	_, err := io.WriteString(term.input, "trap 'kill 0' EXIT\n"+commands+"\n")
	nodetest.Must(term.t, err)
	var output string
	for {
		line, err := term.output.ReadString('\n')
		if err != nil {
			term.t.Fatalf("%s\nfailed (%v) after printing\n%s", commands, err, output+line)
		}
		if last, _, found := strings.Cut(line, marker); found {
			return strings.Trim(output+last, "\n")
		}
		output += strings.TrimRight(line, " \n") + "\n"
	}
}

// portsTried keeps parallel tests from choosing the same port.
var portsTried atomic.Int32

// listen occupies a free port until the listener is closed. The port is below the ephemeral range, so the kernel does not give it
// to another test while its node is down.
func listen(t *testing.T) (listener net.Listener, port string) {
	var err error
	for range 100 {
		port = strconv.Itoa(10000 + (os.Getpid()*100+int(portsTried.Add(1)))%10000)
		if listener, err = net.Listen("tcp", "127.0.0.1:"+port); err == nil {
			break
		}
	}
	nodetest.Must(t, err)
	return listener, port
}
