package dml

import (
	"bytes"
	"slices"

	"datapunk/internal/optimization"
	"datapunk/internal/sliceutil"
	"datapunk/internal/threshold"
	"datapunk/sql/eval"
	"datapunk/sql/logical"
	"datapunk/types/vector"
)

// appliesByBatch reports whether a clause's condition and values can be evaluated for a whole batch before its rows are locked.
func (w whenClause) appliesByBatch() bool {
	return w.keys == nil && w.policies == nil && (w.Cond == nil || evaluatesByBatch(w.Cond)) &&
		sliceutil.All(w.Set, func(a logical.Assign) bool { return evaluatesByBatch(a.Expr) })
}

// mergeBatch is changeBatch for MERGE into a table without partitions or children. It chooses the clauses and evaluates their
// values for the whole batch, and then writes the rows in order. It returns how many leading rows it has done.
func (m *Merge) mergeBatch(b *vector.Batch) (done int, err error) {
	t := m.writer.named
	if !m.batches || b.Rows() < threshold.MinBatchChangeRows || m.writer.route != nil || !m.env.Uses(optimization.BatchMerge) ||
		!m.changesInPlace(t, b.Rows()) || !m.chooseClauses(b) {
		return 0, nil
	}
	for marks := b.Cols[m.mark]; done < b.Rows(); done++ {
		if done == b.Rows()/2 && m.env.FallsBack(optimization.BatchMerge) {
			break
		}
		i := b.Row(done)
		w := m.chosen[i]
		if w == nil || w.Command == logical.Select {
			m.counts[3]++
			continue
		}
		r := w.change
		if r.i = i; w.Command == logical.Insert {
			m.counts[0]++
			if _, err := t.prepareInsert(&r, r.new); err != nil {
				return done, err
			} else if err := t.write(&r, nil); err != nil {
				return done, err
			}
			continue
		}
		key := marks.Bytes(i)
		if !bytes.HasPrefix(key, t.Table.Prefix) {
			break
		} else if locked, err := m.lockUnchanged(key, w.Command == logical.Delete); !locked {
			return done, err
		} else if written, err := m.writeInPlace(t, &r, key); !written {
			return done, err
		} else if w.Command == logical.Update {
			m.counts[1]++
		} else {
			m.counts[2]++
		}
	}
	return done, nil
}

// chooseClauses sets m.chosen, and the change of each chosen clause. It reports false if an expression fails for any row. That
// error is left to the evaluation in the order of the rows.
func (m *Merge) chooseClauses(b *vector.Batch) bool {
	m.chosen = slices.Grow(m.chosen[:0], b.N)[:b.N]
	clear(m.chosen)
	old, marks, all := m.inputColumns(b), b.Cols[m.mark], b.Selection(nil)
	rows := make([]int32, 0, len(all))
	for k := range m.whens {
		w := &m.whens[k]
		rows = rows[:0]
		for _, i := range all {
			if m.chosen[i] == nil && marks.Null(int(i)) == (w.Match == logical.NotMatchedByTarget) {
				rows = append(rows, i)
			}
		}
		var err error
		if w.cond != nil {
			if rows, err = eval.Filter([]*eval.Eval{w.cond}, b, rows, rows); err != nil {
				return false
			}
		}
		for _, i := range rows {
			m.chosen[i] = w
		}
		if len(rows) > 0 && w.Command != logical.Select && !m.evaluateChange(w, b, rows, old) {
			return false
		}
	}
	return true
}

// evaluateChange sets the change of a clause for some rows of a batch, and reports whether no expression has failed.
func (m *Merge) evaluateChange(w *whenClause, b *vector.Batch, rows []int32, old []*vector.Vector) bool {
	r := rowChange{event: mergeActions[w.Command].event, old: old}
	switch w.Command {
	case logical.Insert:
		r.old, r.new = nil, sliceutil.Map(m.writer.named.Table.Types, vector.NullConst)
	case logical.Update:
		r.new, r.columns = slices.Clone(old), w.columns
	}
	for k, e := range w.values {
		v, err := e.Run(b, rows)
		if err != nil {
			return false
		}
		r.new[w.columns[k]-1] = v
	}
	w.change = r
	return true
}
