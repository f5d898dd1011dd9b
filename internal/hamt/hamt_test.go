package hamt

import (
	"maps"
	"math/rand/v2"
	"sync"
	"testing"
)

// TestAgainstPlainMaps changes clones and their originals at random, with and without collisions of whole hashes.
func TestAgainstPlainMaps(t *testing.T) {
	defer func(mask uint64) { hashMask = mask }(hashMask)
	const groups, keys = 2, 120
	type version struct {
		got  Groups[int, int, int]
		want [groups]map[int]int
	}
	for _, hashMask = range []uint64{^uint64(0), 0x21 << 58, 0x421} {
		r := rand.New(rand.NewPCG(hashMask, 1))
		versions := []*version{{want: [groups]map[int]int{{}, {}}}}
		for step := range 1000 {
			v := versions[r.IntN(len(versions))]
			if r.IntN(3) == 0 {
				clone := &version{v.got.Clone(), [groups]map[int]int{maps.Clone(v.want[0]), maps.Clone(v.want[1])}}
				versions = append(versions[max(len(versions)-3, 0):], clone)
			}
			for range r.IntN(20) {
				if g, k := r.IntN(groups), r.IntN(keys); r.IntN(5) < step/100%2*4+1 {
					v.got.Delete(g, k)
					delete(v.want[g], k)
				} else {
					v.got.Set(g, k, step)
					v.want[g][k] = step
				}
			}
			v, other, g, k := versions[r.IntN(len(versions))], versions[0], r.IntN(groups), r.IntN(keys)
			if !maps.Equal(maps.Collect(v.got.In(g)), v.want[g]) || v.got.Len(g) != len(v.want[g]) || v.got.At(g, k) != v.want[g][k] {
				t.Fatalf("mask %x, step %d: got %v, want %v", hashMask, step, maps.Collect(v.got.In(g)), v.want[g])
			}
			if step%10 != 0 {
				continue
			}
			want := maps.Clone(v.want[g])
			maps.DeleteFunc(want, func(k, value int) bool { had, ok := other.want[g][k]; return ok && had == value })
			if got := maps.Collect(Missing(v.got.Group(g), other.got.Group(g))); !maps.Equal(got, want) {
				t.Fatalf("mask %x, step %d: %v are missing, want %v", hashMask, step, got, want)
			}
		}
	}
}

func filled(n int) (m Map[int, int]) {
	for i := range n {
		m.Set(i, i)
	}
	return m
}

func TestChangeCopiesOnePath(t *testing.T) {
	m := filled(50_000)
	var clone Map[int, int]
	if n := testing.AllocsPerRun(10, func() { clone = m.Clone(); clone.Set(7, -1) }); n > 30 {
		t.Errorf("a change of a clone takes %v allocations", n)
	}
	if n := testing.AllocsPerRun(10, func() { clone.Set(7, -2) }); n > 0 {
		t.Errorf("a further change takes %v allocations", n)
	}
	visited := 0
	eachUnshared(clone.root, m.root, func(int, int) bool { visited++; return true })
	if visited != 1 {
		t.Errorf("a comparison visits %d entries", visited)
	}
}

func TestConcurrentClones(t *testing.T) {
	m := filled(1000)
	var group sync.WaitGroup
	for i := range 4 {
		group.Go(func() {
			clone := m.Clone()
			if clone.Delete(i); clone.Len() != 999 || m.At(i) != i {
				t.Error("clones affect each other")
			}
		})
	}
	group.Wait()
}
