package node

import (
	"cmp"
	"context"
	"io/fs"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/index/column"
	"datapunk/internal/clock"
	"datapunk/internal/platform"
	"datapunk/internal/setting"
	"datapunk/server/cluster/raftgroup"
	"datapunk/server/resource/cachecontrol"
)

// machinePollInterval is how often the machine's memory and processors are read.
const machinePollInterval = 5 * time.Second

// capacity is the memory and the processors that a node has now.
type capacity struct {
	mu          sync.Mutex // serializes resizing
	bytes, heap int64
	cores       atomic.Int64
	connections atomic.Int64 // bytes that HTTP connections may hold
	changed     chan struct{}
	columns     atomic.Pointer[column.Cache] // which the stores of data groups share
}

// Resized receives a value after Heap or Cores has changed. The process may then adjust Go's runtime, which a node leaves alone.
func (n *Node) Resized() <-chan struct{} { return n.capacity.changed }

// Cores returns the number of processors that the machine and the control group allow.
func (n *Node) Cores() int { return int(n.capacity.cores.Load()) }

// budget returns the division of the current datapunk.memory.
func (n *Node) budget() memory {
	m := memoryOf(n.options).resized(setting.Memory.In(n.configuration) << 20)
	if n.raftGroups == nil { // an offline tool
		return m
	}
	return m.shared(int64(n.raftGroups.Hosted()))
}

func (s *service) followMachine(ctx context.Context) {
	for {
		s.resize(platform.Root())
		if clock.Sleep(ctx, s.clock, machinePollInterval) != nil {
			return
		}
	}
}

// resize applies the machine's limits and datapunk.memory. While the limits cannot be read, the previous ones hold.
func (s *service) resize(root fs.FS) {
	c := &s.capacity
	c.mu.Lock()
	defer c.mu.Unlock()
	machine := &platform.CheckedFS{FS: root}
	bytes, cores := defaultMemory(machine), int64(platform.Cores(machine))
	if machine.Failed {
		cores = c.cores.Load()
	} else {
		s.configuration.SetDefaultMemory(bytes >> 20)
	}
	m := s.budget().withConnections(s.httpMemory())
	c.connections.Store(m.connections())
	s.engine.Cores.Store(min(cores, int64(runtime.GOMAXPROCS(0))))
	s.engine.Memory.SetLimit(cmp.Or(s.options.Memory, m.statements))
	s.engine.Maintenance.CacheColumns(m.columns)
	c.columns.Store(&s.engine.Maintenance.Segments.Cache)
	s.caches.SetDefaults(cachecontrol.Sizes{Rows: m.rows, Blocks: cmp.Or(s.options.Cache, m.blocks)})
	s.caches.Apply()
	_ = s.raftGroups.EachStore(s.living, func(_ context.Context, store *raftgroup.Store) error { // a closed one gets its sizes when it opens
		store.ResizeCaches(cmp.Or(s.options.Cache, m.blocks), m.rows)
		return nil
	})
	if before := c.cores.Swap(cores); c.bytes != 0 && (before != cores || c.bytes != m.all || c.heap != m.heap) {
		if before != cores || c.bytes != m.all {
			s.journal.Printf("resized to %d MB of memory and %d processors", m.all>>20, cores)
		}
		select {
		case c.changed <- struct{}{}:
		default:
		}
	}
	c.bytes, c.heap = m.all, m.heap
}
