// Package datapunk embeds a PostgreSQL-compatible database in a Go program (Open), or builds a server with extensions of your own
// (Main). Package ext describes extensions.
package datapunk

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"

	"github.com/jackc/pgx/v5/stdlib"

	"datapunk/cmd/cli"
	"datapunk/ext"
	"datapunk/server/config"
	"datapunk/server/node"
)

// Main runs the datapunk command on os.Args, with some extensions besides the built-in ones. It exits if the command fails.
func Main(extensions ...ext.Extension) {
	for _, e := range extensions {
		ext.Register(e)
	}
	cli.Main()
}

// Option changes how Open starts its node.
type Option func(*options) error

type options struct {
	node           config.Options
	user, database string
}

// WithSetting sets a parameter, as -c name=value does.
func WithSetting(name, value string) Option {
	return func(o *options) error { return o.node.Set(name + "=" + value) }
}

// WithListener also lets other programs connect, at HOST:PORT.
func WithListener(address string) Option {
	return func(o *options) error {
		o.node.Listen, o.node.Local = address, false
		return nil
	}
}

// WithLog writes the server log to w. Without it the log is discarded.
func WithLog(w io.Writer) Option {
	return func(o *options) error {
		o.node.Log = w
		return nil
	}
}

// WithEncryptionKeyFile encrypts the directory with the master key in a file, as --encryption-key-file does.
func WithEncryptionKeyFile(path string) Option {
	return func(o *options) error {
		if o.node.Encryption.File = path; path == "" {
			return errors.New("the name of the encryption key file is empty")
		}
		return nil
	}
}

// WithEncryptionKeyCommand encrypts the directory with the master key that a shell command prints.
func WithEncryptionKeyCommand(command string) Option {
	return func(o *options) error {
		if o.node.Encryption.Command = command; command == "" {
			return errors.New("the encryption key command is empty")
		}
		return nil
	}
}

// WithLogin connects as a role to a database, in place of postgres and postgres. Both have to exist.
func WithLogin(user, database string) Option {
	return func(o *options) error {
		o.user, o.database = user, database
		return nil
	}
}

// Open starts a node in this process and returns a pool of connections to it, with pgx as the driver. Closing the pool stops the
// node. dir is created if it does not exist; "" is a temporary directory, which Close removes.
//
// The node listens nowhere unless WithListener says so. Extensions have to be registered (ext.Register) before the first Open.
func Open(dir string, list ...Option) (_ *sql.DB, err error) {
	o := options{node: config.Options{Data: dir, Listen: "localhost:5432", Local: true, Log: io.Discard}, user: "postgres", database: "postgres"}
	for _, option := range list {
		if err := option(&o); err != nil {
			return nil, err
		}
	}
	ctx, cancel := context.WithCancel(context.Background())
	e := &embedded{cancel: cancel}
	e.stop = sync.OnceValue(e.stopNode)
	defer func() {
		if err != nil {
			_ = e.Close() // err says more
		}
	}()
	if dir == "" {
		if e.temporary, err = os.MkdirTemp("", "datapunk-"); err != nil {
			return nil, err
		}
		o.node.Data = e.temporary
	}
	if e.node, err = node.Start(ctx, o.node); err != nil {
		return nil, node.WithRemedy(err, o.node.Data)
	}
	go e.watch(ctx)
	conf, err := e.node.ConnConfig(o.user, o.database)
	if err != nil {
		return nil, err
	}
	e.Connector = stdlib.GetConnector(*conf)
	db := sql.OpenDB(e)
	if err := db.PingContext(ctx); err != nil {
		db.Close()
		return nil, err
	}
	return db, nil
}

// embedded is a connector that owns its node. sql.DB.Close calls its Close.
type embedded struct {
	driver.Connector
	node      *node.Node
	temporary string
	cancel    func()
	stop      func() error
	failure   atomic.Pointer[error] // why the node has stopped by itself
}

// watch stops the node after an error at which a server would exit, such as a failed write to the WAL.
func (e *embedded) watch(ctx context.Context) {
	select {
	case err := <-e.node.Failed():
		err = fmt.Errorf("the database has stopped; remove the cause and restart the program: %w", err)
		e.failure.Store(&err)
		_ = e.stop() // Close reports the failure instead
	case <-ctx.Done():
	}
}

func (e *embedded) Connect(ctx context.Context) (driver.Conn, error) {
	if failure := e.failure.Load(); failure != nil {
		return nil, *failure
	}
	return e.Connector.Connect(ctx)
}

func (e *embedded) Close() error {
	err := e.stop()
	if failure := e.failure.Load(); failure != nil {
		return *failure
	}
	return err
}

func (e *embedded) stopNode() (err error) {
	defer e.cancel()
	if e.node != nil {
		err = e.node.Stop()
	}
	if e.temporary != "" {
		err = errors.Join(err, os.RemoveAll(e.temporary))
	}
	return err
}
