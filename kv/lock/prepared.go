package lock

import (
	"context"
	"encoding/binary"
	"hash/maphash"
	"slices"

	"datapunk/kv"
)

// A prepared transaction holds its locks without a session, and across restarts. So it keeps its Owner while the
// session gets a new one, and its locks can be serialized.

// thinKeys has, in order, the keys of the row locks that the lock table keeps only as hashes. PREPARE TRANSACTION needs
// them, so they are kept only with Options.Named.
type thinKeys struct {
	data []byte
	ends []int
}

// keepKeyBytes is the largest capacity of thinKeys that is kept for the next transaction.
const keepKeyBytes = 64 << 10

func (n *thinKeys) push(key []byte) {
	n.data = append(n.data, key...)
	n.ends = append(n.ends, len(n.data))
}

func (n *thinKeys) at(i int) []byte {
	from := 0
	if i > 0 {
		from = n.ends[i-1]
	}
	return n.data[from:n.ends[i]]
}

func (n *thinKeys) pop() {
	last := len(n.ends) - 1
	n.data = n.data[:len(n.data)-len(n.at(last))]
	if n.ends = n.ends[:last]; last == 0 && cap(n.data) > keepKeyBytes {
		*n = thinKeys{}
	}
}

// Mixed reports whether the session and its transaction both hold locks on the same object, which prevents PREPARE
// TRANSACTION.
func (o *Owner) Mixed() bool {
	const ofTransaction = 1<<advisoryShared | 1<<advisoryExclusive
	for g := range o.session {
		sh := o.t.shard(g.obj.hash)
		sh.Lock()
		h := g.obj.holder(o)
		mixed := h != nil && h.mask&ofTransaction != 0
		sh.Unlock()
		if mixed {
			return true
		}
	}
	return false
}

// Succeed separates a prepared transaction from its session. It returns a new owner for the session, and moves the
// session-level advisory locks there. o keeps the transaction's locks, now reported under the given id, so that their
// waiters keep waiting. reads is as for NewOwner.
func (o *Owner) Succeed(id kv.SessionID, reads func() kv.Timestamp) *Owner {
	next := o.t.NewOwner(o.ID(), reads)
	next.SetDatabase(o.database.Load())
	o.id.Store(uint64(id))
	next.session, o.session = o.session, nil
	for g := range next.session {
		sh := o.t.shard(g.obj.hash)
		sh.Lock()
		i := slices.IndexFunc(g.obj.holders, func(h holder) bool { return h.owner == o })
		h := &g.obj.holders[i]
		count := h.counts[g.mode]
		h.mask &^= 1 << g.mode
		h.counts[g.mode] = 0
		if h.mask == 0 {
			g.obj.leave(i)
		}
		g.obj.grant(next, g.mode)
		g.obj.holder(next).counts[g.mode] = count
		sh.Unlock()
	}
	return next
}

// AppendLocks serializes the transaction's locks, each as mode, key length and key. It needs Options.Named for row
// locks.
func (o *Owner) AppendLocks(dst []byte) ([]byte, error) {
	dst, err := o.appendSpilled(dst)
	if err != nil {
		return nil, err
	}
	var buf [16]byte
	thin := 0
	for _, g := range o.grants {
		var key []byte
		switch g.kind {
		case deadGrant:
			continue
		case tableGrant:
			key = g.obj.key
		case fastGrant:
			o.fast.Lock()
			key = appendRelation(buf[:0], o.fast.slots[g.slot].object)
			o.fast.Unlock()
		case thinGrant:
			key = o.thinKeys.at(thin)
			thin++
		}
		dst = appendLock(dst, g.mode, key)
	}
	return dst, nil
}

func appendLock(dst []byte, mode uint8, key []byte) []byte {
	return append(binary.AppendUvarint(append(dst, mode), uint64(len(key))), key...)
}

// cutLock decodes one lock written by appendLock.
func cutLock(locks []byte) (mode uint8, key, rest []byte, ok bool) {
	if len(locks) == 0 {
		return 0, nil, nil, false
	}
	size, n := binary.Uvarint(locks[1:])
	if n <= 0 || size == 0 || size > uint64(len(locks)-1-n) {
		return 0, nil, nil, false
	}
	return locks[0], locks[1+n : 1+n+int(size)], locks[1+n+int(size):], true
}

// Restore reacquires the locks serialized by AppendLocks; no other owner may hold them. It never spills, so that a node
// can start with a full disk.
func (o *Owner) Restore(ctx context.Context, locks []byte) error {
	now := kv.Wait{Policy: kv.NoWait}
	for len(locks) > 0 {
		mode, key, rest, ok := cutLock(locks)
		if !ok {
			return kv.ErrCorrupt
		}
		locks = rest
		var err error
		switch kind := kv.LockKind(key[0]); {
		case kind == kv.RowLock && mode-1 <= uint8(kv.Exclusive):
			note := uint16(0)
			if mode-1 >= uint8(kv.NoKeyExclusive) { // the record does not say whether the row was written
				note = writes
			}
			_, err = o.acquire(ctx, maphash.Bytes(o.t.seed, key), key, mode, note, now)
		case kind == kv.RelationLock && mode-1 < uint8(kv.AccessExclusive) && len(key) == 13:
			_, err = o.LockRelation(ctx, relationOf(key), kv.Mode(mode), now)
		case kind == kv.AdvisoryLock && mode-1 < advisoryExclusive && len(key) == 14:
			_, err = o.acquire(ctx, maphash.Bytes(o.t.seed, key), key, mode, 0, now)
		default:
			err = kv.ErrCorrupt
		}
		if err != nil {
			return err
		}
	}
	return nil
}
