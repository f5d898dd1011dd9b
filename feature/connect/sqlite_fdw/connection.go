package sqlite_fdw

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"time"

	"github.com/mattn/go-sqlite3"

	"datapunk/ext"
	"datapunk/feature/internal/remote"
	"datapunk/internal/oserr"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types"
)

// connections last for one transaction, so that a file can be replaced.
var connections = remote.Kind[*connection]{Name: name, Connect: open, Transient: true}

// connection implements remote.Conn. It only reads, so savepoints and the outcome of a transaction make no difference.
type connection struct {
	*sqlite3.SQLiteConn
	session ext.Session
	closed  bool
	utf8    bool // the file's encoding, by which texts are ordered
}

func open(ctx context.Context, s ext.Session, server *fdw.Server, _ types.OID) (*connection, error) {
	path := server.Options.Or("database", "")
	if err := remote.CheckFiles(s, server.Owner, server.Options, "database"); err != nil {
		return nil, err
	}
	if info, err := os.Stat(path); err != nil {
		code, why := oserr.Describe(err)
		return nil, pgerr.Newf(code, "could not open file \"%s\": %s", path, why)
	} else if !info.Mode().IsRegular() {
		return nil, pgerr.Newf(pgerr.WrongObjectType, "\"%s\" is not a regular file", path)
	}
	address := url.URL{Scheme: "file", Path: path, RawQuery: "mode=ro&_busy_timeout=0&_mutex=no"}
	driver := sqlite3.SQLiteDriver{ConnectHook: func(c *sqlite3.SQLiteConn) error { return c.RegisterFunc("mismatch", mismatch, false) }}
	c := &connection{session: s}
	return c, c.whenUnlocked(ctx, func(context.Context) error {
		conn, err := driver.Open(address.String())
		c.SQLiteConn, _ = conn.(*sqlite3.SQLiteConn)
		return err
	})
}

// mismatch is called by remote queries that meet a value which the column's local type cannot hold.
func mismatch(column string, value any) (int64, error) {
	return 0, fmt.Errorf("column %q has the value %.100q, which is not of its type", column, remote.Text(value))
}

// wait runs a call that interrupt ends.
func (c *connection) wait(ctx context.Context, interrupt func(), call func() error) error {
	watchdog := remote.Watchdog{Cancel: func(context.Context) { interrupt() }}
	watchdog.Configure(c.session, name)
	err := watchdog.Wait(ctx, call)
	if _, ours := errors.AsType[*pgerr.Error](err); ours || err == nil {
		return err
	}
	return pgerr.Newf(pgerr.FdwError, "SQLite: %v", err)
}

// whenUnlocked repeats a call while a writer locks the file. SQLite's own busy handler cannot be cancelled.
func (c *connection) whenUnlocked(ctx context.Context, call func(context.Context) error) error {
	own, interrupt := context.WithCancel(context.WithoutCancel(ctx))
	defer interrupt()
	return c.wait(ctx, interrupt, func() error {
		for {
			err := call(own)
			if e, _ := errors.AsType[sqlite3.Error](err); e.Code != sqlite3.ErrBusy || !c.session.Host().Sleep(own, 10*time.Millisecond) {
				return err
			}
		}
	})
}

// texts returns a small result.
func (c *connection) texts(ctx context.Context, sql string) (rows [][]string, err error) {
	err = c.whenUnlocked(ctx, func(ctx context.Context) (err error) {
		rows, err = remote.Texts(c.QueryContext(ctx, sql, nil))
		return err
	})
	return rows, err
}

func (c *connection) Begin(ctx context.Context, _ bool) (err error) {
	var rows [][]string
	for _, sql := range []string{"PRAGMA trusted_schema = off", "PRAGMA cell_size_check = on", "BEGIN", "PRAGMA schema_version", "PRAGMA encoding"} {
		if rows, err = c.texts(ctx, sql); err != nil {
			return err
		}
	}
	c.utf8 = rows[0][0] == "UTF-8"
	return nil
}

func (*connection) Exec(context.Context, string) error     { return nil }
func (*connection) Commit(context.Context) error           { return nil }
func (*connection) Rollback(context.Context, string) error { return nil }
func (c *connection) Close()                               { c.closed, _ = true, c.SQLiteConn.Close() }

func connect(env *function.Env, server *fdw.Server) (*connection, error) {
	return connections.Get(env, server, server.Owner)
}
