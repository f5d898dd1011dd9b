// Package binlog reads a consistent snapshot of tables of MySQL or MariaDB, and their later changes from the binary log.
package binlog

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/client"
	"github.com/go-mysql-org/go-mysql/mysql"

	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
)

// Config says how to connect.
type Config struct {
	Dial           func(context.Context) (net.Conn, error)
	User, Password string
	TLS            *tls.Config
	TLSOptional    bool
	Timeout        time.Duration // of each wait for the server
	Now            func() time.Time
	InitCommand    string
}

// Conn is a session in UTF-8 and UTC. Its methods without a context can be interrupted through Watch.
type Conn struct {
	config   Config
	socket   net.Conn
	client   *client.Conn
	mariaDB  bool
	settings settings // as last read
	packet   []byte
	row      Row
}

// Row has the values of a row as mysqltype.Type.AppendInput takes them, and nil for null.
type Row [][]byte

const sessionSettings = `SET NAMES utf8mb4, time_zone = '+00:00', sql_mode = '', sql_quote_show_create = 1, autocommit = 1,
	sql_select_limit = 18446744073709551615, net_write_timeout = 86400, wait_timeout = 604800`

// Connect opens a session.
func Connect(ctx context.Context, config Config) (*Conn, error) {
	limited, cancel := context.WithTimeout(ctx, config.Timeout)
	defer cancel()
	socket, err := config.Dial(limited)
	if err != nil {
		return nil, sourceError(err)
	}
	c := &Conn{config: config, socket: socket}
	defer c.Watch(limited)()
	if err = c.handshake(limited); err == nil {
		return c, nil
	}
	c.Close()
	if config.TLS != nil && config.TLSOptional && strings.Contains(err.Error(), "does not support TLS") {
		config.TLS = nil
		return Connect(ctx, config)
	}
	return nil, sourceError(err)
}

func (c *Conn) handshake(ctx context.Context) (err error) {
	defer recoverMalformed(&err)
	dial := func(context.Context, string, string) (net.Conn, error) { return c.socket, nil }
	c.client, err = client.ConnectWithDialer(ctx, c.socket.RemoteAddr().Network(), "", c.config.User, c.config.Password, "", dial,
		func(x *client.Conn) error {
			x.SetTLSConfig(c.config.TLS)
			x.UnsetCapability(mysql.CLIENT_QUERY_ATTRIBUTES)
			x.UnsetCapability(mysql.CLIENT_DEPRECATE_EOF)
			x.ReadTimeout, x.WriteTimeout = c.config.Timeout, c.config.Timeout
			return x.SetCollation("utf8mb4_general_ci")
		})
	if err == nil && c.config.InitCommand != "" {
		err = c.Exec(c.config.InitCommand)
	}
	if err != nil {
		return err
	}
	if c.mariaDB = strings.Contains(c.client.GetServerVersion(), "MariaDB"); c.mariaDB {
		return c.Exec(sessionSettings + ", max_statement_time = 0")
	}
	return c.Exec(sessionSettings + " /*!50708 , max_execution_time = 0 */ /*!80003 , information_schema_stats_expiry = 0 */")
}

// recoverMalformed is deferred around the library's decoders, which do not check lengths.
func recoverMalformed(err *error) {
	if cause := recover(); cause != nil {
		*err = pgerr.Newf(pgerr.ProtocolViolation, "malformed message from the source: %v", cause)
	}
}

// sourceError gives the code ConnectionFailure to errors that a new connection may avoid.
func sourceError(err error) error {
	if _, ours := errors.AsType[*pgerr.Error](err); ours || err == nil {
		return err
	}
	const logUnreadable, tableRebuilt = 1236, 1412
	code, message := pgerr.ConnectionFailure, "connection to the source failed: "+err.Error()
	if e, ok := errors.AsType[*mysql.MyError](err); ok && e.Code == logUnreadable {
		return lost("the binary log was purged or cannot be read at this position: %s", strings.ToValidUTF8(e.Message, "?"))
	} else if ok && e.Code == tableRebuilt {
		return snapshotConflict("a table is being altered")
	} else if ok && !strings.HasPrefix(e.State, "08") && e.State != "70100" {
		code, message = pgerr.FdwError, "the source reports: "+e.Message
	}
	return pgerr.New(code, strings.ToValidUTF8(message, "?"))
}

func lost(format string, args ...any) *pgerr.Error {
	return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, format, args...).WithHint("Start again from a new copy. For a pipeline, call datapunk.resync_pipeline.")
}

// Watch closes the connection if ctx ends before stop is called.
func (c *Conn) Watch(ctx context.Context) (stop func() bool) { return context.AfterFunc(ctx, c.Close) }

// Close accepts nil, and may be called concurrently.
func (c *Conn) Close() {
	if c != nil {
		c.socket.Close()
	}
}

func (c *Conn) send(command byte, body []byte) error {
	c.client.ResetSequence()
	return sourceError(c.client.WritePacket(append([]byte{0, 0, 0, 0, command}, body...)))
}

// receive reads into c.packet, and reports whether it is other than an end marker.
func (c *Conn) receive() (more bool, err error) {
	if c.packet, err = c.client.ReadPacketReuseMem(c.packet[:0]); err == nil && c.packet[0] == mysql.ERR_HEADER {
		err = c.client.HandleErrorPacket(c.packet)
	}
	if err != nil {
		return false, sourceError(err)
	}
	return c.packet[0] != mysql.EOF_HEADER || len(c.packet) >= 9, nil
}

// start sends a statement, whose rows NextRow returns. The library's results cannot be read piecemeal.
func (c *Conn) start(sql string) (err error) {
	defer recoverMalformed(&err)
	c.row = nil
	if err := c.send(mysql.COM_QUERY, []byte(sql)); err != nil {
		return err
	}
	if _, err := c.receive(); err != nil || c.packet[0] == mysql.OK_HEADER {
		return err
	}
	for {
		if more, err := c.receive(); !more {
			return err
		}
		c.row = append(c.row, nil)
	}
}

// NextRow returns a row that is valid until the next call, or nil at the end.
func (c *Conn) NextRow() (_ Row, err error) {
	defer recoverMalformed(&err)
	if c.row == nil {
		return nil, nil
	}
	if more, err := c.receive(); !more {
		c.row = nil
		return nil, err
	}
	rest := c.packet
	for i := range c.row {
		length, null, n := mysql.LengthEncodedInt(rest)
		if c.row[i], rest = rest[n:n+int(length)], rest[n+int(length):]; null {
			c.row[i] = nil
		}
	}
	return c.row, nil
}

// Query returns a small result, with "" for null.
func (c *Conn) Query(sql string) (rows [][]string, _ error) {
	if err := c.start(sql); err != nil {
		return nil, err
	}
	for {
		row, err := c.NextRow()
		if row == nil {
			return rows, err
		}
		texts := sliceutil.Map(row, func(value []byte) string { return string(value) })
		rows = append(rows, texts)
	}
}

// Exec runs statements until one fails.
func (c *Conn) Exec(statements ...string) (err error) {
	for i := 0; i < len(statements) && err == nil; i++ {
		_, err = c.Query(statements[i])
	}
	return err
}
