package dml

import (
	"encoding/binary"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/catalog/token"
	"datapunk/executor/op"
	"datapunk/executor/spill"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/sql/eval"
	"datapunk/types"
	"datapunk/types/vector"
)

// triggers holds the triggers of one table that can fire during a statement, in name order. It is nil for a table
// without any.
type triggers struct {
	env    *op.Env
	table  *desc.Relation
	list   []*trigger
	layout eval.Layout // for WHEN conditions: the new row's columns, then the old row's
	// precedesRI is true if the name of an AFTER ROW trigger sorts before those of the internal referential integrity
	// (RI) triggers, so that it must fire before them. pendingRI then holds back the current row's foreign key checks
	// and actions until their turn (see trigger_order.go).
	precedesRI bool
	pendingRI  []func() error
	// beforeRow and afterRow are true if list has a row-level trigger with that timing.
	beforeRow, afterRow bool
	// transitions has the transition tables of the current execution, by eventIndex. Unused entries are nil.
	transitions [len(rowEvents)]*transition
	// The remaining fields are scratch space for calling triggers, reused from row to row.
	old, new eval.Registers
	firing   op.Firing
	both     vector.Batch
	columns  []int16
	oid      *vector.Vector
}

type trigger struct {
	*desc.TriggerDef
	of     []int16    // the columns of UPDATE OF, with their shadow columns
	when   *eval.Eval // the WHEN condition, or nil
	stable bool       // its function is not volatile
	// queues holds the trigger's pending AFTER ROW events. Events share a queue if they differ only in their rows, so
	// that the rest of the call (op.Firing) is stored once.
	queues []afterRowQueue
}

type afterRowQueue struct {
	*eventQueue
	like op.Firing
}

// newTriggers compiles the triggers of a table, omitting those for whose pg_trigger.tgenabled mayFire returns false. It
// returns nil if none remain.
func newTriggers(env *op.Env, catalog Catalog, table *desc.Relation,
	mayFire func(enabled byte) bool) (*triggers, error) {
	if len(table.Triggers) == 0 {
		return nil, nil
	}
	t := &triggers{env: env, table: table, oid: vector.Value(types.Oid, int64(table.OID))}
	for _, oid := range table.Triggers {
		def := catalog.Get(desc.ClassTrigger, oid).(*desc.TriggerDef)
		if !mayFire(def.Enabled) {
			continue
		}
		one := &trigger{TriggerDef: def, of: withShadows(table, withInputs(table, def.Columns))}
		if f, ok := catalog.Get(desc.ClassProc, def.Function).(*desc.Function); ok {
			one.stable = f.Volatility != 0
		}
		if def.When != "" {
			e, cols, err := env.Session.TriggerCondition(def, table)
			if err != nil {
				return nil, err
			}
			if t.layout == nil {
				t.layout = eval.Layout{}
				for i := range cols {
					t.layout[cols[i].ID] = i
				}
			}
			if one.when, err = eval.Compile(e, t.layout, env.Env); err != nil {
				return nil, err
			}
		}
		t.list = append(t.list, one)
		t.beforeRow = t.beforeRow || def.Type&(desc.ForRow|desc.Before) == desc.ForRow|desc.Before
		t.afterRow = t.afterRow || def.Type&(desc.ForRow|desc.Before) == desc.ForRow
		t.precedesRI = t.precedesRI || def.Type&(desc.ForRow|desc.Before) == desc.ForRow && def.Name < riTriggerPrefix
	}
	if t.list == nil {
		return nil, nil
	}
	return t, nil
}

// withInputs extends the column list of an UPDATE OF trigger with the columns from which its generated columns are computed.
func withInputs(table *desc.Relation, columns []int16) []int16 {
	all := slices.Clip(columns)
	for _, n := range columns {
		if c := &table.Columns[n-1]; c.Generated {
			all = append(all, slices.DeleteFunc(token.Columns(c.Default), func(n int16) bool { return n <= 0 || int(n) > len(table.Columns) })...)
		}
	}
	return all
}

// triggerEvent is a change as a trigger receives it. old and new hold one row, by column number, and are nil where the
// event has no such row.
type triggerEvent struct {
	event    desc.Fires
	old, new []*vector.Vector
	columns  []int16 // the columns that SET assigns
	number   uint64  // the row number; 0 before an insertion
	// checkPartition, if not nil, checks that a new row stays in its partition after a trigger has modified it.
	checkPartition func(*trigger, []*vector.Vector) error
}

var noValue, firstRow = vector.NullConst(types.Unknown), []int32{0}

// shouldFire reports whether a trigger fires for an event, by its kind, the replication role, its column list and its
// WHEN condition.
func (t *triggers) shouldFire(one *trigger, kind desc.Fires, c *triggerEvent) (bool, error) {
	if !one.On(kind|c.event) || !FiresUnder(one.Enabled, t.env.Session.Replica()) {
		return false, nil
	}
	if c.event == desc.OnUpdate && len(one.of) > 0 && !slices.ContainsFunc(one.of, func(n int16) bool { return slices.Contains(c.columns, n) }) {
		return false, nil
	}
	if one.when == nil {
		return true, nil
	}
	b := &t.both
	b.N, b.Cols = 1, b.Cols[:0]
	for _, row := range [][]*vector.Vector{c.new, c.old} {
		for i := range t.table.Columns {
			if row != nil {
				b.Cols = append(b.Cols, row[i])
			} else {
				b.Cols = append(b.Cols, noValue)
			}
		}
		b.Cols = append(b.Cols, t.oid)
	}
	v, err := one.when.Run(b, firstRow)
	if err != nil {
		return false, vector.WithoutRow(err)
	}
	return !v.Null(0) && vector.Of[bool](v)[v.Index(0)], nil
}

// before fires the BEFORE ROW triggers. They may modify c.new, which must have been loaded into t.new. skip is true if
// a trigger has returned null.
func (t *triggers) before(c *triggerEvent) (changed, skip bool, err error) {
	for _, one := range t.list {
		ok, err := t.shouldFire(one, desc.ForRow|desc.Before, c)
		if err != nil {
			return false, false, err
		}
		if !ok {
			continue
		}
		t.firing = op.Firing{Trigger: one.TriggerDef, Table: t.table, Event: c.event, Columns: c.columns, Old: t.hideVirtual(c.old), New: c.new, Number: c.number}
		row, err := t.env.Session.Fire(&t.firing)
		if row == nil || err != nil {
			return false, err == nil, err
		}
		if c.event == desc.OnDelete || slices.Equal(row, c.new) {
			continue
		}
		for k, v := range row {
			if v != c.new[k] {
				t.new.Replace(k, v)
			}
		}
		copy(c.new, t.hideVirtual(c.new))
		if changed = true; c.checkPartition != nil {
			if err := c.checkPartition(one, c.new); err != nil {
				return false, false, err
			}
		}
	}
	return changed, false, nil
}

// after queues a row's AFTER ROW triggers for the end of the statement. It queues the foreign key checks and actions in
// t.pendingRI between them, where PostgreSQL's internal triggers would fall in name order.
func (t *triggers) after(c *triggerEvent, tables *transition) error {
	for _, one := range t.list {
		if one.Name >= riTriggerPrefix {
			if err := t.runPendingRI(); err != nil {
				return err
			}
		}
		ok, err := t.shouldFire(one, desc.ForRow, c)
		if err != nil {
			return err
		}
		if !ok {
			continue
		}
		var head [12]byte
		binary.LittleEndian.PutUint64(head[:], c.number)
		binary.LittleEndian.PutUint32(head[8:], uint32(t.queuingRole()))
		t.both.Cols = append(append(t.both.Cols[:0], c.old...), c.new...)
		if err := t.afterQueue(one, c, tables).add(head[:], t.both.Cols, 0); err != nil {
			return err
		}
	}
	return t.runPendingRI()
}

// afterQueue returns the queue that fires a trigger for events like c. Each event holds the row number, the role, the
// old row and the new row.
func (t *triggers) afterQueue(one *trigger, c *triggerEvent, tables *transition) *eventQueue {
	like := op.Firing{Trigger: one.TriggerDef, Table: t.table, Event: c.event, Columns: c.columns, Statement: t.holdView(one)}
	like.OldRows, like.NewRows = tables.tablesFor(one)
	one.queues = slices.DeleteFunc(one.queues, func(l afterRowQueue) bool { // drop the queues of earlier executions
		return l.like.Event == like.Event && (l.like.OldRows != like.OldRows || l.like.NewRows != like.NewRows)
	})
	for _, l := range one.queues {
		if l.like.Event == like.Event && l.like.Statement == like.Statement && slices.Equal(l.like.Columns, like.Columns) {
			return l.eventQueue
		}
	}
	like.Columns = slices.Clone(like.Columns)
	return t.newAfterQueue(one, like, len(c.old))
}

// newAfterQueue creates a queue of AFTER ROW events. Each event calls the trigger as described by like, with the
// event's own rows. old is the number of leading values that form the old row; the rest form the new row.
func (t *triggers) newAfterQueue(one *trigger, like op.Firing, old int) *eventQueue {
	c := &eventQueue{env: t.env, on: t.constraint(one), run: func(head []byte, vals []*vector.Vector) error {
		f := like
		f.Role = types.OID(binary.LittleEndian.Uint32(head[8:]))
		if f.Number = binary.LittleEndian.Uint64(head); f.Event != desc.OnInsert {
			f.Old = t.hideVirtual(vals[:old:old])
		}
		if f.Event != desc.OnDelete {
			f.New = t.hideVirtual(vals[old:])
		}
		return t.fire(&f)
	}}
	one.queues = append(one.queues, afterRowQueue{c, like})
	return c
}

// queuingRole returns op.Firing.Role for an event that is queued now.
func (t *triggers) queuingRole() types.OID {
	if env := t.env; env.Format != nil && compat.TriggerQueuingRole.In(env.Format.Level) {
		return env.Names.CurrentUserOID()
	}
	return 0
}

// constraint returns the timing of an AFTER trigger, which can be deferred if it is a constraint trigger.
func (t *triggers) constraint(one *trigger) op.Constraint {
	on := op.Constraint{OID: one.Constraint, Deferrable: one.Deferrable, Deferred: one.Deferred}
	if one.Deferrable {
		on.Table = t.table.OID
	}
	return on
}

// holdView keeps the statement's snapshot open for a queued AFTER trigger that will read it: one whose function is not
// volatile and that is not deferred. It returns the value for op.Firing.Statement, which is nil for other triggers.
// fire releases the hold.
func (t *triggers) holdView(one *trigger) *op.Env {
	if !one.stable || t.env.Session.IsDeferred(t.constraint(one)) {
		return nil
	}
	t.env.ViewHolds++
	return t.env
}

// fire runs a queued event, and releases the snapshot that holdView has kept for it.
func (t *triggers) fire(f *op.Firing) error {
	if env := f.Statement; env != nil {
		defer func() {
			if env.ViewHolds--; env.ViewHolds == 0 && env.ReleaseView != nil {
				env.ReleaseView()
			}
		}()
	}
	if f.Cancelled {
		return nil
	}
	if f.OldRows != nil || f.NewRows != nil {
		t.env.Session.Level(t.table.OID, f.Event, true)
	}
	_, err := t.env.Session.Fire(f)
	return err
}

// rowEvents lists the kinds of change in the order in which their BEFORE STATEMENT triggers fire.
var rowEvents = [...]desc.Fires{desc.OnInsert, desc.OnUpdate, desc.OnDelete}

func eventIndex(event desc.Fires) int { return slices.Index(rowEvents[:], event) }

// beforeStatement creates the transition tables and fires the BEFORE STATEMENT triggers for a set of events. t may be
// nil.
func (t *triggers) beforeStatement(events desc.Fires, columns []int16) error {
	for k, event := range rowEvents {
		if t != nil && events&event != 0 {
			t.transitions[k] = t.newTransition(event)
			if err := t.statement(desc.Before, event, columns, nil); err != nil {
				return err
			}
		}
	}
	return nil
}

// afterStatement queues the AFTER STATEMENT triggers for a set of events. t may be nil.
func (t *triggers) afterStatement(events desc.Fires, columns []int16) error {
	for k := len(rowEvents) - 1; t != nil && k >= 0; k-- {
		if events&rowEvents[k] != 0 {
			if err := t.statement(0, rowEvents[k], columns, t.transitions[k]); err != nil {
				return err
			}
		}
	}
	return nil
}

// statement fires the statement-level triggers of an event if kind is desc.Before, and otherwise queues them. They fire
// once per query, even if referential actions change the table repeatedly.
func (t *triggers) statement(kind desc.Fires, event desc.Fires, columns []int16, tables *transition) error {
	level := t.env.Session.Level(t.table.OID, event, false)
	if kind&desc.Before != 0 {
		if level.Before {
			return nil
		}
		level.Before = true
	} else if level.Cancel != nil {
		level.Cancel()
	}
	c := &triggerEvent{event: event, columns: columns}
	var later []*op.Firing
	if kind&desc.Before == 0 {
		level.Cancel = func() {
			for _, f := range later {
				f.Cancelled = true
			}
		}
	}
	for _, one := range t.list {
		ok, err := t.shouldFire(one, kind, c)
		if err != nil {
			return err
		}
		if !ok {
			continue
		}
		f := &op.Firing{Trigger: one.TriggerDef, Table: t.table, Event: event}
		if kind&desc.Before == 0 {
			f.Statement, f.Role = t.holdView(one), t.queuingRole()
			f.OldRows, f.NewRows = tables.tablesFor(one)
			later = append(later, f)
			duty := &op.Duty{Constraint: t.constraint(one), Env: t.env, Run: func([]byte) error { return t.fire(f) }}
			if err := t.env.Session.Deferred(duty, nil); err != nil {
				return err
			}
			continue
		}
		if _, err := t.env.Session.Fire(f); err != nil {
			return err
		}
	}
	return nil
}

// transition holds the transition tables of a statement: the old and new rows for triggers with a REFERENCING clause.
type transition struct {
	old, new *spill.Rows
	table    *desc.Relation
	live     []int // the positions of the named table's columns that are in its row type
}

// newTransition returns the transition tables for an event, or nil if no trigger reads them.
func (t *triggers) newTransition(event desc.Fires) *transition {
	out := transition{table: t.table}
	var columns []*types.Type
	level := t.env.Session.Level(t.table.OID, event, false)
	for _, one := range t.list {
		if one.Type&event == 0 || one.OldTable == "" && one.NewTable == "" {
			continue
		}
		if columns == nil {
			for i := range t.table.Columns {
				if c := &t.table.Columns[i]; c.InRowType() {
					out.live = append(out.live, i)
					columns = append(columns, t.env.Names.TypeByOID(c.Type))
				}
			}
		}
		if one.OldTable != "" && level.Old == nil {
			level.Old = t.env.Session.Lasting(columns)
		}
		if one.NewTable != "" && level.New == nil {
			level.New = t.env.Session.Lasting(columns)
		}
	}
	out.old, out.new = level.Old, level.New
	if columns == nil {
		return nil
	}
	return &out
}

// readsTransitions reports whether a trigger has a REFERENCING clause. t may be nil.
func (t *triggers) readsTransitions() bool {
	return t != nil && slices.ContainsFunc(t.list, func(one *trigger) bool { return one.OldTable+one.NewTable != "" })
}

// transition returns the statement's transition tables for an event, or nil.
func (t *batchWriter) transition(event desc.Fires) *transition {
	if t.named.triggers == nil {
		return nil
	}
	return t.named.triggers.transitions[eventIndex(event)]
}

// tablesFor returns the transition tables if the trigger has a REFERENCING clause.
func (t *transition) tablesFor(one *trigger) (old, fresh *spill.Rows) {
	if one.OldTable == "" && one.NewTable == "" {
		return nil, nil
	}
	return t.old, t.new
}

// add appends row i of old and fresh to the transition tables. Any of t, old and fresh may be nil.
func (t *transition) add(old, fresh []*vector.Vector, i int) error {
	if t == nil {
		return nil
	}
	put := func(rows *spill.Rows, row []*vector.Vector) error {
		if rows == nil || row == nil {
			return nil
		}
		cols := make([]*vector.Vector, len(t.live))
		for k, n := range t.live {
			if cols[k] = row[n]; t.table.Columns[n].Virtual {
				cols[k] = vector.NullConst(row[n].Type)
			}
		}
		return rows.Add(cols, []int32{int32(i)})
	}
	if err := put(t.old, old); err != nil {
		return err
	}
	return put(t.new, fresh)
}

// rowAt returns row i of cols as constant vectors.
func rowAt(cols []*vector.Vector, i int) []*vector.Vector {
	out := make([]*vector.Vector, len(cols))
	for k, c := range cols {
		out[k] = vector.NewConst(c, i)
	}
	return out
}

// nullGenerated sets the generated columns of a row to null, as BEFORE triggers see them.
func (t *target) nullGenerated(row []*vector.Vector) []*vector.Vector {
	for _, g := range t.change.Generated {
		row[g.Column-1] = vector.NullConst(t.Table.Types[g.Column-1])
	}
	return row
}

// hideVirtual returns a row as trigger functions see it, with nulls in its virtual generated columns. It does not change row.
func (t *triggers) hideVirtual(row []*vector.Vector) []*vector.Vector {
	for k := range row {
		if t.table.Columns[k].Virtual {
			row = slices.Clone(row)
			row[k] = vector.NullConst(row[k].Type)
		}
	}
	return row
}

// fireBeforeRow fires the BEFORE ROW triggers, and copies their modifications to r.new.
func (t *target) fireBeforeRow(r rowChange) (err error) {
	var skip bool
	if r.event == desc.OnInsert {
		skip, err = t.beforeInsert(r.new, r.i)
	} else {
		c := t.loadTriggerEvent(r)
		if c.new != nil {
			t.nullGenerated(c.new)
		}
		var changed bool
		if changed, skip, err = t.triggers.before(&c); changed {
			for k, v := range c.new {
				r.new[k].Set(r.i, v, 0)
			}
		}
	}
	if skip {
		return errRowSkipped
	}
	return err
}

// beforeInsert fires the BEFORE ROW INSERT triggers for row i, and copies their modifications back to cols.
func (t *target) beforeInsert(cols []*vector.Vector, i int) (skip bool, err error) {
	c := &triggerEvent{event: desc.OnInsert, new: t.nullGenerated(t.triggers.new.Load(cols, i))}
	if t.constraint != nil {
		c.checkPartition = t.checkTriggerKeepsPartition
	}
	row := c.new
	changed, skip, err := t.triggers.before(c)
	if !changed || skip || err != nil {
		return skip, err
	}
	for k := range row {
		cols[k].Nulls.Clear(i)
		cols[k].Set(i, row[k], 0)
	}
	if t.constraint == nil {
		return false, nil
	}
	return false, t.checkPartition(row, 0)
}

// checkTriggerKeepsPartition returns an error if a trigger cloned from the partitioned table has moved a new row out of
// its partition.
func (t *target) checkTriggerKeepsPartition(one *trigger, row []*vector.Vector) error {
	if one.Parent == 0 {
		return nil
	}
	if ok, err := t.constraint.Fits(row, 0); ok || err != nil {
		return err
	}
	return pgerr.New(pgerr.FeatureNotSupported, "moving row to another partition during a BEFORE FOR EACH ROW trigger is not supported").
		WithDetail("Before executing trigger \"%s\", the row was to be in partition \"%s.%s\".", one.Name, t.schemaName(), t.Table.Desc.Name)
}

// loadTriggerEvent copies the old and new row of a change into the reusable one-row vectors that triggers read. The
// result is valid until the next call.
func (t *target) loadTriggerEvent(r rowChange) triggerEvent {
	f := t.triggers
	f.columns = f.columns[:0]
	for _, n := range r.columns {
		f.columns = append(f.columns, t.member.Number(n))
	}
	return triggerEvent{event: r.event, old: f.old.Load(r.old, r.i), new: f.new.Load(r.new, r.i),
		columns: f.columns, number: r.number}
}

// collectTransition adds a changed row to the transition tables. Modify.move adds a moved row itself, as an update.
func (t *target) collectTransition(r rowChange) error {
	tables := t.writer.transition(r.event)
	if tables == nil || r.moved {
		return nil
	}
	if r.old != nil {
		r.old = t.member.ToNamed(r.old)
	}
	if r.new != nil {
		r.new = t.member.ToNamed(r.new)
	}
	return tables.add(r.old, r.new, r.i)
}

// queueAfterRow queues the AFTER ROW triggers for a changed row.
func (t *target) queueAfterRow(r rowChange) error {
	if !t.triggers.afterRow {
		return nil
	}
	c := t.loadTriggerEvent(r)
	return t.triggers.after(&c, t.writer.transition(r.event))
}
