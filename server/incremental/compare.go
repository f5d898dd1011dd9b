package incremental

import (
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/executor/op"
)

// IfComparable calls fn, as the owner and under FixedSettings, if the rows of an incremental view must equal the result of its query
// in the transaction's snapshot. They need not if the view is stale or behind, counts dropped partitions, or depends on an order.
func (m Maintainer) IfComparable(s catalog.Snapshot, view *desc.Relation, fn func() error) error {
	state := catalog.DataflowState(s, view.OID)
	if state == nil || view.KeepsDropped() || slices.ContainsFunc(state.Dataflow.Feeds, func(f desc.Feed) bool {
		r := s.Relation(f.Table)
		return r == nil || r.Windowed()
	}) {
		return nil
	}
	if lagging, err := findSource(s, view.OID, func(state *desc.Relation) (bool, error) {
		_, queued, stale, err := m.Status(state)
		return queued != 0 || stale != "", err
	}); lagging != nil {
		return err
	}
	return m.env.ViewOwner(s, view.Owner)(true, func(env *op.Env) error {
		if c, err := m.compile(s, view, env); err != nil || c.OrderDependent || c.Fingerprint() != state.Dataflow.Fingerprint {
			return err
		}
		return fn()
	})
}
