package peercache

import (
	"bytes"
	"context"
	"encoding/binary"
	"sync/atomic"
	"time"

	"datapunk/index/column"
	"datapunk/kv"
	"datapunk/kv/txn"
)

const (
	// missPause is how long a table is read locally after no peer had its rows.
	missPause = time.Second
	// Many short scans cost less from the node's own cache. After maxShortScans of less than shortScan bytes, a table is read
	// locally for shortPause.
	maxShortScans, shortScan, shortPause = 64, 32 << 10, time.Minute
)

// Cold shares the cached data of tables in S3. Replicas have different files and keys, so it sends rows and columns of segments
// and not file contents.
type Cold struct {
	*Exchange[coldLookup]
	segments *column.Tables
	db       *txn.DB
	tables   atomic.Pointer[map[kv.StorageID]*coldTable]
}

// coldLookup asks for a column of a segment, or else for a page of rows.
type coldLookup struct {
	txn.PageRequest
	Column *column.Identity
}

type coldTable struct {
	localUntil atomic.Pointer[time.Time]
	shortScans atomic.Int64
}

// NewCold returns a Cold without tables.
func NewCold(o Options, db *txn.DB, segments *column.Tables) *Cold {
	c := &Cold{db: db, segments: segments}
	segments.Cache.Peers = c
	c.tables.Store(new(map[kv.StorageID]*coldTable))
	c.Exchange = New(o, "tablespace", c.answerLookup)
	return c
}

// SetTables names the storages to share, which must have the same rows on all nodes.
func (c *Cold) SetTables(storages []kv.StorageID) {
	old, tables := *c.tables.Load(), map[kv.StorageID]*coldTable{}
	for _, id := range storages {
		if tables[id] = old[id]; old[id] == nil {
			tables[id] = &coldTable{}
		}
	}
	if c.tables.Store(&tables); len(tables) == 0 {
		c.db.SetPeers(nil)
	} else {
		c.db.SetPeers(c)
	}
}

// table returns the shared table that contains a span, or nil.
func (c *Cold) table(span kv.Span) (kv.StorageID, *coldTable) {
	if len(span.Start) < kv.StorageLen {
		return 0, nil
	}
	id := kv.StorageID(binary.BigEndian.Uint32(span.Start))
	t := (*c.tables.Load())[id]
	if t == nil || bytes.Compare(span.Start, span.End) >= 0 || bytes.Compare(span.End, id.Span().End) > 0 {
		return 0, nil
	}
	return id, t
}

func (c *Cold) readLocally(t *coldTable, d time.Duration) {
	t.localUntil.Store(new(c.RPC.Clock.Now().Add(d)))
}

// Wanted implements txn.Peers.
func (c *Cold) Wanted(span kv.Span) bool {
	_, t := c.table(span)
	return c.wanted(t, span)
}

// WantsColumn implements column.Peers.
func (c *Cold) WantsColumn(table kv.StorageID, stored kv.Span) bool {
	return c.wanted((*c.tables.Load())[table], stored)
}

// Column implements column.Peers.
func (c *Cold) Column(ctx context.Context, id column.Identity, snapshot kv.Timestamp, accept func([]byte) bool) bool {
	l := coldLookup{txn.PageRequest{Span: id.Table.Span(), Valid: c.db.ValidityAt(id.Table, snapshot)}, &id}
	return !l.Valid.Empty() && c.Fetch(ctx, uint64(id.Table), l, accept)
}

func (c *Cold) wanted(t *coldTable, span kv.Span) bool {
	if t == nil || !c.Active() {
		return false
	}
	if until := t.localUntil.Load(); until != nil && c.RPC.Clock.Now().Before(*until) {
		return false
	}
	return !c.db.Tiers().SpanCached(span)
}

// Page implements txn.Peers.
func (c *Cold) Page(ctx context.Context, r txn.PageRequest, rows *kv.Batch) (last, ok bool) {
	id, t := c.table(r.Span)
	if t == nil {
		return false, false
	}
	ok = c.Fetch(ctx, uint64(id), coldLookup{PageRequest: r}, func(page []byte) (valid bool) {
		last, valid = decodePage(page, r.Span, rows)
		return valid
	})
	switch {
	case !ok:
		c.readLocally(t, missPause)
	case rows.Size() >= shortScan:
		t.shortScans.Store(0)
	case t.shortScans.Add(1)%maxShortScans == 0:
		c.readLocally(t, shortPause)
	}
	return last, ok
}

func (c *Cold) answerLookup(ctx context.Context, l coldLookup) []byte {
	id, t := c.table(l.Span)
	if t == nil {
		return nil
	}
	session := c.db.NewSession()
	defer session.Close()
	view, err := session.Begin(kv.TxnOptions{}).View(ctx)
	if err != nil {
		return nil
	}
	defer view.Close()
	switch cached := c.db.Tiers().SpanCached; {
	case c.db.ValidityAt(id, view.Snapshot()).Intersect(l.Valid).Empty():
		return nil
	case l.Column != nil:
		return c.segments.Export(ctx, view, *l.Column, cached)
	case l.Limit <= 0 || !cached(l.Span):
		return nil
	}
	scan := view.Scan(l.Span, kv.ScanOptions{})
	defer scan.Close()
	var rows, following kv.Batch
	if scan.Next(ctx, &rows, l.Limit) != nil || scan.Next(ctx, &following, 1) != nil {
		return nil
	}
	return encodePage(&rows, following.Len() == 0)
}
