package vector

import (
	"sync"

	"datapunk/internal/budget"
	"datapunk/internal/threshold"
	"datapunk/types"
)

// MaxBytes bounds the strings of a batch that has more than one row. An Allocator lowers the bound when memory is scarce.
const MaxBytes = threshold.BatchBytes

const (
	freeShare = 16 // a batch may take this fraction of the free memory
	maxShare  = 2  // and an execution may be charged this fraction
)

// Allocator accounts for the strings of the batches that flow between the operators and expression steps of one
// execution, and sets their size. Rows that an operator retains are charged by that operator (package executor/spill).
//
// A batch needs at least one row, so an allocation is never refused. Instead the charge makes other operators spill
// earlier, and all batches smaller. It is capped, so that one huge value does not make every statement spill.
//
// An Allocator is safe for concurrent use. A nil one charges nothing, and allows MaxBytes.
type Allocator struct {
	account *budget.Account

	mu      sync.Mutex
	used    int64
	charged int64 // the part of used that is charged to the account
	grown   budget.Growth
}

// Begin starts an execution that is charged to account. Closing the account releases the charge.
func (a *Allocator) Begin(account *budget.Account) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.account, a.used, a.charged = account, 0, 0
}

// Own makes vectors allocate through a. They should live as long as the execution, since only Init releases a charge.
func (a *Allocator) Own(vectors ...*Vector) {
	for _, v := range vectors {
		v.heap.allocator = a
	}
}

// NewBatch returns an empty batch whose vectors allocate through a.
func (a *Allocator) NewBatch(columns []*types.Type) *Batch {
	b := NewBatch(columns, 1)
	a.Own(b.Cols...)
	return b
}

func (a *Allocator) charge(n int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.used = max(a.used+int64(n), 0) // a vector may release what an earlier execution allocated
	charged := min(a.used, max(a.account.Free()+a.charged, 0)/maxShare)
	a.account.Charge(charged - a.charged)
	a.charged = charged
	_ = a.grown.Add(max(n, 0)) // near the heap's limit, this collects the previous batches
}

// Limit returns the current bound on the strings of a batch.
func (a *Allocator) Limit() int {
	if a == nil {
		return MaxBytes
	}
	return int(min(max(a.account.Free()/freeShare, threshold.ScarceBatchBytes), MaxBytes))
}

// Rows lowers n to the number of rows of the given width that fit into a batch, but not to 0.
func (a *Allocator) Rows(n, width int) int {
	if int64(n)*int64(width) <= threshold.ScarceBatchBytes {
		return n
	}
	return min(n, max(1, a.Limit()/width))
}

// Fit is Rows for rows that combine an average row of each part. Nil parts are ignored.
func (a *Allocator) Fit(n int, parts ...*Batch) int {
	width := 0
	for _, b := range parts {
		if b != nil && b.N > 0 {
			width += b.HeapBytes() / b.N
		}
	}
	return a.Rows(n, width)
}

// Full reports whether a batch whose strings take so many bytes should get no further row.
func (a *Allocator) Full(bytes int) bool {
	return bytes >= threshold.ScarceBatchBytes && bytes >= a.Limit()
}

// Allocator returns the owner of v, or nil.
func (v *Vector) Allocator() *Allocator { return v.heap.allocator }

// allocate is the source of a heap's buffers. Small ones are not charged, so short statements pay nothing.
func (h *Heap) allocate(n int) []byte {
	if n >= Large && h.allocator != nil {
		h.charged += n
		h.allocator.charge(n)
	}
	return make([]byte, n)
}

// release ends the charge for all but the given bytes, which the heap keeps for reuse.
func (h *Heap) release(kept int) {
	if kept < h.charged {
		h.allocator.charge(kept - h.charged)
		h.charged = kept
	}
}
