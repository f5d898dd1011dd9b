package kv

import "encoding/binary"

// overflowBit is set in the id of an overflow storage, which holds a table's large values. The other bits are the id of
// the storage with the table's rows.
const overflowBit StorageID = 1 << 30

// Overflow returns the storage for the large values of the rows in id, which corresponds to a TOAST table. It needs no
// CreateStorage, and is dropped with its owner.
func (id StorageID) Overflow() StorageID { return id | overflowBit }

// Owner returns the row storage to which an overflow storage (the equivalent of a TOAST table) belongs. For any other
// storage it returns id itself.
func (id StorageID) Owner() StorageID { return id &^ overflowBit }

// Span returns all keys of a storage.
func (id StorageID) Span() Span { return Span{StoragePrefix(nil, id), StoragePrefix(nil, id+1)} }

// IsOverflow reports whether a key belongs to an overflow storage.
func IsOverflow(key []byte) bool {
	return len(key) >= StorageLen && StorageID(binary.BigEndian.Uint32(key))&overflowBit != 0
}

// ValueID identifies a large value that is stored out of line, like the value OID in a TOAST pointer. The value's key
// is the id of the overflow storage followed by the ValueID. Ids are never reused.
type ValueID [16]byte

// MakeValueID returns the nth value ID of transaction x. The timestamp prevents collisions with IDs restored from
// another cluster's backup.
func MakeValueID(now Timestamp, x XID, n uint32) (id ValueID) {
	binary.BigEndian.PutUint64(id[:], uint64(now))
	binary.BigEndian.PutUint32(id[8:], uint32(x))
	binary.BigEndian.PutUint32(id[12:], n)
	return id
}

// OverflowReader reads large values.
type OverflowReader interface {
	// ReadOverflow calls use with the value of a key, which is valid only during the call. It takes no snapshot and
	// ignores a deletion: a value never changes, and is not garbage collected before the last row version that points
	// to it.
	ReadOverflow(key []byte, use func(value []byte) error) (found bool, err error)
}

// Overflow is a transaction's access to overflow storages, which hold large values out of line as TOAST tables do. A
// value is written once, by Txn.Put or a Load, and deleted by the transaction that removes the row's pointer to it. It
// needs no lock of its own, since the row's lock covers it.
type Overflow interface {
	OverflowReader
	// HasOverflow reports whether a storage has ever had a large value.
	HasOverflow(StorageID) bool
	// CanOverflow reports whether the rows of a storage may have their large values stored out of line. They may not
	// in an overlay, or under a placement rule that was made without it.
	CanOverflow(StorageID) bool
	// NewValueID returns an unused id. Those of one transaction ascend.
	NewValueID() ValueID
	// Decoded reports whether logical decoding, through a replication slot, may read this transaction's writes.
	Decoded() bool
}

// SlotHoldPrefix begins the name under which a replication slot retains the commit stream (see Stream.Hold).
const SlotHoldPrefix = "slot/"
