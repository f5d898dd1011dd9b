package agg

import (
	"sync"

	"datapunk/executor/hash"
	"datapunk/executor/spill"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

// different keeps the different arguments of a DISTINCT call by hash, for an aggregate that does not care about their order, and
// passes over nulls. When the memory is full, what it has goes to piles on disk, and it begins again.
type different struct {
	space   *spill.Space
	memory  *spill.Memory
	grouped bool // else it has no groups
	// One of these has the rows in memory. Neither is there once too few rows were alike: the rest go straight to the piles.
	pairs   *hash.Pairs // of groups and one argument that is a whole number
	table   *hash.Table // of groups and arguments
	met     int         // rows that it was given since it was empty
	piles   piles
	foreign []foreign

	value  *vector.Vector // of pairs
	group  vector.Vector
	groups []int32
	words  []uint64
}

func newDifferent(space *spill.Space, c *call, grouped bool) *different {
	d := &different{space: space, memory: space.Hashing(), grouped: grouped}
	d.begin(c)
	return d
}

// begin makes an empty set.
func (d *different) begin(c *call) {
	d.met = 0
	if args := c.node.Args; len(args) == 1 && whole(args[0].Type()) {
		d.pairs, d.value = hash.NewPairs(), vector.New(args[0].Type(), 1)
		return
	}
	d.table = hash.New(c.columns(d.grouped))
}

func (d *different) add(c *call, b *vector.Batch, groups, sel []int32) error {
	return d.put(c, kept{groups: groups, sel: sel, args: c.vals, n: b.N})
}

func (d *different) put(c *call, r kept) error {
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
		return d.pile(c, r)
	}
	d.met += len(r.sel)
	if rows < 2 || !d.memory.Full(rows, size) || !spill.CanDivide(d.piles.used) {
		return d.memory.Hold(size)
	}
	err := d.empty(c)
	if d.met >= 2*rows { // the set has spared the disk half of the rows
		d.begin(c)
	}
	return err
}

// empty moves the set to the piles.
func (d *different) empty(c *call) error {
	err := d.each(func(r kept) error { return d.pile(c, r) })
	d.pairs, d.table = nil, nil
	d.memory.Close()
	return err
}

// drain is for one that has no piles.
func (d *different) drain(fn func(kept) error) error {
	defer d.close()
	return d.each(fn)
}

// each gives the rows that are in memory.
func (d *different) each(fn func(kept) error) error {
	switch {
	case d.pairs != nil:
		return d.pairs.Each(vector.Size, func(groups []int32, words []uint64) error { return fn(keptWords(d.value, groups, words)) })
	case d.table == nil:
		return nil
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
	var feeding sync.Mutex // several goroutines may read the piles
	return d.give(c, func(r kept) error {
		feeding.Lock()
		defer feeding.Unlock()
		if len(r.sel) > 0 {
			if err := g.Add(r.groups, r.args, r.sel); err != nil {
				return plain(err)
			}
		}
		return fed()
	})
}

// give gives each different row once, and ends the keeper. While it reads piles, it calls fn without rows too, which may end it.
func (d *different) give(c *call, fn func(kept) error) error {
	defer d.close()
	switch {
	case d.piles.any():
	case d.foreign != nil:
		return d.unite(fn)
	default:
		return d.each(fn)
	}
	if err := d.pileForeign(c); err != nil {
		return err
	}
	if err := d.seal(c); err != nil {
		return err
	}
	return d.readPiles(c, fn)
}

func (d *different) close() {
	d.pairs, d.table = nil, nil
	d.memory.Close()
	d.piles.close()
	for _, f := range d.foreign {
		f.close()
	}
	d.foreign = nil
}
