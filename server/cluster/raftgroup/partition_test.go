package raftgroup_test

import (
	"context"
	"fmt"
	"net"
	"sync"
	"syscall"
	"testing"
	"time"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
)

const election = 3 * time.Second // as in newPeer

// threeNodes starts a cluster in which each node leads a group with rows of table t. The first leads the meta group.
func threeNodes(t *testing.T) ([]*peer, *nodetest.Conn) {
	a, c := found(t)
	nodes := []*peer{a, a.join(), a.join()}
	c.Await("SELECT state FROM datapunk.quorum_status", "healthy")
	distribute(c)
	c.Await(leaders, "1", "2", "3")
	time.Sleep(election)
	return nodes, c
}

func (p *peer) connectWith(options string) *nodetest.Conn {
	return nodetest.Connect(p.t, "postgres://postgres@"+p.Addr()+"/postgres?sslmode=disable&"+options)
}

const localCoordinator = "datapunk.coordinator=local"

// cut breaks the links between a node and some others, whichever end has dialed.
func (p *peer) cut(others ...*peer) (heal func()) {
	var cuts []func()
	for _, other := range others {
		cuts = append(cuts, p.host.Cut(other.host), other.host.Cut(p.host))
	}
	heal = func() {
		for _, heal := range cuts {
			heal()
		}
	}
	p.t.Cleanup(heal)
	return heal
}

// TestBrokenLink breaks each link in turn, in one direction and in both, while transactions hold locks across it.
func TestBrokenLink(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testBrokenLink)
}

func testBrokenLink(t *testing.T) {
	nodes, c := threeNodes(t)
	const write = "SET statement_timeout = '1s'; UPDATE t SET n = n + 1"
	writes := 0
	for _, link := range []struct {
		from, to int
		both     bool
	}{{0, 2, true}, {1, 2, true}, {0, 1, false}, {1, 0, false}, {1, 2, false}, {2, 1, false}} {
		from, to := nodes[link.from], nodes[link.to]
		holder := from.connectWith(localCoordinator)
		holder.Run("BEGIN; UPDATE t SET n = n + 1000")
		heal := from.host.Cut(to.host)
		if link.both {
			heal()
			heal = from.cut(to)
		}
		time.Sleep(2 * election)
		_, _ = holder.Try("ROLLBACK")
		for _, p := range nodes {
			p.connect().Run(write)
			p.connectWith(localCoordinator).Run(write)
			writes += 2
		}

		relayed := from.connectWith(localCoordinator)
		relayed.Run("BEGIN; UPDATE t SET n = n + 1")
		heal()
		time.Sleep(10 * election)
		relayed.Run("COMMIT") // the return to the direct path breaks nothing
		writes++
		c.Want("SELECT state FROM datapunk.quorum_status", "healthy")
	}
	c.Want("SELECT min(n), max(n) FROM t", fmt.Sprint(writes, "|", writes))

	// A former relay may fail.
	row := rowOn(c, 3)
	heal := nodes[0].cut(nodes[2])
	time.Sleep(2 * election)
	c.Run(write)
	heal()
	time.Sleep(10 * election)
	c.Run("BEGIN; UPDATE t SET n = 0 WHERE id = " + row)
	nodes[1].cut(nodes[0], nodes[2])
	time.Sleep(5 * election)
	c.Run("COMMIT")
}

// firewall stops new connections to some addresses, and passes those that are established.
type firewall struct {
	*simulation.Host
	rules sync.Map // by address: whether it drops the packets, or else rejects them
}

func (f *firewall) Dial(ctx context.Context, address string) (net.Conn, error) {
	switch drops, _ := f.rules.Load(address); drops {
	case true:
		<-ctx.Done()
		return nil, ctx.Err()
	case false:
		return nil, syscall.ECONNREFUSED
	}
	return f.Host.Dial(ctx, address)
}

// TestNewConnectionsBlocked breaks a follower's link to the leader in a way that established connections do not notice.
func TestNewConnectionsBlocked(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testNewConnectionsBlocked)
}

func testNewConnectionsBlocked(t *testing.T) {
	nodes, c := threeNodes(t)
	for _, drops := range []bool{true, false} {
		nodes[2].firewall.rules.Store(nodes[0].Addr(), drops)
		began := time.Now()
		nodes[2].connect().Run("UPDATE t SET n = n + 1")
		if took := time.Since(began); took > 5*election {
			t.Errorf("a write has taken %v", took)
		}
		c.Await("SELECT advice LIKE 'Node 3 reaches node 1 only%' FROM datapunk.quorum_status", "t")
		nodes[2].firewall.rules.Clear()
		c.Await("SELECT state FROM datapunk.quorum_status", "healthy")
	}
}

// TestFlappingFollower checks that a node whose network comes and goes causes no election, is given no group, and stops no writes of the others.
func TestFlappingFollower(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testFlappingFollower)
}

func testFlappingFollower(t *testing.T) {
	nodes, c := threeNodes(t)
	const term = "SELECT term FROM datapunk.quorum_status"
	before, write := c.Run(term), fmt.Sprintf("SET statement_timeout = '1s'; UPDATE t SET n = n + 1 WHERE id IN (%s, %s)", rowOn(c, 1), rowOn(c, 2))
	flap := func(down, up time.Duration) {
		heal := nodes[2].cut(nodes[0], nodes[1])
		time.Sleep(down)
		c.Run(write)
		heal()
		time.Sleep(up)
		c.Run(write)
	}
	for _, down := range []time.Duration{election / 4, election * 3 / 4, election, 2 * election, 4 * election, election / 2} {
		flap(down, election/2)
	}
	flap(6*election, election) // it has lost its group by now
	for range 8 {
		flap(election*3/2, 3*election) // too short for a survey to time out
		c.Want(leaders, "1", "2")
	}
	c.Await("SELECT state FROM datapunk.quorum_status", "healthy")
	c.Want(term, before)
	c.Await(leaders, "1", "2", "3")
}

// TestIsolatedLeader checks that the others go on without the meta leader, and that its sessions read nothing outdated.
func TestIsolatedLeader(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testIsolatedLeader)
}

func testIsolatedLeader(t *testing.T) {
	nodes, c := threeNodes(t)
	read := "SELECT n FROM t WHERE id = " + rowOn(c, 1)
	heal := nodes[0].cut(nodes[1], nodes[2])
	time.Sleep(5 * election)
	nodes[1].connect().Run("UPDATE t SET n = 1")
	if got, err := c.Try(read); err == nil {
		t.Errorf("the former leader has read %s", got)
	}
	heal()
	nodes[0].connect().Want(read, "1")
}

// rowOn returns a row of t whose group a node leads.
func rowOn(c *nodetest.Conn, node int) string {
	return c.Run(fmt.Sprintf(`WITH rows AS MATERIALIZED (SELECT id, get_shard_id_for_distribution_column('t', id) AS shardid FROM generate_series(1, 100) id)
		SELECT min(id) FROM rows JOIN pg_dist_placement USING (shardid) JOIN datapunk.raft_groups ON group_id = groupid WHERE state = 'leader' AND node = %d`, node))
}
