// Package jobs runs the background jobs of extensions (ext.Job) on the primary.
//
// Definitions are rows in the extensions' tables. The Runner loads them and gives each a worker goroutine, which keeps the job's
// state in the store, where it is replicated and backed up like any row.
//
// Invariants:
//
//	J1  An attempt starts only after the commit that records it and advances the job's next time. A deposed leader cannot commit,
//	    so each due time starts one run in the cluster. Job.RunsOnFullDisk is the exception.
//	J2  An attempt that is recorded as running when a worker starts was interrupted, and is resumed.
//	J3  A checkpoint commits in the job's own transaction, and is removed by the commit that ends its run.
//	J4  There is no goroutine until a database has an extension with jobs.
//	J5  No attempt starts while Options.Refusal has a reason. One under way is interrupted, and resumed when the reason is gone.
//	J6  An attempt that loses a lock conflict is interrupted, not failed, unless it has committed a part of a user's SQL.
package jobs

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/ext"
	"datapunk/internal/background"
	"datapunk/internal/clock"
	"datapunk/kv"
)

// Source is an extension with jobs in one database.
type Source struct {
	Database, Extension ext.Name
	Paused              string // why none of its jobs may start, or ""
}

// Options are what a Runner needs of its node.
type Options struct {
	DB    kv.DB
	Clock clock.Clock
	// Sources is called every second, and has to be cheap.
	Sources func() ([]Source, error)
	// Load returns the jobs of a source.
	Load func(context.Context, Source) ([]ext.Job, error)
	// Idle, if not nil, reports whether nobody has used a source's database lately, and how many sessions it has had. The jobs of an
	// idle one are seldom loaded again, so that it is woken only when one is due.
	Idle func(Source) (idle bool, sessions uint64)
	// Refusal, if not nil, returns why a job's owner may not run it now, or "". It is called every second for each job.
	Refusal func(ext.JobKey, *ext.Job) string
	Logf    func(format string, args ...any)
}

const (
	// maxRunning is the default of ext.Job.MaxRunning.
	maxRunning = 32
	// reloadEvery catches the changes that no extension reports, such as those of a prepared transaction.
	reloadEvery = time.Minute
	// idleReloadEvery catches the work that arises by time alone, such as an upload that expires.
	idleReloadEvery = 6 * time.Hour
	// loadTimeout keeps a locked table in one database from holding up the others.
	loadTimeout = 5 * time.Second
)

// Runner implements ext.JobRunner.
type Runner struct {
	Options
	store   store
	reload  chan struct{}
	wait    sync.WaitGroup
	loaded  map[Source]lastLoad // by the last reconcile; only the supervisor uses it
	refresh atomic.Bool         // the next reconcile must load the idle sources too
	vacated sync.Map            // database OID → time.Time; see Vacate

	mu struct {
		sync.Mutex
		ctx      context.Context // of the node's time as the primary; nil on a follower
		started  bool
		workers  map[ext.JobKey]*worker
		slots    map[string]chan struct{} // by extension
		unloaded []ext.JobKey             // without IDs
	}
}

// New returns a runner that runs nothing until Lead.
func New(o Options) *Runner {
	r := &Runner{Options: o, store: store{o.DB}, reload: make(chan struct{}, 1)}
	r.mu.workers, r.mu.slots = map[ext.JobKey]*worker{}, map[string]chan struct{}{}
	return r
}

// Lead runs jobs until ctx ends. It is called once, when the node has become the primary.
func (r *Runner) Lead(ctx context.Context) {
	sources, err := r.Sources()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.ctx = ctx; err != nil || len(sources) > 0 {
		r.start(sources)
	}
}

// Wait returns when all jobs have stopped. The context of Lead has to have ended.
func (r *Runner) Wait() {
	r.mu.Lock()
	r.mu.ctx = nil
	r.mu.Unlock()
	r.wait.Wait()
}

// start starts the supervisor. initial are the sources that existed when the node became the primary. The caller holds mu.
func (r *Runner) start(initial []Source) {
	if ctx := r.mu.ctx; ctx != nil && !r.mu.started {
		r.mu.started = true
		r.wait.Go(func() { r.supervise(ctx, initial) })
	}
}

// Reload implements ext.JobRunner.
func (r *Runner) Reload() {
	background.Wake(r.reload)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.start(nil)
}

// Refresh loads the jobs of all sources again, including the idle ones, if the runner has started.
func (r *Runner) Refresh() {
	r.refresh.Store(true)
	background.Wake(r.reload)
}

// sleep waits for a duration, a signal or the end of ctx, and reports whether the signal came.
func (r *Runner) sleep(ctx context.Context, d time.Duration, wake chan struct{}) bool {
	timer, stop := r.Clock.After(d)
	defer stop()
	select {
	case <-wake:
		return true
	case <-timer:
	case <-ctx.Done():
	}
	return false
}

// supervise keeps the workers in step with the definitions.
func (r *Runner) supervise(ctx context.Context, initial []Source) {
	var known []Source
	var due time.Time
	for asked := true; ctx.Err() == nil; asked = r.sleep(ctx, time.Second, r.reload) {
		sources, err := r.Sources()
		ownersChanged := r.checkOwners()
		if r.refresh.Swap(false) || ownersChanged {
			r.loaded = nil
		} else if !asked && r.Clock.Now().Before(due) && (err != nil || slices.Equal(sources, known)) {
			continue
		}
		if err == nil {
			err = r.reconcile(ctx, sources, &initial)
		}
		if known, due = sources, r.Clock.Now().Add(reloadEvery); err != nil && ctx.Err() == nil {
			r.Logf("could not load jobs: %v", err)
			due = r.Clock.Now().Add(loadTimeout)
		}
	}
}

// checkOwners keeps J5, and reports whether a verdict has changed. The definitions are then loaded again, since the owner may only
// have been renamed or replaced.
func (r *Runner) checkOwners() (changed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, w := range r.mu.workers {
		reason := w.refusal(w.job.Load())
		if a := w.current.Load(); a != nil && reason != "" {
			a.cancel(errSuspended)
		}
		if w.suspended.Load() != (reason != "") {
			background.Wake(w.wake)
		}
		changed, w.verdict = changed || reason != w.verdict, reason
	}
	return changed
}

// reconcile starts, updates and removes workers. The jobs of a source that cannot be loaded stay as they are. A source leaves
// initial once it is loaded.
func (r *Runner) reconcile(ctx context.Context, sources []Source, initial *[]Source) (failure error) {
	stored := map[ext.JobKey]*state{}
	if err := r.store.states(ctx, func(k ext.JobKey, st *state) { stored[k] = st }); err != nil {
		return err
	}
	defined, unknown := map[ext.JobKey]bool{}, map[ext.JobKey]bool{}
	loaded, idle := map[Source]lastLoad{}, map[ext.JobKey]bool{}
	for _, source := range sources {
		key := ext.JobKey{Database: uint32(source.Database.OID), Extension: uint32(source.Extension.OID)}
		if r.unchanged(source) {
			loaded[source], idle[key] = r.loaded[source], true
			continue
		}
		limited, cancel := context.WithTimeout(ctx, loadTimeout)
		jobs, err := r.Load(background.Mark(limited), source)
		if cancel(); err != nil {
			unknown[key], failure = true, err
			continue
		}
		for _, job := range jobs {
			key.ID, job.Paused = job.ID, cmp.Or(source.Paused, job.Paused)
			defined[key] = true
			r.define(ctx, key, job, cmp.Or(stored[key], &state{Extension: source.Extension.Name}), slices.Contains(*initial, source))
		}
		*initial = slices.DeleteFunc(*initial, func(s Source) bool { return s == source })
		if r.Idle != nil {
			_, sessions := r.Idle(source)
			loaded[source] = lastLoad{r.Clock.Now(), sessions}
		}
	}
	r.loaded = loaded
	r.mu.Lock()
	r.mu.unloaded = slices.Collect(maps.Keys(unknown))
	r.mu.Unlock()
	gone := func(k ext.JobKey) bool {
		source := ext.JobKey{Database: k.Database, Extension: k.Extension}
		return !defined[k] && !unknown[source] && !idle[source]
	}
	removed := r.takeWorkers(gone)
	for _, w := range removed { // all at once, or waiting jobs would start in the slots of the cancelled ones
		w.stop()
	}
	for _, w := range removed {
		<-w.stopped
		stored[w.key] = &w.state
	}
	maps.DeleteFunc(stored, func(key ext.JobKey, _ *state) bool { return !gone(key) })
	return cmp.Or(r.store.remove(ctx, stored), failure)
}

// lastLoad is when the jobs of a source were loaded, and how many sessions its database had had afterwards.
type lastLoad struct {
	at       time.Time
	sessions uint64
}

// unchanged reports whether a source's database has been idle since its jobs were loaded.
func (r *Runner) unchanged(source Source) bool {
	last, found := r.loaded[source]
	if !found {
		return false
	}
	idle, sessions := r.Idle(source)
	return idle && sessions == last.sessions && r.Clock.Now().Sub(last.at) < idleReloadEvery
}

// define gives a job's worker its definition, and starts the worker if there is none.
func (r *Runner) define(ctx context.Context, key ext.JobKey, job ext.Job, st *state, atStart bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if w := r.mu.workers[key]; w != nil {
		w.job.Store(&job)
		background.Wake(w.wake)
		return
	}
	ctx, stop := context.WithCancel(ctx)
	w := &worker{runner: r, key: key, state: *st, wake: make(chan struct{}, 1), stop: stop, stopped: make(chan struct{})}
	w.job.Store(&job)
	w.triggered.Store(atStart && job.AtStart && job.Paused == "")
	r.mu.workers[key] = w
	r.wait.Go(func() { w.work(ctx) })
}

// slots returns the semaphore that limits the running jobs of an extension.
func (r *Runner) slots(extension string, limit int) chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.slots[extension] == nil {
		r.mu.slots[extension] = make(chan struct{}, cmp.Or(max(limit, 0), maxRunning))
	}
	return r.mu.slots[extension]
}

func (r *Runner) takeWorkers(which func(ext.JobKey) bool) (list []*worker) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for key, w := range r.mu.workers {
		if which(key) {
			list = append(list, w)
			delete(r.mu.workers, key)
		}
	}
	return list
}

func (r *Runner) worker(key ext.JobKey) *worker {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.mu.workers[key]
}

// current returns a job's attempt under way, or nil.
func (r *Runner) current(key ext.JobKey) *attempt {
	if w := r.worker(key); w != nil {
		return w.current.Load()
	}
	return nil
}

// Vacate interrupts the continuous jobs of a database, and keeps them out for two seconds, so that it can be copied, renamed or dropped.
func (r *Runner) Vacate(database uint32) {
	r.vacated.Store(database, r.Clock.Now().Add(2*time.Second))
	if r.checkOwners() {
		r.Refresh()
	}
}

func (r *Runner) isVacated(database uint32) bool {
	until, found := r.vacated.Load(database)
	return found && (r.Clock.Now().Before(until.(time.Time)) || !r.vacated.CompareAndDelete(database, until))
}

// Cancel implements ext.JobRunner.
func (r *Runner) Cancel(key ext.JobKey) bool {
	a := r.current(key)
	if a != nil {
		a.cancel(errCancelled)
	}
	return a != nil
}

// Trigger implements ext.JobRunner.
func (r *Runner) Trigger(key ext.JobKey) bool {
	w := r.worker(key)
	if w == nil || w.job.Load().Paused != "" {
		return false
	}
	w.triggered.Store(true)
	background.Wake(w.wake)
	return true
}

// Status implements ext.JobRunner.
func (r *Runner) Status(ctx context.Context, history bool) (list []ext.JobStatus, err error) {
	err = r.store.states(ctx, func(key ext.JobKey, st *state) {
		status := ext.JobStatus{Key: key, Extension: st.Extension, Name: st.Name, Owner: st.Owner, Schedule: st.Schedule,
			Paused: st.Paused, State: st.String(), Next: cmp.Or(st.Retry, st.Next), Last: st.Last, Suspended: st.Suspended, Stalled: st.Stalled}
		if w := r.worker(key); w != nil {
			status.BlockedFor = w.locks.BlockedFor(w.now())
		}
		if a := r.current(key); a != nil {
			status.Done, status.Total = a.done.Load(), a.total.Load()
		}
		list = append(list, status)
	})
	for i := 0; i < len(list) && history && err == nil; i++ {
		list[i].History, err = r.store.history(ctx, list[i].Key)
		slices.SortFunc(list[i].History, func(a, b ext.JobAttempt) int { return cmp.Or(cmp.Compare(a.Run, b.Run), a.Attempt-b.Attempt) })
	}
	return list, err
}

// Unloaded implements ext.JobLoader.
func (r *Runner) Unloaded() []ext.JobKey {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.mu.unloaded
}

var _ ext.JobLoader = (*Runner)(nil)
