package datetime

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

// TestPlain compares the short way with the decoder, also for what is nearly of the plain form.
func TestPlain(t *testing.T) {
	rng := rand.New(rand.NewPCG(5, 6))
	taken := 0
	for range 200_000 {
		s := fmt.Sprintf("%04d-%02d-%02d", rng.IntN(2200), rng.IntN(14), rng.IntN(33))
		zoned := rng.IntN(2) == 0
		if zoned || rng.IntN(3) > 0 {
			s += fmt.Sprintf("%c%02d:%02d:%02d", " T"[rng.IntN(2)], rng.IntN(25), rng.IntN(61), rng.IntN(61))
			if rng.IntN(2) == 0 {
				s += "." + fmt.Sprint(rng.IntN(10_000_000))
			}
		}
		if zoned {
			s += []string{"+00", "-07", "+05:30", "-03:30", "+02:60", "+16", "", " BC", "Z"}[rng.IntN(9)]
		}
		if rng.IntN(10) == 0 {
			i := rng.IntN(len(s))
			s = s[:i] + string("0-: +.x"[rng.IntN(7)]) + s[i+1:]
		}
		short, ok := plain(s, zoned)
		if !ok {
			continue
		}
		taken++
		d := decoder{style: &Style{}}
		r, err := d.decode(s)
		if err != nil || r != decodeOK || d.special != 0 {
			t.Fatalf("%q: the decoder says %v, %v", s, r, err)
		}
		a, okA := short.timestampZone(zoned)
		b, okB := d.tm.timestampZone(zoned)
		if a != b || okA != okB {
			t.Fatalf("%q is %v, the decoder says %v", s, a, b)
		}
	}
	if taken < 50_000 {
		t.Fatalf("only %d were plain", taken)
	}
}
