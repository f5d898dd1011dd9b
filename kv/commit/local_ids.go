package commit

import (
	"encoding/binary"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"datapunk/kv"
	"datapunk/kv/mvcc"
	"datapunk/kv/store"
	"datapunk/kv/stream"

	"github.com/cockroachdb/pebble/v2"
)

// A cluster member can have transactions and storages that are not replicated. Their ids start at these values, above
// any that the leader allocates.
const (
	firstOwnXID     kv.XID       = 1 << 62
	firstOwnStorage kv.StorageID = 1 << 31
)

// OwnXID reports whether an XID belongs to a node-local transaction, one that began to write on a follower.
func OwnXID(x kv.XID) bool { return x >= firstOwnXID }

// counter is the next id to allocate, and the persisted ceiling below which ids may have been used.
type counter struct {
	tag           byte
	next, ceiling uint64
}

func (c *counter) write(b *pebble.Batch) error {
	return b.Set(metaKey(c.tag), metaValue(c.ceiling), nil)
}

// idAllocator allocates XIDs and storage ids from persisted blocks. A leader replicates each block before it uses it,
// and the next leader begins with a new one.
type idAllocator struct {
	mu                       sync.Mutex
	syncing                  chan struct{} // not nil while a new block waits for the log; closed afterwards
	xid, storage, ownStorage counter
	ownXIDs                  kv.XID
}

// Lock locks the allocator, and waits until any newly reserved block of ids is durable. That can take as long as a Raft
// election, so it waits on a channel: the virtual time of tests does not advance while a goroutine blocks on a mutex.
func (a *idAllocator) Lock() {
	for a.mu.Lock(); a.syncing != nil; a.mu.Lock() {
		done := a.syncing
		a.mu.Unlock()
		<-done
	}
}

func (a *idAllocator) Unlock() { a.mu.Unlock() }

func (a *idAllocator) open(s *Pipeline) error {
	a.xid, a.storage, a.ownStorage = counter{tagXID, firstXID, 0}, counter{tagStorage, uint64(kv.FirstStorage), 0}, counter{tagLocal, uint64(firstOwnStorage), 0}
	for _, c := range []*counter{&a.xid, &a.storage, &a.ownStorage} {
		ceiling, err := readMeta(s.Store, c.tag)
		if err != nil {
			return err
		}
		c.next = max(c.next, ceiling)
		c.ceiling = c.next
	}
	s.status.open(kv.XID(a.xid.next))
	return nil
}

func (a *idAllocator) skipToCeilings() {
	a.Lock()
	defer a.Unlock()
	a.xid.next, a.storage.next = a.xid.ceiling, a.storage.ceiling
}

// raise reserves more ids by persisting a new upper bound (ceiling) for a counter. A leader also replicates the bound,
// unless the counter is for node-local ids.
func (s *Pipeline) raise(c *counter, ceiling uint64) error {
	a := &s.ids
	c.ceiling = ceiling
	if err := s.Store.Update(func(b *pebble.Batch) error { return s.writeCounter(b, c) }); err != nil || c == &a.ownStorage || s.Tenure() == nil {
		return err
	}
	return s.applyMeta(stream.Record{Kind: stream.Ceilings, Body: append(metaValue(a.xid.ceiling), metaValue(a.storage.ceiling)...)}, nil)
}

// AdoptCeilings applies, on a follower, the upper bounds on allocated XIDs and storage ids that the leader has
// replicated. body is the payload of a stream.Ceilings record.
func (s *Pipeline) AdoptCeilings(body []byte) error {
	if len(body) != 16 {
		return kv.ErrCorrupt
	}
	a := &s.ids
	a.Lock()
	defer a.Unlock()
	a.xid.ceiling = max(a.xid.ceiling, binary.BigEndian.Uint64(body))
	a.storage.ceiling = max(a.storage.ceiling, binary.BigEndian.Uint64(body[8:]))
	return s.Store.Update(func(b *pebble.Batch) error { return errors.Join(a.xid.write(b), a.storage.write(b)) })
}

// NewXID allocates a transaction ID and marks it as in progress. IDs are reserved in blocks, and a reservation is
// durable before its first ID is used, so that none is reused after a crash. If the store has failed the reservation is
// not durable, but neither is anything written with the ID.
func (s *Pipeline) NewXID() kv.XID {
	a := &s.ids
	a.Lock()
	defer a.Unlock()
	if s.Following() {
		a.ownXIDs++
		return firstOwnXID + a.ownXIDs
	}
	if a.xid.next == a.xid.ceiling && s.raise(&a.xid, a.xid.next+xidBlock) == nil {
		a.syncing = make(chan struct{})
		a.mu.Unlock()
		_ = s.SyncLog()
		a.mu.Lock()
		close(a.syncing)
		a.syncing = nil
	}
	x := kv.XID(a.xid.next)
	a.xid.next++
	s.status.begin(x)
	return x
}

// RedoXID marks a transaction that this store replays from the leader as in progress.
func (s *Pipeline) RedoXID(x kv.XID) { s.status.begin(x) }

// uncommittedSet lists the storages whose creating transactions are in progress. Their rows are not cached, since a
// bulk load bypasses the row cache.
type uncommittedSet struct {
	mu   sync.Mutex
	list atomic.Pointer[[]kv.StorageID]
}

func (y *uncommittedSet) has(key []byte) bool {
	list := *y.list.Load()
	return len(list) > 0 && len(key) >= 4 && slices.Contains(list, kv.StorageID(binary.BigEndian.Uint32(key)))
}

func (y *uncommittedSet) change(fn func([]kv.StorageID) []kv.StorageID) {
	y.mu.Lock()
	defer y.mu.Unlock()
	list := fn(slices.Clone(*y.list.Load()))
	y.list.Store(&list)
}

// droppedStorage is a storage that is removed once the GC horizon has passed its drop.
type droppedStorage struct {
	id kv.StorageID
	at kv.Timestamp
}

func storageKey(tag byte, id kv.StorageID) []byte {
	return store.AppendBare(nil, binary.BigEndian.AppendUint32(mvcc.MetaKey(tag), uint32(id)))
}

// CreateStorage allocates a storage id and logs it, so that recovery removes the storage unless its transaction
// commits. A local storage is not replicated.
func (s *Pipeline) CreateStorage(local bool) (kv.StorageID, error) {
	a := &s.ids
	a.Lock()
	defer a.Unlock()
	c := &a.storage
	if local && s.InCluster() {
		c = &a.ownStorage
	}
	id := kv.StorageID(c.next)
	if id != id.Owner() {
		return 0, errors.New("kv: all storage ids are used up")
	}
	return id, s.createStorage(c, id)
}

// RedoStorage creates a storage under the id that another store has allocated for it.
func (s *Pipeline) RedoStorage(id kv.StorageID) error {
	s.ids.Lock()
	defer s.ids.Unlock()
	return s.createStorage(&s.ids.storage, id)
}

// SkipXID makes sure that an XID from another store is not allocated here.
func (s *Pipeline) SkipXID(x kv.XID) {
	s.ids.Lock()
	defer s.ids.Unlock()
	if c := &s.ids.xid; c.next <= uint64(x) {
		c.next = uint64(x) + 1
		c.ceiling = max(c.ceiling, c.next) // NewXID persists it
	}
}

func (s *Pipeline) createStorage(c *counter, id kv.StorageID) error {
	if uint64(id) >= c.ceiling {
		if err := s.raise(c, uint64(id)+storageBlock); err != nil {
			return err
		}
	}
	if err := s.Store.Update(func(b *pebble.Batch) error { return b.Set(storageKey(tagCreated, id), nil, nil) }); err != nil {
		return err
	}
	c.next = max(c.next, uint64(id)+1)
	s.uncommitted.change(func(l []kv.StorageID) []kv.StorageID { return append(l, id) })
	return nil
}

// AdoptStorages makes the storages that a transaction has created permanent. It adds to the commit's batch the deletion
// of the records that would make crash recovery remove them.
func (s *Pipeline) AdoptStorages(b *pebble.Batch, ids []kv.StorageID) error {
	for _, id := range ids {
		if err := b.Delete(storageKey(tagCreated, id), nil); err != nil {
			return store.Wrap("commit", err)
		}
	}
	return nil
}

// EndCreation allows the rows of new storages to be cached, once their transaction has ended.
func (s *Pipeline) EndCreation(ids []kv.StorageID) {
	if len(ids) > 0 {
		s.uncommitted.change(func(l []kv.StorageID) []kv.StorageID {
			return slices.DeleteFunc(l, func(id kv.StorageID) bool { return slices.Contains(ids, id) })
		})
	}
}

// ForgetStorages removes the storages that an aborted transaction has created.
func (s *Pipeline) ForgetStorages(ids []kv.StorageID) error {
	if len(ids) == 0 {
		return nil
	}
	defer s.EndCreation(ids)
	return s.purge(tagCreated, ids)
}

// DropStorages adds to a commit's batch the records that mark storages as dropped. Their rows are removed later, once
// no snapshot can see them.
func (s *Pipeline) DropStorages(b *pebble.Batch, ids []kv.StorageID) error {
	for _, id := range ids {
		if err := b.Set(storageKey(tagDropped, id), nil, nil); err != nil {
			return store.Wrap("commit", err)
		}
	}
	return nil
}

func removeStorages(b *pebble.Batch, tag byte, ids []kv.StorageID) error {
	for _, id := range ids {
		start := store.AppendBare(nil, kv.StoragePrefix(nil, id))
		end := store.AppendBare(nil, kv.StoragePrefix(nil, id+1))
		if err := b.DeleteRange(start, end, nil); err != nil {
			return err
		}
		if err := b.Delete(storageKey(tag, id), nil); err != nil {
			return err
		}
	}
	return nil
}

// recoverStorages removes the storages of transactions that neither committed nor prepared, and the dropped ones, which
// no snapshot can see after a restart.
func (s *Pipeline) recoverStorages() error {
	for _, tag := range []byte{tagCreated, tagDropped} {
		var ids []kv.StorageID
		err := s.scanMeta(tag, func(key, _ []byte) error {
			if len(key) < 4 {
				return kv.ErrCorrupt
			}
			id := kv.StorageID(binary.BigEndian.Uint32(key[len(key)-4:]))
			if tag == tagDropped && s.keepIfRetained(id) {
				return nil
			}
			if tag == tagDropped || !slices.ContainsFunc(s.prepared, func(p *Prepared) bool { return slices.Contains(p.Created, id) }) {
				ids = append(ids, id)
			}
			return nil
		})
		if err != nil {
			return err
		}
		if len(ids) > 0 {
			if err := s.purge(tag, ids); err != nil {
				return err
			}
		}
	}
	return nil
}

// removeDropped removes the dropped storages that no snapshot can see any more, except those that a pin or fork still
// reads. safe is the store's GC horizon.
func (s *Pipeline) removeDropped(safe kv.Timestamp) error {
	var ids []kv.StorageID
	round := s.Slots.NewRound(safe)
	s.Slots.ForgetRemoved()
	s.mu.Lock()
	s.guarded.dropped = slices.DeleteFunc(s.guarded.dropped, func(d droppedStorage) bool {
		if !round.Passed(d.id, d.at) {
			return false
		}
		if !s.keepIfRetained(d.id) {
			ids = append(ids, d.id)
			s.Slots.Removed(mvcc.Point{Storage: d.id, At: d.at})
		}
		return true
	})
	s.mu.Unlock()
	if len(ids) == 0 {
		return nil
	}
	for _, id := range ids {
		if err := s.Forget(id); err != nil {
			return err
		}
	}
	return s.purge(tagDropped, ids)
}

// scanMeta calls fn with the user key and value of each metadata record that has the given tag, such as tagRun.
func (s *Pipeline) scanMeta(tag byte, fn func(key, value []byte) error) error {
	it, err := s.Store.NewIter(&pebble.IterOptions{
		LowerBound: store.AppendBare(nil, mvcc.MetaKey(tag)),
		UpperBound: store.AppendBare(nil, mvcc.MetaKey(tag+1)),
	})
	if err != nil {
		return store.Wrap("read meta", err)
	}
	for ok := it.First(); ok; ok = it.Next() {
		value, err := it.ValueAndErr()
		if err == nil {
			err = fn(store.UserKey(it.Key()), value)
		}
		if err != nil {
			_ = it.Close()
			return store.Wrap("read meta", err)
		}
	}
	return store.Wrap("read meta", it.Close())
}
