package trust

import (
	"crypto/rand"
	"slices"
	"testing"
)

func TestRetirements(t *testing.T) {
	first, _ := New(rand.Reader)
	sibling, _ := first.Succeed(2, rand.Reader)
	second, _ := first.Succeed(3, rand.Reader)
	third, err := second.Succeed(104, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	for a, want := range map[*Authority]uint64{first: 3, second: 104, third: 0, sibling: 0} {
		if got := a.RetiredBy(third.Retirements()); got != want {
			t.Errorf("retired by %d, want %d", got, want)
		}
	}
	changed := slices.Clone(second.Retirements())
	changed[7]++
	if first.RetiredBy(changed) != 0 || first.RetiredBy(changed[:5]) != 0 {
		t.Error("an invalid proof was accepted")
	}
}
