package budget

import (
	"math"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
)

// Loan is memory that a cache has borrowed from a root account. It does not count as used, since it is recalled as soon as
// statements reserve it, or the Go heap needs it for what no account has.
//
// Lock order: heap < Loan.mu < whatever resize takes.
type Loan struct {
	account *Account
	resize  func(bytes int64)
	mu      sync.Mutex // serializes resize
	bytes   atomic.Int64
	empty   atomic.Int64 // see SetEmpty
}

// A loan grows to at most 7/8 of what is free, and shrinks to 3/4 of that, so that small statements do not resize the cache.
func lendable(free int64) int64 { return free - free/8 }
func recalled(free int64) int64 { return free - free/4 }

// lendableHeap returns the size up to which loans may fill the heap. The rest is the collector's headroom.
func lendableHeap(limit int64) int64 { return limit - limit/4 }

// occupied returns the heap's limit, and how much of it a collection does not free: the live objects, the gaps between
// objects, and the runtime's own memory. It needs the heap's lock.
func occupied() (limit, bytes int64) {
	limit, used, live := usage()
	return limit, live + max(used-int64(heap.sample[5].Value.Uint64()), 0)
}

// Lend returns an empty loan from a root account, which may have only one. resize is called with each new size, and must
// free any excess before it returns. It must not use this package. The loan must be closed.
func (a *Account) Lend(resize func(bytes int64)) *Loan {
	l := &Loan{account: a, resize: resize}
	a.loan.Store(l)
	heap.Lock()
	defer heap.Unlock()
	heap.loans = append(heap.loans, l)
	return l
}

// Bytes returns the size of the loan.
func (l *Loan) Bytes() int64 { return l.bytes.Load() }

// SetEmpty reports how much of the cache's capacity holds nothing, so that recalling it frees no heap. Too high a figure is safe.
func (l *Loan) SetEmpty(bytes int64) { l.empty.Store(max(bytes, 0)) }

// filled returns the heap that recalling the loan would free.
func (l *Loan) filled() int64 { return max(l.Bytes()-l.empty.Load(), 0) }

// Grow borrows up to n more bytes, as far as they are free.
func (l *Loan) Grow(n int64) {
	heap.Lock()
	defer heap.Unlock()
	limit, taken := occupied()
	l.mu.Lock()
	defer l.mu.Unlock()
	a, old := l.account, l.Bytes()
	size := min(old+min(n, lendableHeap(limit)-taken-heap.promised-l.empty.Load()), lendable(a.Limit()-a.Used()))
	if size <= old || a.loan.Load() != l {
		return
	}
	l.empty.Add(size - old)
	l.bytes.Store(size)
	l.resize(size)
	if !heap.watched && limit != math.MaxInt64 {
		watchHeap()
	}
}

// Shrink lowers the loan to at most size bytes.
func (l *Loan) Shrink(size int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if size = max(size, 0); size < l.Bytes() {
		l.resize(size)
		l.SetEmpty(l.empty.Load() - (l.Bytes() - size))
		l.bytes.Store(size) // only now, so that a concurrent reservation waits for the memory too
	}
}

// Close ends the loan. resize is not called afterwards.
func (l *Loan) Close() {
	heap.Lock()
	defer heap.Unlock()
	heap.loans = slices.DeleteFunc(heap.loans, func(other *Loan) bool { return other == l })
	l.mu.Lock()
	defer l.mu.Unlock()
	l.account.loan.Store(nil)
	l.bytes.Store(0)
}

// recall shrinks the account's loan, if it has one, until that fits beside what is in use.
func (a *Account) recall() {
	if l := a.loan.Load(); l != nil && l.Bytes() > 0 {
		if free := a.Limit() - a.Used(); l.Bytes() > free {
			l.Shrink(recalled(free))
		}
	}
}

// recallLoans shrinks the loans of the process to free n bytes of the heap, and reports whether it had any. It needs the heap's lock.
func recallLoans(n int64) (got bool) {
	for _, l := range heap.loans {
		if filled := l.filled(); l.Bytes() > 0 && n > 0 {
			l.Shrink(filled - min(n, filled))
			n, got = n-filled, true
		}
	}
	return got
}

// watchHeap recalls loans after each collection that has found the heap nearly full, for as long as there are any. It needs
// the heap's lock.
func watchHeap() {
	heap.watched = true
	runtime.AddCleanup(new(*byte), func(struct{}) { // runs after the next collection, which finds the object unreachable
		heap.Lock()
		defer heap.Unlock()
		if limit, taken := occupied(); taken > limit-limit/overdue {
			recallLoans(taken - lendableHeap(limit))
		}
		if heap.watched = false; slices.ContainsFunc(heap.loans, func(l *Loan) bool { return l.Bytes() > 0 }) {
			watchHeap()
		}
	}, struct{}{})
}
