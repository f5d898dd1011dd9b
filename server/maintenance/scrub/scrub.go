// Package scrub compares indexes and column segments with the rows while the node is idle, replaces those that differ, and checks the
// data of earlier releases after an upgrade (decision 113). Package maintenance has the comparisons and repairs.
//
// Invariants:
//
//	S1  A step reads one snapshot. Between steps the scrubber holds no snapshot, lock or session.
//	S2  Each node checks its own segments. Only the primary checks indexes and views, once all nodes compute them alike.
//	S3  A copy that differs is out of use before it is rebuilt. If its replacement differs too, that stays out of use.
//	    An index that calls a user's function is only reported.
//	S4  No plan relies on the bounds of a partition in which some snapshot may see a row that an earlier release has routed otherwise.
package scrub

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/catalog/desc"
	"datapunk/internal/clock"
	"datapunk/internal/clusterversion"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/server/maintenance"
	"datapunk/types"
)

// Host is what a Scrubber needs of its node.
type Host struct {
	Node *maintenance.Node
	// Connect opens a background session in a database.
	Connect        func(database string) (_ maintenance.Runner, close func(), _ error)
	ClusterVersion func() clusterversion.Version
	// UsedCPU returns the CPU time of the process so far.
	UsedCPU func() time.Duration
	// Origin is txn.DB.Origin.
	Origin func(kv.StorageID) (parent kv.StorageID, at kv.Timestamp, ok bool)
	// ForgetResults empties the result cache.
	ForgetResults func()
	// Log writes to the server log. The detail may quote rows.
	Log func(*pgerr.Error)
}

// Scrubber is the scrubber of one open store.
type Scrubber struct {
	Host
	verified, differed, rebuilt atomic.Int64

	checked atomic.Pointer[map[kv.StorageID]oldCheck] // as in checkedCell; only Run replaces it
	wanted  atomic.Bool                               // a plan has had to do without an index that awaits its check

	mu     sync.Mutex
	record record // only Run changes it
	dirty  bool

	// The rest belongs to Run.
	progress     map[copyID]*progress
	replaced     map[object]bool    // the replacement has not been verified yet
	searched     map[object][]int16 // the exposed columns of the tables that the upgrade has searched
	checkedViews map[object]bool
	regenerated  map[object]bool
	placing      map[object]*placing
	neverServed  map[types.OID]bool // the databases that release 0.5 has never opened
}

// Run works until the context ends, in a round every autovacuum_naptime. The first one does only what is urgent.
func (s *Scrubber) Run(ctx context.Context) {
	for first := true; ctx.Err() == nil; first = false {
		end := s.now().Add(s.naptime())
		s.save(ctx)
		s.checkOldIndexes(ctx)
		s.upgrade(ctx)
		s.placeRows(ctx)
		for s.round(ctx, end, first) {
		}
		s.save(ctx)
		s.nap(ctx, end)
	}
}

// nap waits for the end of a round, or until a plan wants an index that awaits its check.
func (s *Scrubber) nap(ctx context.Context, end time.Time) {
	for rest := end.Sub(s.now()); rest > 0; rest = end.Sub(s.now()) {
		if s.record.Old != 0 {
			rest = min(rest, busyRest)
		}
		if clock.Sleep(ctx, s.Node.Clock, rest) != nil || s.wanted.Load() {
			return
		}
	}
}

// round works on the copies that are due. It reports whether it has replaced one, which changes their list.
func (s *Scrubber) round(ctx context.Context, end time.Time, onlyUrgent bool) (again bool) {
	var took time.Duration
	for _, c := range s.due(ctx) {
		for result := unfinished; result == unfinished; {
			if ctx.Err() != nil || !c.urgent && (onlyUrgent || !s.awaitTurn(ctx, took, end)) {
				return false
			}
			begun := s.now()
			s.Node.Catalog.Keep(c.database.OID)
			if result = s.step(ctx, c); result == replaced {
				return true
			}
			took = s.now().Sub(begun)
		}
	}
	return false
}

const (
	// The load is measured for at least minRest before each step, and for busyRest while the node is busy.
	minRest, busyRest = 100 * time.Millisecond, time.Second
	// idleLoad is the share of its processors up to which a node counts as idle.
	idleLoad = 0.25
)

// awaitTurn rests after a step for as long as datapunk.scrub_share demands, and then until the node is idle. It reports false if the
// round has ended first.
func (s *Scrubber) awaitTurn(ctx context.Context, took time.Duration, end time.Time) bool {
	share := time.Duration(setting.ScrubShare.In(s.Node.Configuration))
	if share == 0 || share == 100 {
		return share == 100 && s.now().Before(end) && !s.wanted.Load()
	}
	for rest := max(took*(100-share)/share, minRest); ; rest = busyRest {
		before := s.UsedCPU()
		if clock.Sleep(ctx, s.Node.Clock, rest) != nil || !s.now().Before(end) || s.wanted.Load() {
			return false
		} else if float64(s.UsedCPU()-before) <= idleLoad*float64(runtime.GOMAXPROCS(0))*float64(rest) {
			return true
		}
	}
}

func (s *Scrubber) now() time.Time { return s.Node.Clock.Now() }

func (s *Scrubber) naptime() time.Duration {
	return time.Duration(setting.AutovacuumNaptime.In(s.Node.Configuration)) * time.Second
}

// checksReplicated reports whether this node checks indexes and views (S2).
func (s *Scrubber) checksReplicated() bool {
	return !s.Node.Follows() && s.ClusterVersion() >= clusterversion.VerifiesCopies
}

// inSession calls fn with a new session. A panic becomes an error.
func (s *Scrubber) inSession(d *desc.Database, fn func(maintenance.Runner) error) error {
	m, end, err := s.Connect(d.Name)
	if err != nil {
		return maintenance.ErrGone // it is being dropped or renamed
	}
	defer end()
	return pgerr.Guard(func() error { return fn(m) })
}

// Status is what datapunk.health and the metrics show.
type Status struct {
	// Verified, Differed and Rebuilt count copies since the start.
	Verified, Differed, Rebuilt int64
	// Pending is the number of copies that have never been compared.
	Pending int
	// Upgrading says that the check after an upgrade has not ended.
	Upgrading bool
	// Findings are those that are neither acknowledged nor resolved, oldest first.
	Findings []Finding
}

// Status may be called beside Run.
func (s *Scrubber) Status(ctx context.Context) Status {
	shared, _ := sharedCell.Load(s.Node.DB) // after an error more is shown
	copies := s.copies(ctx, s.checksReplicated())
	status := Status{Verified: s.verified.Load(), Differed: s.differed.Load(), Rebuilt: s.rebuilt.Load(), Upgrading: s.upgrading(shared)}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range copies {
		if _, done := s.record.Verified[c.id]; !done {
			status.Pending++
		}
		status.Upgrading = status.Upgrading || c.segments.Newest == nil && !c.relation.Index.Unused && s.awaitsCheck(c.catalog, c.relation)
	}
	status.Findings = sliceutil.Filter(s.record.Findings, func(f Finding) bool { return f.At.After(shared.Acknowledged) && s.applies(f) })
	return status
}
