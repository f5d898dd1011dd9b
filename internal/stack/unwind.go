package stack

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"datapunk/internal/room"
)

// Binding and planning have hundreds of loops over a statement's parts, and any two of them within each other can take hours. They
// cannot all ask whether the statement was cancelled. But they all walk expressions, so the walks ask for them, and unwind the stack.

// patience is how long work goes on between two questions.
const patience = 100 * time.Millisecond

// watch is one call of Interruptible.
type watch struct {
	goroutine uintptr
	interrupt func() error
	old       bool // a tick has seen it
}

// watches are those of now. One timer serves them all, since to set one for each costs a tenth of a small statement's planning.
var watches struct {
	sync.Mutex
	all     []*watch
	ticking bool
	due     atomic.Pointer[[]*watch] // whose goroutines are to ask; mostly nil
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
	if watches.all = append(watches.all, w); !watches.ticking {
		watches.ticking = true
		time.AfterFunc(patience, tick)
	}
}

func (w *watch) end() {
	watches.Lock()
	defer watches.Unlock()
	watches.all = slices.DeleteFunc(watches.all, w.is)
	w.excuse()
}

func (w *watch) is(other *watch) bool { return other == w }

// tick makes the watches due that were there at the tick before.
func tick() {
	watches.Lock()
	defer watches.Unlock()
	var due []*watch
	for _, w := range watches.all {
		if w.old {
			due = append(due, w)
		}
		w.old = true
	}
	setDue(due)
	if watches.ticking = len(watches.all) > 0; watches.ticking {
		time.AfterFunc(patience, tick)
	}
}

// excuse takes a watch from those that are due. The lock is held.
func (w *watch) excuse() {
	if due := watches.due.Load(); due != nil {
		setDue(slices.DeleteFunc(slices.Clone(*due), w.is))
	}
}

func setDue(list []*watch) {
	if len(list) == 0 {
		watches.due.Store(nil)
	} else {
		watches.due.Store(&list)
	}
}

// Poll is where Interruptible may leave its work. Elsewhere it does nothing.
func Poll() {
	if due := watches.due.Load(); due != nil {
		ask(*due)
	}
}

func ask(due []*watch) {
	for _, w := range due {
		if w.goroutine != self() {
			continue
		}
		err := w.interrupt()
		if err == nil {
			err = room.For(room.Large) // views that each read the one below twice double what is bound with each level
		}
		if err != nil {
			panic(unwinding{w, err})
		}
		watches.Lock()
		w.excuse()
		watches.Unlock()
	}
}
