package store

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"datapunk/catalog/desc"
	"datapunk/internal/maputil"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/types"
)

// A catalog is loaded when Latest first asks for it, and stays while a session uses its database. Afterwards it is evicted when
// it has been idle for idleTimeout, or in LRU order when the unused catalogs exceed their capacity. Latest does not count as a
// use, so background work on the loaded catalogs does not keep them.

// idleTimeout leaves autovacuum and the scrubber time for the work of the last session.
const idleTimeout = 3 * time.Minute

// entry is what a store knows of one database. Its fields are guarded by the store's mutex.
type entry struct {
	state     *state // nil unless the catalog is loaded
	version   uint64 // of state
	committed uint64 // the version of the last commit that changed the catalog

	loading chan struct{} // closed when the current load ends
	pending []change      // published during that load

	summary *Summary // nil if unknown
	saved   bool     // SummaryStorage has it

	derived map[any]any // see Derive

	users     int
	kept      int // the calls of Expire for which Keep lasts
	releases  uint64
	lastUse   uint64
	unusedAt  time.Time // when Expire first found it unused; zero before that
	noClients time.Time // likewise, but loads do not reset it; see Idle
	hadClient bool      // within idleTimeout; unlike releases, it cannot be confused with the sessions of Idle's caller

	transient map[types.OID]transientFields // of the relations, while the catalog is not loaded
}

func (e *entry) inUse() bool { return e.users > 0 || e.kept > 0 }

// transientFields are those of a desc.Relation that are not stored. Only older snapshots need them.
type transientFields struct {
	storage     uint32
	since, left uint64
	before      *desc.FormerStorage
}

func (f transientFields) obsolete(horizon kv.Timestamp) bool {
	return max(f.since, f.left) <= uint64(horizon)
}

func (e *entry) keepTransient(o desc.Object) {
	if r, ok := o.(*desc.Relation); ok && (r.Since != 0 || r.Left != 0) {
		maputil.Put(&e.transient, r.OID, transientFields{r.Storage, r.Since, r.Left, r.Before})
	} else if ok {
		delete(e.transient, r.OID)
	}
}

func (e *entry) forgetTransient(horizon kv.Timestamp) {
	if maps.DeleteFunc(e.transient, func(_ types.OID, f transientFields) bool { return f.obsolete(horizon) }); len(e.transient) == 0 {
		e.transient = nil
	}
}

func (e *entry) restoreTransient(st *state) {
	for oid, f := range e.transient {
		if stored := st.relation(oid); stored != nil && stored.Storage == f.storage {
			r := *stored
			r.Since, r.Left, r.Before = f.since, f.left, f.before
			st.put(&r)
		}
	}
	e.transient = nil
}

// The estimated memory of a catalog without objects, of an object with its index entries, and of a column.
const stateBytes, objectBytes, relationBytes, columnBytes = 64 << 10, 600, 2000, 300

// memoryOf estimates the memory of a descriptor. It ignores that copies share most of it.
func memoryOf(o desc.Object) int64 {
	switch o := o.(type) {
	case *desc.Relation:
		bytes := relationBytes + len(o.Columns)*columnBytes
		if o.View != nil {
			bytes += len(o.View.Query)
		}
		return int64(bytes)
	case *desc.Function:
		return int64(relationBytes + len(o.Body))
	case *desc.Statistics:
		return int64(objectBytes + len(o.Columns)*relationBytes)
	}
	return objectBytes
}

// Use keeps the catalog of a database in memory, once it is loaded, until release is called. Only a client's use makes it recent.
func (s *Store) Use(database types.OID, client bool) (release func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.mu.databases[database]
	if e == nil {
		return func() {}
	}
	e.users++
	return func() {
		s.mu.Lock()
		if e.users, e.releases = e.users-1, e.releases+1; client {
			s.touch(e)
			e.noClients, e.hadClient = time.Time{}, true
		}
		unused := e.users == 0
		if s.mu.Unlock(); unused {
			s.trim()
		}
	}
}

// Keep is Use for background work that needs a catalog in every round. It lasts for a few calls of Expire.
func (s *Store) Keep(database types.OID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e := s.mu.databases[database]; e != nil {
		e.kept = 3
		s.touch(e)
	}
}

// touch needs the mutex.
func (s *Store) touch(e *entry) {
	s.mu.uses++
	e.lastUse, e.unusedAt = s.mu.uses, time.Time{}
}

// Idle reports whether a database's catalog is not in memory, and no client has left it lately. It also returns how many uses
// have ended.
func (s *Store) Idle(database types.OID) (idle bool, uses uint64) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	e := s.mu.databases[database]
	if e == nil {
		return false, 0
	}
	return e.state == nil && !e.hadClient, e.releases
}

// Loaded returns the databases whose catalogs are in memory, in order of OID.
func (s *Store) Loaded() (list []*desc.Database) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for oid := range s.mu.loaded {
		if d := s.mu.shared.database(oid); d != nil {
			list = append(list, d)
		}
	}
	slices.SortFunc(list, func(a, b *desc.Database) int { return cmp.Compare(a.OID, b.OID) })
	return list
}

// Bytes returns the estimated memory of the loaded catalogs.
func (s *Store) Bytes() (bytes int64) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, e := range s.mu.loaded {
		bytes += e.state.bytes
	}
	return bytes
}

// SetCapacity limits the memory of the catalogs that no session uses. At first there is no limit.
func (s *Store) SetCapacity(bytes int64) {
	if s.capacity.Swap(bytes) > bytes {
		s.trim()
	}
}

// trim evicts unused catalogs until they fit the capacity. It spares the most recent one, whose clients may connect for each request.
func (s *Store) trim() {
	for {
		var oldest *entry
		var database types.OID
		var count, bytes int64
		s.mu.RLock()
		for oid, e := range s.mu.loaded {
			if e.inUse() {
				continue
			}
			if count, bytes = count+1, bytes+e.state.bytes; oldest == nil || e.lastUse < oldest.lastUse {
				oldest, database = e, oid
			}
		}
		if s.mu.RUnlock(); count < 2 || bytes <= s.capacity.Load() || !s.evict(database) {
			return
		}
	}
}

// Expire evicts the catalogs that have been unused for idleTimeout. It is to be called every few seconds.
func (s *Store) Expire(now time.Time) {
	expired := func(since *time.Time) bool {
		if since.IsZero() {
			*since = now
		}
		return now.Sub(*since) >= idleTimeout
	}
	var idle []types.OID
	horizon := s.db.Horizon()
	s.mu.Lock()
	for database, e := range s.mu.databases {
		if e.kept = max(e.kept-1, 0); !e.inUse() && e.state != nil && expired(&e.unusedAt) {
			idle = append(idle, database)
		}
		if e.hadClient = e.hadClient && !expired(&e.noClients); e.transient != nil {
			e.forgetTransient(horizon)
		}
	}
	s.mu.Unlock()
	for _, database := range idle {
		s.evict(database)
	}
	s.trim() // catalogs also grow by the commits of other nodes
}

// evict replaces a catalog by its summary. It reports false if the catalog is in use, or changes meanwhile.
func (s *Store) evict(database types.OID) bool {
	s.summarize(database)
	horizon := s.db.Horizon()
	s.mu.Lock()
	e := s.mu.loaded[database]
	if e == nil || e.inUse() || e.summary == nil {
		s.mu.Unlock()
		return e == nil
	}
	for _, o := range e.state.objects.all() {
		e.keepTransient(o)
	}
	e.forgetTransient(horizon)
	e.state = nil
	delete(s.mu.loaded, database)
	s.advance()
	if s.mu.Unlock(); s.OnEviction != nil {
		s.OnEviction(database)
	}
	return true
}

// LoadUnsummarized loads the catalogs that have no summary, so that afterwards each database is loaded or has one.
func (s *Store) LoadUnsummarized() error {
	for _, d := range s.Databases(func(*desc.Database, *Summary) bool { return false }) {
		if _, err := s.latest(d.OID); err != nil && !pgerr.Is(err, pgerr.UndefinedDatabase) {
			return err
		}
	}
	return nil
}
