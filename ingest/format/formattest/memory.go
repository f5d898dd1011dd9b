package formattest

import (
	"runtime/debug"
	"runtime/metrics"
	"testing"
)

// memoryCap is the memory limit under which readers are fuzzed.
const memoryCap = 96 << 20

// CapMemory limits the process's memory as a node does, until the test ends. The test fails if the memory that Go has mapped, which
// never shrinks, grows far beyond the limit: a reader has then allocated without asking internal/budget.
func CapMemory(t testing.TB) {
	mapped := func() uint64 {
		sample := []metrics.Sample{{Name: "/memory/classes/total:bytes"}}
		metrics.Read(sample)
		return sample[0].Value.Uint64()
	}
	limit, before := debug.SetMemoryLimit(memoryCap), mapped()
	t.Cleanup(func() {
		debug.SetMemoryLimit(limit)
		if after := mapped(); after > before+3*memoryCap {
			t.Errorf("memory grew by %d MB under a limit of %d MB", (after-before)>>20, memoryCap>>20)
		}
	})
}
