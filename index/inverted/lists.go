package inverted

import (
	"context"
	"encoding/binary"
	"slices"
	"strconv"
	"strings"

	"datapunk/index"
	"datapunk/internal/setting"
	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/types/keycodec"
	"datapunk/types/term"
	"datapunk/types/vector"
)

// Lists is an opened index that stores posting lists (docs/decision/117-posting-lists.md, docs/format/index.md). All its
// parts are ordinary versioned keys, so each snapshot has a consistent index. The terms of a row are in one of three places:
//
//   - A pending addition, which its writer has stored under the current epoch and the row's key.
//   - An immutable segment, to which Merge has moved it, or which a build has written.
//   - Direct entries, one for each term, as in the plain layout. Writers store these when there are too many pending ones.
//
// Invariants:
//
//	L1  A pending removal hides its row in all segments, and in the additions of earlier epochs.
//	L2  A writer holds its epoch's lock in Share mode, and the epoch was current when it already had the row's lock. So the
//	    epochs of a row's entries never decrease, and an old epoch whose lock is free gets no more entries.
//	L3  A pending entry is overwritten or deleted only under its row's guard lock. The merger never waits for that.
//	L4  The merger takes a row's entries in key order, and leaves out none before the last one that it takes.
//	L5  The manifest and the segments are written under the manifest's lock, or by the load of a new storage.
type Lists struct {
	terms
	limits
	// FastUpdate and PendingLimit, in bytes or 0, are the storage parameters.
	FastUpdate   bool
	PendingLimit int
}

// limits are the sizes of an index's parts. Tests lower them.
type limits struct {
	fanout       int // the entries of a block of row keys, or of an inner block
	chunkRows    int // the rows in one entry of a posting list
	blockBytes   int // of a leaf with posting lists
	mergeRows    int // the rows whose pending entries are merged in one step
	bufferBytes  int // the entries that are inverted in memory
	smallBytes   int // segments below this size are always merged
	segmentBytes int // no merge makes a larger segment
	heldRemovals int // the pending removals that a search keeps in memory
	oldEpochs    int // a long transaction keeps each epoch that it writes to, and every search reads them all
}

var defaultLimits = limits{
	fanout: threshold.PostingFanout, chunkRows: threshold.PostingChunkRows, blockBytes: threshold.PostingBlockBytes,
	mergeRows: threshold.PostingMergeRows, bufferBytes: threshold.PostingBufferBytes, smallBytes: threshold.PostingSmallBytes,
	segmentBytes: threshold.PostingSegmentBytes, heldRemovals: threshold.PostingHeldRemovals, oldEpochs: 4,
}

// The byte after the storage id. A search finds out by one scan what is pending, and whether there are direct entries. A
// load writes in key order.
const (
	tagPending = iota
	tagDirect
	tagSegment
	tagManifest
	tagEpochLock
	tagGuardLock
)

// The byte after the epoch in the key of a pending entry.
const removal, addition = 0, 1

// pendingHeader is the length of such a key without the row key.
const pendingHeader = kv.StorageLen + 1 + 8 + 1

// OpenLists opens an index by its storage alone, which is enough for Merge.
func OpenLists(storage kv.StorageID) *Lists {
	return &Lists{terms: terms{prefix: kv.StoragePrefix(nil, storage)}, limits: defaultLimits, FastUpdate: true}
}

// FastUpdate returns the storage parameter fastupdate.
func FastUpdate(options []string) bool {
	on, valid := setting.ParseBool(option(options, "fastupdate"))
	return on || !valid
}

func option(options []string, name string) string {
	for _, o := range options {
		if n, value, _ := strings.Cut(o, "="); n == name {
			return value
		}
	}
	return ""
}

func openLists(d index.Def, x *terms) *Lists {
	kB, _ := strconv.ParseFloat(option(d.Options, "gin_pending_list_limit"), 64) // the binder has checked it
	return &Lists{terms: *x, limits: defaultLimits, FastUpdate: FastUpdate(d.Options), PendingLimit: int(kB) << 10}
}

func (x *Lists) key(tag byte, rest []byte) []byte {
	return append(append(append(make([]byte, 0, len(x.prefix)+1+len(rest)), x.prefix...), tag), rest...)
}

func (x *Lists) span(tag byte) kv.Span {
	return kv.Span{Start: x.key(tag, nil), End: x.key(tag+1, nil)}
}

func (x *Lists) numberedKey(tag byte, n uint64, spare int) []byte {
	key := append(make([]byte, 0, len(x.prefix)+1+8+spare), x.prefix...)
	return binary.BigEndian.AppendUint64(append(key, tag), n)
}

func (x *Lists) pendingKey(epoch uint64, kind byte, row []byte) []byte {
	return append(append(x.numberedKey(tagPending, epoch, 1+len(row)), kind), row...)
}

func parsePendingKey(key []byte) (epoch uint64, kind byte, row []byte) {
	return binary.BigEndian.Uint64(key[kv.StorageLen+1:]), key[pendingHeader-1], key[pendingHeader:]
}

// Entry implements index.Index. The entry is not stored as it is, but passed to Write or to the load of Build. Its value
// has the row key and the sorted terms. A row without terms has none.
func (x *Lists) Entry(e index.Entry, keys, _ []*vector.Vector, i int, rowKey []byte) index.Entry {
	value := index.AppendRowKey(e.Value[:0], rowKey)
	header := len(value)
	buffer := term.NewBuffer()
	defer buffer.Release()
	for k, kind := range x.kinds {
		list, size := kind.Of(buffer, keys[k], i), 0
		for _, t := range list {
			size += 2 + len(t)
		}
		value = slices.Grow(value, size)
		for _, t := range list {
			value = append(append(binary.AppendUvarint(value, uint64(1+len(t))), byte(k)), t...)
		}
	}
	if len(value) == header {
		return index.Entry{}
	}
	return index.Entry{Key: append(e.Key[:0], x.prefix...), Value: value, Pending: true}
}

// splitTerms appends the terms of a row to dst. Each begins with the place of its key column.
func splitTerms(dst [][]byte, terms []byte) ([][]byte, error) {
	for len(terms) > 0 {
		n, used := binary.Uvarint(terms)
		if used <= 0 || n > uint64(len(terms)-used) {
			return nil, kv.ErrCorrupt
		}
		dst, terms = append(dst, terms[used:used+int(n)]), terms[used+int(n):]
	}
	return dst, nil
}

// rowTerms is a row key with the encoded terms of the row.
type rowTerms struct{ row, terms []byte }

// manifest lists the parts of an index. An empty storage has the zero value.
type manifest struct {
	epoch       uint64     // the current one
	old         []oldEpoch // the earlier ones that may have entries, in order
	nextSegment uint64
	segments    []segment // in no order
}

// oldEpoch is an epoch that is not yet merged completely. Readers scan only these and the current one, and so do not
// step over the tombstones of all merged entries.
type oldEpoch struct {
	number uint64
	from   []byte // no entry has a lower key after the number
}

func (x *Lists) epochSpan(e oldEpoch) kv.Span {
	start := x.numberedKey(tagPending, e.number, len(e.from))
	return kv.Span{Start: append(start, e.from...), End: keycodec.Successor(start)}
}

func (m *manifest) encode() []byte {
	var b []byte
	add := func(numbers ...uint64) {
		for _, n := range numbers {
			b = binary.AppendUvarint(b, n)
		}
	}
	add(m.epoch, m.nextSegment, uint64(len(m.old)))
	for _, e := range m.old {
		add(e.number, uint64(len(e.from)))
		b = append(b, e.from...)
	}
	add(uint64(len(m.segments)))
	for _, s := range m.segments {
		add(s.id, uint64(s.fanout), uint64(s.rows), uint64(s.leaves), uint64(s.bytes), uint64(s.deleted), uint64(s.deletedAt))
	}
	return b
}

// getter reads one key. The value stays valid.
type getter func(ctx context.Context, key []byte) (value []byte, found bool, err error)

func latestIn(txn kv.Txn) getter {
	return func(ctx context.Context, key []byte) ([]byte, bool, error) {
		latest, err := txn.Latest(ctx, key)
		return latest.Value, latest.Found, err
	}
}

func (x *Lists) readManifest(ctx context.Context, get getter) (m manifest, err error) {
	b, found, err := get(ctx, x.key(tagManifest, nil))
	if !found || err != nil {
		return m, err
	}
	number := func() uint64 {
		n, used := binary.Uvarint(b)
		if used <= 0 {
			err = kv.ErrCorrupt
			return 0
		}
		b = b[used:]
		return n
	}
	length := func() int {
		n := number()
		if n > uint64(len(b)) {
			err = kv.ErrCorrupt
			return 0
		}
		return int(n)
	}
	m.epoch, m.nextSegment = number(), number()
	m.old = make([]oldEpoch, length())
	for i := range m.old {
		m.old[i].number = number()
		n := length()
		m.old[i].from, b = b[:n:n], b[n:]
	}
	m.segments = make([]segment, length())
	for i := range m.segments {
		m.segments[i] = segment{id: number(), fanout: int(number()), rows: int(number()), leaves: int(number()), bytes: int(number()),
			deleted: int(number()), deletedAt: int64(number())}
		if m.segments[i].fanout < 2 {
			err = kv.ErrCorrupt
		}
	}
	return m, err
}
