package ranges

import (
	"datapunk/sql/function"
	"datapunk/types/kernel"
	"datapunk/types/ranges"
	"datapunk/types/vector"
)

func aggregates(t function.Table) {
	both := func(name string, intersect bool) {
		impl := function.Impl{Agg: func(c *function.Call) (function.Aggregator, error) {
			return &gathered{k: kernel.Ranges(c.Return.Root()), intersect: intersect}, nil
		}}
		t[name+"(anyrange)"], t[name+"(anymultirange)"] = impl, impl
	}
	both("range_agg", false)
	both("range_intersect_agg", true)
}

// gathered is the union or the intersection of the ranges of each group.
type gathered struct {
	k         *ranges.Kind
	intersect bool
	groups    []group
	size      int
}

// group has the ranges of one group. For a union they are collected unmerged, up to limit.
type group struct {
	some  bool
	list  []ranges.Range
	limit int
}

// firstLimit is the number of ranges at which they are first merged.
const firstLimit = 64

func (a *gathered) Grow(n int) {
	if n > len(a.groups) {
		a.groups = append(a.groups, make([]group, n-len(a.groups))...)
	}
}

func (a *gathered) Add(groups []int32, args []*vector.Vector, sel []int32) error {
	for n, i := range sel {
		if args[0].Null(int(i)) {
			continue
		}
		list, err := parts(a.k, args[0], int(i))
		if err != nil {
			return err
		}
		a.put(&a.groups[groups[n]], list)
	}
	return nil
}

func (a *gathered) put(g *group, list []ranges.Range) {
	const each = 300 // bytes that a range with its bounds takes
	before := len(g.list)
	switch {
	case !g.some:
		g.some, g.list, g.limit = true, list, firstLimit
	case a.intersect:
		g.list = a.k.IntersectMulti(g.list, list)
	default:
		if g.list = append(g.list, list...); len(g.list) > g.limit {
			g.list = a.k.Normal(g.list)
			g.limit = max(firstLimit, 2*len(g.list))
		}
	}
	a.size += each * (len(g.list) - before)
}

func (a *gathered) Merge(other function.Aggregator, from, to int) error {
	if g := &other.(*gathered).groups[from]; g.some {
		a.put(&a.groups[to], g.list)
	}
	return nil
}

func (a *gathered) Result(first, n int, out *vector.Vector) error {
	for i := range n {
		g := &a.groups[first+i]
		if !g.some {
			out.SetNull(i)
			continue
		}
		if !a.intersect {
			g.list = a.k.Normal(g.list)
		}
		out.SetBytes(i, a.k.Value(out.Type.Root(), g.list))
	}
	return nil
}

func (a *gathered) Size() int { return a.size + 40*len(a.groups) }
