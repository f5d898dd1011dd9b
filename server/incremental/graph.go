package incremental

import (
	"cmp"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/types"
)

// graph says which incremental views read which relations, in one state of the catalog.
type graph struct {
	// readers has the state relations of the views that have a feed of a relation.
	readers map[types.OID][]*desc.Relation
	// heights has, for each view, the length of the longest chain of incremental views that ends in it.
	heights map[types.OID]int
}

type graphKey struct{}

// graphOf returns the graph of a snapshot, which must not be changed.
func graphOf(s catalog.Snapshot) *graph {
	states := catalog.DataflowStates(s)
	return s.Memo(graphKey{}, func() any {
		g := &graph{readers: map[types.OID][]*desc.Relation{}, heights: map[types.OID]int{}}
		for _, state := range states {
			for _, f := range state.Dataflow.Feeds {
				g.readers[f.Table] = append(g.readers[f.Table], state)
			}
			g.measure(s, state.Dataflow.View)
		}
		return g
	}).(*graph)
}

// measure records and returns the height of a relation.
func (g *graph) measure(s catalog.Snapshot, relation types.OID) int {
	height, known := g.heights[relation]
	if known {
		return height
	}
	if state := catalog.DataflowState(s, relation); state != nil {
		for _, f := range state.Dataflow.Feeds {
			height = max(height, 1+g.measure(s, f.Table))
		}
	}
	g.heights[relation] = height
	return height
}

// readersOf returns the state relations of the views that read a table or one of its ancestors, by OID. table may be nil.
func (g *graph) readersOf(s catalog.Snapshot, table *desc.Relation) []*desc.Relation {
	if table == nil {
		return nil
	}
	list := slices.Clone(g.readers[table.OID])
	for _, parent := range table.Parents {
		list = append(list, g.readersOf(s, s.Relation(parent))...)
	}
	slices.SortFunc(list, func(a, b *desc.Relation) int { return cmp.Compare(a.OID, b.OID) })
	return slices.Compact(list)
}

// findAffected adds to found the immediate views that a change of a table can reach without passing a queue.
func (g *graph) findAffected(s catalog.Snapshot, table *desc.Relation, found map[types.OID]bool) {
	for _, state := range g.readersOf(s, table) {
		if d := state.Dataflow; !found[d.View] && !queues(s, state) && tapsOf(s, d.Feeds, table) != nil {
			found[d.View] = true
			g.findAffected(s, s.Relation(d.View), found)
		}
	}
}
