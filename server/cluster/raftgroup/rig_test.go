package raftgroup_test

import (
	"cmp"
	"flag"
	"testing"

	_ "datapunk/feature/scale/citus"
	"datapunk/internal/simulation"
	"datapunk/server/config"
	"datapunk/server/node"
	"datapunk/server/nodetest"
)

func TestMain(m *testing.M) {
	_ = flag.Set("test.parallel", "6") // the tests mostly wait for timers
	m.Run()
}

// peer is a node in the test's process.
type peer struct {
	*node.Node // nil while it is stopped
	t          *testing.T
	options    config.Options
	host       *simulation.Host // nil in real time
	firewall   *firewall
}

const electionTimeout = "datapunk.election_timeout"

func newPeer(t *testing.T, o config.Options) *peer {
	o.Data, o.Listen, o.Log, o.Network = t.TempDir(), "127.0.0.1:0", t.Output(), simulation.Network()
	nodetest.Must(t, o.Set(electionTimeout+"="+cmp.Or(o.Settings[electionTimeout], "3s"))) // a busy machine must not change the leader
	p := &peer{t: t, options: o}
	if simulation.Active() {
		p.host = new(simulation.Host)
		p.firewall = &firewall{Host: p.host}
		p.options.Network = p.firewall
	}
	t.Cleanup(p.stop)
	return p.start()
}

func (p *peer) start() *peer {
	var err error
	p.Node, err = nodetest.StartNode(p.t, p.options)
	nodetest.Must(p.t, err)
	return p
}

func (p *peer) stop() {
	if n := p.Node; n != nil {
		p.Node = nil
		nodetest.Must(p.t, n.Stop())
	}
}

func (p *peer) connect() *nodetest.Conn {
	return nodetest.Connect(p.t, "postgres://postgres@"+p.Addr()+"/postgres?sslmode=disable")
}

// join starts another node of the cluster.
func (p *peer) join() *peer {
	c := p.connect()
	c.Run("CALL datapunk.token()")
	return newPeer(p.t, config.Options{Join: p.Addr(), Token: c.Notices[0], Settings: map[string]string{electionTimeout: p.options.Settings[electionTimeout]}})
}

// found starts a cluster of one node.
func found(t *testing.T, settings ...string) (*peer, *nodetest.Conn) {
	var o config.Options
	for _, s := range settings {
		nodetest.Must(t, o.Set(s))
	}
	p := newPeer(t, o)
	c := p.connect()
	c.Run("CALL datapunk.token()")
	return p, c
}

func distribute(c *nodetest.Conn) {
	c.Run("CREATE EXTENSION citus; CREATE TABLE t (id int PRIMARY KEY, n int, note text); SELECT create_distributed_table('t', 'id')")
	c.Run("INSERT INTO t SELECT g, 0, 'confidential' FROM generate_series(1, 100) g")
}

const (
	total = "SELECT count(*), sum(id) FROM t"
	all   = "100|5050"
	// voters counts the working replicas of each node.
	voters  = "SELECT node, count(*) FILTER (WHERE state IN ('leader', 'follower')) FROM datapunk.raft_groups WHERE group_id > 0 GROUP BY 1 ORDER BY 1"
	leaders = "SELECT DISTINCT node FROM datapunk.raft_groups WHERE group_id > 0 AND state = 'leader' ORDER BY 1"
	health  = "SELECT state FROM datapunk.health WHERE name = 'raft groups'"
)
