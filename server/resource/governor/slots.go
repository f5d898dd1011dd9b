package governor

import (
	"context"
	"sync"
	"time"

	"datapunk/internal/wait"
)

// slots are those of a running statement. It lends all of them out while it waits for a lock (G2), and the node's during any wait of
// unbounded length. A wait may end under a mutex, so the slots are taken back by force; requeue makes up for that.
type slots struct {
	mu               sync.Mutex
	pools            []*pool
	lockWaits, waits int // in progress; waits includes lockWaits
	overdrawn        bool
	generation       int // counts releases
}

// holds reports whether the statement occupies its slot of a pool now.
func (s *slots) holds(p *pool) bool {
	return s.lockWaits == 0 && (s.waits == 0 || p.scope.Kind != OfNode)
}

// hold records slots that were acquired.
func (s *slots) hold(pools []*pool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.holdLocked(pools)
}

func (s *slots) holdLocked(pools []*pool) {
	s.pools = pools
	for _, p := range pools {
		if !s.holds(p) {
			p.gate.leave()
		}
	}
}

func (s *slots) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.releaseLocked()
}

// releaseIfWaiting is for a cancelled statement, which does not notice that while it waits for its client.
func (s *slots) releaseIfWaiting() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.waits > 0 {
		s.releaseLocked()
	}
}

// clearOverdrawn keeps a statement that has done its work from queueing again.
func (s *slots) clearOverdrawn() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.overdrawn = false
}

func (s *slots) releaseLocked() {
	for _, p := range s.pools {
		if s.holds(p) {
			p.gate.leave()
		}
	}
	s.pools, s.overdrawn = nil, false
	s.generation++
}

// count adds to the waits in progress.
func (s *slots) count(lockWaits, waits int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	before := slots{lockWaits: s.lockWaits, waits: s.waits}
	s.lockWaits, s.waits = s.lockWaits+lockWaits, s.waits+waits
	for _, p := range s.pools {
		switch had, has := before.holds(p), s.holds(p); {
		case had && !has:
			p.gate.leave()
		case has && !had:
			s.overdrawn = p.gate.force() && p.scope.Kind != OfNode || s.overdrawn
		}
	}
}

// suspend implements wait.Observer.
func (t *Task) suspend(e wait.Event) (resume func()) {
	if b := t.binding.Load(); b != nil && (e == wait.WALSync || e == wait.Raft) {
		t.Pause()
		began := t.g.now()
		return func() {
			b.account.committing.Add(int64(t.g.now() - began))
			t.resume()
		}
	}
	if !t.running.Load() || e == wait.Admission || e == wait.TempRead || e == wait.TempWrite {
		return nil
	}
	lockWaits, waits := 0, 1
	switch e {
	case wait.RowLock, wait.RelationLock, wait.AdvisoryLock, wait.TransactionLock, wait.SafeSnapshot:
		lockWaits = 1
	case wait.Gather, wait.ParallelFinish:
		waits = 0
	}
	pauses := e != wait.CPUShare && e != wait.RateLimit // for these the goroutine has paused its own pacer
	if pauses {
		t.Pause()
	}
	t.slots.count(lockWaits, waits)
	return func() {
		if t.slots.count(-lockWaits, -waits); pauses {
			t.resume()
		}
	}
}

// unadmittedGrace is how long a message may run without slots. Bind and COMMIT are not admitted, but can run any code: by constant
// folding, deferred triggers and holdable cursors.
const unadmittedGrace = 100 * time.Millisecond

// requeue makes a statement wait for its turn if it has taken back a slot beyond a quota, or has run too long without one. If the wait
// times out, it cancels the statement.
func (t *Task) requeue(ctx context.Context) {
	s := &t.slots
	s.mu.Lock()
	defer s.mu.Unlock()
	pools, b := s.pools, t.binding.Load()
	if since := t.unadmitted.Load(); since != 0 && t.g.now()-time.Duration(since) > unadmittedGrace && b != nil {
		t.unadmitted.Store(0)
		pools = b.quotaGates()
	} else if !s.overdrawn {
		return
	}
	s.releaseLocked()
	generation := s.generation
	s.mu.Unlock()
	err := t.acquire(ctx, b, pools, Statement{InTransaction: true, started: true})
	s.mu.Lock()
	switch {
	case err != nil:
		if s.generation == generation && ctx.Err() == nil {
			t.ctx.Cancel(err)
		}
	case s.generation == generation:
		s.holdLocked(pools)
	default: // the caller is a cursor's worker, and the statement has ended
		for _, p := range pools {
			p.gate.leave()
		}
	}
}
