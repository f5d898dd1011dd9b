package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"

	"github.com/jackc/pgx/v5"

	"datapunk/internal/history"
)

// pool gives each transaction of TestHistory any idle connection. They differ in synchronous_commit.
type pool struct {
	p *play
	// allAsync makes off every connection's default, so that only the transactions that ask for it sync the log.
	allAsync bool

	mu      sync.Mutex
	history *history.History
	idle    []pooledConn
	opened  int
}

type pooledConn struct {
	*pgx.Conn
	async bool
}

// take returns the connection that has been idle longest, or a new one. It is nil if the context has ended.
func (l *pool) take(ctx context.Context) (c pooledConn) {
	l.mu.Lock()
	if len(l.idle) > 1 { // a single one may be the caller's last
		defer l.mu.Unlock()
		c, l.idle = l.idle[0], l.idle[1:]
		return c
	}
	l.opened++
	c.async = l.allAsync || l.opened%2 == 0
	l.mu.Unlock()
	if c.Conn = connectWhenUp(ctx, &l.p.Process); c.Conn != nil && c.async {
		if _, err := c.Exec(ctx, "SET synchronous_commit = off"); err != nil {
			_ = c.Close(ctx)
		}
	}
	return c
}

func (l *pool) close() {
	for _, c := range l.idle {
		_ = c.Close(context.Background())
	}
}

// run records a random transaction, or one that reads the object of an operation. What a random one learns or commits
// is often read on another connection at once.
func (l *pool) run(ctx context.Context, r *rand.Rand, repeat *history.Op) {
	conn := l.take(ctx)
	if conn.Conn == nil {
		return
	}
	c := &client{p: l.p, r: r, conn: conn.Conn, async: conn.async, repeat: repeat}
	if repeat == nil {
		c.recall = func(o history.Op) {
			if o.Kind != history.Sum && r.IntN(4) == 0 {
				l.run(ctx, r, &o)
			}
		}
	}
	t := c.transaction()
	l.mu.Lock()
	if l.history.Txns = append(l.history.Txns, t); !conn.IsClosed() {
		l.idle = append(l.idle, conn)
	}
	l.mu.Unlock()
	for _, o := range t.Ops {
		if o.Kind == history.Append || o.Kind == history.Write {
			l.run(ctx, r, &o)
			break
		}
	}
}

func (c *client) reread(o history.Op) error {
	if o.Kind == history.Write || o.Kind == history.Register {
		return c.register(o.Key)
	}
	return c.list("SELECT k, seen FROM lists WHERE k = $1", o.Key)
}

// chooseCommitMode may override the connection's default for the open transaction.
func (c *client) chooseCommitMode() (err error) {
	value := []string{"on", "off", "off", "local", "remote_apply"}[c.r.IntN(5)]
	sql := "SET LOCAL synchronous_commit = " + value
	c.now.Async = value == "off"
	switch c.r.IntN(6) {
	case 0:
	case 1:
		sql = fmt.Sprintf("SELECT set_config('synchronous_commit', '%s', true)", value)
	case 2:
		sql, c.now.Async = "SAVEPOINT s; "+sql+"; ROLLBACK TO s", c.async
	default:
		c.now.Async = c.async
		return nil
	}
	_, err = c.conn.Exec(context.Background(), sql)
	return err
}
