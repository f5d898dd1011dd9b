package parquet

import (
	"bytes"
	"hash/maphash"
)

// dictionaryBuilder numbers the distinct values of a column chunk, in a hash table with linear probing.
type dictionaryBuilder struct {
	plain  []byte  // the dictionary page
	starts []int32 // of each value in plain
	slots  []int32 // 1 + a value's number, or 0
}

var dictionarySeed = maphash.MakeSeed()

// index returns the number of a PLAIN-encoded value, which it adds if it is new.
func (d *dictionaryBuilder) index(value []byte) int32 {
	if 2*len(d.starts) >= len(d.slots) {
		d.grow()
	}
	slot := d.find(value)
	if *slot == 0 {
		d.starts, d.plain = append(d.starts, int32(len(d.plain))), append(d.plain, value...)
		*slot = int32(len(d.starts))
	}
	return *slot - 1
}

// find returns the slot of a value. No encoded value is a prefix of another.
func (d *dictionaryBuilder) find(value []byte) *int32 {
	for h := maphash.Bytes(dictionarySeed, value); ; h++ {
		slot := &d.slots[h&uint64(len(d.slots)-1)]
		if *slot == 0 || bytes.HasPrefix(d.plain[d.starts[*slot-1]:], value) {
			return slot
		}
	}
}

func (d *dictionaryBuilder) grow() {
	d.slots = make([]int32, max(64, 4*len(d.slots)))
	rest := d.plain
	for n := len(d.starts); n > 0; n-- {
		start := d.starts[n-1]
		*d.find(rest[start:]), rest = int32(n), rest[:start]
	}
}

// freeze keeps only the first n values, and drops the hash table.
func (d *dictionaryBuilder) freeze(n int) {
	if n < len(d.starts) {
		d.plain = bytes.Clone(d.plain[:d.starts[n]])
	}
	d.starts, d.slots = append([]int32(nil), d.starts[:n]...), nil
}
