package column

import (
	"encoding/binary"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"datapunk/kv"
)

// Directory is the storage that says which tables have segments, and where: the key is the storage of a table's rows,
// the value a Table.
const Directory kv.StorageID = 4

// Table is the segments of a table: its rows as they were at a time. Newer segments are another Table, which shares those with
// this one in which nothing has changed.
type Table struct {
	Since    kv.Timestamp // what was committed later is not in them
	Numbered bool         // rows lie by their numbers, not by a primary key
	Segments []Segment
	// NotBefore is the oldest snapshot that may read the segments, if Since is older. They then have the rows of the
	// transaction that wrote them, which committed after Since (see kv.InitialWriter).
	NotBefore kv.Timestamp

	// Made is since when they are there, 0 if that was before the node's start. Until Rests newer ones are not worth the work, and from
	// Old on they are even if little has changed; both in µs as the node counts them.
	Made       kv.Timestamp
	Rests, Old int64
	// Merged counts the changed rows that scans have put among those of the segments.
	Merged   atomic.Int64
	searches atomic.Int64 // for primary keys, by a Fetch
	// Queried is set once a query has scanned the segments.
	Queried atomic.Bool

	withheld atomic.Bool // see Tables.Withhold
	together bool        // its value has that form, which release 0.5 no longer wrote

	older  atomic.Pointer[Table] // for the snapshots before Since
	cache  *Cache                // nil: there is none
	source *compressed           // if the rows exist only in the segments

	attached sync.Map // the bytes of each index's attachments, by its storage

	base       *Table       // of a patched table
	held       int          // changed rows in its patches
	patching   atomic.Bool  // a scan is patching this one
	patchAfter atomic.Int64 // Merged, after that has failed
}

// Segment is some rows that follow each other. It answers for all keys up to the first one of the next segment.
type Segment struct {
	Rows    int
	First   []byte // key of the first one, without the storage's prefix
	Storage kv.StorageID
	Number  int // in the storage
	Among   int // how many were written into the storage
	Columns int // of the table then, dropped ones included

	compressed bool   // Storage is that of the rows
	patch      *patch // or nil
}

// Storages lists where the segments are.
func (t *Table) Storages() []kv.StorageID {
	list := make([]kv.StorageID, len(t.Segments))
	for i := range t.Segments {
		list[i] = t.Segments[i].Storage
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// Rows is how many rows there are.
func (t *Table) Rows() (n int) {
	for _, s := range t.Segments {
		n += s.Rows
	}
	return n
}

// Key is the table's place in the Directory.
func Key(rows kv.StorageID) []byte {
	return binary.BigEndian.AppendUint32(kv.StoragePrefix(nil, Directory), uint32(rows))
}

// The forms of a table's value: all its segments are in one storage, or each says where it is.
const (
	together = 1
	apart    = 2
)

// Encode is the table's value in the Directory.
func (t *Table) Encode() []byte {
	out := []byte{apart, 0}
	if t.Numbered {
		out[1] = 1
	}
	out = binary.BigEndian.AppendUint64(out, uint64(t.Since))
	for _, s := range t.Segments {
		for _, x := range []int{int(s.Storage), s.Number, s.Among, s.Columns, s.Rows, len(s.First)} {
			out = binary.AppendUvarint(out, uint64(x))
		}
		out = append(out, s.First...)
	}
	return out
}

// Decode reads a table's value, of either form.
func Decode(src []byte) (*Table, error) {
	ok := true
	number := func() int {
		x, n := binary.Uvarint(src)
		if n <= 0 || x > math.MaxUint32 {
			ok = false
			return 0
		}
		src = src[n:]
		return int(x)
	}
	var t *Table
	var s Segment
	whole := len(src) >= 15 && src[0] == together
	switch {
	case whole:
		t = &Table{Numbered: src[1] != 0, Since: kv.Timestamp(binary.BigEndian.Uint64(src[6:])), together: true}
		s.Storage, src = kv.StorageID(binary.BigEndian.Uint32(src[2:])), src[14:]
		s.Columns = number()
	case len(src) >= 10 && src[0] == apart:
		t, src = &Table{Numbered: src[1] != 0, Since: kv.Timestamp(binary.BigEndian.Uint64(src[2:]))}, src[10:]
	default:
		return nil, kv.ErrCorrupt
	}
	for ok && len(src) > 0 {
		if s.Number = len(t.Segments); !whole {
			s.Storage, s.Number, s.Among, s.Columns = kv.StorageID(number()), number(), number(), number()
		}
		s.Rows = number()
		n := number()
		if !ok || n > len(src) || s.Rows > Rows {
			return nil, kv.ErrCorrupt
		}
		s.First, src = slices.Clone(src[:n]), src[n:]
		t.Segments = append(t.Segments, s)
	}
	if !ok {
		return nil, kv.ErrCorrupt
	}
	if whole {
		for i := range t.Segments {
			t.Segments[i].Among = len(t.Segments)
		}
	}
	return t, nil
}

// place is the key of a column of a segment; column 0 is the keys of the rows.
func (s *Segment) place(dst []byte, column int) []byte {
	if s.compressed {
		dst = kv.SegmentPrefix(dst, s.Storage)
	} else {
		dst = kv.StoragePrefix(dst, s.Storage)
	}
	dst = binary.BigEndian.AppendUint32(dst, uint32(s.Number))
	return binary.BigEndian.AppendUint16(dst, uint16(column))
}

// TableOf undoes Key.
func TableOf(key []byte) kv.StorageID {
	return kv.StorageID(binary.BigEndian.Uint32(key[kv.StorageLen:]))
}
