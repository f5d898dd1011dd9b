package branches

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"datapunk/server/nodetest"
)

// system is the nodes under test.
type system interface {
	// url connects to a database by any node that is up.
	url(database string) string
	// followers connects to it at each node, without going through the leader.
	followers(database string) []string
	// fail stops the leader and returns when writes work again.
	fail()
}

type oneNode struct{ *nodetest.Node }

func (n oneNode) url(database string) string { return n.URL("postgres", database) }
func (oneNode) followers(string) []string    { return nil }
func (n oneNode) fail()                      { n.Restart() }

type cluster struct {
	t           *testing.T
	binary, dir string
	addresses   [3]string
	processes   [3]*exec.Cmd
}

func startCluster(t *testing.T, binary string) *cluster {
	c := &cluster{t: t, binary: binary, dir: t.TempDir()}
	for i := range c.addresses {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		nodetest.Must(t, err)
		c.addresses[i] = l.Addr().String()
		nodetest.Must(t, l.Close())
	}
	t.Cleanup(func() {
		for i := range c.processes {
			c.kill(i)
		}
	})
	c.start(0, "")
	token := c.command(0, "token")
	c.start(1, token, "--join", c.addresses[0])
	c.start(2, token, "--join", c.addresses[0])
	c.awaitHealth()
	return c
}

func (c *cluster) start(i int, token string, flags ...string) {
	p := exec.Command(c.binary, append([]string{"start", "--data", filepath.Join(c.dir, fmt.Sprint(i)), "--listen", c.addresses[i], "--socket", ""}, flags...)...)
	if token != "" {
		p.Env = append(os.Environ(), "DATAPUNK_TOKEN="+token)
	}
	nodetest.Must(c.t, p.Start())
	c.processes[i] = p
}

func (c *cluster) kill(i int) {
	if p := c.processes[i]; p != nil {
		_, _ = p.Process.Kill(), p.Wait() // it reports the signal
	}
}

// command repeats a subcommand for a node until it succeeds, and returns its output.
func (c *cluster) command(i int, name string) string {
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		out, err := exec.Command(c.binary, name, "--url", urlOf(c.addresses[i], "postgres")).Output()
		if err == nil {
			return strings.TrimSpace(string(out))
		} else if time.Now().After(deadline) {
			c.t.Fatalf("%s at node %d: %v\n%s", name, i, err, out)
		}
	}
}

func (c *cluster) awaitHealth() {
	for i := range c.addresses {
		c.command(i, "status")
	}
}

func urlOf(hosts, database string) string {
	return "postgres://postgres@" + hosts + "/" + database + "?sslmode=disable"
}

func (c *cluster) url(database string) string {
	return urlOf(strings.Join(c.addresses[:], ","), database)
}

func (c *cluster) followers(database string) (urls []string) {
	for _, address := range c.addresses {
		urls = append(urls, urlOf(address, database)+"&default_transaction_read_only=on&datapunk.max_staleness=0")
	}
	return urls
}

func (c *cluster) leader() int {
	address, err := query(c.t, c.url("postgres"), "SELECT address FROM datapunk.nodes WHERE role = 'leader'")
	nodetest.Must(c.t, err)
	return slices.Index(c.addresses[:], address)
}

func (c *cluster) fail() { c.failAfter(c.leader(), 0) }

func (c *cluster) failAfter(leader int, delay time.Duration) {
	time.Sleep(delay)
	c.kill(leader)
	c.start(leader, "")
	c.awaitHealth()
}
