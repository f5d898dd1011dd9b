package shell

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/signal"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"datapunk/internal/pgerr"
)

// target is a connection string: a URL, or keywords with values.
type target string

func isURL(text string) bool {
	return strings.HasPrefix(text, "postgres://") || strings.HasPrefix(text, "postgresql://")
}

func isConnectionString(text string) bool { return isURL(text) || strings.Contains(text, "=") }

// with overrides a parameter.
func (t target) with(key, value string) target {
	if !isURL(string(t)) {
		return t + target(" "+key+"='"+strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(value)+"'")
	}
	separator := "?"
	if strings.Contains(string(t), "?") {
		separator = "&"
	}
	return t + target(separator+key+"="+strings.ReplaceAll(url.QueryEscape(value), "+", "%20"))
}

// withOperands overrides the database, user, host and port. An empty value or - keeps one.
func (t target) withOperands(values ...string) target {
	for i, value := range values {
		if value != "" && value != "-" {
			t = t.with([]string{"dbname", "user", "host", "port"}[i], value)
		}
	}
	return t
}

// withKeywords overrides the parameters that a string of keywords has.
func (t target) withKeywords(text string) target {
	escape := regexp.MustCompile(`(?s)\\(.)`)
	for _, m := range regexp.MustCompile(`(?s)(\w+)\s*=\s*(?:'((?:\\.|[^'\\])*)'|((?:\\.|\S)*))`).FindAllStringSubmatch(text, -1) {
		t = t.with(m[1], escape.ReplaceAllString(m[2]+m[3], "$1"))
	}
	return t
}

type connection struct {
	*pgconn.PgConn
	target           target
	config           *pgconn.Config
	network, address string // of the host that has answered
	notifications    []*pgconn.Notification
}

// write sends a message, and may be called while another goroutine receives. It closes the connection on failure.
func (c *connection) write(m pgproto3.FrontendMessage) error {
	data, err := m.Encode(nil)
	if err == nil {
		_, err = c.Conn().Write(data)
	}
	if err != nil {
		c.Conn().Close()
	}
	return err
}

func (s *Shell) open(ctx context.Context, t target) (_ *connection, err error) {
	c := &connection{target: t}
	if c.config, err = pgconn.ParseConfig(string(t)); err != nil {
		return nil, err
	}
	params := c.config.RuntimeParams
	params["application_name"] = cmp.Or(params["application_name"], "datapunk sql")
	params["client_encoding"] = cmp.Or(params["client_encoding"], os.Getenv("PGCLIENTENCODING"), "UTF8")
	if style := os.Getenv("PGDATESTYLE"); style != "" {
		params["datestyle"] = style
	}
	c.config.OnNotification = func(_ *pgconn.PgConn, n *pgconn.Notification) { c.notifications = append(c.notifications, n) }
	c.config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) {
		n.Where = ""
		s.report((*pgconn.PgError)(n))
	}
	dial := c.config.DialFunc
	c.config.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		if s.Dial != nil {
			return s.Dial(ctx)
		}
		if c.PgConn == nil { // later calls are cancel requests, which pgconn would send to the first of several socket directories
			c.network, c.address = network, address
		}
		return dial(ctx, c.network, c.address)
	}
	c.PgConn, err = pgconn.ConnectConfig(ctx, c.config)
	if err == nil && c.config.Database == "" { // the server chooses the role's name
		c.config.Database = c.config.User
	}
	return c, err
}

func (s *Shell) connectFirst() error {
	t, database := target(s.Defaults), s.database
	if isConnectionString(database) {
		t, database = target(database), ""
	}
	return s.connect(t.withOperands(database, s.user, s.host, s.port), s.askPassword)
}

// connect replaces the connection if it succeeds. It asks for a password first if ask is set, or else when one is missing.
func (s *Shell) connect(t target, ask bool) error {
	if ask {
		password, err := s.readPassword("Password: ")
		if err != nil {
			return err
		}
		t = t.with("password", password)
	}
	ctx, stop := signal.NotifyContext(s.ctx, os.Interrupt)
	defer stop()
	c, err := s.open(ctx, t)
	refusal, refused := errors.AsType[*pgconn.PgError](err)
	_, unreachable := errors.AsType[*net.OpError](err)
	switch {
	case refused && pgerr.Code(refusal.Code) == pgerr.InvalidPassword && c.config.Password == "" && !ask && !s.noPassword && s.stdin.terminal:
		return s.connect(t, true)
	case refused:
		return refusal
	case unreachable && s.conn == nil:
		return fmt.Errorf("%w\n  Start a server with datapunk start, or work without one: datapunk sql --data DIR", err)
	case err != nil:
		return err
	case s.conn != nil:
		s.conn.Close(s.ctx)
	}
	s.conn, s.variables["DBNAME"], s.variables["USER"] = c, c.config.Database, c.config.User
	return nil
}

// reconnect runs \connect. A failure ends a script, whose remaining statements are meant for another database.
func (s *Shell) reconnect(c call) error {
	for i, arg := range c.args {
		c.args[i] = withoutQuotes(arg)
	}
	t, err := s.nextTarget(c.args)
	if err == nil {
		err = s.connect(t, false)
	}
	if err != nil {
		return fatalError{fmt.Errorf(`%s\connect: %w`, s.input.position(), err)}
	}
	s.confirm(`You are now connected to database "%s" as user "%s".`, s.conn.config.Database, s.conn.config.User)
	return nil
}

func (s *Shell) nextTarget(args []string) (target, error) {
	old := s.conn.config
	t := s.conn.target.with("dbname", old.Database)
	reuse := len(args) > 0 && args[0] == "-reuse-previous=on"
	if reuse {
		args = args[1:]
	}
	switch {
	case s.singleTransaction:
		return "", errors.New("a single transaction cannot span connections")
	case len(args) == 0 || len(args) <= 4 && !isConnectionString(args[0]):
		t = t.withOperands(args...)
	case len(args) > 1 || reuse && isURL(args[0]):
		return "", errors.New("expected DATABASE [USER [HOST [PORT]]], a URL, or [-reuse-previous=on] KEYWORDS")
	case reuse || s.Dial != nil && !isURL(args[0]):
		t = t.withKeywords(args[0])
	case s.Dial != nil:
		return "", errOtherServer
	default:
		return target(args[0]), nil
	}
	next, err := pgconn.ParseConfig(string(t))
	if err != nil {
		return "", err
	}
	moved := next.Host != old.Host || next.Port != old.Port
	if moved && s.Dial != nil {
		return "", errOtherServer
	}
	if (moved || next.User != old.User) && next.Password == old.Password { // it was not meant for this server or role
		t = t.with("password", os.Getenv("PGPASSWORD"))
	}
	return t, nil
}

var errOtherServer = errors.New("with --data, only the database and the user can change")

func (s *Shell) connectionInfo(call) error {
	where := "in a private node"
	if directory, port, ok := strings.Cut(s.conn.address, "/.s.PGSQL."); ok {
		where = fmt.Sprintf(`via socket in "%s" at port "%s"`, directory, port)
	} else if host, port, err := net.SplitHostPort(s.conn.address); err == nil {
		where = fmt.Sprintf(`on host "%s" at port "%s"`, host, port)
	}
	_, err := fmt.Fprintf(s.stdout, "You are connected to database \"%s\" as user \"%s\" %s.\n", s.conn.config.Database, s.conn.config.User, where)
	return err
}

func (s *Shell) encoding(c call) error {
	if len(c.args) > 0 {
		_, err := s.query("SET client_encoding = " + literal(c.args[0]))
		return err
	}
	_, err := fmt.Fprintln(s.stdout, s.conn.ParameterStatus("client_encoding"))
	return err
}
