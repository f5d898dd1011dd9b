package scan

import (
	"bytes"
	"math"
	"slices"
	"sync/atomic"

	"datapunk/catalog/desc"
	"datapunk/executor/distribution"
	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/types/rowcodec"
	"datapunk/types/vector"
)

// Programs copy or update a table in ranges of ctids. For a table that is stored by primary key, the first such scan
// makes a zone map of its row numbers, and the later ones read only the zones that overlap their range. That helps as
// far as the rows were inserted in the order of their keys.

const (
	// tidZoneRows is the number of rows in a zone, unless the map would then exceed maxTIDZoneBytes.
	tidZoneRows     = threshold.TIDCacheRows/256 + 3
	maxTIDZoneBytes = 256 << 10
	// tidZoneBytes is the size of a tidZone without its key.
	tidZoneBytes = 40
)

// tidZones is an immutable zone map of the row numbers that a snapshot sees in a table. A later snapshot may use it
// together with the rows that have changed since.
type tidZones struct {
	snapshot kv.Timestamp
	zones    []tidZone // they cover all keys of the table
	zoneRows int
}

// tidZone has the bounds of the row numbers from a key up to the start of the next zone.
type tidZone struct {
	start       []byte
	least, most uint64
}

// tidSpans returns the key spans that contain all rows with numbers in [from, to), and about how many rows they have.
// ok is false if there is no zone map, and none may be made.
func (s *spanBuilder) tidSpans(from, to uint64) (spans []kv.Span, rows int, ok bool, err error) {
	view, r := s.env.View, s.node.Table
	if s.env.IndexCache == nil || r.Kind != desc.Table || !view.Shared(true) || distribution.Placed(s.env.Txn, r) ||
		r.CopiedSince(uint64(view.Snapshot())) != nil {
		return nil, 0, false, nil
	}
	cached := s.env.IndexCache.Shared(s.table.Storage(), maxTIDZoneBytes, func(int) any { return new(atomic.Pointer[tidZones]) }).(*atomic.Pointer[tidZones])
	z := cached.Load()
	if z != nil && (z.snapshot > view.Snapshot() || !z.excludesMost(from, to)) {
		return nil, 0, false, nil
	}
	if z != nil {
		if spans, ok, err = s.changedTIDs(z, from, to); err != nil {
			return nil, 0, false, err
		}
	}
	if !ok {
		// The transaction's own changes may be rolled back. An open range is likely to be the only one, or to have a LIMIT.
		if !view.Shared(false) || !view.Settled() || to == math.MaxUint64 {
			return nil, 0, false, nil
		}
		if z, err = s.newTIDZones(); err != nil || len(z.zones) < 2 { // a load may fill an empty storage with rows of any age
			return nil, 0, false, err
		}
		cached.Store(z)
	}
	rows = len(spans)
	for i, zone := range z.zones {
		if zone.most < from || zone.least >= to {
			continue
		}
		span := kv.Span{Start: zone.start, End: s.table.Storage().Span().End}
		if i+1 < len(z.zones) {
			span.End = z.zones[i+1].start
		}
		spans, rows = append(spans, span), rows+z.zoneRows
	}
	return mergeSpans(spans, false), rows, true, nil
}

// excludesMost reports whether at least half of the zones lie outside a range. With random keys none do, and a new map would be no better.
func (z *tidZones) excludesMost(from, to uint64) bool {
	outside := 0
	for _, zone := range z.zones {
		if zone.most < from || zone.least >= to {
			outside++
		}
	}
	return 2*outside >= len(z.zones)
}

// changedTIDs returns a span for each row with a number in [from, to) that was written after the zone map was made. few
// is false if so many rows have changed that a new map is due.
func (s *spanBuilder) changedTIDs(z *tidZones, from, to uint64) (spans []kv.Span, few bool, err error) {
	if z.snapshot == s.env.View.Snapshot() && s.env.View.Shared(false) {
		return nil, true, nil
	}
	left := max(len(z.zones)/16, 1) * z.zoneRows
	err = s.eachRowNumber(z.snapshot, func(key []byte, number uint64) bool {
		if from <= number && number < to {
			end := append(slices.Clip(key), 0)
			spans = append(spans, kv.Span{Start: end[:len(key):len(key)], End: end})
		}
		left--
		return left >= 0 && len(spans) <= maxTIDLookups
	})
	if left < 0 || len(spans) > maxTIDLookups {
		return nil, false, err
	}
	return spans, true, err
}

// newTIDZones reads the whole table.
func (s *spanBuilder) newTIDZones() (*tidZones, error) {
	z := &tidZones{snapshot: s.env.View.Snapshot(), zoneRows: tidZoneRows}
	z.zones = []tidZone{{start: bytes.Clone(s.table.Prefix), least: math.MaxUint64}}
	rows, size := 0, 0
	return z, s.eachRowNumber(0, func(key []byte, number uint64) bool {
		if rows == z.zoneRows && size > maxTIDZoneBytes && len(z.zones)%2 == 0 {
			size, rows = z.halve(), 2*rows
		}
		if rows == z.zoneRows {
			z.zones = append(z.zones, tidZone{start: bytes.Clone(key), least: math.MaxUint64})
			rows, size = 0, size+tidZoneBytes+len(key)
		}
		last := &z.zones[len(z.zones)-1]
		last.least, last.most = min(last.least, number), max(last.most, number)
		rows++
		return true
	})
}

// halve merges an even number of zones in pairs, and returns their size.
func (z *tidZones) halve() (size int) {
	for i := range len(z.zones) / 2 {
		a, b := z.zones[2*i], z.zones[2*i+1]
		z.zones[i] = tidZone{a.start, min(a.least, b.least), max(a.most, b.most)}
		size += tidZoneBytes + len(a.start)
	}
	z.zones, z.zoneRows = slices.Delete(z.zones, len(z.zones)/2, len(z.zones)), 2*z.zoneRows
	return size
}

// eachRowNumber visits the table's rows, or only those written after since if that is not 0, until visit returns false.
// A deleted row has the number 0.
func (s *spanBuilder) eachRowNumber(since kv.Timestamp, visit func(key []byte, number uint64) bool) error {
	scanner := s.env.View.Scan(s.table.Storage().Span(), kv.ScanOptions{Since: since})
	defer scanner.Close()
	batch := kv.Batch{MaxBytes: s.env.Batches.Limit()}
	for {
		if err := s.env.Interrupt(); err != nil {
			return err
		}
		if err := scanner.Next(s.env.Context, &batch, vector.Size); err != nil || batch.Len() == 0 {
			return err
		}
		for i := range batch.Len() {
			h, ok := rowcodec.ReadHeader(batch.Value(i))
			if ok {
				h.Number = max(h.Number, 1) // as in table.CTID
			}
			if !visit(batch.Key(i), h.Number) {
				return nil
			}
		}
	}
}
