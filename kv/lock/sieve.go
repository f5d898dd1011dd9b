package lock

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sort"

	"datapunk/kv"
)

// sifted is what a transaction has read through one sieve. Of these keys only those count that the sieve lets pass.
type sifted struct {
	sieve   kv.Sieve
	storage uint32
	read    spans
}

// maxSieves bounds what a write has to ask of each reader. Reads through further sieves count whole.
const maxSieves = 32

// noteRead adds keys to what was read, and gives the sieve that goes with them from now on, or nil.
func (x *Serial) noteRead(start, end []byte, sieve kv.Sieve) kv.Sieve {
	storage := binary.BigEndian.Uint32(start)
	i := slices.IndexFunc(x.sifted, func(s sifted) bool { return s.sieve == sieve && s.storage == storage })
	if i < 0 && sieve != nil && len(x.sifted) < maxSieves {
		i, x.sifted = len(x.sifted), append(x.sifted, sifted{sieve: sieve, storage: storage})
	}
	if i >= 0 {
		x.sifted[i].read.add(start, end)
		return sieve
	}
	set := x.reads[storage]
	set.add(start, end)
	x.reads[storage] = set
	return nil
}

// hasRead tells whether a key counts among what was read. end is the key right behind it.
func (x *Serial) hasRead(storage uint32, key, end []byte) bool {
	return x.reads[storage].meets(key, end) || slices.ContainsFunc(x.sifted, func(s sifted) bool {
		return s.storage == storage && s.read.meets(key, end) && s.sieve.Passes(key)
	})
}

// hasWritten tells whether a key from start to end was written that a sieve, if there is one, lets pass.
func (x *Serial) hasWritten(storage uint32, start, end []byte, sieve kv.Sieve) bool {
	set := x.writes[storage]
	if sieve == nil {
		return set.meets(start, end)
	}
	for _, span := range set[sort.Search(len(set), func(i int) bool { return bytes.Compare(set[i].End, start) > 0 }):] {
		if bytes.Compare(span.Start, end) >= 0 {
			break
		}
		if !oneKey(span.Start, span.End) || sieve.Passes(span.Start) {
			return true
		}
	}
	return false
}

// dropSieves lets all that was read count whole.
func (x *Serial) dropSieves() {
	list := x.sifted
	x.sifted = nil
	for _, s := range list {
		for _, span := range s.read {
			x.noteRead(span.Start, span.End, nil)
		}
	}
}
