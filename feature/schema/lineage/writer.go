package lineage

import (
	"context"
	"crypto/sha256"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/catalog/desc"
	"datapunk/ext"
)

const (
	maxPendingRuns = 10_000 // distinct statements of a transaction, and of the node until they are stored
	flushInterval  = 200 * time.Millisecond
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
}

// state is a node's. Its goroutines run only while there is something to store or to send.
type state struct {
	host    ext.Host
	ctx     context.Context // of the workers; made before the first starts
	stop    context.CancelFunc
	workers sync.WaitGroup

	mu       sync.Mutex // guards the following, and the start of workers
	pending  map[runKey]run
	flushing bool
	closed   bool
	outbox

	added map[ext.Name]int // edges since each database was last pruned; only flush uses it

	recordedWrites, droppedWrites           atomic.Int64
	sentEvents, failedEvents, droppedEvents atomic.Int64
}

func start(host ext.Host) (any, error) {
	return &state{host: host, pending: map[runKey]run{}, added: map[ext.Name]int{}}, nil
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

// committed queues the runs of a transaction. The workers outlive ctx.
func (n *state) committed(ctx context.Context, runs []run) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.closed {
		return
	}
	if n.ctx == nil {
		n.ctx, n.stop = context.WithCancel(context.WithoutCancel(ctx))
	}
	now := n.host.Now()
	for _, r := range runs {
		if _, merged := n.pending[r.runKey]; merged || len(n.pending) < maxPendingRuns {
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
		runs := slices.SortedFunc(maps.Values(n.pending), func(a, b run) int { return a.at.Compare(b.at) })
		clear(n.pending)
		n.flushing = len(runs) > 0
		n.mu.Unlock()
		if len(runs) == 0 {
			return
		}
		byDatabase := map[ext.Name][]run{}
		for _, r := range runs {
			byDatabase[r.database] = append(byDatabase[r.database], r)
		}
		for database, runs := range byDatabase {
			if err := n.flushDatabase(database, runs); err != nil {
				n.droppedWrites.Add(int64(len(runs)))
				n.host.Logf("could not record lineage in database \"%s\": %v", database.Name, err)
			}
		}
		n.host.Sleep(n.ctx, flushInterval)
	}
}

func (n *state) flushDatabase(database ext.Name, runs []run) error {
	conn, err := ext.ConnectWorker(n.ctx, n.host, ext.Login{Database: database.Name, Application: "lineage writer"})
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
	n.recordedWrites.Add(int64(len(runs)))
	for _, r := range runs {
		if err := conn.Do(n.ctx, func(s ext.Session) error { return n.announce(s, r) }); err != nil {
			n.droppedEvents.Add(1)
			n.host.Logf("could not make an OpenLineage event in database \"%s\": %v", database.Name, err)
		}
	}
	return nil
}

// store writes the edges of some runs. Those into materialized views follow from their definitions.
func (n *state) store(s ext.Session, runs []run) error {
	snapshot, err := s.Catalog()
	if err != nil {
		return err
	}
	var edges []edge
	for _, r := range runs {
		for _, e := range r.write.flows.edges(r.write.command) {
			if to := snapshot.Relation(e.To.OID); to != nil && to.Kind != desc.MatView && e.From != e.To {
				e.LastRun = r.at
				edges = append(edges, e)
			}
		}
	}
	added, err := putEdges(s, edges)
	if err != nil {
		return err
	}
	before, known := n.added[s.Database()]
	if n.added[s.Database()] = before + added; known && before+added < maxEdges/100 {
		return nil
	}
	n.added[s.Database()] = 0
	return prune(s, maxEdges)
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
