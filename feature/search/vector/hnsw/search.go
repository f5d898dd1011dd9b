package hnsw

import (
	"datapunk/feature/search/vector/space"
	"datapunk/internal/simd/distance"
)

type candidate = space.Scored[*node]

// searcher is one goroutine's beam search of a graph that is being updated. Queries use a traversal.
type searcher struct {
	*graph
	beam  beam[*node]
	marks []uint32 // by slot: epoch if visited
	epoch uint32
	list  []*node
}

// surroundings returns the ef_construction nearest nodes at each of the lowest levels.
func (s *searcher) surroundings(p *space.Point, entry *node, levels int) [][]candidate {
	all := make([][]candidate, levels)
	nearest := []candidate{{Distance: s.space.Distance(p, entry.code), Item: entry}}
	for level := s.levels(entry) - 1; level >= 0; level-- {
		width := s.efConstruction
		if level >= levels {
			width = descentWidth(width * 3 / 4)
		} else if level > 0 { // few nodes are there, and their edges have to reach other clusters
			width *= 4
		}
		if nearest = s.search(p, nearest, level, width); level < levels {
			all[level] = nearest
		}
	}
	return all
}

// search returns the nearest nodes of a level, at most width, in ascending order.
func (s *searcher) search(p *space.Point, entries []candidate, level, width int) []candidate {
	s.epoch++
	s.beam.width = width
	for _, c := range entries {
		s.visit(c.Item)
		s.beam.offer(c)
	}
	for !s.beam.converged() {
		s.expand(p, s.beam.frontier.Pop().Item, level)
	}
	return s.beam.drain()
}

// visit reports whether a node is seen for the first time.
func (s *searcher) visit(n *node) bool {
	if int(n.slot) >= len(s.marks) {
		s.marks = append(s.marks, make([]uint32, max(int(n.slot)+1-len(s.marks), 1024))...)
	}
	if s.marks[n.slot] == s.epoch {
		return false
	}
	s.marks[n.slot] = s.epoch
	return true
}

func (s *searcher) expand(p *space.Point, n *node, level int) {
	s.list = s.neighbours(s.list[:0], n, level)
	fresh := s.list[:0]
	for _, to := range s.list {
		if s.visit(to) && s.exists(to) {
			distance.Prefetch(to.code)
			fresh = append(fresh, to)
		}
	}
	for _, to := range fresh {
		s.beam.offer(candidate{Distance: s.space.Distance(p, to.code), Item: to})
	}
}
