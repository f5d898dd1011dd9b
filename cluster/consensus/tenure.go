package consensus

import (
	"context"
	"sync/atomic"

	"datapunk/cluster/consensus/core"
)

// Stage is how far a record has come.
type Stage uint8

const (
	Stored    Stage = iota // it is on the leader's disk
	Committed              // it is on the disks of a majority
	Applied                // every member that answers and is not being filled has applied it, and a majority has
)

// heldBytes is how much may be proposed and not yet both stored and committed before Admit waits.
const heldBytes = 32 << 20

// Tenure is one term of a leader.
type Tenure struct {
	g      *Group
	over   chan struct{}
	lease  atomic.Int64
	open   atomic.Bool // Admit need not wait
	agreed atomic.Uint64

	// The group's mutex guards these.
	core                       *core.Tenure
	err                        error
	stored, committed, applied waiters // by ticket, ticket and index
	sure, admitted             waiters // by time, and by nothing
}

// Leading gives this member's tenure if it leads in that term, else nil. A reader of the log asks when it meets the
// first entry of a term: then it has read all that came before.
func (g *Group) Leading(term uint64) *Tenure {
	g.mu.Lock()
	defer g.mu.Unlock()
	if t := g.tenure; t != nil && t.core.Term == term {
		return t
	}
	return nil
}

func (g *Group) publishTenure() {
	if t := g.tenure; t != nil {
		if t.publish(); t.core.Over {
			t.end()
			g.tenure = nil
		}
	}
	if c := g.core.Tenure(); c != nil && g.tenure == nil {
		g.tenure = &Tenure{g: g, core: c, over: make(chan struct{})}
		g.tenure.publish()
	}
}

func (t *Tenure) publish() {
	c := t.core
	if lease := int64(c.Lease); lease != t.lease.Load() {
		t.lease.Store(lease)
	}
	if c.Committed != t.agreed.Load() {
		t.agreed.Store(c.Committed)
	}
	open := !c.Over && c.Held < heldBytes
	if open != t.open.Load() {
		t.open.Store(open)
	}
	if open {
		t.admitted.release(0)
	}
	t.stored.release(c.Stored)
	t.committed.release(c.Committed)
	t.applied.release(c.Applied)
	t.sure.release(uint64(c.Lease))
}

func (t *Tenure) end() {
	if t.err = ErrDeposed; t.g.err == ErrClosed {
		t.err = ErrClosed
	}
	close(t.over)
	for _, w := range []*waiters{&t.stored, &t.committed, &t.applied, &t.sure, &t.admitted} {
		w.fail(t.err)
	}
}

// Over is closed when the member has lost its place, or is closed. What was proposed and not committed may or may not be.
func (t *Tenure) Over() <-chan struct{} { return t.over }

// Committed is the ticket of the last record that a majority has. No other member knows of a later one.
func (t *Tenure) Committed() uint64 { return t.agreed.Load() }

// Propose appends a record made of two parts, which it copies, and returns its ticket. It never waits: the caller holds the
// store's commit mutex. The log gets the records in the order of the calls, and gets a prefix of them: none after one that it
// lacks. Records that come while the log is busy share an entry; no record is cut. Tickets rise.
func (t *Tenure) Propose(head, rest []byte) (ticket uint64) {
	g := t.g
	g.mu.Lock()
	ticket = t.core.Propose(head, rest)
	g.proposed.Add(1)
	if now := g.now(); g.core.Flushable(now) {
		g.core.Flush(now)
	}
	g.unlock()
	return ticket
}

// Await returns when a record and all before it have come so far, or ErrDeposed. Ticket 0 is there at once. The leader counts
// as having applied what it has proposed.
func (t *Tenure) Await(ctx context.Context, ticket uint64, stage Stage) error {
	if ticket == 0 {
		return nil
	}
	g := t.g
	g.mu.Lock()
	if stage == Stored {
		if t.core.WantStored(ticket); g.core.Flushable(g.now()) {
			g.core.Flush(g.now())
		}
		return t.await(ctx, &t.stored, ticket, t.core.Stored)
	}
	if err := t.await(ctx, &t.committed, ticket, t.core.Committed); err != nil || stage == Committed {
		return err
	}
	g.mu.Lock()
	index := t.core.WantApplied()
	g.core.Flush(g.now())
	return t.await(ctx, &t.applied, index, t.core.Applied)
}

// await gives up the mutex, and waits unless the number is reached or the tenure is over.
func (t *Tenure) await(ctx context.Context, w *waiters, at, reached uint64) (err error) {
	if at > reached {
		if err = t.err; err == nil {
			return t.g.await(ctx, w, at)
		}
	}
	t.g.unlock()
	return err
}

// Admit waits while too many bytes are proposed and not committed (about 32 MB), or returns ErrDeposed. It is cheap otherwise.
func (t *Tenure) Admit(ctx context.Context) error {
	if t.open.Load() {
		return nil
	}
	t.g.mu.Lock()
	if err := t.err; err != nil {
		t.g.mu.Unlock()
		return err
	}
	return t.g.await(ctx, &t.admitted, 0)
}

// Sure returns when no other member can have led at the moment of the call, or ErrDeposed. While the lease holds it costs a
// look at the clock.
func (t *Tenure) Sure(ctx context.Context) error {
	now := t.g.now()
	if int64(now) < t.lease.Load() {
		return nil
	}
	t.g.mu.Lock()
	return t.await(ctx, &t.sure, uint64(now)+1, uint64(t.core.Lease))
}
