package agg

import (
	"slices"

	"datapunk/executor/op"
	"datapunk/types/vector"
)

// Where goroutines have made many groups, putting them into one table would take as long as making them did. So they stay in the
// shares. Each goroutine looks for its groups in the tables of the others; a group that several have is given by the one that met it
// first, to which the others add theirs.

// apart is groups that are given from the shares that made them.
type apart struct {
	shares []*share
	turns  []turn // still to be given
	sel    []int32
}

// turn is the groups that first appeared to a share in one part.
type turn struct {
	share    *share
	from, to int32
}

// double says that a group is also one of another share, which met it earlier.
type double struct{ group, share, other int32 }

// manyApart is from how many groups on they stay apart.
const manyApart = 4 * vector.Size

// staysApart tells whether the groups of shares may stay there: each has all its rows.
func (a *Aggregate) staysApart(shares []*share) bool {
	groups := 0
	for _, s := range shares {
		if groups += s.sets[0].groups; !s.sets[0].over.Empty() {
			return false
		}
	}
	return a.simple() && groups >= manyApart
}

// simple tells an aggregation by one list of keys whose calls keep no rows.
func (a *Aggregate) simple() bool {
	return a.node.Sets == nil && len(a.keys) > 0 && !slices.ContainsFunc(a.sets[0].held, func(k keeper) bool { return k != nil })
}

// settle finds out which share gives each group, and has the others add theirs to it.
func (a *Aggregate) settle(shares []*share, parts int) error {
	a.apart = &apart{shares: shares, turns: make([]turn, parts)}
	for _, s := range shares {
		s.parts = make([]int32, s.sets[0].groups)
		for _, p := range s.made {
			a.apart.turns[p.part] = turn{s, p.from[0], p.to[0]}
			for g := p.from[0]; g < p.to[0]; g++ {
				s.parts[g] = int32(p.part)
			}
		}
		a.buckets = max(a.buckets, s.buckets)
	}
	doubles := make([][]double, len(shares))
	op.Together(len(shares), func(i int) { doubles[i] = shares[i].doubles(shares) })
	for i, s := range shares {
		if err := a.env.Interrupt(); err != nil {
			return err
		}
		for k, from := range s.sets[0].aggs {
			for _, d := range doubles[i] {
				if err := shares[d.share].sets[0].aggs[k].Merge(from, int(d.group), int(d.other)); err != nil {
					return plain(err)
				}
			}
		}
		for _, d := range doubles[i] {
			s.taken.Set(int(d.group))
		}
	}
	return nil
}

// doubles lists the groups of a share that another one has met before it, each with the first of those.
func (s *share) doubles(shares []*share) (list []double) {
	own := s.sets[0].table
	var found, first []int32
	var best []double
	for from := 0; from < own.Len() && s.env.Interrupt() == nil; from += vector.Size {
		n := min(vector.Size, own.Len()-from)
		first, best = append(first[:0], s.parts[from:from+n]...), append(best[:0], make([]double, n)...)
		for i, other := range shares {
			if other == s {
				continue
			}
			found = other.sets[0].table.Common(own, from, n, found)
			for k, g := range found {
				if g >= 0 && other.parts[g] < first[k] {
					first[k], best[k] = other.parts[g], double{int32(from + k), int32(i), g}
				}
			}
		}
		for k, part := range first {
			if part < s.parts[from+k] {
				list = append(list, best[k])
			}
		}
	}
	return list
}

// next gives the groups in the order in which they first appeared.
func (p *apart) next(a *Aggregate, budget int) (*vector.Batch, error) {
	for len(p.turns) > 0 {
		t := &p.turns[0]
		if t.from == t.to {
			p.turns = p.turns[1:]
			continue
		}
		set, from := t.share.sets[0], int(t.from)
		n := vector.Fit(min(budget, int(t.to)-from), set.table.Keys)
		t.from += int32(n)
		p.sel = p.sel[:0]
		for i := range n {
			if !t.share.taken.Get(from + i) {
				p.sel = append(p.sel, int32(i))
			}
		}
		if len(p.sel) == 0 {
			continue
		}
		b, err := a.give(set, from, n)
		if err == nil && len(p.sel) < n {
			b.Sel = p.sel
		}
		return b, err
	}
	return nil, nil
}
