package session

import (
	"runtime"
	"runtime/debug"
	"testing"
	"weak"
)

func TestIdleExecutionsSurviveOneCollection(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	var idle idleExecutions
	run := func() weak.Pointer[execution] {
		x := new(execution)
		idle.keep(x, 1)
		idle.keep(x, 1)
		return weak.Make(x)
	}
	kept, beyondLimit := run(), run()
	if runtime.GC(); kept.Value() == nil || beyondLimit.Value() != nil {
		t.Errorf("after one collection, the first is alive: %t, the second: %t", kept.Value() != nil, beyondLimit.Value() != nil)
	}
	for idle.cycle.Load() == 0 {
		runtime.Gosched()
	}
	if runtime.GC(); kept.Value() != nil {
		t.Error("an unused execution has survived two collections")
	}
}
