// Package ranked is the base of extensions' index methods that return rows by distance or score, such as HNSW and BM25.
//
// A graph or a posting list is shared by many rows, so writers would conflict in it. They write only a pending entry under the row's
// key: the indexed value, or a mark that the row has none any more. One merger at a time moves pending entries into the method's
// structure, in transactions of its own. Both parts are ordinary versioned keys (docs/decision/040-ranked-indexes.md).
//
// Invariants:
//
//	R1  In any snapshot, a row's pending entry overrides what the structure has for the row.
//	R2  A pending entry is written and deleted under the lock of its key. The merger deletes it only if it has merged that value.
//	R3  The structure is written under the lock of the index's prefix, or by the transaction that created the storage.
package ranked

import (
	"context"
	"encoding/binary"

	"datapunk/kv"
	"datapunk/types"
)

// Method is an index access method. Its operator classes have operators FOR ORDER BY, with the indexed value on the left.
type Method struct {
	Options []Option
	// Open prepares one index for one goroutine. It is called by CREATE INDEX, which reports its errors, and for each scan and merge.
	Open func(*Env, *Def) (Structure, error)
	// Approximate says that a Cursor's order may differ from the operator's. The plan then reads extra rows and sorts them.
	Approximate bool
	// PendingLimit names the setting for the number of pending entries beyond which writers wait for the merger. It may be empty.
	PendingLimit string
	// Costs in microseconds: of the first row, of each further one, and of evaluating the operator once.
	StartupCost, RowCost, OperatorCost float64
	// Partitioning, unless it is nil, gives an index of a distributed table one structure for each shard.
	Partitioning *Partitioning
}

// Partitioning is for a Method whose cursors implement RankedCursor. Its structures are then also opened on the leaders of Raft
// groups, where Env.Functions is nil and the types in Def and Query are bytea.
type Partitioning struct {
	// Method is the name under which the Method is registered.
	Method string
	// Settings are all that its structures read.
	Settings []string
}

// RankedCursor is a Cursor whose rows can be merged with those of another structure.
type RankedCursor interface {
	Cursor
	// Rank returns a number for the last row that ascends with the operator. It depends only on the row and the operand.
	Rank() float32
}

// Def describes an index.
type Def struct {
	Name string
	// Prefix begins all keys of the structure.
	Prefix  []byte
	Type    *types.Type
	Mod     int32
	Class   string // the name of the operator class
	Options Options
}

// Storage returns that of the index.
func (d *Def) Storage() kv.StorageID { return kv.StorageID(binary.BigEndian.Uint32(d.Prefix)) }

// Key returns a new key of the structure.
func (d *Def) Key(tag byte, rest ...byte) []byte {
	return append(append(append(make([]byte, 0, len(d.Prefix)+1+len(rest)), d.Prefix...), tag), rest...)
}

// Span returns the keys with a tag, which is below 255.
func (d *Def) Span(tag byte) kv.Span { return kv.Span{Start: d.Key(tag), End: d.Key(tag + 1)} }

// Env is the context of a scan, a build or a merge.
type Env struct {
	Context context.Context
	Setting func(name string) string
	// Functions is the session's *function.Env.
	Functions any
	// Creating is set when CREATE INDEX validates the definition.
	Creating bool
	// Memory, in bytes, and Workers limit an Updater. In a scan, Memory is work_mem.
	Memory  int64
	Workers int
	// Cache is nil outside scans, and may be in them.
	Cache Cache
	// Txn determines whether the index is partitioned. It may be nil for a method without Partitioning.
	Txn kv.Txn
}

// Cache keeps a value for each index within a memory budget, which concurrent searches share.
type Cache interface {
	// Shared returns the value of a storage. If it has none, or one that is too small, create makes it for the bytes that are granted.
	Shared(storage kv.StorageID, wanted int, create func(bytes int) any) any
}

// Structure is the method's part of an index. An empty storage is an empty index. Values are passed in their stored form, and are
// never null.
type Structure interface {
	// Update begins a build or a merge.
	Update(Store) (Updater, error)
	// Search returns the rows in ascending order of the operator. It must take pending entries into account (R1).
	Search(*Query) (Cursor, error)
	// Holds reports whether the structure has what it should for a row with a value, and whether that is anything.
	Holds(r Reader, rowKey, value []byte) (correct, indexed bool, err error)
	// Rows calls fn for each row of the structure.
	Rows(r Reader, fn func(rowKey []byte) error) error
}

// Updater changes a structure. It gets each row at most once, and must copy the arguments that it keeps. It may be abandoned at any
// time, so it has no goroutines between calls. A value that it cannot index is left out: its transaction has committed already.
type Updater interface {
	// Delete removes a row, if it is there. In a merge it precedes each Insert.
	Delete(rowKey []byte) error
	Insert(rowKey, value []byte) error
	// Finish writes what is buffered.
	Finish() error
}

// Query is one search.
type Query struct {
	Snapshot
	Strategy int
	// Value is the right operand, of the given type. If it is Null, any order will do.
	Value []byte
	Type  *types.Type
	Null  bool
}

// Cursor returns the rows of a search. It keeps no scanner open between calls. If it has a method Release(), that is
// called after its last use.
type Cursor interface {
	// Next returns the key of the next row, or nil after the last. No row comes twice.
	Next() ([]byte, error)
}

// TextStructure is a Structure that uses a text search configuration, on which its index then depends.
type TextStructure interface {
	Configuration() types.OID
}
