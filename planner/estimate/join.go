package estimate

import (
	"cmp"
	"maps"
	"slices"

	"datapunk/catalog/stat"
	"datapunk/sql/expr"
	"datapunk/types/kernel"
	"datapunk/types/vector"
)

// Joined is the share of all pairs of two sides' rows for which the conditions of a join are true.
// Each is taken by itself, but that equalities with another table which give every column of a unique index leave
// one row, however many values the columns have each. More equalities between these two tables mostly say the same again, as that
// of a tenant does.
func Joined(on []expr.Expr, find Lookup) float64 {
	s := 1.0
	given := map[any]map[int16]equaled{} // of each table, the columns that equal others
	var first []Column                   // of each such table
	var others []expr.Expr
	for _, e := range on {
		n, ok := e.(*expr.Call)
		if !ok || len(n.Args) != 2 || !Equality(n) {
			others = append(others, e)
			continue
		}
		share := Selectivity(e, find)
		s *= share
		for i, side := range n.Args {
			c, ok := column(side)
			if !ok {
				continue
			}
			k, ok := find(c.ID)
			if !ok || k.Of == nil || len(on) < 2 {
				continue
			}
			if given[k.Of] == nil {
				given[k.Of] = map[int16]equaled{}
				first = append(first, k)
			}
			var with any
			if other, ok := column(n.Args[1-i]); ok {
				partner, _ := find(other.ID)
				with = partner.Of
			}
			given[k.Of][k.Number] = equaled{share, with, k.Unique}
		}
	}
	if len(others) > 0 {
		s *= All(others, find)
	}
	slices.SortStableFunc(first, func(a, b Column) int { return cmp.Compare(b.Rows, a.Rows) }) // whose key leaves the fewest pairs
	for _, k := range first {
		for _, key := range k.Keys {
			if product, all := together(key, given[k.Of]); all {
				return s / product / max(k.Rows, 1) / repeated(key, given[k.Of])
			}
		}
		for _, number := range slices.Sorted(maps.Keys(given[k.Of])) {
			if given[k.Of][number].unique {
				return s / repeated([]int16{number}, given[k.Of])
			}
		}
	}
	return s
}

// agreeing is the share of the rows that a key has matched, in which another pair of columns of the two tables is taken to be equal.
const agreeing = 0.5

// repeated is by how much the shares of a table's other equalities with the partner of its key are too small.
func repeated(key []int16, given map[int16]equaled) float64 {
	product, with := 1.0, given[key[0]].with
	for _, number := range slices.Sorted(maps.Keys(given)) {
		if e := given[number]; with != nil && e.with == with && e.share > 0 && !slices.Contains(key, number) {
			product *= min(e.share/agreeing, 1)
		}
	}
	return product
}

// equaled is the share of an equality, and the table that the column on its other side is of.
type equaled struct {
	share  float64
	with   any
	unique bool // the column is a key by itself
}

// together multiplies the shares of a key's columns, if all are there and equal columns of one table: the values of several
// tables do not go together.
func together(key []int16, given map[int16]equaled) (product float64, all bool) {
	product = 1
	for _, c := range key {
		e, ok := given[c]
		if !ok || e.share == 0 || e.with != given[key[0]].with {
			return 0, false
		}
		product *= e.share
	}
	return product, true
}

// Common values are looked up where a table has so many rows, and the most common one so many times as many as others.
const leastPopular, leastSkew = 10_000, 2

// popular is joined for a primary key and a column with common values, if it is known which of these the key's conditions leave.
func popular(key, other Column, find Lookup) (share float64, ok bool) {
	if key.Meets == nil {
		key, other = other, key
	}
	of := other.Stats
	if key.Meets == nil || key.Asked > 0 || key.Of == other.Of || of == nil || of.N == 0 || other.Rows < leastPopular || of.Frequencies[0]*Distinct(other) < leastSkew {
		return 0, false
	}
	met := key.Meets(of)
	if met == nil {
		return 0, false
	}
	own := key.alone(find)
	tried := min(of.N, stat.MostKeyed)
	left, matched, rest := max(key.Rows*All(own, find), 1), 0.0, 1-of.NullFraction
	for _, i := range met {
		matched += of.Frequencies[i]
	}
	for _, f := range of.Frequencies[:tried] {
		rest -= f
	}
	// More rows than expected may meet the conditions, so one of the others is always reckoned with.
	matched += max(rest, 0) * min(crowding(key, other, find)*max(left-float64(len(met)), 1)/max(max(key.Rows, Distinct(other))-float64(tried), 1), 1)
	return min(max(matched, 1/other.Rows)/left, 1), true
}

// joined is the share of all pairs of two columns' rows that have one value. Common values meet each other often; what is
// rare in both is taken to be spread evenly. Where the same was asked of both, what is left on one side has its match among what
// is left on the other.
func joined(a, b Column, find Lookup) float64 {
	if a.Asked > 0 && b.Asked > 0 {
		return min(paired(a, b)/max(a.Asked, b.Asked), 1)
	}
	return min(paired(a, b)*crowding(a, b, find), 1)
}

// joinable is the share of a column's rows that are not null. Those of a unique column count among its distinct values already.
func (c Column) joinable() float64 {
	if c.Stats == nil || c.Unique {
		return 1
	}
	return max(1-c.Stats.NullFraction, 1/max(c.Rows, 1))
}

func paired(a, b Column) float64 {
	even := 1 / max(Distinct(a), Distinct(b), 1)
	x, y := a.Stats, b.Stats
	if a.Unique || b.Unique || x == nil || y == nil || x.N == 0 || y.N == 0 || x.Common.Phys() != y.Common.Phys() || a.Of == b.Of {
		return even * a.joinable() * b.joinable()
	}
	first, second := ordered(x), ordered(y)
	compare := kernel.Comparer(x.Common.Type, 0)
	both, metX, metY := 0.0, 0.0, 0.0
	for len(first) > 0 && len(second) > 0 {
		i, j := first[0], second[0]
		order := compare(x.Common, i, y.Common, j)
		if order == 0 {
			both += x.Frequencies[i] * y.Frequencies[j]
			metX, metY = metX+x.Frequencies[i], metY+y.Frequencies[j]
		}
		if order <= 0 {
			first = first[1:]
		}
		if order >= 0 {
			second = second[1:]
		}
	}
	return min(both+max(1-x.NullFraction-metX, 0)*max(1-y.NullFraction-metY, 0)*even, 1)
}

// ordered are the places of the common values in their order.
func ordered(s *stat.Column) []int {
	places, compare := make([]int, s.N), kernel.Comparer(s.Common.Type, 0)
	for i := range places {
		places[i] = i
	}
	slices.SortFunc(places, func(i, j int) int { return compare(s.Common, i, s.Common, j) })
	return places
}

// Before is the share of one column's rows that come before the least value of another, or with desc before its largest. It is 0
// where that is not known.
func Before(own, other expr.Expr, desc bool, find Lookup) float64 {
	var known [2]Column
	for i, e := range []expr.Expr{own, other} {
		c, ok := column(e)
		if !ok {
			return 0
		}
		if known[i], _ = find(c.ID); known[i].Stats == nil || known[i].Stats.B < 2 || known[i].Part {
			return 0
		}
	}
	s := known[1].Stats
	values, at, op, way := s.Bounds, 0, "<", 1
	if desc {
		at, op, way = s.B-1, ">", -1
	}
	compare := kernel.Comparer(values.Type, 0)
	for i := range s.N { // the bounds leave common values out
		if way*compare(s.Common, i, values, at) < 0 {
			values, at = s.Common, i
		}
	}
	end := likeColumn(&expr.Const{Typing: expr.Of(values.Type), Value: vector.NewConst(values, at)}, known[0].Stats)
	if end.T.Root() != known[0].Stats.Bounds.Type.Root() {
		return 0
	}
	share := ranged(known[0], op, end.Value)
	if share < 1/float64(known[1].Stats.B) { // the ends of a sample are not those of the column
		return 0
	}
	return share
}
