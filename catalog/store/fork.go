package store

import (
	"cmp"

	"datapunk/catalog"
	"datapunk/kv"
	"datapunk/types"
)

// Fork returns a copy-on-write copy of the catalogs over another kv.DB, for use in one database. The uncommitted changes of
// pending, which may be nil, are committed in the copy. Neither store sees the later changes of the other, except that the copy
// takes the catalogs that are not in memory as they are when it first needs them.
func (s *Store) Fork(db kv.DB, database types.OID, pending catalog.Writer) *Store {
	// A range of versions of its own keeps the fork out of caches that are keyed by version.
	f := s.copyLoaded(1<<62 | s.drafts.Add(1)%(1<<30)<<32)
	f.drafts.Store(f.mu.version)
	f.db, f.origin = db, func(database types.OID) (*state, error) {
		latest, err := s.latest(database)
		if err != nil {
			return nil, err
		}
		return latest.own.fork(), nil
	}
	delete(f.mu.loaded, database)
	delete(f.mu.databases, database)
	if w, ok := pending.(*writer); ok {
		f.mu.shared = w.view.shared
		f.adopt(database, w.view.own.fork())
	} else if own, err := f.origin(database); err == nil {
		f.adopt(database, own)
	}
	return f
}

// Frozen returns a variant of Latest that keeps returning the catalogs as they are now. It fails for one that is not in
// memory, and changes before it is asked for.
func (s *Store) Frozen() func(database types.OID) (catalog.Snapshot, error) {
	version := s.Version()
	then := s.copyLoaded(0)
	return func(database types.OID) (catalog.Snapshot, error) {
		if last := then.latestLoaded(database); last != nil {
			return last.snapshot, nil
		}
		now, err := s.latest(database)
		if err != nil {
			return nil, err
		}
		s.mu.RLock()
		defer s.mu.RUnlock()
		if e := s.mu.databases[database]; e == nil || e.committed > version {
			return nil, catalog.ConcurrentUpdateError()
		} else if now.shared == then.mu.shared {
			return now, nil
		}
		return &snapshot{version: s.draft(), database: database, own: now.own.clone(), shared: then.mu.shared, builtin: s.builtin}, nil
	}
}

// copyLoaded returns a store with the catalogs that are in memory. They keep their versions, unless version is not 0.
func (s *Store) copyLoaded(version uint64) *Store {
	s.mu.RLock()
	defer s.mu.RUnlock()
	c := newStore(cmp.Or(version, s.mu.version))
	c.initial, c.builtin, c.mu.shared, c.mu.sharedVersion = s.initial, s.builtin, s.mu.shared, cmp.Or(version, s.mu.sharedVersion)
	for database, e := range s.mu.loaded {
		c.adopt(database, e.state)
		c.mu.loaded[database].version = e.version
		if d := s.mu.shared.database(database); d != nil && s.mu.databases[d.Root] != nil {
			c.mu.loaded[database].version = max(e.version, s.mu.databases[d.Root].committed)
		}
	}
	return c
}

// adopt adds a catalog to a copy that is not in use yet.
func (s *Store) adopt(database types.OID, st *state) {
	e := &entry{state: st}
	s.mu.databases[database], s.mu.loaded[database] = e, e
}

// fork copies a state with its memos, so that the two stores do not evict each other's cached snapshot.
func (st *state) fork() *state {
	c := st.clone()
	for key, m := range st.memos.Range {
		c.memos.Store(key, m)
	}
	return c
}
