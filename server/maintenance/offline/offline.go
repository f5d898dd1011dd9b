// Package offline works on data directories on which no node runs: it initializes, restores, checks and salvages them, and
// rehearses a restore.
package offline

import (
	"context"
	"crypto/tls"
	"os"
	"path/filepath"

	"datapunk/ext"
	"datapunk/internal/clock"
	"datapunk/internal/durable"
	"datapunk/internal/pgerr"
	"datapunk/kv/txn"
	"datapunk/server/config"
	"datapunk/server/extension/exthost"
	"datapunk/server/session"
)

// Opener opens a directory as that of a standalone node, with an engine that has no listeners, jobs or archive. shadow is true
// if the directory is a store.Shadow. Package node supplies it.
type Opener func(ctx context.Context, o config.Options, shadow bool) (*txn.DB, *session.Engine, error)

func (open Opener) directory(ctx context.Context, dir string, shadow bool) (*txn.DB, *session.Engine, error) {
	o := config.Defaults()
	o.Data = dir
	return open(ctx, o, shadow)
}

// isolatedHost lets an offline engine run index expressions in the languages of extensions. It has the default settings and no
// monitor, and opens neither sessions nor connections.
func isolatedHost(e *session.Engine) *exthost.Host {
	refusal := &pgerr.Error{Severity: "FATAL", Code: pgerr.CannotConnectNow, Message: "a copy that is being checked accepts no sessions"}
	return exthost.New(exthost.Options{Isolated: true, DB: e.DB, Clock: clock.Wall{}, Catalog: e.Catalog, Setting: e.Configuration.Setting,
		Log: func() []*ext.LogEntry { return nil }, Logf: func(string, ...any) {}, Certificate: func() *tls.Certificate { return nil },
		Open:       func(ext.Login) (exthost.Session, error) { return nil, refusal },
		OpenClient: func(string, ext.Name, string) (exthost.Session, error) { return nil, refusal }})
}

// MoveUp moves the files of a node to the directory above, FORMAT last.
func MoveUp(dir string) error {
	if err := durable.SyncTree(dir); err != nil {
		return err
	}
	names, err := os.ReadDir(dir)
	move := func(name string) error {
		return durable.Rename(filepath.Join(dir, name), filepath.Join(filepath.Dir(dir), name))
	}
	for _, e := range names {
		if err == nil && e.Name() != "FORMAT" {
			err = move(e.Name())
		}
	}
	if err != nil {
		return err
	}
	return move("FORMAT")
}
