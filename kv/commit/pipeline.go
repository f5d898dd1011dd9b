// Package commit applies commits to a node's store, and serves its point reads through the row cache.
//
// The work is divided in three:
//
//   - The sequencer (sequencer.go) orders commits, logs and replicates them, and makes them visible.
//   - Package gc removes the versions that no snapshot can see.
//   - Package space compacts files to return the disk that this frees.
//
// Pipeline connects them, and holds what commits keep up to date: row and range caches, transaction status, ids, write
// counters, dead spans, pins and forks.
//
// Invariants:
//
//	P1  A commit gets its timestamp, is written, enters the cache and is published under the commit mutex.
//	    So timestamp order is the order of the WAL and of the cache.
//	P2  Nothing waits for a disk under the commit mutex.
//
// Lock order: cells, ids, loading < commit mutex < cache shard, the stream's mutex.
package commit

import (
	"encoding/binary"
	"fmt"
	"sync"
	"sync/atomic"

	"datapunk/internal/clock"
	"datapunk/kv"
	"datapunk/kv/gc"
	"datapunk/kv/mvcc"
	"datapunk/kv/rangecache"
	"datapunk/kv/space"
	"datapunk/kv/store"
	"datapunk/kv/stream"
)

// The tags that begin the keys of the node's metadata.
const (
	tagTime      = 't' // timestamp ceiling
	tagXID       = 'x' // XID ceiling
	tagCommitted = 'C' // the commit log
	tagCovered   = 'X' // the XIDs that it covers
	tagStorage   = 's' // storage id ceiling
	tagRun       = 'r' // run map
	tagCreated   = 'c' // storages of transactions in progress
	tagDropped   = 'd' // dropped storages that wait for the GC horizon
	// tagPrepared marks the records of transactions prepared for two-phase commit.
	tagPrepared   = 'p'
	tagTombstones = 'k' // storages whose tombstones are held
	tagLocal      = 'S' // ceiling of node-local storage ids
	tagMark       = 'm' // the end of the last Raft record that the store has applied
	tagResume     = 'n' // where a restart resumes the Raft log
	tagOverflow   = 'o' // overflow storages in use
	tagUndo       = 'u' // undo records of a leader's commits
	tagRetainer   = 'h' // pins and forks
	tagSegments   = 'z' // compressed storages
	// Tag 'l' is used by package stream.
)

const (
	xidBlock     = 1 << 16
	storageBlock = 64
	firstXID     = 3
	advanceEvery = 64 // commits between two updates of the GC horizon
	// horizonLag is how far the store-wide GC horizon must lag behind a commit before that commit also advances the
	// horizon of its own mvcc.Scope, which ignores the snapshots of other scopes.
	horizonLag kv.Timestamp = 10 << 16 // 10 ms

	writeCounters = 1 << 10
)

// Pipeline applies commits to a node's store and serves its point reads. It holds the state that commits keep up to
// date, such as the row cache, transaction status and the garbage collector's queues.
type Pipeline struct {
	sequencer
	GC    *gc.Collector
	Space *space.Manager

	Cache     *mvcc.Cache // of rows
	Ranges    rangecache.Cache
	Runs      *mvcc.Runs
	Reader    mvcc.Reader
	Retention mvcc.Retention
	decoder   kv.Decoder

	cacheBytes int64
	penalty    readAheadPenalty
	preloads   [preloadSlots]preloader

	// writes tells readers whether a storage has changed. Element id%writeCounters is the timestamp of the last applied
	// commit that wrote to storage id, or to another that shares the element. The extra last element is that of the
	// last large transaction with spilled writes, in any storage.
	writes    [writeCounters + 1]atomic.Uint64
	bounds    [writeCounters]keyBound
	filters   keyFilters
	deadSpans deadSpanMap

	guarded struct { // guarded by the commit mutex
		dropped   []droppedStorage
		retainers retainers
		writtenAt [writeCounters]kv.Position // the position in the stream for each timestamp in writes
	}

	collecting sync.Mutex   // held during a round of Collect; taken before every other lock
	loading    sync.RWMutex // held shared while rows are written without the commit mutex

	ids         idAllocator
	status      txnStatus
	uncommitted uncommittedSet
	cells       cells
	backoff     backoff
	overflows   overflows
	prepared    []*Prepared // found by recovery, until Prepared is called
}

// Options configures a Pipeline.
type Options struct {
	Decoder       kv.Decoder // or nil
	Store         *store.Store
	Clock         clock.Clock
	RowCacheBytes int64
	// Follows opens the store as a follower. End is then the commit stream position after the last record that it has
	// applied.
	Follows bool
	End     kv.Position
}

// Open reads the node's metadata, and recovers from a crash.
func Open(o Options) (*Pipeline, error) {
	s := &Pipeline{decoder: o.Decoder, cacheBytes: o.RowCacheBytes, Runs: mvcc.NewRuns()}
	s.Store, s.clock = o.Store, o.Clock
	ceiling, err := readMeta(s.Store, tagTime)
	if err != nil {
		return nil, err
	}
	s.Oracle = mvcc.NewOracle(o.Clock, kv.Timestamp(max(ceiling, 1)))
	s.Slots = mvcc.NewSlots(s.Oracle)
	s.Reader = mvcc.Reader{Store: o.Store, Runs: s.Runs, Retention: &s.Retention, Slots: s.Slots}
	s.Cache = mvcc.NewCache(o.RowCacheBytes)
	s.Ranges.SetCapacity(o.RowCacheBytes / RangeCacheShare)
	s.cells.init()
	s.Space = space.NewManager(o.Store, o.Clock)
	s.GC = gc.New(gc.Env{
		Store: o.Store, Clock: o.Clock, Oracle: s.Oracle, Slots: s.Slots, Runs: s.Runs, Retention: &s.Retention,
		Reader: &s.Reader, Space: s.Space, Stalled: s.stalled.Load, LoadMutex: &s.loading, CommitMutex: &s.mu,
		Cache: s.Cache,
	})
	s.uncommitted.list.Store(&[]kv.StorageID{})
	if err := s.ids.open(s); err != nil {
		return nil, err
	}
	if err := s.commitLog.open(s); err != nil {
		return nil, err
	}
	if err := s.recoverPrepared(); err != nil {
		return nil, err
	}
	if s.Stream, err = stream.Open(o.Store, o.Clock, s.inProgress); err != nil {
		return nil, err
	}
	if o.Follows {
		s.Stream.Join(o.End)
		s.member.following.Store(true)
		if err := s.BreakCommitLog(); err != nil {
			return nil, err
		}
	}
	s.openedAt = s.Oracle.Visible()
	s.openedEnd, _ = s.Stream.Ends()
	if err := s.recoverRuns(); err != nil {
		return nil, err
	}
	if err := s.recoverOverflows(); err != nil {
		return nil, err
	}
	if err := s.recoverSegments(); err != nil {
		return nil, err
	}
	if err := s.recoverRetainers(); err != nil {
		return nil, err
	}
	if err := s.recoverStorages(); err != nil {
		return nil, err
	}
	if err := s.recoverTombstoneHolds(); err != nil {
		return nil, err
	}
	return s, nil
}

func readMeta(st *store.Store, tag byte) (uint64, error) {
	value, err := read(st, metaKey(tag))
	if value == nil {
		return 0, err
	}
	if len(value) != 8 {
		return 0, fmt.Errorf("%w: meta key %q", kv.ErrCorrupt, tag)
	}
	return binary.BigEndian.Uint64(value), nil
}

func metaValue(v uint64) []byte { return binary.BigEndian.AppendUint64(nil, v) }

// Counters fills in the metrics that the pipeline keeps.
func (s *Pipeline) Counters(m *kv.Metrics) {
	m.Commits = s.commits.Load()
	m.Syncs = s.Store.Syncs()
	m.Removed = s.removed.Load() + s.GC.Removed()
	m.CacheHits, m.CacheMiss = s.Cache.Counts()
}

// Get is a point read at a snapshot, through the row cache.
func (s *Pipeline) Get(key []byte, snap kv.Timestamp, misses *Misses) (f mvcc.Flags, value []byte, ts kv.Timestamp, ok bool, err error) {
	v, ok, known := s.Cache.Get(key, snap)
	if known {
		misses.Hit()
	} else {
		v, ok, _, err = s.fill(key, snap, misses)
	}
	return v.Flags, v.Value, v.TS, ok, err
}

// GetOwn is a point read for a transaction that has spilled writes to the store, and must see them. Keys with such
// uncommitted versions are never cached.
func (s *Pipeline) GetOwn(key []byte, vis mvcc.Visibility, misses *Misses) (f mvcc.Found, err error) {
	v, ok, known := s.Cache.Get(key, vis.Snapshot)
	if known {
		misses.Hit()
	} else {
		var sure bool
		if v, ok, sure, err = s.fill(key, vis.Snapshot, misses); err != nil {
			return f, err
		}
		if !sure {
			return s.ReaderFor(misses).Get(key, vis)
		}
	}
	return mvcc.Found{OK: ok, Flags: v.Flags, Value: v.Value, TS: v.TS}, nil
}

// fill serves a row cache miss by reading key from the store at snapshot snap. If no version of the key belongs to a
// transaction in progress, it returns sure = true and may cache the versions.
func (s *Pipeline) fill(key []byte, snap kv.Timestamp, misses *Misses) (v mvcc.Version, found, sure bool, err error) {
	if err := s.Store.Unreadable(); err != nil {
		return v, false, false, err
	}
	if !s.Cache.Marked(key) { // the absence of a key is no reason to start caching its storage
		chain, _, sure, err := s.ReaderFor(misses).Chain(key, snap)
		if err != nil || len(chain) == 0 {
			return v, false, sure, err
		}
	}
	begun := s.Cache.Begin(key)
	chain, floor, sure, err := s.ReaderFor(misses).Chain(key, snap)
	if err != nil {
		return v, false, false, err
	}
	if n := len(chain); n > 0 && chain[n-1].TS <= snap {
		v, found = chain[n-1], true
	}
	if sure && !s.uncommitted.has(key) {
		s.Cache.Fill(key, begun, chain, floor)
		if found && misses.add() {
			err = store.IgnoreDamage(s.readAhead(key))
		}
	}
	return v, found, sure, err
}

// Apply gives a command its timestamp, writes it and updates the cache, all under the commit mutex. If it returns nil,
// Wait must follow.
func (s *Pipeline) Apply(c *Command) error {
	if c.Backdated != 0 && s.Tenure() != nil {
		c.undoBackdated()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.write(c); err != nil {
		return err
	}
	s.install(c)
	s.publish(c)
	return nil
}

// install updates the in-memory state after a command has been written: the row cache, the per-storage write
// timestamps, the dead spans and the transaction status. The caller holds the commit mutex.
func (s *Pipeline) install(c *Command) {
	for i := range c.Installs {
		in := &c.Installs[i]
		in.Version.TS = c.timestampOf(i)
		if in.Large {
			s.Cache.Replace(in.Key, &in.Version)
			continue
		}
		if kv.IsOverflow(in.Key) { // never cached
			in.Replaces = in.Version.Flags&mvcc.Deleted != 0
			continue
		}
		in.Replaces = s.Cache.Install(in.Key, &in.Version) || in.Replaces
	}
	s.updateRanges(c)
	s.countWrites(c)
	s.countBulkWrites(c)
	s.deadSpans.fill(c)
	if len(c.Runs) > 0 {
		for i := range c.Runs {
			c.Runs[i].State, c.Runs[i].Commit = mvcc.RunCommitted, c.lastTimestamp()
		}
		s.Runs.Update(c.Runs...)
	}
	s.applyRetainers(c)
	for _, id := range c.Dropped {
		s.guarded.dropped = append(s.guarded.dropped, droppedStorage{id, c.TS})
	}
	if c.XID != 0 && !OwnXID(c.XID) {
		s.status.commit(c.XID, c.TS, c.Safe)
	}
	for _, x := range c.Also {
		s.status.commit(x, c.TS, c.Safe)
	}
}

// Wait waits until a command is durable, and queues the keys that it has replaced for garbage collection.
func (s *Pipeline) Wait(c *Command) error {
	if err := s.durable(c); err != nil {
		return err
	}
	if c.TS%advanceEvery == 0 || s.commits.Load()%advanceEvery == 0 {
		if safe := s.Slots.Advance(); safe+horizonLag < c.TS && len(c.Installs) > 0 {
			s.Slots.AdvanceScope(s.Slots.ScopeOf(kv.StorageOf(c.Installs[len(c.Installs)-1].Key)))
		}
	}
	for i := range c.Installs {
		if in := &c.Installs[i]; in.Replaces {
			s.GC.Enqueue(in.Key, in.Version.TS, c.TS)
		}
	}
	for _, x := range c.Dirty {
		if x.At = c.TS; x.To == 0 {
			x.From, x.To = c.firstTimestamp(), c.TS
		}
		s.GC.EnqueueSpan(x)
	}
	return nil
}

// Written returns the timestamp of the last commit that may have written to a key's storage.
func (s *Pipeline) Written(key []byte) kv.Timestamp {
	return kv.Timestamp(max(s.writes[counterOf(key)].Load(), s.writes[writeCounters].Load()))
}

func (s *Pipeline) countWrites(c *Command) {
	s.filters.followCommit(c)
	if len(c.Runs) > 0 {
		s.writes[writeCounters].Store(uint64(c.TS))
	}
	for i := range c.Installs { // in the order of their keys
		if key := c.Installs[i].Key; i+1 == len(c.Installs) || kv.StorageOf(c.Installs[i+1].Key) != kv.StorageOf(key) {
			s.moveBound(c, key)
			s.raiseVersion(kv.StorageOf(key), c.TS)
		}
	}
}
