package dml

import (
	"bytes"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/executor/table"
	"datapunk/internal/optimization"
	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/vector"
)

// lockAhead batches foreign key checks whose referenced rows are stored remotely, where each lookup would cost a round
// trip. It locks the referenced keys of the upcoming checks together, and records in k.present those that exist. The
// checks of all other keys run as usual. It implements eventQueue.batch.
func (k *foreignKey) lockAhead(events *vector.Batch) (done bool, err error) {
	ctx, txn := k.env.Context, k.env.Txn
	p := table.PrelockerOf(txn, kv.StorageID(k.target.table.Storage))
	if k.present = nil; p == nil || !k.env.Uses(optimization.RemotePrelock) || k.env.Session.MayLook(k.target.table) != nil {
		return false, nil
	}
	places, keys := map[string]*referencedIndex{}, map[*referencedIndex][][]byte{}
	var entries, locks table.Locks
	for i := range events.N {
		key, err := k.target.find(table.Constants(events, i).Cols)
		if err != nil {
			return false, unlessRowError(err)
		} else if key == nil || places[string(key)] != nil {
			continue
		}
		at, key := k.target.lastIndex, bytes.Clone(key)
		places[string(key)], keys[at] = at, append(keys[at], key)
		if locks.Add(kv.KeyShare, key); !bytes.HasPrefix(key, at.rows) {
			entries.Add(kv.KeyShare, key)
		}
	}
	peeked, err := p.Peek(ctx, &entries.Batch)
	if peeked == nil {
		return false, err
	}
	for key, entry := range peeked { // lock the rows too, as lockKey does
		if k.target.lastIndex = places[key]; entry.Found {
			locks.Add(kv.KeyShare, k.target.rowKey([]byte(key), entry.Value))
		}
	}
	locked, err := p.Prelock(ctx, &locks.Batch)
	if locked == nil {
		return false, err
	}
	k.present = map[string]bool{}
	record := func(key, _ []byte) {
		latest := locked[string(key)]
		k.present[string(key)] = latest.Found && (bytes.HasPrefix(key, places[string(key)].rows) || bytes.Equal(latest.Value, peeked[string(key)].Value))
	}
	if k.target.route != nil || txn.Options().Isolation == kv.ReadCommitted {
		for key := range places {
			record([]byte(key), nil)
		}
		return false, nil
	}
	view, err := txn.View(ctx) // the key must be in the snapshot, as in lookUp
	if err != nil {
		return false, err
	}
	defer view.Close()
	for _, list := range keys {
		if err := view.GetEach(ctx, list, record); err != nil {
			return false, err
		}
	}
	return false, nil
}

// lockedAhead reports whether the check of a referenced key can be skipped, because lockAhead has found and locked the
// key, and the transaction has neither written nor unlocked it since.
func (k *foreignKey) lockedAhead(vals []*vector.Vector) (bool, error) {
	if k.present == nil {
		return false, nil
	}
	key, err := k.target.find(vals)
	if err != nil || !k.present[string(key)] {
		return false, unlessRowError(err)
	}
	if p, ok := kv.As[table.Prelocker](k.env.Txn); !ok || !p.Prelocked(key) {
		return false, nil
	}
	k.target.count(true)
	return true, nil
}

// batchesAction reports whether a referential action, such as ON DELETE CASCADE, should run as one statement for many
// keys, to save round trips to a referencing table that is stored remotely. Batching changes the order of events, so it
// is ruled out if a trigger, rule or other foreign key could observe that order.
func (w *tableWriter) batchesAction(child *desc.Relation, def *desc.ForeignKey) bool {
	if !w.env.Uses(optimization.RemotePrelock) {
		return false
	}
	if table.PrelockerOf(w.env.Txn, kv.StorageID(child.Storage)) == nil || w.triggers != nil || def.Deferrable || def.Guard ||
		w.env.Session.IsDeferred(constraintOf(def, w.Table)) {
		return false
	}
	var ordered func(*desc.Relation) bool
	ordered = func(r *desc.Relation) bool {
		return r.OID == def.Target || slices.ContainsFunc(r.Children, func(oid types.OID) bool { return ordered(w.catalog.Relation(oid)) })
	}
	return !ordered(child) && !w.reachesTrigger(child, map[types.OID]bool{}) && !w.reachesTrigger(w.Table.Desc, map[types.OID]bool{}) &&
		!slices.ContainsFunc(child.ForeignKeys, func(f desc.ForeignKey) bool { return f.Target == def.Target && f.OID != def.OID })
}

// reachesTrigger reports whether a table, or one that references it at any depth, has a trigger or rule. seen has the tables
// that were already visited.
func (w *tableWriter) reachesTrigger(r *desc.Relation, seen map[types.OID]bool) bool {
	if r == nil || seen[r.OID] {
		return false
	}
	seen[r.OID] = true
	return len(r.Triggers)+len(r.Rules) > 0 ||
		slices.ContainsFunc(slices.Concat(r.Children, r.References), func(oid types.OID) bool { return w.reachesTrigger(w.catalog.Relation(oid), seen) })
}

// oldKeys returns the parameters of a batched referential action: the old key of each event, which is its last width
// values. It pads them to threshold.ActionBatchKeys keys by repeating the last, so that one plan serves batches of all sizes.
func oldKeys(events *vector.Batch, width int) (params []*vector.Vector) {
	for i := range threshold.ActionBatchKeys {
		vals := table.Constants(events, min(i, events.N-1)).Cols
		params = append(params, vals[len(vals)-width:]...)
	}
	return params
}
