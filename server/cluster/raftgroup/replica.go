package raftgroup

import (
	"cmp"
	"context"
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/index/column"
	"datapunk/internal/clock"
	"datapunk/kv"
	"datapunk/kv/txn"
	"datapunk/server/cluster/member"
)

// replica is one run of a replica on this node. It implements member.StoreHost.
type replica struct {
	manager *Manager
	id      kv.GroupID
	dir     string
	started time.Time
	raft    *member.GroupReplica  // nil if it did not start
	stop    func() error          // may be called again
	failure atomic.Pointer[error] // why it has stopped by itself
	store   atomic.Pointer[Store] // nil while it is not open
}

func (r *replica) Open(ctx context.Context, log kv.Log, waiting func(image func(string) error)) (member.Store, error) {
	o := r.manager.host.StoreOptions()
	o.Dir, o.Waiting, o.MaxPrepared = r.dir, waiting, math.MaxInt
	db, err := txn.Join(ctx, o, log)
	if err != nil {
		return nil, err
	}
	if err := column.TablesOf(o.Decoder).Load(ctx, db); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	s := &Store{DB: db, Group: r.id, replica: r, blockCache: o.CacheBytes}
	s.life, s.end = context.WithCancel(r.manager.life)
	s.detach = r.manager.shards.Attach(r.id, db)
	r.store.Store(s)
	return served{s}, nil
}

func (r *replica) Room(bytes int) error {
	if s := r.store.Load(); s != nil {
		return s.Room(bytes)
	}
	return r.manager.host.Room(bytes)
}

// Fatal leaves the replica to Manager.reap. The node and its other groups go on.
func (r *replica) Fatal(err error) { r.failure.CompareAndSwap(nil, &err) }

// use calls fn unless the store is closed, and keeps it open meanwhile. The context ends when it has to close.
func (r *replica) use(ctx context.Context, fn func(context.Context, *Store) error) (open bool, _ error) {
	if s := r.store.Load(); s != nil && s.users.TryRLock() {
		defer s.users.RUnlock()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(s.life, cancel)()
		if s.life.Err() == nil {
			if err := fn(ctx, s); s.life.Err() == nil {
				return true, err
			}
		}
	}
	return false, refusal("this node's replica of Raft group %d is not open", r.id)
}

// EachStore calls fn for this node's replicas in turn, leaders and followers alike. It goes on after an error, or a replica that is
// not open, and returns the first such error.
func (g *Manager) EachStore(ctx context.Context, fn func(context.Context, *Store) error) (first error) {
	for _, r := range g.hosted() {
		if _, err := r.use(shareable(ctx), fn); first == nil {
			first = err
		}
	}
	return first
}

// AwaitEachStore polls a closed store for ten election timeouts.
const reopenAttempts, attemptsPerElection = 100, 10

// AwaitEachStore is EachStore for work that must cover all replicas. A store reopens whenever it stops leading, so it waits for
// that, and calls fn again if it was interrupted.
func (g *Manager) AwaitEachStore(ctx context.Context, fn func(context.Context, *Store) error) (first error) {
	for _, r := range g.hosted() {
		first = cmp.Or(first, g.awaitStore(shareable(ctx), r.id, fn))
	}
	return first
}

func (g *Manager) awaitStore(ctx context.Context, id kv.GroupID, fn func(context.Context, *Store) error) error {
	m := g.member.Load()
	for attempt := 1; ; attempt++ {
		hosted, ok := g.replicas.Load(id)
		if !ok { // it has moved to another node
			return nil
		}
		r := hosted.(*replica)
		if open, err := r.use(ctx, fn); open || r.failure.Load() != nil || attempt == reopenAttempts {
			return err
		}
		if err := clock.Sleep(ctx, m.Clock, m.Election/attemptsPerElection); err != nil {
			return err
		}
	}
}

// Store is the open store of a replica.
type Store struct {
	*txn.DB
	Group kv.GroupID

	replica    *replica
	life       context.Context
	end        func()
	users      sync.RWMutex
	resign     func() // nil unless it leads
	detach     func()
	commits    meter
	blockCache int64
}

// ResizeCaches sets the sizes of the caches. Calls must not overlap.
func (s *Store) ResizeCaches(blocks, rows int64) {
	if blocks != s.blockCache {
		s.GrowBlockCache(blocks - s.blockCache)
		s.blockCache = blocks
	}
	if o := s.RowCache().Options(); o.Capacity != rows {
		o.Capacity = rows
		s.RowCache().Configure(o)
	}
}

// served implements member.Store.
type served struct{ *Store }

func (served) Watcher() kv.Watcher { return nil }

func (s served) Lead(lead func() error, sure func(context.Context) error) (err error) {
	if err = lead(); err == nil {
		s.resign, err = s.replica.manager.shards.Lead(s.Group, s.DB, sure)
	}
	return err
}

// withdraw ends all uses of the store but stale reads.
func (s served) withdraw() {
	s.replica.store.Store(nil)
	if s.end(); s.resign != nil {
		s.resign()
		s.resign = nil
	}
}

func (s served) ServeStale() {
	s.withdraw()
	s.users.Lock()
	defer s.users.Unlock()
	s.ReadAfterDepose()
}

func (s served) Close(rest func()) error {
	s.withdraw()
	s.detach()
	s.users.Lock()
	defer s.users.Unlock()
	if rest != nil {
		rest()
	}
	return s.DB.Close()
}
