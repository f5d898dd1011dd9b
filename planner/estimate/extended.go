package estimate

import (
	"slices"

	"datapunk/catalog/stat"
	"datapunk/sql/expr"
	"datapunk/types/array"
	"datapunk/types/kernel"
	"datapunk/types/vector"
)

// Predicates on the columns of one table are assumed to be independent, unless there are extended statistics (CREATE
// STATISTICS). These give the frequencies of common combinations of values (MCV lists), and functional dependencies
// between columns. An expression with statistics counts as a column with a negative number.

// clause is a predicate that extended statistics may apply to: it involves only constants and columns of one table.
type clause struct {
	Column      // any one of the columns
	e           expr.Expr
	find        Lookup
	at          int     // its position among the predicates
	numbers     []int16 // the numbers of its columns
	selectivity float64 // its selectivity by itself
}

// All estimates the selectivity of a conjunction.
func All(conds []expr.Expr, find Lookup) float64 {
	s := 1.0
	var list []clause
	ends := map[expr.ColumnID][2]float64{} // the selectivities of each column's upper and lower bound
	var open openBounds
	var lists valueLists
	for i, c := range conds {
		sel := Selectivity(c, find)
		if k, ok := matchClause(c, find); ok {
			k.at, k.selectivity = i, sel
			list = append(list, k)
		} else if id, end, ok := matchBound(c); ok {
			both := ends[id]
			if both == [2]float64{} {
				both = [2]float64{1, 1}
			}
			both[end] = min(both[end], sel)
			ends[id] = both
		} else if id := matchValueList(c); id != 0 {
			lists.add(id, sel)
		} else if sel == DefaultRange && !withinRow(c, find) && open.add(c) {
			s *= DefaultBetween
		} else if !open.has(c) {
			s *= sel
		}
	}
	for _, l := range lists {
		s *= l.selectivity
	}
	s *= open.unpairedSelectivity()
	for id, both := range ends {
		s *= rangeSelectivity(both[0], both[1], id, find)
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
		s *= jointSelectivity(mine)
	}
	return s
}

// anyOf estimates the selectivity of a disjunction.
func anyOf(conds []expr.Expr, find Lookup) float64 {
	s := 0.0
	var list []clause
	for i, c := range conds {
		k, ok := matchClause(c, find)
		if k.at, k.selectivity = i, Selectivity(c, find); ok && (list == nil || list[0].Of == k.Of) {
			list = append(list, k)
			continue
		}
		s += k.selectivity - s*k.selectivity
	}
	for len(list) > 1 {
		x, mine := bestMCVList(list)
		if x == nil {
			break
		}
		t := disjunctionByMCV(x, mine)
		s += t - s*t
		list = without(list, mine)
	}
	for _, c := range list {
		s += c.selectivity - s*c.selectivity
	}
	return s
}

// matchClause matches a predicate whose columns all belong to one table with extended statistics.
func matchClause(e expr.Expr, find Lookup) (k clause, ok bool) {
	k.e, k.find, ok = e, find, true
	on := func(e expr.Expr) {
		c, is := column(e)
		if !is {
			ok = false
			return
		}
		of, is := find(c.ID)
		if !is || of.Number == 0 || of.Table == nil || len(of.Table.Extended) == 0 ||
			k.numbers != nil && k.Of != of.Of {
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
			arg, _, _, is := matchConstComparison(e)
			if ok = ok && is; ok {
				on(arg)
			}
		case *expr.AnyAll:
			if len(e.Call.Args) != 2 || listElements(e) == nil {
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

// matchConstComparison matches a comparison between an expression and a constant. It returns the expression, the
// operator as it would read with the constant on the right, and the constant's value.
func matchConstComparison(n *expr.Call) (arg expr.Expr, op string, value *vector.Vector, ok bool) {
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

// listElements returns the elements of the constant array of ANY or ALL, or nil.
func listElements(n *expr.AnyAll) *array.Array {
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

// jointSelectivity estimates a conjunction of clauses on one table: first by MCV lists, then by functional
// dependencies.
func jointSelectivity(list []clause) float64 {
	s := 1.0
	for len(list) > 1 {
		x, mine := bestMCVList(list)
		if x == nil {
			break
		}
		matching, base, total, simple := 0.0, 0.0, 0.0, 1.0
		for _, c := range mine {
			simple *= c.independentSelectivity()
		}
		for i, f := range x.Frequencies {
			total += f
			if !slices.ContainsFunc(mine, func(c clause) bool { return !c.holds(c.e, x, i) }) {
				matching, base = matching+f, base+x.Base[i]
			}
		}
		s *= combineWithMCV(simple, matching, base, total)
		list = without(list, mine)
	}
	return s * dependencySelectivity(list)
}

// bestMCVList chooses the multicolumn list of most common values (MCV list) that covers the most columns of the given
// clauses, and at least two. On a tie it prefers the list with fewer columns. It also returns, in mine, the clauses
// that the list covers.
func bestMCVList(list []clause) (found *stat.Extended, mine []clause) {
	best := 1
	for _, x := range list[0].Table.Extended {
		if x.Common == nil {
			continue
		}
		var these []clause
		different := map[int16]bool{}
		for _, c := range list {
			if slices.ContainsFunc(c.numbers, func(n int16) bool { return !slices.Contains(x.Columns, n) }) ||
				!c.comparable(x) {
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

// combineWithMCV computes a selectivity from a list of most common values (MCVs), like PostgreSQL's
// mcv_combine_selectivities: the frequency of the matching entries, plus an estimate for the rows that the list does
// not cover. simple is the selectivity if the columns were independent, base the part of that which is due to the
// matching entries, and total the frequency of all entries.
func combineWithMCV(simple, matching, base, total float64) float64 {
	return min(matching+min(max(simple-base, 0), max(1-total, 0)), 1)
}

// disjunctionByMCV estimates a disjunction of clauses from an MCV list.
func disjunctionByMCV(x *stat.Extended, list []clause) float64 {
	total := 0.0
	for _, f := range x.Frequencies {
		total += f
	}
	before := make([]bool, len(x.Frequencies)) // entries that an earlier clause matches
	s, simple := 0.0, 0.0
	for _, c := range list {
		sel := c.independentSelectivity()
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
		both := simple * sel
		simple += sel - both
		if len(c.numbers) > 1 { // for a single column its own statistics are better
			sel = combineWithMCV(sel, matching, base, total)
		}
		s = min(max(s+sel-combineWithMCV(both, twice, twiceBase, total), 0), 1)
	}
	return s
}

// mcvColumn returns the values that column e has in the entries of x's multicolumn list of most common values.
func (c *clause) mcvColumn(e expr.Expr, x *stat.Extended) *vector.Vector {
	n, _ := column(e)
	of, _ := c.find(n.ID)
	return x.Common[slices.Index(x.Columns, of.Number)]
}

// independentSelectivity estimates a clause under the assumption that its columns are independent.
func (c *clause) independentSelectivity() float64 {
	if len(c.numbers) == 1 {
		return c.selectivity
	}
	return Selectivity(c.e, func(id expr.ColumnID) (Column, bool) {
		of, ok := c.find(id)
		of.Table = nil
		return of, ok
	})
}

// comparable reports whether all constants of a clause can be compared with the values of an MCV list.
func (c *clause) comparable(x *stat.Extended) bool {
	ok := true
	expr.Walk(c.e, func(e expr.Expr) bool {
		switch e := e.(type) {
		case *expr.AnyAll:
			ok = ok && listElements(e).Elems.Phys() == c.mcvColumn(e.Call.Args[0], x).Phys()
			return false
		case *expr.Call:
			arg, _, value, _ := matchConstComparison(e)
			ok = ok && value.Phys() == c.mcvColumn(arg, x).Phys()
		}
		return ok
	})
	return ok
}

// holds reports whether entry i of an MCV list satisfies e, which is the clause or a part of it.
func (c *clause) holds(e expr.Expr, x *stat.Extended, i int) bool {
	switch e := e.(type) {
	case *expr.And:
		return !slices.ContainsFunc(e.Args, func(a expr.Expr) bool { return !c.holds(a, x, i) })
	case *expr.Or:
		return slices.ContainsFunc(e.Args, func(a expr.Expr) bool { return c.holds(a, x, i) })
	case *expr.Not:
		return !c.holds(e.Arg, x, i)
	case *expr.IsNull:
		return c.mcvColumn(e.Arg, x).Null(i) != e.Not
	case *expr.Column:
		v := c.mcvColumn(e, x)
		return !v.Null(i) && vector.Of[bool](v)[v.Index(i)]
	case *expr.Call:
		arg, op, value, _ := matchConstComparison(e)
		v := c.mcvColumn(arg, x)
		return !v.Null(i) && !value.Null(0) && passes(kernel.Comparer(v.Type, arg.Collation())(v, i, value, 0), op)
	case *expr.AnyAll:
		v, list, op := c.mcvColumn(e.Call.Args[0], x), listElements(e), Operator(e.Call)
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

// dependencySelectivity estimates a conjunction of equalities with the help of functional dependencies, such as zip
// code determining city, as PostgreSQL does. If a column depends on others to degree f, its selectivity s counts as f +
// (1-f)*s. It counts as less if s is lower than the selectivity of those others.
func dependencySelectivity(list []clause) float64 {
	s := 1.0
	sels := map[int16]float64{}
	for _, c := range list {
		if len(c.numbers) > 1 || !isEqualityClause(c.e) {
			s *= c.selectivity
			continue
		}
		if _, twice := sels[c.numbers[0]]; !twice {
			sels[c.numbers[0]] = 1
		}
		sels[c.numbers[0]] *= c.selectivity
	}
	left := map[int16]bool{}
	for n := range sels {
		left[n] = true
	}
	var chain []*stat.Together
	for len(left) > 1 {
		best := strongestDependency(list[0].Table.Extended, left)
		if best == nil {
			break
		}
		chain = append(chain, best)
		delete(left, best.Columns[len(best.Columns)-1])
	}
	for _, d := range slices.Backward(chain) {
		// Apply the dependencies in reverse, so that the selectivities of each one's determining columns are adjusted
		// already.
		last := len(d.Columns) - 1
		implied, others := d.Columns[last], 1.0
		for _, n := range d.Columns[:last] {
			others *= sels[n]
		}
		own, f := sels[implied], d.Value
		if others <= own {
			sels[implied] = f + (1-f)*own
		} else {
			sels[implied] = f*own/others + (1-f)*own
		}
	}
	for _, sel := range sels {
		s *= sel
	}
	return s
}

// isEqualityClause reports whether a predicate restricts a column to a list of values.
func isEqualityClause(e expr.Expr) bool {
	switch e := e.(type) {
	case *expr.Call:
		_, op, _, ok := matchConstComparison(e)
		return ok && op == "="
	case *expr.AnyAll:
		return !e.All && Operator(e.Call) == "="
	case *expr.Or:
		return !slices.ContainsFunc(e.Args, func(a expr.Expr) bool { return !isEqualityClause(a) })
	case *expr.Not:
		_, ok := e.Arg.(*expr.Column)
		return ok
	case *expr.Column:
		return true
	}
	return false
}

// strongestDependency returns the dependency among some columns that has the most columns, and then the highest degree.
func strongestDependency(list []*stat.Extended, columns map[int16]bool) (best *stat.Together) {
	for _, x := range list {
		for i := range x.Dependencies {
			d := &x.Dependencies[i]
			if slices.ContainsFunc(d.Columns, func(n int16) bool { return !columns[n] }) {
				continue
			}
			if best == nil || len(d.Columns) > len(best.Columns) ||
				len(d.Columns) == len(best.Columns) && d.Value > best.Value {
				best = d
			}
		}
	}
	return best
}
