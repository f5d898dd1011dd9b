package dml

import (
	"encoding/binary"
	"errors"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/executor/table"
	"datapunk/internal/optimization"
	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/rowcodec"
	"datapunk/types/vector"
)

// evaluatesByBatch reports whether a SET expression can be evaluated for a whole batch before its rows are locked: the
// evaluation has no side effects, and computes no strings or arrays, whose size for a batch would be unbounded.
func evaluatesByBatch(e expr.Expr) bool {
	ok := !logical.Observable(e)
	expr.Walk(e, func(e expr.Expr) bool {
		switch e.(type) {
		case *expr.Column, *expr.Const, *expr.Param:
		default:
			cast, isCast := e.(*expr.Cast)
			ok = ok && (e.Type().Phys != types.Bytes || isCast && cast.Method == expr.Relabel) && !mayRunQueries(e)
		}
		return ok
	})
	return ok
}

// changeBatch is the vectorized fast path of UPDATE and DELETE (the wholeBatch shortcut): it evaluates SET once for the
// whole batch, and changes the rows without copying them out of it. It returns how many leading rows it has changed. It
// stops at the first row that another transaction has locked or may have changed, that leaves its partition, or whose
// table needs row-by-row processing. The caller continues from there row by row.
func (c *Modify) changeBatch(b *vector.Batch) (done int, err error) {
	id := optimization.BatchDelete
	if c.update {
		id = optimization.BatchUpdate
	}
	if b.Rows() < threshold.MinBatchChangeRows || c.mark < 0 || c.update && !c.batchSet || !c.env.Uses(id) {
		return 0, nil
	}
	marks := b.Cols[c.mark]
	r := rowChange{event: c.event(), columns: c.change.Columns}
	var current *target
	for ; done < b.Rows(); done++ {
		r.i = b.Row(done)
		if marks.Null(r.i) || table.ForeignMarked(marks.Bytes(r.i)) != 0 {
			break
		}
		key := marks.Bytes(r.i)
		t, err := c.targetOf(key)
		if err != nil {
			return done, err
		}
		if t != current && !c.changesInPlace(t, b.Rows()) {
			break
		}
		current = t
		if locked, err := c.lockUnchanged(key, c.exclusive); !locked {
			return done, err
		}
		if done == b.Rows()/2 && c.env.FallsBack(id) || done == 0 && !c.loadBatch(&r, b) {
			c.env.Txn.UnlockLast()
			break
		}
		if written, err := c.writeInPlace(t, &r, key); !written {
			return done, err
		}
	}
	return done, nil
}

// lockUnchanged locks a row, unless another transaction has locked it or it may have changed since it was read.
func (c *Modify) lockUnchanged(key []byte, strong bool) (locked bool, err error) {
	err = c.env.Txn.LockRow(c.env.Context, key, lockStrength(strong), kv.Wait{Policy: kv.Skip})
	if errors.Is(err, kv.ErrSkipped) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	if locked = c.env.View.Unchanged(key); !locked {
		c.env.Txn.UnlockLast()
	}
	return locked, nil
}

// writeInPlace updates or deletes a locked row of a batch, unless its new version belongs in another partition.
func (c *Modify) writeInPlace(t *target, r *rowChange, key []byte) (written bool, err error) {
	if r.event == desc.OnUpdate {
		if stays, err := c.checkInPlace(t, r, key); !stays || err != nil {
			return false, err
		}
	}
	c.claimCommand()
	t.inlineKey = append(t.inlineKey[:0], key...) // changesInPlace has ruled out large values
	err = t.write(r, key)
	return err == nil, err
}

// changesInPlace reports whether the fast path changeBatch can handle the rows of a table. All its stages must allow
// that, the input batch must hold complete rows, and locking a row must not cost a network round trip.
func (c *Modify) changesInPlace(t *target, rows int) bool {
	return t.allows(wholeBatch|skipReread) && (c.inMerge || t.allows(omitRowNumber)) && t.member.SameLayout() && c.inputSuffices(t) &&
		t.prelocker(rows) == nil && !c.env.Txn.HasOverflow(t.Table.Storage())
}

// loadBatch sets r.old and r.new to the columns of all rows of b. It reports false if a SET expression fails for any
// row. That row may never be updated, so the error is left to the evaluation under its lock.
func (c *Modify) loadBatch(r *rowChange, b *vector.Batch) bool {
	if r.old = c.inputColumns(b); !c.update {
		return true
	}
	r.new = slices.Clone(r.old)
	sel := b.Selection(nil)
	for k, e := range c.values {
		v, err := e.Run(b, sel)
		if err != nil {
			return false
		}
		r.new[r.columns[k]-1] = v
	}
	return true
}

// checkInPlace prepares one updated row for changeBatch: it fills in r.number and checks the new version against
// policies and constraints. It reports false if the new version belongs in another partition.
func (c *Modify) checkInPlace(t *target, r *rowChange, key []byte) (stays bool, err error) {
	if stays, err := t.inPartition(r.new, r.i); !stays || err != nil {
		return false, err
	}
	if t.Table.Desc.KeyedByNumber() {
		r.number = binary.BigEndian.Uint64(key[len(t.Table.Prefix):])
	} else {
		latest, err := c.env.Txn.Latest(c.env.Context, key)
		if err != nil {
			return false, err
		}
		header, ok := rowcodec.ReadHeader(latest.Value)
		if !ok {
			return false, kv.ErrCorrupt
		}
		r.number = header.Number
	}
	return true, t.run(checkPhase, r)
}

// event returns the kind of change that the current row undergoes.
func (c *Modify) event() desc.Fires {
	if c.update {
		return desc.OnUpdate
	}
	return desc.OnDelete
}
