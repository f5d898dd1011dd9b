package plv8

import (
	"context"
	_ "embed"
	"math"
	"runtime/metrics"
	"strconv"
	"sync"
	"time"

	"github.com/dop251/goja"

	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
)

// goja allocates on Go's heap without accounts, so the guards on memory are approximate.

const watchInterval = 10 * time.Millisecond

func (r *realm) memoryLimit() int64 {
	megabytes, _ := strconv.ParseInt(r.session.Setting(memoryLimit), 10, 64)
	return megabytes << 20
}

func liveHeap() int64 {
	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(sample)
	return int64(sample[0].Value.Uint64())
}

// watchdog interrupts a call when its statement ends or memory runs short.
type watchdog struct {
	vm    *goja.Runtime
	ctx   context.Context
	limit int64

	mu     sync.Mutex
	timer  *time.Timer // nil once the call has ended
	lowest int64       // of the live heap during the call
}

// watch starts a watchdog. No interrupt is pending or arrives after stop.
func (r *realm) watch() (stop func()) {
	w := &watchdog{vm: r.vm, ctx: function.Pinned(r.session.Context()), limit: r.memoryLimit(), lowest: math.MaxInt64}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.timer = time.AfterFunc(watchInterval, w.tick)
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.timer.Stop()
		w.timer = nil
		w.vm.ClearInterrupt()
	}
}

func (w *watchdog) tick() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.timer == nil {
		return
	}
	live := liveHeap()
	w.lowest = min(w.lowest, live)
	if w.ctx.Err() != nil {
		w.vm.Interrupt(context.Cause(w.ctx))
	} else if live-w.lowest > w.limit || budget.Check(budget.Large) != nil {
		w.vm.Interrupt(pgerr.New(pgerr.OutOfMemory, "Out of memory error"))
	}
	w.timer.Reset(watchInterval)
}

// countCall counts a call, and makes the checks for calls that are too short for the watchdog.
func (r *realm) countCall() {
	r.check(r.session.Context().Err())
	if r.counters.calls.Add(1)%64 == 0 {
		r.check(budget.Check(budget.Large))
	}
}

// reserve throws unless there is memory for one allocation.
func (r *realm) reserve(bytes float64) {
	if bytes >= budget.Large && (bytes >= float64(r.memoryLimit()) || budget.Check(int64(bytes)) != nil) {
		panic(r.construct("RangeError", "Array buffer allocation failed"))
	}
}

//go:embed guard.js
var guardSource string

var guardProgram = sync.OnceValue(func() *goja.Program { return goja.MustCompile("guard.js", guardSource, true) })

// guardBuiltins wraps the built-in functions in which one call could exhaust the memory or the stack.
func (r *realm) guardBuiltins() {
	install, err := r.vm.RunProgram(guardProgram())
	r.check(err)
	r.invoke(install, goja.Undefined(), r.vm.ToValue(r.reserve), r.vm.ToValue(r.checkJSON), r.vm.ToValue(r.checkPattern), r.vm.ToValue(r.wrapReplacer),
		r.proxyForwarder())
}

// checkJSON throws if a JSON text is too deep to be parsed recursively, or if there is no memory for its values.
func (r *realm) checkJSON(text string) {
	const bytesPerObject, bytesPerValue = 320, 48
	depth, quoted, bytes := 0, false, float64(len(text))
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case quoted:
		case c == ']' || c == '}':
			depth--
		case c == ',' || c == ':':
			bytes += bytesPerValue
		case c == '[' || c == '{':
			bytes += bytesPerObject
			if depth++; depth > maxCallDepth {
				r.check(pgerr.TooDeep())
			}
		}
	}
	r.reserve(bytes)
}
