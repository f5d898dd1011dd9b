package flow

import (
	"bytes"
	"errors"

	"datapunk/executor/op"
	"datapunk/executor/table"
	"datapunk/internal/optimization"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/types/vector"
)

// LockRows implements FOR UPDATE and the other locking clauses. It locks one row at a time, so that it never locks more
// rows than its consumer requests. A row that changed while its lock was awaited is rechecked and, if it still
// qualifies, returned in its latest version.
type LockRows struct {
	env     *op.Env
	node    *plan.LockRows
	in      op.Operator
	marks   []int
	recheck []*table.Recheck
	tables  []*table.Hierarchy
	trail   table.RowTracker

	batch *vector.Batch // input rows being locked
	at    int
	fresh *vector.Batch // the latest version of a changed row, to be returned next
	out   vector.Batch
	sel   []int32
	key   []byte
	last  [][]byte // keys of the last row returned
}

// Current supports WHERE CURRENT OF. For the last row returned, it returns the storage key of the row that was locked
// in the ith locked table, or nil if there is none.
func (l *LockRows) Current(i int) []byte {
	if i >= len(l.last) {
		return nil
	}
	return l.last[i]
}

// remember records the keys of the last row returned, for WHERE CURRENT OF.
func (l *LockRows) remember(b *vector.Batch) *vector.Batch {
	r := b.Row(b.Rows() - 1)
	if l.last = l.last[:0]; l.env.RunsToCompletion { // it is no cursor
		return b
	}
	for _, p := range l.marks {
		if v := b.Cols[p]; v.Null(r) {
			l.last = append(l.last, nil)
		} else {
			l.last = append(l.last, bytes.Clone(v.Bytes(r)))
		}
	}
	return b
}

// NewLockRows returns a LockRows that locks the table rows behind each row of in.
func NewLockRows(env *op.Env, node *plan.LockRows, in op.Operator, catalog table.Catalog) (*LockRows, error) {
	l := &LockRows{env: env, node: node, in: in}
	layout := eval.Layout(plan.Layout(node.Input.Output()))
	for _, k := range node.Locks {
		p, ok := layout[k.Mark]
		if !ok {
			return nil, pgerr.Internal("row mark of %s is not at hand", k.Alias)
		}
		t, err := table.Open(k.Table, catalog)
		if err != nil {
			return nil, err
		}
		f := table.OpenHierarchy(t, catalog)
		r, err := table.NewRecheck(f, k.Recheck, layout, p, env.Env)
		if err != nil {
			return nil, err
		}
		l.marks, l.recheck, l.tables = append(l.marks, p), append(l.recheck, r), append(l.tables, f)
	}
	return l, nil
}

// Open opens the input.
func (l *LockRows) Open() error {
	l.batch, l.fresh = nil, nil
	return l.in.Open()
}

// Next returns rows once they are locked.
func (l *LockRows) Next(budget int) (*vector.Batch, error) {
	for {
		if row := l.fresh; row != nil {
			l.fresh = nil
			return l.remember(row), nil
		}
		if l.batch == nil {
			b, err := l.in.Next(budget)
			if b == nil || err != nil {
				return nil, err
			}
			l.batch, l.at = b, 0
		}
		l.sel = l.sel[:0]
		for ; l.at < l.batch.Rows() && l.fresh == nil; l.at++ {
			r := l.batch.Row(l.at)
			row, keep, err := l.lock(l.batch, r)
			switch {
			case err != nil:
				return nil, err
			case !keep:
			case row != nil:
				l.fresh = row
			default:
				l.sel = append(l.sel, int32(r))
			}
		}
		l.out = vector.Batch{Cols: l.batch.Cols, N: l.batch.N, Sel: l.sel}
		if l.at >= l.batch.Rows() {
			l.batch = nil
		}
		if len(l.sel) > 0 {
			return l.remember(&l.out), nil
		}
	}
}

// lock locks the table rows from which row r of b was made. keep is false if the row must be skipped. The result row is
// its new version if one of those table rows has changed.
func (l *LockRows) lock(b *vector.Batch, r int) (row *vector.Batch, keep bool, err error) {
	ctx := l.env.Context
	l.env.Txn.XID() // assigns the ID by which other transactions identify the lock holder
	for i, k := range l.node.Locks {
		v := b.Cols[l.marks[i]]
		if v.Null(r) {
			continue // the null side of an outer join
		}
		l.key = append(l.key[:0], v.Bytes(r)...)
		key := l.key
		for l.trail.Begin(key, &l.env.Overtaken.Departures); ; {
			err := l.trail.Lock(ctx, l.env.Txn, l.env.View, key, kv.Strength(k.Strength), kv.Wait{Policy: kv.WaitPolicy(k.Wait), Timeout: l.env.LockTimeout})
			switch {
			case errors.Is(err, kv.ErrSkipped):
				return nil, false, nil
			case errors.Is(err, kv.ErrLockNotAvailable):
				return nil, false, pgerr.Newf(pgerr.LockNotAvailable, "could not obtain lock on row in relation \"%s\"", k.Table.Name)
			case err != nil:
				return nil, false, err
			}
			if l.trail.AtStart() && l.env.Uses(optimization.UnchangedRow) && l.env.View.Unchanged(key) {
				break
			}
			latest, err := l.trail.Latest(ctx, l.env.Txn, l.env.View, key)
			if err != nil {
				return nil, false, err
			}
			changed := l.trail.Changed(l.env.View, latest)
			if latest.Own && changed { // this transaction changed it after the statement's snapshot
				return nil, false, nil
			}
			if latest.Own || latest.Found && !changed {
				break
			}
			if latest.Found && kv.Strength(k.Strength) == kv.KeyShare {
				// FOR KEY SHARE returns the version that was read, as long as its unique keys are unchanged.
				seen, found, err := l.env.View.Get(ctx, key)
				if err != nil {
					return nil, false, err
				}
				if found {
					t, err := l.tables[i].Of(key)
					if err != nil {
						return nil, false, err
					}
					if same, err := t.SameKeys(l.env.Txn, seen, latest.Value); err != nil {
						return nil, false, err
					} else if same {
						break
					}
				}
			}
			if !l.env.ReadCommitted {
				return nil, false, kv.ErrWriteConflict
			}
			if !latest.Found {
				if latest.Moved == nil {
					return nil, false, nil
				}
				if err := table.MovedPartitionError(key, latest.Moved); err != nil {
					return nil, false, err
				}
				key = append([]byte(nil), latest.Moved...)
				l.env.Overtaken.Followed.Add(1)
				continue
			}
			if row == nil {
				row = table.Constants(b, r)
			}
			l.env.Overtaken.Rechecked.Add(1)
			if pass, err := l.recheck[i].Row(l.env.Txn, row, key, latest.Value); !pass || err != nil {
				return nil, false, err
			}
			break
		}
	}
	return row, true, nil
}

// Close closes the input.
func (l *LockRows) Close() { l.in.Close() }
