package join

import (
	"slices"

	"datapunk/types"
	"datapunk/types/vector"
)

// nullKeys tells whether a key of the left rows at hand may be null.
func (h *Hash) nullKeys() bool {
	return slices.ContainsFunc(h.keys, func(v *vector.Vector) bool { return len(v.Nulls) > 0 })
}

// pairFirsts pairs all left rows at hand with their first matches, where there are no others and rows without one are left out.
func (h *Hash) pairFirsts() {
	left, right := slices.Grow(h.pairL, len(h.sel))[:len(h.sel)], slices.Grow(h.pairR, len(h.sel))[:len(h.sel)]
	n := 0
	for k, i := range h.sel {
		row := h.first[k]
		left[n], right[n] = i, row
		n += int(^row>>31) & 1 // without a branch, which would often be guessed wrong
	}
	h.pairL, h.pairR, h.at = left[:n], right[:n], len(h.sel)
}

// joined makes rows of the pairs. Where most left rows have one partner each they stay as they are, and the right columns are put
// beside them.
func (h *Hash) joined() *vector.Batch {
	n, left := len(h.pairL), h.own
	partnered := !slices.Contains(h.pairR, -1)
	if h.unique && partnered && !h.handed && 4*n >= h.batch.N && h.batch.N <= vector.Size && h.pass == nil && h.typed(left) {
		return h.beside(left)
	}
	for k, c := range h.out.Cols {
		if c.Init(h.node.Out[k].T, n); k < left {
			c.Take(h.batch.Cols[h.from[k]], h.pairL, false)
			continue
		}
		if c.Take(h.build.rows.Cols[h.from[k]], h.pairR, true); partnered && h.coded(c) {
			copy(c.Code(h.build.listed), h.pairR)
		}
	}
	h.out.N = n
	return h.out
}

// typed tells whether the left columns that are given are of the types that the plan has for them, and not only of their layouts.
func (h *Hash) typed(left int) bool {
	for k, place := range h.from[:left] {
		if h.batch.Cols[place].Type != h.node.Out[k].T {
			return false
		}
	}
	return true
}

// beside gives the columns of the left rows themselves, and those of their partners.
func (h *Hash) beside(left int) *vector.Batch {
	n := h.batch.N
	h.places = slices.Grow(h.places[:0], n)[:n]
	for k, i := range h.pairL {
		h.places[i] = h.pairR[k]
	}
	h.through = vector.Batch{Cols: h.through.Cols[:0], N: n, Sel: h.pairL}
	for _, place := range h.from[:left] {
		h.through.Cols = append(h.through.Cols, h.batch.Cols[place])
	}
	for k, c := range h.out.Cols[left:] {
		c.Init(h.node.Out[left+k].T, n)
		if c.Choose(h.build.rows.Cols[h.from[left+k]], h.pairL, h.places); h.coded(c) {
			copy(c.Code(h.build.listed), h.places)
		}
		h.through.Cols = append(h.through.Cols, c)
	}
	return &h.through
}

// coded tells whether a right column gets the numbers of its rows as codes.
func (h *Hash) coded(c *vector.Vector) bool { return h.build.listed != nil && c.Phys() == types.Bytes }
