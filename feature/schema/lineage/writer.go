package lineage

import (
	"context"
	"crypto/sha256"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

const (
	maxPendingRuns = 10_000 // distinct statements of a transaction, and of the node until they are stored
	flushInterval  = 200 * time.Millisecond
	// maxWait bounds the wait for the writer, which may in turn wait for the caller's locks, and the time that a commit is expected for.
	maxWait = 2 * time.Second
	// writerLockWait keeps a lock in one database from stalling the others, since one writer serves all.
	writerLockWait = "lock_timeout=100ms"
)

// runKey identifies the executions that are merged while they wait.
type runKey struct {
	database, role ext.Name
	digest         [sha256.Size]byte
}

// run is a committed write.
type run struct {
	runKey
	write      *write
	searchPath string
	at         time.Time
	order      int // within its transaction, and from the commit on within the node
}

func (r run) compare(other run) int { return r.order - other.order }

// state is a node's. Its goroutines run only while there is something to store or to send.
type state struct {
	host    ext.Host
	ctx     context.Context // of the workers; made before the first starts
	stop    context.CancelFunc
	workers sync.WaitGroup

	mu       sync.Mutex // guards the following, and the start of workers
	pending  map[runKey]run
	ordered  int // counts runs
	expected map[*commit]bool
	// rounds counts how often pending runs were taken, and storedRounds how often they were stored.
	rounds, storedRounds int
	hurry                context.CancelFunc // ends the pause between two rounds
	flushing             bool
	closed               bool
	outbox

	added map[ext.Name]int // edges since each database was last pruned; only flush uses it

	recordedWrites, droppedWrites           atomic.Int64
	sentEvents, failedEvents, droppedEvents atomic.Int64
}

func start(host ext.Host) (any, error) {
	return &state{host: host, pending: map[runKey]run{}, expected: map[*commit]bool{}, added: map[ext.Name]int{}}, nil
}

func stateOf(host ext.Host) *state {
	n, err := host.State(extension)
	if err != nil { // the store is closing
		return &state{closed: true}
	}
	return n.(*state)
}

// Close implements io.Closer.
func (n *state) Close() error {
	n.mu.Lock()
	if n.closed = true; n.stop != nil {
		n.stop()
	}
	n.mu.Unlock()
	n.workers.Wait()
	if len(n.pending) > 0 {
		n.host.Logf("the lineage of %d writes was not recorded before the shutdown", len(n.pending))
	}
	return nil
}

// ensure starts a worker unless it is running. The caller holds mu.
func (n *state) ensure(running *bool, work func()) {
	if !*running && !n.closed {
		*running = true
		n.workers.Go(work)
	}
}

// commit has the runs of a transaction.
type commit struct {
	runs  []run
	began time.Time
}

// committing announces a call of committed, which comes from another goroutine, or not at all if the commit fails.
func (n *state) committing(runs []run) *commit {
	n.mu.Lock()
	defer n.mu.Unlock()
	c := &commit{runs: runs}
	slices.SortFunc(runs, run.compare)
	for i := range runs {
		n.ordered++
		runs[i].order = n.ordered
	}
	if !n.closed {
		c.began, n.expected[c] = n.host.Now(), true
		maps.DeleteFunc(n.expected, func(old *commit, _ bool) bool { return c.began.Sub(old.began) > maxWait })
	}
	return c
}

// committed queues the runs of a transaction. The workers outlive ctx.
func (n *state) committed(ctx context.Context, c *commit) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if delete(n.expected, c); n.closed {
		return
	}
	if n.ctx == nil {
		n.ctx, n.stop = context.WithCancel(context.WithoutCancel(ctx))
	}
	now := n.host.Now()
	for _, r := range c.runs {
		old, merged := n.pending[r.runKey]
		if merged && r.write.imported > 0 {
			r.write = pruneRequest(old.write.imported + r.write.imported)
		}
		if merged || len(n.pending) < maxPendingRuns {
			r.at = now
			n.pending[r.runKey] = r
		} else if n.droppedWrites.Add(1)%maxPendingRuns == 1 {
			n.host.Logf("the lineage of some writes is not recorded: more than %d are waiting", maxPendingRuns)
		}
	}
	n.ensure(&n.flushing, n.flush)
}

// flush stores the pending runs and makes their events, until there are none.
func (n *state) flush() {
	for n.ctx.Err() == nil {
		n.mu.Lock()
		runs := slices.SortedFunc(maps.Values(n.pending), run.compare)
		clear(n.pending)
		if n.flushing = len(runs) > 0; !n.flushing {
			n.mu.Unlock()
			return
		}
		pause, hurry := context.WithCancel(n.ctx)
		n.rounds, n.hurry = n.rounds+1, hurry
		n.mu.Unlock()
		byDatabase := map[ext.Name][]run{}
		for _, r := range runs {
			byDatabase[r.database] = append(byDatabase[r.database], r)
		}
		for database, runs := range byDatabase {
			if err := n.flushDatabase(database, runs); pgerr.Is(err, pgerr.LockNotAvailable) || pgerr.Is(err, pgerr.TRDeadlockDetected) {
				n.postpone(runs)
			} else if err != nil {
				n.droppedWrites.Add(int64(len(runs)))
				n.host.Logf("could not record lineage in database \"%s\": %v", database.Name, err)
			}
		}
		n.mu.Lock()
		n.storedRounds = n.rounds
		n.mu.Unlock()
		n.host.Sleep(pause, flushInterval)
		hurry()
	}
}

// postpone queues runs again for the next round, unless a later execution has replaced them.
func (n *state) postpone(runs []run) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, r := range runs {
		if _, replaced := n.pending[r.runKey]; !replaced {
			n.pending[r.runKey] = r
		}
	}
}

// awaitWriter returns when the lineage of the transactions that have committed is stored, or after maxWait.
func awaitWriter(ctx context.Context, host ext.Host) {
	n, began, round := stateOf(host), host.Now(), -1
	stored := func() bool {
		n.mu.Lock()
		defer n.mu.Unlock()
		if round < 0 {
			for c := range n.expected {
				if !c.began.After(began) && host.Now().Sub(c.began) < maxWait {
					return n.closed
				}
			}
			if round = n.rounds; len(n.pending) > 0 {
				round++
			}
		}
		if n.rounds < round && n.hurry != nil {
			n.hurry()
		}
		return n.closed || n.storedRounds >= round
	}
	for !stored() && host.Now().Sub(began) < maxWait && host.Sleep(ctx, 2*time.Millisecond) {
	}
}

// awaited returns the relations of the runs that have yet to be stored, and of those being stored, which undrop may still ask for.
func (n *state) awaited(storing []run) map[types.OID]bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	runs, relations := slices.AppendSeq(slices.Clone(storing), maps.Values(n.pending)), map[types.OID]bool{}
	for c := range n.expected {
		runs = append(runs, c.runs...)
	}
	for _, r := range runs {
		for _, e := range r.write.records {
			relations[e.From.OID], relations[e.To.OID] = true, true
		}
	}
	return relations
}

// resume is called when a node starts to take writes. If it records lineage, it moves the edges in the shared storage to the tables
// of their databases. Otherwise the first recorded write of a database does that.
func resume(ctx context.Context, h ext.Host) {
	if tracking(h.Setting) {
		var runs []run
		err := inAnyDatabase(ctx, h, func(s ext.Session) error {
			c, err := s.Catalog()
			if err != nil || s.Env().Activity.IsFollower() { // the node follows
				return err
			}
			databases, err := sweepShared(s, c)
			for _, database := range databases {
				runs = append(runs, run{runKey: runKey{database: database}, write: pruneRequest(maxEdges)})
			}
			return err
		})
		if err != nil && ctx.Err() == nil {
			h.Logf("could not look for the lineage of earlier releases: %v", err)
		} else if runs != nil {
			stateOf(h).committed(ctx, &commit{runs: runs})
		}
	}
	resumeDelivery(ctx, h)
}

func (n *state) flushDatabase(database ext.Name, runs []run) error {
	conn, err := ext.ConnectWorker(n.ctx, n.host, ext.Login{Database: database.Name, Application: "lineage writer"}, writerLockWait)
	if err != nil {
		return err
	}
	defer conn.Close()
	err = conn.Do(n.ctx, func(s ext.Session) error {
		if s.Database() != database { // the name is another database's by now
			runs = nil
			return nil
		}
		return n.store(s, runs)
	})
	if err != nil {
		return err
	}
	runs = slices.DeleteFunc(runs, func(r run) bool { return r.write.command == "" })
	n.recordedWrites.Add(int64(len(runs)))
	for _, r := range runs {
		if err := conn.Do(n.ctx, func(s ext.Session) error { return n.announce(s, r) }); err != nil {
			n.droppedEvents.Add(1)
			n.host.Logf("could not make an OpenLineage event in database \"%s\": %v", database.Name, err)
		}
	}
	return nil
}

// store writes the edges of some runs, and now and then prunes the database's.
func (n *state) store(s ext.Session, runs []run) error {
	var records []record
	var renamings []*renaming
	added := 0
	for _, r := range runs {
		for _, e := range r.write.records {
			e.LastRun = r.at
			records = append(records, e)
		}
		if added += r.write.imported; r.write.renaming != nil {
			renamings = append(renamings, r.write.renaming)
		}
	}
	if installed, err := ext.Installed(s, storeExtension); err != nil || !installed && records == nil && added == 0 {
		return err
	}
	to, err := writableStore(s)
	if err != nil {
		return err
	}
	count := len(records)
	if table, ok := to.(tableStore); !ok {
		err = to.put(records)
	} else if count, err = table.upsert(records); err == nil {
		err = table.addNames(renamings)
	}
	if err != nil {
		return err
	}
	before, known := n.added[s.Database()]
	if n.added[s.Database()] = before + added + count; known && n.added[s.Database()] < maxEdges/100 {
		return nil
	}
	n.added[s.Database()] = 0
	c, err := s.Catalog()
	if err != nil {
		return err
	} else if _, err := sweepShared(s, c); err != nil {
		return err
	}
	return prune(s, to, maxEdges, func() map[types.OID]bool { return n.awaited(runs) })
}

var metrics = ext.MetricSet{Name: "datapunk_lineage",
	Metrics: []ext.Metric{
		ext.Counter.Named("recorded_writes_total", "Writes whose lineage was stored. Repetitions in quick succession count once."),
		ext.Counter.Named("dropped_writes_total", "Writes whose lineage was not stored."),
		ext.Counter.Named("sent_events_total", "OpenLineage events that were delivered."),
		ext.Counter.Named("failed_events_total", "OpenLineage events that the receiver has rejected."),
		ext.Counter.Named("dropped_events_total", "OpenLineage events that could not be made, or were displaced from the queue."),
	},
	Rows: func(s ext.Session) ([]ext.Row, error) {
		n := stateOf(s.Host())
		return []ext.Row{{n.recordedWrites.Load(), n.droppedWrites.Load(), n.sentEvents.Load(), n.failedEvents.Load(), n.droppedEvents.Load()}}, nil
	}}
