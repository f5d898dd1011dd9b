package node

import (
	"cmp"
	"context"
	"errors"

	"datapunk/kv/txn"
	"datapunk/server/config"
	"datapunk/server/maintenance/offline"
	"datapunk/server/session"
)

// Check returns these errors after it has verified what it can.
var (
	ErrRunning = offline.ErrRunning // a node is running on the directory
	ErrPlaced  = offline.ErrPlaced  // a database has shards in data groups
)

// Check verifies a data directory without writing to it. See offline.Check.
func Check(ctx context.Context, data string, step func(what string, share float64), report func(format string, args ...any)) error {
	return offline.Check(ctx, openOffline, data, step, report)
}

// Salvage copies what can be read of a stopped node's directory into a new one. See offline.Salvage.
func Salvage(ctx context.Context, from, to string, report func(format string, args ...any)) (lost bool, err error) {
	return offline.Salvage(ctx, openOffline, from, to, report)
}

// openOffline implements offline.Opener.
func openOffline(ctx context.Context, o config.Options, shadow bool) (*txn.DB, *session.Engine, error) {
	options := storeOptions(o, nil, nil)
	options.Offline, options.Scratch = true, shadow
	db, err := txn.Join(ctx, options, nil)
	if err != nil {
		return nil, nil, err
	}
	engine, err := newEngine(ctx, db, clockOf(o), o)
	if err == nil {
		err = cmp.Or(engine.Catalog.LoadUnsummarized(), engine.Maintenance.ReadSegments(ctx), (&service{db: db, engine: engine}).limits(o))
	}
	if err != nil {
		return nil, nil, errors.Join(err, db.Close())
	}
	return db, engine, nil
}
