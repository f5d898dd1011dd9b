package shard

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"

	"datapunk/kv"
	"datapunk/kv/shard/commit"
	"datapunk/kv/txn"
)

// leader is the server side of a Raft group on the node that leads it, for one leader term. It runs the participants of
// transactions and answers the group's RPCs.
type leader struct {
	*commit.Leader
	node   *Node
	group  kv.GroupID
	termID uint64
	store  *txn.DB
	db     *DB // nil in a data group
	sure   func(context.Context) error
	life   context.Context
	end    func()
	users  sync.WaitGroup
	fence  fence

	oracle commit.Oracle // used only in the meta group
	closed kv.Timestamp  // the last closed timestamp that it has replicated to the followers

	holding sync.Mutex // held while cutHold is established

	mu           sync.Mutex
	participants map[*participant]bool
	reports      map[uint64]nodeReport // heartbeats by node; only in the meta group
	idle         []kv.Session
}

// maxIdleSessions limits the pool of a leader's kv sessions.
const maxIdleSessions = 64

// Lead starts serving a data group whose store has become the Raft leader. The store's MaxPrepared must be unlimited.
// The callback sure confirms the leadership, and must fail once another node may lead. The returned stop rolls back
// open transactions, and must return before the store is closed.
func (n *Node) Lead(group kv.GroupID, store *txn.DB, sure func(context.Context) error) (stop func(), err error) {
	l, err := n.lead(group, store, nil, sure)
	if err != nil {
		return nil, err
	}
	n.activate()
	return l.stop, nil
}

func (n *Node) newLeader(group kv.GroupID, store *txn.DB, db *DB, sure func(context.Context) error) *leader {
	l := &leader{node: n, group: group, termID: n.origin + n.sequence.Add(1), store: store, db: db, sure: sure,
		participants: map[*participant]bool{}, reports: map[uint64]nodeReport{}}
	l.Leader = commit.NewLeader(l.commitStore(), &n.clock, scheduler{})
	l.oracle.Store, l.oracle.Window = l.commitStore(), timestampsIn(oracleWindow)
	l.life, l.end = context.WithCancel(n.life)
	return l
}

func (n *Node) lead(group kv.GroupID, store *txn.DB, db *DB, sure func(context.Context) error) (_ *leader, err error) {
	l := n.newLeader(group, store, db, sure)
	if l.fence.generation, _, err = readNumber(n.life, store, generationKey); err != nil {
		return nil, err
	}
	if err := l.recoverPrepared(); err != nil {
		return nil, err
	}
	n.clock.Observe(store.Applied())
	n.mu.Lock()
	defer n.mu.Unlock()
	n.leaders[group] = l
	n.routes.Delete(group)
	return l, nil
}

func (n *Node) leader(group kv.GroupID) *leader {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.leaders[group]
}

// leaderAt returns this node's leader of r's group if it is still in the term that r names, and otherwise nil.
func (n *Node) leaderAt(r Route) *leader {
	if l := n.leader(r.Group); l != nil && l.termID == r.TermID {
		return l
	}
	return nil
}

func (l *leader) route() Route { return Route{l.group, l.node.RPC.Self(), l.termID} }

func (l *leader) confirm(ctx context.Context) error {
	if l.sure(ctx) != nil {
		return cmp.Or(ctx.Err(), commit.ErrNotLeader)
	}
	return nil
}

func (l *leader) stop() {
	l.node.mu.Lock()
	if l.node.leaders[l.group] == l {
		delete(l.node.leaders, l.group)
	}
	l.node.mu.Unlock()
	l.mu.Lock()
	l.end()
	open := slices.Collect(maps.Keys(l.participants))
	l.mu.Unlock()
	l.Close()
	for _, p := range open {
		if p.session != nil {
			p.close()
		}
	}
	l.users.Wait()
	for _, s := range l.idle {
		s.Close()
	}
	l.idle = nil
}

// enter pins the store open until l.users.Done. It returns false if the leader term is over.
func (l *leader) enter() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.life.Err() != nil {
		return false
	}
	l.users.Add(1)
	return true
}

// use keeps the store open during a call, whose context ends with the leader term.
func (l *leader) use(ctx context.Context, fn func(context.Context) error) error {
	if !l.enter() {
		return commit.ErrNotLeader
	}
	defer l.users.Done()
	ctx, cancel := context.WithCancel(pinned(ctx))
	defer cancel()
	defer context.AfterFunc(l.life, cancel)()
	err := fn(ctx)
	if err != nil && l.life.Err() != nil {
		return commit.ErrNotLeader
	}
	return exportError(l.group, err)
}

// admit registers a participant and assigns it a pooled session if it needs one. It returns false if the leader term is
// over.
func (l *leader) admit(p *participant) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.life.Err() != nil {
		return false
	}
	if l.participants[p] = true; p.txn != nil {
		return true
	}
	if last := len(l.idle) - 1; last >= 0 {
		p.session, l.idle = l.idle[last], l.idle[:last]
	} else {
		p.session = l.store.NewSession()
	}
	return true
}

// dismiss unregisters a participant and returns its session to the pool.
func (l *leader) dismiss(p *participant) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if delete(l.participants, p); p.session == nil {
		return
	}
	if len(l.idle) < maxIdleSessions {
		l.idle = append(l.idle, p.session)
	} else {
		p.session.Close()
	}
}
