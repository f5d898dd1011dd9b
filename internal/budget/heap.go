package budget

import (
	"math"
	"runtime"
	"runtime/metrics"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"datapunk/internal/pgerr"
)

// Large is the smallest request that is checked against the heap. Smaller ones always succeed.
const Large = 1 << 20

// A request of more than 1/forced of the limit runs the collector if that may make room for it. Smaller ones leave that to
// the runtime, unless the heap already exceeds the limit by 1/overdue of it.
const forced, overdue = 64, 8

// heap is the last known state of the Go heap. The mutex protects the fields that are not atomic.
var heap struct {
	sync.Mutex
	promised int64 // the sum of the open Claims
	sample   [6]metrics.Sample
	loans    []*Loan
	watched  bool          // watchHeap is waiting for the next collection
	tight    atomic.Bool   // at the last reading, live objects took more than half of the limit
	spare    atomic.Int64  // the result of Spare at that reading
	calls    atomic.Uint64 // of Spare
}

func init() {
	for i, name := range []string{"/gc/gomemlimit:bytes", "/gc/heap/live:bytes", "/memory/classes/total:bytes", "/memory/classes/heap/released:bytes", "/memory/classes/heap/free:bytes",
		"/memory/classes/heap/objects:bytes"} {
		heap.sample[i].Name = name
	}
}

// usage reads the limit, what is in use, and what of it the last collection found alive. It needs the lock.
func usage() (limit, used, live int64) {
	s := &heap.sample
	metrics.Read(s[:])
	value := func(i int) int64 { return int64(min(s[i].Value.Uint64(), math.MaxInt64)) }
	owned := value(1) // the live objects that nobody can be made to give up
	for _, l := range heap.loans {
		owned -= l.filled()
	}
	heap.tight.Store(owned > value(0)/2)
	heap.spare.Store(value(0) - value(0)/overdue - owned)
	return value(0), value(2) - value(3) - value(4), value(1)
}

// Spare returns about how many bytes the live heap may grow before it nears the limit, or math.MaxInt64 while it is far
// from that.
func Spare() int64 {
	const readEvery = 64 // calls
	if !heap.tight.Load() {
		return math.MaxInt64
	}
	if heap.calls.Add(1)%readEvery == 0 {
		heap.Lock()
		usage()
		heap.Unlock()
	}
	return heap.spare.Load()
}

// Claim is heap memory that has been granted, but may not be allocated yet.
type Claim int64

// NewClaim claims n bytes, or fails with 53200. Release the claim once they are allocated.
func NewClaim(n int64) (Claim, error) {
	if n < Large {
		return 0, nil
	}
	heap.Lock()
	defer heap.Unlock()
	limit, used, live := usage()
	if limit == math.MaxInt64 {
		return 0, nil
	}
	if more := heap.promised + n; used+more > limit && (n > limit/forced || live+more > limit || used > limit+limit/overdue) {
		if n < limit {
			recallLoans(live + more - lendableHeap(limit))
			runtime.GC()
			_, used, live = usage()
		}
		if n < limit && live+more > limit && recallLoans(math.MaxInt64) { // the last collection had found less alive
			runtime.GC()
			_, used, live = usage()
		}
		// Other goroutines have made garbage during the collection, which is no reason to refuse.
		if live+more > limit || used+more > limit+limit/overdue {
			return 0, pgerr.New(pgerr.OutOfMemory, "out of memory").WithDetail("Failed on request of size %d.", n)
		}
	}
	heap.promised += n
	return Claim(n), nil
}

// Release ends the claim.
func (t *Claim) Release() {
	if *t == 0 {
		return
	}
	heap.Lock()
	heap.promised -= int64(*t)
	heap.Unlock()
	*t = 0
}

// Longest is PostgreSQL's largest allocation (MaxAllocSize). That of a value includes a header of 4 bytes.
const (
	Longest = 1<<30 - 1
	header  = 4
)

// CheckValue fails if a value of n bytes is longer than PostgreSQL allows.
func CheckValue(n int) error {
	if n+header > Longest {
		return pgerr.New(pgerr.InternalError, "invalid memory alloc request size "+strconv.Itoa(n+header))
	}
	return nil
}

// Check fails with 53200 unless the heap has room for n bytes that are allocated at once.
func Check(n int64) error {
	t, err := NewClaim(n)
	t.Release()
	return err
}

// Growth checks the heap periodically while a large value is built from many small parts.
type Growth struct {
	Stop  func() error // if not nil, is called at each check, and ends the work by an error
	since int64
}

// growthStep is the number of bytes between two checks.
const growthStep = 4 * Large

// Add records a growth by about n bytes.
func (g *Growth) Add(n int) error {
	if g.since += int64(n); g.since < growthStep {
		return nil
	}
	n, g.since = int(g.since), 0
	if g.Stop != nil {
		if err := g.Stop(); err != nil {
			return err
		}
	}
	return Check(int64(n))
}

// Grow is like slices.Grow, but checks the heap first.
func Grow(b []byte, n int) ([]byte, error) {
	if cap(b)-len(b) >= n {
		return b, nil
	}
	return grow(b, n)
}

func grow(b []byte, n int) ([]byte, error) {
	size := len(b) + max(n, len(b)/4)
	if size < Large {
		return slices.Grow(b, n), nil
	}
	size += slack
	t, err := NewClaim(int64(size))
	if err != nil {
		return b, err
	}
	defer t.Release()
	return append(make([]byte, 0, size), b...), nil
}

// slack is extra capacity, so that a short append after a long one does not copy the whole buffer again.
const slack = 4 << 10
