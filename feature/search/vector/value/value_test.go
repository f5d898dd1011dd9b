package value

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"datapunk/types"
)

// FuzzForms checks that whatever is accepted as text or binary survives both forms.
func FuzzForms(f *testing.F) {
	for _, seed := range []string{"[1, -2.5e3 ,0]", "{3:1e-9,1:-2}/7", "{}/1", "\x00\x01\x00\x00\x3c\x00", "[65519]",
		"\x00\x00\x00\x02\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x01\x3f\x80\x00\x00"} {
		f.Add(seed)
	}
	forms := []*types.Form{Vector.Form(), Halfvec.Form(), Sparsevec.Form()}
	f.Fuzz(func(t *testing.T, input string) {
		for _, form := range forms {
			for _, parse := range []func(string) (string, error){form.Read, form.Receive} {
				v, err := parse(input)
				if err != nil {
					continue
				}
				if again, err := form.Read(string(form.Write(nil, v))); again != v || err != nil {
					t.Errorf("text of %x gives %x, %v", v, again, err)
				}
				if again, err := form.Receive(string(form.Send(nil, v))); again != v || err != nil {
					t.Errorf("binary form of %x gives %x, %v", v, again, err)
				}
			}
		}
	})
}

func TestKeysOrderByElements(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, typ := range []*Type{Vector, Halfvec, Sparsevec} {
		random := func() ([]float32, string) {
			x := make([]float32, 1+r.IntN(3))
			for i := range x {
				x[i] = float32(r.IntN(5) - 2)
			}
			v, _ := typ.Make(x)
			return x, typ.Form().Key(string(v))
		}
		for range 2000 {
			x, a := random()
			if y, b := random(); slices.Compare(x, y) != strings.Compare(a, b) {
				t.Fatalf("%s: %v and %v", typ.Name, x, y)
			}
		}
	}
}
