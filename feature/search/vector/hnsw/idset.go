package hnsw

// idSet is a bitmap of node ids: an array for the first ones, and a hash table of 64-bit words with linear probing for the rest. A search
// tests each edge against one, which takes several times as long with a map.
type idSet struct {
	dense []uint64
	words []idWord // a power of two, at most half used
	used  int
}

// idWord has the ids from 64 * index on. It is free if it has none.
type idWord struct{ index, bits uint64 }

func newIDSet() idSet { return idSet{words: make([]idWord, 1024)} }

// reset empties the set, and prepares it for ids up to about last.
func (s *idSet) reset(last uint64) {
	const maxDenseWords = 1 << 14
	if s.used > 0 || s.words == nil {
		s.words, s.used = newIDSet().words, 0
	}
	s.dense = append(s.dense[:0], make([]uint64, min(last/64+1, maxDenseWords))...)
}

func (s *idSet) find(index uint64) *idWord {
	const fibonacci = 0x9e3779b97f4a7c15
	for i := index * fibonacci >> 32; ; i++ {
		if w := &s.words[i&uint64(len(s.words)-1)]; w.index == index || w.bits == 0 {
			return w
		}
	}
}

func (s *idSet) has(id uint64) bool {
	if id/64 < uint64(len(s.dense)) {
		return s.dense[id/64]&(1<<(id%64)) != 0
	}
	return s.find(id/64).bits&(1<<(id%64)) != 0
}

func (s *idSet) add(id uint64) {
	if id/64 < uint64(len(s.dense)) {
		s.dense[id/64] |= 1 << (id % 64)
		return
	}
	w := s.find(id / 64)
	if w.bits == 0 {
		s.used++
	}
	w.index, w.bits = id/64, w.bits|1<<(id%64)
	if old := s.words; 2*s.used > len(old) {
		s.words = make([]idWord, 2*len(old))
		for _, w := range old {
			if w.bits != 0 {
				*s.find(w.index) = w
			}
		}
	}
}
