package budget

import (
	"runtime"
	"runtime/debug"
	"sync/atomic"
	"testing"
)

func TestLoanIsRecalledByStatements(t *testing.T) {
	root, size := New(800), int64(0)
	loan := root.Lend(func(bytes int64) { size = bytes })
	defer loan.Close()
	statement := root.Child()
	for _, step := range []struct {
		name string
		do   func() error
		want int64
	}{
		{"a small loan", func() error { loan.Grow(100); return nil }, 100},
		{"all that is free", func() error { loan.Grow(1000); return nil }, 700},
		{"a statement that fits beside it", func() error { return statement.Reserve(100) }, 700},
		{"one that does not", func() error { return statement.Reserve(300) }, 300},
		{"a charge", func() error { statement.Charge(200); return nil }, 150},
		{"a lower limit", func() error { root.SetLimit(700); return nil }, 75},
		{"the whole limit", func() error { statement.Charge(-200); return statement.Reserve(300) }, 0},
		{"the statement's end", func() error { statement.Close(); loan.Grow(1000); return nil }, 613},
	} {
		if err := step.do(); err != nil || size != step.want || loan.Bytes() != size {
			t.Fatalf("%s: the cache has %d of a loan of %d, want %d; error %v", step.name, size, loan.Bytes(), step.want, err)
		}
	}
}

// borrowHeap limits the heap to 256 MB, and fills a loan of as much of it as possible. recalled gets a value when that shrinks.
func borrowHeap(t *testing.T) (loan *Loan, recalled chan struct{}) {
	old := debug.SetMemoryLimit(256 << 20)
	t.Cleanup(func() { debug.SetMemoryLimit(old) })
	runtime.GC()
	var cache atomic.Pointer[[]byte]
	recalled = make(chan struct{}, 1)
	loan = New(1 << 40).Lend(func(bytes int64) {
		if cache.Swap(new(make([]byte, bytes))) != nil && len(recalled) == 0 {
			recalled <- struct{}{}
		}
	})
	t.Cleanup(loan.Close)
	loan.Grow(1 << 40)
	loan.SetEmpty(0)
	if size := loan.Bytes(); size < 160<<20 || size > 192<<20 {
		t.Fatalf("borrowed %d MB of a heap of 256 MB", size>>20)
	}
	runtime.GC()
	return loan, recalled
}

func TestLoanIsRecalledByClaims(t *testing.T) {
	borrowHeap(t)
	if err := Check(200 << 20); err != nil {
		t.Fatal(err)
	}
}

func TestLoanIsRecalledByTheCollector(t *testing.T) {
	_, recalled := borrowHeap(t)
	unaccounted := make([]byte, 60<<20)
	for len(recalled) == 0 {
		runtime.GC()
	}
	runtime.KeepAlive(unaccounted)
}

func TestEmptyLoanIsNoSpareHeap(t *testing.T) {
	old := debug.SetMemoryLimit(256 << 20)
	defer debug.SetMemoryLimit(old)
	runtime.GC()
	loan := New(1 << 40).Lend(func(int64) {})
	defer loan.Close()
	loan.Grow(100 << 20)
	unaccounted := make([]byte, 200<<20)
	runtime.GC()
	if err := Check(Large); err != nil || Spare() > 32<<20 {
		t.Errorf("%d MB are spare, error %v", Spare()>>20, err)
	}
	runtime.KeepAlive(unaccounted)
}

// Gaps between live objects are no headroom for the collector.
func TestLoanLeavesRoomBesideFragments(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(256 << 20))
	objects := make([]*[1 << 10]byte, 100<<10)
	for i := range objects {
		objects[i] = new([1 << 10]byte)
	}
	for i := range objects {
		if i%8 != 0 { // one is left in each page
			objects[i] = nil
		}
	}
	runtime.GC()
	loan := New(1 << 40).Lend(func(int64) {})
	defer loan.Close()
	if loan.Grow(1 << 40); loan.Bytes() > 110<<20 {
		t.Errorf("borrowed %d MB of a heap of 256 MB, of which 100 MB are in use", loan.Bytes()>>20)
	}
	runtime.KeepAlive(objects)
}
