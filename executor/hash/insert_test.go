package hash

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"datapunk/types"
	"datapunk/types/vector"
)

var twoIntegers = []*types.Type{types.Int8, types.Int8}

func pairVectors(pairs [][2]int64) []*vector.Vector {
	keys := vector.NewBatch(twoIntegers, len(pairs)).Cols
	for i, p := range pairs {
		vector.Of[int64](keys[0])[i], vector.Of[int64](keys[1])[i] = p[0], p[1]
	}
	return keys
}

// colliding returns a key with the same hash for each a. It inverts SplitMix64's finalizer.
func colliding(a int64) [2]int64 {
	h := -(31 * New(twoIntegers[:1], []types.OID{0}).Hash([]*vector.Vector{vector.Value(types.Int8, a)}, 1, []int32{0})[0])
	h = (h ^ h>>31 ^ h>>62) * 0x319642b2d24d8ec3
	h = (h ^ h>>27 ^ h>>54) * 0x96de1b173f119089
	return [2]int64{a, int64(h ^ h>>30 ^ h>>60)}
}

// TestCollisions checks that groups are numbered in order of first appearance, also if different keys have one hash.
func TestCollisions(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	table, want := New(twoIntegers, []types.OID{0, 0}), map[[2]int64]int32{}
	if h := table.Hash(pairVectors([][2]int64{colliding(1), colliding(2)}), 2, []int32{0, 1}); h[0] != h[1] {
		t.Fatal("the keys do not collide")
	}
	for range 60 {
		pairs := make([][2]int64, 1+r.IntN(vector.Size))
		for i := range pairs {
			if pairs[i] = [2]int64{r.Int64N(100) << 40, r.Int64N(200)}; r.IntN(1000) == 0 {
				pairs[i] = colliding(r.Int64N(20))
			}
		}
		for i, got := range table.Groups(pairVectors(pairs), len(pairs), vector.Sequence(nil, len(pairs)), nil) {
			if _, ok := want[pairs[i]]; !ok {
				want[pairs[i]] = int32(len(want))
			}
			if got != want[pairs[i]] {
				t.Fatalf("%v has group %d, not %d", pairs[i], got, want[pairs[i]])
			}
		}
	}
}

// TestLookup compares each way to find the rows of a sealed table with a map.
func TestLookup(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	for name, c := range map[string]struct {
		rows int
		key  func(probe int64) [2]int64
		used func(*Table) bool
	}{
		"dense": {500, func(probe int64) [2]int64 {
			return [2]int64{math.MaxInt64 - r.Int64N(30+probe) + probe/2, r.Int64N(20+probe) - 5 - probe/2}
		}, func(t *Table) bool { return t.dense != nil }},
		"colliding": {200, func(probe int64) [2]int64 { return colliding(r.Int64N(20 + probe)) }, func(t *Table) bool { return t.Chains() == nil }},
		"prefiltered": {minPrefiltered, func(int64) [2]int64 { return [2]int64{r.Int64N(700) << 40, r.Int64N(700)} },
			func(t *Table) bool { return t.prefilter.filter != nil }},
	} {
		pairs, want := make([][2]int64, c.rows), map[[2]int64][]int32{}
		for i := range pairs {
			pairs[i] = c.key(0)
			want[pairs[i]] = slices.Insert(want[pairs[i]], 0, int32(i))
		}
		table := New(twoIntegers, []types.OID{0, 0})
		table.Add(pairVectors(pairs), vector.Sequence(nil, c.rows))
		table.Seal()
		reader := table.Reader()
		for range 4 {
			pairs = make([][2]int64, minPrefiltered/10)
			for i := range pairs {
				pairs[i] = c.key(6)
			}
			keys := pairVectors(pairs)
			firsts, _ := reader.Lookup(keys, len(pairs), vector.Sequence(nil, len(pairs)), nil)
			for i, row := range firsts {
				var got []int32
				for ; row >= 0; row = reader.Next(keys, i, row) {
					got = append(got, row)
				}
				if !slices.Equal(got, want[pairs[i]]) {
					t.Fatalf("%s: %v has rows %v, not %v", name, pairs[i], got, want[pairs[i]])
				}
			}
		}
		if !c.used(table) {
			t.Errorf("the table is not %s", name)
		}
	}
}

// TestExcludes checks the ranges of zone maps against the keys of a filter.
func TestExcludes(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	for range 5000 {
		n := 1 + r.IntN(6)
		v := vector.New(types.Int8, n)
		values := vector.Of[int64](v)[:n]
		for i := range values {
			values[i] = r.Int64N(600) - 300
		}
		low := r.Int64N(800) - 400
		high := low + r.Int64N(200)
		want := !slices.ContainsFunc(values, func(x int64) bool { return low <= x && x <= high })
		if got := NewFilterOf(v, n, 1e6, 0, 0).Excludes(low, high); got != want {
			t.Fatalf("%v excludes %d to %d: %v", values, low, high, got)
		}
	}
}
