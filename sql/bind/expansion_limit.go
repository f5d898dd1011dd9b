package bind

import "datapunk/internal/budget"

// Each reference to a view, an inlined function or a NOT MATERIALIZED query binds its definition again, so a short statement
// may expand exponentially. The binder estimates what the copies will take once they are planned and running, and refuses the
// statement while most of that memory is still free.

// The estimated bytes for each query, and for each column or expression.
const queryBytes, nodeBytes = 4 << 10, 256

// expansionSize is that estimate for one statement. The forks of a Binder share it.
type expansionSize struct {
	bytes   int64
	checked int64 // the most that was found to fit
	err     error // is kept, since inlining ignores errors
}

// expand adds to the estimate if a definition is being bound.
func (rp *reporter) expand(bytes int64) {
	if rp.viewDepth > 0 || rp.copying > 0 {
		rp.expansion.bytes += bytes
	}
}

// check fails with 53200 if the estimate does not fit. It asks at growing intervals, since that may run the collector.
func (x *expansionSize) check() error {
	if x.err == nil && x.bytes > x.checked+x.checked/8+4*budget.Large {
		x.checked, x.err = x.bytes, budget.Check(x.bytes)
	}
	return x.err
}
