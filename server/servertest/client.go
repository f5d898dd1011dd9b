package servertest

import (
	"context"
	"fmt"
	"io"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/sliceutil"
	"datapunk/internal/testsize"
	"datapunk/server/config"
	"datapunk/server/node"
	"datapunk/server/nodetest"
)

// QueryClient is a connection to a node of its own, whose results are compared as text.
type QueryClient struct {
	*testing.T
	Conn *pgx.Conn
}

// NewQueryClient starts a node and connects to it.
func NewQueryClient(t *testing.T, o config.Options) QueryClient {
	o.Data, o.Listen = t.TempDir(), "127.0.0.1:0"
	c, err := pgx.Connect(t.Context(), URL(StartNode(t, o)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close(t.Context()) })
	return QueryClient{t, c}
}

// Query returns the rows of the last of some statements, or the first error.
func (c QueryClient) Query(statements ...string) string {
	var lines []string
	for _, sql := range statements {
		results, err := c.Conn.PgConn().Exec(c.Context(), sql).ReadAll()
		if err != nil {
			return err.Error()
		}
		lines = nil
		for _, row := range results[0].Rows {
			values := sliceutil.Map(row, func(v []byte) string { return string(v) })
			lines = append(lines, strings.Join(values, "|"))
		}
	}
	return strings.Join(lines, "\n")
}

// Want fails unless the answer of the statements has a text in it, or is empty as the text is.
func (c QueryClient) Want(text string, statements ...string) {
	c.Helper()
	if got := c.Query(statements...); !strings.Contains(got, text) || text == "" && got != "" {
		c.Errorf("%s: %q, not %q", statements, got, text)
	}
}

// StartWithSettings starts a node with settings, and with a password unless that is empty, and connects to it.
func StartWithSettings(t *testing.T, password string, settings map[string]string) *Client {
	url := StartWith(t, config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Password: password, Settings: settings})
	return Dial(t, url+"&password="+password)
}

// Client is a connection whose methods fail the test at an error.
type Client struct {
	*testing.T
	URL  string
	Conn *pgconn.PgConn
}

// Dial connects to a URL until the test ends.
func Dial(t *testing.T, url string) *Client {
	t.Helper()
	conn, err := nodetest.Dial(context.Background(), url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close(context.Background()) })
	return &Client{t, url, conn}
}

// Try runs a text, and returns the rows of its last statement as psql -At would, on one line.
func (e *Client) Try(sql string) (string, error) {
	results, err := e.Conn.Exec(context.Background(), sql).ReadAll()
	if err != nil {
		return "", err
	}
	var rows []string
	for _, row := range results[len(results)-1].Rows {
		values := sliceutil.Map(row, func(v []byte) string { return string(v) })
		rows = append(rows, strings.Join(values, "|"))
	}
	return strings.Join(rows, " "), nil
}

// Do runs each text by itself, and returns what the last one does.
func (e *Client) Do(texts ...string) (rows string) {
	e.Helper()
	for _, sql := range texts {
		var err error
		if rows, err = e.Try(sql); err != nil {
			e.Fatalf("%s: %v", sql, err)
		}
	}
	return rows
}

// Await waits until a query returns some rows.
func (e *Client) Await(sql, want string) {
	e.Helper()
	got := e.Do(sql)
	for limit := time.Now().Add(testsize.Timeout(30 * time.Second)); got != want && time.Now().Before(limit); got = e.Do(sql) {
		time.Sleep(10 * time.Millisecond)
	}
	if got != want {
		e.Fatalf("%s: %q, want %q", sql, got, want)
	}
}

// Refuses wants a text to fail with some words.
func (e *Client) Refuses(sql, words string) {
	e.Helper()
	if _, err := e.Try(sql); err == nil || !strings.Contains(err.Error(), words) {
		e.Errorf("%s: %v, want an error with %q", sql, err, words)
	}
}

// NewDatabase makes a database beside that of a URL, which is dropped when the test ends.
func NewDatabase(t *testing.T, server, name string) *Client {
	first := Dial(t, server)
	first.Do("CREATE DATABASE " + name)
	t.Cleanup(func() {
		first.Await("SELECT count(*) FROM pg_replication_slots WHERE active AND database = '"+name+"'", "0")
		first.Do("DROP DATABASE " + name + " WITH (FORCE)")
	})
	u, _ := url.Parse(server)
	u.Path = name
	return Dial(t, u.String())
}

// Pair is a publisher and a subscriber.
type Pair struct{ Pub, Sub *Client }

// Both runs a statement on the publisher and on the subscriber.
func (p Pair) Both(sql string) { p.Pub.Do(sql); p.Sub.Do(sql) }

// Subscribe makes the subscription s, and waits for its copies.
func (p Pair) Subscribe(publications, options string) {
	p.Sub.Helper()
	p.Sub.Do(fmt.Sprintf("CREATE SUBSCRIPTION s CONNECTION '%s' PUBLICATION %s %s", p.Pub.URL, publications, options))
	p.Sub.Cleanup(func() { p.Sub.Do("DROP SUBSCRIPTION IF EXISTS s") })
	p.AwaitCopied()
}

// AwaitCopied waits until the subscriber has copied all tables.
func (p Pair) AwaitCopied() {
	p.Sub.Helper()
	p.Sub.Await("SELECT count(*) FROM pg_subscription_rel WHERE srsubstate NOT IN ('r', 's')", "0")
}

// Restartable is a node that a test stops and starts again, on the same directory and port.
type Restartable struct {
	*testing.T
	Options config.Options
	Node    *node.Node
}

// StartRestartable starts a node with the given settings.
func StartRestartable(t *testing.T, settings map[string]string) *Restartable {
	r := &Restartable{T: t, Options: config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Log: io.Discard, Settings: settings}}
	r.Restart()
	t.Cleanup(func() { r.Node.Stop() })
	return r
}

// Restart stops the node, starts it again and connects to it.
func (r *Restartable) Restart() *Client {
	r.Helper()
	var err error
	if r.Node != nil {
		err = r.Node.Stop()
	}
	if err == nil {
		r.Node, err = nodetest.StartNode(r, r.Options)
	}
	if err != nil {
		r.Fatal(err)
	}
	r.Options.Listen = r.Node.Addr()
	return Dial(r.T, URL(r.Node))
}

// Reload changes a setting of the whole server.
func (e *Client) Reload(name, value string) {
	e.Helper()
	e.Do("ALTER SYSTEM SET "+name+" = '"+value+"'", "SELECT pg_reload_conf()")
}
