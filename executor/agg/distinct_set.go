package agg

import (
	"sync"

	"datapunk/executor/hash"
	"datapunk/executor/spill"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

// distinctSet deduplicates the arguments of a DISTINCT call by hashing, for an aggregate that ignores order and nulls.
// When memory is full, the set spills to hash partitions and starts again empty.
type distinctSet struct {
	space   *spill.Space
	memory  *spill.Memory
	grouped bool // the aggregation has grouping keys
	// The set is stored in pairs or in table, depending on the argument types. Both are nil once duplicates have proved
	// rare; further rows then spill without being deduplicated first.
	pairs     *hash.Pairs // for a single integer argument
	table     *hash.Table // for other arguments
	inputRows int         // rows added since the set was empty
	spilled   distinctSpill
	adopted   []adoptedSet

	value  *vector.Vector // scratch for decoding the values in pairs
	group  vector.Vector
	groups []int32
	words  []uint64
}

func newDistinctSet(space *spill.Space, c *call, grouped bool) *distinctSet {
	d := &distinctSet{space: space, memory: space.Hashing(), grouped: grouped}
	d.begin(c)
	return d
}

// begin makes an empty set.
func (d *distinctSet) begin(c *call) {
	d.inputRows = 0
	if args := c.node.Args; len(args) == 1 && isInteger(args[0].Type()) {
		d.pairs, d.value = hash.NewPairs(), vector.New(args[0].Type(), 1)
		return
	}
	d.table = hash.New(c.columns(d.grouped))
}

func (d *distinctSet) add(c *call, b *vector.Batch, groups, sel []int32) error {
	return d.put(c, argRows{groups: groups, sel: sel, args: c.vals, n: b.N})
}

func (d *distinctSet) put(c *call, r argRows) error {
	var rows int
	var size int64
	switch {
	case d.pairs != nil:
		d.words, d.groups = appendWords(d.words[:0], d.groups[:0], r)
		d.pairs.Add(d.groups, d.words)
		rows, size = d.pairs.Len(), d.pairs.Size()
	case d.table != nil:
		d.groups = d.table.Groups(r.row(d.grouped, &d.group), r.n, r.sel, d.groups)
		rows, size = d.table.Len(), d.table.Size()
	default:
		return d.spillRows(c, r)
	}
	d.inputRows += len(r.sel)
	if rows < 2 || !d.memory.Full(rows, size) || !spill.CanDivide(d.spilled.used) {
		return d.memory.Hold(size)
	}
	err := d.spillSet(c)
	if d.inputRows >= 2*rows { // at least half of the rows were duplicates, so keep deduplicating
		d.begin(c)
	}
	return err
}

// spillSet moves the in-memory set to the spilled partitions.
func (d *distinctSet) spillSet(c *call) error {
	err := d.each(func(r argRows) error { return d.spillRows(c, r) })
	d.pairs, d.table = nil, nil
	d.memory.Close()
	return err
}

// drain implements mergeableBuffer. The set must not have spilled.
func (d *distinctSet) drain(fn func(argRows) error) error {
	defer d.close()
	return d.each(fn)
}

// each passes the set's in-memory rows to fn.
func (d *distinctSet) each(fn func(argRows) error) error {
	switch {
	case d.pairs != nil:
		return d.pairs.Each(vector.Size, func(groups []int32, words []uint64) error { return fn(wordRows(d.value, groups, words)) })
	case d.table == nil:
		return nil
	}
	for at := 0; at < d.table.Len(); at += vector.Size {
		if err := fn(d.tableRows(at)); err != nil {
			return err
		}
	}
	return nil
}

// tableRows returns a batch of the table's rows, from a position on.
func (d *distinctSet) tableRows(at int) argRows {
	n := min(vector.Size, d.table.Len()-at)
	r := argRows{groups: make([]int32, n), sel: vector.Sequence(nil, n), n: n}
	from, args := make([]int32, n), d.table.Keys.Cols
	for i := range from {
		from[i] = int32(at + i)
	}
	if d.grouped {
		copy(r.groups, vector.Of[int32](args[0])[at:])
		args = args[1:]
	}
	for _, v := range args {
		part := vector.New(v.Type, n)
		part.Take(v, from, true)
		r.args = append(r.args, part)
	}
	return r
}

func (d *distinctSet) finish(c *call, g function.Aggregator, fed func() error) error {
	var feeding sync.Mutex // several workers may read the spilled partitions
	return d.emit(c, func(r argRows) error {
		feeding.Lock()
		defer feeding.Unlock()
		if len(r.sel) > 0 {
			if err := g.Add(r.groups, r.args, r.sel); err != nil {
				return vector.WithoutRow(err)
			}
		}
		return fed()
	})
}

// emit passes each distinct row to fn once, and closes the set. While it reads spilled partitions it also calls fn with
// empty batches, so that fn can check for query cancellation.
func (d *distinctSet) emit(c *call, fn func(argRows) error) error {
	defer d.close()
	switch {
	case d.spilled.any():
	case d.adopted != nil && d.table != nil:
		return d.emitTables(fn)
	case d.adopted != nil:
		return d.emitUnion(fn)
	default:
		return d.each(fn)
	}
	if err := d.spillAdopted(c); err != nil {
		return err
	}
	if err := d.seal(c); err != nil {
		return err
	}
	return d.readPartitions(c, fn)
}

func (d *distinctSet) close() {
	d.pairs, d.table = nil, nil
	d.memory.Close()
	d.spilled.close()
	for _, f := range d.adopted {
		f.close()
	}
	d.adopted = nil
}
