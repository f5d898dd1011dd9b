package shard

import (
	"bytes"
	"context"
	"slices"
	"sync"

	"datapunk/kv"
	"datapunk/kv/shard/commit"
	"datapunk/kv/shard/placement"
	"datapunk/kv/txn"
)

// DirectView implements kv.DirectView: it reads the store of a Raft group that this node leads directly, instead of
// through the transaction's participant, so that several goroutines can share it. It fails once the leader term has
// ended, so that a slow reader does not keep the store open.
type DirectView struct {
	leader  *leader
	at      kv.Timestamp
	session kv.Session
	txn     txn.Participant
	unwatch func() bool
	// marker is a scan that is left open in the participant and never read. A planned leader transfer waits for open
	// scans, and so for this view.
	marker *input

	mu       sync.RWMutex // shared by reads
	view     kv.View      // nil once it is closed
	scanners sync.Map     // open scanners
}

// directViews holds the DirectViews that a view has opened, by Raft group.
type directViews map[kv.GroupID]*DirectView

func (all directViews) close() {
	for _, d := range all {
		d.unwatch()
		d.end()
		d.marker.close()
	}
}

// Direct implements kv.DirectReader.
func (v *view) Direct(ctx context.Context, span kv.Span) (_ kv.DirectView, err error) {
	at, ok := v.soleGroup(span)
	if !ok {
		return nil, nil
	}
	if d := v.direct[at.branch.group]; d != nil {
		return d, nil
	}
	in := at.branch.newInput(span, scanRef{})
	r, err := v.call(ctx, at, &in.request)
	if in.request.kind = opFetch; err != nil || at.branch.local == nil {
		in.close()
		return nil, err
	}
	d, err := at.branch.local.leader.openDirect(r.snapshot, in)
	if err != nil {
		return nil, err
	} else if v.direct == nil {
		v.direct = directViews{}
	}
	v.direct[at.branch.group] = d
	return d, nil
}

// soleGroup reports whether a DirectView can serve span. That needs a single Raft group, led by this node, whose store
// holds exactly the committed rows that the view sees in the storage, and a transaction without writes.
func (v *view) soleGroup(span kv.Span) (at target, ok bool) {
	t := v.t
	if v.snapshot == nil || v.snapshot.stale || v.scope == OneShard && !v.fixed || t.serializable() || len(t.edits) > 0 {
		return at, false
	}
	m := v.snapshot.placement
	if at.rule = m.Rule(storageOf(span.Start)); at.rule == nil || t.colocatedSince(at.rule) {
		return at, false
	} else if at.rule.Method != placement.Whole && at.rule.SpanBucket(span) != placement.AnyBucket {
		return at, false
	}
	at.colocation, at.bucket = m.Colocation(at.rule.Colocation), placement.AnyBucket
	groups := at.colocation.Groups()
	if r := t.restriction; r != nil && r.tables[at.rule.Table] && slices.Contains(groups, r.group) {
		groups = []kv.GroupID{r.group}
	}
	if len(groups) > 1 || restoring(at.colocation) || slices.Contains(at.colocation.Stale, groups[0]) || t.db.node.leader(groups[0]) == nil {
		return at, false
	}
	at.branch = t.branch(groups[0])
	return at, !t.restriction.hides(at) && t.Assigned() == 0
}

// FragmentDecoder returns the decoder of compressed segments for the local store from which a query fragment (see
// Restrict) reads a table. It returns nil if the table is not restricted to a group that this node leads. t may be nil.
func (t *Txn) FragmentDecoder(table uint32) kv.Decoder {
	if t != nil && t.restriction != nil && t.restriction.tables[table] {
		if l := t.db.node.leader(t.restriction.group); l != nil {
			return l.store.Decoder()
		}
	}
	return nil
}

// openDirect opens a DirectView at snapshot at. A participant must already be reading at that snapshot, which protects
// it from garbage collection.
func (l *leader) openDirect(at kv.Timestamp, marker *input) (*DirectView, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.life.Err() != nil {
		return nil, clientError(l.group, commit.ErrNotLeader)
	}
	l.users.Add(1)
	d := &DirectView{leader: l, at: at, marker: marker, session: l.store.NewSession()}
	d.txn = d.session.Begin(kv.TxnOptions{ReadOnly: true}).(txn.Participant)
	d.view = d.txn.ViewAt(at, 0)
	d.unwatch = context.AfterFunc(l.life, d.end)
	return d, nil
}

func (d *DirectView) end() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.view == nil {
		return
	}
	for s := range d.scanners.Range {
		s.(kv.Scanner).Close()
	}
	d.view.Close()
	d.session.Close()
	d.view = nil
	d.leader.users.Done()
}

// WhileOpen calls fn and keeps the store open meanwhile. It fails if the view is closed. fn must not call d's methods.
func (d *DirectView) WhileOpen(fn func() error) error {
	d.mu.RLock()
	defer d.mu.RUnlock()
	if d.view == nil {
		return clientError(d.leader.group, commit.ErrNotLeader)
	}
	return exportError(d.leader.group, fn())
}

// Decoder returns the decoder for the store's compressed segments.
func (d *DirectView) Decoder() kv.Decoder { return d.leader.store.Decoder() }

// Snapshot implements kv.View.
func (d *DirectView) Snapshot() kv.Timestamp { return d.at }

// Progress implements kv.View. XIDs belong to the meta group, so the result is empty.
func (*DirectView) Progress() *kv.Progress { return new(kv.Progress) }

// Shared implements kv.View.
func (*DirectView) Shared(bool) bool { return true }

// Changed implements kv.View.
func (d *DirectView) Changed(l kv.Latest) bool { return l.Own || l.Version > d.at }

// Unchanged implements kv.View.
func (*DirectView) Unchanged([]byte) bool { return false }

// Close implements kv.View. It does nothing, since the parent view owns d.
func (*DirectView) Close() {}

// Settled implements kv.View.
func (d *DirectView) Settled() (settled bool) {
	return d.WhileOpen(func() error { settled = d.view.Settled(); return nil }) == nil && settled
}

// Parts implements kv.View.
func (d *DirectView) Parts(span kv.Span, n int) (parts []kv.Span, err error) {
	err = d.WhileOpen(func() error { parts, err = d.view.Parts(span, n); return err })
	return parts, err
}

// Get implements kv.View.
func (d *DirectView) Get(ctx context.Context, key []byte) (value []byte, found bool, err error) {
	if err := d.leader.awaitKey(ctx, key, d.at); err != nil {
		return nil, false, clientError(d.leader.group, err)
	}
	err = d.WhileOpen(func() error { value, found, err = d.view.Get(ctx, key); return err })
	return value, found, err
}

// GetEach implements kv.View.
func (d *DirectView) GetEach(ctx context.Context, keys [][]byte, found func(key, value []byte)) error {
	for _, key := range keys {
		if value, ok, err := d.Get(ctx, key); err != nil {
			return err
		} else if ok {
			found(key, value)
		}
	}
	return nil
}

// ReadOverflow implements kv.OverflowReader.
func (d *DirectView) ReadOverflow(key []byte, use func([]byte) error) (found bool, err error) {
	err = d.WhileOpen(func() error { found, err = d.txn.ReadOverflow(key, use); return err })
	return found, err
}

// Scan implements kv.View.
func (d *DirectView) Scan(span kv.Span, opts kv.ScanOptions) kv.Scanner {
	opts.Cached = false // the range cache serves only the node's own store
	return &directScanner{d: d, span: kv.Span{Start: bytes.Clone(span.Start), End: bytes.Clone(span.End)}, options: opts}
}

type directScanner struct {
	d       *DirectView
	span    kv.Span
	options kv.ScanOptions
	in      kv.Scanner // nil before the first rows
}

func (s *directScanner) Next(ctx context.Context, batch *kv.Batch, limit int) error {
	d := s.d
	if s.in == nil {
		if err := d.leader.awaitWriters(ctx, s.span, d.at); err != nil {
			return clientError(d.leader.group, err)
		}
	}
	return d.WhileOpen(func() error {
		if s.in == nil {
			s.in = d.view.Scan(s.span, s.options)
			d.scanners.Store(s.in, nil)
		}
		return s.in.Next(ctx, batch, limit)
	})
}

func (*directScanner) Again(kv.Span) bool { return false }

func (s *directScanner) Close() {
	_ = s.d.WhileOpen(func() error { // an error means that it is already closed
		if _, open := s.d.scanners.LoadAndDelete(s.in); open {
			s.in.Close()
		}
		return nil
	})
}
