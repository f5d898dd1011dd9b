package node

import (
	"cmp"
	"context"
	"io/fs"
	"path/filepath"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/executor/op"
	"datapunk/executor/spill"
	"datapunk/index/column"
	"datapunk/internal/background"
	"datapunk/internal/budget"
	"datapunk/internal/clock"
	"datapunk/internal/platform"
	"datapunk/internal/setting"
	"datapunk/server/cluster/raftgroup"
	"datapunk/server/config"
	"datapunk/server/resource/cachecontrol"
	"datapunk/server/resource/governor"
	"datapunk/server/session/resultcache"
)

// memoryOf is the division that the options ask for: by datapunk.memory, or half of what the machine has.
func memoryOf(o config.Options) cachecontrol.Division {
	if mb, err := strconv.ParseInt(o.Settings["datapunk.memory"], 10, 64); err == nil && mb > 0 {
		return cachecontrol.Divide(mb << 20)
	}
	return cachecontrol.Divide(cachecontrol.DefaultMemory(platform.Root()))
}

// limits gives the engine its memory and its directory of temporary files, which is
// emptied.
func (s *service) limits(o config.Options) (err error) {
	limit := o.Memory
	if limit == 0 {
		limit = memoryOf(o).Statements
	}
	s.engine.Memory, s.engine.SpillRows, s.engine.Parts, s.engine.Maintenance.Segmented = budget.New(limit), o.SpillRows, o.ScanParts, o.Segments
	s.engine.Maintenance.CacheColumns(memoryOf(o).Columns)
	s.engine.Maintenance.Segments.Cache.PatchEagerly = o.Segments
	s.engine.Results = resultcache.New(s.engine.Memory, time.Now)
	if s.engine.Temporary, err = spill.OpenDirectory(filepath.Join(o.Data, "temporary")); err != nil {
		return err
	}
	s.engine.Temporary.Room = s.db.Room
	return nil
}

// Heap is how large Go's heap should be at most.
func (n *Node) Heap() int64 { return n.budget().Heap }

// Temporary is where temporary files lie, and how often they were needed.
func (n *Node) Temporary() *spill.Directory { return n.service.Load().engine.Temporary }

// Overtaken counts the rows that changed while their locks were awaited.
func (n *Node) Overtaken() *op.Overtaken { return &n.service.Load().engine.Overtaken }

// Memory is the account of what statements hold.
func (n *Node) Memory() *budget.Account { return n.service.Load().engine.Memory }

// LoadedCatalogs is the number of databases whose catalogs are in memory.
func (n *Node) LoadedCatalogs() int { return len(n.service.Load().engine.Catalog.Loaded()) }

// Spread is how many scans went to several goroutines.
func (n *Node) Spread() int64 { return n.service.Load().engine.Workers.Grants() }

// SegmentScans is how often scans have read column segments.
func (n *Node) SegmentScans() int64 { return n.service.Load().engine.Maintenance.SegmentScans() }

func (s *service) releaseMemory(ctx context.Context) {
	s.caches.ReleaseMemory(ctx, func() int64 { return s.budget().All }, func() int64 { return s.engine.Results.Stats().Bytes })
}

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
func (n *Node) budget() cachecontrol.Division {
	m := memoryOf(n.options).Resized(setting.Memory.In(n.configuration) << 20)
	if n.raftGroups == nil { // an offline tool
		return m
	}
	return m.WithReplicas(int64(n.raftGroups.Hosted()))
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
	bytes, cores := cachecontrol.DefaultMemory(machine), int64(platform.Cores(machine))
	if machine.Failed {
		cores = c.cores.Load()
	} else {
		s.configuration.SetDefaultMemory(bytes >> 20)
	}
	m := s.budget().WithConnections(s.httpMemory())
	c.connections.Store(m.Connections())
	s.engine.Cores.Store(min(cores, int64(runtime.GOMAXPROCS(0))))
	s.engine.Memory.SetLimit(cmp.Or(s.options.Memory, m.Statements))
	s.engine.Maintenance.CacheColumns(m.Columns)
	c.columns.Store(&s.engine.Maintenance.Segments.Cache)
	s.caches.SetDefaults(cachecontrol.Sizes{Rows: m.Rows, Blocks: cmp.Or(s.options.Cache, m.Blocks)})
	s.caches.SetCatalogCapacity(m.Catalogs())
	s.caches.Apply()
	_ = s.raftGroups.EachStore(s.living, func(_ context.Context, store *raftgroup.Store) error { // a closed one gets its sizes when it opens
		store.ResizeCaches(cmp.Or(s.options.Cache, m.Blocks), m.Rows)
		return nil
	})
	if before := c.cores.Swap(cores); c.bytes != 0 && (before != cores || c.bytes != m.All || c.heap != m.Heap) {
		if before != cores || c.bytes != m.All {
			s.journal.Printf("resized to %d MB of memory and %d processors", m.All>>20, cores)
		}
		background.Wake(c.changed)
	}
	c.bytes, c.heap = m.All, m.Heap
}

// openGovernor gives the engine its resource control, unless the binary lacks feature/operate/resource.
func (s *service) openGovernor() {
	if setting.Find(governor.Priority) == nil {
		return
	}
	e := s.engine
	e.Governor = governor.New(governor.Options{Clock: s.clock, DB: s.routed, Memory: e.Memory, Catalog: e.Catalog.Latest, Catalogs: e.Catalog,
		Setting: s.configuration.Setting, Cores: e.Cores.Load, ProcessCPU: processCPU,
		Normalize: func(name, value string) (string, error) { return setting.Find(name).Normalize(value) }})
	e.Catalog.OnSharedChange = e.Governor.Invalidate
}

// Governor is for feature/operate/resource.
func (m monitor) Governor() *governor.Governor { return m.s.engine.Governor }

func processCPU() time.Duration {
	user, system := platform.ProcessCPU()
	return user + system
}
