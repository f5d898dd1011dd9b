// Package pgclient connects extensions to servers that speak PostgreSQL's protocol.
package pgclient

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"datapunk/ext"
	"datapunk/feature/internal/remote"
	"datapunk/ingest/conninfo"
	"datapunk/internal/pgerr"
	"datapunk/internal/platform"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types"
)

// libpq's keywords: those of foreign servers, those of user mappings, and those that name files.
var (
	ServerKeywords = strings.Fields(`service passfile channel_binding connect_timeout dbname host hostaddr port options application_name
		keepalives keepalives_idle keepalives_interval keepalives_count tcp_user_timeout sslmode sslcompression sslcert sslkey sslcertmode
		sslrootcert sslcrl sslcrldir sslsni sslnegotiation requirepeer require_auth ssl_min_protocol_version ssl_max_protocol_version
		gssencmode krbsrvname gsslib gssdelegation target_session_attrs load_balance_hosts min_protocol_version max_protocol_version`)
	UserKeywords = []string{"user", "password", "sslpassword"}
	fileKeywords = []string{"passfile", "sslcert", "sslkey", "sslrootcert", "sslcrl", "sslcrldir"}
)

// Target says where and how to connect.
type Target struct {
	// Extension has the remote.TimeoutSetting, and is the default application_name.
	Extension string
	// Options were chosen by Owner, whose privileges decide which addresses and files they may name. Mapping overrides them. Those
	// that are not libpq's are ignored.
	Options, Mapping fdw.Options
	Owner            types.OID
	// User gives the default user name.
	User types.OID
	// Adjust, if not nil, may change the configuration, for example to ask for replication.
	Adjust func(*pgconn.Config)
}

// Conn is a connection. It does not refer to the session that has opened it.
type Conn struct {
	*pgconn.PgConn
	remote.Watchdog
	// Quiet is the context for calls of PgConn within Wait. It never ends, so that a cancel leaves the connection usable.
	Quiet context.Context

	detached     atomic.Bool
	sentPassword atomic.Bool
	usedPassword bool // sentPassword at the end of authentication
}

// keywords merges the options. Without a host, the target is on this machine and by default at this node's port.
func (t Target) keywords(s ext.Session) map[string]string {
	user, _ := s.Env().Names.RoleName(t.User)
	k := map[string]string{"user": user, "application_name": t.Extension, "client_encoding": "UTF8"}
	for _, o := range slices.Concat(t.Options, t.Mapping) {
		if o.Value != "" && (slices.Contains(ServerKeywords, o.Name) || slices.Contains(UserKeywords, o.Name)) {
			k[o.Name] = o.Value
		}
	}
	if k["host"]+k["hostaddr"] == "" {
		k["host"], k["port"] = "127.0.0.1", cmp.Or(k["port"], s.Setting("port"))
	}
	return k
}

// Connect opens a connection. Its errors are meant for remote.ConnectError.
func Connect(ctx context.Context, s ext.Session, t Target) (*Conn, error) {
	files := slices.DeleteFunc(slices.Clone(t.Options), func(o fdw.Option) bool { return o == fdw.Option{Name: "sslrootcert", Value: "system"} })
	if err := remote.CheckFiles(s, t.Owner, files, fileKeywords...); err != nil {
		return nil, err
	}
	c, host := &Conn{Quiet: context.WithoutCancel(ctx)}, s.Host()
	var names sync.Map // a cancel request goes to the resolved address, but the allow-list may have only the name
	config, err := conninfo.Explicit(t.keywords(s), host.Now(), func(ctx context.Context, network, address string) (net.Conn, error) {
		if c.detached.Load() {
			return nil, net.ErrClosed
		}
		conn, err := host.Dial(ctx, t.Owner, network, address)
		if name, ok := names.Load(address); err != nil && ok {
			return host.Dial(ctx, t.Owner, network, name.(string))
		} else if err == nil {
			names.LoadOrStore(conn.RemoteAddr().String(), address)
		}
		return conn, err
	})
	if err != nil {
		return nil, err
	}
	c.Configure(s, t.Extension)
	config.ConnectTimeout, config.MaxProtocolMessageBodyLen = cmp.Or(config.ConnectTimeout, c.Timeout()), 1<<30
	config.BuildFrontend = func(r io.Reader, w io.Writer) *pgproto3.Frontend {
		c.sentPassword.Store(false) // for each host that is tried
		return pgproto3.NewFrontend(r, passwordWatcher{w, c})
	}
	if t.Adjust != nil {
		t.Adjust(config)
	}
	if c.PgConn, err = pgconn.ConnectConfig(function.Pinned(ctx), config); err != nil {
		if e, ok := errors.AsType[*pgconn.ConnectError](err); ok {
			err = e.Unwrap()
		}
		return nil, err
	}
	socket := c.PgConn.Conn()
	c.usedPassword, c.Cancel, c.Sever = c.sentPassword.Load(), func(ctx context.Context) { _ = c.CancelRequest(ctx) }, func() { socket.Close() }
	return c, nil
}

// passwordWatcher notes password and SASL messages, which pgconn writes one at a time.
type passwordWatcher struct {
	io.Writer
	conn *Conn
}

func (w passwordWatcher) Write(message []byte) (int, error) {
	if len(message) > 0 && message[0] == 'p' {
		w.conn.sentPassword.Store(true)
	}
	return w.Writer.Write(message)
}

// CheckPasswordUsed fails unless the server has asked for a password.
func (c *Conn) CheckPasswordUsed() error {
	if !c.usedPassword {
		return remote.PasswordRequired("Non-superuser cannot connect if the server does not request a password.")
	}
	return nil
}

// Silent reports whether the server has neither closed an idle connection nor sent anything on it. It does not wait.
func (c *Conn) Silent() bool {
	socket := c.PgConn.Conn()
	if secure, ok := socket.(*tls.Conn); ok {
		socket = secure.NetConn()
	}
	if plain, ok := socket.(syscall.Conn); ok {
		if raw, err := plain.SyscallConn(); err == nil {
			return platform.PeerSilent(raw)
		}
	}
	return false
}

// Detach closes the socket and prevents the cancel request that pgconn would then send.
func (c *Conn) Detach() {
	c.detached.Store(true)
	c.Sever()
}

// Close closes the connection, and cancels a command that is under way.
func (c *Conn) Close() {
	ctx, cancel := context.WithTimeout(c.Quiet, remote.Grace)
	defer cancel()
	if c.IsBusy() {
		c.Cancel(ctx)
	}
	_ = c.PgConn.Close(ctx)
}

// Error converts an error of pgconn, and returns others as they are.
func Error(err error) *pgerr.Error {
	if e, ok := errors.AsType[*pgerr.Error](err); ok {
		return new(*e)
	}
	e, ok := errors.AsType[*pgconn.PgError](err)
	if !ok {
		return pgerr.Newf(pgerr.ConnectionFailure, "connection to the remote server failed: %v", err)
	}
	code := pgerr.Code(e.Code)
	if len(code) != 5 || e.SeverityUnlocalized == "FATAL" { // a client would take 57P01 for the end of its own session
		code = pgerr.ConnectionFailure
	}
	return &pgerr.Error{Code: code, Message: e.Message, Detail: e.Detail, Hint: e.Hint, Where: e.Where}
}
