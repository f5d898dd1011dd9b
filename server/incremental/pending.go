package incremental

import (
	"maps"
	"slices"
	"sort"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/threshold"
	"datapunk/server/incremental/dataflow"
	"datapunk/sql/logical"
	"datapunk/types"
)

// Local is what a session keeps for incremental views. The zero value is ready for use.
type Local struct {
	pending  *delta
	circuits circuitCache
	preview  *preview
	// buffering has the captures with changes that pending lacks.
	buffering []*capture
	// running counts the circuits that are running.
	running int
	// installing is set while the extension of the jobs is created, which must not rebuild a view.
	installing bool
	// materializing is the continuous aggregate that a refresh is writing.
	materializing types.OID
}

// delta is a chunk of changes that an immediate view has yet to apply, and the head of an immutable list of earlier ones.
type delta struct {
	previous *delta
	view     types.OID
	storage  uint32 // of the state. A refresh replaces that, and has read the changed tables.
	changes  chunk
	key      []byte // in the queue, instead of changes
	// These summarize the list. With latest it may delete rows that the transaction's snapshot lacks.
	bytes  int
	views  []types.OID
	latest bool
}

// Mark is the state of the pending changes at a savepoint.
type Mark struct{ pending *delta }

// Mark returns the current state.
func (l *Local) Mark() Mark {
	l.publish()
	return Mark{l.pending}
}

// RollbackTo restores the state of a savepoint.
func (l *Local) RollbackTo(m Mark) {
	if l.pending != m.pending { // sessions without extensions share a Local, which is never written
		l.pending = m.pending
	}
	if l.buffering != nil && l.running == 0 {
		l.buffering = nil
	}
}

// Pending reports whether the transaction has changes that its views have yet to apply.
func (l *Local) Pending() bool { return l.pending != nil }

// EndTxn discards the pending changes.
func (l *Local) EndTxn() {
	if l.RollbackTo(Mark{}); l.preview != nil {
		l.preview.reset()
	}
}

// newDelta returns the list of pending changes with one more chunk.
func (m Maintainer) newDelta(state *desc.Relation, changes chunk) *delta {
	l := m.env.Local()
	d := &delta{previous: l.pending, view: state.Dataflow.View, storage: state.Storage, changes: changes, bytes: len(changes), latest: m.latest}
	if d.previous != nil {
		d.bytes, d.views, d.latest = d.bytes+d.previous.bytes, d.previous.views, d.latest || d.previous.latest
	}
	if !slices.Contains(d.views, d.view) {
		d.views = append(slices.Clip(d.views), d.view)
	}
	return d
}

// postpone adds changes to the pending ones.
func (m Maintainer) postpone(state *desc.Relation, changes chunk) error {
	l, d := m.env.Local(), m.newDelta(state, changes)
	if d.bytes > threshold.MaxPendingViewBytes && !m.env.previews {
		d.key, d.changes = m.queueKey(state), nil
		if err := m.env.Txn.Put(d.key, changes); err != nil {
			return err
		}
	}
	l.pending = d
	return nil
}

// reached returns the views that the changes of a list can reach without passing a queue, in the order in which they are locked.
func (d *delta) reached(s catalog.Snapshot) []types.OID {
	if len(d.views) == 1 && len(catalog.DataflowStates(s)) == 1 {
		return d.views
	}
	g, found := graphOf(s), map[types.OID]bool{}
	for _, view := range d.views {
		found[view] = true
		g.findAffected(s, s.Relation(view), found)
	}
	return slices.Sorted(maps.Keys(found))
}

// Commit applies the pending changes as the last step of a transaction. Nothing is read afterwards, so it may build on versions of
// the views that its snapshot does not include.
func (m Maintainer) Commit() error {
	m.final = true
	return m.Apply()
}

// Apply applies the pending changes. Other writers of these views then wait at their commit until the transaction ends.
func (m Maintainer) Apply() error {
	l := m.env.Local()
	if l.publish(); l.pending == nil {
		return nil
	}
	s, err := m.env.Catalog()
	if err != nil {
		return err
	}
	for _, view := range l.pending.reached(s) {
		if _, _, err := m.lock(view); err != nil {
			return err
		}
	}
	m.locked = true
	defer m.env.Txn.NextCommand()
	return m.applyAfter(s, nil)
}

// ApplyFor is Apply if the pending changes concern a view.
func (m Maintainer) ApplyFor(view types.OID) error {
	pending := m.env.Local().pending
	if pending == nil {
		return nil
	}
	s, err := m.env.Catalog()
	if err != nil {
		return err
	}
	state := catalog.DataflowState(s, view)
	if state == nil || !slices.ContainsFunc(pending.views, func(v types.OID) bool { return v == view || feedsOn(s, state.Dataflow, v) }) {
		return nil
	}
	return m.Apply()
}

// BeforeDDL applies the pending changes of a view that gets an index, which must not be built on rows that are gone.
func (m Maintainer) BeforeDDL(u logical.Utility) error {
	if index, ok := u.(*logical.CreateIndex); ok {
		return m.ApplyFor(index.Table)
	}
	return nil
}

// applyAfter runs the circuits over the pending changes that are later than applied, and over those that this causes in further
// views. Each view runs after all that it reads.
func (m Maintainer) applyAfter(s catalog.Snapshot, applied *delta) error {
	l, heights := m.env.Local(), graphOf(s).heights
	waiting := map[types.OID][]*delta{}
	var views []types.OID // the keys of waiting, by height and then by their first change
	for ; ; applied = nil {
		var added []*delta
		for d := l.pending; d != applied; d = d.previous {
			added = append(added, d)
		}
		for _, d := range slices.Backward(added) {
			if waiting[d.view] == nil {
				at := sort.Search(len(views), func(i int) bool { return heights[views[i]] > heights[d.view] })
				views = slices.Insert(views, at, d.view)
			}
			waiting[d.view] = append(waiting[d.view], d)
		}
		if l.pending = nil; len(views) == 0 {
			return nil
		}
		if err := m.applyTo(s, views[0], waiting[views[0]]); err != nil {
			return err
		}
		delete(waiting, views[0])
		views = views[1:]
	}
}

func (m Maintainer) applyTo(s catalog.Snapshot, view types.OID, deltas []*delta) error {
	state := catalog.DataflowState(s, view)
	if deltas = slices.DeleteFunc(deltas, func(d *delta) bool { return state == nil || d.storage != state.Storage }); len(deltas) == 0 {
		return nil
	}
	_, err := m.run(view, func(c *dataflow.Circuit) error {
		for _, d := range deltas {
			changes := d.changes
			if d.key != nil {
				stored, err := m.env.Txn.Latest(m.env.Context(), d.key)
				if changes = stored.Value; err != nil {
					return err
				}
			}
			if err := changes.push(c); err != nil {
				return err
			}
		}
		return nil
	})
	for _, d := range deltas {
		if d.key != nil && err == nil {
			err = m.env.Txn.Delete(d.key, nil)
		}
	}
	return err
}
