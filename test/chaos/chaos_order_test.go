package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
)

// chain checks real-time order. One client with a pool of connections inserts step n+1 only after step n was acknowledged, so every
// snapshot has to have a prefix of the steps, and at least the longest that anybody has seen.
type chain struct {
	*chaos
	round     int
	known     atomic.Int64
	snapshots atomic.Int64
}

const chainTables = "DROP TABLE IF EXISTS steps, plain_steps; CREATE TABLE steps (n bigint PRIMARY KEY); CREATE TABLE plain_steps (n bigint PRIMARY KEY)"

// stepTable puts every third step into a table that is never distributed.
func stepTable(n int64) string { return []string{"plain_steps", "steps", "steps"}[n%3] }

// anyMode sends a statement with literals, or prepares it.
func anyMode(r *rand.Rand) pgx.QueryExecMode {
	return []pgx.QueryExecMode{pgx.QueryExecModeSimpleProtocol, pgx.QueryExecModeCacheStatement}[r.IntN(2)]
}

func (c *chain) learn(n int64) {
	for old := c.known.Load(); old < n && !c.known.CompareAndSwap(old, n); {
		old = c.known.Load()
	}
}

func (c *chain) write(ctx context.Context, r *rand.Rand) {
	pool := make([]*pgx.Conn, 2*len(c.nodes))
	for n := int64(1); ctx.Err() == nil; {
		i := r.IntN(len(pool))
		if pool[i] == nil || pool[i].IsClosed() {
			pool[i] = c.nodes[i%len(c.nodes)].connect(ctx, false, coordinatorOption(r))
			continue
		}
		_ = pool[i].PgConn().Conn().SetDeadline(time.Now().Add(2 * time.Second))
		if _, err := pool[i].Exec(context.Background(), "INSERT INTO "+stepTable(n)+" VALUES ($1) ON CONFLICT DO NOTHING", anyMode(r), n); err == nil {
			c.learn(n)
			n++
		}
	}
	for _, conn := range pool {
		if conn != nil {
			_ = conn.Close(context.Background())
		}
	}
}

func (c *chain) read(conn *pgx.Conn, r *rand.Rand) {
	defer time.Sleep(5 * time.Millisecond)
	const recent = "SELECT $1::bigint + count(*), coalesce(max(n), $1) FROM (TABLE steps UNION ALL TABLE plain_steps) s WHERE n > $1"
	var count, last int64
	known := c.known.Load()
	if conn.QueryRow(context.Background(), "SELECT count(*) FROM "+stepTable(known)+" WHERE n = $1", anyMode(r), known).Scan(&count) == nil && count < min(known, 1) {
		c.fail("a read by key lacks step %d", known)
	}
	known = c.known.Load()
	if r.IntN(2) == 0 { // steps commit between taking the snapshot and reading the shards
		defer func() { _, _ = conn.Exec(context.Background(), "ROLLBACK") }()
		if _, err := conn.Exec(context.Background(), "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SELECT count(*) FROM plain_steps WHERE n = 0"); err != nil {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	if conn.QueryRow(context.Background(), recent, anyMode(r), max(known-100, 0)).Scan(&count, &last) != nil {
		return
	} else if count != last || last < known {
		c.fail("a snapshot has %d steps up to %d, after %d was known", count, last, known)
	}
	c.learn(last)
	c.snapshots.Add(1)
}

func (c *chain) fail(format string, args ...any) {
	if !c.t.Failed() {
		c.t.Errorf("round %d of seed %d: %s", c.round, *historySeed, fmt.Sprintf(format, args...))
	}
}
