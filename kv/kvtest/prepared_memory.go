package kvtest

import (
	"bytes"
	"context"
	"slices"

	"datapunk/internal/sliceutil"
	"datapunk/kv"
)

// maxPrepared is how many transactions may be prepared at once.
const maxPrepared = 8

// prepared is a prepared transaction in its own session. Like everything in this store, it is not durable.
type prepared struct {
	kv.Prepared
	txn  *txn
	busy bool
}

func (m *memory) Prepared() []kv.Prepared {
	m.mu.Lock()
	defer m.mu.Unlock()
	return sliceutil.Map(m.mu.prepared, func(p *prepared) kv.Prepared { return p.Prepared })
}

func (t *txn) Prepare(ctx context.Context, name string, note []byte) error {
	if t.over {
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
	x, m := t.XID(), t.s.db
	m.commits.Lock() // so that nobody takes the name meanwhile
	defer m.commits.Unlock()
	all := m.Prepared()
	switch {
	case slices.ContainsFunc(all, func(p kv.Prepared) bool { return p.Name == name }):
		return kv.ErrPreparedName
	case len(all) == maxPrepared:
		return kv.ErrPreparedLimit
	case t.s.owner.Mixed():
		return kv.ErrMixedLocks
	}
	own := *t
	own.events, own.fixed = nil, 0
	p := &prepared{Prepared: kv.Prepared{XID: x, Name: name, Note: bytes.Clone(note)}, txn: &own}
	for _, e := range t.events {
		if e.hook == nil {
			own.events = append(own.events, e)
		}
		if e.created != 0 {
			p.Storages = append(p.Storages, e.created)
		}
	}
	m.mu.Lock()
	m.mu.session++
	p.Session = m.mu.session
	m.mu.Unlock()
	own.s = &session{db: m, id: p.Session, owner: t.s.owner, txn: &own}
	if t.serial != nil {
		t.serial.Leave(p.Session)
	}
	t.s.owner = own.s.owner.Succeed(p.Session, t.s.reads)
	m.mu.Lock()
	defer m.mu.Unlock()
	t.over, t.s.txn = true, nil
	clear(t.s.views)
	m.mu.prepared = append(m.mu.prepared, p)
	return nil
}

func (m *memory) take(x kv.XID) (*prepared, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	i := slices.IndexFunc(m.mu.prepared, func(p *prepared) bool { return p.XID == x })
	if i < 0 {
		return nil, kv.ErrNotPrepared
	}
	p := m.mu.prepared[i]
	if p.busy {
		return nil, kv.ErrPreparedBusy
	}
	p.busy = true
	return p, nil
}

func (m *memory) leave(p *prepared, over bool) {
	if over {
		p.txn.s.owner.Close(0)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if p.busy = false; over {
		m.mu.prepared = slices.DeleteFunc(m.mu.prepared, func(x *prepared) bool { return x == p })
	}
}

func (m *memory) CommitPrepared(ctx context.Context, x kv.XID, applied func(kv.Timestamp)) (ts kv.Timestamp, err error) {
	p, err := m.take(x)
	if err != nil {
		return 0, err
	}
	defer func() { m.leave(p, err == nil) }()
	events := len(p.txn.events)
	if applied != nil {
		p.txn.OnCommit(applied)
	}
	if ts, err = p.txn.Commit(ctx); err != nil {
		p.txn.events = p.txn.events[:events]
	}
	return ts, err
}

func (m *memory) RollbackPrepared(ctx context.Context, x kv.XID) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	p, err := m.take(x)
	if err != nil {
		return err
	}
	defer m.leave(p, true)
	p.txn.Rollback()
	return nil
}
