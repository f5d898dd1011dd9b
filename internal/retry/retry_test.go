package retry

import (
	"testing"
	"time"
)

func TestDelay(t *testing.T) {
	t.Parallel()
	p := Policy{First: time.Second, Max: time.Minute}
	for n, want := range map[int]time.Duration{-1: time.Second, 0: time.Second, 5: 32 * time.Second, 6: time.Minute, 40: time.Minute, 1000: time.Minute} {
		seen := map[time.Duration]bool{}
		for range 100 {
			d := p.Delay(n)
			if seen[d] = true; d > want || d < want*3/4 {
				t.Fatalf("delay %d is %v, want up to %v", n, d, want)
			}
		}
		if len(seen) == 1 {
			t.Errorf("delay %d has no jitter", n)
		}
	}
}
