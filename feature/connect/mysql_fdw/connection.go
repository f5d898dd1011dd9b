package mysql_fdw

import (
	"cmp"
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/go-sql-driver/mysql"

	"datapunk/ext"
	"datapunk/feature/internal/remote"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types"
)

var connections = remote.Kind[*connection]{Name: name, Connect: dial}

type driverConn interface {
	driver.Conn
	driver.ExecerContext
	driver.QueryerContext
}

// connection implements remote.Conn.
type connection struct {
	remote.Watchdog
	driver  driverConn
	quiet   context.Context     // for the driver, which would close the connection on a cancel
	reading *result             // the result that occupies the connection, or nil
	tables  map[string][]column // described in this transaction
	wrote   bool                // this transaction has changed rows
}

// sortBytes is how much of a value the server sorts by.
const sortBytes = 4096

// sessionSettings fix what the translation of expressions relies on. The server waits for a slow reader, and MariaDB may use hash joins.
// Its subquery cache would take texts that differ in case for the same.
var sessionSettings = fmt.Sprintf(`SET NAMES utf8mb4, time_zone = '+00:00', sql_mode = 'STRICT_ALL_TABLES,NO_AUTO_VALUE_ON_ZERO',
	sql_auto_is_null = 0, sql_select_limit = 18446744073709551615, max_sort_length = %d, net_write_timeout = 86400
	/*M! , join_cache_level = 8, join_buffer_size = 16777216, join_buffer_space_limit = 67108864,
		optimizer_switch = 'subquery_cache=off' */`, sortBytes)

func open(ctx context.Context, config *mysql.Config) (driverConn, error) {
	connector, err := mysql.NewConnector(config)
	if err != nil {
		return nil, err
	}
	conn, err := connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	return conn.(driverConn), nil
}

// dial opens a connection, which does not refer to the session.
func dial(ctx context.Context, s ext.Session, server *fdw.Server, user types.OID) (*connection, error) {
	config, err := configure(s, server, user)
	if err != nil {
		return nil, err
	}
	c, own := &connection{quiet: context.WithoutCancel(ctx), tables: map[string][]column{}}, config.Clone()
	own.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		socket, err := config.DialFunc(ctx, network, address)
		c.Sever, c.Cancel = func() { socket.Close() }, func(context.Context) { socket.Close() }
		return socket, err
	}
	c.Configure(s, name)
	limited, cancel := context.WithTimeout(function.Pinned(ctx), c.Timeout())
	defer cancel()
	if c.driver, err = open(limited, own); err != nil {
		return nil, remote.ConnectError(ctx, fmt.Sprintf("could not connect to server \"%s\"", server.Name), err)
	}
	if err := c.initialize(ctx, config, server.Options.Or("init_command", "DO 0")); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

func (c *connection) initialize(ctx context.Context, config *mysql.Config, command string) error {
	id, err := c.texts(ctx, "SELECT CONNECTION_ID()")
	if err != nil {
		return err
	}
	kill := "KILL QUERY " + id[0][0]
	c.Cancel = func(ctx context.Context) {
		if other, err := open(ctx, config); err == nil {
			_, _ = other.ExecContext(ctx, kill, nil)
			other.Close()
		}
	}
	return cmp.Or(c.Exec(ctx, command), c.Exec(ctx, sessionSettings))
}

// connect returns the connection of a user's remote transaction.
func connect(env *function.Env, server *fdw.Server, user types.OID) (*connection, error) {
	s, err := ext.SessionOf(env)
	if err != nil {
		return nil, err
	}
	if _, err := credentials(s, server, user); err != nil { // a superuser may have connected through the mapping for PUBLIC
		return nil, err
	}
	return connections.Get(env, server, user)
}

// errorCodes has the errors whose SQLSTATE is more general in MySQL.
var errorCodes = map[uint16]pgerr.Code{1048: pgerr.NotNullViolation, 1364: pgerr.NotNullViolation, 1062: pgerr.UniqueViolation,
	1451: pgerr.ForeignKeyViolation, 1452: pgerr.ForeignKeyViolation, 3819: pgerr.CheckViolation, 4025: pgerr.CheckViolation,
	1146: pgerr.UndefinedTable, 1054: pgerr.UndefinedColumn, 1049: pgerr.InvalidSchemaName, 1205: pgerr.LockNotAvailable,
	1044: pgerr.InsufficientPrivilege, 1142: pgerr.InsufficientPrivilege, 1143: pgerr.InsufficientPrivilege}

func commandError(err error, sql string) error {
	if _, ours := errors.AsType[*pgerr.Error](err); ours || err == nil {
		return err
	}
	out := pgerr.Newf(pgerr.ConnectionFailure, "connection to the remote server failed: %v", err)
	if e, ok := errors.AsType[*mysql.MySQLError](err); ok {
		code := pgerr.Code(e.SQLState[:])
		if !code.Known() {
			code = pgerr.FdwError
		}
		out = pgerr.New(cmp.Or(errorCodes[e.Number], code), strings.ToValidUTF8(e.Message, "?")).WithDetail("MySQL error %d.", e.Number)
		if m := dateOverflow.FindStringSubmatch(out.Message); m != nil {
			out = errPartialDate(m[1])
		}
	}
	return out.WithWhere("remote SQL command: %.1000s", sql)
}

// wait runs an exchange with the server, after spooling the result that is being read.
func (c *connection) wait(ctx context.Context, sql string, exchange func() error) error {
	if c.reading != nil {
		if err := c.reading.spool(ctx); err != nil {
			return err
		}
	}
	return commandError(c.Wait(ctx, exchange), sql)
}

// texts returns a small result.
func (c *connection) texts(ctx context.Context, sql string) (rows [][]string, err error) {
	err = c.wait(ctx, sql, func() (err error) {
		rows, err = remote.Texts(c.driver.QueryContext(c.quiet, sql, nil))
		return err
	})
	return rows, err
}

// modify runs a statement and returns the number of changed rows.
func (c *connection) modify(ctx context.Context, sql string) (n int64, err error) {
	err = c.wait(ctx, sql, func() error {
		result, err := c.driver.ExecContext(c.quiet, sql, nil)
		if err == nil {
			n, err = result.RowsAffected()
		}
		return err
	})
	c.wrote = c.wrote || n > 0
	return n, err
}

// Wrote implements remote.WriteTracker.
func (c *connection) Wrote() bool { return c.wrote }

func (c *connection) Exec(ctx context.Context, sql string) error {
	_, err := c.modify(ctx, sql)
	return err
}

func (c *connection) Begin(ctx context.Context, serializable bool) error {
	clear(c.tables)
	c.wrote = false
	level := "REPEATABLE READ"
	if serializable {
		level = "SERIALIZABLE"
	}
	return cmp.Or(c.Exec(ctx, "SET TRANSACTION ISOLATION LEVEL "+level), c.Exec(ctx, "START TRANSACTION"))
}

func (c *connection) Commit(ctx context.Context) error { return c.Exec(ctx, "COMMIT") }

func (c *connection) Rollback(ctx context.Context, savepoint string) error {
	return c.Exec(ctx, remote.RollbackSQL(savepoint))
}

func (c *connection) Close() { c.driver.Close() }
