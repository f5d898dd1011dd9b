package partition

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"datapunk/internal/testsize"
)

// TestSpans joins random sets of bytes, as spans and as sets of single ones.
func TestSpans(t *testing.T) {
	testsize.Slow(t)
	r := rand.New(rand.NewPCG(1, 2))
	type set [256]bool
	random := func() (Spans, set) {
		spans, held := Spans{}, set{}
		for range r.IntN(4) {
			from := r.IntN(250)
			to := from + 1 + r.IntN(255-from)
			spans = spans.Or(Spans{{From: []byte{byte(from)}, To: []byte{byte(to)}}})
			for i := from; i < to; i++ {
				held[i] = true
			}
		}
		return spans, held
	}
	for range 5000 {
		a, inA := random()
		b, inB := random()
		and, or := a.And(b), a.Or(b)
		for i := range 255 {
			form := []byte{byte(i)}
			if a.has(form) != inA[i] || and.has(form) != (inA[i] && inB[i]) || or.has(form) != (inA[i] || inB[i]) {
				t.Fatalf("%d: %v and %v give %v, %v", i, a, b, and, or)
			}
		}
		for _, spans := range []Spans{and, or} {
			for i := range spans {
				if bytes.Compare(spans[i].From, spans[i].To) >= 0 || i > 0 && bytes.Compare(spans[i-1].To, spans[i].From) > 0 {
					t.Fatalf("%v are not in order, or not apart", spans)
				}
			}
		}
	}
	if len(Null().And(Present())) > 0 || len(Null().Or(Present())) != 2 {
		t.Error("null is a value")
	}
}
