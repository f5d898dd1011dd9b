package governor

import (
	"context"
	"encoding/binary"
	"sync"

	"datapunk/executor/largeobject"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/function"
)

// meteredTxn counts the bytes that a transaction writes, and applies storage limits. Deletions and the catalog are free.
type meteredTxn struct {
	kv.Txn
	task *Task
	puts writeKind

	mu       sync.Mutex // loads may run on other goroutines
	reserved map[*pool]int64
	census   *census
	targets  map[kv.StorageID]target // by that census
}

// target is what a write to a storage is charged to.
type target struct {
	pools []*pool
	index bool
}

// Meter wraps a transaction that begins, possibly before the first Begin. t may be nil.
func (t *Task) Meter(txn kv.Txn) kv.Txn {
	if t == nil {
		return txn
	}
	return &meteredTxn{Txn: txn, task: t}
}

// MeterBuild wraps the session in which a concurrent index build writes its entries. pacer is that of the statement, or nil.
func MeterBuild(pacer function.Pacer, s kv.Session) kv.Session {
	if t, _ := pacer.(*Task); t.Running() {
		return buildSession{s, t}
	}
	return s
}

type buildSession struct {
	kv.Session
	task *Task
}

func (s buildSession) Begin(o kv.TxnOptions) kv.Txn {
	return &meteredTxn{Txn: s.Session.Begin(o), task: s.task, puts: load}
}

// writeKind says whether a storage limit may refuse a write.
type writeKind uint8

const (
	put     writeKind = iota // unless it is to an index, which a DELETE may write to
	load                     // always
	rewrite                  // never
)

func (m *meteredTxn) Put(key, value []byte) error {
	if len(key) >= kv.StorageLen {
		if err := m.charge(m.task.ctx, kv.StorageID(binary.BigEndian.Uint32(key)), int64(len(key)+len(value)), m.puts); err != nil {
			return err
		}
	}
	return m.Txn.Put(key, value)
}

func (m *meteredTxn) charge(ctx context.Context, id kv.StorageID, bytes int64, kind writeKind) error {
	t, b := m.task, m.task.binding.Load()
	if id = id.Owner(); b == nil || id < kv.FirstStorage && id != largeobject.Storage {
		return nil
	}
	if t.unpaidBytes.Add(bytes); !b.policy.limitsStorage || kind == rewrite {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if c := t.g.storage.census.Load(); c == nil || c.policy != t.g.policy.Load() {
		if err := t.g.remeasure(ctx, false); err != nil {
			return err
		}
	}
	if m.reserved == nil {
		m.reserved = map[*pool]int64{}
	}
	for _, p := range m.target(b, id).pools {
		m.reserved[p] += bytes
		p.stored.uncommitted.Add(bytes)
	}
	if m.target(b, id).full(kind) == nil {
		return nil
	}
	t.Pause()
	t.slots.count(0, 1)
	defer t.slots.count(0, -1)
	if err := t.g.remeasure(ctx, true); err != nil {
		return err
	}
	p := m.target(b, id).full(kind)
	if p == nil {
		return nil
	}
	e := b.refuse(p, MaxStorage).WithHint("Drop or truncate tables, or delete rows and run VACUUM FULL.")
	e.Code = pgerr.DiskFull
	return e.WithDetail("The limit is %d MB. %d kB are on disk, and open transactions have written %d kB.",
		p.limits.Load().MaxStorage>>20, p.stored.measured.Load()>>10, p.stored.uncommitted.Load()>>10)
}

// target charges a storage to its owner, or to the current role if it is newer than the census.
func (m *meteredTxn) target(b *binding, id kv.StorageID) target {
	if c := m.task.g.storage.census.Load(); c != m.census {
		m.census, m.targets = c, map[kv.StorageID]target{}
	}
	found, ok := m.targets[id]
	if !ok {
		r, known := m.census.relations[id]
		if !known {
			r.owner = b.Role
		}
		found = target{m.census.policy.storagePools(r.owner, b.Database), r.index}
		m.targets[id] = found
	}
	return found
}

// full returns a pool that refuses the write, or nil.
func (t target) full(kind writeKind) *pool {
	for _, p := range t.pools {
		if limit := p.limits.Load().MaxStorage; limit >= 0 && p.stored.estimate() > limit && (kind == load || !t.index) {
			return p
		}
	}
	return nil
}

func (m *meteredTxn) settle(kept bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for p, bytes := range m.reserved {
		if kept {
			p.stored.committed.Add(bytes)
		}
		p.stored.uncommitted.Add(-bytes)
	}
	m.reserved = nil
}

func (m *meteredTxn) Commit(ctx context.Context) (kv.Timestamp, error) {
	at, err := m.Txn.Commit(ctx)
	m.settle(err == nil)
	return at, err
}

func (m *meteredTxn) Prepare(ctx context.Context, name string, note []byte) error {
	err := m.Txn.Prepare(ctx, name, note)
	m.settle(err == nil)
	return err
}

func (m *meteredTxn) Rollback() {
	m.Txn.Rollback()
	m.settle(false)
}

func (m *meteredTxn) NewLoad(id kv.StorageID) kv.Load { return m.MeterLoad(id, m.Txn.NewLoad(id)) }

// MeterLoad wraps a load of the underlying transaction.
func (m *meteredTxn) MeterLoad(id kv.StorageID, inner kv.Load) kv.Load {
	l := &meteredLoad{Load: inner, txn: m, id: id, kind: load}
	if m.task.reclaiming.Load() {
		l.kind = rewrite
	}
	return l
}

// loadChunk is how many bytes a load writes between two yield points.
const loadChunk = 16 << 10

// meteredLoad is the yield point of index builds, rewrites and COPY into new tables.
type meteredLoad struct {
	kv.Load
	txn   *meteredTxn
	id    kv.StorageID
	kind  writeKind
	bytes int64 // not yet charged
}

func (l *meteredLoad) Add(ctx context.Context, key, value []byte, version kv.Timestamp) error {
	if l.bytes += int64(len(key) + len(value)); l.bytes >= loadChunk {
		if err := l.flush(ctx); err != nil {
			return err
		}
	}
	return l.Load.Add(ctx, key, value, version)
}

func (l *meteredLoad) Finish(ctx context.Context) error {
	if l.bytes > 0 {
		if err := l.flush(ctx); err != nil {
			return err
		}
	}
	return l.Load.Finish(ctx)
}

func (l *meteredLoad) flush(ctx context.Context) error {
	err := l.txn.charge(ctx, l.id, l.bytes, l.kind)
	l.bytes = 0
	l.txn.task.Pace(ctx)
	return err
}

// Unwrap is for kv.As.
func (m *meteredTxn) Unwrap() kv.Txn { return m.Txn }
