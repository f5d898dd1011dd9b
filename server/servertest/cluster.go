package servertest

import (
	"context"
	"io"
	"maps"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"datapunk/internal/simulation"
	"datapunk/server/config"
	"datapunk/server/node"
	"datapunk/server/nodetest"
)

// Peer is a node of a cluster inside a test. It keeps its directory and its port over a restart.
type Peer struct {
	*testing.T
	Options   config.Options
	Node      *node.Node // nil while it is stopped
	ServerLog said
}

// said is a node's log.
type said struct {
	sync.Mutex
	text strings.Builder
}

func (s *said) Write(b []byte) (int, error) {
	s.Lock()
	defer s.Unlock()
	return s.text.Write(b)
}

func (s *said) String() string {
	s.Lock()
	defer s.Unlock()
	return s.text.String()
}

// NewPeer returns a node that has not been started.
func NewPeer(t *testing.T, settings map[string]string) *Peer {
	p := &Peer{T: t, Options: config.Options{Data: t.TempDir(), Listen: "127.0.0.1:0", Settings: nodetest.WithOrganization(settings)}}
	p.Options.Log, p.Options.Network = &p.ServerLog, simulation.Network()
	t.Cleanup(func() {
		if p.Stop(); t.Failed() {
			text := p.ServerLog.String()
			t.Logf("the log of %s ends:\n%s", p.Options.Listen, text[max(len(text)-1500, 0):])
		}
	})
	return p
}

// TryStart starts the node, and returns the error if that fails.
func (p *Peer) TryStart() (err error) {
	if p.Node, err = nodetest.StartNode(p, p.Options); err == nil {
		p.Options.Listen = p.Node.Addr()
	}
	return err
}

// Start starts the node, and returns p.
func (p *Peer) Start() *Peer {
	p.Helper()
	if err := p.TryStart(); err != nil {
		p.Fatal(err)
	}
	return p
}

// Stop stops the node if it runs.
func (p *Peer) Stop() {
	if p.Node != nil {
		if err := p.Node.Stop(); err != nil {
			p.Error(err)
		}
		p.Node = nil
	}
}

// URL returns the node's connection string.
func (p *Peer) URL() string {
	return "postgres://postgres@" + p.Options.Listen + "/postgres?sslmode=disable"
}

// Writer opens an ordinary session, which a follower proxies to the leader.
func (p *Peer) Writer() *Client { return Dial(p.T, p.URL()) }

// Reader opens a session that runs on the node itself and sees all commits.
func (p *Peer) Reader() *Client {
	return Dial(p.T, p.URL()+"&default_transaction_read_only=on&datapunk.max_staleness=0")
}

// LocalReader is a session that needs no leader.
func (p *Peer) LocalReader() *Client {
	url := p.URL() + "&default_transaction_read_only=on&datapunk.max_staleness=-1"
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) { // it may be installing a Raft snapshot
		if conn, err := nodetest.Dial(p.T.Context(), url); err == nil {
			conn.Close(p.T.Context())
			break
		}
	}
	return Dial(p.T, url)
}

// Token returns a join token.
func (p *Peer) Token(arguments string) (token string) {
	p.Helper()
	c, _ := nodetest.ParseConfig(p.URL())
	c.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) { token = n.Message }
	conn, err := pgconn.ConnectConfig(p.Context(), c)
	if err == nil {
		defer conn.Close(p.Context())
		_, err = conn.Exec(p.Context(), "CALL datapunk.token("+arguments+")").ReadAll()
	}
	if err != nil {
		p.Fatal(err)
	}
	return token
}

// AddMember lets a new node join.
func (p *Peer) AddMember() *Peer {
	q := NewPeer(p.T, maps.Clone(p.Options.Settings))
	q.Options.Join, q.Options.Token = p.Options.Listen, p.Token("")
	return q.Start()
}

// Lead makes the node the leader.
func (p *Peer) Lead() *Client {
	p.Helper()
	if p.Status("/primary") != http.StatusOK {
		p.Writer().Do("SELECT pg_promote()")
	}
	return p.Writer()
}

// Status returns the HTTP status of a path on the node.
func (p *Peer) Status(path string) int {
	p.Helper()
	r, err := http.Get("http://" + p.Options.Listen + path)
	if err != nil {
		p.Fatal(err)
	}
	defer r.Body.Close()
	io.Copy(io.Discard, r.Body)
	return r.StatusCode
}

// AwaitHealthy waits until the node reports a healthy quorum.
func (p *Peer) AwaitHealthy() {
	p.Helper()
	p.LocalReader().Await("SELECT state FROM datapunk.quorum_status", "healthy")
}

// Check stops the node and verifies its directory.
func (p *Peer) Check() {
	p.Helper()
	p.Stop()
	if err := node.Check(context.Background(), p.Options.Data, func(string, float64) {}, p.Errorf); err != nil {
		p.Error(err)
	}
}

// StartCluster starts a cluster, whose first node leads. before runs on that node while it is by itself.
func StartCluster(t *testing.T, settings map[string]string, before ...string) (a, b, c *Peer) {
	all := map[string]string{"datapunk.election_timeout": "2s", "max_prepared_transactions": "2", "log_checkpoints": "off"} // the machine may be busy
	maps.Copy(all, settings)
	a = NewPeer(t, all).Start()
	a.Writer().Do(before...)
	b, c = a.AddMember(), a.AddMember()
	a.AwaitHealthy()
	return a, b, c
}

// WantSameOn wants the readers of some nodes to get the rows that a session gets.
func WantSameOn(db *Client, sql string, peers ...*Peer) {
	db.Helper()
	want := db.Do(sql)
	for _, p := range peers {
		if got := p.Reader().Do(sql); got != want {
			db.Errorf("%s on %s: %s, want %s", sql, p.Options.Listen, got, want)
		}
	}
}

// Coordinator is a session that runs on the node and may write.
func (p *Peer) Coordinator() *Client { return Dial(p.T, p.URL()+"&datapunk.coordinator=local") }

// Want fails the test unless a query returns the given rows.
func (e *Client) Want(sql, want string) {
	e.Helper()
	if got := e.Do(sql); got != want {
		e.Errorf("%s: %q, want %q", sql, got, want)
	}
}
