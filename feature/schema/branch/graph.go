package branch

import (
	"cmp"
	"maps"
	"math/big"
	"slices"
	"strings"

	"datapunk/internal/sliceutil"
	"datapunk/types"
)

// graph is the commit graph of a repository.
type graph struct {
	commits  map[string]*commit
	branches map[types.OID]*branchState // by database
	tags     map[string]*tag
}

func newGraph() graph {
	return graph{map[string]*commit{}, map[types.OID]*branchState{}, map[string]*tag{}}
}

func (g graph) branch(database types.OID) *branchState {
	if g.branches[database] == nil {
		g.branches[database] = &branchState{}
	}
	return g.branches[database]
}

// tips returns the commits that the branch's current state descends from, the head first.
func (b *branchState) tips() []string {
	if b.Head == "" {
		return slices.Clone(b.Snapshots)
	}
	return append([]string{b.Head}, b.Snapshots...)
}

func oldestFirst(a, b *commit) int {
	return cmp.Or(a.Time.Compare(b.Time), strings.Compare(a.Hash, b.Hash))
}

// ancestors returns some commits and their ancestors, oldest first, which is a topological order (B3).
func (g graph) ancestors(tips ...string) []*commit {
	seen := map[string]*commit{}
	for stack := slices.Clone(tips); len(stack) > 0; {
		hash := stack[len(stack)-1]
		if stack = stack[:len(stack)-1]; seen[hash] == nil && g.commits[hash] != nil {
			seen[hash] = g.commits[hash]
			stack = append(stack, seen[hash].Parents...)
		}
	}
	return slices.SortedFunc(maps.Values(seen), oldestFirst)
}

// mergeBase returns the newest common ancestor of two sets of commits, or nil.
func (g graph) mergeBase(a, b []string) *commit {
	ofA := g.ancestors(a...)
	for _, c := range slices.Backward(g.ancestors(b...)) {
		if _, found := slices.BinarySearchFunc(ofA, c, oldestFirst); found {
			return c
		}
	}
	return nil
}

// needed returns the commits to keep: tags, the newest named commits up to a limit, and unless that is 0 the heads. It adds the merge
// base of each branch with each of those, with the other branches, and with its pending merge. Without it, a merge after a reset would
// start from an older base, and apply changes again that were undone since.
func (g graph) needed(limit int) map[string]bool {
	keep := map[string]bool{}
	var roots []string
	for _, t := range g.tags {
		keep[t.Commit], roots = true, append(roots, t.Commit)
	}
	for _, b := range g.branches {
		keep[b.Head], roots = keep[b.Head] || limit > 0, append(roots, b.tips()...)
		if m := b.Merge; m != nil {
			keep[m.Source], roots = true, append(roots, m.Source)
			if base := g.mergeBase(b.tips(), []string{m.Source}); base != nil {
				keep[base.Hash] = true
			}
		}
	}
	order := g.ancestors(roots...)
	reach := map[string]*big.Int{} // a bitmap of each commit's ancestors, by their position in order
	union := func(hashes []string) *big.Int {
		all := new(big.Int)
		for _, hash := range hashes {
			if bits := reach[hash]; bits != nil {
				all.Or(all, bits)
			}
		}
		return all
	}
	for i, c := range order {
		bits := union(c.Parents)
		reach[c.Hash] = bits.SetBit(bits, i, 1)
	}
	for _, c := range slices.Backward(order) {
		if !c.Automatic && limit > 0 {
			keep[c.Hash], limit = true, limit-1
		}
	}
	var others []*big.Int
	for _, c := range order {
		if keep[c.Hash] {
			others = append(others, reach[c.Hash])
		}
	}
	common, bases := new(big.Int), make([]bool, len(order))
	for _, b := range g.branches {
		bits := union(b.tips())
		for _, other := range others {
			if n := common.And(bits, other).BitLen(); n > 0 {
				bases[n-1] = true
			}
		}
		others = append(others, bits)
	}
	for i, c := range order {
		keep[c.Hash] = keep[c.Hash] || bases[i]
	}
	return keep
}

// prune removes the commits that are not needed and returns them. References to them pass to their parents.
func (g graph) prune(limit int) (removed []*commit) {
	keep := g.needed(limit)
	// splice replaces removed commits, whose own parents are already spliced. lostFirst reports that the first one had no predecessor.
	splice := func(hashes []string) (kept []string, lostFirst bool) {
		for i, hash := range hashes {
			replacements := []string{hash}
			if c := g.commits[hash]; c == nil {
				replacements, lostFirst = nil, lostFirst || i == 0
			} else if !keep[hash] {
				replacements, lostFirst = c.Parents, lostFirst || i == 0 && (c.Orphan || len(c.Parents) == 0)
			}
			kept = sliceutil.AppendUnique(kept, replacements...)
		}
		return kept, lostFirst
	}
	for _, c := range slices.SortedFunc(maps.Values(g.commits), oldestFirst) {
		parents, lost := splice(c.Parents)
		if c.Parents, c.Orphan = parents, c.Orphan || lost; !keep[c.Hash] {
			removed = append(removed, c)
		}
	}
	for _, b := range g.branches {
		tips, lost := splice(b.tips())
		if b.Head == "" || lost {
			b.Head, b.Snapshots = "", tips
		} else {
			b.Head, b.Snapshots = tips[0], tips[1:]
		}
	}
	for _, c := range removed {
		delete(g.commits, c.Hash)
	}
	return removed
}
