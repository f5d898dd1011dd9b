package postgres_fdw

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/ext"
	"datapunk/feature/internal/remote"
	"datapunk/feature/internal/remote/pgclient"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types"
)

var connections = remote.Kind[*connection]{Name: name,
	Connect: func(ctx context.Context, s ext.Session, server *fdw.Server, user types.OID) (*connection, error) {
		conn, err := dial(ctx, s, server, user, nil)
		return &connection{Conn: conn, now: s.Host().Now}, err
	}}

// connection implements remote.Conn.
type connection struct {
	*pgclient.Conn
	fetching  *cursor // whose FETCH is under way, or nil
	cursors   int     // declared so far
	closes    string  // CLOSE statements to send with the next DECLARE
	rollbacks int     // so far; each may have closed cursors
	prepared  string  // the text of the unnamed statement
	begin     string  // START TRANSACTION, to send with the next query
	began     time.Time
	now       func() time.Time
	version   string // of the server, once it is needed
}

// sessionSettings make names and values unambiguous.
const sessionSettings = `SET search_path = pg_catalog; SET timezone = 'UTC'; SET datestyle = ISO; SET intervalstyle = postgres;
	SET extra_float_digits = 3; SET array_nulls = on`

// needsPassword returns a user's mapping, and whether the server has to ask for its password.
func needsPassword(s ext.Session, server *fdw.Server, user types.OID) (mapping fdw.Options, needed bool, err error) {
	mapping, err = remote.Mapping(s, server, user)
	needed = !remote.Superuser(s, user) && remote.Bool(mapping, "password_required", true)
	if err == nil && needed && mapping.Or("password", "") == "" {
		err = remote.PasswordRequired("Non-superusers must provide a password in the user mapping.")
	}
	return mapping, needed, err
}

// dial opens a connection outside the session's pool. adjust is as in pgclient.Target.
func dial(ctx context.Context, s ext.Session, server *fdw.Server, user types.OID, adjust func(*pgconn.Config)) (*pgclient.Conn, error) {
	mapping, needed, err := needsPassword(s, server, user)
	if err != nil {
		return nil, err
	}
	mapping = append(fdw.Options{{Name: "application_name", Value: applicationName(s, server)}}, mapping...)
	c, err := pgclient.Connect(ctx, s, pgclient.Target{Extension: name, Options: server.Options, Mapping: mapping, Owner: server.Owner,
		User: user, Adjust: adjust})
	if err != nil {
		return nil, remote.ConnectError(ctx, fmt.Sprintf("could not connect to server \"%s\"", server.Name), err)
	}
	if needed {
		err = c.CheckPasswordUsed()
	}
	if err == nil {
		err = (&connection{Conn: c}).Exec(ctx, sessionSettings)
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// applicationName expands the escapes of the setting, or else of the option.
func applicationName(s ext.Session, server *fdw.Server) string {
	const epoch = 946684800 // 2000-01-01
	activity := s.Env().Activity
	values := map[string]string{"%%": "%", "%a": s.Setting("application_name"), "%C": s.Setting("cluster_name"), "%d": s.Database().Name,
		"%u": s.Env().Names.SessionUser(), "%p": fmt.Sprint(activity.PID()), "%c": fmt.Sprintf("%x.%x", epoch+activity.BackendStart()/1e6, activity.PID())}
	pattern := cmp.Or(s.Setting(name+".application_name"), server.Options.Or("application_name", ""))
	return regexp.MustCompile(`%.?`).ReplaceAllStringFunc(pattern, func(escape string) string { return values[escape] })
}

// connect returns the connection of a user's remote transaction.
func connect(env *function.Env, server *fdw.Server, user types.OID) (*connection, error) {
	s, err := ext.SessionOf(env)
	if err != nil {
		return nil, err
	}
	_, needed, err := needsPassword(s, server, user)
	if err != nil {
		return nil, err
	}
	c, err := connections.Get(env, server, user)
	if err != nil {
		return nil, err
	}
	if c.Configure(s, name); needed { // a superuser may have opened it through the mapping for PUBLIC
		err = c.CheckPasswordUsed()
	}
	return c, err
}

// wait runs an exchange with the server, after completing a FETCH that is under way.
func (c *connection) wait(ctx context.Context, sql string, exchange func() error) error {
	if err := c.settle(ctx); err != nil {
		return err
	}
	return commandError(c.Wait(ctx, exchange), sql)
}

func commandError(err error, sql string) error {
	if err == nil {
		return nil
	}
	return pgclient.Error(err).WithWhere("remote SQL command: %.1000s", sql)
}

// send starts a simple query.
func (c *connection) send(sql string) *pgconn.MultiResultReader {
	sql, c.begin, c.prepared = c.begin+sql, "", ""
	return c.PgConn.Exec(c.Quiet, sql)
}

// query returns the result of the last of some statements.
func (c *connection) query(ctx context.Context, sql string) (*pgconn.Result, error) {
	last := &pgconn.Result{}
	err := c.wait(ctx, sql, func() error {
		results, err := c.send(sql).ReadAll()
		if len(results) > 0 {
			last = results[len(results)-1]
		}
		return err
	})
	return last, err
}

func (c *connection) Exec(ctx context.Context, sql string) error {
	_, err := c.query(ctx, sql)
	return err
}

// Begin saves a round trip if the connection was used a moment ago. Otherwise the pool must learn now whether it still works.
func (c *connection) Begin(ctx context.Context, serializable bool) error {
	c.forgetCursors()
	if c.begin = "START TRANSACTION ISOLATION LEVEL REPEATABLE READ; "; serializable {
		c.begin = "START TRANSACTION ISOLATION LEVEL SERIALIZABLE; "
	}
	last := c.began
	if c.began = c.now(); c.began.Sub(last) < time.Second && c.Silent() {
		return nil
	}
	return c.sendBegin(ctx)
}

// sendBegin has to precede the use of the extended protocol.
func (c *connection) sendBegin(ctx context.Context) error {
	if c.begin == "" {
		return nil
	}
	return c.Exec(ctx, "")
}

func (c *connection) forgetCursors() { c.closes, c.rollbacks = "", c.rollbacks+1 }

func (c *connection) Commit(ctx context.Context) error {
	result, err := c.query(ctx, "COMMIT")
	if err == nil && result.CommandTag.String() != "COMMIT" {
		return pgerr.New(pgerr.InFailedSqlTransaction, "the remote transaction has failed and was rolled back")
	}
	return err
}

func (c *connection) Rollback(ctx context.Context, savepoint string) error {
	if c.forgetCursors(); c.fetching != nil && savepoint == "" {
		return pgerr.New(pgerr.QueryCanceled, "a fetch is under way") // closing the connection is quicker than waiting
	}
	_ = c.settle(ctx) // its cursor keeps the error
	return c.Exec(ctx, remote.RollbackSQL(savepoint))
}

// row runs a command that returns one row of at least the given width.
func (c *connection) row(ctx context.Context, width int, sql string) (values []string, err error) {
	result, err := c.query(ctx, sql)
	if err != nil || len(result.Rows) != 1 || len(result.Rows[0]) < width {
		return nil, cmp.Or[error](err, errProtocol())
	}
	return sliceutil.Map(result.Rows[0], func(value []byte) string { return string(value) }), nil
}
