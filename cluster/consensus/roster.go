package consensus

import (
	"context"

	"datapunk/cluster/consensus/core"
)

// Admit lets a member in as a learner. For the address of a member that has had no image it gives that one again; for that of
// any other it fails. Like all changes of the roster it works at the leader alone (ErrNotLeader), and returns when the change is
// committed.
func (g *Group) Admit(ctx context.Context, address string) (ID, Roster, error) {
	return g.request(ctx, &core.Request{Action: core.Admit, Address: address})
}

// Remove takes a member out, but not the leader itself. It refuses what would lose the majority.
func (g *Group) Remove(ctx context.Context, id ID) error {
	_, _, err := g.request(ctx, &core.Request{Action: core.Remove, ID: id})
	return err
}

// Drain says whether a member shall neither lead nor vote, as far as others can.
func (g *Group) Drain(ctx context.Context, id ID, drained bool) error {
	_, _, err := g.request(ctx, &core.Request{Action: core.Drain, ID: id, Drained: drained})
	return err
}

// Readdress gives a member another address.
func (g *Group) Readdress(ctx context.Context, id ID, address string) error {
	_, _, err := g.request(ctx, &core.Request{Action: core.Readdress, ID: id, Address: address})
	return err
}

func (g *Group) request(ctx context.Context, r *core.Request) (id ID, roster Roster, err error) {
	done := make(chan error, 1)
	r.Done = func(i ID, r Roster, err error) {
		id, roster = i, r
		done <- err
	}
	err = g.call(ctx, done, func() { g.core.Submit(g.now(), r) })
	g.mu.Lock()
	defer g.mu.Unlock()
	g.core.Withdraw(r)
	return id, roster, err
}

// HandOver makes another voter the leader: a given one, or for 0 the best. Records that come meanwhile wait, and are lost with the
// tenure or proposed if the hand-over fails. All that was proposed before the call is committed first.
func (g *Group) HandOver(ctx context.Context, to ID) error {
	done := make(chan error, 1)
	return g.call(ctx, done, func() { g.core.HandOver(g.now(), to, func(err error) { done <- err }) })
}

// call starts something in the core and waits for its end.
func (g *Group) call(ctx context.Context, done <-chan error, start func()) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	g.mu.Lock()
	err := g.err
	if err == nil {
		start()
	}
	if g.unlock(); err != nil {
		return err
	}
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
