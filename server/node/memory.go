package node

import (
	"context"
	"io/fs"
	"path/filepath"
	"runtime/debug"
	"runtime/metrics"
	"strconv"
	"time"

	"datapunk/executor/op"
	"datapunk/executor/spill"
	"datapunk/internal/budget"
	"datapunk/internal/clock"
	"datapunk/internal/platform"
	"datapunk/internal/threshold"
	"datapunk/server/config"
	"datapunk/server/session/resultcache"
)

// memory is how a node divides the one number that it is given (datapunk.memory): what the caches may fill, what
// statements may hold together, and what Go's collector keeps the heap below. The rest is for transactions, memtables
// and connections.
type memory struct {
	all        int64
	blocks     int64 // cache of the store's blocks, outside of Go's heap
	rows       int64 // cache of rows
	columns    int64 // cache of the columns of segments
	memtable   int64 // each of those that are written to disk when they are full, outside of the heap too
	sorting    int64 // of the rows of a load
	buffer     int64 // of one transaction's writes
	statements int64
	heap       int64
}

// The least that the parts may be, and the most where more would not help.
const (
	leastMemory   = 256 << 20
	leastMemtable = 4 << 20
	mostMemtable  = 32 << 20
)

// unmanaged is resident besides the heap and the caches: the program, the stacks of threads, what C allots, and the parts of huge pages
// that Go counts as given back. The gaps that malloc leaves between the cache's blocks come on top, as a share of these.
const (
	unmanaged = 224 << 20
	gapShare  = 3
)

func divide(all int64) memory {
	part := max(all, leastMemory) / 48
	return memory{memtable: min(max(part, leastMemtable), mostMemtable), sorting: min(max(part, threshold.MinLoadSortBytes), threshold.MaxLoadSortBytes),
		buffer: min(max(part, threshold.MinWriteBufferBytes), threshold.MaxWriteBufferBytes)}.resized(all)
}

// resized divides another total, and keeps the sizes that an open store cannot change.
func (m memory) resized(all int64) memory {
	all = max(all, leastMemory)
	m.all, m.blocks, m.rows, m.columns = all, all/10, all/10, all/12
	m.heap = all - m.blocks - 3*m.memtable - min(all/4, unmanaged+m.blocks/gapShare)
	m.statements = min(all/2, (m.heap-m.rows-m.columns)*3/4) // the rest is the collector's headroom
	return m
}

// groupMemtable is the size of a data group's memtables.
func (m memory) groupMemtable() int64 { return m.memtable / 2 }

// shared makes room for replicas of data groups. All stores get equal caches, and the groups' memtables come out of the heap.
func (m memory) shared(replicas int64) memory {
	taken := min(replicas*2*m.groupMemtable(), m.heap/3)
	m.heap -= taken
	m.statements = min(m.statements, (m.heap-m.rows-m.columns)*3/4)
	m.blocks, m.rows = m.blocks/(replicas+1), m.rows/(replicas+1)
	return m
}

// connections is the most that HTTP connections may take of the heap.
func (m memory) connections() int64 { return m.heap / 3 * 2 }

// withConnections shrinks the caches and the statements' share by what HTTP connections hold. It does so in steps, so that they keep
// their sizes while a few clients come and go.
func (m memory) withConnections(bytes int64) memory {
	const steps = 16
	left := steps - min(bytes, m.connections())*steps/m.heap
	m.rows, m.columns, m.statements = m.rows*left/steps, m.columns*left/steps, m.statements*left/steps
	return m
}

// memoryOf is the division that the options ask for: by datapunk.memory, or half of what the machine has.
func memoryOf(o config.Options) memory {
	if mb, err := strconv.ParseInt(o.Settings["datapunk.memory"], 10, 64); err == nil && mb > 0 {
		return divide(mb << 20)
	}
	return divide(defaultMemory(platform.Root()))
}

// limits gives the engine its memory and its directory of temporary files, which is
// emptied.
func (s *service) limits(o config.Options) (err error) {
	limit := o.Memory
	if limit == 0 {
		limit = memoryOf(o).statements
	}
	s.engine.Memory, s.engine.SpillRows, s.engine.Parts, s.engine.Maintenance.Segmented = budget.New(limit), o.SpillRows, o.ScanParts, o.Segments
	s.engine.Maintenance.CacheColumns(memoryOf(o).columns)
	s.engine.Maintenance.Segments.Cache.PatchEagerly = o.Segments
	s.engine.Results = resultcache.New(s.engine.Memory, time.Now)
	if s.engine.Temporary, err = spill.OpenDirectory(filepath.Join(o.Data, "temporary")); err != nil {
		return err
	}
	s.engine.Temporary.Room = s.db.Room
	return nil
}

// Memory that a large statement has left behind goes back to the system when this much of the heap is free, no
// earlier than so long after the last time: it takes a collection of the whole heap.
const (
	giveBackShare = 16
	giveBackEvery = 15 * time.Second
)

// heapState is a reading of Go's heap, in bytes.
type heapState struct {
	reclaimable int64 // free, or allocated since the last collection
	scannable   int64 // what a collection has to read
	allocated   int64 // since the start
}

func readHeap() heapState {
	samples := []metrics.Sample{{Name: "/memory/classes/heap/free:bytes"}, {Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/heap:bytes"}, {Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(samples)
	value := func(i int) int64 { return int64(samples[i].Value.Uint64()) }
	return heapState{reclaimable: value(0) + max(value(1)-value(2), 0), scannable: value(3), allocated: value(4)}
}

// idleGarbage reports whether a nearly idle node has enough garbage for the cost of a collection. Scrapes, probes and alerts
// would otherwise fill all the headroom that the heap has for the sake of a busy node.
func (h heapState) idleGarbage(previous heapState) bool {
	const maxAllocated, minReclaimable = 64 << 20, 4 << 20
	return h.allocated-previous.allocated < maxAllocated && h.reclaimable > max(minReclaimable, h.scannable/4)
}

// giveBack returns memory that nobody uses to the system.
func (s *service) giveBack(ctx context.Context) {
	for previous, wasBusy := readHeap(), false; clock.Sleep(ctx, s.clock, giveBackEvery) == nil; {
		heap, share := readHeap(), s.budget().all/giveBackShare
		_, borrowed := s.caches.Growth()
		cached := borrowed + s.engine.Results.Stats().Bytes
		busy := heap.allocated-previous.allocated > share
		if (heap.reclaimable > share || heap.idleGarbage(previous)) && s.engine.Memory.Used()-cached < share {
			if !busy || !wasBusy { // a steady load would fault the pages in again
				debug.FreeOSMemory()
			}
			platform.TrimC()
		}
		previous, wasBusy = heap, busy
	}
}

// Heap is how large Go's heap should be at most.
func (n *Node) Heap() int64 { return n.budget().heap }

// Temporary is where temporary files lie, and how often they were needed.
func (n *Node) Temporary() *spill.Directory { return n.service.Load().engine.Temporary }

// Overtaken counts the rows that changed while their locks were awaited.
func (n *Node) Overtaken() *op.Overtaken { return &n.service.Load().engine.Overtaken }

// Memory is the account of what statements hold.
func (n *Node) Memory() *budget.Account { return n.service.Load().engine.Memory }

// Spread is how many scans went to several goroutines.
func (n *Node) Spread() int64 { return n.service.Load().engine.Workers.Grants() }

// SegmentScans is how often scans have read column segments.
func (n *Node) SegmentScans() int64 { return n.service.Load().engine.Maintenance.SegmentScans() }

func defaultMemory(root fs.FS) int64 { return max(platform.Memory(root)/2, leastMemory) }
