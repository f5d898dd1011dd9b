package kvtest

import "datapunk/kv"

// The store in memory keeps all values inline, as a cluster of mixed versions does.

func (*txn) CanOverflow(kv.StorageID) bool { return false }
func (*txn) HasOverflow(kv.StorageID) bool { return false }
func (*txn) Decoded() bool                 { return false }
func (*txn) NewValueID() kv.ValueID        { panic("kvtest: NewValueID without CanOverflow") }

// Forks implements kv.Txn. The store in memory has none.
func (*txn) Forks() kv.Forks { return nil }

func (*txn) ReadOverflow([]byte, func([]byte) error) (bool, error) { return false, nil }
