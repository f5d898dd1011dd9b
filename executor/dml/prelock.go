package dml

import (
	"context"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

// prelocker is a transaction whose row locks may cost a round trip each (shard.Txn).
type prelocker interface {
	Prelocks(kv.StorageID) bool
	LockOnRead(kv.StorageID, kv.Strength)
	Prelock(context.Context, *kv.Batch, kv.Strength) error
}

// minPrelock is the smallest batch whose rows are locked together.
const minPrelock = 4

// prelocker returns nil unless a batch should be locked ahead. A trigger might skip or change its rows.
func (w *Writer) prelocker(rows int) prelocker {
	if rows < minPrelock || w.fires != nil && w.fires.list != nil {
		return nil
	}
	if p, ok := kv.As[prelocker](w.env.Txn); ok && p.Prelocks(w.Table.Storage()) {
		return p
	}
	return nil
}

// prelock locks the primary keys of the new rows.
func (n *Insert) prelock(rows int) error {
	t := n.writer.Table
	p := n.writer.prelocker(rows)
	if p == nil || t.Primary == nil || t.Desc.Partition != nil || n.conflict != nil || n.writer.bulk != nil {
		return nil
	}
	var keys kv.Batch
	var key []byte
	for i := range rows {
		key = t.RowKey(append(key[:0], t.Prefix...), n.cols, i, 0)
		keys.Append(key, nil)
	}
	return p.Prelock(n.env.Context, &keys, kv.Exclusive)
}

// prelock locks the rows that a batch marks.
func (c *Change) prelock(b *vector.Batch) error {
	p := c.writer.prelocker(b.Rows())
	if p == nil || c.mark < 0 || c.writer.isForeign() || len(c.writer.Table.Desc.Children) > 0 {
		return nil
	}
	var keys kv.Batch
	for k := range b.Rows() {
		if marks, i := b.Cols[c.mark], b.Row(k); !marks.Null(i) {
			keys.Append(marks.Bytes(i), nil)
		}
	}
	return p.Prelock(c.env.Context, &keys, lockStrength(c.strong))
}

func lockStrength(changesKey bool) kv.Strength {
	if changesKey {
		return kv.Exclusive | kv.Writing
	}
	return kv.NoKeyExclusive | kv.Writing
}

// locksWhatItReads reports whether a change's input is one lookup by a unique key, which returns the row if it finds one.
func locksWhatItReads(input plan.Node) bool {
	s, ok := input.(*plan.Scan)
	return ok && s.Unique && len(s.Filter)+len(s.Ranges) == 0 && !slices.ContainsFunc(s.Conds, mayRead)
}

// mayRead reports whether an expression may run a query.
func mayRead(e expr.Expr) bool {
	return expr.HasSubquery(e) || expr.Calls(e, func(f *function.Func) bool { return f.OID >= desc.FirstUser })
}

// nextInput returns the next rows to change. A lookup in another store locks its row in the same call.
func (c *Change) nextInput() (*vector.Batch, error) {
	if c.lookup {
		if p, ok := kv.As[prelocker](c.env.Txn); ok {
			p.LockOnRead(c.writer.Table.Storage(), lockStrength(c.strong))
			defer p.LockOnRead(0, 0)
		}
	}
	return c.in.Next(vector.Size)
}
