package statements

import (
	"hash/maphash"
	"slices"
	"strings"
	"sync"

	"datapunk/sql/parser"
)

// idCache finds the query ID of a repeated statement without parsing it, even if its literals have changed.
type idCache struct {
	capacity int
	seed     maphash.Seed
	mu       sync.Mutex
	ids      map[uint64]int64 // by the hash of a text, or of its shape and its significant literals
	// significant lists the literals that affect the ID, as in ORDER BY 1, by the hash of a shape: a text without its literals.
	significant map[uint64][]int
}

func newIDCache(capacity int) *idCache {
	return &idCache{capacity: capacity, seed: maphash.MakeSeed(), ids: map[uint64]int64{}, significant: map[uint64][]int{}}
}

var scanners = sync.Pool{New: func() any { return new(parser.Lifted) }}

// identify returns the ID of a query or utility statement, and its normalized text if it had to be parsed.
func (c *idCache) identify(sql string, query bool) (id int64, normalized string) {
	scanned := scanners.Get().(*parser.Lifted)
	defer scanners.Put(scanned)
	var shape uint64
	var literals []parser.Literal
	if query && scanned.Lift(sql) {
		shape, literals = maphash.Bytes(c.seed, scanned.Key), scanned.Literals
	} else {
		shape = ^maphash.String(c.seed, sql) // a text can look like a shape
	}
	c.mu.Lock()
	id, cached := c.ids[c.hash(shape, literals, c.significant[shape])]
	c.mu.Unlock()
	if cached {
		return id, ""
	}
	normalized, id = parser.Likeness(sql, query)
	significant := remaining(literals, normalized)
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.ids) >= c.capacity {
		clear(c.ids)
		clear(c.significant)
	}
	c.significant[shape], c.ids[c.hash(shape, literals, significant)] = significant, id
	return id, normalized
}

func (c *idCache) hash(shape uint64, literals []parser.Literal, significant []int) uint64 {
	for i, literal := range literals {
		if _, found := slices.BinarySearch(significant, i); found {
			shape = maphash.Comparable(c.seed, [3]uint64{shape, uint64(i), maphash.String(c.seed, literal.Text)})
		}
	}
	return shape
}

// remaining returns the indexes of the literals whose values still occur in the normalized text.
func remaining(literals []parser.Literal, normalized string) (indexes []int) {
	mask := func(s string) string { return strings.ReplaceAll(s, "$", "_") } // Lift refuses parameters
	var rest parser.Lifted
	scanned := len(literals) > 0 && rest.Lift(mask(normalized))
	for i, literal := range literals {
		if !scanned || slices.ContainsFunc(rest.Literals, func(l parser.Literal) bool { return l.Text == mask(literal.Text) }) {
			indexes = append(indexes, i)
		}
	}
	return indexes
}
