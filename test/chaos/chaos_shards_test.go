package chaos

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/jackc/pgx/v5"

	"datapunk/kv/shard/placement"
	"datapunk/server/servertest"
)

var chaosNodes = flag.Int("nodes", 3, "how many nodes TestChaos starts")

// distributeHistory returns the statements that distribute a round's tables.
func distributeHistory() []string {
	if !*servertest.Sharded {
		return nil
	}
	return []string{"CREATE EXTENSION IF NOT EXISTS citus", "CREATE TABLE IF NOT EXISTS ledger (id int PRIMARY KEY, balance int)",
		"SELECT create_distributed_table('lists', 'k', colocate_with => 'none', shard_count => 8), create_distributed_table('steps', 'n', colocate_with => 'lists')",
		"SELECT create_distributed_table('registers', 'k', colocate_with => 'lists'), create_distributed_table('accounts', 'id', colocate_with => 'lists')",
		`SELECT create_distributed_table(t, k, colocate_with => 'none') FROM (VALUES ('cells'::regclass, 'k'), ('stock', 'id'), ('ledger', 'id')) v(t, k)
			WHERE t NOT IN (SELECT table_name FROM citus_tables)`}
}

// coordinatorOption runs most sessions on the node that they connect to. Deadlocks have to end soon, or they delay the moves.
func coordinatorOption(r *rand.Rand) string {
	if !*servertest.Sharded {
		return ""
	}
	return "&deadlock_timeout=20&datapunk.coordinator=" + []string{"leader", "local", "local"}[r.IntN(3)]
}

// reshard moves and splits shards until the context ends. Any attempt may fail.
func (c *chaos) reshard(ctx context.Context, r *rand.Rand) {
	for ; ctx.Err() == nil; time.Sleep(200 * time.Millisecond) {
		conn := c.nodes[r.IntN(len(c.nodes))].connect(ctx, false, "")
		if conn == nil {
			continue
		}
		table, bucket := []string{"lists", "lists", "ledger", "cells", "stock"}[r.IntN(5)], r.IntN(placement.Buckets)
		sql, count := fmt.Sprintf("SELECT datapunk.move_shard('%s', %d, %d)", table, bucket, 1+r.IntN(len(c.nodes))), &c.moves
		if r.IntN(4) == 0 {
			sql, count = fmt.Sprintf("SELECT datapunk.split_shard('%s', %d)", table, bucket), &c.splits
		}
		_ = conn.PgConn().Conn().SetDeadline(time.Now().Add(6 * time.Second))
		_, _ = conn.Exec(context.Background(), "SET statement_timeout = '5s'")
		if _, err := conn.Exec(context.Background(), sql); err == nil {
			*count++
		}
		_ = conn.Close(context.Background())
	}
}

// post books an entry over four accounts in one statement. Clients that do only this spend most of their time in two-phase commit,
// so that faults leave transactions in doubt.
func post(conn *pgx.Conn, r *rand.Rand, accounts int) {
	_, _ = conn.Exec(context.Background(), `INSERT INTO ledger VALUES ($1::int, 3 * $2::int), ($1 + 1, -$2), ($1 + 2, -$2), ($1 + 3, -$2)
		ON CONFLICT (id) DO UPDATE SET balance = ledger.balance + excluded.balance`, r.IntN(accounts), 1+r.IntN(999))
}

func (c *chaos) checkLedger(round int) {
	var entries, total int
	c.calmly(c.nodes[0], false, func(ctx context.Context, conn *pgx.Conn) error {
		return conn.QueryRow(ctx, "SELECT count(*), coalesce(sum(balance), 0) FROM ledger").Scan(&entries, &total)
	})
	if entries == 0 {
		c.t.Error("no entry was booked")
	} else if total != 0 {
		c.t.Errorf("round %d of seed %d: the ledger is off by %d", round, *historySeed, total)
	}
}
