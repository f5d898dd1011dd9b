package txn

import "datapunk/kv/store"

// Tiers returns the tablespaces of the store.
func (db *DB) Tiers() *store.Tiers { return db.store.Tiers() }

// Collect removes recent garbage now, dropped storages among it.
func (db *DB) Collect() error { return db.set.Collect() }
