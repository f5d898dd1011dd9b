package nodetest

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// Cluster is three nodes in processes of their own.
type Cluster struct {
	flags       func(node int) []string
	t           *testing.T
	binary, dir string
	addresses   [3]string
	processes   [3]*exec.Cmd
}

// StartCluster starts a cluster of a binary. settings are written name=value.
func StartCluster(t *testing.T, binary string, settings ...string) *Cluster {
	return StartClusterWith(t, binary, func(int) (flags []string) {
		for _, setting := range settings {
			flags = append(flags, "-c", setting)
		}
		return flags
	})
}

// FreeAddress returns a loopback address at which nothing listens.
func FreeAddress(t testing.TB) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	Must(t, err)
	Must(t, l.Close())
	return l.Addr().String()
}

// StartClusterWith is StartCluster with each node's own flags.
func StartClusterWith(t *testing.T, binary string, flags func(node int) []string) *Cluster {
	c := &Cluster{t: t, binary: binary, flags: flags, dir: t.TempDir()}
	var reserved [3]net.Listener // until its node starts, so that the system gives the port to nobody else
	for i := range c.addresses {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		Must(t, err)
		defer l.Close()
		reserved[i], c.addresses[i] = l, l.Addr().String()
	}
	t.Cleanup(func() {
		for i := range c.processes {
			c.kill(i)
		}
	})
	reserved[0].Close()
	c.start(0, "")
	token := c.command(0, "token")
	for i := 1; i < len(c.addresses); i++ {
		reserved[i].Close()
		c.start(i, token, "--join", c.addresses[0])
	}
	c.awaitHealth()
	return c
}

func (c *Cluster) start(i int, token string, flags ...string) {
	p := exec.Command(c.binary, slices.Concat([]string{"start", "--data", c.Directory(i), "--listen", c.addresses[i], "--socket", ""}, flags, c.flags(i))...)
	log, err := os.OpenFile(c.LogFile(i), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	Must(c.t, err)
	defer log.Close()
	p.Stderr = log
	if token != "" {
		p.Env = append(os.Environ(), "DATAPUNK_TOKEN="+token)
	}
	Must(c.t, p.Start())
	c.processes[i] = p
}

func (c *Cluster) kill(i int) {
	if p := c.processes[i]; p != nil {
		_, _ = p.Process.Kill(), p.Wait() // it reports the signal
	}
}

// command repeats a subcommand for a node until it succeeds, and returns its output.
func (c *Cluster) command(i int, name string) string {
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		out, err := exec.Command(c.binary, name, "--url", urlOf(c.addresses[i], "postgres")).Output()
		if err == nil {
			return strings.TrimSpace(string(out))
		} else if time.Now().After(deadline) {
			for k := range c.addresses {
				log, _ := os.ReadFile(c.LogFile(k))
				c.t.Logf("log of node %d:\n%s", k, log)
			}
			c.t.Fatalf("%s at node %d: %v\n%s", name, i, err, out)
		}
	}
}

func (c *Cluster) awaitHealth() {
	for i := range c.addresses {
		c.command(i, "status")
	}
}

func urlOf(hosts, database string) string {
	return "postgres://postgres@" + hosts + "/" + database + "?sslmode=disable"
}

// URL connects to a database by any node that is up.
func (c *Cluster) URL(database string) string {
	return urlOf(strings.Join(c.addresses[:], ","), database)
}

// Followers connects to it at each node, without going through the leader.
func (c *Cluster) Followers(database string) (urls []string) {
	for _, address := range c.addresses {
		urls = append(urls, urlOf(address, database)+"&default_transaction_read_only=on&datapunk.max_staleness=0")
	}
	return urls
}

// Leader returns the number of the leader.
func (c *Cluster) Leader() int {
	address := Connect(c.t, c.URL("postgres")).Run("SELECT address FROM datapunk.nodes WHERE role = 'leader'")
	return slices.Index(c.addresses[:], address)
}

// Fail kills and restarts the leader, and returns when writes work again.
func (c *Cluster) Fail() { c.FailAfter(c.Leader(), 0) }

// FailAfter is Fail with a delay.
func (c *Cluster) FailAfter(leader int, delay time.Duration) {
	time.Sleep(delay)
	c.kill(leader)
	c.start(leader, "")
	c.awaitHealth()
}

// Replace kills a node, starts it with another binary, and returns when the cluster is healthy.
func (c *Cluster) Replace(i int, binary string) {
	c.binary = binary
	c.FailAfter(i, 0)
}

// ReplaceAll stops all nodes, and then starts them with another binary. steps are the statements that its health requires.
func (c *Cluster) ReplaceAll(binary string, steps ...string) {
	for i := range c.processes {
		c.kill(i)
	}
	c.binary = binary
	for i := range c.processes {
		c.start(i, "")
	}
	for i := range c.processes {
		c.command(i, "sql")
	}
	for _, statement := range steps {
		Connect(c.t, c.URL("postgres")).Run(statement)
	}
	c.awaitHealth()
}

// Stop kills a node and returns its data directory. Replace starts it again.
func (c *Cluster) Stop(i int) string {
	c.kill(i)
	return c.Directory(i)
}

// Pause suspends a node for a time, and returns when the cluster is healthy.
func (c *Cluster) Pause(i int, d time.Duration) {
	Must(c.t, c.processes[i].Process.Signal(syscall.SIGSTOP))
	time.Sleep(d)
	Must(c.t, c.processes[i].Process.Signal(syscall.SIGCONT))
	c.awaitHealth()
}

// Address returns a node's host and port.
func (c *Cluster) Address(i int) string { return c.addresses[i] }

// Directory returns a node's data directory.
func (c *Cluster) Directory(i int) string { return filepath.Join(c.dir, fmt.Sprint(i)) }

// LogFile returns the path of a node's server log.
func (c *Cluster) LogFile(i int) string { return c.Directory(i) + ".log" }
