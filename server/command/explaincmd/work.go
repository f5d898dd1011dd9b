package explaincmd

import (
	"sync"

	"datapunk/internal/maputil"
	"datapunk/internal/meter"
	"datapunk/planner/plan"
)

// nodeWork is the storage work that a session does while any operator of a plan node runs. Parallel workers share one meter, so
// their overlapping calls are measured as one. A nil nodeWork measures nothing.
type nodeWork struct {
	meter      *meter.Meter
	mu         sync.Mutex
	running    int
	start, sum meter.Counts
}

// workOf is called under m.mu.
func (m *Instrumentation) workOf(n plan.Node) *nodeWork {
	if m.Meter != nil && m.work[n] == nil {
		maputil.Put(&m.work, n, &nodeWork{meter: m.Meter})
	}
	return m.work[n]
}

func (w *nodeWork) enter() *nodeWork {
	if w != nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.running++; w.running == 1 {
			w.start = w.meter.Read()
		}
	}
	return w
}

func (w *nodeWork) leave() {
	if w != nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.running--; w.running == 0 {
			w.sum.Add(w.meter.Since(w.start))
		}
	}
}

// total is called after the operators are closed.
func (w *nodeWork) total() meter.Counts {
	if w == nil {
		return meter.Counts{}
	}
	return w.sum
}
