package function

import (
	"context"
	"fmt"
	"runtime/debug"
	"sync/atomic"

	"datapunk/internal/budget"
	"datapunk/types"
	"datapunk/types/vector"
)

// maxAbandoned limits the abandoned calls that may run at once. At the limit, further calls run synchronously.
const maxAbandoned = 8

// left counts the abandoned calls that are still running.
var left atomic.Int32

// RunAbandonable runs work that cannot be interrupted. If the statement ends first, it abandons the work and returns gone = true. The
// work must therefore not share mutable state with the caller.
func (e *Env) RunAbandonable(work func() error) (gone bool, err error) {
	if e == nil || e.Aside == nil || e.Context == nil || left.Load() >= maxAbandoned {
		return false, work()
	}
	var fault string
	var over atomic.Bool // set by whichever comes first: completion or abandonment
	done := make(chan error, 1)
	e.Aside(func() {
		var err error
		defer func() {
			// Pass a panic to the caller, so that it ends the session rather than the node.
			if f := recover(); f != nil {
				fault = fmt.Sprintf("%v\n%s", f, debug.Stack())
			}
			if done <- err; over.Swap(true) {
				left.Add(-1)
			}
		}()
		err = work()
	})
	select {
	case err = <-done:
		if fault != "" {
			panic(fault)
		}
		return false, err
	case <-e.Context.Done():
		if left.Add(1); over.Swap(true) {
			left.Add(-1)
		}
		return true, context.Cause(e.Context)
	}
}

// AbandonableOnText calls work on a text, for example to parse it. If the text has at least slow bytes, the work is abandoned when the
// statement ends.
func AbandonableOnText[T any](e *Env, text string, slow int, work func(string) (T, error)) (none T, err error) {
	if len(text) < slow {
		return work(text)
	}
	made := new(T)
	if _, err := e.RunAbandonable(func() (err error) {
		*made, err = work(text)
		return err
	}); err != nil {
		return none, err
	}
	return *made, nil
}

// IsLong reports whether row i is large enough that a function may take long to process it.
func IsLong(v *vector.Vector, i int) bool {
	return v.Phys() == types.Bytes && v.Len(i) >= budget.Large && !v.Null(i)
}

// AbandonableOnRow calls work on row i of v. For a long value it passes a private vector, and abandons the work if the statement ends
// first. So work must not use any other mutable state.
func AbandonableOnRow[T any](e *Env, v *vector.Vector, i int, work func(v *vector.Vector, i int) (T, error)) (none T, err error) {
	if !IsLong(v, i) {
		return work(v, i)
	}
	held, made := v.CopyRow(i), new(T)
	if gone, err := e.RunAbandonable(func() (err error) {
		*made, err = work(held, i)
		return err
	}); gone || err != nil {
		return none, err
	}
	return *made, nil
}
