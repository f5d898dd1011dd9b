package rangecache

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sync/atomic"

	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/kv/mvcc"
)

// page has the newest version of every key in a span, and the older ones that commits have replaced since it was built.
//
// Records are only appended to data, and the bounds are never changed in place. So a reader may keep using the slices
// that it took under the lock.
type page struct {
	kv.Span
	data  []byte
	slots []uint32 // the offset of each key's newest record, in key order
	// floor is the newest tombstone that was left out. An older snapshot cannot use the page.
	floor kv.Timestamp
	used  atomic.Bool // read since eviction last passed it
}

const (
	// A page is built with at most pageBytes of records, and built again once commits have doubled that.
	pageBytes      = threshold.RangePageBytes
	maxRecordBytes = pageBytes / 4
	pageOverhead   = 192 // the struct, and its entry in the B-tree
)

// record is a version in a page: a header with the following offsets, the key, and the value.
type record []byte

const (
	atTS       = 0
	atOlder    = 8 // the offset of the next older record, or one of the values below
	atKeyLen   = 12
	atValueLen = 14
	atDeleted  = 16
	headerLen  = 17
)

const (
	olderUnknown = ^uint32(0)
	olderNone    = olderUnknown - 1 // the key had no row from the page's floor on
)

func (r record) ts() kv.Timestamp { return kv.Timestamp(binary.LittleEndian.Uint64(r[atTS:])) }
func (r record) older() uint32    { return binary.LittleEndian.Uint32(r[atOlder:]) }
func (r record) deleted() bool    { return r[atDeleted] != 0 }
func (r record) keyEnd() int      { return headerLen + int(binary.LittleEndian.Uint16(r[atKeyLen:])) }
func (r record) size() int        { return r.keyEnd() + int(binary.LittleEndian.Uint16(r[atValueLen:])) }
func (r record) key() []byte      { return r[headerLen:r.keyEnd():r.keyEnd()] }
func (r record) value() []byte    { return r[r.keyEnd():r.size():r.size()] }

// obsolete reports whether r is a tombstone that no snapshot at or above horizon needs.
func (r record) obsolete(horizon kv.Timestamp) bool { return r.deleted() && r.ts() <= horizon }

func fits(key []byte, v *mvcc.Version) bool {
	return headerLen+len(key)+len(v.Value) <= maxRecordBytes
}

func (p *page) record(slot int) record { return p.data[p.slots[slot]:] }

func (p *page) bytes() int64 {
	return int64(pageOverhead + len(p.Start) + len(p.End) + cap(p.data) + 4*cap(p.slots))
}

// search returns the first slot whose key is not below key.
func (p *page) search(key []byte) (slot int, found bool) {
	return slices.BinarySearchFunc(p.slots, key, func(at uint32, key []byte) int {
		return bytes.Compare(record(p.data[at:]).key(), key)
	})
}

// appendRecord returns the offset of the new record.
func (p *page) appendRecord(key []byte, v *mvcc.Version, older uint32) uint32 {
	var header [headerLen]byte
	binary.LittleEndian.PutUint64(header[atTS:], uint64(v.TS))
	binary.LittleEndian.PutUint32(header[atOlder:], older)
	binary.LittleEndian.PutUint16(header[atKeyLen:], uint16(len(key)))
	binary.LittleEndian.PutUint16(header[atValueLen:], uint16(len(v.Value)))
	header[atDeleted] = byte(v.Flags & mvcc.Deleted)
	at := len(p.data)
	p.data = append(append(append(p.data, header[:]...), key...), v.Value...)
	return uint32(at)
}

// put adds a committed version, unless the page was read from the store after its commit.
func (p *page) put(key []byte, v *mvcc.Version) {
	switch slot, found := p.search(key); {
	case !found:
		p.slots = slices.Insert(p.slots, slot, p.appendRecord(key, v, olderNone))
	case p.record(slot).ts() < v.TS:
		p.slots[slot] = p.appendRecord(key, v, p.slots[slot])
	}
}

// visible returns the offset of the record that a snapshot sees in a slot, or else olderNone or olderUnknown.
func (p *page) visible(slot int, snapshot kv.Timestamp) uint32 {
	at := p.slots[slot]
	for at < olderNone && record(p.data[at:]).ts() > snapshot {
		at = record(p.data[at:]).older()
	}
	return at
}

// previous returns the version that r has replaced, if the page has it and a snapshot at horizon may need it. Otherwise it
// returns nil.
func (p *page) previous(r record, horizon kv.Timestamp) record {
	if r.ts() <= horizon || r.older() >= olderNone {
		return nil
	}
	older := record(p.data[r.older():])
	return older[:older.size()]
}

// copyRecord appends a record of another page, without its link to an older one, and returns its offset.
func (p *page) copyRecord(r record) uint32 {
	at := len(p.data)
	if p.data = append(p.data, r[:r.size()]...); r.older() != olderNone {
		binary.LittleEndian.PutUint32(p.data[at+atOlder:], olderUnknown)
	}
	return uint32(at)
}

// repack returns new pages that cover the same span as some adjacent ones. They have no tombstones at or below horizon.
// Each key keeps its newest record and, if that is above horizon, the one before it.
func repack(old []*page, horizon kv.Timestamp) []*page {
	floor, left := kv.Timestamp(0), 0
	for _, from := range old {
		floor = max(floor, from.floor)
		for slot := range from.slots {
			if r := from.record(slot); r.obsolete(horizon) {
				floor = max(floor, r.ts())
			} else {
				left += r.size() + len(from.previous(r, horizon))
			}
		}
	}
	var pages []*page
	var p *page
	begin := func(start []byte) {
		p = &page{Span: kv.Span{Start: start}, floor: floor, data: make([]byte, 0, min(left, pageBytes))}
		p.used.Store(old[0].used.Load())
		pages = append(pages, p)
	}
	begin(old[0].Start)
	for _, from := range old {
		for slot := range from.slots {
			r := from.record(slot)
			if r.obsolete(horizon) {
				continue
			}
			older := from.previous(r, horizon)
			if len(p.data)+r.size()+len(older) > pageBytes {
				p.End = bytes.Clone(r.key())
				begin(p.End)
			}
			at := p.copyRecord(r)
			if p.slots = append(p.slots, at); older != nil {
				link := p.copyRecord(older)
				binary.LittleEndian.PutUint32(p.data[at+atOlder:], link)
			}
			left -= r.size() + len(older)
		}
	}
	p.End = old[len(old)-1].End
	return pages
}
