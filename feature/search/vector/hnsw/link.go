package hnsw

import (
	"bytes"
	"cmp"
	"slices"

	"datapunk/feature/search/vector/space"
)

// linker is one goroutine's state for changing edges.
type linker struct {
	searcher
	subject, other space.Point
	scored         []candidate
	pruned         []*node
}

// link connects a new node. Other workers may do the same meanwhile.
func (l *linker) link(n *node) {
	l.mu.Lock()
	l.entry = cmp.Or(l.entry, n)
	entry := l.entry
	l.mu.Unlock()
	if entry == n {
		return
	}
	l.space.Decode(&l.subject, n.code)
	chosen := make([][]*node, len(n.edges))
	for level, nearest := range l.surroundings(&l.subject, entry, len(n.edges)) {
		chosen[level] = l.diverse(nil, nearest, level)
		n.edges[level] = append(make([]*node, 0, l.capacity(level)), chosen[level]...) // nobody can reach n yet
	}
	for level, list := range chosen {
		for _, from := range list {
			l.connect(from, n, level)
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(chosen) > len(l.entry.edges) {
		l.entry = n
	}
}

// diverse is the paper's heuristic: of candidates in ascending order, it appends those that are no closer to a chosen one than to
// the node. The nearest others fill up to half of the degree.
func (l *linker) diverse(chosen []*node, candidates []candidate, level int) []*node {
	l.pruned = l.pruned[:0]
	for _, c := range candidates {
		if len(chosen) == l.degree(level) {
			break
		}
		l.space.Decode(&l.other, c.Item.code)
		covers := func(n *node) bool {
			d := l.space.Distance(&l.other, n.code)
			return d < c.Distance || d == c.Distance && bytes.Equal(n.code, c.Item.code) // older indexes have duplicates, which would form a closed clique
		}
		if slices.ContainsFunc(chosen, covers) {
			l.pruned = append(l.pruned, c.Item)
		} else {
			chosen = append(chosen, c.Item)
		}
	}
	return append(chosen, l.pruned[:min(max(l.degree(level)/2-len(chosen), 0), len(l.pruned))]...)
}

// byDistance sorts the existing nodes of a list, but n, by their distance from n. The result is valid until the next call.
func (l *linker) byDistance(n *node, list []*node) []candidate {
	l.space.Decode(&l.other, n.code)
	l.scored = l.scored[:0]
	for _, to := range list {
		if to != n && l.exists(to) {
			l.scored = append(l.scored, candidate{Distance: l.space.Distance(&l.other, to.code), Item: to})
		}
	}
	slices.SortFunc(l.scored, func(a, b candidate) int { return cmp.Compare(a.Distance, b.Distance) })
	return l.scored
}

// connect adds an edge, and reports whether it is new.
func (l *linker) connect(from, to *node, level int) bool {
	l.lock(from)
	defer from.mu.Unlock()
	if from == to || level >= len(from.edges) || slices.Contains(from.edges[level], to) {
		return false
	}
	list := append(from.edges[level], to)
	if len(list) >= l.capacity(level) {
		list = l.diverse(list[:0], l.byDistance(from, list), level)
	}
	from.edges[level], from.dirty = list, true
	return true
}

// unlink deletes a node, and replaces the edges to and from it by edges among the nodes around it. It runs alone.
func (l *linker) unlink(n *node) {
	l.space.Decode(&l.subject, n.code)
	around := l.surroundings(&l.subject, l.entry, l.levels(n))
	n.code = nil
	var heir *node
	for level, targets := range n.edges {
		targets = slices.DeleteFunc(targets, func(to *node) bool { return !l.exists(to) })
		sources := slices.Clone(targets)
		for _, c := range around[level] {
			if c.Item != n {
				sources = append(sources, c.Item)
			}
		}
		if len(sources) > 0 {
			heir = sources[0]
		}
		sources = slices.DeleteFunc(sources, func(from *node) bool { return !l.disconnect(from, n, level) })
		if level > 0 {
			l.contract(around[level], sources, targets, level)
			continue
		}
		for _, from := range sources {
			l.toNearest(from, targets, func(to *node) bool { return l.connect(from, to, level) })
		}
		for _, to := range targets {
			l.toNearest(to, sources, func(from *node) bool { return l.connect(from, to, level) })
		}
	}
	if l.entry == n {
		l.entry = heir
	}
}

// contract hands the edges of a deleted node to its nearest neighbours in turn. That keeps long edges long, which the upper levels need.
func (l *linker) contract(around []candidate, sources, targets []*node, level int) {
	const maxHeirs = 4
	heirs := slices.DeleteFunc(around, func(c candidate) bool { return c.Item.deleted() })
	if heirs = heirs[:min(len(heirs), maxHeirs)]; len(heirs) == 0 {
		return
	}
	for i, from := range sources {
		l.connect(from, heirs[i%len(heirs)].Item, level)
	}
	for i, to := range targets {
		l.connect(heirs[i%len(heirs)].Item, to, level)
	}
}

// disconnect removes an edge, and reports whether there was one.
func (l *linker) disconnect(from, to *node, level int) bool {
	l.lock(from)
	defer from.mu.Unlock()
	if level >= len(from.edges) || !slices.Contains(from.edges[level], to) {
		return false
	}
	from.edges[level], from.dirty = slices.DeleteFunc(from.edges[level], (*node).deleted), true
	return true
}

// toNearest calls connect for the nodes of a list, nearest to n first, until it adds an edge.
func (l *linker) toNearest(n *node, list []*node, connect func(*node) bool) {
	for _, c := range l.byDistance(n, list) {
		if connect(c.Item) {
			return
		}
	}
}
