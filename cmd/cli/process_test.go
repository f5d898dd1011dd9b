package cli

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"datapunk/server/nodetest"
)

// TestMain lets the test binary stand in for the command.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && !strings.HasPrefix(os.Args[1], "-") {
		Main()
		return
	}
	os.Exit(m.Run())
}

var must = nodetest.Must

// process is a node that can be killed.
type process struct {
	*nodetest.Conn
	t                  *testing.T
	data, address, log string
	cmd                *exec.Cmd
	exited             chan struct{}
}

func newProcess(t *testing.T, data string) *process {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer l.Close()
	p := &process{t: t, data: data, address: l.Addr().String(), log: filepath.Join(t.TempDir(), "log")}
	t.Cleanup(func() {
		if p.stop(syscall.SIGKILL); t.Failed() {
			t.Log(p.output())
		}
	})
	return p
}

func (p *process) url() string {
	return "postgres://postgres@" + p.address + "/postgres?sslmode=disable"
}

func (p *process) output() string {
	text, _ := os.ReadFile(p.log)
	return string(text)
}

// launch starts the node, and waits until it has printed a text.
func (p *process) launch(until string, flags ...string) {
	p.t.Helper()
	log, err := os.Create(p.log)
	must(p.t, err)
	defer log.Close()
	p.cmd = exec.Command(os.Args[0], append([]string{"start", "--data", p.data, "--listen", p.address, "--socket", "", "--memory", "256MB"}, flags...)...)
	p.cmd.Stderr, p.exited = log, make(chan struct{})
	must(p.t, p.cmd.Start())
	go func() { _ = p.cmd.Wait(); close(p.exited) }()
	for ended := false; !strings.Contains(p.output(), until); {
		if ended {
			p.t.Fatalf("the node has exited without printing %q", until)
		}
		select {
		case <-p.exited:
			ended = true
		case <-time.After(time.Millisecond):
		}
	}
}

func (p *process) start(flags ...string) *process {
	p.t.Helper()
	p.launch("ready on", flags...)
	p.Conn = nodetest.Connect(p.t, p.url())
	return p
}

func (p *process) stop(signal syscall.Signal) {
	if p.cmd != nil {
		_ = p.cmd.Process.Signal(signal)
		<-p.exited
	}
}
