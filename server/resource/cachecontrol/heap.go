package cachecontrol

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"datapunk/internal/clock"
	"datapunk/internal/platform"
)

// Memory that a large statement has left behind goes back to the system when this much of the heap is free, no
// earlier than so long after the last time: it takes a collection of the whole heap.
const (
	releaseShare    = 16
	releaseInterval = 15 * time.Second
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

// ReleaseMemory returns unused memory to the system until the context ends.
// total returns datapunk.memory, and results the size of the result cache.
func (c *Controller) ReleaseMemory(ctx context.Context, total, results func() int64) {
	for previous, wasBusy := readHeap(), false; clock.Sleep(ctx, c.Clock, releaseInterval) == nil; {
		heap, share := readHeap(), total()/releaseShare
		_, borrowed := c.Growth()
		cached := borrowed + results()
		busy := heap.allocated-previous.allocated > share
		if (heap.reclaimable > share || heap.idleGarbage(previous)) && c.Memory.Used()-cached < share {
			if !busy || !wasBusy { // a steady load would fault the pages in again
				debug.FreeOSMemory()
			}
			platform.TrimC()
		}
		previous, wasBusy = heap, busy
	}
}
