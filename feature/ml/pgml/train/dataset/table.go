// Package dataset holds a relation in memory, splits it, and fits and applies the preprocessing of its columns.
package dataset

import (
	"math"
	"slices"

	"datapunk/feature/ml/pgml/learn"
	"datapunk/feature/ml/pgml/model"
	"datapunk/internal/pgerr"
)

// Column has the raw values of a column. Null is NaN.
type Column struct {
	Name string
	Kind model.Kind
	Rule Rule
	// Values has a list for each element of an array, and otherwise one. Those of a Category or Text are positions in Terms.
	Values [][]float64
	Terms  []string
}

// Numeric reports whether the values are numbers.
func (c *Column) Numeric() bool { return c.Kind == model.Number || c.Kind == model.Array }

func (c *Column) term(code float64) string {
	if math.IsNaN(code) {
		return model.NullTerm
	}
	return c.Terms[int(code)]
}

// counts returns how many rows have each value of a Category or Text.
func (c *Column) counts() map[string]int {
	counts := map[string]int{}
	for _, code := range c.Values[0] {
		counts[c.term(code)]++
	}
	return counts
}

// Table is some rows of a relation.
type Table struct {
	Rows    int
	Columns []Column  // without the label
	Y       []float64 // the targets, or positions in Classes; nil without a label
	Classes []string
}

// derive returns a table with each list of values converted.
func (t Table) derive(rows int, convert func([]float64) []float64) Table {
	t.Rows, t.Columns = rows, slices.Clone(t.Columns)
	for n, c := range t.Columns {
		t.Columns[n].Values = make([][]float64, len(c.Values))
		for j, values := range c.Values {
			t.Columns[n].Values[j] = convert(values)
		}
	}
	if t.Y != nil {
		t.Y = convert(t.Y)
	}
	return t
}

// Slice returns a range of rows, which shares the table's memory.
func (t Table) Slice(from, to int) Table {
	return t.derive(to-from, func(values []float64) []float64 { return values[from:to] })
}

// Fold returns one of the splits of a cross-validation. The rows of each class are dealt out in turn.
func (t Table) Fold(e *learn.Env, fold, folds int) (train, test Table, err error) {
	width := 4
	for _, c := range t.Columns {
		width += len(c.Values)
	}
	if err := e.Reserve(8 * width * t.Rows); err != nil {
		return train, test, err
	}
	turn := make([]int, len(t.Classes)+1)
	for i := range t.Rows {
		if t.Classes != nil {
			turn[t.class(i)+1]++
		}
	}
	for k := range t.Classes {
		turn[k+1] += turn[k]
	}
	var kept, held []int
	for i := range t.Rows {
		if turn[t.class(i)]++; turn[t.class(i)]%folds == fold {
			held = append(held, i)
		} else {
			kept = append(kept, i)
		}
	}
	return t.pick(kept), t.pick(held), nil
}

func (t Table) class(row int) int {
	if t.Classes == nil {
		return 0
	}
	return int(t.Y[row])
}

func (t Table) pick(rows []int) Table {
	return t.derive(len(rows), func(values []float64) []float64 {
		picked := make([]float64, len(rows))
		for i, row := range rows {
			picked[i] = values[row]
		}
		return picked
	})
}

func invalid(format string, args ...any) *pgerr.Error {
	return pgerr.Newf(pgerr.InvalidParameterValue, format, args...)
}
