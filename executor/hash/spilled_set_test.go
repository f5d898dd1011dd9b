package hash

import (
	"testing"

	"datapunk/executor/spill"
	"datapunk/internal/budget"
	"datapunk/types"
	"datapunk/types/vector"
)

// With Bloom filters a spilled set gives the same answers, and absent keys seldom make it read a block.
func TestLevelsFilter(t *testing.T) {
	const tables, rows = 7, 4096
	keyTypes, collations := []*types.Type{types.Int8}, []types.OID{0}
	keys := func(from, n int) []*vector.Vector {
		v := vector.New(types.Int8, n)
		for i := range n {
			vector.Of[int64](v)[i] = int64(from + i)
		}
		return []*vector.Vector{v}
	}
	directory, err := spill.OpenDirectory(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	space := &spill.Space{Memory: budget.New(0).Child(), HashMem: 1 << 20, Files: &spill.Files{Directory: directory, Limit: -1}}
	defer space.Close()
	blocks := map[bool]int{}
	for _, unfiltered := range []bool{false, true} {
		l := NewLevels(space, spill.Recursion, space.Hashing(), keyTypes, collations)
		for i := range tables {
			table := New(keyTypes, collations)
			table.noPrefilter = unfiltered
			for from := 0; from < rows; from += 512 {
				table.Groups(keys(i*rows+from, 512), 512, vector.Sequence(nil, 512), nil)
			}
			if err := l.Put(table, nil); err != nil {
				t.Fatal(err)
			}
		}
		hasher := New(keyTypes, collations)
		for key := 0; key < 2*tables*rows; key += 37 {
			probe, sel, before := keys(key, 1), []int32{0}, l.blocksRead
			missing, err := l.Missing(probe, hasher.Hash(probe, 1, sel), sel, nil)
			if err != nil || (len(missing) == 1) != (key >= tables*rows) {
				t.Fatalf("key %d: %v, %v", key, missing, err)
			}
			blocks[unfiltered] += len(missing) * (l.blocksRead - before)
		}
		l.Close()
	}
	if 5*blocks[false] > blocks[true] {
		t.Errorf("absent keys read %d blocks with filters, and %d without", blocks[false], blocks[true])
	}
}
