package column

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"datapunk/kv"
)

// Tables is what a node knows of the Directory.
type Tables struct {
	Cache   Cache
	decoder *Decoder // or nil

	mu   sync.RWMutex
	of   map[kv.StorageID]*Table
	gone map[kv.StorageID]kv.Timestamp // since when tables have none any more: older snapshots may be reading them
}

// Of gives the newest segments of a table's rows that a snapshot may use, nil if there are none.
func (t *Tables) Of(rows kv.StorageID, snapshot kv.Timestamp) *Table {
	t.mu.RLock()
	defer t.mu.RUnlock()
	found := t.of[rows]
	for found != nil && max(found.Since, found.NotBefore) > snapshot {
		found = found.older.Load()
	}
	return found
}

// Newest gives the segments of a table's rows as they are now, or nil.
func (t *Tables) Newest(rows kv.StorageID) *Table { return t.Of(rows, ^kv.Timestamp(0)) }

// Set notes newer segments. Those before stay for older snapshots, so that a long report does not fall back to rows.
func (t *Tables) Set(rows kv.StorageID, table *Table) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.of == nil {
		t.of, t.gone = map[kv.StorageID]*Table{}, map[kv.StorageID]kv.Timestamp{}
	}
	table.cache = &t.Cache
	if old := t.of[rows]; old != nil && old.Withheld() && table.shares(old) {
		table.withheld.Store(true)
	}
	table.older.Store(t.of[rows])
	t.of[rows] = table
	delete(t.gone, rows)
}

// Drop notes that a table has no segments from a time on.
func (t *Tables) Drop(rows kv.StorageID, at kv.Timestamp) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.of, rows)
	t.gone[rows] = at
}

// Tidy forgets what no snapshot from the oldest one on can ask for, and has the cache do so.
func (t *Tables) Tidy(oldest kv.Timestamp) {
	type name struct {
		storage kv.StorageID
		number  int
	}
	live := map[name]bool{}
	t.mu.RLock()
	for _, table := range t.of {
		for ; table != nil; table = table.older.Load() {
			if max(table.Since, table.NotBefore) <= oldest {
				table.older.Store(nil)
			}
			for _, s := range table.Segments {
				live[name{s.Storage, s.Number}] = true
			}
		}
	}
	t.mu.RUnlock()
	t.Cache.age(func(c columnName) bool { return live[name{c.storage, c.segment}] || t.IsCompressed(c.storage) })
}

// Unread tells whether no snapshot from the oldest one on can be reading segments of a table that has none, and forgets it then.
func (t *Tables) Unread(rows kv.StorageID, oldest kv.Timestamp) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.of[rows] != nil || oldest < t.gone[rows] {
		return false
	}
	delete(t.gone, rows)
	return true
}

// Storages lists where the segments of all tables are.
func (t *Tables) Storages() (list []kv.StorageID) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, table := range t.of {
		list = append(list, table.Storages()...)
	}
	return list
}

// RowStorages lists the storages of the tables that have or had segments.
func (t *Tables) RowStorages() []kv.StorageID {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return slices.Collect(maps.Keys(t.of))
}

var storeSerials atomic.Uint64

// NewGroupDecoder returns the decoder for the store of a data group, with Tables of its own. node returns the node's cache, or nil.
func NewGroupDecoder(node func() *Cache) *Decoder {
	d := new(Decoder)
	(&Tables{Cache: Cache{node: node, store: storeSerials.Add(1)}}).Use(d)
	return d
}

// TablesOf returns those that use a store's decoder, or nil.
func TablesOf(decoder kv.Decoder) *Tables {
	if d, ok := decoder.(*Decoder); ok {
		return d.tables.Load()
	}
	return nil
}

// ToScan returns the derived segments of a table at a snapshot, unless they are withheld, or else its compressed ones, or nil.
func (t *Tables) ToScan(rows kv.StorageID, snapshot kv.Timestamp) *Table {
	found := t.Of(rows, snapshot)
	if found == nil || found.Withheld() {
		found, _ = t.Compressed(rows) // after an error the rows are read, which reports it
	}
	return found
}

// Load reads the Directory of a store that has just been opened.
func (t *Tables) Load(ctx context.Context, db kv.DB) error {
	txn, end := kv.Begin(db, kv.TxnOptions{})
	defer end()
	scan := txn.LatestScan(Directory.Span(), kv.ScanOptions{Versions: true})
	defer scan.Close()
	var batch kv.Batch
	for {
		if err := scan.Next(ctx, &batch, 100); err != nil || batch.Len() == 0 {
			return err
		}
		for i := range batch.Len() {
			table, err := Decode(batch.Value(i))
			if err != nil {
				return err
			}
			table.NotBefore = batch.Versions[i]
			t.Set(TableOf(batch.Key(i)), table)
		}
	}
}
