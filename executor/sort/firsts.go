package sort

import (
	"math"
	"slices"

	"datapunk/executor/hash"
	"datapunk/executor/op"
	"datapunk/executor/spill"
	"datapunk/planner/plan"
	"datapunk/types"
	"datapunk/types/vector"
)

// firsts stands before a sort of which only the first rows of each group are read, as for the newest order of each customer. It
// drops a row once enough rows of its group have a smaller prefix of the next key. Rows that tie stay, in their order: the sort
// gives the same first rows as it would without.
type firsts struct {
	plan.Firsts
	sort   *Sort
	table  *hash.Table
	least  []uint64 // the smallest prefixes of each group, Rows of them in order
	memory *spill.Memory

	// Rows wait here, since better ones may follow. When there are due of them they are looked at again.
	waiting  *vector.Batch
	spare    *vector.Batch
	groups   []int32
	prefixes []uint64
	due      int

	keys       []*vector.Vector
	found, sel []int32
}

// leastDue is how many rows may wait in any case.
const leastDue = 16 * vector.Size

// newFirsts gives nil if all rows are wanted, or the key that orders the rows of a group has no prefixes.
func newFirsts(s *Sort) *firsts {
	node := s.node
	if node.Firsts == nil || s.keys[node.Firsts.Keys].prefix == nil {
		return nil
	}
	var keys []*types.Type
	var collations []types.OID
	for _, k := range node.Keys[:node.Firsts.Keys] {
		keys, collations = append(keys, k.Expr.Type()), append(collations, k.Expr.Collation())
	}
	return &firsts{Firsts: *node.Firsts, sort: s, table: hash.New(keys, collations), memory: s.env.Space.Hashing(),
		waiting: vector.NewBatch(s.types, 1), spare: vector.NewBatch(s.types, 1), due: leastDue}
}

// read gives the sorter those rows of the input that may be among the first.
func (f *firsts) read() error {
	defer f.memory.Close()
	err := op.Drain(f.sort.in, func(b *vector.Batch) error {
		cols, sel, err := f.sort.columns(b)
		switch {
		case err != nil:
			return err
		case f.table == nil:
			return f.sort.sorter.Add(cols, sel)
		}
		f.add(cols, b.N, sel)
		if f.waiting.N >= f.due || f.full() {
			f.sift()
			if f.due = max(leastDue, 2*f.waiting.N); f.memory.Full(f.due, 2*f.size()) { // the sorter can go to disk
				return f.yield()
			}
		}
		return f.memory.Hold(f.size())
	})
	if err != nil || f.table == nil {
		return err
	}
	f.sift()
	return f.yield()
}

func (f *firsts) add(cols []*vector.Vector, n int, sel []int32) {
	f.keys = f.keys[:0]
	for _, place := range f.sort.places[:f.Keys] {
		f.keys = append(f.keys, cols[place])
	}
	f.found = f.table.Groups(f.keys, n, sel, f.found)
	for len(f.least) < f.table.Len()*f.Rows {
		f.least = append(f.least, math.MaxUint64)
	}
	key, values := &f.sort.keys[f.Keys], cols[f.sort.places[f.Keys]]
	f.sel = f.sel[:0]
	for k, g := range f.found {
		p, least := key.short(values, int(sel[k])), f.least[int(g)*f.Rows:][:f.Rows]
		at := f.Rows - 1
		if p > least[at] {
			continue
		}
		for ; at > 0 && least[at-1] > p; at-- {
			least[at] = least[at-1]
		}
		least[at] = p
		f.sel, f.groups, f.prefixes = append(f.sel, sel[k]), append(f.groups, g), append(f.prefixes, p)
	}
	f.waiting.AppendRows(cols, f.sel)
}

// sift drops the waiting rows that others have beaten since they came.
func (f *firsts) sift() {
	f.sel = f.sel[:0]
	for row, g := range f.groups {
		if p := f.prefixes[row]; p <= f.least[(int(g)+1)*f.Rows-1] {
			f.groups[len(f.sel)], f.prefixes[len(f.sel)] = g, p
			f.sel = append(f.sel, int32(row))
		}
	}
	f.groups, f.prefixes = f.groups[:len(f.sel)], f.prefixes[:len(f.sel)]
	for _, v := range f.spare.Cols {
		v.Init(v.Type, len(f.sel))
	}
	f.spare.N = 0
	f.spare.AppendRows(f.waiting.Cols, f.sel)
	f.waiting, f.spare = f.spare, f.waiting
}

// yield gives the waiting rows to the sorter, and forgets all.
func (f *firsts) yield() error {
	rows := f.waiting
	*f = firsts{sort: f.sort, memory: f.memory}
	if err := f.memory.Hold(0); err != nil {
		return err
	}
	for sel := range slices.Chunk(vector.Sequence(nil, rows.N), vector.Size) {
		if err := f.sort.sorter.Add(rows.Cols, sel); err != nil {
			return err
		}
	}
	return nil
}

func (f *firsts) full() bool { return f.memory.Full(f.waiting.N, f.size()) }

func (f *firsts) size() int64 {
	return f.table.Size() + int64(8*cap(f.least)+16*cap(f.groups)) + spill.Size(f.waiting) + spill.Size(f.spare)
}
