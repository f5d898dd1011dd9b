package session

import (
	"runtime"
	"sync"
	"sync/atomic"
)

// idleExecutions keeps the executions that have run since the last garbage collection alive through the next one.
//
// A cached plan refers to its idle execution weakly, so that unused operators take no memory. If each collection freed all of
// them, a nearly full heap would thrash: building them again allocates enough to start the next collection.
type idleExecutions struct {
	cycle atomic.Uint64 // counts the collections that have emptied list

	mu   sync.Mutex
	list []*execution
}

// keep adds an execution, unless the list already has it or limit others.
func (e *idleExecutions) keep(x *execution, limit int64) {
	if x.keptUntil > e.cycle.Load() {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if x.keptUntil = e.cycle.Load() + 1; int64(len(e.list)) >= limit {
		return
	}
	if e.list = append(e.list, x); len(e.list) == 1 {
		runtime.AddCleanup(new(*byte), (*idleExecutions).release, e) // runs after the next collection
	}
}

func (e *idleExecutions) release() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.list = nil
	e.cycle.Add(1)
}
