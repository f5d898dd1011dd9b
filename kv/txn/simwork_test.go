package txn

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"datapunk/kv"
	"datapunk/kv/kvtest"
	"datapunk/kv/stream"
)

// What the clients of the simulation (sim_test.go) do.

const simKeys, simCellKeys = 24, 3

var noWait = kv.Wait{Policy: kv.NoWait}

// simTxn is a transaction that is open on the leader.
type simTxn struct {
	simDeeds
	session kv.Session
	tx      kv.Txn
	marks   []simMark
}

type simMark struct {
	kv.Savepoint
	steps int
}

func (x *simTxn) did(kind kv.StepKind, key, value []byte) {
	x.steps = append(x.steps, simStep{kind, string(key), digest(value)})
}

func (x *simTxn) close() {
	x.tx.Rollback()
	x.session.Close()
}

// value makes one. A few are so long that the steps need a file, and go to the log in pieces.
func (w *simWorld) value() []byte {
	w.values++
	value := []byte(strconv.Itoa(w.values))
	switch n := w.r.IntN(100); {
	case n < 4 && w.wide:
		return bytes.Repeat(value, 600_000/len(value))
	case n < 30:
		return bytes.Repeat(value, 100)
	}
	return value
}

// told runs a call that proposes a record with an effect. A call that has waited for a majority must have had one.
func (w *simWorld) told(waits bool, effect func(*simModel, stream.Record), call func() error) error {
	t := w.tenure
	t.next, t.ticket = effect, 0
	err := call()
	if t.next = nil; err == nil && waits && (t.ticket == 0 || t.ticket > t.committed) {
		panic(fmt.Sprintf("record %d was acknowledged, and the log has %d", t.ticket, t.committed))
	}
	return err
}

// work lets a client of the leader go on.
func (w *simWorld) work() error {
	ctx, r, t := context.Background(), w.r, w.tenure
	db := t.leader.db
	if len(w.open) == 0 || len(w.open) < 3 && r.IntN(4) == 0 {
		x := &simTxn{session: db.NewSession()}
		x.tx = x.session.Begin(kv.TxnOptions{Durability: kv.Durability(r.IntN(4)), Isolation: kv.Isolation(r.IntN(2))})
		if t.cut {
			x.tx.SetOptions(kv.TxnOptions{Durability: []kv.Durability{kv.Async, kv.LocalSync}[r.IntN(2)]})
		}
		w.open, x.xid = append(w.open, x), x.tx.XID()
		if err := db.store.Failed(); err != nil {
			return err
		}
		if w.xids[x.xid] {
			panic(fmt.Sprintf("XID %d is given twice", x.xid))
		}
		w.xids[x.xid] = true
	}
	i := r.IntN(len(w.open))
	x := w.open[i]
	for range r.IntN(8) {
		if err := w.statement(x); err != nil && !errors.Is(err, kv.ErrLockNotAvailable) {
			return err
		}
		x.tx.NextCommand()
	}
	n := r.IntN(10)
	if n < 2 {
		return nil
	}
	w.open = slices.Delete(w.open, i, i+1)
	defer x.close()
	switch d := x.tx.Options().Durability; {
	case n == 2:
		w.say("rollback %d", x.xid)
		return nil
	case n == 3 && len(t.ahead.prepared) < 4:
		x.name = fmt.Sprint("p", x.xid)
		w.say("prepare %d", x.xid)
		return w.told(true, func(m *simModel, _ stream.Record) { m.prepared[x.xid] = &x.simDeeds },
			func() error { return x.tx.Prepare(ctx, x.name, []byte(x.name)) })
	default:
		w.say("commit %d, %d steps, durability %d", x.xid, len(x.steps), d)
		t.waits = len(x.steps) > 0 && (d == kv.Sync || d == kv.RemoteApply)
		defer func() { t.waits = false }()
		return w.told(t.waits, func(m *simModel, r stream.Record) { m.commit(&x.simDeeds, r.End) },
			func() error { _, err := x.tx.Commit(ctx); return err })
	}
}

// storage picks one that a transaction can name.
func (w *simWorld) storage(x *simTxn) kv.StorageID {
	all := maps.Clone(w.tenure.ahead.storages)
	for _, s := range x.steps {
		if s.kind == kv.StepCreate {
			all[storageOf(s.key)] = true
		} else if s.kind == kv.StepDrop {
			delete(all, storageOf(s.key))
		}
	}
	if w.r.IntN(2) == 0 {
		return simRows
	}
	return slices.Sorted(maps.Keys(all))[w.r.IntN(len(all))]
}

func (w *simWorld) statement(x *simTxn) error {
	ctx, r, tx := context.Background(), w.r, x.tx
	id := w.storage(x)
	key, object := kvtest.Key(id, strconv.Itoa(r.IntN(simKeys))), kv.ObjectID{Object: uint32(id)}
	switch n := r.IntN(100); {
	case n < 65:
		if err := errors.Join(tx.LockRelation(ctx, object, kv.RowExclusive, noWait), tx.LockRow(ctx, key, kv.Exclusive, noWait)); err != nil {
			return err
		}
		for _, p := range w.tenure.ahead.prepared {
			if slices.ContainsFunc(p.steps, func(s simStep) bool { return s.key == string(key) }) {
				panic(fmt.Sprintf("%q is locked, though prepared transaction %d has written it", key, p.xid))
			}
		}
		if _, err := tx.Latest(ctx, key); err != nil {
			return err
		}
		if n < 15 {
			x.did(kv.StepDelete, key, nil)
			return tx.Delete(key, nil)
		}
		value := w.value()
		x.did(kv.StepPut, key, value)
		return tx.Put(key, value)
	case n < 72:
		x.marks = append(x.marks, simMark{tx.Savepoint(), len(x.steps)})
	case n < 78 && len(x.marks) > 0:
		x.marks = x.marks[:1+r.IntN(len(x.marks))]
		mark := x.marks[len(x.marks)-1]
		x.steps = x.steps[:mark.steps]
		return tx.RollbackTo(mark.Savepoint)
	case n < 82:
		note := []string{"note", "landmark"}[r.IntN(2)]
		if len(x.marks) > 0 { // a landmark outlives a rollback
			note = "note"
		}
		x.did(kv.StepNote, nil, []byte(note))
		return tx.Note([]byte(note), note == "landmark")
	case n < 88:
		return w.create(x)
	case n < 93 && id != simRows:
		if err := tx.LockRelation(ctx, object, kv.AccessExclusive, noWait); err != nil {
			return err
		}
		x.did(kv.StepDrop, kv.StoragePrefix(nil, id), nil)
		tx.DropStorage(id)
	case n >= 93:
		w.values++
		key, value := kvtest.Key(simCells, strconv.Itoa(r.IntN(simCellKeys))), []byte(strconv.Itoa(w.values))
		d := &simDeeds{steps: []simStep{{kv.StepCell, string(key), string(value)}}}
		return w.told(false, func(m *simModel, r stream.Record) { m.commit(d, r.End) }, func() error {
			return tx.UpdateCell(ctx, key, func(kv.Cell) (kv.Cell, error) { return kv.Cell{Value: value}, nil })
		})
	}
	return nil
}

// create makes a storage, and most often loads it.
func (w *simWorld) create(x *simTxn) error {
	ctx := context.Background()
	id, err := x.tx.CreateStorage(ctx)
	if err != nil {
		return err
	}
	if w.storages[id] { // one that only a record which was dropped has named may come again
		panic(fmt.Sprintf("storage %d is given twice", id))
	}
	t, proposed := w.tenure, len(w.tenure.proposals)
	t.proposals = append(t.proposals[:proposed:proposed], proposal{effect: func(*simModel) { w.storages[id] = true }})
	if x.did(kv.StepCreate, kv.StoragePrefix(nil, id), nil); w.r.IntN(4) == 0 {
		return nil
	}
	load := x.tx.NewLoad(id)
	defer load.Abandon()
	for _, i := range w.r.Perm(w.r.IntN(simKeys / 2)) {
		key, value := kvtest.Key(id, strconv.Itoa(i)), w.value()
		if x.did(kv.StepLoad, key, value); err == nil {
			err = load.Add(ctx, key, value, 0)
		}
	}
	x.did(kv.StepLoaded, kv.StoragePrefix(nil, id), nil)
	return errors.Join(err, load.Finish(ctx))
}

// decide ends a prepared transaction.
func (w *simWorld) decide() error {
	ctx, t := context.Background(), w.tenure
	if len(t.ahead.prepared) == 0 {
		return nil
	}
	x := slices.Sorted(maps.Keys(t.ahead.prepared))[w.r.IntN(len(t.ahead.prepared))]
	if w.r.IntN(3) == 0 {
		w.say("rollback prepared %d", x)
		return w.told(true, func(m *simModel, _ stream.Record) { delete(m.prepared, x) }, func() error { return t.leader.db.RollbackPrepared(ctx, x) })
	}
	w.say("commit prepared %d", x)
	return w.told(true, func(m *simModel, r stream.Record) { m.commit(m.prepared[x], r.End) },
		func() error { _, err := t.leader.db.CommitPrepared(ctx, x, nil); return err })
}

// hold makes, moves or ends a hold.
func (w *simWorld) hold() (err error) {
	r, db := w.r, w.tenure.leader.db
	s, name := db.Stream(), fmt.Sprint("h", len(w.trace))
	holds := s.Holds()
	if len(holds) == 0 || r.IntN(8) == 0 {
		if len(w.open)+len(db.Prepared()) == 0 { // it would wait for them
			w.say("hold %s", name)
			_, err = s.Hold(context.Background(), name, []byte(name), nil)
		}
		return err
	}
	h, n := holds[r.IntN(len(holds))], r.IntN(10)
	w.say("change %d of hold %s", n, h.Name)
	switch {
	case n == 0 && !h.Lost:
		_, err = s.Share(h.Name, name, nil)
	case n == 1:
		err = s.Lose(h.Name)
	case n == 2:
		err = s.Release(h.Name)
	case n < 5: // another session commits between the two halves of Release
		if err = db.pipeline.Stream.Release(h.Name); err == nil {
			err = w.work()
		}
		if err == nil {
			err = db.pipeline.AnnounceHolds()
		}
	case !h.Lost:
		to, _ := s.Ends()
		if entries := w.tenure.ahead.entries; len(entries) > 0 {
			to = entries[r.IntN(len(entries))].end
		}
		err = s.Advance(h.Name, to, []byte(name))
	}
	return err
}

// local lets a member make a storage for itself, and drop the one that it had.
func (m *simMember) local() error {
	ctx, r := context.Background(), m.w.r
	m.w.say("%v writes for itself", m)
	s := m.db.NewSession()
	defer s.Close()
	tx := s.Begin(kv.TxnOptions{Local: true, Durability: kv.Durability(r.IntN(2))})
	defer tx.Rollback()
	v := must(tx.View(ctx))
	before := m.rowsOf(v, simLocals, map[string]string{})
	v.Close()
	id, err := tx.CreateStorage(ctx)
	if err != nil {
		return err
	}
	for key := range before {
		tx.DropStorage(storageOf(key[kv.StorageLen:]))
		err = errors.Join(err, tx.Delete([]byte(key), nil))
	}
	n := r.IntN(8)
	for i := range n {
		err = errors.Join(err, tx.Put(kvtest.Key(id, strconv.Itoa(i)), m.w.value()))
	}
	if err = errors.Join(err, tx.Put(kv.StoragePrefix(kv.StoragePrefix(nil, simLocals), id), []byte(strconv.Itoa(n)))); err == nil {
		_, err = tx.Commit(ctx)
	}
	return err
}
