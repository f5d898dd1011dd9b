package shard

import (
	"context"
	"sync"
	"sync/atomic"

	"datapunk/kv"
	"datapunk/kv/shard/commit"
	"datapunk/kv/shard/placement"
	"datapunk/kv/txn"
)

// Host provides the services that a DB needs from the layers above.
type Host interface {
	// CatchUp returns once this node's replica of the meta group has applied all acknowledged commits.
	CatchUp(context.Context) error
	// Sure confirms leadership: it fails if this node led the meta group and another node may lead it now.
	Sure(context.Context) error
	// Watcher returns a kv.Watcher that lets the layers above observe a commit that a session on another node makes in
	// the meta group. Its steps name the written storage, but lack row keys and values.
	Watcher() kv.Watcher
	// IsCatalog reports whether a storage holds definitions that nodes cache in memory.
	IsCatalog(kv.StorageID) bool
	// DescribesRow reports whether a note (an opaque annotation in the commit stream) belongs to the row write that
	// precedes it.
	DescribesRow(note []byte) bool
}

// DatabaseHost is a Host that tells the catalogs of databases apart. With any other Host, every object counts as shared.
type DatabaseHost interface {
	Host
	// DatabaseOf returns the database that a key of the catalog belongs to, or 0 for a shared object.
	DatabaseOf(key []byte) uint32
}

var _ interface {
	kv.DiskBacked
	kv.SizeRefresher
	kv.Replicated
} = (*DB)(nil)

// DB implements kv.DB for the whole cluster. It embeds this node's replica of the meta group, the Raft group that holds
// the catalog and all tables that are not distributed. Methods that DB does not override act only on that replica.
type DB struct {
	kv.DB
	store    *txn.DB
	node     *Node
	host     Host
	followed bool // the store was opened as a follower
	life     context.Context
	end      func()
	users    sync.RWMutex // read-locked during calls from other nodes

	placement atomic.Pointer[placement.Map]
	defined   atomic.Uint64                 // the timestamp of the last change of the catalog or the placement
	placedAt  commit.Watermark              // timestamp of the last placement change; raised before placement is replaced
	load      sync.Map                      // colocation → *bucketLoad
	replaced  atomic.Pointer[chan struct{}] // closed when the placement changes
	usage     usageCache

	reader    *leader // serves stale reads
	retention txn.Retention
	retaining sync.Mutex
	history   atomic.Int64 // MVCC retention period; see Linger

	grantor  atomic.Pointer[grantor] // on the meta leader
	moving   chan struct{}           // a lock held during a shard move
	cutovers atomic.Uint64           // number of completed cutovers
	cutLog   *CutLog                 // merges the groups' commit streams; may be nil

	// uninterrupted is the context of the steps that a cancel would leave with an unknown outcome. They end with their leader term,
	// or when their peer falls silent.
	uninterrupted context.Context

	lease    atomic.Pointer[lease] // on a follower
	renewing chan struct{}
	coverage struct {
		sync.Mutex
		wanted databases // by its lease
	}
	counters counters
}

// Open returns the DB for store, which is the node's replica of the meta group. Detach must be called before the store
// is closed.
func (n *Node) Open(ctx context.Context, store *txn.DB, host Host) (*DB, error) {
	db := &DB{DB: store, store: store, node: n, host: host, followed: store.Following(), moving: make(chan struct{}, 1), renewing: make(chan struct{}, 1)}
	db.counters.swapping = make(chan struct{}, 1)
	m, err := ReadPlacement(ctx, store)
	if err != nil {
		return nil, err
	}
	db.life, db.end = context.WithCancel(n.life)
	db.uninterrupted = context.WithoutCancel(n.life)
	db.reader, db.retention = n.newReader(kv.MetaGroup, store), store.NewRetention()
	db.setPlacement(m, 0)
	n.db.Store(db)
	return db, nil
}

// ReadPlacement reads the placement map from a store of the meta group.
func ReadPlacement(ctx context.Context, store kv.DB) (*placement.Map, error) {
	m := (*placement.Map)(nil).With()
	return m, scanLatest(ctx, store, kv.PlacementStorage.Span(), applyTo(m))
}

// Lead takes up the duties of the meta leader, such as granting timestamps, leases and relation locks. Call it when the
// store has become the leader of the meta group, or has been opened outside a cluster. A second call does nothing.
func (db *DB) Lead() error {
	if db.Leads() {
		db.node.routes.Delete(kv.MetaGroup) // the node's ID may have changed
		return nil
	}
	if db.retain(0); !db.Placement().Empty() && db.followed {
		if err := db.skipOracleWindow(); err != nil {
			return err
		}
	}
	l, err := db.node.lead(kv.MetaGroup, db.store, db, db.host.Sure)
	if err != nil {
		return err
	}
	g := &grantor{db: db, leader: l, holders: map[uint64]holder{}, revoked: map[uint64]holder{}, contended: map[kv.ObjectID]int{}}
	if !db.Placement().Empty() && db.followed { // wait for the previous leader's leases to expire
		g.revoked[0] = holder{expires: db.node.now().Add(db.node.leaseBound()), databases: databases{allDatabases}}
		g.inherited.Store(true)
		g.takeOver()
	}
	db.grantor.Store(g)
	return nil
}

// Leads reports whether this node is the meta leader.
func (db *DB) Leads() bool { return db.grantor.Load() != nil }

// Detach cancels the calls and participants that other nodes have in the store, and waits for them to end.
func (db *DB) Detach() {
	db.node.db.CompareAndSwap(db, nil)
	db.end()
	db.users.Lock()
	defer db.users.Unlock()
	db.reader.stop()
	if g := db.grantor.Load(); g != nil {
		g.leader.stop()
	}
}

// withDB calls fn with the node's DB, and keeps its store open meanwhile. It returns commit.ErrNotLeader if there is no
// DB or it is detached during the call.
func (n *Node) withDB(ctx context.Context, fn func(context.Context, *DB) error) error {
	db := n.db.Load()
	if db == nil || !db.users.TryRLock() {
		return commit.ErrNotLeader
	}
	defer db.users.RUnlock()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(db.life, cancel)()
	if db.life.Err() == nil {
		if err := fn(ctx, db); db.life.Err() == nil {
			return exportError(kv.MetaGroup, err)
		}
	}
	return commit.ErrNotLeader
}

// Node returns the node that has opened the DB.
func (db *DB) Node() *Node { return db.node }

// Placement returns the latest committed placement map known to this node.
func (db *DB) Placement() *placement.Map { return db.placement.Load() }

func (db *DB) setPlacement(m *placement.Map, at kv.Timestamp) {
	db.placedAt.Raise(at)
	if db.placement.Store(m); !m.Empty() {
		db.node.activate()
	}
	if db.Leads() || m.Empty() {
		db.retain(0)
	}
	db.announcePlacement()
	for id := range db.load.Range {
		if m.Colocation(id.(uint32)) == nil {
			db.load.Delete(id)
		}
	}
}

// awaitDefinitions waits until the last change of the catalog or the placement is durable. A commit updates their
// in-memory copies and releases its locks before that, so other groups could otherwise act on a change that is then
// lost.
func (db *DB) awaitDefinitions(ctx context.Context) error {
	return db.store.AwaitVisible(ctx, kv.Timestamp(db.defined.Load()))
}

// Watch wraps next, which observes the commits that a follower replays, so that the DB's placement map follows them
// too.
func (db *DB) Watch(next kv.Watcher) kv.Watcher { return &placementWatcher{Watcher: next, db: db} }

type placementWatcher struct {
	kv.Watcher
	db      *DB
	edits   []placement.Edit
	defines bool
}

func (w *placementWatcher) Step(step *kv.Step) error {
	if step.Kind <= kv.StepDelete && step.Storage() == kv.PlacementStorage {
		edit, err := placement.Decode(step.Key, step.Value)
		if err != nil {
			return err
		}
		w.edits = append(w.edits, edit)
	}
	w.defines = w.defines || step.Kind <= kv.StepDelete && w.db.host.IsCatalog(step.Storage())
	return w.Watcher.Step(step)
}

func (w *placementWatcher) Applied(at kv.Timestamp) {
	if w.defines {
		w.db.defined.Store(uint64(at))
		w.defines = false
	}
	if w.edits != nil {
		w.db.setPlacement(w.db.Placement().With(w.edits...), at)
		w.edits = nil
	}
	w.Watcher.Applied(at)
}

func (w *placementWatcher) Abandoned() {
	w.edits = nil
	w.Watcher.Abandoned()
}

type bucketLoad [placement.Buckets]atomic.Int64

func (db *DB) countAccess(colocation uint32, b placement.Bucket) {
	counts, ok := db.load.Load(colocation)
	if !ok {
		counts, _ = db.load.LoadOrStore(colocation, new(bucketLoad))
	}
	counts.(*bucketLoad)[b].Add(1)
}

// Accesses returns, by bucket, how many keys this node's sessions have read, locked or written since the store was
// opened.
func (db *DB) Accesses(colocation uint32) (counts [placement.Buckets]int64) {
	if load, ok := db.load.Load(colocation); ok {
		for b := range counts {
			counts[b] = load.(*bucketLoad)[b].Load()
		}
	}
	return counts
}

func (db *DB) databaseOf(key []byte) uint32 {
	if h, ok := db.host.(DatabaseHost); ok {
		return h.DatabaseOf(key)
	}
	return 0
}
