package agg

import (
	"cmp"
	"math/bits"
	"math/rand/v2"
	"slices"

	"datapunk/executor/sort"
	"datapunk/executor/spill"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

// valueBuffer holds the input of a percentile whose type has no word encoding, such as text. Quickselect on abbreviated
// keys finds the values at the wanted ranks. If memory fills up, the rows go to an external sort instead.
type valueBuffer struct {
	space   *spill.Space
	memory  *spill.Memory
	picker  function.Picker
	grouped bool
	chunks  []valueChunk
	rows    int
	bytes   int64
	sorted  *sortedInput // has all rows, once memory is full
}

// valueChunk holds a batch of values that are not null, and the group of each.
type valueChunk struct {
	values *vector.Batch // of one column
	groups []int32
}

// valueRef locates a value in the chunks.
type valueRef struct {
	prefix     uint64 // its abbreviated key
	chunk, row int32
}

// size includes the references that finish makes.
func (p valueChunk) size() int64 {
	return spill.Size(p.values) + int64(4*cap(p.groups)+16*len(p.groups))
}

func (p valueChunk) argRows() argRows {
	return argRows{groups: p.groups, sel: vector.Sequence(nil, p.values.N), args: p.values.Cols, n: p.values.N}
}

func newValueBuffer(space *spill.Space, g function.Aggregator, grouped bool) *valueBuffer {
	return &valueBuffer{space: space, memory: space.Sorting(), picker: g.(function.Picker), grouped: grouped}
}

func (k *valueBuffer) add(c *call, b *vector.Batch, groups, sel []int32) error {
	return k.put(c, argRows{groups: groups, sel: sel, args: c.vals, n: b.N})
}

func (k *valueBuffer) put(c *call, r argRows) error {
	if k.sorted != nil {
		return k.sorted.put(c, r)
	}
	r = r.notNull()
	if n := len(k.chunks); n == 0 || k.chunks[n-1].values.N+len(r.sel) > vector.Size {
		columns, _ := c.columns(false)
		k.chunks = append(k.chunks, valueChunk{values: vector.NewBatch(columns, len(r.sel))})
	} else {
		k.bytes -= k.chunks[n-1].size()
	}
	last := &k.chunks[len(k.chunks)-1]
	last.values.AppendRows(r.args, r.sel)
	last.groups = append(last.groups, r.groups[:len(r.sel)]...)
	if k.rows, k.bytes = k.rows+len(r.sel), k.bytes+last.size(); !k.memory.Full(k.rows, k.bytes) {
		return k.memory.Hold(k.bytes)
	}
	k.sorted = newSortedInput(k.space, c, k.picker, k.grouped)
	return k.release(func(r argRows) error { return k.sorted.put(c, r) })
}

// release passes the chunks to fn, and frees them.
func (k *valueBuffer) release(fn func(argRows) error) error {
	k.memory.Close()
	for i, p := range k.chunks {
		if k.chunks[i] = (valueChunk{}); p.values.N > 0 {
			if err := fn(p.argRows()); err != nil {
				return err
			}
		}
	}
	k.chunks, k.rows, k.bytes = nil, 0, 0
	return nil
}

func (k *valueBuffer) drain(fn func(argRows) error) error {
	defer k.close()
	if k.sorted != nil {
		return k.sorted.drain(fn)
	}
	return k.release(fn)
}

// adopt takes over a worker's chunks if they fit.
func (k *valueBuffer) adopt(_ *call, from mergeableBuffer, into []int32) (bool, error) {
	other := from.(*valueBuffer)
	if k.sorted != nil || other.sorted != nil || k.memory.Full(k.rows+other.rows, k.bytes+other.bytes) {
		return false, nil
	}
	for _, p := range other.chunks {
		if k.grouped {
			p.argRows().renumbered(into)
		}
	}
	k.chunks, k.rows, k.bytes = append(k.chunks, other.chunks...), k.rows+other.rows, k.bytes+other.bytes
	other.close()
	return true, k.memory.Hold(k.bytes)
}

func (k *valueBuffer) finish(c *call, g function.Aggregator, fed func() error) error {
	defer k.close()
	if k.sorted != nil {
		return k.sorted.finish(c, g, fed)
	}
	if len(k.chunks) == 0 {
		return nil
	}
	direct, err := constants(c.direct)
	if err != nil {
		return err
	}
	key := &c.order[0]
	refs, ends := k.byGroup(key)
	s := selector{interrupt: c.run.Env.Interrupt, compare: func(a, b valueRef) int {
		if a.prefix != b.prefix {
			return cmp.Compare(a.prefix, b.prefix)
		}
		return key.Between(k.chunks[a.chunk].values.Cols[0], int(a.row), k.chunks[b.chunk].values.Cols[0], int(b.row))
	}}
	found, start := vector.New(c.node.Args[0].Type(), 1), 0
	for group, end := range ends {
		own := refs[start:end]
		start = end
		k.picker.Expect(int32(group), int64(len(own)))
		ranks, err := k.picker.Ranks(int32(group), direct)
		if err == nil {
			err = s.arrange(own, ranks, 0)
		}
		if err != nil {
			return err
		}
		found.Init(found.Type, len(ranks))
		for i, rank := range ranks {
			found.Set(i, k.chunks[own[rank].chunk].values.Cols[0], int(own[rank].row))
		}
		if k.picker.Pick(int32(group), found); len(own) > vector.Size || group%vector.Size == 0 {
			if err := fed(); err != nil {
				return err
			}
		}
	}
	return nil
}

// byGroup returns references to all values in the order of their groups, and where each group ends.
func (k *valueBuffer) byGroup(key *sort.Key) (refs []valueRef, ends []int) {
	at := []int{0}
	for _, p := range k.chunks {
		at = countGroups(at, p.groups)
	}
	start := 0
	for g, n := range at {
		at[g], start = start, start+n
	}
	refs = make([]valueRef, k.rows)
	var prefixes []uint64
	for chunk, p := range k.chunks {
		prefixes = key.Prefixes(prefixes, p.values.Cols[0], vector.Sequence(nil, p.values.N))
		for row, g := range p.groups {
			refs[at[g]] = valueRef{prefixes[row], int32(chunk), int32(row)}
			at[g]++
		}
	}
	return refs, at
}

func (k *valueBuffer) close() {
	if k.sorted != nil {
		k.sorted.close()
	}
	k.chunks, k.rows, k.bytes, k.sorted = nil, 0, 0, nil
	k.memory.Close()
}

// selector implements quickselect with random pivots.
type selector struct {
	compare   func(a, b valueRef) int
	interrupt func() error
	random    rand.PCG
}

// arrange moves the values of some ascending ranks to where a sort would put them. first is the rank of the least value.
func (s *selector) arrange(refs []valueRef, ranks []int64, first int64) error {
	if len(ranks) == 0 {
		return nil
	}
	if len(refs) <= 12 {
		slices.SortFunc(refs, s.compare)
		return nil
	}
	if len(refs) > vector.Size {
		if err := s.interrupt(); err != nil {
			return err
		}
	}
	less, greater := s.partition(refs, refs[s.random.Uint64()%uint64(len(refs))])
	below, _ := slices.BinarySearch(ranks, first+int64(less))
	above, _ := slices.BinarySearch(ranks, first+int64(greater))
	if err := s.arrange(refs[:less], ranks[:below], first); err != nil {
		return err
	}
	return s.arrange(refs[greater:], ranks[above:], first+int64(greater))
}

// partition reorders refs so that those before less are less than pivot, and those from greater on are greater.
func (s *selector) partition(refs []valueRef, pivot valueRef) (less, greater int) {
	less = moveBelow(refs, pivot.prefix)
	if greater = len(refs); pivot.prefix+1 != 0 {
		greater = less + moveBelow(refs[less:], pivot.prefix+1)
	}
	for i := less; i < greater; {
		switch order := s.compare(refs[i], pivot); {
		case order < 0:
			refs[i], refs[less] = refs[less], refs[i]
			i, less = i+1, less+1
		case order > 0:
			greater--
			refs[i], refs[greater] = refs[greater], refs[i]
		default:
			i++
		}
	}
	return less, greater
}

// moveBelow moves the references whose prefix is below limit to the front, without branching on it, and counts them.
func moveBelow(refs []valueRef, limit uint64) (n int) {
	for i, ref := range refs {
		refs[i], refs[n] = refs[n], ref
		_, below := bits.Sub64(ref.prefix, limit, 0)
		n += int(below)
	}
	return n
}
