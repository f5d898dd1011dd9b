package shard

import (
	"context"

	"datapunk/kv"
	"datapunk/kv/shard/placement"
)

// Indexes runs the search and maintenance code of an index on the leader of the Raft group that holds a part of it.
// There the code sees the transaction's writes, and reads without round trips (decision 080). Requests are opaque to
// this package.
type Indexes interface {
	// Search returns key-value pairs, which the coordinator merges by key across groups. owns reports whether a row key
	// belongs to this group at the view's snapshot.
	Search(ctx context.Context, store kv.DB, view kv.View, owns func(key []byte) bool, request []byte) (kv.Scanner, error)
	// Update applies changes to an index. It may use txn's Latest, LatestScan, Put and Delete on the keys of one
	// bucket.
	Update(ctx context.Context, txn kv.Txn, request []byte, changes *kv.Batch) error
}

// IndexPartitions implements ranked.Sharded, for indexes such as HNSW or BM25 on distributed tables. It returns the
// first bucket of each partition of the index, and a function that maps a key to its partition. Both are nil if the
// storage is not distributed.
func (t *Txn) IndexPartitions(id kv.StorageID) ([]uint16, func(key []byte) uint16) {
	if rule := t.lookUp(id).rule; rule != nil {
		return rule.Partitions, rule.Partition
	}
	return nil, nil
}

// SearchGroups implements kv.GroupSearcher: each Raft group searches its part of an index, and the scanner merges the
// results. It returns nil if that is not possible, as at SERIALIZABLE, which must track the keys that it reads.
func (v *view) SearchGroups(rows, index kv.StorageID, reverse bool, request func() []byte) kv.Scanner {
	t := v.t
	for _, id := range []kv.StorageID{rows, index} {
		at := t.lookUp(id)
		if at.rule == nil || at.rule.Method == placement.ByKey || t.serializable() || t.db.node.Indexes == nil {
			return nil
		} else if at, err := v.resolve(t.statementContext(), id); at.rule == nil || err != nil { // the caller's own reads report the error
			return nil
		}
	}
	s := t.newScanner(v, rows.Span(), kv.ScanOptions{Reverse: reverse})
	s.search = append(kv.StoragePrefix(nil, index), request()...)
	return s
}

// search opens a scan over the results of Indexes.Search and fetches its first rows.
func (p *participant) search(ctx context.Context, view kv.View, o *operation, r *result) error {
	l, f := p.leader, o.scan.filter
	if err := l.awaitWriters(ctx, storageOf(o.scan.search).Span(), view.Snapshot()); err != nil {
		return err
	}
	owns := func(key []byte) bool { return f == nil || f.buckets.Has(f.rule.Bucket(key)) }
	found, err := l.node.Indexes.Search(l.life, l.store, view, owns, o.scan.search[kv.StorageLen:])
	if err != nil {
		return err
	} else if p.scans == nil {
		p.scans = map[int]*openScan{}
	}
	p.scans[o.scan.id] = &openScan{Scanner: found, scanRef: scanRef{id: o.scan.id}}
	return p.fetch(ctx, o, r)
}

// UpdateIndexAt applies changes to the part of a distributed index that contains key. It locks and deletes key, and
// then runs Indexes.Update with request on the leader of that key's Raft group.
func (t *Txn) UpdateIndexAt(ctx context.Context, key, request []byte, changes *kv.Batch) error {
	if err := t.LockRow(ctx, key, kv.Exclusive, kv.Wait{}); err != nil {
		return err
	} else if err := t.Delete(key, nil); err != nil { // makes the group a writer in the transaction
		return err
	}
	at := t.lastWritten
	_, err := at.branch.call(ctx, &operation{kind: opUpdateIndex, bucket: at.bucket, value: request, keys: *changes})
	return err
}

func (p *participant) updateIndex(ctx context.Context, o *operation) error {
	index, keys := o.value, o.keys
	return p.leader.use(ctx, func(ctx context.Context) error { return p.leader.node.Indexes.Update(ctx, p.txn, index, &keys) })
}
