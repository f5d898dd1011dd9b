package stack

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Binding and planning have hundreds of loops over a statement's parts, and any two of them within each other can take hours. They
// cannot all ask whether the statement was cancelled. But they all walk expressions, so the walks ask for them, and unwind the stack.

// patience is how long work goes on between two questions.
const patience = 100 * time.Millisecond

// watch is one call of Interruptible.
type watch struct {
	goroutine uintptr
	interrupt func() error
	timer     *time.Timer
	over      bool // under due's lock
}

// due are the watches whose goroutines are to ask. Mostly there is none.
var due struct {
	sync.Mutex
	list atomic.Pointer[[]*watch]
}

// unwinding is the panic that carries the error of a watch to its Interruptible.
type unwinding struct {
	of  *watch
	err error
}

// Interruptible does work that only computes. If that takes long, it is left at its next Poll once interrupt gives an error. So work
// may hold nothing at a Poll that no defer gives back.
func Interruptible[T any](interrupt func() error, work func() (T, error)) (result T, err error) {
	w := &watch{goroutine: self(), interrupt: interrupt}
	if interrupt == nil || w.goroutine == 0 {
		return work()
	}
	w.timer = time.AfterFunc(patience, func() { w.set(true, false) })
	done := false
	defer func() {
		if fired := !w.timer.Stop(); fired {
			w.set(false, true)
		}
		if done {
			return
		}
		p := recover()
		if u, ok := p.(unwinding); ok && u.of == w {
			err = u.err
		} else if p != nil {
			panic(p)
		}
	}()
	result, err = work()
	done = true
	return result, err
}

// set puts a watch among those that are due, or takes it out, perhaps for good.
func (w *watch) set(isDue, over bool) {
	due.Lock()
	defer due.Unlock()
	var list []*watch
	if old := due.list.Load(); old != nil {
		list = slices.DeleteFunc(slices.Clone(*old), func(other *watch) bool { return other == w })
	}
	if w.over = w.over || over; isDue && !w.over {
		list = append(list, w)
	}
	if len(list) == 0 {
		due.list.Store(nil)
	} else {
		due.list.Store(&list)
	}
}

// Poll is where Interruptible may leave its work. Elsewhere it does nothing.
func Poll() {
	if due.list.Load() != nil {
		ask()
	}
}

func ask() {
	list := due.list.Load()
	if list == nil {
		return
	}
	for _, w := range *list {
		if w.goroutine != self() {
			continue
		}
		if err := w.interrupt(); err != nil {
			panic(unwinding{w, err})
		}
		w.set(false, false)
		w.timer.Reset(patience)
	}
}
