// Package store implements the interfaces of package catalog on the key-value store.
//
// A descriptor's key is the catalog's storage ID followed by the database (0 for shared objects), class, OID and sub-ID, each
// as 4 big-endian bytes. Its value is JSON. The descriptors of the databases in use are also held in memory, in immutable states
// that snapshots share (residency.go). Of the others only a summary is (summary.go).
// A commit publishes the new state before it releases its locks, so a transaction that acquires a lock sees the catalog changes
// of the previous holder.
package store

import (
	"context"
	"math"
	"sync"
	"sync/atomic"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/kv"
	"datapunk/types"
)

// The fixed storages.
const (
	Storage     kv.StorageID = 1 // descriptors
	CellStorage kv.StorageID = 2 // the OID counter, sequences, row numbers
	// OriginStorage has the progress of each replication origin.
	OriginStorage kv.StorageID = 5
	// SummaryStorage has this node's summaries of the databases.
	SummaryStorage kv.StorageID = 7
	// BuildStorage has the checkpoints of concurrent index builds.
	BuildStorage kv.StorageID = 9
	// HistoryStorage has the DDL history and the required lint rules.
	HistoryStorage kv.StorageID = 11
)

// Store holds the catalogs of all databases of a node. It implements catalog.Store.
type Store struct {
	ctx     context.Context // of loads, which no caller may cancel, since others wait for them
	db      kv.DB
	initial *state // the system objects, which every database has and none stores
	builtin builtin
	scopes  kv.ScopedDB // is informed of each storage's database; may be nil
	// OnSharedChange, if set before the store is used, is called when a role, database or other shared object changes. It must not
	// block or call the store.
	OnSharedChange func()
	// Gate, if set before the store is used, sees all changes.
	Gate Gate
	// Supported, if set before the store is used, fails for a descriptor that this binary cannot handle. It sees those that are
	// written, read from the past, or committed by a prepared transaction.
	Supported func(desc.Object) error
	// Features, if set before ReadSummaries, lists what a node must understand to read a descriptor, for Summary.Features.
	// FeaturesVersion must change with its results.
	Features        func(desc.Object) [][2]string
	FeaturesVersion int
	// OnEviction, if set before the store is used, is called after a catalog has left memory, to drop what still refers to it.
	OnEviction func(database types.OID)

	// origin, if not nil, supplies the catalogs that a copy of another store lacks. They are then never read from db.
	origin    func(database types.OID) (*state, error)
	capacity  atomic.Int64 // see SetCapacity
	relations relationInterner
	saver     summarySaver

	mu struct {
		sync.RWMutex
		shared        *state
		databases     map[types.OID]*entry
		loaded        map[types.OID]*entry // those that have a state
		dropped       []types.OID          // the databases whose summaries may still be stored
		uses          uint64               // a counter that orders the entries by their last use
		version       uint64               // advances with every commit, load and eviction
		committed     uint64               // the version of the last commit
		sharedVersion uint64               // that last changed the shared objects
		advanced      chan struct{}        // closed by the next commit
	}
	version atomic.Uint64 // mu.version, for LatestCached; 0 until a fork has changed
	drafts  atomic.Uint64 // counter for the versions of uncommitted snapshots
}

// builtin indexes the built-in types outside pg_catalog, which every database has.
type builtin struct {
	byOID  map[types.OID]*types.Type
	byName map[desc.Lookup]*types.Type
}

// Open reads the shared objects. system lists the built-in objects of every database, and domains the built-in types that
// types.Builtins lacks.
func Open(ctx context.Context, db kv.DB, system []desc.Object, domains ...*types.Type) (*Store, error) {
	s := newStore(1)
	s.ctx, s.db, s.initial = context.WithoutCancel(ctx), db, newState()
	s.version.Store(s.mu.version)
	s.scopes, _ = kv.As[kv.ScopedDB](db)
	s.builtin = builtin{map[types.OID]*types.Type{}, map[desc.Lookup]*types.Type{}}
	for _, t := range domains {
		s.builtin.byOID[t.OID] = t
		s.builtin.byName[desc.Lookup{Class: desc.ClassType, Namespace: t.Schema, Name: t.Name}] = t
	}
	for _, o := range system {
		s.initial.put(o)
	}
	s.initial = s.initial.clone() // whose clones share all its maps
	shared := newState()
	txn, end := kv.Begin(db, kv.TxnOptions{ReadOnly: true})
	defer end()
	err := rows(ctx, txn.LatestScan(spanOf(0), kv.ScanOptions{}), func(b *kv.Batch, i int) error {
		c, err := readChange(b.Key(i), b.Value(i))
		if err != nil {
			return err
		}
		if shared.put(c.object); c.id.Class == desc.ClassDatabase {
			s.mu.databases[c.id.OID] = &entry{}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	for _, role := range desc.NewerRoles {
		if !shared.objects.empty() && shared.objects.at(role.ID()) == nil {
			shared.put(role)
		}
	}
	s.mu.shared = shared
	return s, nil
}

func newStore(version uint64) *Store {
	s := &Store{}
	s.mu.databases, s.mu.loaded = map[types.OID]*entry{}, map[types.OID]*entry{}
	s.mu.version, s.mu.committed, s.mu.sharedVersion, s.mu.advanced = version, version, version, make(chan struct{})
	s.capacity.Store(math.MaxInt64)
	return s
}

// setScope puts the storage of a committed relation into the snapshot scope of its database. The caller holds the mutex.
func (s *Store) setScope(database types.OID, o desc.Object) {
	if r, ok := o.(*desc.Relation); ok && r.Storage != 0 && s.scopes != nil {
		s.scopes.SetScope(kv.StorageID(r.Storage), catalog.SnapshotScope(s.mu.shared.database(database)))
	}
}

// Empty reports whether the catalog has not been bootstrapped yet.
func (s *Store) Empty() bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.mu.shared.objects.empty()
}

// Version changes with every committed change of any database.
func (s *Store) Version() uint64 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.mu.committed
}

// LoadedVersion also changes when a catalog is loaded or evicted.
func (s *Store) LoadedVersion() uint64 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.mu.version
}

// advance increments the version. The caller holds the mutex.
func (s *Store) advance() {
	s.mu.version++
	s.version.Store(s.mu.version)
}

// noteCommit is advance for a commit. It wakes the callers of Await.
func (s *Store) noteCommit() {
	s.advance()
	close(s.mu.advanced)
	s.mu.committed, s.mu.advanced = s.mu.version, make(chan struct{})
}

// Await implements catalog.Store.
func (s *Store) Await(ctx context.Context, version uint64) error {
	s.mu.RLock()
	now, advanced := s.mu.committed, s.mu.advanced
	s.mu.RUnlock()
	if now != version {
		return nil
	}
	select {
	case <-advanced:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Latest implements catalog.Store.
func (s *Store) Latest(database types.OID) (catalog.Snapshot, error) {
	return s.latest(database)
}

// LatestCache holds a result of LatestCached. Its zero value is empty, and it is safe for concurrent use.
type LatestCache struct {
	last atomic.Pointer[latestSnapshot]
}

// Clear releases the snapshot.
func (c *LatestCache) Clear() { c.last.Store(nil) }

// LatestCached is Latest for a frequent caller. It takes no lock unless the store has changed since the last call.
func (s *Store) LatestCached(c *LatestCache, database types.OID) (catalog.Snapshot, error) {
	last := c.last.Load()
	if last == nil || last.asOf != s.version.Load() || last.database != database {
		var err error
		if last, err = s.latestAsOf(database); err != nil {
			return (*snapshot)(nil), err
		}
		c.last.Store(last)
	}
	return last.snapshot, nil
}

func (s *Store) latest(database types.OID) (*snapshot, error) {
	last, err := s.latestAsOf(database)
	if err != nil {
		return nil, err
	}
	return last.snapshot, nil
}

func (s *Store) latestAsOf(database types.OID) (*latestSnapshot, error) {
	for {
		if last := s.latestLoaded(database); last != nil {
			return last, nil
		}
		if err := s.load(database); err != nil {
			return nil, err
		}
	}
}

// latestLoaded returns nil if the catalog is not in memory.
func (s *Store) latestLoaded(database types.OID) *latestSnapshot {
	s.mu.RLock()
	defer s.mu.RUnlock()
	var own *state
	version := s.mu.sharedVersion
	if e := s.mu.loaded[database]; e != nil {
		own, version = e.state, max(version, e.version)
	} else if database == 0 {
		own = newState() // shared objects alone
	} else {
		return nil
	}
	kept := own.latest.Load()
	if kept != nil && kept.asOf == s.mu.version {
		return kept
	}
	if d := s.mu.shared.database(database); d != nil && s.mu.databases[d.Root] != nil {
		version = max(version, s.mu.databases[d.Root].committed) // the masks of a root apply to its branches
	}
	now := &latestSnapshot{asOf: s.mu.version}
	if kept != nil && kept.version == version {
		now.snapshot = kept.snapshot
	} else {
		now.snapshot = &snapshot{version: version, database: database, own: own, shared: s.mu.shared, builtin: s.builtin}
	}
	own.latest.Store(now)
	return now
}

// latestSnapshot is the newest snapshot of a database as of a version of the store.
type latestSnapshot struct {
	*snapshot
	asOf uint64
}

// IsLatest reports whether a snapshot is the newest committed one of its database.
func (s *Store) IsLatest(of catalog.Snapshot) bool {
	latest, err := s.latest(of.Database())
	return err == nil && latest.version == of.Version()
}

// publish applies the changes of a commit.
func (s *Store) publish(changes []change) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.noteCommit()
	for _, c := range changes {
		if !Shared(c.id.Class) {
			s.publishOwn(c)
			continue
		}
		if s.mu.sharedVersion != s.mu.version { // only now, since a new state discards the memos of all databases
			s.mu.shared, s.mu.sharedVersion = s.mu.shared.clone(), s.mu.version
		}
		if c.id.Class == desc.ClassDatabase && c.object != nil {
			s.entryOf(c.id.OID)
		}
		if s.mu.shared.apply(c); s.OnSharedChange != nil {
			s.OnSharedChange()
		}
	}
	for _, c := range changes {
		if s.mu.loaded[c.database] != nil {
			s.setScope(c.database, c.object)
		}
	}
}

// entryOf returns the entry of a database, and adds it if it is missing. The caller holds the mutex.
func (s *Store) entryOf(database types.OID) *entry {
	if s.mu.databases[database] == nil {
		s.mu.databases[database] = &entry{}
	}
	return s.mu.databases[database]
}

// publishOwn applies a change to an object of a database. The caller holds the mutex.
func (s *Store) publishOwn(c change) {
	e := s.entryOf(c.database)
	if e.state != nil && e.committed != s.mu.version {
		e.state = e.state.clone()
	}
	e.version, e.committed, e.summary, e.saved, e.derived = s.mu.version, s.mu.version, nil, false, nil
	switch {
	case e.state != nil:
		e.state.apply(c)
	case e.loading != nil:
		e.pending = append(e.pending, c)
	default:
		e.keepTransient(c.object)
	}
}

// apply puts or removes an object.
func (st *state) apply(c change) {
	if c.object != nil {
		st.put(c.object)
	} else {
		st.remove(c.id)
	}
}
