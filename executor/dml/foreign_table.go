package dml

import (
	"fmt"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/executor/table"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// foreignWriter writes the rows of one statement to a foreign table, through its foreign data wrapper. Rows that the
// statement need not read back are buffered until the end of their input batch, or until a trigger fires that could
// query the table.
type foreignWriter struct {
	fdw.Modification
	request  fdw.ModifyRequest
	queued   bool
	returner fdw.Returner // not nil if stored rows are read back at the end of their input batch
	row      []*vector.Vector
}

func (w *tableWriter) isForeign() bool { return w.Table.Desc.Source != nil }

// has reports whether there is a trigger of the given kind. t may be nil.
func (t *triggers) has(kind desc.Fires) bool {
	return t != nil && slices.ContainsFunc(t.list, func(one *trigger) bool { return one.On(kind) })
}

var foreignCommands = map[desc.Fires]fdw.Command{desc.OnInsert: fdw.Insert, desc.OnUpdate: fdw.Update, desc.OnDelete: fdw.Delete}

func (t *batchWriter) openForeign(to *target, event desc.Fires) (*foreignWriter, error) {
	change, command := t.named.change, foreignCommands[event]
	modifier, table, err := fdw.OpenModifier(t.catalog, to.Table.Desc, command)
	if err != nil {
		return nil, err
	}
	r := fdw.ModifyRequest{Table: table, User: change.Table.User, Command: command, DoNothing: change.Conflict != nil}
	r.Returning = len(change.Returning) > 0 || to.triggers.has(desc.ForRow|event) || slices.ContainsFunc(change.Checks, isViewCheck)
	all := event == desc.OnInsert || to.triggers.has(desc.ForRow|desc.Before|event)
	for k, c := range table.Columns {
		assigned := func(n int16) bool { return to.member.Number(n) == c.Number }
		if event != desc.OnDelete && (all || c.Generated || slices.ContainsFunc(change.Columns, assigned)) {
			r.Columns = append(r.Columns, k)
		}
	}
	m, err := modifier.Modify(t.env.Env.Env, r)
	w := &foreignWriter{Modification: m, request: r}
	if r.Returning && event == desc.OnInsert && to == t.named && to.triggers == nil && !runsQueries(change) {
		w.returner, _ = m.(fdw.Returner)
	}
	return w, err
}

// runsQueries reports whether RETURNING or a view's check option could see rows that follow the current one.
func runsQueries(change *logical.Change) bool {
	return slices.ContainsFunc(change.Checks, isViewCheck) || slices.ContainsFunc(change.Returning, func(t logical.Target) bool {
		return expr.HasSubquery(t.Expr) || expr.Calls(t.Expr, func(f *function.Func) bool { return f.OID >= types.FirstUser })
	})
}

func isViewCheck(c logical.CheckExpr) bool { return c.View != nil }

// writeForeign sends the insertion, update or deletion of row i to a foreign table. If RETURNING, a trigger or a view
// check option needs the row as the foreign server has stored it, writeForeign returns that row as constant vectors,
// and the caller counts it as changed. Otherwise it buffers the row and returns nil. It also returns nil if the server
// has changed no row.
func (t *batchWriter) writeForeign(to *target, event desc.Fires, id []string, cols []*vector.Vector, i int,
	tables *transition) (stored []*vector.Vector, err error) {
	if tables != nil {
		return nil, pgerr.New(pgerr.FeatureNotSupported, "cannot collect transition tuples from child foreign tables")
	}
	if to.foreign == nil {
		if to.foreign, err = t.openForeign(to, event); err != nil {
			return nil, err
		}
	}
	w := to.foreign
	if err := w.Add(id, w.live(cols), i); err != nil || w.returner != nil {
		return nil, err
	}
	if !w.request.Returning {
		if !w.queued {
			w.queued, t.queued = true, append(t.queued, w)
		}
		return nil, nil
	}
	copyRow(&stored, cols, i)
	if n, err := w.Flush(w.live(stored)); n == 0 || err != nil {
		return nil, err
	}
	return rowAt(stored, 0), nil
}

// live returns cols without the dropped columns.
func (w *foreignWriter) live(cols []*vector.Vector) []*vector.Vector {
	w.row = w.row[:0]
	for _, c := range w.request.Table.Columns {
		w.row = append(w.row, cols[c.Number-1])
	}
	return w.row
}

// flush writes and counts the queued rows of foreign tables.
func (t *batchWriter) flush() error {
	for _, w := range t.queued {
		n, err := w.Flush(nil)
		if err != nil {
			return err
		}
		t.env.Changed += n
		w.queued = false
	}
	t.queued = t.queued[:0]
	return nil
}

// flushFor flushes the queued rows if the target has triggers, which might read them.
func (t *batchWriter) flushFor(to *target) error {
	if to.triggers == nil {
		return nil
	}
	return t.flush()
}

func (n *Insert) insertForeign(t *target, cols []*vector.Vector, i int) error {
	stored, err := n.writer.writeForeign(t, desc.OnInsert, nil, cols, i, n.writer.transition(desc.OnInsert))
	if stored == nil {
		return err
	}
	return n.afterInsert(t, stored, i)
}

// flushForeign writes the queued rows of an input batch, and computes RETURNING for them.
func (n *Insert) flushForeign() error {
	t := n.writer.named
	if t.foreign == nil || t.foreign.returner == nil {
		return n.writer.flush()
	}
	stored := newRow(t.Table.Types)
	for {
		for _, v := range stored {
			v.Init(v.Type, 1)
			v.SetNull(0)
		}
		if found, err := t.foreign.returner.NextStored(t.foreign.live(stored)); !found || err != nil {
			return err
		}
		if err := n.afterInsert(t, stored, 0); err != nil {
			return err
		}
	}
}

// foreignInput is the state of an UPDATE or DELETE for those of its input rows that come from foreign tables.
type foreignInput struct {
	tables []types.OID
	// changed is the set of foreign rows changed so far, which keeps a row that a join returns twice from being changed
	// twice. It is nil if the input has no join.
	changed map[string]bool
	size    budget.Growth
	// old and input are reusable buffers for the rows that the foreign server has already changed, because the whole
	// statement was pushed down. Only RETURNING reads those rows.
	old, input []*vector.Vector
}

func (c *Modify) foreignInput() *foreignInput {
	if c.foreign == nil {
		c.foreign = &foreignInput{}
		plan.Walk(c.source, func(n plan.Node) {
			switch n := n.(type) {
			case *plan.Join:
				c.foreign.changed = map[string]bool{}
			case *plan.ForeignScan:
				if n.Remote != nil && len(n.Remote.Scans) > 1 { // a join that was pushed down
					c.foreign.changed = map[string]bool{}
				}
				if n.Target {
					c.foreign.tables = append(c.foreign.tables, n.Table.OID)
				}
			}
		})
	}
	return c.foreign
}

// repeats records a row, and reports whether the statement has already changed it.
func (f *foreignInput) repeats(table types.OID, id []string) (bool, error) {
	if f.changed == nil {
		return false, nil
	}
	key := fmt.Sprintf("%d%q", table, id)
	if f.changed[key] {
		return true, nil
	}
	f.changed[key] = true
	const entryBytes = 32
	return false, f.size.Add(len(key) + entryBytes)
}

// changeForeign updates or deletes a row of a foreign table.
func (c *Modify) changeForeign(oid types.OID, b *vector.Batch, i int) error {
	member, err := c.writer.hierarchy.Member(c.writer.catalog.Relation(oid))
	if err != nil {
		return err
	}
	w, err := c.writer.targetOf(member)
	if err != nil {
		return err
	}
	f := c.foreignInput()
	if len(f.old) != len(w.Table.Types) || f.old == nil {
		f.old = newRow(w.Table.Types)
	}
	old, id := f.old, w.Table.ForeignRow(b.Cols[c.mark].Bytes(i), f.old)
	if id == nil { // the change was pushed down, and this row is its result
		row := &vector.Batch{N: 1, Cols: copyRow(&f.input, b.Cols, i)}
		if c.env.Changed++; c.update {
			return c.addReturning(row, rowVersion{}, w.version(old, 0))
		}
		return c.addReturning(row, w.version(old, 0), rowVersion{})
	}
	f.old = nil
	row := table.Constants(b, i)
	if repeated, err := f.repeats(oid, id); repeated || err != nil {
		return err
	}
	if err := c.writer.flushFor(w); err != nil {
		return err
	}
	if c.update {
		return c.updateForeign(w, row, id, old)
	}
	r := rowChange{event: desc.OnDelete, old: old}
	if skip, err := w.before(&r); skip || err != nil {
		return err
	}
	if r.old, err = c.writer.writeForeign(w, r.event, id, old, 0, c.writer.transition(r.event)); r.old == nil {
		return err
	}
	if err := w.after(&r); err != nil {
		return err
	}
	return c.addReturning(row, w.version(r.old, 0), rowVersion{})
}

func (c *Modify) updateForeign(w *target, row *vector.Batch, id []string, old []*vector.Vector) error {
	fresh := copyRow(new([]*vector.Vector), old, 0)
	for k, e := range c.values {
		v, err := e.Run(row, []int32{0})
		if err != nil {
			return vector.WithoutRow(err)
		}
		fresh[w.member.Number(c.change.Columns[k])-1].Set(0, v, 0)
	}
	r := rowChange{event: desc.OnUpdate, old: old, new: fresh, columns: c.change.Columns}
	skip, err := w.before(&r)
	if skip || err != nil {
		return err
	}
	if err := w.complete(&r); err != nil {
		return err
	}
	if r.new, err = c.writer.writeForeign(w, r.event, id, fresh, 0, c.writer.transition(r.event)); r.new == nil {
		return err
	}
	if err := w.after(&r); err != nil {
		return err
	}
	return c.addReturning(row, w.version(old, 0), w.version(r.new, 0))
}

// moveToForeign inserts a row that has left a local partition into a foreign one. It rejects a partition that the
// statement also scans, since the scan could return the row again.
func (c *Modify) moveToForeign(to *target, cols []*vector.Vector) ([]*vector.Vector, error) {
	if rel := to.Table.Desc; slices.Contains(c.foreignInput().tables, rel.OID) {
		return nil, pgerr.Newf(pgerr.FeatureNotSupported, "cannot route tuples into foreign table to be updated \"%s\"", rel.Name)
	}
	return c.writer.writeForeign(to, desc.OnInsert, nil, cols, 0, c.writer.transition(desc.OnUpdate))
}
