package connector

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"datapunk/ext"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// Range is an inclusive range of integers.
type Range struct{ Low, High int64 }

// Everything is the range without bounds.
var Everything = Range{math.MinInt64, math.MaxInt64}

// Contains reports whether n is in the range.
func (r Range) Contains(n int64) bool { return r.Low <= n && n <= r.High }

// Bounds returns the values of an integer or timestamptz metadata column that a scan's conditions allow. Times are in Unix microseconds.
func Bounds(env *function.Env, r fdw.Request, metadata string) Range {
	bounds := Everything
	for _, c := range r.Conditions {
		if column := r.Table.Columns[c.Column]; Text(column.Options, "metadata") != metadata || !bounded(column) {
			continue
		}
		value := ext.RowOf(env.Format, []*vector.Vector{c.Value}, 0)[0]
		if t, ok := value.(time.Time); ok && t.Year() < 10000 {
			value = t.UnixMicro()
		}
		n, ok := value.(int64)
		if !ok {
			continue
		}
		switch c.Op { // an overflow only widens the range
		case "=":
			bounds = Range{max(bounds.Low, n), min(bounds.High, n)}
		case ">":
			bounds.Low = max(bounds.Low, n+1)
		case ">=":
			bounds.Low = max(bounds.Low, n)
		case "<":
			bounds.High = min(bounds.High, n-1)
		case "<=":
			bounds.High = min(bounds.High, n)
		}
	}
	return bounds
}

// bounded reports whether a column has a number or time exactly as the source does. A type modifier may round it.
func bounded(c fdw.Column) bool {
	return c.Mod < 0 && slices.Contains([]*types.Type{types.Int2, types.Int4, types.Int8, types.Timestamptz}, c.Type)
}

// ExplainBounds implements fdw.Filterer.ExplainScan for a wrapper that calls Bounds for some metadata.
func ExplainBounds(r fdw.Request, metadata ...string) []fdw.Property {
	return ExplainConditions(r, func(c fdw.Condition) string {
		switch column := r.Table.Columns[c.Column]; {
		case !slices.Contains(metadata, Text(column.Options, "metadata")):
			return "the source seeks only by " + strings.Join(metadata, ", ")
		case !bounded(column):
			return "the column is not a plain integer or timestamptz"
		case column.Type == types.Timestamptz && c.Op[0] == '<':
			return "timestamps need not ascend"
		}
		return ""
	})
}

// ExplainConditions lists a scan's conditions for EXPLAIN. whyNot returns "" for one that is pushed down.
func ExplainConditions(r fdw.Request, whyNot func(fdw.Condition) string) (lines []fdw.Property) {
	var pushed, local []string
	for _, c := range r.Conditions {
		text := fmt.Sprintf("%s %s ?", r.Table.Columns[c.Column].Name, c.Op)
		if reason := whyNot(c); reason == "" {
			pushed = append(pushed, text)
		} else {
			local = append(local, text+" ("+reason+")")
		}
	}
	if pushed != nil {
		lines = append(lines, fdw.Property{Name: "Pushed Down", Value: strings.Join(pushed, ", ")})
	}
	if local != nil {
		lines = append(lines, fdw.Property{Name: "Not Pushed Down", Value: strings.Join(local, "; ")})
	}
	return lines
}
