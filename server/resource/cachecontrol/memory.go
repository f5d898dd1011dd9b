package cachecontrol

import (
	"io/fs"

	"datapunk/internal/platform"
	"datapunk/internal/threshold"
)

// Division is how a node divides datapunk.memory: what the caches may fill, what
// statements may hold together, and what Go's collector keeps the heap below. The rest is for transactions, memtables
// and connections.
type Division struct {
	All        int64
	Blocks     int64 // cache of the store's blocks, outside of Go's heap
	Rows       int64 // cache of rows
	Columns    int64 // cache of the columns of segments
	Memtable   int64 // each of those that are written to disk when they are full, outside of the heap too
	Sorting    int64 // of the rows of a load
	Buffer     int64 // of one transaction's writes
	Statements int64
	Heap       int64
}

// The least that the parts may be, and the most where more would not help.
const (
	MinMemory   = 256 << 20
	minMemtable = 4 << 20
	maxMemtable = 32 << 20
)

// unmanaged is resident besides the heap and the caches: the program, the stacks of threads, what C allots, and the parts of huge pages
// that Go counts as given back. The gaps that malloc leaves between the cache's blocks come on top, as a share of these.
const (
	unmanaged = 224 << 20
	gapShare  = 3
)

// Divide divides a total, which is raised to MinMemory.
func Divide(all int64) Division {
	part := max(all, MinMemory) / 48
	return Division{Memtable: min(max(part, minMemtable), maxMemtable), Sorting: min(max(part, threshold.MinLoadSortBytes), threshold.MaxLoadSortBytes),
		Buffer: min(max(part, threshold.MinWriteBufferBytes), threshold.MaxWriteBufferBytes)}.Resized(all)
}

// Resized divides another total, and keeps the sizes that an open store cannot change.
func (m Division) Resized(all int64) Division {
	all = max(all, MinMemory)
	m.All, m.Blocks, m.Rows, m.Columns = all, all/10, all/10, all/12
	m.Heap = all - m.Blocks - 3*m.Memtable - min(all/4, unmanaged+m.Blocks/gapShare)
	m.Statements = min(all/2, (m.Heap-m.Rows-m.Columns)*3/4) // the rest is the collector's headroom
	return m
}

// Catalogs is the memory for the catalogs of databases that no session uses. It is part of the collector's headroom.
func (m Division) Catalogs() int64 { return m.All / 24 }

// GroupMemtable is the size of a data group's memtables.
func (m Division) GroupMemtable() int64 { return m.Memtable / 2 }

// WithReplicas makes room for replicas of data groups. All stores get equal caches, and the groups' memtables come out of the heap.
func (m Division) WithReplicas(replicas int64) Division {
	taken := min(replicas*2*m.GroupMemtable(), m.Heap/3)
	m.Heap -= taken
	m.Statements = min(m.Statements, (m.Heap-m.Rows-m.Columns)*3/4)
	m.Blocks, m.Rows = m.Blocks/(replicas+1), m.Rows/(replicas+1)
	return m
}

// Connections is the most that HTTP connections may take of the heap.
func (m Division) Connections() int64 { return m.Heap / 3 * 2 }

// WithConnections shrinks the caches and the statements' share by what HTTP connections hold. It does so in steps, so that they keep
// their sizes while a few clients come and go.
func (m Division) WithConnections(bytes int64) Division {
	const steps = 16
	left := steps - min(bytes, m.Connections())*steps/m.Heap
	m.Rows, m.Columns, m.Statements = m.Rows*left/steps, m.Columns*left/steps, m.Statements*left/steps
	return m
}

// DefaultMemory is the default of datapunk.memory in bytes: half of the machine's.
func DefaultMemory(root fs.FS) int64 { return max(platform.Memory(root)/2, MinMemory) }
