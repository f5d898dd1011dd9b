package agg

import (
	"math/bits"
	"slices"

	"datapunk/executor/spill"
	"datapunk/internal/optimization"
	"datapunk/internal/threshold"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

// percentileBuffer holds the numeric input of a percentile. The aggregate needs only the values at a few ranks, which
// radix selection finds without sorting. When memory is full, the values spill unsorted (percentile_spill.go).
type percentileBuffer struct {
	space   *spill.Space
	memory  *spill.Memory
	picker  function.Picker
	grouped bool
	chunks  []wordChunk
	rows    int
	// Once memory is full, all rows are spilled through writer. runs holds the finished runs, including those taken
	// over from parallel workers.
	file   *spill.File
	writer *spill.Writer
	runs   spilledRuns
	group  vector.Vector
	value  *vector.Vector
}

// wordChunk holds buffered non-null values, encoded as order-preserving 64-bit words, and the group of each.
type wordChunk struct {
	words  []uint64
	groups []int32
}

// percentileRowBytes is the memory per buffered row: its value, its group number, and a final copy of the value.
const percentileRowBytes = 8 + 4 + 8

// usesSelection reports whether a call is a percentile that can be computed by selection instead of sorting. Its
// fractions must be the same for all groups.
func usesSelection(c *call, g function.Aggregator) bool {
	if !c.run.Env.Uses(optimization.PercentileSelection) {
		return false
	}
	if _, ok := g.(function.Picker); !ok || len(c.node.Args) != 1 {
		return false
	}
	columns := map[expr.ColumnID]bool{}
	for _, e := range c.node.Direct {
		if expr.Columns(e, columns); len(columns) > 0 || expr.HasSubquery(e) || expr.Calls(e, func(f *function.Func) bool { return f.Volatility == function.Volatile }) {
			return false
		}
	}
	return true
}

func newPercentileBuffer(space *spill.Space, c *call, g function.Aggregator, grouped bool) *percentileBuffer {
	return &percentileBuffer{space: space, memory: space.Sorting(), picker: g.(function.Picker), grouped: grouped, value: vector.New(c.node.Args[0].Type(), 1)}
}

func (k *percentileBuffer) add(c *call, b *vector.Batch, groups, sel []int32) error {
	return k.put(c, argRows{groups: groups, sel: sel, args: c.vals, n: b.N})
}

func (k *percentileBuffer) put(c *call, r argRows) error {
	if k.writer != nil {
		return k.writer.Add(r.row(k.grouped, &k.group), r.sel)
	}
	if n := len(k.chunks); n == 0 {
		k.chunks = append(k.chunks, wordChunk{})
	} else if len(k.chunks[n-1].words)+len(r.sel) > threshold.PercentileChunkRows {
		k.chunks = append(k.chunks, wordChunk{make([]uint64, 0, threshold.PercentileChunkRows), make([]int32, 0, threshold.PercentileChunkRows)})
	}
	last := &k.chunks[len(k.chunks)-1]
	k.rows -= len(last.words)
	last.words, last.groups = appendWords(last.words, last.groups, r)
	k.rows += len(last.words)
	if size := percentileRowBytes * int64(k.rows); !k.memory.Full(k.rows, size) {
		return k.memory.Hold(size)
	}
	return k.spillAll(c)
}

// spillAll writes the buffered rows to a temporary file. Later rows are written there directly.
func (k *percentileBuffer) spillAll(c *call) (err error) {
	if k.file, err = k.space.Create(spill.Sort); err != nil {
		return err
	}
	columns, _ := c.columns(k.grouped)
	k.writer = k.file.NewWriter(columns, k.memory)
	err = k.each(func(r argRows) error { return k.put(c, r) })
	k.chunks, k.rows = nil, 0
	k.memory.Close()
	return err
}

func (k *percentileBuffer) onDisk() bool { return k.writer != nil || k.runs != nil }

// seal spills all rows and finishes the run.
func (k *percentileBuffer) seal(c *call) error {
	if k.rows > 0 {
		if err := k.spillAll(c); err != nil {
			return err
		}
	}
	if k.writer == nil {
		return nil
	}
	run, err := k.writer.Finish()
	k.file, k.writer, k.runs = nil, nil, append(k.runs, spilledRun{run: run})
	return err
}

// drain implements mergeableBuffer. The buffer must not have spilled.
func (k *percentileBuffer) drain(fn func(argRows) error) error {
	defer k.close()
	return k.each(fn)
}

// each passes the buffer's in-memory rows to fn.
func (k *percentileBuffer) each(fn func(argRows) error) error {
	for _, p := range k.chunks {
		for at := 0; at < len(p.words); at += vector.Size {
			to := min(at+vector.Size, len(p.words))
			if err := fn(wordRows(k.value, p.groups[at:to], p.words[at:to])); err != nil {
				return err
			}
		}
	}
	return nil
}

// adopt takes over a worker's spilled runs, or its in-memory chunks if they fit.
func (k *percentileBuffer) adopt(c *call, from mergeableBuffer, into []int32) (bool, error) {
	other := from.(*percentileBuffer)
	if other.onDisk() {
		err := other.seal(c)
		k.runs, other.runs = append(k.runs, other.runs.renumbered(into)...), nil
		return true, err
	}
	size := percentileRowBytes * int64(k.rows+other.rows)
	if k.writer != nil || k.memory.Full(k.rows+other.rows, size) {
		return false, nil
	}
	for _, p := range other.chunks {
		if k.grouped {
			for i, g := range p.groups {
				p.groups[i] = into[g]
			}
		}
	}
	k.chunks, k.rows = append(k.chunks, other.chunks...), k.rows+other.rows
	other.close()
	return true, k.memory.Hold(size)
}

func (k *percentileBuffer) finish(c *call, _ function.Aggregator, fed func() error) error {
	defer k.close()
	direct, err := constants(c.direct)
	if err != nil {
		return err
	}
	if k.onDisk() {
		return k.finishFromDisk(c, direct, fed)
	}
	var found []uint64
	for group, lists := range k.byGroup() {
		rows := 0
		for _, list := range lists {
			rows += len(list)
		}
		ranks, err := k.ranks(c, group, int64(rows), direct)
		if err != nil {
			return err
		}
		found = appendRanks(found[:0], lists, ranks, 0)
		if k.pick(c, group, found); rows > vector.Size || group%vector.Size == 0 {
			if err := fed(); err != nil {
				return err
			}
		}
	}
	return nil
}

// ranks returns the positions, in ascending order of value, of the values that the percentile needs from a group with
// the given number of rows.
func (k *percentileBuffer) ranks(c *call, group int, rows int64, direct []*vector.Vector) ([]int64, error) {
	k.picker.Expect(int32(group), rows)
	ranks, err := k.picker.Ranks(int32(group), direct)
	if c.node.Order[0].Desc {
		ranks = slices.Clone(ranks)
		for i, r := range ranks {
			ranks[i] = rows - 1 - r
		}
		slices.Reverse(ranks)
	}
	return ranks, err
}

// pick passes the encoded values that were found at the wanted ranks of a group to the aggregate.
func (k *percentileBuffer) pick(c *call, group int, found []uint64) {
	if c.node.Order[0].Desc {
		slices.Reverse(found)
	}
	fromWords(k.value, found)
	k.picker.Pick(int32(group), k.value)
}

// byGroup returns the buffered values of each group, indexed by group number. A group's values may be split over
// several slices.
func (k *percentileBuffer) byGroup() [][][]uint64 {
	if !k.grouped {
		var lists [][]uint64
		for _, p := range k.chunks {
			lists = append(lists, p.words)
		}
		return [][][]uint64{lists}
	}
	var at []int
	for _, p := range k.chunks {
		at = countGroups(at, p.groups)
	}
	all, lists, out := make([]uint64, k.rows), make([][]uint64, len(at)), make([][][]uint64, len(at))
	start := 0
	for g, n := range at {
		lists[g], out[g] = all[start:start+n], lists[g:g+1]
		at[g], start = start, start+n
	}
	for _, p := range k.chunks {
		for i, g := range p.groups {
			all[at[g]] = p.words[i]
			at[g]++
		}
	}
	k.chunks = nil
	return out
}

// countGroups adds one to counts for each of groups, and extends it as needed.
func countGroups(counts []int, groups []int32) []int {
	for _, g := range groups {
		for int(g) >= len(counts) {
			counts = append(counts, 0)
		}
		counts[g]++
	}
	return counts
}

func (k *percentileBuffer) close() {
	k.chunks, k.rows = nil, 0
	k.memory.Close()
	if k.file != nil {
		_ = k.file.Close() // Close never fails
	}
	k.runs.release()
	k.file, k.writer, k.runs = nil, nil, nil
}

// Radix selection distributes values over 2^bucketBits buckets.
const bucketBits = 11

// appendRanks does radix selection: it appends to out the values that would be at the given ascending ranks if all
// lists were sorted together, with the smallest value at rank first. It counts the values in buckets, and recurses only
// into buckets that contain a wanted rank. It may reorder the lists.
func appendRanks(out []uint64, lists [][]uint64, ranks []int64, first int64) []uint64 {
	if len(ranks) == 0 {
		return out
	}
	least, greatest, n := ^uint64(0), uint64(0), 0
	for _, list := range lists {
		n += len(list)
		for _, w := range list {
			least, greatest = min(least, w), max(greatest, w)
		}
	}
	if least == greatest {
		for range ranks {
			out = append(out, least)
		}
		return out
	}
	if n <= threshold.MinRadixSelection {
		all := lists[0]
		if len(lists) > 1 {
			all = slices.Concat(lists...)
		}
		slices.Sort(all)
		for _, r := range ranks {
			out = append(out, all[r-first])
		}
		return out
	}
	shift := uint(max(bits.Len64(greatest-least)-bucketBits, 0)) & 63
	var counts [1 << bucketBits]int64
	for _, list := range lists {
		for _, w := range list {
			counts[(w-least)>>shift%(1<<bucketBits)]++
		}
	}
	type bucket struct {
		words []uint64
		ranks []int64
		first int64
	}
	var wanted []*bucket
	var of [1 << bucketBits]*bucket
	for b, count := range counts {
		if here, _ := slices.BinarySearch(ranks, first+count); here > 0 {
			of[b] = &bucket{make([]uint64, 0, count), ranks[:here], first}
			wanted, ranks = append(wanted, of[b]), ranks[here:]
		}
		first += count
	}
	for _, list := range lists {
		for _, w := range list {
			if b := of[(w-least)>>shift%(1<<bucketBits)]; b != nil {
				b.words = append(b.words, w)
			}
		}
	}
	for _, b := range wanted {
		out = appendRanks(out, [][]uint64{b.words}, b.ranks, b.first)
	}
	return out
}
