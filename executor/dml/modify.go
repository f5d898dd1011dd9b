package dml

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/executor/op"
	"datapunk/executor/table"
	"datapunk/internal/optimization"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/rowcodec"
	"datapunk/types/vector"
)

// Modify is the operator for UPDATE and DELETE, and the base of Merge. Each input row carries a row mark, the storage
// key of the row to change. Modify locks that row, rechecks it if it has changed since it was read (PostgreSQL's
// EvalPlanQual), and passes the change to the batch writer.
type Modify struct {
	env       *op.Env
	in        op.Operator
	writer    *batchWriter
	last      *target // the target of the previous row
	tableoid  int     // the position of tableoid in the input, or -1
	change    *logical.Change
	update    bool
	mark      int
	old       []int // the input position of each table column, by number; -1 if dropped or not read
	input     []plan.Column
	values    []*eval.Eval
	recheck   *table.Recheck
	tracker   table.RowTracker
	layout    eval.Layout
	done      bool
	keys      keyAssignments
	exclusive bool // rows may need FOR UPDATE: the statement deletes, or SET names a key column
	narrow    bool // the input of a DELETE lacks some of the table's columns
	batchSet  bool // all SET expressions can be evaluated for a whole batch
	postponed postponedUpdates
	inputDone bool   // only postponed updates remain
	started   uint32 // the command ID at the start of the execution
	inMerge   bool   // the operator is part of a Merge
	// current, newRow, oldRow, one and key are per-row buffers. If reuse is true, nothing keeps a reference to a row
	// once it is processed (the reuseRows shortcut), so the next row overwrites them instead of allocating.
	current, newRow []*vector.Vector
	oldRow          []*vector.Vector
	one             vector.Batch
	key             []byte
	reuse           bool
	lookup          bool          // the input is a unique lookup, see nextInput
	source          plan.Node     // the plan of in
	foreign         *foreignInput // computed by foreignInput
	returned        vector.Batch  // the input of RETURNING
	// byKey is in if that looks up a row of the named table, and otherwise nil. assigned and overlaid are the buffers of
	// overlay.
	byKey    op.KeyLookup
	assigned []vector.Vector
	overlaid []*vector.Vector
}

// NewUpdate builds the operator for an UPDATE node of a statement.
func NewUpdate(env *op.Env, statement *plan.Plan, node *plan.Update, in op.Operator, catalog Catalog) (*Modify, error) {
	spec := writeSpec{statement: statement, change: node.Change, events: desc.OnUpdate, columns: node.Change.Columns,
		row: node.Change.NewRow, indexes: node.Indexes, returned: node.Returning, out: node.Out,
		input: node.Input.Output()}
	c, err := newModify(env, catalog, spec, in, node.Input, int(node.Mark), node.Old, node.Recheck)
	if err != nil {
		return nil, err
	}
	c.update = true
	if c.values, err = eval.CompileRow(node.Change.Values, c.layout, env.Env); err != nil {
		return nil, err
	}
	for k, column := range node.Change.Columns {
		c.keys = c.appendIfKey(c.keys, column, node.Change.Values[k], c.values[k])
	}
	c.exclusive = c.keys != nil
	c.batchSet = !slices.ContainsFunc(node.Change.Values, func(e expr.Expr) bool { return !evaluatesByBatch(e) })
	c.useLookup()
	return c, nil
}

// NewDelete builds the operator for a DELETE node of a statement.
func NewDelete(env *op.Env, statement *plan.Plan, node *plan.Delete, in op.Operator, catalog Catalog) (*Modify, error) {
	spec := writeSpec{statement: statement, change: node.Change, events: desc.OnDelete, row: node.Change.Table.Cols,
		indexes: node.Indexes, returned: node.Returning, out: node.Out, input: node.Input.Output()}
	c, err := newModify(env, catalog, spec, in, node.Input, int(node.Mark), node.Old, node.Recheck)
	if err != nil {
		return nil, err
	}
	c.exclusive = true
	c.narrow = slices.ContainsFunc(node.Old, func(col plan.Column) bool {
		_, read := c.layout[col.ID]
		return !read
	})
	c.useLookup()
	return c, nil
}

// missingRowMark returns the internal error for an input row that lacks the column with the storage key of the row to
// change (the row mark). Only a plan that returns no rows may omit that column.
func missingRowMark() error {
	return pgerr.Internal("the row mark of the changed table is not at hand")
}

func newModify(env *op.Env, catalog Catalog, spec writeSpec, in op.Operator, input plan.Node, mark int,
	old []plan.Column, recheck *plan.Recheck) (*Modify, error) {
	writer, err := newBatchWriter(env, catalog, spec)
	if err != nil {
		return nil, err
	}
	w, change := writer.named, spec.change
	c := &Modify{env: env, in: in, source: input, lookup: isUniqueLookup(input), writer: writer, change: change,
		input: input.Output(), mark: -1, tableoid: -1, layout: plan.Layout(input.Output()),
		reuse: w.allows(reuseRows) && env.Uses(optimization.RowReuse)}
	for i, col := range c.input {
		if int(col.ID) == mark {
			c.mark = i
		}
	}
	if mark != 0 && c.mark < 0 {
		return nil, missingRowMark()
	}
	for _, col := range change.Table.Cols {
		if p, ok := c.layout[col.ID]; ok && col.Name == "tableoid" && col.Number < 0 {
			c.tableoid = p
		}
	}
	c.old = make([]int, len(w.Table.Types))
	for i := range c.old {
		c.old[i] = -1
	}
	k := 0
	for i := range w.Table.Desc.Columns {
		if w.Table.Desc.Columns[i].Dropped {
			continue
		}
		if p, ok := c.layout[old[k].ID]; ok {
			c.old[i] = p
		}
		k++
	}
	c.recheck, err = table.NewRecheck(c.writer.hierarchy, recheck, c.layout, c.mark, env.Env)
	return c, err
}

// Open fires the BEFORE STATEMENT triggers and opens the input.
func (c *Modify) Open() error {
	c.postponed.reset()
	c.inputDone, c.tracker = false, table.RowTracker{}
	c.done, c.started = false, c.env.Txn.Command()
	if err := c.writer.begin(); err != nil {
		return err
	}
	return c.in.Open()
}

// Next changes rows until RETURNING has a batch or the input ends.
func (c *Modify) Next(int) (*vector.Batch, error) {
	for !c.done {
		if c.inputDone {
			return c.finish()
		}
		b, err := c.nextInput()
		if err != nil {
			return nil, err
		}
		if c.inputDone = b == nil; c.inputDone {
			return c.finish()
		}
		if err := c.prelock(b); err != nil {
			return nil, err
		}
		done, err := c.changeBatch(b)
		if err != nil {
			return nil, err
		}
		for k := done; k < b.Rows(); k++ {
			if err := c.row(b, b.Row(k)); err != nil {
				return nil, err
			}
		}
		if err := c.writer.flush(); err != nil {
			return nil, err
		}
		if err := c.env.Interrupt(); err != nil {
			return nil, err
		}
		if out := c.writer.returning.take(); out != nil {
			return out, nil
		}
	}
	return nil, nil
}

// row locks and changes row i of an input batch.
func (c *Modify) row(b *vector.Batch, i int) error {
	if c.mark < 0 {
		return missingRowMark()
	}
	if b.Cols[c.mark].Null(i) {
		return nil
	}
	if oid := table.ForeignMarked(b.Cols[c.mark].Bytes(i)); oid != 0 {
		return c.changeForeign(oid, b, i)
	}
	row := c.oneRow(b, i)
	h, err := c.lockRow(row, !c.update || c.keys.mayChange(row))
	if err != nil || h.state == rowGone || h.state == rowSelfModified {
		return err
	}
	if err := c.keepPartial(&h); err != nil {
		return err
	}
	if !c.update {
		return c.deleteRow(row, h)
	}
	return c.updateRow(row, h, c.change.Columns, c.values)
}

// oneRow returns row i of an input batch as a batch of its own, whose columns a recheck can replace by those of the
// latest version.
func (c *Modify) oneRow(b *vector.Batch, i int) *vector.Batch {
	if !c.reuse {
		return table.Constants(b, i)
	}
	cols := b.Cols
	if b.N > 1 {
		cols = copyRow(&c.current, cols, i)
	}
	c.one = vector.Batch{N: 1, Cols: append(c.one.Cols[:0], cols...)}
	return &c.one
}

// copyRow copies row i of from to row 0 of *to, which it allocates if it is nil.
func copyRow(to *[]*vector.Vector, from []*vector.Vector, i int) []*vector.Vector {
	if *to == nil {
		*to = make([]*vector.Vector, len(from))
		for k := range from {
			(*to)[k] = new(vector.Vector)
		}
	}
	for k, v := range from {
		one := (*to)[k]
		one.Init(v.Type, 1)
		one.Set(0, v, i)
	}
	return *to
}

// lockedRow describes a row that lockRow has locked: its current storage key, encoded value and row number, and whether
// it has changed since it was read. value is nil if the row did not have to be fetched again.
type lockedRow struct {
	key     []byte
	value   []byte
	number  uint64
	state   rowState
	partial bool // the input row lacks some columns; see partial_row.go
}

// rowState is what has happened to a row since the statement read it. It resembles PostgreSQL's TM_Result.
type rowState uint8

const (
	rowUnchanged    rowState = iota
	rowUpdated               // another transaction has updated it, and it passes the recheck
	rowGone                  // it was deleted, or fails the recheck
	rowSelfModified          // this statement has already changed it, as when a join returns it twice
)

// lockRow locks the table row that an input row came from, FOR UPDATE if strong is true and otherwise FOR NO KEY
// UPDATE. It follows the row if another transaction has changed its primary key. After a concurrent update, it puts the
// latest version into the input row and rechecks the statement's conditions.
func (c *Modify) lockRow(row *vector.Batch, strong bool) (lockedRow, error) {
	ctx := c.env.Context
	var h lockedRow
	if c.reuse {
		c.key = append(c.key[:0], row.Cols[c.mark].Bytes(0)...)
		h.key = c.key
	} else {
		h.key = slices.Clone(row.Cols[c.mark].Bytes(0))
	}
	strength := lockStrength(strong)
	for c.tracker.Begin(h.key, &c.env.Overtaken.Departures); ; {
		if err := c.tracker.Lock(ctx, c.env.Txn, c.env.View, h.key, strength, kv.Wait{Timeout: c.env.LockTimeout}); err != nil {
			return h, err
		}
		if same, err := c.unchangedSinceRead(&h); same || err != nil {
			return h, err
		}
		latest, err := c.tracker.Latest(ctx, c.env.Txn, c.env.View, h.key)
		if err != nil {
			return h, err
		}
		if latest.Own && latest.Command >= c.started {
			h.state = rowSelfModified
			return h, c.checkSelfModified(latest)
		}
		if !latest.Own && c.tracker.Changed(c.env.View, latest) || !latest.Found {
			if !c.env.ReadCommitted {
				if !latest.Found && latest.Moved == nil {
					return h, pgerr.New(pgerr.TRSerializationFailure, "could not serialize access due to concurrent delete")
				}
				return h, kv.ErrWriteConflict
			}
			if !latest.Found {
				if latest.Moved == nil {
					h.state = rowGone
					return h, nil
				}
				if err := table.MovedPartitionError(h.key, latest.Moved); err != nil {
					return h, err
				}
				h.key = append([]byte(nil), latest.Moved...)
				c.env.Overtaken.Followed.Add(1)
				continue
			}
			c.env.Overtaken.Rechecked.Add(1)
			pass, err := c.recheck.Row(c.env.Txn, row, h.key, latest.Value)
			if err != nil {
				return h, err
			}
			if h.state = rowUpdated; !pass {
				h.state = rowGone
				return h, nil
			}
		}
		header, ok := rowcodec.ReadHeader(latest.Value)
		if !ok {
			return h, kv.ErrCorrupt
		}
		h.number, h.value = header.Number, latest.Value
		return h, nil
	}
}

// unchangedSinceRead reports whether a row that was just locked is known to be unchanged since the scan read it, so
// that it can be written without being fetched again (the skipReread shortcut). It reports false if the stored row is
// needed anyway: because it may point to out-of-line values, or for its row number, if that is required and cannot be
// taken from the storage key. A lookup by key supplies both.
func (c *Modify) unchangedSinceRead(h *lockedRow) (bool, error) {
	if !c.tracker.AtStart() || !c.env.Uses(optimization.UnchangedRow) {
		return false, nil
	}
	w, err := c.targetOf(h.key)
	if err != nil || !w.allows(skipReread) || !c.inputHasRow(w) {
		return false, err
	}
	if stored := c.storedRow(); stored != nil && !rowcodec.HasPointers(stored) {
		header, ok := rowcodec.ReadHeader(stored)
		if !ok || !c.env.View.Unchanged(h.key) {
			return false, nil
		}
		h.number, h.value = header.Number, stored
		return true, nil
	}
	t := w.Table
	numbered := c.update || !w.allows(omitRowNumber)
	if !t.Desc.KeyedByNumber() && numbered || c.env.Txn.HasOverflow(t.Storage()) || !c.env.View.Unchanged(h.key) {
		return false, nil
	}
	if t.Desc.KeyedByNumber() {
		h.number = binary.BigEndian.Uint64(h.key[len(t.Prefix):])
	}
	return true, nil
}

// targetOf returns the target that stores the row with the given key.
func (c *Modify) targetOf(key []byte) (*target, error) {
	if c.last != nil && bytes.HasPrefix(key, c.last.Table.Prefix) {
		return c.last, nil
	}
	member, err := c.writer.hierarchy.Of(key)
	if err != nil {
		return nil, err
	}
	c.last, err = c.writer.targetOf(member)
	return c.last, err
}

// inputHasRow reports whether the input's columns can serve as the old row of a target. If not, the row is decoded from
// the store.
func (c *Modify) inputHasRow(w *target) bool {
	return w.member.SameLayout() && (!c.reuse || w.allows(reuseRows)) && c.inputSuffices(w)
}

// checkSelfModified returns an error if a row was changed by a trigger or function that the statement has called, and
// not by the statement itself. Such changes have a later command ID.
func (c *Modify) checkSelfModified(latest kv.Latest) error {
	if c.ownsCommand(latest.Command) {
		return nil
	}
	what := "deleted"
	switch {
	case c.inMerge:
		what = "updated or deleted"
	case c.update:
		what = "updated"
	}
	return modifiedByTrigger(what)
}

func modifiedByTrigger(what string) error {
	return pgerr.Newf(pgerr.TriggeredDataChangeViolation, "tuple to be %s was already modified by an operation triggered by the current command", what).
		WithHint("Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.")
}

// checkUntouched returns an error if a BEFORE trigger or a function that the statement called has itself changed the
// row that the statement is about to change.
func (c *Modify) checkUntouched(key []byte) error {
	if c.env.Txn.Command() == c.started {
		return nil
	}
	latest, err := c.env.Txn.Latest(c.env.Context, key)
	if err == nil && latest.Own && latest.Command > c.started {
		err = c.checkSelfModified(latest)
	}
	return err
}

// ownsCommand reports whether the statement itself, and not a trigger or function, writes under a command ID.
func (c *Modify) ownsCommand(id uint32) bool {
	return id == c.started || c.env.OwnCommands[id/64]&(1<<(id%64)) != 0
}

// claimCommand precedes a write. If a trigger or function has advanced the command ID, it begins another one, so that
// checkSelfModified does not blame them for the write.
func (c *Modify) claimCommand() {
	if c.ownsCommand(c.env.Txn.Command()) {
		return
	}
	if c.env.Txn.NextCommand(); c.env.OwnCommands == nil {
		c.env.OwnCommands = map[uint32]uint64{}
	}
	id := c.env.Txn.Command()
	c.env.OwnCommands[id/64] |= 1 << (id % 64)
}

// oldVersion begins the change of a locked row. It returns the row's target and its old values, from the input if
// possible and otherwise from the store.
func (c *Modify) oldVersion(row *vector.Batch, h lockedRow) (*target, []*vector.Vector, error) {
	if err := c.tracker.Writing(c.env.Context, c.env.Txn, h.key); err != nil {
		return nil, nil, err
	}
	w, err := c.targetOf(h.key)
	if err != nil {
		return nil, nil, err
	}
	if w.inlineKey = w.inlineKey[:0]; h.value != nil && !rowcodec.HasPointers(h.value) && w.triggers == nil {
		w.inlineKey = append(w.inlineKey, h.key...)
	}
	if !c.inputHasRow(w) {
		old, err := w.member.DecodeAll(c.env.Txn, h.value)
		return w, old, err
	}
	old := c.oldRow
	if !c.reuse || old == nil {
		old = make([]*vector.Vector, len(c.old))
		c.oldRow = old
	}
	for n, p := range c.old {
		if p >= 0 {
			old[n] = row.Cols[p]
		} else if old[n] == nil {
			old[n] = vector.NullConst(w.Table.Types[n])
		}
	}
	if rowcodec.HasPointers(h.value) {
		err = w.fetchDeferred(c.usageOf(w, h.value), h.value, old)
	}
	return w, old, err
}

// deleteRow deletes a locked row.
func (c *Modify) deleteRow(row *vector.Batch, h lockedRow) error {
	w, old, err := c.oldVersion(row, h)
	if err != nil {
		return err
	}
	r := rowChange{event: desc.OnDelete, old: old, number: h.number}
	if skip, err := w.before(&r); skip || err != nil {
		return err
	}
	if w.triggers != nil {
		if err := c.checkUntouched(h.key); err != nil {
			return err
		}
	}
	c.claimCommand()
	if err := w.write(&r, h.key); err != nil {
		return err
	}
	return c.addReturning(row, w.version(old, h.number), rowVersion{})
}

// updateRow assigns values to columns of a locked row. It moves the row to another partition or postpones the write if
// necessary.
func (c *Modify) updateRow(row *vector.Batch, h lockedRow, columns []int16, values []*eval.Eval) error {
	w, old, err := c.oldVersion(row, h)
	if err != nil {
		return err
	}
	var fresh []*vector.Vector
	switch {
	case h.partial:
		fresh = c.overlay(old)
	case c.reuse && w == c.writer.named:
		fresh = copyRow(&c.newRow, old, 0)
	default:
		copyRow(&fresh, old, 0)
	}
	for k, e := range values {
		v, err := e.Run(row, firstRow)
		if err != nil {
			return vector.WithoutRow(err)
		}
		fresh[w.member.Number(columns[k])-1].Set(0, v, 0)
	}
	r := rowChange{event: desc.OnUpdate, old: old, new: fresh, number: h.number, columns: columns,
		keepGenerated: c.usageOf(w, h.value).unchanged}
	if skip, err := w.before(&r); skip || err != nil {
		return err
	}
	if err := c.checkUntouched(h.key); err != nil {
		return err
	}
	if err := w.run(computePhase, &r); err != nil {
		return err
	}
	if fits, err := w.inPartition(fresh, 0); err != nil {
		return err
	} else if !fits {
		if err := w.fetchRest(h.value, old, fresh); err != nil {
			return err
		}
		if c.writer.route == nil {
			return w.checkPartition(fresh, 0)
		}
		moved, err := c.move(w, row, h, old, fresh)
		if moved == nil || err != nil {
			return err
		}
		return c.addReturning(row, w.version(old, h.number), *moved)
	}
	if err := w.run(checkPhase, &r); err != nil {
		if showsRow(err) && (h.partial && c.byKey.Complete() == nil || !c.usageOf(w, h.value).all && w.fetchRest(h.value, old, fresh) == nil) {
			return cmp.Or(w.checkConstraints(fresh, 0), withoutDetail(err)) // a volatile check may pass this time
		}
		return err
	}
	u := pendingUpdate{r, w, row, h.key}
	if w.setsUniqueKey {
		if postponed, err := c.postpone(u); postponed || err != nil {
			return err
		}
	}
	if h.partial {
		w.patch = rowPatch{c.storedRow(), columns}
		defer func() { w.patch = rowPatch{} }()
	}
	return c.store(u)
}

// store writes an updated row that stays in its table, and computes RETURNING.
func (c *Modify) store(u pendingUpdate) error {
	c.claimCommand()
	if err := u.w.write(&u.rowChange, u.key); err != nil {
		return err
	}
	return c.addReturning(u.row, u.w.version(u.old, u.number), u.w.version(u.new, u.number))
}

// move deletes an updated row from its partition and inserts it into the one that its new key belongs to. It returns
// the new version in the named table's layout, or nil if no row is to be returned, as when a trigger skips the change.
func (c *Modify) move(from *target, row *vector.Batch, h lockedRow, old, fresh []*vector.Vector) (*rowVersion, error) {
	if err := c.writer.checkMovable(from); err != nil {
		return nil, err
	}
	named := from.member.ToNamed(fresh)
	if err := c.writer.named.checkPartition(named, 0); err != nil {
		return nil, err
	}
	to, err := c.writer.routeRow(named, 0)
	if err != nil {
		return nil, err
	}
	deletion := rowChange{event: desc.OnDelete, old: old, number: h.number, moved: true}
	skip, err := from.before(&deletion)
	if skip || err != nil {
		return nil, err
	}
	insertion := rowChange{event: desc.OnInsert, new: to.member.FromNamed(named, 0), moved: true}
	if skip, err = to.before(&insertion); err != nil {
		return nil, err
	}
	if !skip {
		if err := to.complete(&insertion); err != nil {
			return nil, err
		}
	}
	if err := from.lockForKeyChange(h.key); err != nil {
		return nil, err
	}
	c.claimCommand()
	c.env.Overtaken.Departures.Add(h.key, h.number)
	if err := from.remove(h.key, old, 0, to.Table.Prefix); err != nil {
		return nil, err
	}
	if err := from.after(&deletion); err != nil {
		return nil, err
	}
	if skip {
		return nil, from.queueActionsAfterMove(old, 0)
	}
	if to.isForeign() {
		if c.inMerge {
			return nil, pgerr.Unsupported("moving a row to foreign table \"%s\" by MERGE", to.Table.Desc.Name)
		}
		if insertion.new, err = c.moveToForeign(to, insertion.new); err != nil {
			return nil, err
		} else if insertion.new == nil {
			return nil, from.queueActionsAfterMove(old, 0)
		}
		err = to.after(&insertion)
	} else {
		err = to.write(&insertion, nil)
	}
	if err != nil {
		return nil, err
	}
	if c.tableoid >= 0 {
		row.Cols[c.tableoid] = vector.Value(types.Oid, int64(to.Table.Desc.OID))
	}
	if err := from.queueActionsAfterMove(old, 0); err != nil {
		return nil, err
	}
	moved := to.member.ToNamed(insertion.new)
	if err := c.writer.transition(desc.OnUpdate).add(from.member.ToNamed(old), moved, 0); err != nil {
		return nil, err
	}
	return &rowVersion{cols: moved, table: to.Table.Desc.OID, number: to.lastNumber}, c.writer.named.queueReferentialActions(from.member.ToNamed(old), moved, 0)
}

// addReturning computes RETURNING for a changed row. The expressions read the new row (the old one for DELETE),
// followed by the columns of the input row.
func (c *Modify) addReturning(row *vector.Batch, old, fresh rowVersion) error {
	if c.writer.returning.exprs == nil {
		return nil
	}
	changed := fresh.cols
	if !c.update {
		changed = old.cols
	}
	cols := append(append(c.returned.Cols[:0], changed...), row.Cols...)
	if p, read := c.xidColumn(); read {
		cols[len(changed)+p] = vector.Value(types.Xid, int64(uint32(c.env.Txn.XID())))
	}
	c.returned = vector.Batch{N: 1, Cols: cols}
	return c.writer.returning.add(&c.returned, 0, old, fresh)
}

// xidColumn returns the input position of the system column that holds this transaction's ID after the change: xmin for
// an update, xmax for a deletion.
func (c *Modify) xidColumn() (place int, read bool) {
	name := "xmax"
	if c.update {
		name = "xmin"
	}
	for _, col := range c.change.Table.Cols {
		if col.Number < 0 && col.Name == name {
			place, read = c.layout[col.ID]
		}
	}
	return place, read
}

// Close closes the input.
func (c *Modify) Close() {
	c.postponed.reset()
	c.in.Close()
}

// compileAssignments compiles the assignments of SET or of MERGE's INSERT, and returns their columns and values.
func compileAssignments(list []logical.Assign, layout eval.Layout, env *op.Env) ([]int16, []*eval.Eval, error) {
	columns, exprs := make([]int16, len(list)), make([]expr.Expr, len(list))
	for i, a := range list {
		columns[i], exprs[i] = a.Column, a.Expr
	}
	values, err := eval.CompileRow(exprs, layout, env.Env)
	return columns, values, err
}
