package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	// availableWithin is five election timeouts.
	availableWithin = 5 * time.Second
	linkAccounts    = 40 // enough for rows in every group
)

// TestBrokenLinks breaks each link between two nodes in turn, in one direction and in both, under transactions that span groups.
// Through every node, all rows have to be written again within five election timeouts (make chaos).
func TestBrokenLinks(t *testing.T) {
	c := startChaos(t)
	c.await("SELECT state = 'healthy' FROM datapunk.quorum_status")
	c.calmly(c.nodes[0], false, func(ctx context.Context, conn *pgx.Conn) error {
		_, err := conn.Exec(ctx, fmt.Sprintf(`CREATE EXTENSION citus; CREATE TABLE ledger (id int PRIMARY KEY, balance int); CREATE TABLE visits (id int);
			SELECT create_distributed_table('ledger', 'id'); INSERT INTO ledger SELECT generate_series(0, %d), 0`, linkAccounts-1))
		return err
	})
	c.await(fmt.Sprintf(`WITH shards AS MATERIALIZED (SELECT get_shard_id_for_distribution_column('ledger', id) AS shardid FROM ledger)
		SELECT count(DISTINCT node) = %d FROM shards JOIN pg_dist_placement USING (shardid) JOIN datapunk.raft_groups ON group_id = groupid WHERE state = 'leader'`, len(c.nodes)))
	ctx, stop := context.WithCancel(t.Context())
	var traffic sync.WaitGroup
	defer traffic.Wait()
	defer stop()
	for _, v := range c.nodes {
		r := c.random()
		traffic.Go(func() { // it does not give up, which would release its locks
			c.session(ctx, r, v, false, time.Minute, func(conn *pgx.Conn) {
				post(conn, r, linkAccounts-3)
				time.Sleep(20 * time.Millisecond)
			})
		})
	}
	var slowest time.Duration
	for _, a := range c.nodes {
		for _, b := range c.nodes {
			if a != b {
				slowest = max(slowest, c.breakLink(a, b, false))
			}
			if a.number < b.number {
				slowest = max(slowest, c.breakLink(a, b, true))
			}
		}
	}
	stop()
	traffic.Wait()
	c.checkLedger(1)
	t.Logf("all rows were written again after %v at most", slowest)
	c.stop()
}

// await waits until a query is true.
func (c *chaos) await(query string) {
	c.calmly(c.nodes[0], false, func(ctx context.Context, conn *pgx.Conn) (err error) {
		for reached := false; err == nil && !reached; time.Sleep(100 * time.Millisecond) {
			err = conn.QueryRow(ctx, query).Scan(&reached)
		}
		return err
	})
}

// breakLink returns how long it took until all rows were written through all nodes, by both kinds of coordinator.
func (c *chaos) breakLink(a, b *victim, both bool) time.Duration {
	what, repairs := fmt.Sprintf("%d -> %d", a.number, b.number), []func(){a.cut(b)}
	if both {
		what, repairs = fmt.Sprintf("%d <-> %d", a.number, b.number), append(repairs, b.cut(a))
	}
	began := time.Now()
	ctx, cancel := context.WithTimeout(c.t.Context(), 6*availableWithin)
	defer cancel()
	var writers sync.WaitGroup
	for _, v := range c.nodes {
		for _, coordinator := range []string{"leader", "local"} {
			writers.Go(func() { v.writeAllRows(ctx, coordinator) })
		}
	}
	writers.Wait()
	took := time.Since(began).Round(time.Millisecond)
	if c.t.Logf("link %s: %v", what, took); took > availableWithin {
		c.t.Errorf("without link %s, not all rows were written within %v", what, availableWithin)
	}
	c.await("SELECT advice LIKE '%only through another node%' FROM datapunk.quorum_status")
	for _, repair := range repairs {
		repair()
	}
	c.await("SELECT state = 'healthy' FROM datapunk.quorum_status")
	return took
}

// writeAllRows writes each row of the ledger, and one of an ordinary table. It repeats what fails until the context ends.
func (v *victim) writeAllRows(ctx context.Context, coordinator string) {
	for left := rand.Perm(linkAccounts + 1); len(left) > 0 && ctx.Err() == nil; {
		conn := v.connect(ctx, false, "&datapunk.coordinator="+coordinator)
		if conn == nil {
			continue
		}
		for len(left) > 0 && ctx.Err() == nil && !conn.IsClosed() {
			sql := "UPDATE ledger SET balance = balance WHERE id = $1"
			if left[0] == linkAccounts {
				sql = "INSERT INTO visits VALUES ($1)"
			}
			if tag, err := conn.Exec(ctx, sql, left[0]); err == nil && tag.RowsAffected() == 1 {
				left = left[1:]
			}
		}
		_ = conn.Close(ctx)
	}
}
