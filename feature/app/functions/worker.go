package functions

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/feature/app/api"
	"datapunk/internal/pgerr"
	"datapunk/internal/platform"
)

// worker is the process of one version of a function.
type worker struct {
	target
	version
	node     *node
	endpoint *api.Endpoint
	routes   http.Handler // of the node

	// These are set before ready is closed.
	dir       directory
	transport *http.Transport
	keys      map[string]string // by role
	// failure is set before ended is closed.
	failure      error
	ready, ended chan struct{}

	tasks      atomic.Int64 // of EdgeRuntime.waitUntil
	heartbeats atomic.Int64 // of the event loop
	heapFull   atomic.Bool

	// These belong to the node's mutex.
	requests int
	used     time.Time
}

func newWorker(n *node, t target, v version, r *api.Request) *worker {
	return &worker{target: t, version: v, node: n, endpoint: r.Endpoint, routes: r.Gate.Local(), keys: map[string]string{},
		ready: make(chan struct{}), ended: make(chan struct{}), used: n.host.Now()}
}

func (w *worker) log(level, message string) {
	w.node.logs.add(w.target, entry{time: w.node.host.Now(), level: level, message: message})
}

func (w *worker) isReady() bool {
	select {
	case <-w.ready:
		return true
	default:
		return false
	}
}

func (w *worker) awaitReady(ctx context.Context) error {
	select {
	case <-w.ready:
		return nil
	case <-w.ended:
		return w.failure
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// run is the worker's whole life.
func (w *worker) run(deno string, env *environment) {
	err := pgerr.Guard(func() error { return w.execute(deno, env) })
	if err != nil {
		w.log("error", err.Error())
	}
	limit, exceeded := err.(*api.Error)
	switch {
	case exceeded:
		w.failure = limit
	case w.isReady():
		w.failure = errWorker
	default:
		w.failure = errBoot
	}
	if !w.isReady() && w.node.ctx.Err() == nil {
		w.node.logs.noteStart(w.target, w.deployed, false)
	}
	w.node.remove(w)
	close(w.ended)
}

func (w *worker) execute(deno string, env *environment) error {
	ctx, cancel := context.WithTimeout(w.node.ctx, w.timeout)
	b, err := loadBundle(ctx, w.node.host, w.databaseName, w.name)
	if cancel(); err != nil {
		return err
	}
	w.node.sweep.Do(removeAbandoned)
	var remove func()
	if w.dir, remove, err = newDirectory(b); err != nil {
		return err
	}
	defer remove()
	w.transport = newWorkerTransport(w.dir.socket())
	defer w.transport.CloseIdleConnections()
	p, err := startProxy(w, env)
	if err != nil {
		return err
	}
	defer p.close()
	if env.Secrets[databaseURL] != "" && p.closedPorts != nil {
		w.log("warning", "the node's SQL ports are closed to functions while it admits logins without a password: "+passwordsHint)
	}
	variables := map[string]string{"SUPABASE_URL": env.APIURL}
	for role, variable := range map[string]string{"anon": "SUPABASE_ANON_KEY", "service_role": "SUPABASE_SERVICE_ROLE_KEY"} {
		if key, revoke := w.endpoint.LendKey(role, "function "+w.name); key != "" {
			defer revoke()
			w.keys[role], variables[variable] = key, key
		}
	}
	for role, variable := range map[string]string{"anon": "SUPABASE_PUBLISHABLE_KEYS", "service_role": "SUPABASE_SECRET_KEYS"} {
		variables[variable] = fmt.Sprintf(`{"default":%q}`, w.keys[role])
	}
	maps.Copy(variables, env.Secrets)
	return w.runProcess(w.command(deno, b, env, p.url), startMessage{Entrypoint: filepath.Join(w.dir.source(), b.entrypoint), Socket: w.dir.socket(),
		APIURL: env.APIURL, APIHost: apiHost, RelayDomain: relayDomain, Variables: variables})
}

// startMessage is what bootstrap.ts reads. Secrets are not in the process's initial environment, where they could configure Deno.
type startMessage struct {
	Entrypoint  string            `json:"entrypoint"`
	Socket      string            `json:"socket"`
	APIURL      string            `json:"apiURL"`
	APIHost     string            `json:"apiHost"`
	RelayDomain string            `json:"relayDomain"`
	Variables   map[string]string `json:"variables"`
}

func (w *worker) runProcess(cmd *exec.Cmd, start startMessage) error {
	input, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	output, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	errorOutput, err := cmd.StderrPipe()
	if err != nil {
		return err
	}
	runtime.LockOSThread() // see platform.EndWithThread
	defer runtime.UnlockOSThread()
	if err := cmd.Start(); err != nil {
		return err
	}
	platform.Demote(cmd.Process.Pid)
	var streams sync.WaitGroup
	setReady := sync.OnceFunc(func() { w.node.logs.noteStart(w.target, w.deployed, true); close(w.ready) })
	streams.Go(func() { _ = json.NewEncoder(input).Encode(start) }) // fails if the process has ended, which is reported
	streams.Go(func() { eachLine(output, func(line []byte) { w.receive(line, setReady) }) })
	streams.Go(func() { w.receiveErrors(errorOutput) })
	exited := make(chan struct{})
	var exit error
	go func() {
		streams.Wait()
		exit = cmd.Wait()
		close(exited)
	}()
	stopped, err := w.supervise(cmd.Process.Pid, exited)
	w.node.withdraw(w)
	_ = cmd.Process.Kill() // it may have ended
	switch <-exited; {
	case stopped:
		return err
	case w.heapFull.Load():
		return w.exceeded(memorySetting)
	case exit == nil:
		return fmt.Errorf("the process has exited")
	}
	return fmt.Errorf("the process has ended: %w", exit)
}

// reportPrefix begins the lines that bootstrap.ts writes.
const reportPrefix = "\x1e"

func (w *worker) receive(line []byte, setReady func()) {
	var report struct {
		Level, Message string
		Ready          bool
		Tasks          int64
	}
	text, encoded, found := bytes.Cut(line, []byte(reportPrefix))
	if len(text) > 0 {
		w.log("info", string(text))
	}
	switch {
	case !found || json.Unmarshal(encoded, &report) != nil:
	case report.Level != "":
		w.log(report.Level, report.Message)
	default:
		if w.tasks.Swap(report.Tasks) > 0 && report.Tasks == 0 {
			w.node.tasksDone()
		}
		if w.heartbeats.Add(1); report.Ready {
			setReady()
		}
	}
}

func (w *worker) receiveErrors(r io.Reader) {
	eachLine(r, func(line []byte) {
		if bytes.Contains(line, []byte("Fatal JavaScript out of memory")) {
			w.heapFull.Store(true) // a native stack trace follows
		} else if !w.heapFull.Load() && len(bytes.TrimSpace(line)) > 0 {
			w.log("error", string(line))
		}
	})
}

// eachLine splits lines that are longer than any report.
func eachLine(r io.Reader, each func([]byte)) {
	for lines := bufio.NewReaderSize(r, 64<<10); ; {
		line, _, err := lines.ReadLine()
		if err != nil {
			return
		}
		each(line)
	}
}
