// Package nodetest runs a node for the tests of an extension. The node has only the extensions that the test imports.
package nodetest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/config"
	"datapunk/server/node"
)

// Node is a running node, and a connection of its superuser.
type Node struct {
	*Conn
	Address string // HOST:PORT
	// SegmentScans returns how often the running node has read column segments.
	SegmentScans func() int64
	// LoadedCatalogs returns how many databases have their catalogs in memory.
	LoadedCatalogs func() int

	options config.Options
	stop    func() error
}

// Start starts a node on an empty directory. settings are written name=value.
func Start(t testing.TB, settings ...string) *Node {
	t.Helper()
	return StartIn(t, t.TempDir(), settings...)
}

// StartIn starts a node on a given directory.
func StartIn(t testing.TB, dir string, settings ...string) *Node {
	t.Helper()
	n := &Node{options: config.Options{Data: dir, Listen: "127.0.0.1:0", Log: io.Discard, Settings: WithOrganization(nil)}}
	for _, s := range settings {
		Must(t, n.options.Set(s))
	}
	n.start(t)
	return n
}

// StartNode is node.Start on the test's network, which is in memory if the test is simulated.
func StartNode(t testing.TB, o config.Options) (*node.Node, error) {
	o.Locale = cmp.Or(o.Locale, Locale)
	if _, own := o.Network.(interface{ Cut(*simulation.Host) func() }); !own { // a Host, or a wrapper of one
		o.Network = simulation.Network()
	}
	if o.Log == io.Discard {
		o.Log = panicLog{}
	}
	return node.Start(context.WithoutCancel(t.Context()), o)
}

// panicLog discards a node's log except for recovered panics, since their clients see only a closed connection.
type panicLog struct{}

func (panicLog) Write(entry []byte) (int, error) {
	if bytes.Contains(entry, []byte("internal error: ")) {
		return os.Stderr.Write(entry)
	}
	return len(entry), nil
}

func (n *Node) start(t testing.TB) {
	t.Helper()
	running, err := StartNode(t, n.options)
	Must(t, err)
	stop := sync.OnceValue(running.Stop)
	t.Cleanup(func() { Must(t, stop()) })
	n.stop, n.Address, n.SegmentScans, n.LoadedCatalogs = stop, running.Addr(), running.SegmentScans, running.LoadedCatalogs
	n.Conn = Connect(t, n.URL("postgres", "postgres"))
}

// Restart stops the node and starts it on the same directory, at another port.
func (n *Node) Restart() {
	Must(n.t, n.stop())
	n.start(n.t)
}

// RestartAfter stops the node, calls whileDown, and starts the node on the same directory and port.
func (n *Node) RestartAfter(whileDown func()) {
	Must(n.t, n.stop())
	whileDown()
	awaitFree(n.t, n.Address)
	n.options.Listen = n.Address
	n.start(n.t)
	n.options.Listen = "127.0.0.1:0"
}

// URL returns a connection string for the node.
func (n *Node) URL(role, database string) string {
	return "postgres://" + role + "@" + n.Address + "/" + database + "?sslmode=disable"
}

// As connects as another role. If that has a password, it must be "secret".
func (n *Node) As(role string) *Conn { return Connect(n.t, n.URL(role, "postgres")+"&password=secret") }

// Must fails the test if there is an error.
func Must(t testing.TB, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

// NeedPeers skips a test that starts other systems' servers, unless make sources has installed them.
func NeedPeers(t testing.TB) {
	if os.Getenv("DATAPUNK_PEERS") == "" {
		t.Skip("needs outside servers: make sources")
	}
}

// Need skips a test unless the programs are installed. make test names the packages that have them.
func Need(t testing.TB, programs ...string) {
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip("needs " + program)
		}
	}
}

// Conn is a connection whose methods fail the test.
type Conn struct {
	*pgconn.PgConn
	Notices []string // the messages so far

	t testing.TB
}

// ParseConfig is pgconn.ParseConfig for the test's network.
func ParseConfig(url string) (*pgconn.Config, error) {
	options, err := pgconn.ParseConfig(url)
	if err == nil && simulation.Active() {
		options.DialFunc = simulation.DialContext
	}
	return options, err
}

// Dial is pgconn.Connect on the test's network.
func Dial(ctx context.Context, url string) (*pgconn.PgConn, error) {
	options, err := ParseConfig(url)
	if err != nil {
		return nil, err
	}
	return pgconn.ConnectConfig(ctx, options)
}

// DialPgx is pgx.Connect on the test's network.
func DialPgx(ctx context.Context, url string) (*pgx.Conn, error) {
	options, err := pgx.ParseConfig(url)
	if err != nil {
		return nil, err
	} else if simulation.Active() {
		options.DialFunc = simulation.DialContext
	}
	return pgx.ConnectConfig(ctx, options)
}

// Connect connects to a node or to PostgreSQL until the test ends.
func Connect(t testing.TB, url string) *Conn {
	t.Helper()
	c := &Conn{t: t}
	options, err := ParseConfig(url)
	Must(t, err)
	options.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) { c.Notices = append(c.Notices, n.Message) }
	c.PgConn, err = pgconn.ConnectConfig(t.Context(), options)
	Must(t, err)
	t.Cleanup(func() { _ = c.Close(context.WithoutCancel(t.Context())) })
	return c
}

// patience is how long a test waits before it gives up.
var patience = testsize.Timeout(time.Minute)

// Try runs statements and returns the rows of the last: a line for each, with | between the values and NULL for null.
func (c *Conn) Try(sql string) (string, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.t.Context()), patience)
	defer cancel()
	results, err := c.Exec(ctx, sql).ReadAll()
	if err != nil || len(results) == 0 {
		return "", err
	}
	var lines []string
	for _, row := range results[len(results)-1].Rows {
		values := make([]string, len(row))
		for i, value := range row {
			if values[i] = string(value); value == nil {
				values[i] = "NULL"
			}
		}
		lines = append(lines, strings.Join(values, "|"))
	}
	return strings.Join(lines, "\n"), nil
}

// Run is Try for statements that have to succeed.
func (c *Conn) Run(sql string) string {
	c.t.Helper()
	rows, err := c.Try(sql)
	if err != nil {
		c.t.Fatalf("%s: %s", sql, Describe(err))
	}
	return rows
}

// Want checks the rows of a query.
func (c *Conn) Want(sql string, rows ...string) {
	c.t.Helper()
	if got, want := c.Run(sql), strings.Join(rows, "\n"); got != want {
		c.t.Errorf("%s\ngot\n%s\nwant\n%s", sql, got, want)
	}
}

// Await repeats a query until it has the rows.
func (c *Conn) Await(sql string, rows ...string) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	for want := strings.Join(rows, "\n"); ; time.Sleep(10 * time.Millisecond) {
		if got, err := c.Try(sql); err == nil && got == want {
			return
		} else if ctx.Err() != nil {
			c.t.Fatalf("%s\ngot\n%s%s\nwant\n%s", sql, got, Describe(err), want)
		}
	}
}

// Fails checks that a statement has an error whose description contains part.
func (c *Conn) Fails(sql, part string) {
	c.t.Helper()
	if _, err := c.Try(sql); err == nil || !strings.Contains(Describe(err), part) {
		c.t.Errorf("%s: got %q, want an error with %q", sql, Describe(err), part)
	}
}

// Copy runs a COPY FROM STDIN and returns its tag, or the description of its error.
func (c *Conn) Copy(sql, data string) string {
	tag, err := c.CopyFrom(c.t.Context(), strings.NewReader(data), sql)
	return tag.String() + Describe(err)
}

// Describe returns an error's SQLSTATE, message, detail, hint and context, or "" for nil.
func Describe(err error) string {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return strings.Join([]string{e.Code, e.Message, e.Detail, e.Hint, e.Where}, " ")
	} else if err != nil {
		return err.Error()
	}
	return ""
}
