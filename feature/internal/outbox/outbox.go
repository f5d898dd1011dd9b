// Package outbox runs tasks that transactions have committed to an extension's table (the transactional outbox pattern).
// A task stays in the table until it records its own result, so a crash or a failover repeats it.
package outbox

import (
	"context"
	"sync"
	"time"

	"datapunk/ext"
	"datapunk/internal/background"
	"datapunk/internal/pgerr"
)

// PollInterval is the longest time between two polls.
const PollInterval = time.Second

const pruneInterval = 10 * time.Second

// Outbox describes the tasks of an extension, which uses Start and Jobs.
type Outbox struct {
	Extension string
	// Poll returns the tasks to start, none of which is running, and when it wants to be called again at the latest. It is also
	// called when a task ends, and after Wake.
	Poll func(s ext.Session, running map[int64]*Task) (start []*Task, wait time.Duration, err error)
	// Prune removes old results.
	Prune func(ext.Session) error
}

// Task is one row's work.
type Task struct {
	ID int64
	// Group is for Poll's own limits on concurrency.
	Group int64
	// Run fails only if it could not record a result.
	Run func(context.Context) error
	// Cancel is set while the task runs.
	Cancel context.CancelFunc
}

// Start is for ext.Extension.Start. The state maps the OID of a database to the channel that wakes its job.
func Start(ext.Host) (any, error) { return new(sync.Map), nil }

func wakers(h ext.Host, extension string) *sync.Map {
	state, _ := h.State(extension) // Start cannot fail
	return state.(*sync.Map)
}

// waker saves all calls of Wake in a transaction but the first. If that one is rolled back, the next regular poll finds the tasks.
type waker struct{ transaction int64 }

func (*waker) Close()     {}
func (*waker) Shareable() {}

// Wake has an extension poll once the session's transaction has committed.
func Wake(s ext.Session, extension string) {
	h, database := s.Host(), s.Database().OID
	w := s.State(extension, func() ext.SessionState { return new(waker) }).(*waker)
	if w.transaction == s.Env().Clock.Transaction() {
		return
	}
	w.transaction = s.Env().Clock.Transaction()
	s.OnCommit(func() {
		if wake, found := wakers(h, extension).Load(database); found {
			background.Wake(wake.(chan struct{}))
		} else {
			h.Jobs().Reload()
		}
	})
}

// Jobs is for ext.Extension.Jobs.
func (o Outbox) Jobs(_ context.Context, h ext.Host, database string) ([]ext.Job, error) {
	return []ext.Job{{ID: 1, Name: "dispatcher", Schedule: ext.Continuous, Overlap: ext.OverlapSkip, MaxRunning: 1000,
		Run: func(ctx context.Context, _ ext.JobRun) (string, error) {
			d := &dispatcher{Outbox: o, host: h, database: database, wake: make(chan struct{}, 1), running: map[int64]*Task{}}
			err := d.run(ctx)
			h.Sleep(ctx, PollInterval)
			return "", err
		}}}, nil
}

type dispatcher struct {
	Outbox
	host     ext.Host
	database string
	wake     chan struct{}
	running  map[int64]*Task
	ended    sync.Map // IDs; they leave running only before a poll, whose snapshot then has their results
	workers  sync.WaitGroup
}

func (d *dispatcher) run(ctx context.Context) error {
	snapshot, err := d.host.Catalog(d.database)
	if err != nil {
		return err
	}
	all, database := wakers(d.host, d.Extension), snapshot.Database()
	all.Store(database, d.wake)
	defer all.CompareAndDelete(database, d.wake)
	ctx, cancel := context.WithCancel(ctx)
	defer d.workers.Wait()
	defer cancel()
	d.workers.Go(func() { d.prune(ctx) })
	for {
		wait, err := d.poll(ctx)
		if err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-d.wake:
		case <-time.After(min(wait, PollInterval)):
		}
	}
}

// inSession uses a new session each time, so that the job does not keep a database from being dropped or copied.
func (d *dispatcher) inSession(ctx context.Context, fn func(ext.Session) error) error {
	return ext.WithSession(ctx, d.host, ext.Login{Database: d.database, Application: d.Extension}, fn)
}

func (d *dispatcher) poll(ctx context.Context) (wait time.Duration, err error) {
	for id := range d.ended.Range {
		d.ended.Delete(id)
		delete(d.running, id.(int64))
	}
	var tasks []*Task
	if err := d.inSession(ctx, func(s ext.Session) (err error) { tasks, wait, err = d.Poll(s, d.running); return err }); err != nil {
		return 0, err
	}
	for _, t := range tasks {
		d.start(ctx, t)
	}
	return wait, nil
}

func (d *dispatcher) start(ctx context.Context, t *Task) {
	ctx, t.Cancel = context.WithCancel(ctx)
	d.running[t.ID] = t
	d.workers.Go(func() {
		defer t.Cancel()
		if err := pgerr.Guard(func() error { return t.Run(ctx) }); err != nil && ctx.Err() == nil {
			d.host.Logf("%s in database %q could not record the result of task %d: %v", d.Extension, d.database, t.ID, err)
			d.host.Sleep(ctx, ext.MaxBackOff)
		}
		d.ended.Store(t.ID, true)
		background.Wake(d.wake)
	})
}

func (d *dispatcher) prune(ctx context.Context) {
	for ok := true; ok; ok = d.host.Sleep(ctx, pruneInterval) {
		if err := d.inSession(ctx, d.Prune); err != nil && ctx.Err() == nil {
			d.host.Logf("%s in database %q could not remove old results: %v", d.Extension, d.database, err)
		}
	}
}
