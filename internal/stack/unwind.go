package stack

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/internal/budget"
)

// Binding and planning have hundreds of loops over a statement's parts, and any two of them within each other can take hours. They
// cannot all ask whether the statement was cancelled. But they all walk expressions, so the walks ask for them, and unwind the stack.

// patience is how long work goes on between two questions.
const patience = 100 * time.Millisecond

// watch is one call of Interruptible.
type watch struct {
	goroutine uintptr
	interrupt func() error
	index     int // in watches.all
	due       atomic.Bool
	old       bool // a tick has seen it
}

// watches are those of now. One timer serves them all, since to set one for each costs a tenth of a small statement's planning.
var watches struct {
	sync.Mutex
	all     []*watch
	ticking bool
	// due has the watches that the last tick made due, by goroutine, until none of them is. An overloaded node has thousands.
	due      atomic.Pointer[map[uintptr][]*watch]
	dueCount int
}

// unwinding is the panic that carries the error of a watch to its Interruptible.
type unwinding struct {
	of  *watch
	err error
}

// Interruptible does work that only computes. If that takes long, it is left at its next Poll once interrupt gives an error or
// memory has run out. So work may hold nothing at a Poll that no defer gives back.
func Interruptible[T any](interrupt func() error, work func() (T, error)) (result T, err error) {
	w := &watch{goroutine: self(), interrupt: interrupt}
	if interrupt == nil || w.goroutine == 0 {
		return work()
	}
	w.begin()
	defer func() {
		w.end()
		p := recover()
		if u, ok := p.(unwinding); ok && u.of == w {
			err = u.err
		} else if p != nil {
			panic(p)
		}
	}()
	return work()
}

func (w *watch) begin() {
	watches.Lock()
	defer watches.Unlock()
	w.index = len(watches.all)
	if watches.all = append(watches.all, w); !watches.ticking {
		watches.ticking = true
		time.AfterFunc(patience, tick)
	}
}

func (w *watch) end() {
	watches.Lock()
	defer watches.Unlock()
	last := len(watches.all) - 1
	watches.all[w.index], watches.all[last].index = watches.all[last], w.index
	watches.all = slices.Delete(watches.all, last, last+1)
	w.excuse()
}

// tick makes the watches due that were there at the tick before.
func tick() {
	watches.Lock()
	defer watches.Unlock()
	due := map[uintptr][]*watch{}
	for _, w := range watches.all {
		if w.old {
			if due[w.goroutine] = append(due[w.goroutine], w); !w.due.Swap(true) {
				watches.dueCount++
			}
		}
		w.old = true
	}
	if len(due) > 0 {
		watches.due.Store(&due)
	}
	if watches.ticking = len(watches.all) > 0; watches.ticking {
		time.AfterFunc(patience, tick)
	}
}

// excuse takes a watch from those that are due. The lock is held.
func (w *watch) excuse() {
	if !w.due.Load() {
		return
	}
	w.due.Store(false)
	if watches.dueCount--; watches.dueCount == 0 {
		watches.due.Store(nil)
	}
}

// Poll is where Interruptible may leave its work. Elsewhere it does nothing.
func Poll() {
	if due := watches.due.Load(); due != nil {
		ask(*due)
	}
}

func ask(due map[uintptr][]*watch) {
	for _, w := range due[self()] {
		if !w.due.Load() {
			continue
		}
		err := w.interrupt()
		if err == nil {
			err = budget.Check(budget.Large) // views that each read the one below twice double what is bound with each level
		}
		if err != nil {
			panic(unwinding{w, err})
		}
		watches.Lock()
		w.excuse()
		watches.Unlock()
	}
}
