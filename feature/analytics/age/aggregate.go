package age

import (
	"fmt"
	"math"
	"slices"

	"datapunk/ext"
	"datapunk/feature/analytics/age/agtype"
	"datapunk/feature/analytics/age/raise"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

// group is the state of an aggregate for one group. Nulls are skipped.
type group struct {
	count    int64
	stored   []byte // all values, or their combination
	fraction float64
}

// aggregator either combines values as they come, or keeps them all.
type aggregator struct {
	combine func(a, b any) any
	final   func(values agtype.List, g *group) any
	groups  []group
	size    int
	memory  budget.Growth
}

func (l *library) aggregates() {
	first := func(values agtype.List, _ *group) any { v, _ := member(values, int64(0)); return v }
	sum := func(a, b any) any { return agtype.Arithmetic('+', summand(a), summand(b)) }
	l.aggregate("collect", "agtype", nil, func(values agtype.List, _ *group) any { return values })
	l.aggregate("min", "agtype", func(a, b any) any { return slices.MinFunc([]any{a, b}, agtype.Compare) }, first)
	l.aggregate("max", "agtype", func(a, b any) any { return slices.MaxFunc([]any{a, b}, agtype.Compare) }, first)
	l.aggregate("sum", "agtype", sum, func(values agtype.List, g *group) any { return summand(first(values, g)) })
	l.aggregate("avg", "agtype", func(a, b any) any { return floatOf("avg", a) + floatOf("avg", b) }, func(values agtype.List, g *group) any {
		if g.count == 0 {
			return nil
		}
		return floatOf("avg", values[0]) / float64(g.count)
	})
	l.aggregate("stdev", "agtype", nil, func(values agtype.List, g *group) any { return deviation(values, g.count-1) })
	l.aggregate("stdevp", "agtype", nil, func(values agtype.List, g *group) any { return deviation(values, g.count) })
	l.aggregate("percentilecont", "agtype, agtype", nil, percentile(func(sorted []float64, fraction float64) float64 {
		i, rest := math.Modf(fraction * float64(len(sorted)-1))
		return sorted[int(i)] + rest*(sorted[int(math.Ceil(i+rest))]-sorted[int(i)])
	}))
	l.aggregate("percentiledisc", "agtype, agtype", nil, percentile(func(sorted []float64, fraction float64) float64 {
		return sorted[max(0, int(math.Ceil(fraction*float64(len(sorted))))-1)]
	}))
}

func (l *library) aggregate(name, parameters string, combine func(a, b any) any, final func(agtype.List, *group) any) {
	step := ext.Uncallable
	step.Agg = func(*function.Call) (function.Aggregator, error) {
		return &aggregator{combine: combine, final: final}, nil
	}
	l.declare("_"+name+"_step(internal, "+parameters+") internal", withNulls, step)
	l.declare("_"+name+"_final(internal)", withNulls, ext.Uncallable)
	fmt.Fprintf(&l.script, "CREATE AGGREGATE age_%[1]s(%[2]s) (SFUNC = _%[1]s_step, STYPE = internal, FINALFUNC = _%[1]s_final, PARALLEL = RESTRICTED);\n", name, parameters)
}

func summand(v any) any {
	supported(v == nil || agtype.Number(v), "sum", v)
	return v
}

// deviation uses the algorithm of Youngs and Cramer.
func deviation(values agtype.List, divisor int64) float64 {
	var sum, squares float64
	for i, v := range values {
		x, n := floatOf("stDev", v), float64(i+1)
		if sum += x; i > 0 {
			squares += (x*n - sum) * (x*n - sum) / (n * (n - 1))
		}
	}
	return math.Sqrt(squares / float64(max(divisor, 1)))
}

func percentile(pick func(sorted []float64, fraction float64) float64) func(agtype.List, *group) any {
	return func(values agtype.List, g *group) any {
		if g.count == 0 {
			return nil
		}
		sorted := sliceutil.Map(values, func(v any) float64 { return floatOf("percentile", v) })
		slices.Sort(sorted)
		return pick(sorted, g.fraction)
	}
}

func fractionOf(v any) float64 {
	if v == nil {
		raise.Invalid("percentile value NULL is not a valid numeric value")
	}
	f := floatOf("percentile", v)
	if f < 0 || f > 1 || math.IsNaN(f) {
		raise.Errorf(pgerr.NumericValueOutOfRange, "percentile value %g is not between 0 and 1", f)
	}
	return f
}

func (a *aggregator) Grow(n int) {
	a.groups = append(a.groups, make([]group, max(n-len(a.groups), 0))...)
}
func (a *aggregator) Size() int { return a.size + 40*len(a.groups) }

func (a *aggregator) Add(groups []int32, args []*vector.Vector, sel []int32) (err error) {
	defer raise.Catch(&err)
	for k, i := range sel {
		g := &a.groups[groups[k]]
		if len(args) > 1 && g.count == 0 {
			g.fraction = fractionOf(agtype.Decode(getStored(args[1], int(i))))
		}
		if stored := getStored(args[0], int(i)); stored != agtype.Null {
			a.add(g, stored, 1)
		}
	}
	return nil
}

func (a *aggregator) add(g *group, stored string, count int64) {
	before := cap(g.stored)
	if a.combine == nil || g.count == 0 {
		g.stored = append(raise.Must(budget.Grow(g.stored, len(stored))), stored...)
	} else {
		g.stored = agtype.Append(g.stored[:0], a.combine(agtype.Decode(string(g.stored)), agtype.Decode(stored)))
	}
	g.count, a.size = g.count+count, a.size+cap(g.stored)-before
	raise.If(a.memory.Add(cap(g.stored) - before))
}

func (a *aggregator) Merge(other function.Aggregator, from, to int) (err error) {
	defer raise.Catch(&err)
	if o := other.(*aggregator).groups[from]; o.count > 0 {
		a.groups[to].fraction = o.fraction
		a.add(&a.groups[to], string(o.stored), o.count)
	}
	return nil
}

func (a *aggregator) Result(first, n int, out *vector.Vector) (err error) {
	defer raise.Catch(&err)
	for i, g := range a.groups[first : first+n] {
		agtype.Reserve(len(g.stored))
		store(nil, out, i, a.final(agtype.DecodeAll(string(g.stored)), &g))
	}
	return nil
}
