package extent

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
)

// TestSkip compares Skip with a linear search through all forms of a small grid.
func TestSkip(t *testing.T) {
	const side = 16
	var forms [][]byte
	for i := range uint64(3 * side * side) {
		forms = append(forms, corner([]byte{byte(sized + i/side/side)}, i%side, i/side%side))
	}
	slices.SortFunc(forms, bytes.Compare)
	random := rand.New(rand.NewPCG(1, 2))
	for range 40 {
		r := Everywhere()
		for d := range 2 {
			r.low[d].to, r.high[d].from = random.Uint64N(side), random.Uint64N(side)
		}
		var want []byte
		for _, form := range slices.Backward(forms) {
			if r.Has(form) {
				want = form
			} else if got, _ := r.Skip(nil, form); want != nil && !bytes.Equal(got, want) {
				t.Fatalf("%+v after %x: got %x, want %x", r, form, got, want)
			}
		}
	}
}
