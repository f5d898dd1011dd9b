package engine

import (
	"context"
	"slices"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/kv"
	"datapunk/kv/store"
)

// Tablespaces is the storage of one node.
type Tablespaces interface {
	DB() kv.DB
	// Tiers are those of the meta group's store.
	Tiers() *store.Tiers
	// EachStore calls a function for that and for the node's replicas of data groups, and returns its first error.
	EachStore(func(TieredStore) error) error
	// Sync moves all files now.
	Sync(context.Context) error
}

// TieredStore is one store of a node.
type TieredStore interface {
	DB() kv.DB
	Tiers() *store.Tiers
	Storages(*desc.Relation) Storages
	// Holds reports whether it has a relation, or shards of it.
	Holds(*desc.Relation) bool
}

// Storages are the key ranges that move with a relation.
type Storages struct {
	Main     kv.StorageID   // rows or index entries
	Segments []kv.StorageID // column segments
}

// All lists them, with that of the large values.
func (s Storages) All() []kv.StorageID {
	return slices.Concat([]kv.StorageID{s.Main, s.Main.Overflow()}, s.Segments)
}

// Movable reports whether a relation has files of its own that follow its tablespace. A primary key is part of its table.
func Movable(snapshot catalog.Snapshot, r *desc.Relation) bool {
	if r.OID < desc.FirstUser || r.Storage == 0 || r.Persistence == desc.Temp {
		return false
	}
	if r.Index != nil {
		table := snapshot.Relation(r.Index.Table)
		return table != nil && table.Primary != r.OID && table.Partition == nil
	}
	return r.HasRows() && r.Source == nil && r.Partition == nil
}
