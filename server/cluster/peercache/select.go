package peercache

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"datapunk/internal/maputil"
	"datapunk/internal/retry"
)

// owners returns the other nodes that rank first for a key, by rendezvous hashing.
func owners(key uint64, nodes []uint64, self uint64) []uint64 {
	weight := func(node uint64) uint64 { return rand.NewPCG(key, node).Uint64() }
	others := slices.DeleteFunc(slices.Clone(nodes), func(node uint64) bool { return node == self })
	slices.SortFunc(others, func(a, b uint64) int { return cmp.Compare(weight(a), weight(b)) })
	return others[:min(fanOut, len(others))]
}

const maxHolders = 1 << 14

// directory remembers which node probably has a key. When it is full, it forgets at random.
type directory struct {
	mu    sync.Mutex
	nodes map[uint64]uint64
}

func (d *directory) get(key uint64) uint64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.nodes[key]
}

func (d *directory) put(key, node uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.nodes == nil {
		d.nodes = map[uint64]uint64{}
	}
	for victim := range d.nodes {
		if len(d.nodes) < maxHolders {
			break
		}
		delete(d.nodes, victim)
	}
	d.nodes[key] = node
}

var failurePauses = retry.Policy{First: time.Second, Max: 30 * time.Second}

// backoff avoids nodes that have failed. After each pause it lets one call through, and doubles the pause.
type backoff struct {
	mu     sync.Mutex
	pauses map[uint64]pause
}

type pause struct {
	began   time.Time
	earlier int // pauses since the last success
}

func (b *backoff) allow(node uint64, now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if p, failed := b.pauses[node]; failed {
		if now.Sub(p.began) < failurePauses.Limit(p.earlier) {
			return false
		}
		b.pauses[node] = pause{now, p.earlier + 1}
	}
	return true
}

func (b *backoff) fail(node uint64, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	maputil.Put(&b.pauses, node, pause{now, b.pauses[node].earlier})
}

func (b *backoff) succeed(node uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.pauses, node)
}
