package algorithm

import (
	"context"
	"errors"
	"math"
	"runtime/debug"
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
