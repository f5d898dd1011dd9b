package chaos

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
)

// The nodes of TestChaos, and what is done to them. test/chaos.sh makes their namespaces and disks.

const chaosPassword = "chaos"

// victim is a node as a process.
type victim struct {
	t        *testing.T
	number   int
	net, dir string
	cmd      *exec.Cmd
	gone     chan struct{} // closed when it has ended
	starved  bool          // its disk was full since its start
}

func (v *victim) host() string { return fmt.Sprintf("10.0.%d.2", v.number) }
func (v *victim) path(name string, more ...string) string {
	return filepath.Join(v.dir, fmt.Sprint(name, v.number), filepath.Join(more...))
}
func (v *victim) url() string {
	return "postgres://postgres:" + chaosPassword + "@" + v.host() + ":5432/postgres?sslmode=disable"
}

func (v *victim) must(err error) {
	v.t.Helper()
	if err != nil {
		v.t.Fatalf("node %d: %v", v.number, err)
	}
}

func (v *victim) start(more ...string) {
	log, err := os.OpenFile(v.path("log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	v.must(err)
	defer log.Close()
	cmd := exec.Command("ip", append([]string{"netns", "exec", fmt.Sprint(v.net, "-", v.number), filepath.Join(v.dir, "datapunk"), "start",
		"--data", v.path("disk", "data"), "--listen", v.host() + ":5432", "--socket", "", "--memory", "512MB", "-c", "max_prepared_transactions=4",
		"-c", "datapunk.log_keep_size=4MB", "-c", "log_min_messages=log", "-c", "log_checkpoints=off"}, more...)...)
	cmd.Env = append(os.Environ(), "DATAPUNK_PASSWORD="+chaosPassword, "CLOCK_WRONG_BY="+[]string{"3s", "-1h", "5m", "0s", "-2s"}[v.number-1])
	cmd.Stderr = log
	v.must(cmd.Start())
	gone := make(chan struct{})
	v.cmd, v.gone, v.starved = cmd, gone, false
	go func() {
		_ = cmd.Wait()
		close(gone)
	}()
}

func (v *victim) runs() bool {
	select {
	case <-v.gone:
		return false
	default:
		return true
	}
}

func (v *victim) end(s syscall.Signal) {
	v.revive()
	_ = v.cmd.Process.Signal(s)
	select {
	case <-v.gone:
	case <-time.After(time.Minute):
		_ = v.cmd.Process.Signal(syscall.SIGABRT) // for its goroutines
		<-v.gone
		v.t.Fatalf("node %d does not stop", v.number)
	}
}

// revive starts a node that has ended by itself, which only a full disk excuses.
func (v *victim) revive() {
	if v.runs() {
		return
	}
	if v.t.Logf("node %d has ended by itself: %s", v.number, v.said(1)); !v.starved {
		v.t.Errorf("node %d had no reason to end", v.number)
	}
	v.start()
}

// said gives the last lines of its log.
func (v *victim) said(lines int) string {
	text, _ := os.ReadFile(v.path("log"))
	all := strings.Split(strings.TrimSpace(string(text)), "\n")
	return strings.Join(all[max(len(all)-lines, 0):], "\n")
}

func (v *victim) answers(path string) bool {
	client := http.Client{Timeout: time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	r, err := client.Get("http://" + v.host() + ":5432" + path)
	if err != nil {
		return false
	}
	defer r.Body.Close()
	_, _ = io.Copy(io.Discard, r.Body)
	return r.StatusCode == http.StatusOK
}

// connect makes a session that may write, or one that stays on the node and is never behind. It is nil after an error.
func (v *victim) connect(ctx context.Context, stays bool, options string) *pgx.Conn {
	url := v.url() + options
	if stays {
		url += "&default_transaction_read_only=on&datapunk.max_staleness=0"
	}
	ctx, cancel := context.WithTimeout(ctx, 1500*time.Millisecond)
	defer cancel()
	conn, err := pgx.Connect(ctx, url)
	if err != nil {
		time.Sleep(50 * time.Millisecond)
		return nil
	}
	return conn
}

// cut drops all that the node sends to another, until what it returns is called.
func (v *victim) cut(to *victim) (repair func()) {
	rule := func(verb string) {
		if out, err := exec.Command("ip", "-n", v.net+"-0", "rule", verb, "from", v.host(), "to", to.host(), "blackhole").CombinedOutput(); err != nil {
			v.t.Fatalf("ip rule: %v: %s", err, out)
		}
	}
	rule("add")
	return func() { rule("delete") }
}

// fill takes all the room of the node's disk.
func (v *victim) fill() (repair func()) {
	f, err := os.Create(v.path("disk", "filler"))
	v.must(err)
	defer f.Close()
	v.starved = true
	for block := make([]byte, 1<<20); err == nil; {
		_, err = f.Write(block)
	}
	return func() { v.must(os.Remove(f.Name())) }
}

// victims is the cluster.
type victims []*victim

// leader is nil if no node says that it is.
func (all victims) leader() *victim {
	for _, v := range all {
		if v.answers("/primary") {
			return v
		}
	}
	return nil
}

// harm does something to a node, most often to the leader. HARM narrows that to one of the cases.
func (all victims) harm(r *rand.Rand) (what string, repair func()) {
	v := all.leader()
	if v == nil || r.IntN(len(all)) > 1 {
		v = all[r.IntN(len(all))]
	}
	a, b := all[v.number%len(all)], all[(v.number+1)%len(all)]
	var repairs []func()
	isolate := func(outbound, inbound bool) {
		for _, other := range all {
			if other != v && outbound {
				repairs = append(repairs, v.cut(other))
			}
			if other != v && inbound {
				repairs = append(repairs, other.cut(v))
			}
		}
	}
	kill := func(v *victim, s syscall.Signal) {
		v.end(s)
		repairs = append(repairs, func() { v.start() })
	}
	n := r.IntN(12)
	if only, err := strconv.Atoi(os.Getenv("HARM")); err == nil {
		n = only
	}
	switch n {
	case 0, 1:
		what = "killed"
		kill(v, syscall.SIGKILL)
	case 2:
		what = "all killed"
		for _, v := range all {
			kill(v, syscall.SIGKILL)
		}
	case 3:
		what = "stopped"
		kill(v, syscall.SIGTERM)
	case 4, 5:
		what = "paused"
		_ = v.cmd.Process.Signal(syscall.SIGSTOP)
		repairs = append(repairs, func() { _ = v.cmd.Process.Signal(syscall.SIGCONT) })
	case 6:
		what = "cut off"
		isolate(true, true)
	case 7:
		what = "not heard"
		isolate(true, false)
	case 8:
		what = "deaf"
		isolate(false, true)
	case 9:
		what, repairs = "cut from one", []func(){v.cut(a)}
		if time.Sleep(time.Second); r.IntN(2) == 0 {
			what = "cut from one, and the other killed"
			kill(b, syscall.SIGKILL)
		}
	case 10:
		what, repairs = "disk full", []func(){v.fill()}
		for begun := time.Now(); v.answers("/primary"); time.Sleep(100 * time.Millisecond) {
			if time.Since(begun) > 30*time.Second {
				v.t.Errorf("node %d goes on leading with a full disk", v.number)
				break
			}
		}
	case 11:
		what = "cut off and killed"
		isolate(true, false)
		time.Sleep(time.Duration(r.IntN(500)) * time.Millisecond)
		kill(v, syscall.SIGKILL)
	}
	v.t.Logf("%s node %d: %s", time.Now().Format("15:04:05.000"), v.number, what)
	return what, func() {
		for _, repair := range repairs {
			repair()
		}
	}
}

// well waits until all nodes serve.
func (all victims) well() {
	t := all[0].t
	t.Helper()
	for begun := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		serving := 0
		for _, v := range all {
			if v.revive(); v.answers("/health") {
				serving++
			}
		}
		if serving == len(all) {
			return
		}
		if time.Since(begun) > time.Minute {
			for _, v := range all {
				_ = v.cmd.Process.Signal(syscall.SIGABRT)
				<-v.gone
			}
			t.Fatalf("a minute after the last fault only %d nodes serve", serving)
		}
	}
}
