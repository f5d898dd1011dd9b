package dml

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/executor/asof"
	"datapunk/executor/op"
	"datapunk/executor/table"
	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// Insert is the operator for INSERT and COPY FROM, including ON CONFLICT.
type Insert struct {
	env      *op.Env
	node     *plan.Insert
	in       op.Operator
	writer   *batchWriter
	values   []*eval.Eval // one for each element of logical.Change.Full
	conflict *conflictAction
	cols     []*vector.Vector // the new rows of the current batch, by column number
	absent   []int            // the positions in cols without a value, since the column is dropped or generated
	inTurn   bool             // values are evaluated row by row
	returned vector.Batch     // the result of returningRow
	system   []*vector.Vector // its system columns, by their positions in the table reference
	done     bool
	started  uint32 // the command ID at the start of the execution

	// Source, if not nil, returns the function result from which the input rows come, one for one. If that result
	// implements RowSkipper, rows that violate a constraint are reported to it and skipped.
	Source    func() function.Rows
	skipper   RowSkipper // nil unless invalid rows are skipped
	rowsRead  int        // the number of rows in earlier batches
	skippable bool       // there is a skipper, and the current row has had no effect yet

	bulkInsert kv.BulkInsert  // nil outside a bulk insert
	origin     positionedRows // locates the rows of the bulk insert, or nil

	proposals []proposedRow // the ON CONFLICT conflicts that prelock has looked up for the current batch, or nil
	proposed  uint32        // the command ID at which proposals was computed

	unseenWriters asof.Writers // see unseen
}

// NewInsert builds the operator for an INSERT node of a statement.
func NewInsert(env *op.Env, statement *plan.Plan, node *plan.Insert, in op.Operator, catalog Catalog) (*Insert, error) {
	spec := writeSpec{statement: statement, change: node.Change, events: desc.OnInsert, row: node.Change.NewRow,
		indexes: node.Indexes, returned: node.Returning, out: node.Out, input: systemColumns(node.Change.Table)}
	if c := node.Change.Conflict; c != nil && c.Update {
		spec.events |= desc.OnUpdate
		for _, a := range c.Set {
			spec.columns = append(spec.columns, a.Column)
		}
	}
	writer, err := newBatchWriter(env, catalog, spec)
	if err != nil {
		return nil, err
	}
	n, w := &Insert{env: env, node: node, in: in, writer: writer}, writer.named
	layout := plan.Layout(node.Input.Output())
	for _, a := range node.Change.Full {
		e, err := eval.Compile(a.Expr, layout, env.Env)
		if err != nil {
			return nil, err
		}
		n.values = append(n.values, e)
	}
	n.cols, n.inTurn = newRow(w.Table.Types), eval.InTurn(n.values)
	for i := range n.cols {
		if !slices.ContainsFunc(node.Change.Full, func(a logical.Assign) bool { return int(a.Column) == i+1 }) {
			n.absent = append(n.absent, i)
		}
	}
	if c := node.Change.Conflict; c != nil {
		k := &conflictAction{indexes: c.Indexes, any: len(c.Indexes) == 0, width: len(w.Table.Types), layout: eval.Layout{}}
		for _, col := range node.Change.Table.Cols {
			if col.Number > 0 {
				k.layout[col.ID] = int(col.Number) - 1
			}
		}
		if c.Excluded != nil {
			for _, col := range c.Excluded.Cols {
				if col.Number > 0 {
					k.layout[col.ID] = k.width + int(col.Number) - 1
				}
			}
		}
		if k.columns, k.set, err = compileAssignments(c.Set, k.layout, env); err != nil {
			return nil, err
		}
		if c.Where != nil {
			if k.where, err = eval.Compile(c.Where, k.layout, env.Env); err != nil {
				return nil, err
			}
		}
		if k.policies, err = newPolicyChecks(env, w.Table.Desc, c.Guards, k.layout); err != nil {
			return nil, err
		}
		n.conflict = k
	}
	return n, nil
}

func newRow(list []*types.Type) []*vector.Vector {
	out := make([]*vector.Vector, len(list))
	for i, t := range list {
		out[i] = vector.New(t, 1)
	}
	return out
}

// Open fires the BEFORE STATEMENT triggers and opens the input.
func (n *Insert) Open() error {
	n.done, n.started = false, n.env.Txn.Command()
	if err := n.writer.begin(); err != nil {
		return err
	}
	if n.writer.named.bulk = nil; n.mayBulkLoad() {
		n.writer.named.beginBulkLoad()
	}
	if err := n.in.Open(); err != nil {
		return err
	}
	if n.skipper, n.rowsRead = nil, 0; n.Source != nil && n.writer.named.allows(skipInvalidRows) {
		n.skipper, _ = n.Source().(RowSkipper)
	}
	if n.writer.named.bulk == nil {
		return nil // the first batch of rows starts the observer
	}
	return n.observeLoad()
}

// updates reports whether the statement has ON CONFLICT DO UPDATE.
func (n *Insert) updates() bool {
	return n.node.Change.Conflict != nil && n.node.Change.Conflict.Update
}

// Next inserts rows until RETURNING has a batch or the input ends.
func (n *Insert) Next(int) (*vector.Batch, error) {
	for !n.done {
		b, err := n.in.Next(vector.Size)
		if err != nil {
			return nil, n.endBulkInsert(err)
		}
		if b == nil {
			n.done = true
			if err := n.endBulkInsert(n.writer.named.finishBulkLoad()); err != nil {
				return nil, err
			}
			if err := n.writer.named.endObserver(true); err != nil {
				return nil, err
			}
			if err := n.writer.end(); err != nil {
				return nil, err
			}
			break
		}
		if err := n.batch(b); err != nil {
			return nil, n.endBulkInsert(err)
		}
		if err := n.env.Interrupt(); err != nil {
			return nil, n.endBulkInsert(err)
		}
		if out := n.writer.returning.take(); out != nil {
			return out, nil
		}
	}
	return nil, nil
}

// batch computes the values and defaults for an input batch, and inserts its rows.
func (n *Insert) batch(b *vector.Batch) error {
	// Compact the selected input rows: the k-th of them becomes row k of n.cols.
	sel := b.Selection(nil)
	// The observer creates a storage, so for a table that others can see it starts only once there are rows.
	if n.rowsRead == 0 && len(sel) > 0 && n.writer.named.bulk == nil {
		if err := n.observeLoad(); err != nil {
			return err
		}
	}
	for i, t := range n.writer.named.Table.Types {
		n.cols[i].Init(t, len(sel))
	}
	for _, i := range n.absent {
		for k := range sel {
			n.cols[i].SetNull(k)
		}
	}
	step := len(sel)
	if step > 1 && n.inTurn {
		step = 1
	}
	for from := 0; from < len(sel); from += step {
		rows := sel[from : from+step]
		for i, a := range n.node.Change.Full {
			v, err := n.values[i].Run(b, rows)
			if err != nil {
				return vector.WithoutRow(err)
			}
			n.cols[a.Column-1].Gather(from, v, rows)
		}
	}
	if err := n.prelock(len(sel)); err != nil {
		return err
	}
	if n.rowsRead < threshold.MinBulkInsertRows && n.rowsRead+len(sel) >= threshold.MinBulkInsertRows {
		n.beginBulkInsert()
	}
	if err := n.rows(sel); err != nil {
		return err
	}
	n.rowsRead += len(sel)
	if o := n.writer.named.observer; o != nil {
		return o.AddBatch(n.env.Context, n.cols)
	}
	return n.flushForeign()
}

// rows inserts the rows of n.cols, which come from the rows sel of the input batch.
func (n *Insert) rows(sel []int32) error {
	if n.loadsBatch(len(sel)) {
		done, err := n.loadBatch(len(sel))
		if err != nil {
			n.env.Row = int(sel[done])
		}
		return err
	}
	for i, r := range sel {
		if n.bulkInsert != nil {
			if err := n.nextBulkRow(i, int(r)); err != nil {
				return err
			}
		}
		if err := n.row(i); err != nil && !n.skip(i, err) {
			n.env.Row = int(r)
			return err
		}
	}
	return nil
}

// row routes, checks and inserts row i of n.cols.
func (n *Insert) row(i int) error {
	n.skippable = false
	t, err := n.writer.routeRow(n.cols, i)
	if err != nil {
		return err
	}
	if err := n.writer.flushFor(t); err != nil {
		return err
	}
	r := rowChange{event: desc.OnInsert, new: t.member.FromNamed(n.cols, i), i: i}
	n.skippable = n.skipper != nil && t.allows(skipInvalidRows)
	if skip, err := t.prepareInsert(&r, n.cols); skip || err != nil {
		return err
	}
	n.skippable = n.skippable && t.allows(checkBeforeWrite)
	for _, k := range t.foreignKeys {
		k.eager = n.skippable
	}
	if t.isForeign() {
		return n.insertForeign(t, r.new, i)
	}
	if n.conflict != nil {
		return n.upsert(t, r.new, i)
	}
	if _, err := t.insert(r.new, i, nil, false); err != nil {
		return err
	}
	n.skippable = false
	return n.afterInsert(t, r.new, i)
}

// afterInsert finishes an inserted row: it counts the row, runs the stages that follow the write, such as queuing AFTER
// ROW triggers, and computes RETURNING.
func (n *Insert) afterInsert(t *target, cols []*vector.Vector, i int) error {
	err := t.after(&rowChange{event: desc.OnInsert, new: cols, i: i, number: t.lastNumber})
	if err != nil || n.writer.returning.exprs == nil {
		return err
	}
	named := t.member.ToNamed(cols)
	return n.writer.returning.add(n.returningRow(t, named, i, t.lastNumber, false), i, rowVersion{}, rowVersion{cols: named, table: t.Table.Desc.OID, number: t.lastNumber})
}

// systemColumns returns the system columns of a table reference, such as ctid.
func systemColumns(t *logical.TableRef) []plan.Column {
	var list []plan.Column
	for _, c := range t.Cols {
		if c.Number < 0 {
			list = append(list, plan.Column{ID: c.ID, Typing: expr.Of(c.Type), Name: c.Name})
		}
	}
	return list
}

// returningRow returns the input of RETURNING for a new row: its columns followed by the system columns. As in
// PostgreSQL, xmax is not 0 if ON CONFLICT has updated the row. The result is valid until the next call.
func (n *Insert) returningRow(t *target, cols []*vector.Vector, i int, number uint64, updated bool) *vector.Batch {
	b := &n.returned
	if b.Cols, b.N = append(b.Cols[:0], cols...), i+1; n.system == nil {
		n.system = make([]*vector.Vector, len(n.node.Change.Table.Cols))
	}
	for k, c := range n.node.Change.Table.Cols {
		value := int64(0)
		switch {
		case c.Number >= 0:
			continue
		case c.Name == "ctid":
			value = table.CTID(number)
		case c.Name == "tableoid":
			value = int64(t.Table.Desc.OID)
		case c.Name == "xmin" || c.Name == "xmax" && updated:
			value = int64(uint32(n.env.Txn.XID()))
		}
		if n.system[k] == nil {
			n.system[k] = vector.Value(c.Type, value)
		}
		vector.Of[int64](n.system[k])[0] = value
		b.Cols = append(b.Cols, n.system[k])
	}
	return b
}

// Close abandons unfinished sorted writes and closes the input.
func (n *Insert) Close() {
	_ = n.writer.named.endObserver(false)
	if w := n.writer.named; w.bulk != nil {
		w.bulk.abandon()
		w.bulk = nil
	}
	if n.bulkInsert != nil {
		n.bulkInsert.Abandon()
		n.bulkInsert = nil
	}
	n.in.Close()
}
