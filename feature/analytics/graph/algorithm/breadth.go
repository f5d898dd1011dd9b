package algorithm

import (
	"math"
	"slices"
)

// span is the part of a list of targets that belongs to one source.
type span struct{ begin, end int32 }

// grouped finds the span of each node in g.To. It reports false unless the edges of each source are consecutive, as they are in a table
// whose primary key begins with the source.
func (g *Graph) grouped(spans []span) bool {
	for from, end := g.From, 0; end < len(from); {
		begin, u := end, from[end]
		for end < len(from) && from[end] == u {
			end++
		}
		if spans[u].end != 0 {
			return false
		}
		spans[u] = span{int32(begin), int32(end)}
	}
	return true
}

// outgoing fills in the span of each node in the list that it returns. It sorts the edges only if it has to.
func (g *Graph) outgoing(directed bool, spans []span) ([]int32, error) {
	if directed && g.grouped(spans) {
		return g.To, nil
	}
	a, err := g.adjacency(directed)
	if err != nil {
		return nil, err
	}
	for v := range spans {
		spans[v] = span{a.offsets[v], a.offsets[v+1]}
	}
	return a.targets, nil
}

// breadthFirst is ShortestPaths without weights.
func (g *Graph) breadthFirst(directed bool, start, goal int32, limit float64) (*Paths, error) {
	memory, err := g.reserve(29, 0)
	if err != nil {
		return nil, err
	}
	p := &Paths{Distance: slices.Repeat([]float64{math.Inf(1)}, g.Nodes), Previous: make([]int32, g.Nodes)}
	spans, seen := make([]span, g.Nodes), make([]uint8, g.Nodes)
	queue, parents := make([]int32, g.Nodes+1), make([]int32, g.Nodes+1) // with a spare element for enqueue
	memory.Release()
	targets, err := g.outgoing(directed, spans)
	if err != nil {
		return nil, err
	}
	queue[0], parents[0], seen[start] = start, None, 1
	head, tail := 0, 1
	for distance := 0.0; head < tail && distance <= limit; distance++ {
		level := queue[head:tail]
		for i, u := range level {
			if p.Distance[u], p.Previous[u] = distance, parents[head+i]; u == goal {
				p.Reached = queue[:head+i+1]
				return p, nil
			}
		}
		head = tail
		for nodes := range slices.Chunk(level, 256) {
			// Loading the first targets in a loop of their own lets the cache misses overlap.
			var firsts [256]int32
			for i, u := range nodes {
				if firsts[i] = u; spans[u].begin < spans[u].end {
					firsts[i] = targets[spans[u].begin]
				}
			}
			for i, u := range nodes {
				s := spans[u]
				tail = enqueue(queue, parents, seen, tail, u, firsts[i])
				for _, v := range targets[min(s.begin+1, s.end):s.end] {
					tail = enqueue(queue, parents, seen, tail, u, v)
				}
				if err := g.progress(int(s.end - s.begin)); err != nil {
					return nil, err
				}
			}
		}
	}
	p.Reached = queue[:head]
	return p, nil
}

// enqueue appends v, a neighbour of u, unless it was seen, and returns the new tail. A branch here would often be mispredicted.
func enqueue(queue, parents []int32, seen []uint8, tail int, u, v int32) int {
	queue[tail], parents[tail] = v, u
	tail += 1 - int(seen[v])
	seen[v] = 1
	return tail
}
