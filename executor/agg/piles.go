package agg

import (
	"cmp"
	"sync/atomic"

	"datapunk/executor/op"
	"datapunk/executor/spill"
	"datapunk/types"
	"datapunk/types/kernel"
)

// piles are the rows of a different on disk. Equal rows lie in one pile, so each pile is made distinct by itself, by a different
// of its own. That one may need piles again, which the next bits of the hash tell apart.
//
// Goroutines that share an aggregation number their groups each in their own way. So the first piles go by the arguments alone, and
// those of all goroutines fit together as they lie.
type piles struct {
	used   uint              // bits of the hash that all rows have in common
	to     *spill.Partitions // being written
	layers []layers          // that are written, by pile
	next   uint              // bits that the rows of one pile have in common
	hands  int               // goroutines that wrote them: as many read them

	collations []types.OID
	hashes     []uint64
}

// unknownBytes stands for the size of an input that is still coming: it gets the most piles.
const unknownBytes = 1 << 50

func (p *piles) any() bool { return p.to != nil || p.layers != nil }

// pile writes rows.
func (d *different) pile(c *call, r kept) (err error) {
	p := &d.piles
	if p.to == nil {
		var columns []*types.Type
		columns, p.collations = c.columns(d.grouped)
		if p.to, err = d.space.NewPartitions(spill.Distinct, columns, d.memory, p.used, d.memory.Bits(unknownBytes)); err != nil {
			return err
		}
	}
	if len(p.hashes) < r.n {
		p.hashes = make([]uint64, r.n)
	}
	row, first := r.row(d.grouped, &d.group), 0
	if d.grouped && p.used == 0 {
		first = 1
	}
	for i := first; i < len(row); i++ {
		kernel.Hash(row[i], r.sel, p.hashes, i == first, p.collations[i])
	}
	return p.to.Add(row, p.hashes, r.sel)
}

// seal puts all rows on the piles, and ends their writing.
func (d *different) seal(c *call) error {
	p := &d.piles
	if err := d.empty(c); err != nil || p.to == nil {
		return err
	}
	runs, err := p.to.Finish()
	if err != nil {
		return err
	}
	if p.layers == nil {
		p.layers = make([]layers, len(runs))
	}
	for k, run := range runs {
		p.layers[k] = append(p.layers[k], layer{run: run})
	}
	p.to, p.next = nil, p.to.Used()
	return nil
}

// adopt takes the piles of another goroutine's different if that has any, or else its set of pairs.
func (d *different) adopt(c *call, from joinable, into []int32) (bool, error) {
	other, p := from.(*different), &d.piles
	if !other.piles.any() {
		if other.pairs == nil {
			return false, nil
		}
		moved := *other
		other.pairs, other.memory = nil, new(spill.Memory)
		d.foreign = append(d.foreign, foreign{&moved, into})
		return true, nil
	}
	defer other.close()
	if err := other.seal(c); err != nil {
		return false, err
	}
	if p.layers == nil {
		p.layers = make([]layers, len(other.piles.layers))
	}
	for k, layers := range other.piles.layers {
		p.layers[k] = append(p.layers[k], layers.renumbered(into)...)
	}
	p.next, other.piles.layers = other.piles.next, nil
	p.hands++
	return true, nil
}

// readPiles gives the different rows of all piles.
func (d *different) readPiles(c *call, fn func(kept) error) error {
	p := &d.piles
	var taken atomic.Int32
	failed := make([]error, max(p.hands, 1))
	op.Together(len(failed), func(i int) {
		for k := taken.Add(1) - 1; int(k) < len(p.layers); k = taken.Add(1) - 1 {
			if failed[i] = d.readPile(c, p.layers[k], fn); failed[i] != nil {
				taken.Store(int32(len(p.layers)))
			}
		}
	})
	return cmp.Or(failed...)
}

func (d *different) readPile(c *call, layers layers, fn func(kept) error) error {
	own := newDifferent(d.space, c, d.grouped)
	own.piles.used = d.piles.next
	defer own.close()
	if err := layers.each(d.grouped, func(r kept) error { return cmp.Or(own.put(c, r), fn(kept{})) }); err != nil {
		return err
	}
	return own.give(c, fn)
}

func (p *piles) close() {
	if p.to != nil {
		p.to.Remove()
	}
	for _, layers := range p.layers {
		layers.release()
	}
	p.to, p.layers = nil, nil
}
