package evict

import (
	"math/rand/v2"
	"testing"
	"time"
)

var policies = Policies()

func stoppedClock() time.Time { return time.Time{} }

// TestModel checks that no sequence of operations yields an old or expired value, or exceeds the capacity.
func TestModel(t *testing.T) {
	r, now := rand.New(rand.NewPCG(1, 2)), time.Time{}
	c := New[int, time.Time](Options{}, func() time.Time { return now })
	model := map[int]time.Time{}
	for step := range 50_000 {
		now = now.Add(1)
		switch key, n := r.IntN(60), r.IntN(400); {
		case n == 0:
			c.Configure(Options{policies[r.IntN(len(policies))], r.Int64N(600), time.Duration(r.IntN(2) * 90)})
		case n < 20:
			c.Delete(key)
			delete(model, key)
		case n < 160:
			size := r.Int64N(40)
			c.Put(key, now, size)
			model[key] = now
			if _, found := c.Peek(key); found != (size <= c.options.Capacity) {
				t.Fatalf("step %d: found is %v after Put", step, found)
			}
		default:
			if put, found := c.Get(key); found && (!put.Equal(model[key]) || c.options.TTL > 0 && now.Sub(put) >= c.options.TTL) {
				t.Fatalf("step %d: an outdated value", step)
			}
		}
		var size int64
		for _, e := range c.entries {
			size += e.size
		}
		if size != c.Size() || size > c.options.Capacity || c.Len() != c.byAge.Len() {
			t.Fatalf("step %d: size %d, reported %d, options %v", step, size, c.Size(), c.options)
		}
	}
}

// hitRatios returns percentages for Zipf requests to 100 times as many keys as fit: alone, while a scan reads three new keys per
// request, and after other keys have become popular.
func hitRatios(p Policy, capacity int) (steady, scanned, shifted float64) {
	c := New[uint64, bool](Options{Policy: p, Capacity: int64(capacity)}, stoppedClock)
	zipf, next := rand.NewZipf(rand.New(rand.NewPCG(3, 4)), 1.01, 1, uint64(100*capacity)), uint64(1<<50)
	phase := func(offset uint64, scan int) float64 {
		hits, requests := 0, 40*capacity
		for range requests {
			key := offset + zipf.Uint64()
			if _, found := c.Get(key); found {
				hits++
			} else {
				c.Put(key, true, 1)
			}
			for range scan {
				next++
				c.Put(next, true, 1)
			}
		}
		return 100 * float64(hits) / float64(requests)
	}
	phase(0, 0)
	return phase(0, 0), phase(0, 3), phase(1<<40, 0)
}

func TestScanResistance(t *testing.T) {
	fifoSteady, _, _ := hitRatios(TTL, 300)
	lruSteady, lruScanned, lruShifted := hitRatios(LRU, 300)
	if lruSteady <= fifoSteady {
		t.Errorf("LRU has %.1f%%, FIFO %.1f%%", lruSteady, fifoSteady)
	}
	for _, p := range []Policy{LFU, S3FIFO, TinyLFU} {
		if steady, scanned, shifted := hitRatios(p, 300); steady < lruSteady || scanned < lruScanned+8 || shifted < lruShifted-8 {
			t.Errorf("%s has %.1f, %.1f, %.1f; LRU %.1f, %.1f, %.1f", p, steady, scanned, shifted, lruSteady, lruScanned, lruShifted)
		}
	}
}

func BenchmarkHitRatio(b *testing.B) {
	for _, p := range policies {
		b.Run(string(p), func(b *testing.B) {
			for b.Loop() {
				steady, scanned, shifted := hitRatios(p, 10_000)
				b.ReportMetric(steady, "%zipf")
				b.ReportMetric(scanned, "%scan")
				b.ReportMetric(shifted, "%shifted")
			}
		})
	}
}

func TestRelease(t *testing.T) {
	var released string
	c := New[int, string](Options{Policy: LRU, Capacity: 2}, time.Now)
	c.Release = func(value string) { released += value }
	c.Put(1, "a", 1)
	c.Put(1, "b", 1) // replaces a
	c.Put(2, "c", 2) // evicts b
	c.Put(3, "d", 3) // is too large
	c.Delete(2)
	if released != "abdc" {
		t.Errorf("released %q", released)
	}
}
