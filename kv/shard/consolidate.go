package shard

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"

	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/shard/placement"
)

// This file copies the rows of all groups into one store, for backups.

const (
	exportBytes    = 4 << 20 // per transaction
	exportAttempts = 5
	// directoryTag prefixes the records of the cluster's Raft groups, which package server/cluster/raftgroup stores in
	// kv.PlacementStorage.
	directoryTag = 'g'
)

// placedSpans returns the key spans of all storages that are distributed over Raft groups.
func placedSpans(m *placement.Map) (spans []kv.Span) {
	for _, c := range m.Colocations() {
		for _, rule := range m.Rules(c.ID) {
			for _, id := range storagesOf(rule) {
				spans = append(spans, id.Span())
			}
		}
	}
	return spans
}

// ExportRows calls fn for each row of the storages that m distributes, in key order per storage. It reads in short
// transactions, so that it does not delay shard moves and survives failovers. The result is a fuzzy copy: it is
// consistent only after the concurrent commits have been replayed over it.
func (db *DB) ExportRows(ctx context.Context, m *placement.Map, fn func(key, value []byte) error) (err error) {
	var page kv.Batch
	for _, span := range placedSpans(m) {
		for more := true; more; {
			for range exportAttempts {
				if more, err = db.readPage(ctx, span, &page); !pgerr.Is(err, pgerr.TRSerializationFailure) {
					break
				}
			}
			for i := 0; i < page.Len() && err == nil; i++ {
				err = fn(page.Key(i), page.Value(i))
			}
			if err != nil {
				return err
			} else if more {
				span.Start = append(bytes.Clone(page.Key(page.Len()-1)), 0)
			}
		}
	}
	return nil
}

func (db *DB) readPage(ctx context.Context, span kv.Span, page *kv.Batch) (more bool, err error) {
	cutovers := db.cutovers.Load()
	defer func() { // if the storage was undistributed meanwhile, the read may have missed rows
		if err == nil && db.cutovers.Load() != cutovers && db.Placement().Rule(storageOf(span.Start)) == nil {
			err = errPlacementChanged()
		}
	}()
	s := db.NewSession()
	defer s.Close()
	view, err := s.Begin(kv.TxnOptions{ReadOnly: true}).View(ctx)
	if err != nil {
		return false, err
	}
	defer view.Close()
	scan := view.Scan(span, kv.ScanOptions{})
	defer scan.Close()
	var batch kv.Batch
	for page.Reset(); len(page.Keys)+len(page.Values) < exportBytes; {
		if err := scan.Next(ctx, &batch, moveBatch); err != nil || batch.Len() == 0 {
			return false, err
		}
		for i := range batch.Len() {
			page.Append(batch.Key(i), batch.Value(i))
		}
	}
	return true, nil
}

// ClearPlaced deletes the rows of all distributed storages from a restored store of the meta group.
func ClearPlaced(ctx context.Context, store kv.DB) error {
	m, err := ReadPlacement(ctx, store)
	for _, span := range placedSpans(m) {
		err = cmp.Or(err, rewrite(ctx, store, span, deleted))
	}
	return err
}

// Consolidate rewrites the placement of a restored store that holds the rows of all groups, so that every shard is in
// the meta group. It also deletes the commit protocol's records.
func Consolidate(ctx context.Context, store kv.DB) error {
	return cmp.Or(rewrite(ctx, store, kv.PlacementStorage.Span(), consolidated), rewrite(ctx, store, kv.CommitStorage.Span(), deleted))
}

func deleted(_, _ []byte) ([]byte, error) { return nil, nil }

// consolidated rewrites a record of kv.PlacementStorage for a single store that holds all shards: it assigns every
// shard to the meta group. It returns nil if the record is to be deleted. The result is never longer than value.
func consolidated(key, value []byte) ([]byte, error) {
	if len(key) > kv.StorageLen && key[kv.StorageLen] == directoryTag {
		return nil, nil
	}
	edit, err := placement.Decode(key, value)
	if err != nil {
		return nil, err
	}
	colocations := (*placement.Map)(nil).With(edit).Colocations()
	if len(colocations) == 0 {
		return value, nil
	}
	c := colocations[0]
	c.Moves, c.Stale, c.Former = 0, nil, nil
	for i := range c.Shards {
		c.Shards[i].Group = kv.MetaGroup
	}
	if !restoring(c) {
		setArrival(c, 0)
	}
	return json.Marshal(c)
}

// rewrite replaces each value in span with the result of change; nil deletes the key. The store must have no other
// writers.
func rewrite(ctx context.Context, store kv.DB, span kv.Span, change func(key, value []byte) ([]byte, error)) error {
	return update(ctx, store, func(t kv.Txn) error {
		return scanLatest(ctx, store, span, func(key, old []byte) error {
			switch value, err := change(key, old); {
			case err != nil:
				return err
			case value == nil:
				return t.Delete(key, nil)
			case !bytes.Equal(value, old):
				return t.Put(key, value)
			}
			return nil
		})
	})
}

// scanLatest calls fn for the latest version of each key in span, in one store.
func scanLatest(ctx context.Context, store kv.DB, span kv.Span, fn func(key, value []byte) error) error {
	s := store.NewSession()
	defer s.Close()
	return eachRow(ctx, s.Begin(kv.TxnOptions{ReadOnly: true}).LatestScan(span, kv.ScanOptions{}), fn)
}

// eachRow calls fn for each row of scan, then closes it.
func eachRow(ctx context.Context, scan kv.Scanner, fn func(key, value []byte) error) error {
	defer scan.Close()
	for batch := new(kv.Batch); ; {
		if err := scan.Next(ctx, batch, 1024); err != nil || batch.Len() == 0 {
			return err
		}
		for i := range batch.Len() {
			if err := fn(batch.Key(i), batch.Value(i)); err != nil {
				return err
			}
		}
	}
}

// ForgetGroups deletes the records of data groups, provided that no shard is assigned to one, before a node creates a
// cluster. A node that was restored by an older release, which knew no groups, may still have the records of the
// backed-up cluster.
func (db *DB) ForgetGroups(ctx context.Context) error {
	if len(dataGroups(db.Placement().Colocations()...)) > 0 {
		return nil
	}
	key := func(tag byte) []byte { return append(kv.StoragePrefix(nil, kv.PlacementStorage), tag) }
	return rewrite(ctx, db.store, kv.Span{Start: key(directoryTag), End: key(directoryTag + 1)}, deleted)
}
