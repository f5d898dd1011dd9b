package algorithm

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"testing"

	"datapunk/internal/pgerr"
)

// runAll returns the error of each algorithm.
func runAll(g *Graph, order []int32) (errs [6]error) {
	_, _, errs[0] = g.PageRank(true, 0.85, 1e-7, 10)
	_, errs[1] = g.ShortestPaths(true, 0, None, math.Inf(1))
	_, errs[2] = g.WeakComponents()
	_, errs[3] = g.StrongComponents()
	_, _, errs[4] = g.Triangles()
	_, errs[5] = g.Louvain(order, 1)
	return errs
}

func TestMemoryLimit(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(64 << 20))
	for i, err := range runAll(&Graph{Nodes: 20 << 20}, nil) {
		if !pgerr.Is(err, pgerr.OutOfMemory) {
			t.Errorf("algorithm %d: %v", i, err)
		}
	}
}

func TestCancel(t *testing.T) {
	const n = 100_000
	chain := &Graph{Nodes: n, From: Sequence(n - 1), To: Sequence(n)[1:], Interrupt: func() error { return context.Canceled }}
	for i, err := range runAll(chain, Sequence(n)) {
		if !errors.Is(err, context.Canceled) {
			t.Errorf("algorithm %d: %v", i, err)
		}
	}
}

// Breadth-first search agrees with Dijkstra's algorithm on weights of 1, whether or not the edges are grouped by source.
func TestBreadthFirst(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for round := range 200 {
		n := 1 + random.Int32N(2000)
		g, edges := Graph{Nodes: int(n), Interrupt: func() error { return nil }}, map[[2]int32]bool{}
		for range 1 + random.Int32N(5*n) {
			g.From, g.To = append(g.From, random.Int32N(n)), append(g.To, random.Int32N(n))
		}
		if round%2 == 0 {
			slices.Sort(g.From)
		}
		for i, u := range g.From {
			edges[[2]int32{u, g.To[i]}] = true
		}
		directed, limit := round%3 > 0, float64(random.IntN(30))/2
		got, err := g.ShortestPaths(directed, 0, None, limit)
		g.Weights = slices.Repeat([]float64{1}, len(g.From))
		want, _ := g.ShortestPaths(directed, 0, None, limit)
		if err != nil || !slices.Equal(got.Distance, want.Distance) || len(got.Reached) != len(want.Reached) {
			t.Fatalf("round %d: the distances differ: %v", round, err)
		}
		for _, v := range got.Reached[1:] {
			if u := got.Previous[v]; got.Distance[u]+1 != got.Distance[v] || !edges[[2]int32{u, v}] && (directed || !edges[[2]int32{v, u}]) {
				t.Fatalf("round %d: %d does not precede %d", round, u, v)
			}
		}
	}
}
