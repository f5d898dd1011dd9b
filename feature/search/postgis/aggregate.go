package postgis

import (
	"datapunk/feature/search/postgis/geo"
	"datapunk/internal/budget"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

// aggregate declares an aggregate whose kernel sees all rows of a group at once. A group without rows yields null.
func (l *library) aggregate(declaration string, k kernel) {
	l.impl(declaration, function.Impl{Agg: func(site *function.Call) (function.Aggregator, error) {
		return &rowCollector{site: site, final: k}, nil
	}})
}

// rowCollector keeps the arguments of each group as a null flag and a datum each.
type rowCollector struct {
	site      *function.Call
	final     kernel
	evenEmpty bool // final also runs for a group without rows
	groups    []collectedRows
	size      int
	memory    budget.Growth
}

type collectedRows struct {
	n    int
	data []byte
}

func (a *rowCollector) Grow(n int) {
	a.groups = append(a.groups, make([]collectedRows, max(n-len(a.groups), 0))...)
}
func (a *rowCollector) Size() int { return a.size + 32*len(a.groups) }

func (a *rowCollector) Add(groups []int32, args []*vector.Vector, sel []int32) error {
	added := 0
	for k, i := range sel {
		g := &a.groups[groups[k]]
		before := cap(g.data)
		for _, v := range args {
			if v.Null(int(i)) {
				g.data = append(g.data, 0)
			} else {
				g.data = vector.AppendDatum(append(g.data, 1), v, int(i))
			}
		}
		g.n, added = g.n+1, added+cap(g.data)-before
	}
	a.size += added
	return a.memory.Add(added)
}

func (a *rowCollector) Merge(other function.Aggregator, from, to int) error {
	g, o := &a.groups[to], other.(*rowCollector).groups[from]
	g.n, g.data, a.size = g.n+o.n, append(g.data, o.data...), a.size+len(o.data)
	return a.memory.Add(len(o.data))
}

func (a *rowCollector) Result(first, n int, out *vector.Vector) error {
	for i, g := range a.groups[first : first+n] {
		if g.n == 0 && !a.evenEmpty {
			out.SetNull(i)
			continue
		}
		if err := budget.Check(int64(len(g.data))); err != nil {
			return err
		}
		c := g.call(a.site)
		result, err := a.final(c)
		if err == nil {
			err = c.set(out, i, result)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (g collectedRows) call(site *function.Call) *call {
	c := &call{Call: site, rows: g.n}
	for _, t := range site.Args {
		c.args = append(c.args, vector.New(t, g.n))
	}
	for i := range g.n {
		for _, v := range c.args {
			null := g.data[0] == 0
			if g.data = g.data[1:]; null {
				v.SetNull(i)
			} else {
				g.data, _ = v.DecodeDatum(i, g.data)
			}
		}
	}
	return c
}

// extentAggregator implements ST_Extent and ST_3DExtent in constant space per group.
type extentAggregator struct {
	measure func(geo.Stored) box
	groups  []box
}

func extentImpl(measure func(geo.Stored) box) function.Impl {
	return function.Impl{Agg: func(*function.Call) (function.Aggregator, error) { return &extentAggregator{measure: measure}, nil }}
}

func (a *extentAggregator) Size() int { return 72 * len(a.groups) }

func (a *extentAggregator) Grow(n int) {
	for len(a.groups) < n {
		a.groups = append(a.groups, box{Box: geo.NoBox()})
	}
}

func (a *extentAggregator) Add(groups []int32, args []*vector.Vector, sel []int32) error {
	for k, i := range sel {
		if !args[0].Null(int(i)) {
			a.groups[groups[k]].include(a.measure(geo.Stored(args[0].String(int(i)))))
		}
	}
	return nil
}

func (a *extentAggregator) Merge(other function.Aggregator, from, to int) error {
	a.groups[to].include(other.(*extentAggregator).groups[from])
	return nil
}

func (a *extentAggregator) Result(first, n int, out *vector.Vector) error {
	for i, b := range a.groups[first : first+n] {
		if b.Empty() {
			out.SetNull(i)
		} else {
			out.SetString(i, b.encode())
		}
	}
	return nil
}
