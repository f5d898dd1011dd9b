package dml

import (
	"slices"

	"datapunk/catalog/desc"
	"datapunk/executor/op"
	"datapunk/executor/table"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// Merge is the operator for MERGE. It applies the first matching WHEN clause to each row of the join.
//
// The clause is chosen for the row as it was read. If locking reveals a concurrent update, the clause is chosen again
// for the latest version, among the NOT MATCHED clauses if the rows no longer match.
type Merge struct {
	*Modify
	whens  whenClauses
	counts budget.Counts // rows inserted, updated, deleted and skipped
	// hasSource tells a target row without a source row from a matched one, and rejoin tests the join condition again
	// after a concurrent update. Both are nil unless there is a WHEN NOT MATCHED BY SOURCE clause.
	hasSource *eval.Eval
	rejoin    *table.Recheck
	inserted  []*vector.Vector // the last inserted row
	batches   bool             // all clauses can be applied by mergeBatch
	chosen    []*whenClause    // there: the clause of each row, or nil
}

// NewMerge builds the operator for a MERGE node of a statement.
func NewMerge(env *op.Env, statement *plan.Plan, node *plan.Merge, in op.Operator, catalog Catalog) (*Merge, error) {
	spec := writeSpec{statement: statement, change: node.Change, row: node.Change.NewRow, indexes: node.Indexes,
		returned: node.Returning, out: node.Out, input: withAction(node.Input.Output(), node.Change)}
	spec.events, spec.columns = eventsOf(node.Change.Whens)
	c, err := newModify(env, catalog, spec, in, node.Input, int(node.Mark), node.Old, node.Recheck)
	if err != nil {
		return nil, err
	}
	c.inMerge = true
	m := &Merge{Modify: c}
	if node.Rejoin != nil {
		if m.hasSource, err = eval.Compile(node.Change.HasSource, c.layout, env.Env); err != nil {
			return nil, err
		}
		if m.rejoin, err = table.NewRecheck(c.writer.hierarchy, node.Rejoin, c.layout, c.mark, env.Env); err != nil {
			return nil, err
		}
	}
	if m.whens, err = compileClauses(env, node.Change.Whens, c.layout); err != nil {
		return nil, err
	}
	for i := range m.whens {
		w := &m.whens[i]
		if w.Command == logical.Update {
			for k, a := range w.Set {
				w.keys = c.appendIfKey(w.keys, a.Column, a.Expr, w.values[k])
			}
		}
		if w.policies, err = newPolicyChecks(env, c.writer.named.Table.Desc, w.Guards, c.layout); err != nil {
			return nil, err
		}
	}
	m.batches = m.hasSource == nil && m.mark >= 0 && sliceutil.All(m.whens, whenClause.appliesByBatch)
	return m, nil
}

// Open fires the BEFORE STATEMENT triggers and opens the input.
func (m *Merge) Open() error {
	m.postponed.reset()
	m.done, m.inputDone, m.started = false, false, m.env.Txn.Command()
	if err := m.writer.begin(); err != nil {
		return err
	}
	return m.in.Open()
}

// Next merges rows until RETURNING has a batch or the input ends.
func (m *Merge) Next(int) (*vector.Batch, error) {
	for !m.done {
		if m.inputDone {
			return m.finish()
		}
		b, err := m.in.Next(vector.Size)
		if err != nil {
			return nil, err
		}
		if m.inputDone = b == nil; m.inputDone {
			return m.finish()
		}
		if err := m.prelock(b); err != nil {
			return nil, err
		}
		done, err := m.mergeBatch(b)
		if err != nil {
			return nil, err
		}
		for k := done; k < b.Rows(); k++ {
			if err := m.mergeRow(m.oneRow(b, b.Row(k))); err != nil {
				return nil, err
			}
		}
		if err := m.env.Interrupt(); err != nil {
			return nil, err
		}
		if out := m.writer.returning.take(); out != nil {
			return out, nil
		}
	}
	return nil, nil
}

// mergeRow applies the WHEN clauses to one row of the join of source and target. If a concurrent change to the target
// row means that the two no longer match, each is treated as unmatched.
func (m *Merge) mergeRow(row *vector.Batch) error {
	if m.mark < 0 || row.Cols[m.mark].Null(0) {
		return m.unmatched(row)
	}
	hasSource, err := satisfies(row, m.hasSource)
	if err != nil {
		return err
	}
	if matched, err := m.changeTarget(row, hasSource); matched || !hasSource || err != nil {
		return err
	}
	return m.unmatched(row)
}

// setAction puts the value of merge_action() after the input's columns.
func (m *Merge) setAction(row *vector.Batch, action string) {
	if m.change.Action != 0 {
		row.Cols = append(row.Cols[:len(m.input)], vector.Value(types.Text, action))
	}
}

// changeTarget applies a WHEN clause to a row of the target table, and reports whether that row still matches the
// source row.
func (m *Merge) changeTarget(row *vector.Batch, matched bool) (bool, error) {
	var h lockedRow
	for {
		kind := logical.NotMatchedBySource
		if matched {
			kind = logical.Matched
		}
		w, err := m.whens.first(row, kind)
		if err != nil {
			return matched, err
		}
		if w == nil || w.Command == logical.Select {
			m.counts[3]++
			return matched, nil
		}
		if err := w.policies.check(row, 0); err != nil {
			return matched, err
		}
		strong := w.Command == logical.Delete || w.keys.mayChange(row)
		if h.state == rowUpdated { // the row is already locked, but perhaps too weakly
			if strong {
				err = m.env.Txn.LockRow(m.env.Context, h.key, kv.Exclusive|kv.Writing, kv.Wait{Timeout: m.env.LockTimeout})
			}
		} else {
			h, err = m.lockRow(row, strong)
			switch {
			case err != nil || h.state == rowUnchanged:
			case h.state == rowUpdated:
				if matched && m.rejoin != nil {
					if matched, err = m.rejoin.Row(m.env.Txn, row, h.key, h.value); err != nil {
						return false, err
					}
				}
				continue
			case h.state == rowGone:
				return false, nil
			default:
				err = errMergedTwice()
			}
		}
		if err != nil {
			return matched, err
		}
		if m.update = w.Command == logical.Update; !m.update {
			m.counts[2]++
			m.setAction(row, "DELETE")
			return matched, m.deleteRow(row, h)
		}
		m.counts[1]++
		m.setAction(row, "UPDATE")
		return matched, m.updateRow(row, h, w.columns, w.values)
	}
}

func errMergedTwice() error {
	return pgerr.New(pgerr.CardinalityViolation, "MERGE command cannot affect row a second time").
		WithHint("Ensure that not more than one source row matches any one target row.")
}

// unmatched applies the WHEN NOT MATCHED clauses to a source row.
func (m *Merge) unmatched(row *vector.Batch) error {
	w, err := m.whens.first(row, logical.NotMatchedByTarget)
	if err != nil {
		return err
	}
	if w == nil || w.Command == logical.Select {
		m.counts[3]++
		return nil
	}
	list := m.writer.named.Table.Types
	if !m.reuse || m.inserted == nil || m.writer.route != nil {
		m.inserted = newRow(list)
	}
	fresh := m.inserted
	for k, v := range fresh {
		v.Init(list[k], 1)
		v.SetNull(0)
	}
	for k, e := range w.values {
		v, err := e.Run(row, firstRow)
		if err != nil {
			return vector.WithoutRow(err)
		}
		fresh[w.columns[k]-1].Set(0, v, 0)
	}
	m.counts[0]++
	to, err := m.writer.routeRow(fresh, 0)
	if err != nil {
		return err
	}
	if to.isForeign() {
		return pgerr.Newf(pgerr.FeatureNotSupported, "cannot execute MERGE on relation \"%s\"", to.Table.Desc.Name).
			WithDetail("This operation is not supported for foreign tables.")
	}
	r := rowChange{event: desc.OnInsert, new: to.member.FromNamed(fresh, 0)}
	if skip, err := to.prepareInsert(&r, fresh); skip || err != nil {
		return err
	}
	if err := to.write(&r, nil); err != nil || m.writer.returning.exprs == nil {
		return err
	}
	m.setAction(row, "INSERT")
	system := map[string]int64{"ctid": table.CTID(to.lastNumber), "tableoid": int64(to.Table.Desc.OID), "xmin": int64(uint32(m.env.Txn.XID()))}
	for _, c := range m.change.Table.Cols {
		if p, read := m.layout[c.ID]; read && c.Number < 0 {
			row.Cols[p] = vector.Value(c.Type, system[c.Name])
		}
	}
	inserted := to.version(r.new, r.number)
	return m.writer.returning.add(&vector.Batch{N: 1, Cols: slices.Concat(inserted.cols, row.Cols)}, 0, rowVersion{}, inserted)
}

// Usage implements op.Reporter, for EXPLAIN ANALYZE.
func (m *Merge) Usage() budget.Usage { return budget.Usage{Kind: budget.Merge, Rows: m.counts} }
