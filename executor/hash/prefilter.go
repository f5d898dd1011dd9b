package hash

import (
	"slices"
	"sync"

	"datapunk/internal/threshold"
	"datapunk/types/vector"
)

// A lookup in a large table misses the CPU cache even if the key is absent. If most keys are absent, a Bloom filter of
// the table's hashes rejects them first.

// prefilter is a Bloom filter of a large table's hashes, which rejects absent keys without probing the table. It is
// built on demand, and shared by all goroutines that read the table.
type prefilter struct {
	rows   int // the table's row count; the filter is stale once that grows
	once   sync.Once
	filter *Filter
}

// lookups counts how many of one goroutine's lookups found their key, which decides whether it uses the table's Bloom
// filter (prefilter). It also holds scratch space for that filter.
type lookups struct {
	asked, found        int
	sel, places, firsts []int32
}

const (
	// Only tables with a row count in this range get a Bloom filter. A smaller table fits in the CPU cache and is as
	// fast as the filter; for a larger one the filter has too many false positives.
	minPrefiltered, maxPrefiltered = threshold.CachedHashSlots, 4 * keysPerWord * maxFilterWords
	// The filter is used only if at most one in rareHit lookups finds its key.
	rareHit = 3
)

// sharePrefilter discards the table's Bloom filter if rows were added since it was made, and allocates an unbuilt one
// if the table's size is suitable. Views that Reader returns afterwards share it.
func (t *Table) sharePrefilter() {
	n := len(t.hashes)
	if t.prefilter != nil && t.prefilter.rows != n {
		t.prefilter = nil
	}
	if t.prefilter == nil && n >= minPrefiltered && n <= maxPrefiltered && !t.noPrefilter {
		t.prefilter, t.lookups.asked, t.lookups.found = &prefilter{rows: n}, 0, 0
	}
}

// filteredFirsts writes to out the first table row that matches each key of sel, or -1. Once most lookups have been
// misses, it tests the Bloom filter before it probes the table.
func (t *Table) filteredFirsts(keys []*vector.Vector, sel []int32, hashes []uint64, out []int32) []int32 {
	t.sharePrefilter()
	p, l := t.prefilter, &t.lookups
	if p == nil {
		return t.Firsts(keys, sel, hashes, out)
	}
	if l.asked < p.rows/8 || l.found*rareHit > l.asked {
		out = t.Firsts(keys, sel, hashes, out)
		l.count(len(sel), out)
		return out
	}
	p.once.Do(func() {
		p.filter = NewFilter(p.rows, 0)
		p.filter.setAll(t.hashes)
	})
	out = slices.Grow(out[:0], len(sel))[:len(sel)]
	l.sel, l.places = slices.Grow(l.sel[:0], len(sel))[:len(sel)], slices.Grow(l.places[:0], len(sel))[:len(sel)]
	for k, i := range sel {
		out[k] = int32(p.filter.bit(hashes[i]))
	}
	n := 0
	for k, i := range sel {
		l.sel[n], l.places[n] = i, int32(k)
		n += int(out[k])
		out[k] = -1
	}
	l.firsts = t.Firsts(keys, l.sel[:n], hashes, l.firsts)
	for k, row := range l.firsts {
		out[l.places[k]] = row
	}
	l.count(len(sel), l.firsts)
	return out
}

func (l *lookups) count(asked int, rows []int32) {
	found := 0
	for _, row := range rows {
		found += int(uint32(^row) >> 31)
	}
	l.asked, l.found = l.asked+asked, l.found+found
}

func (p *prefilter) size() int64 {
	if p == nil {
		return 0
	}
	return 8 * min(2*int64(p.rows)/keysPerWord, maxFilterWords)
}
