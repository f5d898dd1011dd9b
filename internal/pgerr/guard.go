package pgerr

import "runtime/debug"

// Guard does some work, and gives its panic as an internal error that tells where it was. It is for goroutines that nothing else
// guards: a fault of ours is to end their work, not the node.
func Guard(work func() error) (err error) {
	defer func() {
		if fault := recover(); fault != nil {
			err = Internal("%v\n%s", fault, debug.Stack())
		}
	}()
	return work()
}
