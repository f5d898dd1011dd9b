package raftgroup

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"sync"

	"datapunk/cluster/consensus"
	"datapunk/cluster/rpc"
	"datapunk/internal/durable"
	"datapunk/kv"
	"datapunk/kv/tier"
	"datapunk/kv/txn"
	"datapunk/server/cluster/member"
)

// The calls that create and delete replicas on a node.
const (
	foundReplica rpc.Method[assignment, rpc.None] = "group.found"
	enterReplica rpc.Method[assignment, rpc.None] = "group.enter"
	// pruneReplica deletes a replica that the roster excludes.
	pruneReplica rpc.Method[assignment, rpc.None] = "group.prune"
	// abandonReplica deletes a replica of a group that never became ready.
	abandonReplica rpc.Method[assignment, rpc.None] = "group.abandon"
)

type assignment struct {
	Group   kv.GroupID
	Replica consensus.ID
	Roster  consensus.Roster // a committed one
}

var errNotServing = errors.New("the node is starting or stopping")

func (g *Manager) handleHosting() {
	handle := func(m rpc.Method[assignment, rpc.None], fn func(assignment) error) {
		m.Handle(g.shards.RPC, func(_ context.Context, a assignment) (rpc.None, error) {
			return rpc.None{}, g.whileServing(func() error { return fn(a) })
		})
	}
	handle(foundReplica, g.found)
	handle(enterReplica, g.enter)
	handle(isolateReplica, g.isolate)
	handle(pruneReplica, g.prune)
	handle(abandonReplica, func(a assignment) error { return g.discard(a.Group) })
}

// assign makes one of these calls.
func (g *Manager) assign(ctx context.Context, m rpc.Method[assignment, rpc.None], node uint64, a assignment) error {
	ctx, cancel := context.WithTimeout(ctx, 3*g.member.Load().Patience())
	defer cancel()
	if _, err := m.Call(ctx, g.shards.RPC, node, a); err != nil { // not wrapped: it does not call for another leader
		return refusal("could not change the replica of Raft group %d on node %d: %v", a.Group, node, err)
	}
	return nil
}

func (g *Manager) whileServing(fn func() error) error {
	g.hosting.Lock()
	defer g.hosting.Unlock()
	if !g.serving.Load() {
		return errNotServing
	}
	return fn()
}

func (g *Manager) replica(id kv.GroupID) *replica {
	found, _ := g.replicas.Load(id)
	r, _ := found.(*replica)
	return r
}

func (g *Manager) hosted() (list []*replica) {
	for _, r := range g.replicas.Range {
		list = append(list, r.(*replica))
	}
	slices.SortFunc(list, func(a, b *replica) int { return cmp.Compare(a.id, b.id) })
	return list
}

// Hosted returns the number of this node's replicas.
func (g *Manager) Hosted() int { return len(g.hosted()) }

func (g *Manager) startReplicas() error {
	data := g.member.Load().Data
	ids, err := OnDisk(data)
	if err = cmp.Or(err, removeUnfinished(data)); err != nil {
		return err
	}
	for _, id := range ids {
		g.start(id)
	}
	g.serving.Store(true)
	return nil
}

func (g *Manager) start(id kv.GroupID) {
	m := g.member.Load()
	r := &replica{manager: g, id: id, dir: Path(m.Data, id), started: m.Clock.Now()}
	var err error
	if r.raft, err = m.OpenGroup(id, r.dir, r); err != nil {
		r.Fatal(err)
	}
	r.stop = sync.OnceValue(func() error {
		if failure := r.failure.Load(); failure != nil && !errors.Is(*failure, consensus.ErrRemoved) {
			m.Log("group %d: this node's replica has stopped, and is rebuilt if the others have a majority: %v", id, *failure)
		}
		if r.raft == nil {
			return nil
		}
		return r.raft.Close()
	})
	g.replicas.Store(id, r)
}

// create fills a new replica's directory under a temporary name, and starts it.
func (g *Manager) create(id kv.GroupID, fill func(dir string) error) error {
	if g.replica(id) != nil {
		return errors.New("it has one already")
	}
	dir := Path(g.member.Load().Data, id)
	defer os.RemoveAll(dir + unfinished)
	if err := cmp.Or(os.RemoveAll(dir+unfinished), durable.MkdirAll(dir+unfinished, 0o700)); err != nil {
		return err
	}
	if err := fill(dir + unfinished); err != nil {
		return err
	}
	if err := member.Publish(dir+unfinished, dir); err != nil {
		return err
	}
	g.start(id)
	return nil
}

// found creates a group's first replica.
func (g *Manager) found(a assignment) error {
	return g.create(a.Group, func(dir string) error {
		o := g.host.StoreOptions()
		o.Dir = dir
		db, err := txn.Open(o)
		if err != nil {
			return err
		}
		if err := cmp.Or(stamp(g.life, db), db.Close()); err != nil {
			return err
		}
		return consensus.Found(member.LogDirectory(dir), member.GroupAddress(g.shards.RPC.Self()))
	})
}

// stamp commits a write that leaves no row. It raises a new store's format, and is the commit to which a deposed leader can roll back.
func stamp(ctx context.Context, db kv.DB) error {
	s := db.NewSession()
	defer s.Close()
	t, key := s.Begin(kv.TxnOptions{}), tagPrefix(directoryTag)
	if err := cmp.Or(t.LockRow(ctx, key, kv.Exclusive, kv.Wait{}), t.Delete(key, nil)); err != nil {
		return err
	}
	_, err := t.Commit(ctx)
	return err
}

// enter creates an empty replica that a group's leader has just admitted.
func (g *Manager) enter(a assignment) error {
	if err := g.prune(a); err != nil {
		return err
	}
	return g.create(a.Group, func(dir string) error { return consensus.Enter(member.LogDirectory(dir), a.Replica, a.Roster) })
}

func (g *Manager) prune(a assignment) error {
	if r := g.replica(a.Group); r == nil || a.Roster.Knows(r.status().Self) {
		return nil
	}
	return g.discard(a.Group)
}

// discard stops a replica and deletes its files.
func (g *Manager) discard(id kv.GroupID) error {
	r := g.replica(id)
	if r == nil {
		return nil
	}
	_ = r.stop() // nothing of it is kept
	if err := cmp.Or(os.RemoveAll(r.dir+unfinished), durable.Rename(r.dir, r.dir+unfinished)); err != nil && !os.IsNotExist(err) {
		return err
	}
	g.replicas.Delete(id)
	g.member.Load().Log("group %d: this node's replica was removed", id)
	ctx, cancel := context.WithTimeout(g.life, 2*g.member.Load().Patience())
	defer cancel()
	return tier.RemoveAll(ctx, r.dir+unfinished)
}

// restartElections is the least time between two starts of a replica, in election timeouts.
const restartElections = 30

// reap stops the replicas that have failed, so that they neither lead nor vote, and restarts those whose failure may pass.
// The meta leader replaces them meanwhile if their groups have leaders.
func (g *Manager) reap() {
	m := g.member.Load()
	_ = g.whileServing(func() error {
		for _, r := range g.hosted() {
			if failure := r.failure.Load(); failure != nil {
				_ = r.stop() // it logs the failure
				if !permanent(*failure) && m.Clock.Now().Sub(r.started) > restartElections*m.Election {
					g.start(r.id)
				}
			}
		}
		return nil
	})
}

func permanent(err error) bool {
	return slices.ContainsFunc([]error{consensus.ErrRemoved, consensus.ErrSetBack, member.ErrLogDamaged, kv.ErrCorrupt},
		func(target error) bool { return errors.Is(err, target) })
}
