package txn

import "datapunk/kv/store"

// Tiers returns the tablespaces of the store.
func (db *DB) Tiers() *store.Tiers { return db.store.Tiers() }

// Collect runs a round of garbage collection now, which also removes dropped storages.
func (db *DB) Collect() error { return db.pipeline.Collect() }
