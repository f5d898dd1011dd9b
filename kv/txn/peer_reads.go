package txn

import (
	"bytes"
	"context"
	"encoding/binary"

	"datapunk/kv"
	"datapunk/kv/commit"
)

// Interval is a range of commit stream positions (LSNs) during which some storages did not change. Replicas have the
// same positions, so two of them can use it to check that they hold the same contents.
type Interval = commit.Interval

// Validity identifies the current contents of the storages, for caches that are shared between replicas. It returns an
// upper bound on the last commit that changed them, and the range of commit stream positions over which they have been
// unchanged. The range is empty outside a cluster.
func (db *DB) Validity(storages ...kv.StorageID) (kv.Timestamp, Interval) {
	return db.pipeline.Validity(storages...)
}

// ValidityAt returns the range of stream positions over which a storage has had the contents that a snapshot sees. The
// range is empty if the storage may have changed since.
func (db *DB) ValidityAt(id kv.StorageID, snapshot kv.Timestamp) Interval {
	return db.pipeline.ValidityAt(id, snapshot)
}

// PageRequest asks another replica for a page of a scan: up to Limit rows from the start of Span, which lies within one
// storage. The replica may answer only with the contents that the storage had at the stream positions in Valid.
type PageRequest struct {
	Span  kv.Span
	Valid Interval
	Limit int
}

// Peers reads rows from other replicas.
type Peers interface {
	// Wanted reports whether fetching a span from a peer may be cheaper than reading it locally.
	Wanted(kv.Span) bool
	// Page asks a peer for the rows described by r, and puts them into rows. ok is false if no peer has supplied them.
	// last means that the span has no further rows; if it is false, the page has at least one row.
	Page(ctx context.Context, r PageRequest, rows *kv.Batch) (last, ok bool)
}

// SetPeers sets the peers used by scans that call WithPeers. nil disables peer reads.
func (db *DB) SetPeers(p Peers) {
	if p == nil {
		db.peers.Store(nil)
	} else {
		db.peers.Store(&p)
	}
}

var _ kv.PeerScanner = (*scanner)(nil)

// WithPeers implements kv.PeerScanner.
func (s *scanner) WithPeers() kv.Scanner {
	db, o := s.t.db(), &s.opts
	peers := db.peers.Load()
	plain := !o.Reverse && !o.Versions && !o.KeysOnly && o.Since == 0
	if peers == nil || !plain || s.err != nil || s.merge || s.runs > 0 || s.serial != nil || !(*peers).Wanted(s.span) {
		return s
	}
	valid := db.pipeline.ValidityAt(kv.StorageID(binary.BigEndian.Uint32(s.span.Start)), s.snap)
	if valid.Empty() {
		return s
	}
	return &peerScanner{local: s, peers: *peers, request: PageRequest{Span: s.span, Valid: valid}}
}

// Each page requested from a peer has pageGrowth times as many rows as the one before, up to maxPageRows. So a scan
// with a LIMIT transfers little, and a long one makes few calls.
const pageGrowth, maxPageRows = 4, 1 << 14

// peerScanner is a kv.Scanner that fetches rows from other replicas, a page at a time. Once a request is refused, it
// reads the rest of the span from the local store.
type peerScanner struct {
	local   *scanner
	peers   Peers       // nil after a refusal
	request PageRequest // asks for the rows after the current page
	page    kv.Batch
	next    int // index of the next row in page
	last    bool
}

func (p *peerScanner) Next(ctx context.Context, batch *kv.Batch, limit int) error {
	if p.peers != nil && p.next == p.page.Len() && !p.last {
		p.fetch(ctx, limit)
	}
	if p.peers == nil {
		return p.local.Next(ctx, batch, limit)
	}
	for batch.Reset(); p.next < p.page.Len() && !batch.Full(limit); p.next++ {
		batch.Append(p.page.Key(p.next), p.page.Value(p.next))
	}
	return ctx.Err()
}

func (p *peerScanner) fetch(ctx context.Context, limit int) {
	r := &p.request
	r.Limit = min(max(limit, r.Limit*pageGrowth), maxPageRows)
	last, ok := p.peers.Page(ctx, *r, &p.page)
	if p.next, p.last = 0, last; !ok {
		unread := p.local
		p.peers, p.local = nil, newScanner(unread.t, r.Span, unread.opts, unread.snap, unread.command)
		unread.Close()
	} else if !last {
		r.Span.Start = append(bytes.Clone(p.page.Key(p.page.Len()-1)), 0)
		p.last = bytes.Compare(r.Span.Start, r.Span.End) >= 0
	}
}

func (p *peerScanner) Again(kv.Span) bool { return false }
func (p *peerScanner) Close()             { p.local.Close() }
