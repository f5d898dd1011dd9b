package servertest

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"datapunk/server/config"
	"datapunk/server/node"
)

// ServeIfChild must begin each test that calls Process.Start. In the child process it runs the node, and does not return.
func ServeIfChild(t *testing.T) {
	at := strings.Fields(os.Getenv("HISTORY_NODE"))
	if len(at) != 2 {
		return
	}
	n, err := node.Start(context.Background(), config.Options{Data: at[0], Listen: at[1]})
	if err != nil {
		t.Fatal(err)
	}
	fmt.Println("ready")
	for asks := bufio.NewScanner(os.Stdin); asks.Scan(); { // until whoever started it is gone
		fmt.Println(atWork())
	}
	_ = n.Stop()
	t.SkipNow()
}

// atWork names the innermost of our functions in the goroutine that runs a client's text.
func atWork() string {
	all := make([]byte, 4<<20)
	var names []string
	for stack := range strings.SplitSeq(string(all[:runtime.Stack(all, true)]), "\n\n") {
		if strings.Contains(stack, "(*logged).Simple") {
			for _, m := range regexp.MustCompile(`(?m)^datapunk/(?:\w+/)*(\S+)\(`).FindAllStringSubmatch(stack, -1) {
				if len(names) < 8 && !slices.Contains(names, m[1]) {
					names = append(names, m[1])
				}
			}
		}
	}
	return strings.Join(names, " < ")
}

// FreeAddress finds a free port.
func FreeAddress(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}

// Process is a node in a process of its own, which a test can kill.
type Process struct {
	T            *testing.T
	Dir, Address string
	node         *exec.Cmd
	Stdin        io.Writer // a line asks the node where it is at work
	Stdout       *bufio.Reader
}

// Start starts the node, by running the current test again in a child process. See ServeIfChild.
func (p *Process) Start() {
	if historyBinary != "" { // connect waits for it
		p.node = exec.Command(historyBinary, "start", "--data", p.Dir, "--listen", p.Address, "--socket", "")
		if err := p.node.Start(); err != nil {
			p.T.Fatal(err)
		}
		return
	}
	test, _, _ := strings.Cut(p.T.Name(), "/")
	cmd := exec.Command(os.Args[0], "-test.run=^"+test+"$", "-test.timeout=0")
	cmd.Env = append(os.Environ(), "HISTORY_NODE="+p.Dir+" "+p.Address)
	in, err := cmd.StdinPipe()
	if err != nil {
		p.T.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		p.T.Fatal(err)
	}
	p.node, p.Stdin, p.Stdout = cmd, in, bufio.NewReader(out)
	if text, _ := p.Stdout.ReadString('\n'); text != "ready\n" {
		p.T.Fatalf("the node did not start: %s", text)
	}
}

// Kill ends the node with SIGKILL.
func (p *Process) Kill() {
	_ = p.node.Process.Kill()
	_ = p.node.Wait()
}
