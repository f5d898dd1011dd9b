package shard

import (
	"context"
	"encoding/binary"
	"sync"

	"datapunk/cluster/rpc"
	"datapunk/internal/maputil"
	"datapunk/kv"
	"datapunk/kv/shard/commit"
	"datapunk/kv/txn"
)

const raiseFence GroupMethod[uint64, rpc.None] = "shard.fence"

// generationKey is the key under which a data group stores its fencing generation (see fence). In the meta group it
// holds the first generation of the latest leader term.
var generationKey = commitKey('g')

// fence rejects commits that carry an outdated generation (a fencing token), so that a transaction that has unknowingly
// lost its relation locks cannot commit.
type fence struct {
	mu         sync.Mutex
	generation uint64
	committing map[*participant]inFlightCommit
}

// inFlightCommit is a participant that has passed the fence and begun to commit.
type inFlightCommit struct {
	primary bool
	ended   chan struct{}
}

// pass admits a participant to its prepare or commit, and registers that as in flight. It returns errFenced if the
// fencing generation that the participant presents is outdated.
func (f *fence) pass(p *participant, generation uint64, primary bool) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if generation < f.generation {
		return errFenced
	}
	maputil.Put(&f.committing, p, inFlightCommit{primary, make(chan struct{})})
	return nil
}

func (f *fence) leave(p *participant) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if ended := f.committing[p].ended; ended != nil {
		close(ended)
		delete(f.committing, p)
	}
}

// raise makes the fence reject generations below the given one, and waits for the commits that have already passed it.
// For the first generation of a new meta leader it does not wait for transactions that are only preparing here: another
// group decides their outcome, and readers wait for them.
func (f *fence) raise(ctx context.Context, generation uint64) error {
	f.mu.Lock()
	f.generation = max(f.generation, generation)
	var passed []chan struct{}
	for _, p := range f.committing {
		if p.primary || !firstOfTerm(generation) {
			passed = append(passed, p.ended)
		}
	}
	f.mu.Unlock()
	for _, ended := range passed {
		if err := (scheduler{}).Wait(ctx, ended); err != nil {
			return err
		}
	}
	return nil
}

func (n *Node) handleFences() {
	awaitTakeover.handle(n, func(ctx context.Context, l *leader, _ rpc.None) ([]kv.GroupID, error) {
		return l.awaitTakeover(ctx)
	})
	raiseFence.handle(n, func(ctx context.Context, l *leader, generation uint64) (none rpc.None, err error) {
		if l.group != kv.MetaGroup { // the meta group's next leader starts new generations anyway
			_, err = storeGeneration(ctx, l.store, func(old uint64) uint64 { return max(old, generation) })
		}
		if err == nil {
			err = l.fence.raise(ctx, generation)
		}
		if err == nil && !firstOfTerm(generation) {
			err = l.AwaitPending(ctx, commit.Latest, func(*commit.Pending) bool { return true })
		}
		return none, err
	})
}

func storeGeneration(ctx context.Context, store *txn.DB, next func(old uint64) uint64) (generation uint64, err error) {
	err = update(ctx, store, func(t kv.Txn) error {
		kv.UseReserve(t) // a DROP and a new leader's leases need it
		if err := t.LockRow(ctx, generationKey, kv.Exclusive, kv.Wait{}); err != nil {
			return err
		}
		old, _, err := readNumber(ctx, store, generationKey)
		if err != nil {
			return err
		}
		generation = next(old)
		return t.Put(generationKey, binary.BigEndian.AppendUint64(nil, generation))
	})
	return generation, err
}

// fence starts a new fencing generation and installs it in the given Raft groups, so that no transaction that has lost
// its relation locks can commit there.
func (g *grantor) fence(ctx context.Context, groups []kv.GroupID) error {
	if _, err := g.currentGeneration(ctx); err != nil {
		return err
	}
	generation := g.generation.Add(1)
	return each(ctx, groups, func(ctx context.Context, group kv.GroupID) error {
		_, err := raiseFence.Call(ctx, g.db.node, group, generation)
		return err
	})
}

// currentGeneration returns the fencing generation that commits must present. The first call in a leader term chooses
// one above those of all earlier terms. It is derived from the wall clock too, which keeps this true if a forced
// recovery has lost the stored value.
func (g *grantor) currentGeneration(ctx context.Context) (uint64, error) {
	if g.generation.Load() == 0 {
		first, err := storeGeneration(ctx, g.db.store, func(old uint64) uint64 { return max(old>>32+1, uint64(g.db.node.now().Unix())) << 32 })
		if err != nil {
			return 0, err
		}
		g.generation.CompareAndSwap(0, first)
	}
	return g.generation.Load(), nil
}
