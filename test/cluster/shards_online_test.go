package cluster

import (
	"fmt"
	"sync"
	"sync/atomic"

	"datapunk/server/servertest"
)

// checkOnlineDistribution distributes a table that sessions on all nodes read and write.
func checkOnlineDistribution(a, b, c *servertest.Peer) {
	leader := a.Writer()
	leader.Do(`CREATE TABLE wallets (id int PRIMARY KEY, balance int, changes int, large text); CREATE INDEX wallets_balance ON wallets (balance);
		INSERT INTO wallets SELECT g, 0, 0, repeat(md5(g::text), 300) FROM generate_series(1, 60) g`)
	var done atomic.Bool
	var changes atomic.Int64
	var clients sync.WaitGroup
	defer done.Store(true)
	for i, db := range []*servertest.Client{a.Writer(), b.Coordinator(), c.Coordinator()} {
		db.Do("SET datapunk.distribute = always")
		clients.Go(func() {
			for n := 0; !done.Load(); n++ {
				id := 1 + 20*i + n%19
				if _, err := db.Try(fmt.Sprintf("UPDATE wallets SET balance = balance + 2 * (id - %d) - 1, changes = changes + 1 WHERE id IN (%[1]d, %d)", id, id+1)); err != nil {
					a.Errorf("node %d writes: %v", i, err)
					return
				}
				changes.Add(2)
				if got, err := db.Try("SELECT sum(w.balance + 1) FROM wallets w JOIN accounts USING (id) WHERE large = repeat(md5(id::text), 300)"); got != "60" {
					a.Errorf("node %d reads %q, %v", i, got, err)
					return
				}
			}
		})
	}
	b.Coordinator().Do("SELECT create_distributed_table_concurrently('wallets', 'id', colocate_with => 'accounts')")
	done.Store(true)
	clients.Wait()
	leader.Want("SELECT sum(changes) FROM wallets", fmt.Sprint(changes.Load()))
	leader.Do("SELECT bt_index_check('wallets_balance', true)", "DROP TABLE wallets")
}
