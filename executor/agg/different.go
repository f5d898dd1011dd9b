package agg

import (
	"datapunk/executor/hash"
	"datapunk/executor/spill"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// different keeps the different arguments of a DISTINCT call by hash, for an aggregate that does not care about their order, and
// passes over nulls. When the memory is full, they are sorted after all.
type different struct {
	space   *spill.Space
	memory  *spill.Memory
	grouped bool // else it has no groups
	// One of these has the rows.
	pairs  *hash.Pairs // of groups and one argument that is a whole number
	table  *hash.Table // of groups and arguments
	sorted *collector  // once there is no memory

	value  *vector.Vector // of pairs
	group  vector.Vector
	groups []int32
	words  []uint64
}

func newDifferent(space *spill.Space, c *call, grouped bool) *different {
	d := &different{space: space, memory: space.Hashing(), grouped: grouped}
	if args := c.node.Args; len(args) == 1 && whole(args[0].Type()) {
		d.pairs, d.value = hash.NewPairs(), vector.New(args[0].Type(), 1)
		return d
	}
	var keys []*types.Type
	var collations []types.OID
	if grouped {
		keys, collations = append(keys, types.Int4), append(collations, 0)
	}
	for _, e := range c.node.Args {
		keys, collations = append(keys, e.Type()), append(collations, e.Collation())
	}
	d.table = hash.New(keys, collations)
	return d
}

func (d *different) add(c *call, b *vector.Batch, groups, sel []int32) error {
	return d.put(c, kept{groups: groups, sel: sel, args: c.vals, n: b.N})
}

func (d *different) put(c *call, r kept) error {
	var rows int
	var size int64
	switch {
	case d.sorted != nil:
		return d.sorted.put(c, r)
	case d.pairs != nil:
		d.words, d.groups = appendWords(d.words[:0], d.groups[:0], r)
		d.pairs.Add(d.groups, d.words)
		rows, size = d.pairs.Len(), d.pairs.Size()
	default:
		keys := r.args
		if d.grouped {
			keys = append([]*vector.Vector{r.column(&d.group)}, keys...)
		}
		d.groups = d.table.Groups(keys, r.n, r.sel, d.groups)
		rows, size = d.table.Len(), d.table.Size()
	}
	if !d.memory.Full(rows, size) {
		return d.memory.Hold(size)
	}
	sorted := newCollector(d.space, c, nil, d.grouped)
	err := d.drain(func(r kept) error { return sorted.put(c, r) })
	d.sorted = sorted
	return err
}

func (d *different) drain(fn func(kept) error) error {
	defer d.close()
	switch {
	case d.sorted != nil:
		return d.sorted.drain(fn)
	case d.pairs != nil:
		return d.pairs.Each(vector.Size, func(groups []int32, words []uint64) error { return fn(keptWords(d.value, groups, words)) })
	}
	rows := d.table.Keys
	for at := 0; at < rows.N; at += vector.Size {
		n := min(vector.Size, rows.N-at)
		r := kept{groups: make([]int32, n), sel: vector.Sequence(nil, n), n: n}
		from, args := make([]int32, n), rows.Cols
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
		if err := fn(r); err != nil {
			return err
		}
	}
	return nil
}

func (d *different) finish(c *call, g function.Aggregator, fed func() error) error {
	if d.sorted != nil {
		return d.sorted.finish(c, g, fed)
	}
	return d.drain(func(r kept) error {
		if err := g.Add(r.groups, r.args, r.sel); err != nil {
			return plain(err)
		}
		return fed()
	})
}

func (d *different) close() {
	d.pairs, d.table = nil, nil
	if d.memory.Close(); d.sorted != nil {
		d.sorted.close()
	}
}
