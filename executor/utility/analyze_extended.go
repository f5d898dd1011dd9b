package utility

import (
	"cmp"
	"math"
	"math/bits"
	"slices"

	"datapunk/catalog/desc"
	"datapunk/internal/sliceutil"
	"datapunk/types"
	"datapunk/types/array"
	"datapunk/types/kernel"
	"datapunk/types/vector"
)

// multivariate holds the columns of an extended statistics object, dictionary-encoded in value order, so that
// combinations of values compare as integers.
type multivariate struct {
	*sample
	codes     [][]int32   // by column of the object, then row
	frequency [][]float64 // by column and code, the value's fraction of the sample
}

// extended computes the kinds of statistics that an object asks for: n-distinct counts, functional dependencies and MCV
// lists.
func (s *sample) extended(o *desc.StatisticsObject, of func(number int16) observed) desc.ExtendedStatistics {
	out := desc.ExtendedStatistics{Object: o.OID, Columns: o.Numbers()}
	g := &multivariate{sample: s}
	list := make([]observed, len(out.Columns))
	for i, c := range out.Columns {
		list[i] = of(c)
		g.encodeColumn(list[i].values, list[i].typ, list[i].collation)
	}
	for _, kind := range o.Kinds {
		switch kind {
		case 'd':
			g.eachSubset(2, func(places []int) {
				out.Distinct = append(out.Distinct, desc.Together{Columns: pick(out.Columns, places), Value: g.distinct(places)})
			})
		case 'f':
			g.eachSubset(2, func(places []int) {
				for k := range places {
					order := append(slices.Delete(slices.Clone(places), k, k+1), places[k])
					if degree := g.degree(order); degree > 0 {
						out.Dependencies = append(out.Dependencies, desc.Together{Columns: pick(out.Columns, order), Value: degree})
					}
				}
			})
			slices.SortFunc(out.Dependencies, func(a, b desc.Together) int {
				return cmp.Or(len(a.Columns)-len(b.Columns), slices.Compare(a.Columns, b.Columns))
			})
		case 'm':
			out.Common = g.common(o, list)
		}
	}
	return out
}

func pick(columns []int16, places []int) []int16 {
	return sliceutil.Map(places, func(p int) int16 { return columns[p] })
}

// encodeColumn dictionary-encodes the next column. All nulls share one code.
func (g *multivariate) encodeColumn(v *vector.Vector, t *types.Type, collation types.OID) {
	rows := slices.Clone(vector.Sequence(nil, g.size))
	compare := kernel.Comparer(t, collation)
	order := func(a, b int32) int {
		switch x, y := v.Null(int(a)), v.Null(int(b)); {
		case x && y:
			return 0
		case x:
			return 1
		case y:
			return -1
		}
		return compare(v, int(a), v, int(b))
	}
	slices.SortFunc(rows, order)
	codes, share := make([]int32, len(rows)), []float64{}
	for i, r := range rows {
		if i == 0 || order(rows[i-1], r) != 0 {
			share = append(share, 0)
		}
		codes[r] = int32(len(share) - 1)
		share[len(share)-1]++
	}
	for i := range share {
		share[i] /= float64(len(rows))
	}
	g.codes, g.frequency = append(g.codes, codes), append(g.frequency, share)
}

// eachSubset calls fn for each set of at least least columns, smaller sets first.
func (g *multivariate) eachSubset(least int, fn func(places []int)) {
	n := len(g.codes)
	for size := least; size <= n; size++ {
		var sets [][]int
		for set := uint(1); set < 1<<n; set++ {
			if bits.OnesCount(set) != size {
				continue
			}
			var places []int
			for i := range n {
				if set&(1<<i) != 0 {
					places = append(places, i)
				}
			}
			sets = append(sets, places)
		}
		slices.SortFunc(sets, slices.Compare)
		for _, places := range sets {
			fn(places)
		}
	}
}

func (g *multivariate) compare(places []int, a, b int32) int {
	for _, p := range places {
		if d := g.codes[p][a] - g.codes[p][b]; d != 0 {
			return int(d)
		}
	}
	return 0
}

// sorted returns the rows sorted by some columns, and the runs of equal ones.
func (g *multivariate) sorted(places []int) (rows []int32, groups []group) {
	rows = slices.Clone(vector.Sequence(nil, g.size))
	slices.SortFunc(rows, func(a, b int32) int { return g.compare(places, a, b) })
	for i, r := range rows {
		if i > 0 && g.compare(places, rows[i-1], r) == 0 {
			groups[len(groups)-1].n++
		} else {
			groups = append(groups, group{i, 1})
		}
	}
	return rows, groups
}

// distinct estimates the table's number of distinct combinations, like sample.distinct.
func (g *multivariate) distinct(places []int) float64 {
	_, groups := g.sorted(places)
	once := 0.0
	for _, x := range groups {
		if x.n == 1 {
			once++
		}
	}
	n, d, total := float64(g.size), float64(len(groups)), float64(g.rows)
	return math.Floor(min(max(n*d/(n-once+once*n/total), d), total) + 0.5)
}

// degree returns the degree of a functional dependency: the fraction of sampled rows in which the values of the other
// columns in places determine the value of the last one.
func (g *multivariate) degree(places []int) float64 {
	rows, groups := g.sorted(places[:len(places)-1])
	last, support := g.codes[places[len(places)-1]], 0
	for _, x := range groups {
		one := true
		for _, r := range rows[x.first : x.first+x.n] {
			one = one && last[r] == last[rows[x.first]]
		}
		if one {
			support += x.n
		}
	}
	return float64(support) / float64(len(rows))
}

// common returns the multivariate MCV list: the combinations that are frequent enough for a reliable estimate
// (PostgreSQL's get_mincount_for_mcv_list, after Cochran, 1977).
func (g *multivariate) common(o *desc.StatisticsObject, list []observed) *desc.CommonLists {
	places := make([]int, len(list))
	for i := range places {
		places[i] = i
	}
	rows, groups := g.sorted(places)
	slices.SortStableFunc(groups, func(a, b group) int { return b.n - a.n })
	n, total, least := float64(len(rows)), float64(g.rows), 0.0
	if d := total - n + 0.04*n*(total-1); d > 0 {
		least = n * (total - n) / d
	}
	most := 0
	for _, c := range list {
		most = max(most, c.target)
	}
	if o.Target != nil && *o.Target >= 0 {
		most = int(*o.Target)
	}
	groups = groups[:min(len(groups), most)]
	if i := slices.IndexFunc(groups, func(x group) bool { return float64(x.n) < least }); i >= 0 {
		groups = groups[:i]
	}
	if len(groups) == 0 {
		return nil
	}
	out := &desc.CommonLists{}
	first := make([]int32, len(groups))
	for i, x := range groups {
		first[i] = rows[x.first]
		base := 1.0
		for _, p := range places {
			base *= g.frequency[p][g.codes[p][first[i]]]
		}
		out.Frequencies, out.Base = append(out.Frequencies, float64(x.n)/n), append(out.Base, base)
	}
	for _, c := range list {
		out.Values = append(out.Values, array.Append(nil, c.typ.OID, []array.Dim{{Length: int32(len(first)), Lower: 1}}, c.values, first))
	}
	return out
}
