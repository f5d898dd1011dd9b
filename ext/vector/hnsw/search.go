package hnsw

import (
	"datapunk/ext/vector/space"
	"datapunk/internal/simd/distance"
)

type candidate = space.Scored[*node]

// searcher is one goroutine's beam search of a level.
type searcher struct {
	*graph
	// resumable keeps the nodes that fall out of the beam, for further calls of next.
	resumable bool

	point    *space.Point
	marks    []uint32 // by slot: epoch if visited, epoch+1 if expanded
	epoch    uint32
	frontier space.Heap[*node]
	beam     space.Heap[*node] // with negated distances, so that the farthest is first
	reserve  space.Heap[*node]
	list     []*node
}

// descend searches the levels above one, and returns where to enter that with a beam of some width. It keeps a narrower beam itself,
// since the paper's greedy descent often ends in the wrong one of many distant clusters.
func (s *searcher) descend(p *space.Point, entry *node, target, width int) []candidate {
	nearest := []candidate{{Distance: s.space.Distance(p, entry.code), Item: entry}}
	for level := s.levels(entry) - 1; level > target; level-- {
		s.start(p, nearest)
		nearest = s.next(level, max(width/4, 6))
	}
	return nearest
}

// surroundings returns the ef_construction nearest nodes at each of the lowest levels.
func (s *searcher) surroundings(p *space.Point, entry *node, levels int) [][]candidate {
	all := make([][]candidate, levels)
	nearest := s.descend(p, entry, levels-1, s.efConstruction*3/4)
	for level := min(levels, s.levels(entry)) - 1; level >= 0; level-- {
		s.start(p, nearest)
		width := s.efConstruction
		if level > 0 { // few nodes are there, and their edges have to reach other clusters
			width *= 4
		}
		nearest = s.next(level, width)
		all[level] = nearest
	}
	return all
}

func (s *searcher) start(p *space.Point, entries []candidate) {
	s.point, s.epoch, s.reserve = p, s.epoch+2, s.reserve[:0]
	for _, c := range entries {
		s.visit(c.Item)
		s.reserve.Push(c.Distance, c.Item)
	}
}

// visit reports whether a node is seen for the first time.
func (s *searcher) visit(n *node) bool {
	if int(n.slot) >= len(s.marks) {
		s.marks = append(s.marks, make([]uint32, max(int(n.slot)+1-len(s.marks), 1024))...)
	}
	if s.marks[n.slot] >= s.epoch {
		return false
	}
	s.marks[n.slot] = s.epoch
	return true
}

// next returns the nearest nodes that it has not returned since start, at most width, in ascending order.
func (s *searcher) next(level, width int) []candidate {
	s.frontier = s.frontier[:0]
	for len(s.reserve) > 0 && len(s.beam) < width {
		s.offer(s.reserve.Pop(), width)
	}
	for len(s.frontier) > 0 && s.frontier[0].Distance <= -s.beam[0].Distance {
		s.expand(s.frontier.Pop().Item, level, width)
	}
	nearest := make([]candidate, len(s.beam))
	for i := len(nearest) - 1; i >= 0; i-- {
		nearest[i] = s.farthest()
	}
	return nearest
}

func (s *searcher) farthest() candidate {
	c := s.beam.Pop()
	c.Distance = -c.Distance
	return c
}

func (s *searcher) expand(n *node, level, width int) {
	if s.marks[n.slot] > s.epoch {
		return
	}
	s.marks[n.slot]++
	s.list = s.neighbours(s.list[:0], n, level)
	fresh := s.list[:0]
	for _, to := range s.list {
		if s.visit(to) && s.exists(to) {
			distance.Prefetch(to.code)
			fresh = append(fresh, to)
		}
	}
	for _, to := range fresh {
		s.offer(candidate{Distance: s.space.Distance(s.point, to.code), Item: to}, width)
	}
}

func (s *searcher) offer(c candidate, width int) {
	if len(s.beam) < width || c.Distance < -s.beam[0].Distance {
		s.frontier.Push(c.Distance, c.Item)
		if s.beam.Push(-c.Distance, c.Item); len(s.beam) <= width {
			return
		}
		c = s.farthest()
	}
	if s.resumable {
		s.reserve.Push(c.Distance, c.Item)
	}
}
