package op

import "sync/atomic"

// Worst is the first key of the last row that a sort with a limit keeps so far (plan.Best), a whole number. Rows behind it are not
// wanted. The sort sets it while goroutines read it.
type Worst struct {
	Rows  int64 // how many the sort keeps, negative for all
	value atomic.Int64
	known atomic.Bool
}

// Set notes one that is no worse than those before.
func (w *Worst) Set(x int64) {
	w.value.Store(x)
	w.known.Store(true)
}

// Get gives it, once it is known.
func (w *Worst) Get() (x int64, known bool) {
	known = w.known.Load()
	return w.value.Load(), known
}
