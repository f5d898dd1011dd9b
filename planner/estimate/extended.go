package estimate

import (
	"slices"

	"datapunk/catalog/stat"
	"datapunk/sql/expr"
	"datapunk/types/array"
	"datapunk/types/kernel"
	"datapunk/types/vector"
)

// Conditions on columns of one table are taken for independent, unless CREATE STATISTICS has
// told ANALYZE to look at the columns together: then the rows with common combinations of
// values are counted, and what follows from another column narrows no further. An expression
// that the statistics know is a column like others, with a number below 0.

// clause is a condition on columns of one table and on constants.
type clause struct {
	Column  // one of them
	e       expr.Expr
	find    Lookup
	at      int     // among the conditions
	numbers []int16 // of the columns
	share   float64 // by itself
}

// All is the share of rows for which all conditions are true.
func All(conds []expr.Expr, find Lookup) float64 {
	s := 1.0
	var list []clause
	ends := map[expr.ColumnID][2]float64{} // what the upper and lower bounds of a column leave
	var open openBounds
	for i, c := range conds {
		share := Selectivity(c, find)
		if k, ok := known(c, find); ok {
			k.at, k.share = i, share
			list = append(list, k)
		} else if id, end, ok := bound(c); ok {
			both := ends[id]
			if both == [2]float64{} {
				both = [2]float64{1, 1}
			}
			both[end] = min(both[end], share)
			ends[id] = both
		} else if share == DefaultRange && !withinRow(c, find) && open.add(c) {
			s *= DefaultBetween
		} else if !open.has(c) {
			s *= share
		}
	}
	s *= open.single()
	for id, both := range ends {
		s *= between(both[0], both[1], id, find)
	}
	for len(list) > 0 {
		var mine []clause
		of := list[0].Of
		list = slices.DeleteFunc(list, func(c clause) bool {
			if c.Of == of {
				mine = append(mine, c)
			}
			return c.Of == of
		})
		s *= joint(mine)
	}
	return s
}

// either is the share of rows for which one of the conditions is true.
func either(conds []expr.Expr, find Lookup) float64 {
	s := 0.0
	var list []clause
	for i, c := range conds {
		k, ok := known(c, find)
		if k.at, k.share = i, Selectivity(c, find); ok && (list == nil || list[0].Of == k.Of) {
			list = append(list, k)
			continue
		}
		s += k.share - s*k.share
	}
	for len(list) > 1 {
		x, mine := covering(list)
		if x == nil {
			break
		}
		t := alternatives(x, mine)
		s += t - s*t
		list = without(list, mine)
	}
	for _, c := range list {
		s += c.share - s*c.share
	}
	return s
}

// known takes a condition apart whose columns are of one table with such statistics.
func known(e expr.Expr, find Lookup) (k clause, ok bool) {
	k.e, k.find, ok = e, find, true
	on := func(e expr.Expr) {
		c, is := column(e)
		if !is {
			ok = false
			return
		}
		of, is := find(c.ID)
		if !is || of.Number == 0 || of.Table == nil || len(of.Table.Extended) == 0 || k.numbers != nil && k.Of != of.Of {
			ok = false
			return
		}
		if k.Column = of; !slices.Contains(k.numbers, of.Number) {
			k.numbers = append(k.numbers, of.Number)
		}
	}
	var take func(e expr.Expr)
	take = func(e expr.Expr) {
		switch e := e.(type) {
		case *expr.And:
			for _, a := range e.Args {
				take(a)
			}
		case *expr.Or:
			for _, a := range e.Args {
				take(a)
			}
		case *expr.Not:
			take(e.Arg)
		case *expr.IsNull:
			on(e.Arg)
		case *expr.Column:
			on(e)
		case *expr.Call:
			arg, _, _, is := compared(e)
			if ok = ok && is; ok {
				on(arg)
			}
		case *expr.AnyAll:
			if len(e.Call.Args) != 2 || elements(e) == nil {
				ok = false
				return
			}
			on(e.Call.Args[0])
		default:
			ok = false
		}
	}
	take(e)
	return k, ok && k.numbers != nil
}

// compared takes a comparison of something with a constant apart.
func compared(n *expr.Call) (arg expr.Expr, op string, value *vector.Vector, ok bool) {
	if len(n.Args) != 2 {
		return nil, "", nil, false
	}
	left, right, op := n.Args[0], n.Args[1], Operator(n)
	if _, is := left.(*expr.Const); is {
		left, right, op = right, left, Flip(op)
	}
	c, constant := right.(*expr.Const)
	if !constant || !slices.Contains([]string{"=", "<>", "<", "<=", ">", ">="}, op) {
		return nil, "", nil, false
	}
	return left, op, c.Value, true
}

// elements are those of the constant list of ANY or ALL, nil if there is none.
func elements(n *expr.AnyAll) *array.Array {
	list, ok := n.Array.(*expr.Const)
	if !ok || list.Value.Null(0) || !slices.Contains([]string{"=", "<>", "<", "<=", ">", ">="}, Operator(n.Call)) {
		return nil
	}
	a, err := array.Decode(list.Value.Bytes(list.Value.Index(0)), list.T.Root().Elem)
	if err != nil {
		return nil
	}
	return a
}

// joint is the share of rows that fulfil conditions on one table.
func joint(list []clause) float64 {
	s := 1.0
	for len(list) > 1 {
		x, mine := covering(list)
		if x == nil {
			break
		}
		matching, base, total, simple := 0.0, 0.0, 0.0, 1.0
		for _, c := range mine {
			simple *= c.alone()
		}
		for i, f := range x.Frequencies {
			total += f
			if !slices.ContainsFunc(mine, func(c clause) bool { return !c.holds(c.e, x, i) }) {
				matching, base = matching+f, base+x.Base[i]
			}
		}
		s *= beside(simple, matching, base, total)
		list = without(list, mine)
	}
	return s * dependent(list)
}

// covering finds the statistics with common combinations that tell most of the conditions' columns, at least two, and of those the
// ones about the fewest others.
func covering(list []clause) (found *stat.Extended, mine []clause) {
	best := 1
	for _, x := range list[0].Table.Extended {
		if x.Common == nil {
			continue
		}
		var these []clause
		different := map[int16]bool{}
		for _, c := range list {
			if slices.ContainsFunc(c.numbers, func(n int16) bool { return !slices.Contains(x.Columns, n) }) || !c.fits(x) {
				continue
			}
			these = append(these, c)
			for _, n := range c.numbers {
				different[n] = true
			}
		}
		if len(different) > best || found != nil && len(different) == best && len(x.Columns) < len(found.Columns) {
			found, mine, best = x, these, len(different)
		}
	}
	return found, mine
}

func without(list, gone []clause) []clause {
	return slices.DeleteFunc(slices.Clone(list), func(c clause) bool {
		return slices.ContainsFunc(gone, func(g clause) bool { return g.at == c.at })
	})
}

// beside adds to the common combinations that fulfil conditions what the others do if their columns are independent: simple is the
// share of all rows then, base that of the common ones. total is the share of all common ones.
func beside(simple, matching, base, total float64) float64 {
	return min(matching+min(max(simple-base, 0), max(1-total, 0)), 1)
}

// alternatives is the share of rows that fulfil one of several conditions.
func alternatives(x *stat.Extended, list []clause) float64 {
	total := 0.0
	for _, f := range x.Frequencies {
		total += f
	}
	before := make([]bool, len(x.Frequencies)) // fulfilled by one of the conditions so far
	s, simple := 0.0, 0.0
	for _, c := range list {
		share := c.alone()
		var matching, base, twice, twiceBase float64
		for i, f := range x.Frequencies {
			if !c.holds(c.e, x, i) {
				continue
			}
			if matching, base = matching+f, base+x.Base[i]; before[i] {
				twice, twiceBase = twice+f, twiceBase+x.Base[i]
			}
			before[i] = true
		}
		both := simple * share
		simple += share - both
		if len(c.numbers) > 1 { // of one column its own statistics know more
			share = beside(share, matching, base, total)
		}
		s = min(max(s+share-beside(both, twice, twiceBase, total), 0), 1)
	}
	return s
}

// value is the column that an expression is, as common combinations have it.
func (c *clause) value(e expr.Expr, x *stat.Extended) *vector.Vector {
	n, _ := column(e)
	of, _ := c.find(n.ID)
	return x.Common[slices.Index(x.Columns, of.Number)]
}

// alone is the share of rows that fulfil a condition if its columns are independent.
func (c *clause) alone() float64 {
	if len(c.numbers) == 1 {
		return c.share
	}
	return Selectivity(c.e, func(id expr.ColumnID) (Column, bool) {
		of, ok := c.find(id)
		of.Table = nil
		return of, ok
	})
}

// fits tells whether all constants of a condition can be compared with the values of common combinations.
func (c *clause) fits(x *stat.Extended) bool {
	ok := true
	expr.Walk(c.e, func(e expr.Expr) bool {
		switch e := e.(type) {
		case *expr.AnyAll:
			ok = ok && elements(e).Elems.Phys() == c.value(e.Call.Args[0], x).Phys()
			return false
		case *expr.Call:
			arg, _, value, _ := compared(e)
			ok = ok && value.Phys() == c.value(arg, x).Phys()
		}
		return ok
	})
	return ok
}

// holds tells whether a common combination fulfils a condition, or a part of it.
func (c *clause) holds(e expr.Expr, x *stat.Extended, i int) bool {
	switch e := e.(type) {
	case *expr.And:
		return !slices.ContainsFunc(e.Args, func(a expr.Expr) bool { return !c.holds(a, x, i) })
	case *expr.Or:
		return slices.ContainsFunc(e.Args, func(a expr.Expr) bool { return c.holds(a, x, i) })
	case *expr.Not:
		return !c.holds(e.Arg, x, i)
	case *expr.IsNull:
		return c.value(e.Arg, x).Null(i) != e.Not
	case *expr.Column:
		v := c.value(e, x)
		return !v.Null(i) && vector.Of[bool](v)[v.Index(i)]
	case *expr.Call:
		arg, op, value, _ := compared(e)
		v := c.value(arg, x)
		return !v.Null(i) && !value.Null(0) && passes(kernel.Comparer(v.Type, 0)(v, i, value, 0), op)
	case *expr.AnyAll:
		v, list, op := c.value(e.Call.Args[0], x), elements(e), Operator(e.Call)
		if v.Null(i) {
			return false
		}
		compare := kernel.Comparer(v.Type, 0)
		for k := range list.N {
			if passed := !list.Elems.Null(k) && passes(compare(v, i, list.Elems, k), op); passed != e.All {
				return !e.All
			}
		}
		return e.All
	}
	return false
}

func passes(order int, op string) bool {
	switch op {
	case "=":
		return order == 0
	case "<>":
		return order != 0
	case "<":
		return order < 0
	case "<=":
		return order <= 0
	case ">":
		return order > 0
	}
	return order >= 0
}

// dependent joins equalities by the dependencies between their columns: a column that follows
// from others to the degree f lets through f, and 1-f of what it would alone (of the smaller
// share, as PostgreSQL has it).
func dependent(list []clause) float64 {
	s := 1.0
	shares := map[int16]float64{}
	for _, c := range list {
		if len(c.numbers) > 1 || !equates(c.e) {
			s *= c.share
			continue
		}
		if _, twice := shares[c.numbers[0]]; !twice {
			shares[c.numbers[0]] = 1
		}
		shares[c.numbers[0]] *= c.share
	}
	left := map[int16]bool{}
	for n := range shares {
		left[n] = true
	}
	var chain []*stat.Together
	for len(left) > 1 {
		best := strongest(list[0].Table.Extended, left)
		if best == nil {
			break
		}
		chain = append(chain, best)
		delete(left, best.Columns[len(best.Columns)-1])
	}
	for _, d := range slices.Backward(chain) { // what follows from what follows comes first
		last := len(d.Columns) - 1
		implied, others := d.Columns[last], 1.0
		for _, n := range d.Columns[:last] {
			others *= shares[n]
		}
		own, f := shares[implied], d.Value
		if others <= own {
			shares[implied] = f + (1-f)*own
		} else {
			shares[implied] = f*own/others + (1-f)*own
		}
	}
	for _, share := range shares {
		s *= share
	}
	return s
}

// equates tells a condition that a column has one of some values.
func equates(e expr.Expr) bool {
	switch e := e.(type) {
	case *expr.Call:
		_, op, _, ok := compared(e)
		return ok && op == "="
	case *expr.AnyAll:
		return !e.All && Operator(e.Call) == "="
	case *expr.Or:
		return !slices.ContainsFunc(e.Args, func(a expr.Expr) bool { return !equates(a) })
	case *expr.Not:
		_, ok := e.Arg.(*expr.Column)
		return ok
	case *expr.Column:
		return true
	}
	return false
}

// strongest finds the dependency between columns that tells most.
func strongest(list []*stat.Extended, columns map[int16]bool) (best *stat.Together) {
	for _, x := range list {
		for i := range x.Dependencies {
			d := &x.Dependencies[i]
			if slices.ContainsFunc(d.Columns, func(n int16) bool { return !columns[n] }) {
				continue
			}
			if best == nil || len(d.Columns) > len(best.Columns) || len(d.Columns) == len(best.Columns) && d.Value > best.Value {
				best = d
			}
		}
	}
	return best
}
