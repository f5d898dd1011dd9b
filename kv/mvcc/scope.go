package mvcc

import (
	"slices"
	"sync"
	"sync/atomic"

	"datapunk/kv"
)

// Scope is the separate GC horizon of one kv.SnapshotScope, that is, of a database and its branches. It ignores the
// snapshots of sessions that are confined to other scopes, so it is never behind the horizon of the whole store. The
// nil Scope stands for the whole store.
type Scope struct{ horizon }

// scopes maps storages to their scopes. It is kept in memory only: a storage that is not listed follows the horizon of
// the whole store, which is always safe.
type scopes struct {
	byID  sync.Map // kv.SnapshotScope → *Scope
	pages sync.Map // kv.StorageID / scopePageSize → *scopePage

	mu      sync.Mutex // serializes changes of pages
	removed []Point    // storages that are gone, with the timestamp of their drop
}

// scopePage has the scopes of consecutive storages. A node may have millions, mostly in runs.
type scopePage struct {
	of    [scopePageSize]atomic.Pointer[Scope]
	count int // of those that are not nil
}

const scopePageSize = 64

// set changes the scope of a storage, which may be nil. It needs the mutex.
func (s *scopes) set(id kv.StorageID, scope *Scope) {
	found, ok := s.pages.Load(id / scopePageSize)
	if !ok {
		found = new(scopePage)
		s.pages.Store(id/scopePageSize, found)
	}
	page := found.(*scopePage)
	if page.of[id%scopePageSize].Swap(scope) != nil {
		page.count--
	}
	if scope != nil {
		page.count++
	} else if page.count == 0 {
		s.pages.Delete(id / scopePageSize)
	}
}

// Scope returns the scope with an id, or nil for 0.
func (s *Slots) Scope(id kv.SnapshotScope) *Scope {
	if id == 0 {
		return nil
	}
	found, ok := s.scopes.byID.Load(id)
	if !ok {
		found, _ = s.scopes.byID.LoadOrStore(id, new(Scope))
	}
	return found.(*Scope)
}

// SetScope makes a storage, and the overflow storage with its large values, follow the GC horizon of scope. It does
// nothing for a fixed system storage, or for one that already has a scope.
func (s *Slots) SetScope(id kv.StorageID, scope *Scope) {
	if scope != nil && id >= kv.FirstStorage && s.ScopeOf(id) == nil {
		s.scopes.mu.Lock()
		defer s.scopes.mu.Unlock()
		s.scopes.set(id, scope)
	}
}

// ScopeOf returns the scope of a storage, or nil.
func (s *Slots) ScopeOf(id kv.StorageID) *Scope {
	id = id.Owner()
	if page, ok := s.scopes.pages.Load(id / scopePageSize); ok {
		return page.(*scopePage).of[id%scopePageSize].Load()
	}
	return nil
}

// Removed records that the data of a dropped storage has been deleted; dropped.At is the timestamp of the drop. The
// storage's scope is remembered while any snapshot is older than that, so that Lost can still tell such a reader that
// it has missed rows. ForgetRemoved discards it afterwards.
func (s *Slots) Removed(dropped Point) {
	s.scopes.mu.Lock()
	defer s.scopes.mu.Unlock()
	s.scopes.removed = append(s.scopes.removed, dropped)
}

// ForgetRemoved forgets the scopes of the removed storages whose drop every snapshot sees.
func (s *Slots) ForgetRemoved() {
	s.scopes.mu.Lock()
	defer s.scopes.mu.Unlock()
	safe := s.Safe()
	s.scopes.removed = slices.DeleteFunc(s.scopes.removed, func(p Point) bool {
		if p.At <= safe {
			s.scopes.set(p.Storage, nil)
		}
		return p.At <= safe
	})
}

// SafeFor returns the safe point for garbage collection in key's storage: no view reads that storage below it. It is
// later than Safe if the GC horizon of the storage's database is ahead of that of the whole store.
func (s *Slots) SafeFor(key []byte) kv.Timestamp {
	safe := s.store.safe.Load()
	if s.newest.Load() > safe {
		if scope := s.ScopeOf(kv.StorageOf(key)); scope != nil {
			safe = max(safe, scope.safe.Load())
		}
	}
	return kv.Timestamp(safe)
}

// Lost reports whether garbage collection may have removed versions that a read of key at snapshot snap should have
// seen. That can happen if the key belongs to a scope (a database) that the reader's slot has not protected. It must be
// called after the read.
func (s *Slots) Lost(slot *Slot, key []byte, snap kv.Timestamp) bool {
	return s.newest.Load() > uint64(snap) && s.lost(slot, key, uint64(snap))
}

func (s *Slots) lost(slot *Slot, key []byte, snap uint64) bool {
	if len(key) < kv.StorageLen || snap < s.store.safe.Load() { // older reads rely on a durable pin, not a slot
		return false
	}
	scope := s.ScopeOf(kv.StorageOf(key))
	return scope != nil && scope != slot.scope.Load() && scope.safe.Load() > snap
}

// Round caches the safe points for one pass of garbage collection: for each scope (a database), the timestamp below
// which no view reads. A scope's horizon is advanced at most once per pass, and only if the pass asks for it.
type Round struct {
	slots  *Slots
	store  kv.Timestamp
	scopes map[*Scope]kv.Timestamp
}

// NewRound begins a pass of garbage collection. safe is the safe point of the whole store, as returned by Advance.
func (s *Slots) NewRound(safe kv.Timestamp) *Round { return &Round{slots: s, store: safe} }

// Safe returns the timestamp below which no view reads the storages of scope, or any storage if scope is nil.
func (r *Round) Safe(scope *Scope) kv.Timestamp {
	if scope == nil {
		return r.store
	}
	safe, known := r.scopes[scope]
	if !known {
		if safe = r.slots.AdvanceScope(scope); r.scopes == nil {
			r.scopes = map[*Scope]kv.Timestamp{}
		}
		r.scopes[scope] = safe
	}
	return safe
}

// Passed reports whether every snapshot that protects storage id sees the given commit, so that the versions which it
// replaced there can be removed.
func (r *Round) Passed(id kv.StorageID, commit kv.Timestamp) bool {
	return commit <= r.store || commit <= r.Safe(r.slots.ScopeOf(id))
}

// Limit returns an upper bound on the current GC horizons of all scopes. It is the oldest snapshot among the sessions
// that are not confined to one database, or the visibility watermark if there is none.
func (s *Slots) Limit() kv.Timestamp { return s.ScopeHorizon(&unusedScope) }

// unusedScope is a scope to which no session is confined, so that only unconfined sessions hold back its horizon.
var unusedScope Scope
