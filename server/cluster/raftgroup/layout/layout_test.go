package layout

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"datapunk/internal/sliceutil"
	"datapunk/internal/testsize"
	"datapunk/kv"
)

// run carries out a plan as package group does, checks each step, and returns the steps.
func run(t *testing.T, c *Cluster, plan func(Cluster) ([]Step, []Group)) []Step {
	t.Helper()
	steps, want := plan(*c)
	p, changes := newPlanner(*c), map[kv.GroupID]int{}
	for _, s := range steps {
		if s.Action == CreateGroup {
			c.Groups = append(c.Groups, want[s.Group-1])
			continue
		}
		g := &c.Groups[s.Group-1]
		before := *g
		valid := g.Leader != 0 && (s.From == 0 || g.has(s.From))
		if s.Action == MoveLeader {
			valid = valid && g.has(s.To) && s.From == g.Leader
		} else {
			valid = valid && (s.To == 0 || !g.has(s.To) && p.state(s.To) == Up)
			g.Replicas = g.swapped(s.From, s.To)
		}
		if s.From == g.Leader {
			g.Leader = s.To
			changes[g.ID]++
		}
		if !valid || !g.has(g.Leader) || changes[g.ID] > 1 || s.Action == RemoveReplica && len(g.Replicas) < c.Voters && p.state(s.From) != Removed {
			t.Fatalf("%v of %+v in %v; nodes %v", s, before, steps, c.Nodes)
		}
	}
	for i, g := range c.Groups {
		if g.Leader != want[i].Leader || len(g.Replicas) != len(want[i].Replicas) || len(sliceutil.Filter(g.Replicas, want[i].has)) != len(g.Replicas) {
			t.Fatalf("got %+v, want %+v", g, want[i])
		}
	}
	c.Create = nil
	if again, _ := plan(*c); len(again) > 0 {
		t.Fatalf("a second plan has %v; %+v", again, c)
	}
	return steps
}

// grow adds nodes, in regions by turns, and asks for groups.
func (c *Cluster) grow(nodes, regions, groups int) {
	for i := len(c.Nodes); i < nodes; i++ {
		c.Nodes = append(c.Nodes, Node{ID: uint64(i + 1), Region: fmt.Sprint(i % regions)})
	}
	for i := len(c.Groups); i < groups; i++ {
		c.Create = append(c.Create, kv.GroupID(i+1))
	}
}

func wantEven(t *testing.T, c Cluster) {
	t.Helper()
	p := newPlanner(c)
	for _, r := range []resource{replicas{p}, leaders{p}} {
		var counts []int64
		loads := r.loads()
		for _, n := range p.usable {
			counts = append(counts, loads[n].count)
		}
		if slices.Max(counts) > slices.Min(counts)+1 {
			t.Fatalf("%T by node: %v in %+v", r, counts, c)
		}
	}
}

func TestGrowth(t *testing.T) {
	testsize.Slow(t)
	for _, x := range []struct{ from, to, regions, moves int }{{3, 4, 1, 2}, {3, 5, 1, 2}, {4, 5, 1, 2}, {5, 6, 1, 2}, {3, 6, 1, 0}, {3, 6, 3, 0}, {99, 100, 1, 2}} {
		c := Cluster{Voters: 3}
		c.grow(x.from, x.regions, x.from)
		run(t, &c, Cluster.Balance)
		c.grow(x.to, x.regions, x.to)
		before := slices.Clone(c.Groups)
		if steps := run(t, &c, Cluster.Balance); len(steps) != x.to-x.from+x.moves {
			t.Errorf("%+v: %v", x, steps)
		}
		for i, g := range before {
			if g.Leader != c.Groups[i].Leader {
				t.Errorf("%+v: the leader of group %d has moved", x, g.ID)
			}
		}
		wantEven(t, c)
	}
}

func TestCheapestMoves(t *testing.T) {
	testsize.Slow(t)
	c := Cluster{Voters: 1, Groups: []Group{{1, []uint64{1}, 1, 900, 1}, {2, []uint64{1}, 1, 10, 500}}}
	c.grow(2, 1, 2)
	if steps, _ := c.Balance(); len(steps) != 1 || steps[0].Group != 2 || steps[0].Bytes != 10 {
		t.Errorf("the smaller replica should move: %+v", steps)
	}
	c.Voters, c.Groups = 2, []Group{{1, []uint64{1, 2}, 1, 10, 500}, {2, []uint64{1, 2}, 1, 900, 1}}
	if steps, _ := c.Balance(); len(steps) != 1 || steps[0].Group != 2 || steps[0].Action != MoveLeader {
		t.Errorf("the quieter leader should move: %+v", steps)
	}
}

func randomCluster(r *rand.Rand, regions int) Cluster {
	c := Cluster{Voters: 1 + r.IntN(5)}
	c.grow(regions+r.IntN(8), regions, 0)
	for i := range r.IntN(10) {
		g := Group{ID: kv.GroupID(i + 1), Bytes: r.Int64N(1000), Rate: r.Float64() * 1000}
		for _, n := range r.Perm(len(c.Nodes))[:1+r.IntN(min(len(c.Nodes), 6))] {
			g.Replicas = append(g.Replicas, uint64(n+1))
		}
		g.Leader = g.Replicas[0]
		c.Groups = append(c.Groups, g)
	}
	c.grow(0, regions, len(c.Groups)+r.IntN(3))
	return c
}

const seeds = 1000

func TestBalanceIsEven(t *testing.T) {
	testsize.Slow(t)
	for seed := range uint64(seeds) {
		c := randomCluster(rand.New(rand.NewPCG(seed, 1)), 1)
		run(t, &c, Cluster.Balance)
		wantEven(t, c)
	}
}

func TestBalanceSurvivesARegion(t *testing.T) {
	testsize.Slow(t)
	for seed := range uint64(seeds) {
		r := rand.New(rand.NewPCG(seed, 2))
		c := randomCluster(r, 3+r.IntN(2))
		c.Voters, c.LeaderRegion = 3, "1"
		run(t, &c, Cluster.Balance)
		for _, g := range c.Groups {
			regions := map[string]bool{}
			for _, n := range g.Replicas {
				regions[c.Nodes[n-1].Region] = true
			}
			if len(regions) != 3 || c.Nodes[g.Leader-1].Region != "1" {
				t.Fatalf("seed %d: %+v on %v", seed, g, c.Nodes)
			}
		}
	}
}

func TestFailures(t *testing.T) {
	testsize.Slow(t)
	for seed := range uint64(2 * seeds) {
		r := rand.New(rand.NewPCG(seed, 3))
		c := randomCluster(r, 1+r.IntN(3))
		c.LeaderRegion = []string{"", "0"}[r.IntN(2)]
		for i := range c.Nodes {
			c.Nodes[i].Zone, c.Nodes[i].State = fmt.Sprint(r.IntN(3)), State(max(r.IntN(12)-6, 0))
		}
		for i, g := range c.Groups {
			if state := c.Nodes[g.Leader-1].State; state == Down || state == Lost {
				c.Groups[i].Leader = 0
			}
		}
		run(t, &c, []func(Cluster) ([]Step, []Group){Cluster.Repair, Cluster.Balance}[seed%2])
		p := newPlanner(c)
		for _, g := range c.Groups {
			staying := sliceutil.Filter(g.Replicas, func(n uint64) bool { return !p.state(n).leaving() })
			if g.Leader != 0 && (len(g.Replicas) > c.Voters || len(staying) < min(c.Voters, len(p.usable))) {
				t.Fatalf("seed %d: %+v in %+v", seed, g, c)
			}
		}
	}
}
