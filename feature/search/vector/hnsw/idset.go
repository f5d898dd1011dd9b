package hnsw

// idSet is a sparse bitmap of node ids: a hash table of 64-bit words, with linear probing. A search tests each edge against one,
// which takes several times as long with a map.
type idSet struct {
	words []idWord // a power of two, at most half used
	used  int
}

// idWord has the ids from 64 * index on. It is free if it has none.
type idWord struct{ index, bits uint64 }

func newIDSet() idSet { return idSet{words: make([]idWord, 1024)} }

func (s *idSet) find(index uint64) *idWord {
	const fibonacci = 0x9e3779b97f4a7c15
	for i := index * fibonacci >> 32; ; i++ {
		if w := &s.words[i&uint64(len(s.words)-1)]; w.index == index || w.bits == 0 {
			return w
		}
	}
}

func (s *idSet) has(id uint64) bool { return s.find(id/64).bits&(1<<(id%64)) != 0 }

func (s *idSet) add(id uint64) {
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
