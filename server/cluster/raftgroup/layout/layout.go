// Package layout decides which nodes have the replicas of the data groups, and which replicas lead. It is deterministic, and does no I/O.
//
// It edits a copy of the cluster and returns the difference, so nothing moves twice. Its goals, by priority: enough replicas on
// working nodes; replicas of a group in different regions, one of them in the leaders' region, and in different zones; equally many
// replicas on each node; equally many leaders; few bytes copied and few commits paused.
package layout

import (
	"cmp"
	"slices"

	"datapunk/internal/sliceutil"
	"datapunk/kv"
)

// State says what a node may have. Later states are worse.
type State int

// The states of a node.
const (
	Up      State = iota
	Full          // it keeps its replicas, and gets nothing more
	Drained       // its replicas move away if another node can take them
	Down          // like Full: it may be back soon
	Lost          // like Drained: it has been down for too long
	Removed       // its replicas go in any case
)

func (s State) String() string {
	return [...]string{"up", "short of disk space", "drained", "down", "lost", "removed"}[s]
}

func (s State) leaving() bool { return s == Drained || s >= Lost }

// Node is a member of the cluster.
type Node struct {
	ID           uint64
	Region, Zone string
	State        State
}

// Group is a data group.
type Group struct {
	ID       kv.GroupID
	Replicas []uint64 // nodes
	Leader   uint64   // 0 if it has none: then it cannot be changed
	Bytes    int64
	Rate     float64 // commits per second
}

// Cluster is the input of a plan.
type Cluster struct {
	Nodes        []Node // any other is Removed
	Groups       []Group
	Voters       int
	LeaderRegion string
	Create       []kv.GroupID
}

// The actions of steps.
const (
	CreateGroup   = "create group"
	AddReplica    = "add replica"
	RemoveReplica = "remove replica"
	MoveReplica   = "move replica"
	MoveLeader    = "move leader"
)

// Step is a change of one group. If a leader's replica moves, the new replica leads.
type Step struct {
	Action   string
	Group    kv.GroupID
	From, To uint64
	Bytes    int64
	Reason   string
}

// Repair returns the steps that should not wait for a rebalancing, and the groups after them.
func (c Cluster) Repair() ([]Step, []Group) {
	p := newPlanner(c)
	p.replicate()
	p.placeLeaders()
	return p.result()
}

// Balance returns the steps to the best layout, and the groups after them.
func (c Cluster) Balance() ([]Step, []Group) {
	p := newPlanner(c)
	p.replicate()
	p.diversify()
	for p.level(replicas{p}) {
	}
	p.placeLeaders()
	for p.level(leaders{p}) {
	}
	return p.result()
}

// EvenLeaders returns the steps that spread the leaders over the present replicas.
func (c Cluster) EvenLeaders() []Step {
	p := newPlanner(c)
	for p.level(leaders{p}) {
	}
	steps, _ := p.result()
	return steps
}

// Relieve returns the steps that move a node's leaders to other replicas.
func (c Cluster) Relieve(node uint64) []Step {
	p := newPlanner(c)
	p.nodes[node] = Node{ID: node, State: Drained}
	p.placeLeaders()
	steps, _ := p.result()
	return sliceutil.Filter(steps, func(s Step) bool { return s.From == node })
}

type planner struct {
	Cluster
	nodes  map[uint64]Node
	usable []uint64 // the nodes that are Up
	groups []*draft
}

// draft is a group as planned so far.
type draft struct {
	Group
	before Group // without replicas if it is new
}

func (g Group) has(node uint64) bool { return slices.Contains(g.Replicas, node) }

func (g *draft) isNew() bool  { return len(g.before.Replicas) == 0 }
func (g *draft) frozen() bool { return !g.isNew() && g.before.Leader == 0 }

// swapped returns the replicas without one node and with another. Either may be 0.
func (g Group) swapped(from, to uint64) []uint64 {
	return sliceutil.Filter(append(slices.Clone(g.Replicas), to), func(n uint64) bool { return n != from && n != 0 })
}

func newPlanner(c Cluster) *planner {
	p := &planner{Cluster: c, nodes: map[uint64]Node{}}
	for _, n := range c.Nodes {
		if p.nodes[n.ID] = n; n.State == Up {
			p.usable = append(p.usable, n.ID)
		}
	}
	p.groups = sliceutil.Map(c.Groups, func(g Group) *draft { return &draft{g, g} })
	if len(p.usable) > 0 {
		for _, id := range c.Create {
			p.groups = append(p.groups, &draft{Group: Group{ID: id}})
		}
	}
	return p
}

func (p *planner) state(node uint64) State {
	if n, ok := p.nodes[node]; ok {
		return n.State
	}
	return Removed
}

// least returns the first node with the lowest rank, or 0 if there is none.
func least(nodes []uint64, rank func(uint64) []int64) (best uint64) {
	var lowest []int64
	for _, n := range nodes {
		if r := rank(n); best == 0 || slices.Compare(r, lowest) < 0 {
			best, lowest = n, r
		}
	}
	return best
}

func bit(set bool) int64 {
	if set {
		return 1
	}
	return 0
}

// load is how many replicas or leaders a node has, and their bytes or commits per second.
type load struct{ count, weight int64 }

func (a load) compare(b load) int {
	return cmp.Or(cmp.Compare(a.count, b.count), cmp.Compare(a.weight, b.weight))
}
