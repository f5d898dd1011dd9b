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

// mostLeft is how many may be left behind at a time; when as many are, others are waited for.
const mostLeft = 8

// left is how many calls are still at work though their statements have ended.
var left atomic.Int32

// Leave does the work unless the statement ends first: then it is left behind, and gone says so. The work must have all
// that it needs for itself.
func (e *Env) Leave(work func() error) (gone bool, err error) {
	if e == nil || e.Aside == nil || e.Context == nil || left.Load() >= mostLeft {
		return false, work()
	}
	var fault string
	var over atomic.Bool // for one of the two
	done := make(chan error, 1)
	e.Aside(func() {
		var err error
		defer func() {
			// A fault ends the statement's session, as it would here, and not the node.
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

// OfText makes something of a text, such as its parse tree. Work on one of slow bytes or more is left behind if the statement ends first.
func OfText[T any](e *Env, text string, slow int, work func(string) (T, error)) (none T, err error) {
	if len(text) < slow {
		return work(text)
	}
	made := new(T)
	if _, err := e.Leave(func() (err error) {
		*made, err = work(text)
		return err
	}); err != nil {
		return none, err
	}
	return *made, nil
}

// IsLong tells a value on which a function may work for long.
func IsLong(v *vector.Vector, i int) bool {
	return v.Phys() == types.Bytes && v.Len(i) >= budget.Large && !v.Null(i)
}

// Apart makes something of row i of v. Work on a long value gets the value for itself, and is left behind if the statement ends
// first: so it must touch nothing else that may change.
func Apart[T any](e *Env, v *vector.Vector, i int, work func(v *vector.Vector, i int) (T, error)) (none T, err error) {
	if !IsLong(v, i) {
		return work(v, i)
	}
	held, made := v.Held(i), new(T)
	if gone, err := e.Leave(func() (err error) {
		*made, err = work(held, i)
		return err
	}); gone || err != nil {
		return none, err
	}
	return *made, nil
}
