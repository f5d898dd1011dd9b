package evict

import (
	"cmp"
	"slices"
)

// tinyLFU implements W-TinyLFU. New items enter an LRU window. In a full cache, an item that leaves the window is admitted to the main
// segmented LRU only if it is more frequent than the item that it would displace.
type tinyLFU struct {
	capacity                     *int64
	window, probation, protected queue
	sketch                       Sketch
}

func (p *tinyLFU) windowSize() int64 { return *p.capacity / 100 }

func (p *tinyLFU) add(it *item) {
	p.window.push(it)
	p.record(it)
	for p.window.count > 1 && p.window.size-p.window.oldest.size >= p.windowSize() { // there was room without an eviction
		p.probation.push(p.window.oldest)
	}
}

func (p *tinyLFU) touch(it *item) {
	p.record(it)
	if it.queue == &p.window {
		p.window.push(it)
		return
	}
	p.protected.push(it)
	for p.protected.size > *p.capacity/5*4 {
		p.probation.push(p.protected.oldest)
	}
}

func (p *tinyLFU) record(it *item) {
	p.sketch.Add(it.hash, p.window.count+p.probation.count+p.protected.count)
}

func (p *tinyLFU) victim() *item {
	candidate, resident := p.window.oldest, cmp.Or(p.probation.oldest, p.protected.oldest)
	if candidate == nil || resident == nil || p.window.size < p.windowSize() {
		return cmp.Or(resident, candidate)
	}
	if p.sketch.Estimate(candidate.hash) <= p.sketch.Estimate(resident.hash) {
		return candidate
	}
	p.probation.push(candidate)
	return resident
}

// Sketch is a count-min sketch of recent accesses.
type Sketch struct {
	counters []uint8 // the length is a power of two
	accesses int
}

const (
	sketchHashes    = 4
	countersPerItem = 16
)

// Add counts an access in a cache that has the given number of items.
func (s *Sketch) Add(hash uint64, items int) {
	if s.counters == nil {
		s.counters = make([]uint8, 64*countersPerItem)
	}
	for len(s.counters) < items*countersPerItem {
		s.counters = slices.Repeat(s.counters, 2) // preserves the estimates
	}
	least := s.Estimate(hash)
	for i := range sketchHashes {
		if c := s.counter(hash, i); *c == least && least < maxFrequency {
			*c++
		}
	}
	if s.accesses++; s.accesses >= len(s.counters)/countersPerItem*agingPeriod {
		s.accesses = 0
		for i := range s.counters {
			s.counters[i] /= 2
		}
	}
}

// Estimate returns the number of recent accesses, up to 15.
func (s *Sketch) Estimate(hash uint64) uint8 {
	if s.counters == nil {
		return 0
	}
	least := uint8(maxFrequency)
	for i := range sketchHashes {
		least = min(least, *s.counter(hash, i))
	}
	return least
}

func (s *Sketch) counter(hash uint64, i int) *uint8 {
	return &s.counters[(hash+uint64(i)*(hash>>32|1))&uint64(len(s.counters)-1)]
}
