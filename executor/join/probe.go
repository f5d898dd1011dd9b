package join

import (
	"slices"

	"datapunk/sql/logical"
	"datapunk/types/vector"
)

// This file has the fast paths of the hash join's probe phase, which match a whole batch of left rows in tight loops.
// Rows that they do not handle fall through to the general row-by-row loop in Hash.probe.

// unmatchNulls clears the match of each current left row that has a null in one of some keys.
func (h *Hash) unmatchNulls(keys []*vector.Vector) {
	for _, v := range keys {
		if nulls, mask := v.Nulls, v.Mask(); len(nulls) > 0 {
			for k, i := range h.sel {
				h.first[k] |= -int32(nulls.Bit(int(i) & mask))
			}
		}
	}
}

// single reports whether each current left row yields at most one output row.
func (h *Hash) single() bool {
	return h.unique || h.node.Kind == logical.Semi || h.node.Kind == logical.Anti
}

// pairFirsts pairs the left rows with their first matches, and leaves out those that have none.
func (h *Hash) pairFirsts() { h.pairWhere(1) }

// pairWhere makes one output pair for each left row that has a match if matched is 1, or for each that has none if
// matched is 0. The parameter is an integer so that the loop needs no branch.
func (h *Hash) pairWhere(matched int) {
	left, right := slices.Grow(h.pairL, len(h.sel))[:len(h.sel)], slices.Grow(h.pairR, len(h.sel))[:len(h.sel)]
	n := 0
	for k, i := range h.sel {
		row := h.first[k]
		left[n], right[n] = i, row
		n += int(uint32(row)>>31) ^ matched // without a branch, which would often be mispredicted
	}
	h.pairL, h.pairR, h.at = left[:n], right[:n], len(h.sel)
}

// pairChains pairs left rows with all their matches, up to budget pairs.
func (h *Hash) pairChains(budget int) {
	next := h.build.table.Chains()
	if next == nil {
		return
	}
	left, right, at, chain := h.pairL, h.pairR, h.at, h.chain
	for at < len(h.sel) && len(left) < budget {
		i, row := h.sel[at], h.first[at]
		if chain != -2 {
			row = next[chain]
		}
		for ; row >= 0 && len(left) < budget; row = next[row] {
			left, right, chain = append(left, i), append(right, row), row
		}
		if row < 0 {
			at, chain = at+1, -2
		}
	}
	h.pairL, h.pairR, h.at, h.chain = left, right, at, chain
}

// pairOuter makes the next output pairs of a left or full join, in the order of the left rows. It tests the non-key
// conditions, which must have no side effects, on many pairs at once.
func (h *Hash) pairOuter(budget int) error {
	from, hit := h.at, h.chain != -2 && h.hit
	h.pairCandidates(budget)
	if err := h.keep(); err != nil {
		return err
	}
	if h.build.matched != nil {
		for _, row := range h.pairR {
			h.build.matched.set(row)
		}
	}
	left, right := h.pairL, h.pairR
	h.pairL, h.pairR, h.open, h.matches = h.open[:0], h.matches[:0], left, right
	for _, i := range h.sel[from:h.at] {
		n := 0
		for n < len(left) && left[n] == i {
			n++
		}
		if n > 0 {
			h.pairL, h.pairR, left, right = append(h.pairL, left[:n]...), append(h.pairR, right[:n]...), left[n:], right[n:]
		} else if !hit {
			h.emit(i, -1)
		}
		hit = false
	}
	// The rest belongs to the row at h.at, which may have further candidates.
	h.pairL, h.pairR, h.hit = append(h.pairL, left...), append(h.pairR, right...), hit || len(left) > 0
	return nil
}

// pairSingles matches a whole left batch for joins that return each left row at most once: semi-joins, anti-joins, and
// outer joins on unique build keys. If the non-key conditions cannot be tested in bulk, it leaves the batch to the
// row-by-row loop.
func (h *Hash) pairSingles() error {
	if len(h.on) > 0 {
		if done, err := h.resolve(); !done {
			return err
		}
	}
	switch h.node.Kind {
	case logical.Semi:
		h.pairWhere(1)
	case logical.Anti:
		h.pairWhere(0)
	default:
		h.pairL, h.pairR, h.at = append(h.pairL, h.sel...), append(h.pairR, h.first...), len(h.sel)
		if h.build.matched == nil {
			return nil
		}
		for _, row := range h.pairR {
			if row >= 0 {
				h.build.matched.set(row)
			}
		}
	}
	return nil
}

// resolve updates h.first so that each left row has its first match that also passes the non-key join conditions. It
// works in rounds, each of which tests the next candidate of all undecided rows. It returns false if the conditions
// have side effects or raise an error; the caller then goes row by row, so that the rows before the failing one are
// still returned.
func (h *Hash) resolve() (done bool, err error) {
	if !h.repeatable {
		return false, nil
	}
	defer func() { h.pairL, h.pairR = h.pairL[:0], h.pairR[:0] }()
	h.matches, h.open = append(h.matches[:0], h.first...), h.open[:0]
	for k, row := range h.matches {
		if row >= 0 {
			h.open = append(h.open, int32(k))
		}
	}
	for open := h.open; len(open) > 0; {
		h.pairL, h.pairR = h.pairL[:0], h.pairR[:0]
		for _, k := range open {
			h.emit(h.sel[k], h.matches[k])
		}
		passed, failure := h.passing()
		if err := h.env.Interrupt(); err != nil || failure != nil {
			return false, err
		}
		rest := open[:0]
		for at, k := range open {
			if len(passed) > 0 && int(passed[0]) == at {
				passed = passed[1:]
			} else if h.matches[k] = h.following(h.sel[k], h.matches[k]); h.matches[k] >= 0 {
				rest = append(rest, k)
			}
		}
		open = rest
	}
	h.first, h.matches = h.matches, h.first
	return true, nil
}
