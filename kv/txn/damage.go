package txn

import (
	"context"
	"errors"

	"datapunk/kv"
	"datapunk/kv/commit"
	"datapunk/kv/store"
	"datapunk/kv/stream"
)

// Damage lists the corruption that has been found in the store's files.
func (db *DB) Damage() []kv.CorruptionError { return db.store.Damage() }

// RecordDamage adds an entry to the list that Damage returns.
func (db *DB) RecordDamage(damage *kv.CorruptionError) { _ = db.store.RecordDamage(damage) }

// CheckFiles verifies the checksums of all of the store's files, and returns the damage.
func (db *DB) CheckFiles(ctx context.Context) ([]*kv.CorruptionError, error) {
	found, err := db.store.CheckFiles(ctx)
	if err != nil {
		return nil, err
	}
	more, err := db.CheckStreamFiles()
	return append(found, more...), err
}

// CheckStreamFiles verifies the checksums of the commit stream's files, which needs an open store, and returns the
// damage.
func (db *DB) CheckStreamFiles() ([]*kv.CorruptionError, error) {
	return db.pipeline.Stream.CheckFiles()
}

// Salvage copies the readable data of the store in directory from into a new store in directory to.
func Salvage(ctx context.Context, from, to string) (_ *store.Salvaged, err error) {
	st, err := store.Open(store.Options{Dir: to})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, st.Close()) }()
	result, err := st.Salvage(ctx, from)
	if err == nil && !result.Exact() {
		err = commit.RaiseCeilings(st, result.Newest, result.Storages)
	}
	if err != nil {
		return nil, err
	}
	return result, st.Folder(stream.Folder).CopyFrom(from)
}
