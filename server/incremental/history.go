package incremental

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/partition"
	"datapunk/executor/dml"
	"datapunk/internal/pgerr"
	"datapunk/types/vector"
)

// A continuous aggregate keeps its buckets when raw rows are deleted. An incremental view that stands in for one cannot, so such a
// deletion is refused unless the session asks for it.

// followDeletions is a setting of the extension timescaledb.
const followDeletions = "timescaledb.follow_deletions"

// keeperOf returns such a view over a table, which is a hypertable or one of its chunks, or nil.
func keeperOf(s catalog.Snapshot, table *desc.Relation) (*desc.Relation, tap) {
	for _, state := range catalog.DataflowStates(s) {
		view := s.Relation(state.Dataflow.View)
		if view == nil || !view.KeepsDropped() || s.Find(desc.Lookup{Class: desc.ClassExtension, Name: "timescaledb"}) == nil {
			continue
		}
		for _, t := range tapsOf(s, state.Dataflow.Feeds, table) {
			if partition.Automatic(s.Relation(state.Dataflow.Feeds[t.feed].Table)) {
				return view, t
			}
		}
	}
	return nil, tap{}
}

// checkDeletion refuses to delete rows that a view of keeperOf counts.
func (m Maintainer) checkDeletion(view *desc.Relation) error {
	if m.env.ExtensionSession.Setting(followDeletions) == "on" {
		return nil
	}
	return pgerr.Unsupported("keeping deleted rows in continuous aggregate \"%s\"", view.Name).
		WithDetail("It is an incremental view, which would lose their history.").
		WithHint("Remove old rows with drop_chunks. To delete rows from the aggregate too, set %s to on.", followDeletions)
}

// checkEmptying is checkDeletion for all rows of a table.
func (m Maintainer) checkEmptying(s catalog.Snapshot, table *desc.Relation) error {
	view, t := keeperOf(s, table)
	if view == nil {
		return nil
	}
	refusal := m.checkDeletion(view)
	if refusal == nil {
		return nil
	}
	m.latest = true
	return m.eachRow(s, table, t, func([]byte) error { return refusal })
}

// deletionGuard is a dml.MoveCapture that calls checkDeletion before its first deletion.
type deletionGuard struct {
	dml.Capture
	m               Maintainer
	view            *desc.Relation
	moving, checked bool
}

func (g *deletionGuard) Fork() dml.Capture {
	return &deletionGuard{Capture: g.Capture.Fork(), m: g.m, view: g.view}
}

func (g *deletionGuard) Moving() {
	g.moving = true
	if next, ok := g.Capture.(dml.MoveCapture); ok {
		next.Moving()
	}
}

func (g *deletionGuard) Add(before, after []*vector.Vector, i int) error {
	if after == nil && !g.moving && !g.checked {
		if err := g.m.checkDeletion(g.view); err != nil {
			return err
		}
		g.checked = true
	}
	g.moving = false
	return g.Capture.Add(before, after, i)
}
