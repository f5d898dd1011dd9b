package hash

import (
	"cmp"
	"slices"

	"datapunk/executor/spill"
	"datapunk/types"
	"datapunk/types/kernel"
	"datapunk/types/vector"
)

// Levels is a spilled set of keys that supports lookups at any time, for recursive UNION and hashed subplans. It is organized
// like an LSM tree: each full table becomes a run sorted by hash, which is merged with the previous run while that is
// less than twice as long. A sparse index in memory lets a lookup read only a block or two of each run, and a
// Bloom filter spares it most of the runs that lack its key.
type Levels struct {
	space      *spill.Space
	kind       spill.Kind
	memory     *spill.Memory
	columns    []*types.Type // the hash, the keys, and perhaps a value
	compare    []kernel.Compare
	list       []*level
	order      []int32
	found      []int32
	unfiltered bool // the runs get no Bloom filters
	blocksRead int  // by lookups
}

// level is one sorted run of a Levels.
type level struct {
	run    *spill.Run
	reader *spill.Reader
	block  *vector.Batch
	number int      // of the current block
	starts []uint64 // sparse index: the first hash of each block
	filter *Filter  // of its hashes, or nil
}

// NewLevels returns an empty set for keys of the given types.
func NewLevels(space *spill.Space, kind spill.Kind, memory *spill.Memory, keys []*types.Type, collations []types.OID) *Levels {
	l := &Levels{space: space, kind: kind, memory: memory, columns: append([]*types.Type{types.Int8}, keys...)}
	for i, k := range keys {
		l.compare = append(l.compare, kernel.Comparer(k, collations[i]))
	}
	return l
}

// Empty reports whether the set has no keys.
func (l *Levels) Empty() bool { return len(l.list) == 0 }

// Size returns the set's approximate memory in bytes.
func (l *Levels) Size() int64 {
	n := int64(0)
	for _, v := range l.list {
		n += v.reader.Size() + v.run.IndexSize() + 8*int64(len(v.starts))
		if v.filter != nil {
			n += 8 * int64(len(v.filter.words))
		}
	}
	return n
}

// PutBytes is the temporary memory, in bytes, that Levels.Put needs for each row of the table that it writes.
const PutBytes = 8 + 4

// Put adds the keys of a table. values has a value for each, and is nil in all calls or in none.
func (l *Levels) Put(t *Table, values *vector.Vector) error {
	hashes := vector.New(types.Int8, t.Len())
	copy(vector.Of[uint64](hashes), t.hashes)
	l.order = l.order[:0]
	for i := range t.Len() {
		l.order = append(l.order, int32(i))
	}
	slices.SortFunc(l.order, func(a, b int32) int { return cmp.Compare(t.hashes[a], t.hashes[b]) })
	cols := append([]*vector.Vector{hashes}, t.Keys.Cols...)
	if values != nil {
		cols, l.columns = append(cols, values), append(l.columns[:len(cols)], values.Type)
	}
	w, err := l.writer()
	if err != nil {
		return err
	}
	if err := w.Add(cols, l.order); err != nil {
		return err
	}
	l.unfiltered = t.noPrefilter
	filter := l.newFilter(t.Len())
	filter.setAll(t.hashes)
	if err := l.finish(w, filter); err != nil {
		return err
	}
	for n := len(l.list); n > 1 && l.list[n-2].run.Rows < 2*l.list[n-1].run.Rows; n = len(l.list) {
		if err := l.merge(l.list[n-2], l.list[n-1]); err != nil {
			return err
		}
	}
	return nil
}

// Compact merges all runs into one, so that a lookup reads one block.
func (l *Levels) Compact() error {
	for n := len(l.list); n > 1; n-- {
		if err := l.merge(l.list[n-2], l.list[n-1]); err != nil {
			return err
		}
	}
	return nil
}

// merge merges the last two runs into one.
func (l *Levels) merge(a, b *level) error {
	w, err := l.writer()
	if err != nil {
		return err
	}
	a.filter, b.filter = nil, nil
	filter := l.newFilter(int(a.run.Rows + b.run.Rows))
	sides := [2]*vector.Batch{}
	at := [2]int{}
	readers := [2]*spill.Reader{a.run.NewReader(), b.run.NewReader()}
	next := func(k int) (err error) {
		at[k] = 0
		if sides[k], err = readers[k].Next(); sides[k] != nil {
			filter.setAll(vector.Of[uint64](sides[k].Cols[0])[:sides[k].N])
		}
		return err
	}
	if err := next(0); err != nil {
		return err
	}
	if err := next(1); err != nil {
		return err
	}
	var rows []int32
	for sides[0] != nil || sides[1] != nil {
		k, bound := 0, false // take rows from side k, up to the other side's current hash
		var limit uint64
		if sides[0] != nil && sides[1] != nil {
			x, y := hashAt(sides[0], at[0]), hashAt(sides[1], at[1])
			bound, limit = true, y
			if y < x {
				k, limit = 1, x
			}
		} else if sides[0] == nil {
			k = 1
		}
		from := sides[k]
		for rows = rows[:0]; at[k] < from.N && (!bound || hashAt(from, at[k]) <= limit); at[k]++ {
			rows = append(rows, int32(at[k]))
		}
		if err := w.Add(from.Cols, rows); err != nil {
			return err
		}
		if at[k] == from.N {
			if err := next(k); err != nil {
				return err
			}
		}
	}
	a.run.Release()
	b.run.Release()
	l.list = l.list[:len(l.list)-2]
	return l.finish(w, filter)
}

// newFilter returns an empty Bloom filter for a run, which takes at most a quarter of the operator's memory. It returns nil
// if one of that size would reject too few keys.
func (l *Levels) newFilter(keys int) *Filter {
	const overload = 4 // with so many times the keys that it is sized for, a filter passes a sixth of the others
	for sized := keys; !l.unfiltered && sized > 0 && sized >= keys/overload; sized /= 2 {
		if words := filterWords(sized); !l.memory.Full(0, 4*8*int64(words)) && keys <= overload*keysPerWord*words {
			return NewFilter(sized, 0)
		}
	}
	return nil
}

func hashAt(b *vector.Batch, i int) uint64 { return vector.Of[uint64](b.Cols[0])[i] }

func (l *Levels) writer() (*spill.Writer, error) {
	f, err := l.space.Create(l.kind)
	if err != nil {
		return nil, err
	}
	return f.NewIndexedWriter(l.columns, l.memory), nil
}

// finish completes the sorted run that w has written, and appends it to the set as its newest level.
func (l *Levels) finish(w *spill.Writer, filter *Filter) error {
	run, err := w.Finish()
	if err != nil {
		return err
	}
	l.list = append(l.list, &level{run: run, reader: run.NewReader(), starts: w.Fences, filter: filter})
	return nil
}

// Find returns, in the memory of out, a number for each row of sel, which is -1 if its keys are not in the set. Unless
// values is nil, it receives the value of each found key at that number. hashes is indexed by row.
func (l *Levels) Find(keys []*vector.Vector, hashes []uint64, sel, out []int32, values *vector.Vector) ([]int32, error) {
	l.order, out = l.order[:0], out[:0]
	for k := range sel {
		l.order, out = append(l.order, int32(k)), append(out, -1)
	}
	if values != nil {
		values.Init(values.Type, len(sel))
	}
	slices.SortFunc(l.order, func(a, b int32) int { return cmp.Compare(hashes[sel[a]], hashes[sel[b]]) })
	for _, v := range l.list {
		for _, k := range l.order {
			if out[k] >= 0 || v.filter != nil && v.filter.bit(hashes[sel[k]]) == 0 {
				continue
			}
			at, err := l.search(v, keys, int(sel[k]), hashes[sel[k]])
			if err != nil {
				return nil, err
			} else if at < 0 {
				continue
			}
			if out[k] = k; values != nil {
				values.Set(int(k), v.block.Cols[1+len(keys)], at)
			}
		}
	}
	return out, nil
}

// Missing appends to out the rows of sel whose keys are not in the set. hashes is indexed by row.
func (l *Levels) Missing(keys []*vector.Vector, hashes []uint64, sel, out []int32) (_ []int32, err error) {
	if l.found, err = l.Find(keys, hashes, sel, l.found, nil); err != nil {
		return nil, err
	}
	return Missing(l.found, sel, out), nil
}

// search returns the position in v.block of the key in row i, or -1 if the level does not contain it.
func (l *Levels) search(v *level, keys []*vector.Vector, i int, hash uint64) (int, error) {
	next, _ := slices.BinarySearch(v.starts, hash)
	for n := max(next-1, 0); n < len(v.starts) && v.starts[n] <= hash; n++ {
		if v.block == nil || v.number != n {
			var err error
			if v.block, err = v.reader.Block(n); err != nil {
				return -1, err
			}
			v.number = n
			l.blocksRead++
		}
		hashes := vector.Of[uint64](v.block.Cols[0])[:v.block.N]
		for at, _ := slices.BinarySearch(hashes, hash); at < len(hashes) && hashes[at] == hash; at++ {
			if same(l.compare, keys, i, v.block.Cols[1:], at) {
				return at, nil
			}
		}
	}
	return -1, nil
}

// Close discards the keys.
func (l *Levels) Close() {
	for _, v := range l.list {
		v.run.Release()
	}
	l.list = nil
}
