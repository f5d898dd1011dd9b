package txn

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sort"

	"datapunk/internal/threshold"
	"datapunk/kv"
)

// rowList is a list of rows in one byte slice. It stays small enough to be sorted in the processor's cache, unless
// single rows are large.
type rowList struct {
	data []byte
	rows []loadRow
}

type loadRow struct {
	from             int
	keyLen, valueLen uint32
	version          kv.Timestamp
}

const loadRowBytes = 24

func (l *rowList) add(key, value []byte, version kv.Timestamp) {
	if len(l.rows) == cap(l.rows) { // append would grow by a quarter, and take page faults for each copy
		l.rows, l.data = slices.Grow(l.rows, len(l.rows)), slices.Grow(l.data, max(min(len(l.data), threshold.LoadListBytes-len(l.data)), 0))
	}
	l.rows = append(l.rows, loadRow{len(l.data), uint32(len(key)), uint32(len(value)), version})
	l.data = append(append(l.data, key...), value...)
}

func (l *rowList) len() int  { return len(l.rows) }
func (l *rowList) size() int { return len(l.data) + len(l.rows)*loadRowBytes }
func (l *rowList) reset()    { l.data, l.rows = l.data[:0], l.rows[:0] }

func (l *rowList) row(i int) (key, value []byte, version kv.Timestamp) {
	r := &l.rows[i]
	middle := r.from + int(r.keyLen)
	return l.data[r.from:middle], l.data[middle : middle+int(r.valueLen)], r.version
}

// prefetchRows is the number of rows that prefetch loads.
const prefetchRows = 32

// prefetch loads the keys of the rows from index i on into the CPU cache. A merge reads more lists in turn than the
// processor's own prefetcher can follow.
//
//go:noinline
func (l *rowList) prefetch(i int) (sum byte) {
	for _, r := range l.rows[i:min(i+prefetchRows, len(l.rows))] {
		if r.from < len(l.data) {
			sum += l.data[r.from]
		}
	}
	return sum
}

// find returns the index of the first row at or after a key, in a sorted list.
func (l *rowList) find(key []byte) int {
	return sort.Search(l.len(), func(i int) bool {
		k, _, _ := l.row(i)
		return bytes.Compare(k, key) >= 0
	})
}

// duplicate returns the index of the first row of a sorted list that repeats a key, or -1.
func (l *rowList) duplicate() int {
	var last []byte
	for i := range l.rows {
		key, _, _ := l.row(i)
		if i > 0 && bytes.Equal(key, last) {
			return i
		}
		last = key
	}
	return -1
}

// head returns eight bytes of a key, starting at offset from, as an order-preserving integer.
func head(key []byte, from int) uint64 {
	if len(key) >= from+8 {
		return binary.BigEndian.Uint64(key[from:])
	}
	if len(key) >= 8 {
		return binary.BigEndian.Uint64(key[len(key)-8:]) << (8 * uint(from+8-len(key)))
	}
	var b [8]byte
	copy(b[:], key[min(from, len(key)):])
	return binary.BigEndian.Uint64(b[:])
}

// rowBits is the number of low bits that hold the row index in an abbreviated key; see sorted.
const rowBits = 20

// sorted copies the rows to an empty list in key order. order is scratch space, which it returns.
//
// It sorts abbreviated keys: words with the first bits in which the keys differ, and the row's index. Only ties are
// compared by their full keys.
func (l *rowList) sorted(into *rowList, order []uint64) []uint64 {
	if l.len() == 0 {
		return order
	}
	first, _, _ := l.row(0)
	common := len(first)
	for i := range l.rows {
		key, _, _ := l.row(i)
		common = min(common, len(key))
		for !bytes.Equal(key[:common], first[:common]) {
			common--
		}
	}
	order = order[:0]
	for i := range l.rows {
		key, _, _ := l.row(i)
		order = append(order, head(key, common)&^(1<<rowBits-1)|uint64(i))
	}
	byKey := func(a, b uint64) int {
		x, _, _ := l.row(int(a % (1 << rowBits)))
		y, _, _ := l.row(int(b % (1 << rowBits)))
		return bytes.Compare(x, y)
	}
	order = sortAbbreviated(order)
	for i := 0; i < len(order); {
		end := i + 1
		for end < len(order) && order[end]>>rowBits == order[i]>>rowBits {
			end++
		}
		if end > i+1 {
			slices.SortFunc(order[i:end], byKey)
		}
		i = end
	}
	into.data, into.rows = slices.Grow(into.data, len(l.data)), slices.Grow(into.rows, len(l.rows))
	for _, o := range order {
		into.add(l.row(int(o % (1 << rowBits))))
	}
	return order
}

// sortAbbreviated sorts abbreviated keys that are in the order of their row indexes, by an LSD radix sort that skips
// the digits which are equal in all of them. It uses the slice's spare capacity as scratch space.
func sortAbbreviated(order []uint64) []uint64 {
	const digitBits, digitMask = 11, 1<<11 - 1
	n := len(order)
	if n <= digitMask {
		slices.Sort(order)
		return order
	}
	var varying uint64
	for _, x := range order {
		varying |= x ^ order[0]
	}
	order = slices.Grow(order, n)
	from, to := order, order[n:2*n]
	for shift := rowBits; shift < 64; shift += digitBits {
		if varying>>shift&digitMask == 0 {
			continue
		}
		var next [digitMask + 1]int32
		for _, x := range from {
			next[x>>shift&digitMask]++
		}
		sum := int32(0)
		for d, count := range next {
			next[d], sum = sum, sum+count
		}
		for _, x := range from {
			at := &next[x>>shift&digitMask]
			to[*at] = x
			*at++
		}
		from, to = to, from
	}
	copy(order, from)
	return order
}
