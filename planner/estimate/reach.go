package estimate

import (
	"math"
	"slices"

	"datapunk/catalog/stat"
	"datapunk/sql/expr"
	"datapunk/types/vector"
)

// A calendar has two hundred years, and the sales that point to it have five. Whoever asks for one year of the calendar asks for one of those
// five: a fifth of the sales is left, and not a two hundredth.
//
// So where a column points to a short stretch of a key, conditions that pick a stretch of that key are taken to pick within it. Those are
// the conditions on columns that lie in the order of the key.

const (
	// shortReach is the share of a key's rows below which a stretch is short.
	shortReach = 0.5
	// aligned is how far a column has to follow the order of its table's rows.
	aligned = 0.95
)

// crowding is how many times as many rows of other meet each row that the conditions on key leave, as would if these were any rows.
func crowding(key, other Column, find Lookup) float64 {
	if !key.Unique {
		key, other = other, key
	}
	if !key.Unique || key.Of == other.Of || len(key.Given) == 0 || key.Asked > 0 || !inOrder(key.Stats) || other.Stats == nil || other.Part || key.Stats.B < 2 ||
		Distinct(other) >= shortReach*key.Rows {
		return 1
	}
	reach := max(stretch(key.Stats, other.Stats), Distinct(other)/key.Rows)
	if reach >= shortReach {
		return 1
	}
	picking := slices.DeleteFunc(key.alone(find), func(e expr.Expr) bool {
		return !expr.Mentions(e, func(id expr.ColumnID) bool {
			c, _ := find(id)
			return inOrder(c.Stats)
		})
	})
	return 1 / max(reach, All(picking, find))
}

func inOrder(s *stat.Column) bool { return s != nil && math.Abs(s.Correlation) >= aligned }

// stretch is the share of a key's values that lie between the least and the greatest of another column.
func stretch(key, other *stat.Column) float64 {
	least, most := 1.0, 0.0
	take := func(values *vector.Vector, i int) {
		at := before(key, vector.NewConst(values, i))
		least, most = min(least, at), max(most, at)
	}
	if other.B > 0 && other.Bounds.Type != key.Bounds.Type || other.N > 0 && other.Common.Type != key.Bounds.Type || other.B+other.N == 0 {
		return 1
	}
	if other.B > 0 {
		take(other.Bounds, 0)
		take(other.Bounds, other.B-1)
	}
	for i := range other.N {
		take(other.Common, i)
	}
	return most - least
}

// alone are the conditions under which a column's table is read, without those of joins.
func (c Column) alone(find Lookup) []expr.Expr {
	return slices.DeleteFunc(slices.Clone(c.Given), func(e expr.Expr) bool {
		return expr.Mentions(e, func(id expr.ColumnID) bool {
			k, _ := find(id)
			return k.Of != c.Of
		})
	})
}

// Kept is what is known of a column in so many rows that a query has made of its table, for a reader of those rows. Where conditions
// have left some of its values, only their number is.
func Kept(c Column, rows float64, find Lookup) Column {
	values := min(c.given(find), max(rows, 1))
	stats := stat.Column{Distinct: values}
	if c.Stats != nil && values >= Distinct(c) {
		stats = *c.Stats
		stats.Distinct = values
	} else if c.Stats != nil {
		stats.NullFraction, stats.Width = c.Stats.NullFraction, c.Stats.Width
	}
	return Column{Stats: &stats, Rows: rows, Part: true, Env: c.Env}
}
