package dml

import (
	"cmp"
	"errors"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/executor/asof"
	"datapunk/internal/optimization"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/sql/eval"
	"datapunk/types"
	"datapunk/types/rowcodec"
	"datapunk/types/vector"
)

// conflictAction is a compiled ON CONFLICT clause. Its expressions read the existing row followed by the excluded row.
type conflictAction struct {
	set      []*eval.Eval
	where    *eval.Eval
	indexes  []types.OID // the arbiter indexes of the named table
	any      bool
	width    int // the number of the table's columns
	layout   eval.Layout
	columns  []int16       // the columns that SET assigns
	policies *policyChecks // the row-level security checks of the existing row
}

// arbitersOf returns the indexes of a target in which a duplicate triggers ON CONFLICT.
func (n *Insert) arbitersOf(t *target) map[types.OID]bool {
	if t.arbiters == nil {
		t.arbiters = map[types.OID]bool{}
		for _, oid := range n.conflict.indexes {
			if t == n.writer.named {
				t.arbiters[oid] = true
				continue
			}
			for _, part := range t.Table.Desc.Indexes {
				if isPartitionOfIndex(n.writer.catalog, part, oid) {
					t.arbiters[part] = true
				}
			}
		}
	}
	return t.arbiters
}

// isPartitionOfIndex reports whether the index part is the partitioned index whole, or one of its descendants.
func isPartitionOfIndex(c Catalog, part, whole types.OID) bool {
	for part != 0 && part != whole {
		part = c.Relation(part).Index.Parent
	}
	return part == whole
}

// upsert inserts a row, or applies ON CONFLICT to the row that it conflicts with. Each attempt is a speculative
// insertion under a savepoint, which is rolled back on a conflict. It tries again if the conflicting row disappears
// before it is locked.
func (n *Insert) upsert(t *target, cols []*vector.Vector, i int) error {
	k := n.conflict
	t.upserts = n.updates()
	if done, err := n.resolveKnownConflict(i); done || err != nil {
		return err
	}
	for optimistic := n.env.Uses(optimization.OptimisticUpsert); ; optimistic = false {
		mark := n.env.Txn.Savepoint()
		t.optimistic = optimistic
		hit, err := t.insert(cols, i, n.arbitersOf(t), k.any)
		t.optimistic = false
		contended := optimistic && errors.Is(err, kv.ErrSkipped)
		if err != nil && !contended {
			return err
		}
		if hit == nil && !contended {
			return n.afterInsert(t, cols, i)
		}
		if err := n.env.Txn.RollbackTo(mark); err != nil {
			return err
		}
		if contended {
			continue
		}
		if !n.node.Change.Conflict.Update {
			return n.checkIgnoredConflict(cmp.Or(hit.partition, t.member.Desc), hit.key)
		}
		holder, err := n.writer.conflictTarget(t, hit)
		if err != nil {
			return err
		}
		again, err := n.updateConflicting(holder, hit, i)
		if err != nil || !again {
			return err
		}
	}
}

// checkIgnoredConflict handles DO NOTHING. Above READ COMMITTED, a conflict with a row that the snapshot cannot see is
// a serialization failure.
func (n *Insert) checkIgnoredConflict(in *desc.Relation, key []byte) error {
	if n.env.ReadCommitted {
		return nil
	}
	latest, err := n.env.Txn.Latest(n.env.Context, key)
	if err != nil {
		return err
	}
	if latest.Found && n.unseen(in, latest) {
		return kv.ErrWriteConflict
	}
	return nil
}

// unseen reports whether another transaction has written a row after the snapshot. A partition is locked only when a row
// arrives, so it may have been compressed since the statement got its view.
func (n *Insert) unseen(in *desc.Relation, latest kv.Latest) bool {
	view := n.env.View
	if old, ok := view.(*asof.View); in.CopiedSince(uint64(view.Snapshot())) != nil && !(ok && old.Corrects(kv.StorageID(in.Storage))) {
		view = asof.New(n.env.Context, n.env.Txn, view, nil, []*desc.Relation{in}, &n.unseenWriters)
	}
	return !latest.Own && view.Changed(latest)
}

// updateConflicting applies DO UPDATE to a conflicting row. again is true if the conflict has disappeared, so that the
// insertion must be retried.
func (n *Insert) updateConflicting(t *target, hit *conflict, i int) (again bool, err error) {
	ctx, key := n.env.Context, hit.key
	strength := lockStrength(slices.ContainsFunc(n.conflict.columns, n.writer.named.isKey))
	if n.conflict.where != nil {
		strength &^= kv.Writing
	}
	if err := n.env.Txn.LockRow(ctx, key, strength, kv.Wait{Timeout: n.env.LockTimeout}); err != nil {
		return false, err
	}
	latest, err := n.env.Txn.Latest(ctx, key)
	if err != nil {
		return false, err
	}
	if holds, err := hit.stillConflicts(n.env, latest); !holds {
		n.env.Txn.UnlockLast()
		n.env.Overtaken.Retried.Add(1)
		return true, err
	}
	if latest.Own && latest.Command >= n.started {
		return false, pgerr.New(pgerr.CardinalityViolation, "ON CONFLICT DO UPDATE command cannot affect row a second time").
			WithHint("Ensure that no rows proposed for insertion within the same command have duplicate constrained values.")
	}
	if !n.env.ReadCommitted && n.unseen(t.member.Desc, latest) {
		return false, kv.ErrWriteConflict
	}
	k := n.conflict
	old, err := t.member.DecodeAll(t.env.Txn, latest.Value)
	if err != nil {
		return false, err
	}
	both := &vector.Batch{N: 1, Cols: slices.Clone(t.member.ToNamed(old))}
	for _, c := range n.cols {
		both.Cols = append(both.Cols, vector.NewConst(c, i))
	}
	if err := k.policies.check(both, 0); err != nil { // before any user expression sees the row
		return false, err
	}
	one := []int32{0}
	if k.where != nil {
		v, err := k.where.Run(both, one)
		if err != nil {
			return false, vector.WithoutRow(err)
		}
		if v.Null(0) || !vector.Of[bool](v)[v.Index(0)] {
			return false, nil
		}
		if err := n.env.Txn.LockRow(ctx, key, strength|kv.Writing, kv.Wait{}); err != nil {
			return false, err
		}
	}
	fresh := newRow(t.Table.Types)
	for c := range fresh {
		fresh[c].Set(0, old[c], 0)
	}
	for s, a := range n.node.Change.Conflict.Set {
		v, err := k.set[s].Run(both, one)
		if err != nil {
			return false, vector.WithoutRow(err)
		}
		fresh[t.member.Number(a.Column)-1].Set(0, v, 0)
	}
	h, _ := rowcodec.ReadHeader(latest.Value)
	r := rowChange{event: desc.OnUpdate, old: old, new: fresh, number: h.Number, columns: k.columns}
	if skip, err := t.before(&r); skip || err != nil {
		return false, err
	}
	if n.env.Txn.Command() != n.started {
		if latest, err := n.env.Txn.Latest(ctx, key); err != nil {
			return false, err
		} else if latest.Own && latest.Command > n.started {
			return false, modifiedByTrigger("updated")
		}
	}
	if err := t.run(computePhase, &r); err != nil {
		return false, err
	}
	switch fits, err := t.inPartition(fresh, 0); {
	case err != nil:
		return false, err
	case !fits && t == n.writer.named:
		return false, t.checkPartition(fresh, 0)
	case !fits:
		return false, pgerr.New(pgerr.FeatureNotSupported, "invalid ON UPDATE specification").
			WithDetail("The result tuple would appear in a different partition than the original tuple.")
	}
	if err := t.run(checkPhase, &r); err != nil {
		return false, err
	}
	if err := t.write(&r, key); err != nil || n.writer.returning.exprs == nil {
		return false, err
	}
	updated := t.version(fresh, h.Number)
	updated.locked = true
	return false, n.writer.returning.add(n.returningRow(t, updated.cols, 0, h.Number, true), 0, t.version(old, h.Number), updated)
}
