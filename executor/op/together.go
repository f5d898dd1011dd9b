package op

import (
	"fmt"
	"runtime/debug"
	"sync"
)

// Together runs work for each number below n, each in a goroutine of its own, and waits for all. A fault in one of them is the
// caller's: it ends the statement's session, and not the node.
func Together(n int, work func(i int)) {
	var all sync.WaitGroup
	faults := make([]string, n)
	for i := range n {
		all.Go(func() {
			defer keep(&faults[i])
			work(i)
		})
	}
	all.Wait()
	for i := range faults {
		raise(&faults[i])
	}
}

// Aside runs work in another goroutine. wait gives its error, as often as it is called. A fault is that of who waits first.
func Aside(work func() error) (wait func() error) {
	var err error
	var fault string
	var done sync.WaitGroup
	done.Go(func() {
		defer keep(&fault)
		err = work()
	})
	return func() error {
		done.Wait()
		raise(&fault)
		return err
	}
}

// keep is deferred by a goroutine. It ends a panic, and notes it with where it was.
func keep(fault *string) {
	if r := recover(); r != nil {
		*fault = fmt.Sprintf("%v\n%s", r, debug.Stack())
	}
}

// raise panics with such a note, once.
func raise(fault *string) {
	if told := *fault; told != "" {
		*fault = ""
		panic(told)
	}
}
