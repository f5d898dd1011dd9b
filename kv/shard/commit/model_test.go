package commit

import (
	"context"
	"errors"
	"slices"

	"datapunk/kv"
)

var errLost = errors.New("the message was lost")

// group is what a Raft group keeps through a change of leader. The timestamp n+1 sees n commits.
type group struct {
	log       []TxnID
	prepared  []Pending
	decisions map[TxnID]Epoch
	leader    *term
}

// term implements Store. A deposed one goes on answering, until it writes or confirms.
type term struct {
	*Leader
	w          *world
	g          *group
	recovering map[TxnID]bool
	deposedAt  int // the length of the log
}

func (w *world) elect(g *group) {
	if old := g.leader; old != nil {
		old.deposedAt = len(g.log)
		w.spawn(old.Close)
	}
	g.leader = &term{w: w, g: g, recovering: map[TxnID]bool{}}
	g.leader.Leader = NewLeader(g.leader, w, g.prepared)
}

func (t *term) Retain(kv.Timestamp) {}

func (t *term) Snapshot() kv.Timestamp {
	if t.g.leader != t {
		return kv.Timestamp(t.deposedAt + 1)
	}
	return kv.Timestamp(len(t.g.log) + 1)
}

func (t *term) Confirm(context.Context, kv.Timestamp) error {
	if t.w.pause(nil); t.g.leader != t {
		return ErrNotLeader
	}
	return nil
}

// replicate makes a change durable, unless the leader is deposed before. It may be deposed before it learns that.
func (t *term) replicate(change func()) error {
	if t.Confirm(t.w.ctx, 0) == nil {
		change()
	}
	if t.Confirm(t.w.ctx, 0) != nil {
		return ErrUnknown
	}
	return nil
}

func (t *term) Decision(_ context.Context, id TxnID) (Epoch, bool, error) {
	t.w.pause(nil)
	e, found := t.g.decisions[id]
	return e, found, nil
}

func (t *term) Finish(_ context.Context, id TxnID, commit bool) error {
	return t.replicate(func() {
		if i := slices.IndexFunc(t.g.prepared, func(p Pending) bool { return p.ID == id }); i >= 0 {
			if t.g.prepared = slices.Delete(t.g.prepared, i, i+1); commit {
				t.g.log = append(t.g.log, id)
			}
		}
	})
}

// recover starts the recovery of transactions in doubt.
func (t *term) recover() {
	for _, p := range t.InDoubt() {
		if !t.recovering[p.ID] {
			t.recovering[p.ID] = true
			primary := t.w.groups[p.Primary].leader
			t.w.spawn(func() {
				if s, err := primary.Status(t.w.ctx, p.ID); err == nil {
					t.w.pause(nil)
					s.Open = s.Open && t.w.bug != "recovery does not wait for an open primary"
					_ = t.Leader.Finish(t.w.ctx, p.ID, s)
				}
				delete(t.recovering, p.ID)
			})
		}
	}
}

// connection implements Participant over a link that may break, and whose last request may arrive long after that.
type connection struct {
	*term
	pending Pending
	vote    Epoch
	seen    *Epoch // by the session
	crashed *bool  // the coordinator
	closed  bool
}

func (c *connection) call(handle func() error) error {
	w := c.w
	w.pause(nil)
	if *c.crashed = *c.crashed || w.fault(); c.closed {
		return errLost
	}
	if *c.crashed || w.fault() {
		c.closed = true
		w.spawn(func() {
			if w.IntN(2) == 0 {
				_ = handle()
			}
			c.End(c.pending.ID)
		})
		return errLost
	}
	err := handle()
	*c.seen = max(*c.seen, c.Epoch())
	w.pause(nil)
	return err
}

func (c *connection) close() {
	if !c.closed {
		c.closed = true
		c.End(c.pending.ID)
	}
}

func (c *connection) Vote(context.Context) (Epoch, error) {
	err := c.call(func() error {
		if c.pending.Prepared && c.replicate(func() { c.g.prepared = append(c.g.prepared, c.pending) }) != nil {
			return ErrNotLeader
		}
		c.vote = c.Leader.Vote(c.pending)
		return nil
	})
	return c.vote, err
}

func (c *connection) Raise(_ context.Context, e Epoch) error {
	if c.w.bug == "votes are not raised" {
		return nil
	}
	return c.call(func() error { c.Leader.Raise(c.pending.ID, e); return nil })
}

func (c *connection) Commit(ctx context.Context, e Epoch) error {
	defer c.close()
	id := c.pending.ID
	if c.w.bug == "each group commits at its own vote" {
		e = c.vote
	}
	if c.pending.Prepared {
		return c.call(func() error { return c.Leader.Finish(ctx, id, Status{Committed: true, Epoch: e}) })
	}
	err := c.call(func() error {
		return c.Decide(ctx, id, e, func() error { return c.replicate(func() { c.g.log, c.g.decisions[id] = append(c.g.log, id), e }) })
	})
	if err == errLost && c.w.bug != "an unknown outcome counts as an abort" {
		return ErrUnknown
	}
	return err
}

func (c *connection) Abort(ctx context.Context) {
	if c.pending.Prepared {
		_ = c.call(func() error { return c.Leader.Finish(ctx, c.pending.ID, Status{}) })
	}
	c.close()
}

func (c *connection) commitAlone(e Epoch) error {
	err := c.call(func() error {
		if err := c.Reach(c.w.ctx, e); err != nil {
			return err
		}
		return c.replicate(func() { c.g.log = append(c.g.log, c.pending.ID) })
	})
	if err == errLost {
		return ErrUnknown
	}
	return err
}
