package kvtest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"maps"
	"slices"
	"sort"

	"datapunk/internal/maputil"
	"datapunk/kv"
	"datapunk/kv/lock"
)

type session struct {
	db    *memory
	id    kv.SessionID
	owner *lock.Owner
	txn   *txn
	views map[*view]bool // under the mutex
}

func (s *session) ID() kv.SessionID { return s.id }

func (s *session) Begin(o kv.TxnOptions) kv.Txn {
	if s.txn != nil {
		panic("kv: Begin in a session with an open transaction")
	}
	t := &txn{s: s, options: o}
	s.owner.SetDeadlockTimeout(o.DeadlockAfter)
	s.db.mu.Lock()
	s.txn = t
	s.db.mu.Unlock()
	return t
}

func (s *session) LockAdvisory(ctx context.Context, id kv.AdvisoryID, shared bool, wait kv.Wait) error {
	_, err := s.owner.LockAdvisory(ctx, id, shared, true, wait)
	return err
}

func (s *session) UnlockAdvisory(id kv.AdvisoryID, shared bool) bool {
	return s.owner.UnlockAdvisory(id, shared, 0)
}

func (s *session) Deadlocks() int64 { return s.owner.Deadlocks() }

func (s *session) OnLongWait(fn func(kv.LongWait)) { s.owner.OnLongWait(fn) }

func (s *session) UnlockAllAdvisory() { s.owner.UnlockAllAdvisory(0) }

func (s *session) Close() {
	if s.txn != nil {
		s.txn.Rollback()
	}
	s.owner.Close(0)
	s.db.mu.Lock()
	delete(s.db.mu.sessions, s)
	s.db.mu.Unlock()
}

type write struct {
	key, value []byte
	deleted    bool
	moved      []byte
	command    uint32
}

type txn struct {
	s       *session
	options kv.TxnOptions
	xid     kv.XID
	command uint32
	fixed   kv.Timestamp
	serial  *lock.Serial // of Serializable, from the first View on
	// progress caches the result of View.Progress for the transaction-level snapshot, fixed.
	progress *kv.Progress
	writes   []write
	byKey    map[string][]int
	events   []event
	fresh    []kv.StorageID
	over     bool
}

type event struct {
	hook             func(kv.Timestamp)
	created, dropped kv.StorageID
}

func (t *txn) Options() kv.TxnOptions { return t.options }

func (t *txn) SetOptions(o kv.TxnOptions) {
	if t.fixed != 0 {
		o.Isolation, o.Observes, o.Deferrable, o.Snapshot = t.options.Isolation, t.options.Observes, t.options.Deferrable, t.options.Snapshot
	}
	t.s.owner.SetDeadlockTimeout(o.DeadlockAfter)
	t.options = o
}

func (t *txn) XID() kv.XID {
	if t.xid == 0 {
		m := &t.s.db.mu
		m.Lock()
		t.xid = m.xid
		m.xid++
		m.fates[t.xid] = fate{fate: kv.InProgress}
		m.Unlock()
		t.s.owner.SetXID(t.xid)
	}
	return t.xid
}

func (t *txn) Assigned() kv.XID { return t.xid }
func (t *txn) Command() uint32  { return t.command }
func (t *txn) NextCommand()     { t.command++ }

func (t *txn) View(ctx context.Context) (kv.View, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	m := &t.s.db.mu
	if t.options.Isolation == kv.Serializable && t.fixed == 0 {
		if err := t.fix(ctx); err != nil {
			return nil, err
		}
	}
	m.Lock()
	defer m.Unlock()
	if t.over || m.closed {
		return nil, kv.ErrClosed
	}
	snap := m.ts
	if t.options.Isolation != kv.ReadCommitted {
		if t.fixed == 0 {
			t.fixed = cmp.Or(t.options.Snapshot, snap)
		}
		snap = t.fixed
	}
	v := &view{t: t, snap: snap, since: snap, command: t.command}
	maputil.Put(&t.s.views, v, true)
	return v, nil
}

func (t *txn) Newest(ctx context.Context) (kv.View, error) {
	v, err := t.View(ctx)
	if err == nil {
		m := &t.s.db.mu
		m.Lock()
		defer m.Unlock()
		v.(*view).snap = m.ts
	}
	return v, err
}

// fix takes the snapshot of a serializable transaction.
func (t *txn) fix(ctx context.Context) error {
	m := &t.s.db.mu
	for {
		t.serial = t.s.db.serials.Begin(t.s.id, t.options.Observes, func() kv.Timestamp {
			m.Lock()
			defer m.Unlock()
			return m.ts
		})
		t.fixed = t.serial.Snapshot()
		if !t.options.Observes || !t.options.Deferrable {
			return nil
		}
		safe, err := t.serial.Safe(ctx)
		if safe {
			return nil
		}
		t.serial.Abort()
		t.serial, t.fixed = nil, 0
		if err != nil {
			return err
		}
	}
}

func (t *txn) WaitVisible(ctx context.Context) error { return nil }

func (t *txn) LockRow(ctx context.Context, key []byte, strength kv.Strength, wait kv.Wait) error {
	_, err := t.s.owner.LockRow(ctx, key, strength, wait)
	return err
}

func (t *txn) UnlockLast() { t.s.owner.UnlockLast(0) }

func (t *txn) LockRelation(ctx context.Context, object kv.ObjectID, mode kv.Mode, wait kv.Wait) error {
	_, err := t.s.owner.LockRelation(ctx, object, mode, wait)
	return err
}

func (t *txn) UnlockRelation(object kv.ObjectID, mode kv.Mode) {
	t.s.owner.UnlockRelation(object, mode, 0)
}

func (t *txn) OutwaitHolders(ctx context.Context, object kv.ObjectID, mode kv.Mode, wait kv.Wait) error {
	return t.s.owner.OutwaitHolders(ctx, object, mode, wait)
}

func (t *txn) OutwaitSnapshots(ctx context.Context, ts kv.Timestamp, wait kv.Wait) error {
	return t.s.owner.OutwaitSnapshots(ctx, ts, wait)
}

func (t *txn) LockAdvisory(ctx context.Context, id kv.AdvisoryID, shared bool, wait kv.Wait) error {
	_, err := t.s.owner.LockAdvisory(ctx, id, shared, false, wait)
	return err
}

const noLimit = ^uint32(0)

// own returns the transaction's newest write of key by a command before the given one, or nil.
func (t *txn) own(key []byte, command uint32) *write {
	list := t.byKey[string(key)]
	for i := len(list) - 1; i >= 0; i-- {
		if w := &t.writes[list[i]]; w.command < command {
			return w
		}
	}
	return nil
}

func (t *txn) Latest(ctx context.Context, key []byte) (kv.Latest, error) {
	if w := t.own(key, noLimit); w != nil {
		return kv.Latest{Value: bytes.Clone(w.value), Found: !w.deleted, Own: true, Command: w.command, Moved: w.moved}, nil
	}
	t.s.db.mu.Lock()
	defer t.s.db.mu.Unlock()
	v := t.s.db.at(string(key), ^kv.Timestamp(0))
	if v == nil {
		return kv.Latest{}, nil
	}
	return kv.Latest{Value: v.value, Found: !v.deleted, Version: v.ts, Moved: v.moved}, nil
}

func (t *txn) LatestScan(span kv.Span, opts kv.ScanOptions) kv.Scanner {
	return &scanner{t: t, span: span, opts: opts, snap: ^kv.Timestamp(0), command: noLimit}
}

func (t *txn) writable() error {
	switch {
	case t.over:
		return kv.ErrClosed
	case t.options.ReadOnly:
		return kv.ErrReadOnly
	}
	return nil
}

func (t *txn) put(w write) error {
	if err := t.writable(); err != nil {
		return err
	}
	if len(w.key) >= kv.StorageLen {
		t.Fresh(kv.StorageID(binary.BigEndian.Uint32(w.key)))
	}
	if t.serial != nil && !t.options.Observes {
		if err := t.serial.Write(w.key); err != nil {
			return err
		}
	}
	t.XID()
	w.command = t.command
	maputil.Put(&t.byKey, string(w.key), append(t.byKey[string(w.key)], len(t.writes)))
	t.writes = append(t.writes, w)
	return nil
}

func (t *txn) Put(key, value []byte) error {
	return t.put(write{key: bytes.Clone(key), value: append([]byte{}, value...)})
}

func (t *txn) Delete(key, moved []byte) error {
	return t.put(write{key: bytes.Clone(key), deleted: true, moved: bytes.Clone(moved)})
}

func (t *txn) CreateStorage(ctx context.Context) (kv.StorageID, error) {
	if err := t.writable(); err != nil {
		return 0, err
	}
	m := &t.s.db.mu
	m.Lock()
	id := m.storage
	m.storage++
	m.Unlock()
	t.events = append(t.events, event{created: id})
	t.fresh = append(t.fresh, id)
	return id, ctx.Err()
}

func (t *txn) Fresh(id kv.StorageID) bool {
	n := len(t.fresh)
	t.fresh = slices.DeleteFunc(t.fresh, func(f kv.StorageID) bool { return f == id })
	return len(t.fresh) < n
}

func (t *txn) DropStorage(id kv.StorageID) { t.events = append(t.events, event{dropped: id}) }

func (t *txn) NewLoad(id kv.StorageID) kv.Load {
	t.Fresh(id)
	return &load{t: t, id: id}
}

func (t *txn) UpdateCell(ctx context.Context, key []byte, fn func(kv.Cell) (kv.Cell, error)) error {
	m := &t.s.db.mu
	m.Lock()
	defer m.Unlock()
	c, err := fn(m.cells[string(key)])
	if err == nil {
		m.cells[string(key)] = c
	}
	return err
}

func (t *txn) ReadCell(key []byte) (kv.Cell, error) {
	t.s.db.mu.Lock()
	defer t.s.db.mu.Unlock()
	return t.s.db.mu.cells[string(key)], nil
}

func (t *txn) Savepoint() kv.Savepoint {
	t.fresh = t.fresh[:0]
	return kv.Savepoint{Writes: len(t.writes), Locks: t.s.owner.Mark(), Hooks: len(t.events)}
}

func (t *txn) RollbackTo(p kv.Savepoint) error {
	for i := len(t.writes) - 1; i >= p.Writes; i-- {
		k := string(t.writes[i].key)
		t.byKey[k] = t.byKey[k][:len(t.byKey[k])-1]
	}
	t.writes, t.fresh = t.writes[:p.Writes], t.fresh[:0]
	t.forget(p.Hooks)
	t.s.owner.RollbackTo(p.Locks, 0)
	return nil
}

// forget rolls back t.events from index from on: it drops their commit hooks, and removes the rows that were loaded
// into storages that they created.
func (t *txn) forget(from int) {
	t.s.db.mu.Lock()
	defer t.s.db.mu.Unlock()
	for _, e := range t.events[from:] {
		if e.created != 0 {
			t.s.db.drop(e.created)
		}
	}
	t.events = t.events[:from]
}

// Streamed reports false, since the in-memory store keeps no commit stream.
func (t *txn) Streamed() bool { t.XID(); return false }

func (t *txn) Note([]byte, bool) error { return nil }

func (t *txn) OnCommit(fn func(kv.Timestamp)) { t.events = append(t.events, event{hook: fn}) }

func (t *txn) Commit(ctx context.Context) (kv.Timestamp, error) {
	if t.over {
		return 0, kv.ErrClosed
	}
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	if t.serial != nil {
		if err := t.serial.Prepare(); err != nil {
			return 0, err
		}
	}
	db := t.s.db
	db.commits.Lock()
	defer db.commits.Unlock()
	if t.serial != nil {
		t.serial.Committed(db.Visible() + 1)
	}
	db.mu.Lock()
	if db.mu.closed {
		db.mu.Unlock()
		return 0, kv.ErrClosed
	}
	ts := db.mu.ts
	writes := len(t.writes) > 0
	for _, e := range t.events {
		writes = writes || e.hook == nil
	}
	if writes {
		ts++
		for k, list := range t.byKey {
			if len(list) > 0 {
				w := t.writes[list[len(list)-1]]
				db.add(k, version{ts: ts, value: w.value, deleted: w.deleted, moved: w.moved})
			}
		}
		db.mu.metrics.Commits++
	}
	db.mu.ts = ts
	for _, e := range t.events {
		switch {
		case e.hook != nil:
			e.hook(ts)
		case e.dropped != 0:
			// Dropped storages are kept, since views may still need them.
		}
	}
	db.mu.Unlock()
	t.finish(kv.Committed, ts)
	if !writes {
		ts = 0
	}
	return ts, nil
}

func (t *txn) Rollback() {
	if t.over {
		return
	}
	t.forget(0)
	t.s.db.mu.Lock()
	t.s.db.mu.metrics.Rollbacks++
	t.s.db.mu.Unlock()
	t.finish(kv.Aborted, 0)
}

func (t *txn) finish(f kv.Fate, ts kv.Timestamp) {
	t.over = true
	if t.serial != nil {
		t.serial.Abort() // nothing after a commit
		t.serial = nil
	}
	t.s.owner.ReleaseAll(0)
	t.s.db.mu.Lock()
	defer t.s.db.mu.Unlock()
	if t.xid != 0 {
		t.s.db.mu.fates[t.xid] = fate{f, ts}
	}
	clear(t.s.views)
	t.s.txn = nil
}

type view struct {
	t     *txn
	snap  kv.Timestamp
	since kv.Timestamp // the transaction's own snapshot
	// progress caches the result of Progress.
	progress *kv.Progress
	command  uint32
}

func (v *view) Snapshot() kv.Timestamp { return v.snap }

func (v *view) Progress() *kv.Progress {
	m := &v.t.s.db.mu
	m.Lock()
	defer m.Unlock()
	kept := &v.progress
	if v.snap == v.t.fixed {
		kept = &v.t.progress
	}
	if *kept != nil {
		return *kept
	}
	*kept = v.t.s.db.progress(v.snap, v.t.xid)
	return *kept
}

// progress returns which transactions had ended as of snapshot snap. own is the XID of the calling transaction, or 0.
func (m *memory) progress(snap kv.Timestamp, own kv.XID) *kv.Progress {
	p := &kv.Progress{Min: own, Next: 3}
	over := func(x kv.XID) bool { f := m.mu.fates[x]; return f.fate != kv.InProgress && f.ts <= snap }
	for x := range m.mu.fates {
		if over(x) {
			p.Next = max(p.Next, x+1)
		}
	}
	for x := kv.XID(3); x < p.Next; x++ {
		if x != own && !over(x) {
			p.Running = append(p.Running, x)
		}
	}
	for _, x := range append(p.Running, p.Next) {
		if p.Min == 0 || x < p.Min {
			p.Min = x
		}
	}
	return p
}

func (v *view) GetEach(ctx context.Context, keys [][]byte, found func(key, value []byte)) error {
	for _, key := range keys {
		value, ok, err := v.Get(ctx, key)
		if err != nil {
			return err
		}
		if ok {
			found(key, value)
		}
	}
	return nil
}

func (v *view) Get(ctx context.Context, key []byte) ([]byte, bool, error) {
	if w := v.t.own(key, v.command); w != nil {
		return bytes.Clone(w.value), !w.deleted, nil
	}
	if v.t.serial != nil {
		if err := v.t.serial.Read(key, append(key[:len(key):len(key)], 0), nil); err != nil {
			return nil, false, err
		}
	}
	v.t.s.db.mu.Lock()
	defer v.t.s.db.mu.Unlock()
	r := v.t.s.db.at(string(key), v.snap)
	if r == nil || r.deleted {
		return nil, false, nil
	}
	return r.value, true, nil
}

func (v *view) Scan(span kv.Span, opts kv.ScanOptions) kv.Scanner {
	return &scanner{t: v.t, span: span, opts: opts, snap: v.snap, command: v.command}
}

// Shared reports false: the store in memory has no parallel reads.
func (v *view) Shared(bool) bool { return false }

func (v *view) Parts(kv.Span, int) ([]kv.Span, error) { return nil, nil }

func (v *view) Changed(l kv.Latest) bool {
	if l.Own {
		return l.Command >= v.command
	}
	return l.Version > v.since
}

// Settled reports true, since the in-memory store never spills the uncommitted writes of large transactions.
func (v *view) Settled() bool { return true }

func (v *view) Unchanged(key []byte) bool {
	l, err := v.t.Latest(context.Background(), key)
	return err == nil && !l.Own && !v.Changed(l)
}

func (v *view) Close() {
	v.t.s.db.mu.Lock()
	delete(v.t.s.views, v)
	v.t.s.db.mu.Unlock()
}

// scanner implements kv.Scanner. It copies all its rows at the first call of Next.
type scanner struct {
	t       *txn
	span    kv.Span
	opts    kv.ScanOptions
	snap    kv.Timestamp
	command uint32
	begun   bool
	keys    []string
	rows    map[string]version
}

func (s *scanner) collect() {
	s.begun = true
	s.rows = map[string]version{}
	db := s.t.s.db
	db.mu.Lock()
	for _, k := range db.span(s.span) {
		if v := db.at(k, s.snap); v != nil && v.ts > s.opts.Since && (!v.deleted || s.opts.Since != 0) {
			s.rows[k] = *v
		}
	}
	db.mu.Unlock()
	for k := range s.t.byKey {
		if k < string(s.span.Start) || s.span.End != nil && k >= string(s.span.End) {
			continue
		}
		if w := s.t.own([]byte(k), s.command); w != nil {
			if w.deleted && s.opts.Since != 0 {
				s.rows[k] = version{}
			} else if w.deleted {
				delete(s.rows, k)
			} else {
				s.rows[k] = version{value: w.value}
			}
		}
	}
	s.keys = slices.AppendSeq(s.keys, maps.Keys(s.rows))
	sort.Strings(s.keys)
	if s.opts.Reverse {
		slices.Reverse(s.keys)
	}
}

func (s *scanner) Next(ctx context.Context, batch *kv.Batch, limit int) error {
	batch.Reset()
	if err := ctx.Err(); err != nil {
		return err
	}
	if !s.begun {
		if s.t.serial != nil && s.command != noLimit {
			if err := s.t.serial.Read(s.span.Start, s.span.End, nil); err != nil {
				return err
			}
		}
		s.collect()
	}
	for ; len(s.keys) > 0 && batch.Len() < limit; s.keys = s.keys[1:] {
		r := s.rows[s.keys[0]]
		if s.opts.KeysOnly {
			r.value = nil
		}
		batch.Append([]byte(s.keys[0]), r.value)
		if s.opts.Versions {
			batch.Versions = append(batch.Versions, r.ts)
		}
	}
	return nil
}

// Again returns false: this scanner cannot be reused for another span.
func (s *scanner) Again(kv.Span) bool { return false }

func (s *scanner) Close() {}

// load implements kv.Load, a bulk load. It buffers the rows, and adds them to the store in Finish.
type load struct {
	t    *txn
	id   kv.StorageID
	rows map[string]version
	dup  []byte
}

func (l *load) Add(ctx context.Context, key, value []byte, ts kv.Timestamp) error {
	if l.rows == nil {
		l.rows = map[string]version{}
	}
	if _, twice := l.rows[string(key)]; twice && l.dup == nil {
		l.dup = bytes.Clone(key)
	}
	ts = cmp.Or(ts, 1)
	l.rows[string(key)] = version{ts: ts, value: append([]byte{}, value...)}
	return ctx.Err()
}

func (l *load) Finish(ctx context.Context) error {
	if l.dup != nil {
		return &kv.DuplicateKeyError{Key: l.dup}
	}
	l.t.s.db.mu.Lock()
	defer l.t.s.db.mu.Unlock()
	keys := make([]string, 0, len(l.rows))
	keys = slices.AppendSeq(keys, maps.Keys(l.rows))
	sort.Strings(keys)
	for _, k := range keys {
		l.t.s.db.add(k, l.rows[k])
	}
	l.rows = nil
	return ctx.Err()
}

func (l *load) Abandon() { l.rows = nil }

func (l *load) Squeeze() {}
