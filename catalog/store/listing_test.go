package store

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"datapunk/catalog/desc"
	"datapunk/internal/testsize"
	"datapunk/types"
)

// TestListing changes copies of a catalog at random, and compares the lists that they inherit with new ones.
func TestListing(t *testing.T) {
	testsize.Slow(t)
	r := rand.New(rand.NewPCG(4, 5))
	st := newState()
	for round := range 3000 {
		if r.IntN(3) == 0 {
			st = st.clone()
		}
		oid := desc.FirstUser + types.OID(r.IntN(150))
		if id := (desc.ID{Class: desc.ClassSchema, OID: oid}); r.IntN(3) == 0 {
			st.remove(id)
		} else {
			st.put(&desc.Schema{OID: oid, Name: string(rune('a'+round%26)) + string(rune(oid))})
		}
		if r.IntN(4) > 0 {
			continue
		}
		want := slices.SortedFunc(maps.Values(maps.Collect(st.objects.all())), compareObjects)
		if got := st.list(desc.ClassSchema); !slices.Equal(got, want) {
			t.Fatalf("round %d: %d objects are listed, there are %d", round, len(got), len(want))
		}
	}
}
