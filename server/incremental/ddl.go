package incremental

import (
	"maps"
	"reflect"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog"
	"datapunk/catalog/derived"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
	"datapunk/types"
)

// Retract reports the deletion of all rows that a table has itself, before it is emptied.
func (m Maintainer) Retract(s catalog.Snapshot, table *desc.Relation) error {
	for _, state := range catalog.DataflowStates(s) {
		if err := m.deliverTable(s, state, table, tapsOf(s, state.Dataflow.Feeds, table), -1); err != nil {
			return err
		}
	}
	return nil
}

func (m Maintainer) deliverTable(s catalog.Snapshot, state, table *desc.Relation, taps []tap, weight int64) error {
	to := subscriber{state: state, queues: queues(s, state)}
	m.latest = true
	for _, t := range taps {
		err := m.eachRow(s, table, t, func(row []byte) error {
			to.pending = to.pending.append(t.feed, row, weight)
			return to.deliverIfFull(m)
		})
		if err != nil {
			return err
		}
	}
	return to.deliver(m)
}

// AfterDDL adapts the views to a statement that has changed some descriptors.
func (m Maintainer) AfterDDL(statement *pg.Node, before, after catalog.Snapshot, changed []desc.ID) error {
	if len(catalog.DataflowStates(after)) > 0 && m.env.Local().installing {
		return nil
	} else if err := m.followNames(before, after, changed); err != nil {
		return err
	}
	for _, state := range catalog.DataflowStates(after) {
		if old := before.Relation(state.OID); old == nil || old.Storage != state.Storage { // the statement has built it
			continue
		}
		if err := m.followMembers(before, after, state, changed); err != nil {
			return err
		}
	}
	for _, id := range changed {
		if r := after.Relation(id.OID); id.Class == desc.ClassRelation && r != nil {
			if err := m.followParameters(after, r); err != nil {
				return err
			}
		}
	}
	for _, state := range catalog.DataflowStates(after) {
		converted := before.Relation(state.OID) != nil && convertsFeed(statement, before, after, state.Dataflow)
		if converted || slices.ContainsFunc(changed, func(id desc.ID) bool { return mayRedefine(before, state.Dataflow, id) }) {
			if err := m.followDefinition(state.Dataflow.View, converted, before, changed); err != nil {
				return err
			}
		}
	}
	m.env.Txn.NextCommand()
	return nil
}

// followMembers delivers the rows of tables that were attached to, detached from or dropped from those of a view.
func (m Maintainer) followMembers(before, after catalog.Snapshot, state *desc.Relation, changed []desc.ID) error {
	feeds, moved := state.Dataflow.Feeds, map[types.OID]bool{}
	for _, id := range changed {
		old, now := before.Relation(id.OID), after.Relation(id.OID)
		if id.Class != desc.ClassRelation {
			continue
		}
		if moved[id.OID] = true; old != nil && now != nil && !slices.Equal(old.Parents, now.Parents) {
			for _, r := range old.InheritanceTree(before) {
				moved[r.OID] = true
			}
		}
	}
	without := func(taps, others []tap) []tap {
		return slices.DeleteFunc(slices.Clone(taps), func(t tap) bool { return slices.ContainsFunc(others, func(o tap) bool { return o.feed == t.feed }) })
	}
	for _, oid := range slices.Sorted(maps.Keys(moved)) {
		old, now := before.Relation(oid), after.Relation(oid)
		had, has := tapsOf(before, feeds, old), tapsOf(after, feeds, now)
		var err error
		if has != nil {
			err = checkSource(now)
		}
		if err == nil && old != nil && len(without(has, had)) > 0 {
			err = m.checkNotRetained(after, after.Relation(state.Dataflow.View), now, has[0])
		}
		if err == nil && old != nil { // the rows of a new table were captured
			err = m.deliverTable(after, state, now, without(has, had), 1)
		}
		if err == nil && after.Relation(state.Dataflow.View).KeepsDropped() {
			err = m.retain(before, state, old, without(had, has))
		} else if err == nil {
			err = m.deliverTable(before, state, old, without(had, has), -1)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// followParameters starts, stops or changes the maintenance of a relation.
func (m Maintainer) followParameters(s catalog.Snapshot, r *desc.Relation) error {
	mode := r.Maintenance()
	if r.Kind != desc.MatView {
		if mode != desc.Manual || r.KeepsDropped() {
			return pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a materialized view", r.Name)
		}
		return nil
	}
	state := catalog.DataflowState(s, r.OID)
	var d *desc.Dataflow
	switch {
	case state == nil && mode == desc.Manual:
		return nil
	case state == nil && r.View.Empty:
		return m.Check(s, r)
	case state == nil:
		_, err := m.Refresh(r.OID, false)
		return err
	case mode == desc.Manual:
		if err := m.ApplyFor(r.OID); err != nil {
			return err
		}
	case state.Dataflow.Deferred == (mode == desc.Deferred):
		return nil
	default:
		if _, err := m.excludeWriters(r.OID); err != nil {
			return err
		} else if err := m.ApplyFor(r.OID); err != nil {
			return err
		} else if err := m.CatchUp(r.OID); err != nil {
			return err
		}
		d = new(*state.Dataflow)
		d.Deferred = !d.Deferred
	}
	w, err := m.env.CatalogWriter()
	if err != nil {
		return err
	}
	return m.env.DDL(m.env.Context(), w).SetDataflow(r.OID, d, false)
}

// convertsFeed reports whether ALTER TABLE has computed new values for a column that a view reads. No writer captures those.
func convertsFeed(statement *pg.Node, before, after catalog.Snapshot, d *desc.Dataflow) bool {
	rewritten := func(r *desc.Relation) bool {
		old := before.Relation(r.OID)
		return old != nil && old.Storage != r.Storage
	}
	for _, node := range statement.GetAlterTableStmt().GetCmds() {
		command := node.GetAlterTableCmd()
		if kind := command.GetSubtype(); kind != pg.AlterTableType_AT_AlterColumnType && kind != pg.AlterTableType_AT_SetExpression {
			continue
		}
		for _, f := range d.Feeds {
			if table := after.Relation(f.Table); table != nil { // a stale view may have lost it
				if n, _ := table.Column(command.Name); slices.Contains(f.Columns, n) && slices.ContainsFunc(membersOf(after, f), rewritten) {
					return true
				}
			}
		}
	}
	return false
}

// mayRedefine reports whether a changed object can alter what a view's query means or may read.
func mayRedefine(before catalog.Snapshot, d *desc.Dataflow, id desc.ID) bool {
	old := before.Get(id.Class, id.OID)
	if r, ok := old.(*desc.Relation); ok {
		return r.OID == d.View || r.Kind == desc.ViewKind || r.Kind == desc.CompositeRel || slices.ContainsFunc(d.Feeds, func(f desc.Feed) bool { return f.Table == r.OID })
	}
	return desc.CommentedClass(id.Class) != 0 || isCallable(id) ||
		old != nil && slices.Contains([]types.OID{desc.ClassRole, desc.ClassTSConfig, desc.ClassTSDictionary}, id.Class)
}

func isCallable(id desc.ID) bool { return id.Class == desc.ClassProc || id.Class == desc.ClassOperator }

// changesCallee reports whether a statement has created, changed or dropped something that the routines of a view may call.
func changesCallee(before, after catalog.Snapshot, changed []desc.ID, view *desc.Relation, routines []types.OID) bool {
	changed = slices.DeleteFunc(slices.Clone(changed), func(id desc.ID) bool {
		old, _ := before.Get(id.Class, id.OID).(*desc.Function)
		now, _ := after.Get(id.Class, id.OID).(*desc.Function)
		return !isCallable(id) || old != nil && now != nil && sameResults(*old, *now)
	})
	if len(changed) == 0 || routines == nil {
		return false
	}
	had, _ := derived.Reached(before, routines)
	has, unknown := derived.Reached(after, routines)
	return slices.ContainsFunc(changed, func(id desc.ID) bool {
		// A mere suspicion does not justify making a view stale that cannot recover by itself.
		return had[id] || has[id] || unknown && !view.KeepsDropped() && before.Get(id.Class, id.OID) != nil
	})
}

func sameResults(a, b desc.Function) bool {
	a.Owner, a.Cost, a.Rows, a.Parallel, a.Leakproof = b.Owner, b.Cost, b.Rows, b.Parallel, b.Leakproof
	return reflect.DeepEqual(a, b)
}

// followDefinition rebuilds a view whose circuit has changed or whose input was converted, unless that would lose the rows of
// dropped partitions. An error of its query makes it stale, and does not prevent a new policy or mask. It also rebuilds one that
// earlier DDL has made stale.
func (m Maintainer) followDefinition(oid types.OID, converted bool, before catalog.Snapshot, changed []desc.ID) error {
	s, err := m.env.Catalog()
	if err != nil || catalog.DataflowState(s, oid) == nil {
		return err
	}
	view, state := s.Relation(oid), catalog.DataflowState(s, oid)
	d, routines, err := m.describeWithRoutines(s, view)
	if err != nil {
		return m.Invalidate(oid, err)
	}
	header, err := m.env.Txn.Latest(m.env.Context(), headerKey(state))
	old := before.Relation(state.OID)
	redefined := d.Fingerprint != state.Dataflow.Fingerprint || converted ||
		old != nil && old.Storage == state.Storage && changesCallee(before, s, changed, view, routines)
	switch {
	case err != nil || !redefined && !causedByDefinition(staleReason(header.Value)):
		return err
	case redefined && view.KeepsDropped():
		return m.Invalidate(oid, errRedefined)
	case feedsOn(s, d, oid):
		return cycleError()
	}
	err = m.env.InSubtransaction(func() error {
		_, err := m.Refresh(oid, false)
		return err
	})
	if err != nil {
		return m.Invalidate(oid, err)
	}
	return nil
}
