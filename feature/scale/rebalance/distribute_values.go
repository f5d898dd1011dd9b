package rebalance

import (
	"errors"
	"slices"

	"datapunk/catalog"
	"datapunk/executor/table"
	"datapunk/kv"
	"datapunk/kv/shard"
	"datapunk/kv/shard/placement"
	"datapunk/types"
)

// These limit a transaction of relocateValues, and so how long it locks rows.
const (
	relocateRows  = 1024
	relocateBytes = 1 << 20
)

// relocateValues gives the large values of staged tables ids in their rows' buckets. Writers do that for the rows that they change.
// It writes no notes, so logical decoding sees no change.
func (d *distributor) relocateValues(staging uint32) error {
	m := d.db.Placement()
	if c := m.Colocation(staging); c == nil || !pinned(c) {
		return nil
	}
	for _, rule := range m.Rules(staging) {
		for span := rule.Storage.Span(); rule.Overflow && span.Start != nil; {
			var next []byte
			err := d.whileBusy(func() error {
				return d.update(func(t *shard.Txn, w catalog.Writer) (err error) {
					next, err = d.relocatePage(t, w, rule, span)
					return err
				})
			})
			if err != nil {
				return err
			}
			span.Start = next
		}
	}
	return nil
}

// relocatePage handles the first rows of a span, and returns the start of the rest, or nil.
func (d *distributor) relocatePage(t *shard.Txn, w catalog.Writer, rule *placement.Rule, span kv.Span) (next []byte, _ error) {
	if err := t.LockRelation(d.ctx, d.lockID(types.OID(rule.Table)), kv.RowExclusive, kv.Wait{}); err != nil {
		return nil, err
	} else if err := w.Refresh(); err != nil {
		return nil, err
	}
	r := w.Snapshot().Relation(types.OID(rule.Table))
	if r == nil || kv.StorageID(r.Storage) != rule.Storage || !t.Txn.HasOverflow(rule.Storage) { // all its rows are in the node's own store
		return nil, nil
	}
	opened, err := table.Open(r, w.Snapshot())
	if err != nil {
		return nil, err
	}
	var rows kv.Batch
	scan := t.LatestScan(span, kv.ScanOptions{Limit: relocateRows})
	defer scan.Close()
	if err := scan.Next(d.ctx, &rows, relocateRows); err != nil {
		return nil, err
	}
	var wait kv.Wait
	for i, size := 0, 0; i < rows.Len() && size < relocateBytes; i++ {
		key, before := rows.Key(i), size
		for _, p := range opened.Pointers(rows.Value(i)) {
			if rule.ValueID(p.ID, key) != p.ID {
				size += p.Size
			}
		}
		if size > before {
			if err := d.relocateRow(t, opened, key, wait); errors.Is(err, kv.ErrSkipped) {
				break
			} else if err != nil {
				return nil, err
			}
			wait.Policy = kv.Skip // waiting while it holds a row could make a writer the victim of a deadlock
		}
		next = slices.Concat(key, []byte{0})
	}
	return next, nil
}

func (d *distributor) relocateRow(t *shard.Txn, of *table.Table, key []byte, wait kv.Wait) error {
	if err := t.LockRow(d.ctx, key, kv.NoKeyExclusive, wait); err != nil {
		return err
	}
	latest, err := t.Latest(d.ctx, key)
	if err != nil || !latest.Found {
		return err
	}
	row, pointers := slices.Clone(latest.Value), map[int16]table.Pointer{}
	for column, old := range of.Pointers(row) {
		if pointers[column], err = of.Follow(t, key, column, old); err == nil && pointers[column] != old {
			err = t.Delete(of.ValueKey(old.ID), nil)
		}
		if err != nil {
			return err
		}
	}
	if row, err = of.Externalize(t, key, row, pointers, t.Put); err != nil {
		return err
	}
	return t.Put(key, row)
}
