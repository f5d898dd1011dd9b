package functions

import (
	"context"
	"net/http"
	"os/exec"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/ext"
	"datapunk/feature/app/api"
)

const (
	idleTime = time.Minute
	// maxRequests of one worker also ends a function that calls itself without end.
	maxRequests = 500
)

// node is the extension's state. All requests run on the leader.
type node struct {
	host    ext.Host
	ctx     context.Context
	stop    context.CancelFunc
	running sync.WaitGroup
	logs    logs
	sweep   sync.Once

	starts, kills atomic.Int64

	mu      sync.Mutex
	workers map[*worker]bool
	serving map[target]*worker // those that take new requests
	changed chan struct{}      // closed and replaced when a worker ends or becomes idle
}

func start(h ext.Host) (any, error) {
	n := &node{host: h, workers: map[*worker]bool{}, serving: map[target]*worker{}, changed: make(chan struct{})}
	n.ctx, n.stop = context.WithCancel(context.Background())
	return n, nil
}

func nodeOf(h ext.Host) *node {
	n, _ := h.State(extension) // start cannot fail
	return n.(*node)
}

// Close ends all workers.
func (n *node) Close() error {
	n.mu.Lock()
	n.stop()
	n.mu.Unlock()
	n.running.Wait()
	return nil
}

const installHint = "Install Deno 2.8 or later (https://deno.com, or conda-forge's package deno), and put it into PATH or " + denoSetting + "."

func findDeno(program string) (string, error) {
	path, err := exec.LookPath(program)
	if err != nil {
		return "", api.Errorf(http.StatusServiceUnavailable, "BOOT_ERROR", "Edge Functions need Deno, which is not installed").WithHint(installHint)
	}
	return path, nil
}

// acquire returns a worker for a request, which has to release it. It waits while all workers are busy with other functions.
func (n *node) acquire(ctx context.Context, r *api.Request, t target, v version, env *environment) (*worker, error) {
	for {
		w, changed, err := n.tryAcquire(r, t, v, env)
		if w != nil || err != nil {
			return w, err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, errBusy
		}
	}
}

func (n *node) tryAcquire(r *api.Request, t target, v version, env *environment) (*worker, <-chan struct{}, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if err := n.ctx.Err(); err != nil {
		return nil, nil, err
	}
	if w := n.serving[t]; w != nil && w.version == v {
		if w.requests >= maxRequests {
			return nil, nil, api.Errorf(http.StatusTooManyRequests, "WORKER_LIMIT", "the function has %d requests under way", maxRequests)
		}
		w.requests++
		return w, nil, nil
	}
	delete(n.serving, t)
	deno, err := findDeno(v.deno)
	if err != nil {
		return nil, nil, err
	}
	// A function that calls another one holds a worker, so it must not wait for a busy one.
	limit, nested := number(n.host, workersSetting), r.HTTP.Context().Value(nestedKey{}) != nil
	if nested {
		limit *= 2
	}
	if int64(len(n.workers)) >= limit {
		if !n.makeRoom(!nested) {
			return nil, nil, errBusy
		}
		return nil, n.changed, nil
	}
	w := newWorker(n, t, v, r)
	n.workers[w], n.serving[t], w.requests = true, w, 1
	n.starts.Add(1)
	n.running.Go(func() { w.run(deno, env) })
	return w, nil, nil
}

// makeRoom retires the least recently used worker, unless a retired one is about to end, and reports whether to wait.
// A patient request also retires a busy worker, which could otherwise keep its place for ever.
func (n *node) makeRoom(patient bool) bool {
	var oldest *worker
	for w := range n.workers {
		if n.serving[w.target] != w {
			if !w.isBusy() {
				return true
			}
		} else if oldest == nil || w.evictedBefore(oldest) {
			oldest = w
		}
	}
	if oldest != nil && (patient || !oldest.isBusy()) {
		n.retire(oldest)
		return true
	}
	return patient
}

func (w *worker) isBusy() bool { return w.requests > 0 || w.tasks.Load() > 0 }

func (w *worker) evictedBefore(other *worker) bool {
	if busy, otherBusy := w.isBusy(), other.isBusy(); busy != otherBusy {
		return otherBusy
	}
	return w.used.Before(other.used)
}

// retire gives a worker no further requests. The caller holds the mutex.
func (n *node) retire(w *worker) {
	if n.serving[w.target] == w {
		delete(n.serving, w.target)
	}
}

// release retires the worker after a timeout, since only the end of the process stops what the request has begun.
func (n *node) release(w *worker, timedOut bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	w.requests--
	if w.used = n.host.Now(); timedOut {
		n.retire(w)
	}
	if !w.isBusy() {
		n.wake()
	}
}

func (n *node) tasksDone() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.wake()
}

// wake lets the waiting requests try again. The caller holds the mutex.
func (n *node) wake() {
	close(n.changed)
	n.changed = make(chan struct{})
}

// withdraw retires a worker whose process is ending, before its files are removed.
func (n *node) withdraw(w *worker) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.retire(w)
}

// isDone reports whether a worker has no more work, and retires it then.
func (n *node) isDone(w *worker) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	patience := idleTime
	if w.tasks.Load() > 0 {
		patience = w.timeout
	} else if n.serving[w.target] != w {
		patience = checkInterval // for the report of a task that the last request has begun
	}
	if w.requests > 0 || n.host.Now().Sub(w.used) < patience {
		return false
	}
	n.retire(w)
	return true
}

func (n *node) remove(w *worker) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.retire(w)
	delete(n.workers, w)
	n.wake()
}
