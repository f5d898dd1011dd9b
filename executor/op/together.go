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
			defer func() {
				if fault := recover(); fault != nil {
					faults[i] = fmt.Sprintf("%v\n%s", fault, debug.Stack())
				}
			}()
			work(i)
		})
	}
	all.Wait()
	for _, fault := range faults {
		if fault != "" {
			panic(fault)
		}
	}
}
