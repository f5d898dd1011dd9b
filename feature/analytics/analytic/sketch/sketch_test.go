package sketch

import (
	"bytes"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

func must(t testing.TB, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

func TestHyperLogLogError(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for _, buckets := range []int{256, 32768} {
		var h HyperLogLog
		must(t, h.Configure(buckets))
		for n := 1; n <= 1<<20; n++ {
			if h.Add(random.Uint64()); n&(n-1) == 0 && math.Abs(float64(h.Count())/float64(n)-1) > 3*h.StandardError() {
				t.Errorf("%d buckets: %d counted as %d", buckets, n, h.Count())
			}
		}
	}
}

func TestPercentileError(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for _, size := range []int64{minBuckets, 50, 200, 5000} {
		var u UDDSketch
		must(t, u.Configure(size, minError))
		values := make([]float64, 4096)
		for i := range values {
			values[i] = math.Exp(3*random.NormFloat64()) * float64(random.IntN(5)-1)
			u.Add(values[i])
		}
		slices.Sort(values)
		for rank := 64; rank <= len(values); rank += 64 {
			got, err := u.Percentiles(float64(rank) / float64(len(values)))
			if want := values[rank-1]; err != nil || !(math.Abs(got[0]-want) <= 1.01*u.RelativeError()*math.Abs(want)) {
				t.Fatalf("size %d, rank %d: got %v, want %g: %v", size, rank, got, want, err)
			}
		}
	}
}

// exercise decodes data. If that succeeds, the summary has to be usable, and its rollup valid.
func exercise[S any, P interface {
	*S
	Summary
}](t *testing.T, data []byte, merge func(P, P) error, use func(P)) {
	s, sum := P(new(S)), P(new(S))
	if Decode(data, s) != nil {
		return
	}
	use(s)
	for i := 0; i < 2 && merge(sum, s) == nil; i++ {
		must(t, Decode(Encode(sum), P(new(S))))
	}
	if Decode(data[:len(data)-1], P(new(S))) == nil || Decode(append(bytes.Clone(data), 0), P(new(S))) == nil {
		t.Error("another length is accepted")
	}
}

func FuzzDecode(f *testing.F) {
	h, u, r, c, w, k, v := new(HyperLogLog), new(UDDSketch), new(Regression), new(Counter), new(TimeWeight), new(Candlestick), new(Timevector)
	must(f, h.Configure(16))
	must(f, u.Configure(minBuckets, 0.01))
	for i, x := range []float64{1, -2.5, 0, 1e-310, 1e300, -1e308, math.Inf(1), math.NaN()} {
		p := Point{int64(i) * 1e6, x}
		h.Add(math.Float64bits(x))
		u.Add(x)
		r.Add(x, 1/x)
		c.Add(p)
		w.Add(p)
		k.AddPrices(p, p, p, p)
		k.AddVolume(x, x)
		*v = append(*v, p)
		for _, s := range []Summary{h, u, &r.X, r, c, w, k, v} {
			f.Add(Encode(s))
		}
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		exercise(t, data, (*HyperLogLog).Merge, func(h *HyperLogLog) { h.Count() })
		exercise(t, data, (*UDDSketch).Merge, func(u *UDDSketch) { _, _ = u.Percentiles(0, 0.5, 1, u.Rank(u.Mean())) })
		exercise(t, data, (*Stats).Merge, func(s *Stats) { s.Deviations() })
		exercise(t, data, (*Regression).Merge, func(r *Regression) { r.Comoment() })
		exercise(t, data, (*Counter).Append, func(c *Counter) { _, _, _ = c.Extrapolated() })
		exercise(t, data, (*TimeWeight).Append, func(w *TimeWeight) { _, _, _ = w.Interpolated(Bucket{End: 1e9}) })
		exercise(t, data, (*Candlestick).Merge, func(k *Candlestick) { k.Volume() })
		exercise(t, data, func(v, o *Timevector) error { *v = append(*v, *o...); return nil }, func(v *Timevector) { *v = v.Downsample(3) })
	})
}

func TestInconsistentSummaries(t *testing.T) {
	u, c := new(UDDSketch), new(Counter)
	must(t, u.Configure(minBuckets, 0.01))
	must(t, Decode(Encode(u), new(UDDSketch)))
	u.Add(1)
	c.Add(Point{1, 1})
	u.Min, c.Second.Time = 2, 0
	if Decode(Encode(u), new(UDDSketch)) == nil || Decode(Encode(c), new(Counter)) == nil {
		t.Error("an inconsistent summary is accepted")
	}
}
