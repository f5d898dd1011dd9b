package parquet

import (
	"slices"

	"datapunk/ingest/format"
	"datapunk/types/vector"
)

// chosen reads the columns that conditions look at first, and of the others only the values of rows that meet them, unless most do.
type chosen struct {
	tests  []test
	all    []*vector.Vector // the columns with all rows
	rows   []int32          // those that are wanted
	wanted []bool           // by row
}

// test is a condition on a column that is asked for.
type test struct {
	place int
	met   func(v *vector.Vector, i int) bool
	of    *vector.Dictionary
	known []uint8 // by its codes: 0, or one more than how many rows are kept of one with the code
}

// choosy is a reader that can leave out the values of rows that are not wanted.
type choosy interface{ want(rows []bool) }

// keep drops the rows that do not meet the condition. It tests each code once.
func (t *test) keep(v *vector.Vector, rows []int32) []int32 {
	d, codes := v.Codes()
	if d == nil {
		return slices.DeleteFunc(rows, func(i int32) bool { return !t.met(v, int(i)) })
	}
	if d != t.of {
		t.of, t.known = d, make([]uint8, d.Len)
	}
	n, known := 0, t.known
	for _, i := range rows {
		k := &known[codes[i]]
		if *k == 0 {
			if *k = 1; t.met(v, int(i)) {
				*k = 2
			}
		}
		rows[n] = i
		n += int(*k) - 1
	}
	return rows[:n]
}

func (c *chosen) prepare(t *table, columns []int, conditions []format.Condition) {
	for _, condition := range conditions {
		if place := slices.Index(columns, condition.Column); place >= 0 {
			c.tests = append(c.tests, test{place: place, met: condition.Test()})
		}
	}
	if len(c.tests) == 0 {
		return
	}
	for _, column := range columns {
		c.all = append(c.all, vector.New(t.columns[column].Type, 1))
	}
}

// read reads the next n rows and keeps those that are wanted.
func (c *chosen) read(columns []reader, out []*vector.Vector, n int) (int, error) {
	c.rows = append(c.rows[:0], vector.Sequence(nil, n)...)
	done := make([]bool, len(columns))
	for i := range c.tests {
		t := &c.tests[i]
		v := c.all[t.place]
		if !done[t.place] {
			v.Init(v.Type, n)
			if err := columns[t.place].read(v, n); err != nil {
				return 0, err
			}
			done[t.place] = true
		}
		c.rows = t.keep(v, c.rows)
	}
	few := 2*len(c.rows) <= n
	if !few {
		c.rows = append(c.rows[:0], vector.Sequence(nil, n)...)
	}
	c.wanted = slices.Grow(c.wanted[:0], n)[:n]
	clear(c.wanted)
	for _, i := range c.rows {
		c.wanted[i] = true
	}
	for place, column := range columns {
		v := c.all[place]
		if !done[place] {
			if l, ok := column.(choosy); ok {
				l.want(c.wanted)
			}
			if !few {
				if err := column.read(out[place], n); err != nil {
					return 0, err
				}
				continue
			}
			v.Init(v.Type, n)
			if err := column.read(v, n); err != nil {
				return 0, err
			}
		}
		if len(c.rows) > 0 { // otherwise out is used for the next batch, and must not keep this one's dictionary
			out[place].Take(v, c.rows, false)
		}
	}
	return len(c.rows), nil
}
