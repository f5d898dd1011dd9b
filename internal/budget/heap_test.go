package budget

import (
	"runtime/debug"
	"testing"

	"datapunk/internal/pgerr"
)

func TestRoom(t *testing.T) {
	if err := Check(1 << 50); err != nil {
		t.Fatalf("without a limit: %v", err)
	}
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(256 << 20))
	if err := Check(300 << 20); !pgerr.Is(err, pgerr.OutOfMemory) {
		t.Fatalf("more than the limit: %v", err)
	}
	a, err := NewClaim(150 << 20)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := NewClaim(150 << 20); !pgerr.Is(err, pgerr.OutOfMemory) {
		t.Fatalf("what was promised was promised again: %v", err)
	}
	a.Release()
	a.Release()
	if err := Check(150 << 20); err != nil {
		t.Fatalf("after the release: %v", err)
	}
	kept := make([][]byte, 0)
	var g Growth
	for err = nil; err == nil && len(kept) < 1000; err = g.Add(1 << 20) {
		kept = append(kept, make([]byte, 1<<20))
	}
	if n := len(kept); !pgerr.Is(err, pgerr.OutOfMemory) || n < 100 || n > 300 {
		t.Fatalf("%d MB: %v", n, err)
	}
	kept = nil
	if err := Check(150 << 20); err != nil {
		t.Fatalf("after it was forgotten: %v", err)
	}
}
