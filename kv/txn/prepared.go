package txn

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"

	"datapunk/kv"
	"datapunk/kv/mvcc"
	"datapunk/kv/partition"
)

// A prepared transaction is an ordinary one in a session of its own, which nobody uses but to
// end it: Prepare hands it over, and a start makes the same from its record.
//
//	in a session ── Prepare ──▶ prepared ── CommitPrepared ──▶ as Commit
//	                              │  ▲  │
//	                              └──┘  └── RollbackPrepared ──▶ as Rollback
//	                             restart

// prepared is the transactions of a DB that are prepared, or about to be.
type prepared struct {
	sync.Mutex
	list []*holding
}

// holding is one of them. Only who has set busy may touch its session.
type holding struct {
	kv.Prepared
	session *session // nil until its record is durable
	busy    bool
}

// reserve takes a name before anything is written.
func (p *prepared) reserve(name string, x kv.XID, limit int) (*holding, error) {
	p.Lock()
	defer p.Unlock()
	if slices.ContainsFunc(p.list, func(h *holding) bool { return h.Name == name }) {
		return nil, kv.ErrPreparedName
	}
	if len(p.list) >= limit {
		return nil, kv.ErrPreparedLimit
	}
	h := &holding{Prepared: kv.Prepared{XID: x, Name: name}, busy: true}
	p.list = append(p.list, h)
	return h, nil
}

// take gives the transaction to who wants to end it.
func (p *prepared) take(x kv.XID) (*holding, error) {
	p.Lock()
	defer p.Unlock()
	for _, h := range p.list {
		switch {
		case h.XID != x || h.session == nil:
		case h.busy:
			return nil, kv.ErrPreparedBusy
		default:
			h.busy = true
			return h, nil
		}
	}
	return nil, kv.ErrNotPrepared
}

// leave ends what reserve or take began: the transaction is over, or prepared.
func (p *prepared) leave(h *holding, over bool) {
	p.Lock()
	defer p.Unlock()
	if h.busy = false; over {
		p.list = slices.DeleteFunc(p.list, func(x *holding) bool { return x == h })
	}
}

// Prepared lists the prepared transactions.
func (db *DB) Prepared() (list []kv.Prepared) {
	db.prepared.Lock()
	defer db.prepared.Unlock()
	for _, h := range db.prepared.list {
		if h.session != nil {
			list = append(list, h.Prepared)
		}
	}
	slices.SortFunc(list, func(a, b kv.Prepared) int { return cmp.Compare(a.XID, b.XID) })
	return list
}

func (t *txn) Prepare(ctx context.Context, name string, note []byte) (err error) {
	if !t.open {
		return kv.ErrClosed
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if t.serial != nil {
		if err := t.serial.Prepare(); err != nil {
			return err
		}
	}
	db := t.db()
	h, err := db.prepared.reserve(name, t.XID(), db.opts.MaxPrepared)
	if err != nil {
		return err
	}
	defer func() { db.prepared.leave(h, err != nil) }()
	if t.s.owner.Mixed() {
		return kv.ErrMixedLocks
	}
	// It may stay for long, so that much is better in the store than in memory.
	if t.buf.size() > keepBuffer {
		if err := t.spill(); err != nil {
			return err
		}
	}
	if err := t.settle(); err != nil {
		return err
	}
	locks, err := t.s.owner.AppendLocks(nil)
	if err != nil {
		return err
	}
	record := &partition.Prepared{XID: t.xid, Created: t.created(0), Dropped: t.dropped(), Rest: t.rest(name, note, locks)}
	for _, r := range t.runs {
		record.Runs = append(record.Runs, r.entry)
	}
	if err := t.log.Keep(); err != nil {
		return err
	}
	if err := db.set.KeepPrepared(record); err != nil {
		return err
	}
	record.Rest = nil
	own := t.depart(record)
	db.prepared.Lock()
	defer db.prepared.Unlock()
	h.session, h.Session, h.Note, h.Storages = own, own.id, slices.Clone(note), record.Created
	return nil
}

// depart moves the transaction to a session of its own. What may be waited for goes there as
// it is, the lock owner and the slot; this session gets new ones.
func (t *txn) depart(record *partition.Prepared) *session {
	s := t.s
	own := s.db.hold(record)
	own.slot, own.owner = s.slot, s.owner
	own.txn.buf, own.txn.serial = t.buf, t.serial
	own.txn.runs, own.txn.met = slices.Clone(t.runs), slices.Clone(t.met)
	s.slot = s.db.set.Slots.Add()
	s.owner = own.owner.Succeed(own.id, s.slot.Snapshot)
	if t.serial != nil {
		t.serial.Leave(own.id)
	}
	t.buf, t.serial, t.xid = buffer{}, nil, 0 // end would end them
	t.log.Leave()
	t.end(kv.InProgress)
	s.db.set.Slots.Leave(own.slot)
	s.db.set.Slots.Remove(own.slot)
	return own
}

// hold makes the session of a prepared transaction, but for its locks and its buffer.
func (db *DB) hold(record *partition.Prepared) *session {
	s := &session{db: db, id: kv.SessionID(db.next.Add(1))}
	t := &s.txn
	t.s, t.open, t.xid, t.record = s, true, record.XID, record
	db.set.Stream.Resume(&t.log, t.xid)
	for _, e := range record.Runs {
		t.runs = append(t.runs, run{entry: e})
	}
	for _, id := range record.Created {
		t.events = append(t.events, event{created: id})
	}
	for _, id := range record.Dropped {
		t.events = append(t.events, event{dropped: id})
	}
	return s
}

// CommitPrepared commits a prepared transaction.
func (db *DB) CommitPrepared(ctx context.Context, x kv.XID, applied func(kv.Timestamp)) (ts kv.Timestamp, err error) {
	h, err := db.prepared.take(x)
	if err != nil {
		return 0, err
	}
	defer func() { db.prepared.leave(h, err == nil) }()
	t := &h.session.txn
	if applied != nil {
		events := len(t.events)
		t.OnCommit(applied)
		defer func() {
			if err != nil && t.open {
				t.events = t.events[:events]
			}
		}()
	}
	if ts, err = t.Commit(ctx); err == nil {
		h.session.owner.Close(0)
	}
	return ts, err
}

// RollbackPrepared rolls a prepared transaction back.
func (db *DB) RollbackPrepared(ctx context.Context, x kv.XID) (err error) {
	if err := ctx.Err(); err != nil {
		return err
	}
	h, err := db.prepared.take(x)
	if err != nil {
		return err
	}
	defer func() { db.prepared.leave(h, err == nil) }()
	if err := db.set.AbortPrepared(h.session.txn.record); err != nil {
		return err
	}
	h.session.txn.Rollback()
	h.session.owner.Close(0)
	return nil
}

// rest is a record's part that only this package reads: name, note, locks, what Serializable
// watches, each behind its length; then the writes.
func (t *txn) rest(name string, note, locks []byte) (out []byte) {
	section := func(b []byte) { out = append(binary.AppendUvarint(out, uint64(len(b))), b...) }
	section([]byte(name))
	section(note)
	section(locks)
	var noted []byte
	if t.serial != nil {
		noted = t.serial.Append([]byte{1})
	}
	section(noted)
	t.buf.arrange(noLimit)
	for n := t.buf.head[0]; n != noNode; n = t.buf.next(n) {
		if o := t.buf.seen(n, noLimit); o != nil {
			section(t.buf.key(n))
			out = append(out, byte(o.flags&^mvcc.First))
			section(t.buf.value(o))
		}
	}
	return out
}

// resume makes the transactions that were prepared before the start what they were.
func (db *DB) resume() error {
	found := db.set.Prepared()
	if len(found) > db.opts.MaxPrepared && !db.opts.Offline {
		return fmt.Errorf("%w: there are %d", kv.ErrPreparedLimit, len(found))
	}
	for _, record := range found {
		h, err := db.revive(record)
		if err != nil {
			return fmt.Errorf("prepared transaction %d: %w", record.XID, err)
		}
		db.prepared.list = append(db.prepared.list, h)
	}
	return nil
}

func (db *DB) revive(record *partition.Prepared) (*holding, error) {
	rest, bad := record.Rest, false
	section := func() []byte {
		size, n := binary.Uvarint(rest)
		if n <= 0 || size > uint64(len(rest)-n) {
			rest, bad = nil, true
			return nil
		}
		b := rest[n : n+int(size)]
		rest = rest[n+int(size):]
		return b
	}
	name, note, locks, noted := section(), section(), section(), section()
	if bad {
		return nil, kv.ErrCorrupt
	}
	s := db.hold(record)
	s.slot = &mvcc.Slot{} // it reads nothing
	s.owner = db.locks.NewOwner(s.id, s.slot.Snapshot)
	s.owner.SetXID(record.XID)
	if !db.opts.Offline {
		if err := s.owner.Restore(db.life, locks); err != nil {
			return nil, err
		}
	}
	t := &s.txn
	if len(noted) > 0 {
		var err error
		if t.serial, err = db.serials.Restore(s.id, noted[1:]); err != nil {
			return nil, err
		}
	}
	t.buf.reset()
	for len(rest) > 0 {
		key := section()
		if bad || len(rest) == 0 {
			return nil, kv.ErrCorrupt
		}
		flags := mvcc.Flags(rest[0])
		rest = rest[1:]
		if value := section(); !bad {
			t.buf.put(key, flags, value, 0)
		}
	}
	if bad {
		return nil, kv.ErrCorrupt
	}
	record.Rest = nil
	return &holding{session: s, Prepared: kv.Prepared{XID: record.XID, Name: string(name), Note: slices.Clone(note), Session: s.id, Storages: record.Created}}, nil
}
