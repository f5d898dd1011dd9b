package shard

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"datapunk/kv"
)

// Logical decoding reads only the meta group's commit stream. So while a database has a replication slot, its
// transactions copy ("mirror") the rows that they write in data groups to that stream, as notes: annotations that
// change no data (decision 059).

// MirrorNote is the first byte of a commit stream note that holds a copy of a write made in a data group. It is
// followed by the write's kv.StepKind, the key length (uvarint), the key and the value.
const MirrorNote = 'W'

func isMirrored(note []byte) bool { return len(note) > 0 && note[0] == MirrorNote }

func appendMirrored(dst []byte, kind kv.StepKind, key, value []byte) []byte {
	return append(append(binary.AppendUvarint(append(dst, MirrorNote, byte(kind)), uint64(len(key))), key...), value...)
}

// ReadMirrored decodes the write that a MirrorNote holds. body is the note without its first byte.
func ReadMirrored(body []byte) (kv.Step, error) {
	if len(body) > 0 {
		kind := kv.StepKind(body[0])
		size, n := binary.Uvarint(body[1:])
		valid := n > 0 && (kind == kv.StepNote || (kind == kv.StepPut || kind == kv.StepDelete) && size >= kv.StorageLen)
		if rest := body[1+max(n, 0):]; valid && size <= uint64(len(rest)) {
			return kv.Step{Kind: kind, Key: rest[:size], Value: rest[size:]}, nil
		}
	}
	return kv.Step{}, fmt.Errorf("%w: a mirrored write in the stream", kv.ErrCorrupt)
}

// mirror is a transaction's state for copying its writes in data groups to the meta group's commit stream, where
// logical decoding finds them.
type mirror struct {
	known     bool
	databases marked[[]uint32] // the databases that have slots
	// last is the encoded copy of the last write, which is not logged yet. It is logged only if a note that describes a
	// row (Host.DescribesRow) follows, since that shows that the write was to a table row and not, say, an index.
	last       []byte
	afterValue bool // the last write was a large value
}

// slotsLock returns a pseudo-object that a transaction on a follower locks before it checks which databases have
// replication slots (lease.Decoded). Creating a slot waits for the holders, which may not be logging their writes for
// it. The object's class is the OID of pg_replication_origin.
func slotsLock(database uint32) kv.ObjectID { return kv.ObjectID{Database: database, Class: 6000} }

// decodedDatabases returns the databases that have a slot, including one that is being created.
func (db *DB) decodedDatabases() (list []uint32) {
	for _, h := range db.store.Stream().Holds() {
		var slot struct{ Database uint32 }
		if !h.Lost && strings.HasPrefix(h.Name, kv.SlotHoldPrefix) && json.Unmarshal(h.Note, &slot) == nil {
			list = append(list, slot.Database)
		}
	}
	return list
}

// decodes reports whether a database has a replication slot, so that the transaction must log its writes for logical
// decoding. The answer stays valid, since creating a slot waits for the transactions that have asked.
func (t *Txn) decodes(database uint32) bool {
	m := &t.mirror
	if !m.known {
		list, err := t.findSlots(t.lenient())
		m.known, m.databases, t.failure = true, marked[[]uint32]{list, t.marks}, cmp.Or(t.failure, leaseError(err))
	}
	return slices.Contains(m.databases.value, database)
}

func (t *Txn) findSlots(ctx context.Context) ([]uint32, error) {
	if !t.remote {
		if !t.Txn.Decoded() {
			return nil, nil
		}
		return t.db.decodedDatabases(), nil
	}
	if err := t.Txn.LockRelation(ctx, slotsLock(t.session.Database), kv.AccessShare, kv.Wait{}); err != nil {
		return nil, err
	}
	l, err := t.lease(ctx)
	if err != nil {
		return nil, err
	}
	return l.Decoded, nil
}

func (at target) inDataGroup() bool { return at.branch != nil && at.branch.group != kv.MetaGroup }

// mirrorWrite prepares the copy of a write in a data group that logical decoding needs, if the database has a
// replication slot. It is called after each write to a branch. Large values and the write after them are logged at
// once; other copies wait for mirrorNote.
func (t *Txn) mirrorWrite(at target, kind opKind, key, value []byte) error {
	m, large, step := &t.mirror, kv.IsOverflow(key), kv.StepPut
	if kind == opDelete {
		step = kv.StepDelete
	}
	if m.last = m.last[:0]; !at.inDataGroup() || large && step == kv.StepDelete || !t.decodes(at.colocation.Database) {
		return nil
	}
	m.last = appendMirrored(m.last, step, key, value)
	if !large && !m.afterValue {
		return nil
	}
	m.afterValue = large // a decoder keeps large values until it has seen their row
	return t.flushMirror()
}

// mirrorNote logs the pending copy of the last write in the meta group's commit stream, followed by a copy of note,
// which describes the written row.
func (t *Txn) mirrorNote(note []byte) error {
	if err := t.flushMirror(); err != nil || !t.decodes(t.lastWritten.colocation.Database) {
		return err
	}
	t.mirror.last = appendMirrored(t.mirror.last, kv.StepNote, nil, note)
	return t.flushMirror()
}

func (t *Txn) flushMirror() error {
	note := t.mirror.last
	if t.mirror.last = note[:0]; len(note) == 0 {
		return nil
	}
	return t.noteInMeta(note, false)
}

// StartSlot makes all nodes log a database's writes for a new replication slot. It is called from the callback of
// kv.Stream.Hold, and hold names the slot's hold on the commit stream. If the database has distributed tables,
// StartSlot takes a snapshot, passes it to seen, and makes the slot start there. Otherwise it calls seen with nil.
func (db *DB) StartSlot(ctx context.Context, hold string, database uint32, seen func(*Snapshot) error) error {
	g := db.grantor.Load()
	if g == nil {
		return ErrNeedsLeader("creating a replication slot")
	}
	if err := g.publish(ctx, database); err != nil {
		return err
	} else if !db.Placement().Has(database) {
		return seen(nil)
	}
	return db.Update(ctx, func(t *Txn) error {
		if err := g.outwait(ctx, outwaitRequest{Owner: t.owner(), Object: slotsLock(database), Mode: kv.AccessExclusive}); err != nil {
			return err
		}
		if err := g.fence(ctx, db.Placement().Groups(database)); err != nil {
			return err
		}
		stream := db.store.Stream()
		from, err := durableEnd(stream)
		if err != nil {
			return err
		}
		s, err := db.node.TakeSnapshot(ctx)
		if err != nil {
			return err
		}
		defer db.node.ReleaseSnapshot(s)
		x, err := measure(ctx, stream, window{From: from, At: s.At})
		if err == nil {
			err = seen(s)
		}
		if err == nil {
			err = stream.Advance(hold, x.End, nil)
		}
		if err != nil {
			return err
		}
		return stream.Flush() // a crash must not move the slot before its snapshot
	})
}
