package parquet

import (
	"slices"

	"datapunk/ingest/format"
	"datapunk/types/vector"
)

// chosen reads the columns that conditions look at first, and of the others only the values of rows that meet them, unless most do.
type chosen struct {
	tests   []test
	all     []*vector.Vector // the columns with all rows
	rows    []int32          // those that are wanted
	wanted  []bool           // by row
	indexed []*chunkReader   // by column: the reader, if it has left the batch as dictionary indexes
}

// test is a condition on a column that is asked for.
type test struct {
	place int
	met   func(v *vector.Vector, i int) bool
	of    *vector.Vector // the dictionary
	known []uint8        // by its codes: 0, or one more than how many rows are kept of one with the code
}

// keep drops the rows that do not meet the condition. It tests each code once.
func (t *test) keep(v *vector.Vector, indexed *chunkReader, rows []int32) []int32 {
	if indexed == nil {
		return slices.DeleteFunc(rows, func(i int32) bool { return !t.met(v, int(i)) })
	}
	d, codes := indexed.dictionary, indexed.at
	if d != t.of {
		t.of, t.known = d, make([]uint8, indexed.size+1)
	}
	n, known := 0, t.known
	for _, i := range rows {
		k := &known[codes[i]]
		if *k == 0 {
			if *k = 1; t.met(d, int(codes[i])) {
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
	c.indexed = make([]*chunkReader, len(columns))
	for _, column := range columns {
		c.all = append(c.all, vector.New(t.columns[column].Type, 1))
	}
}

// read reads the next n rows and keeps those that are wanted.
func (c *chosen) read(columns []reader, out []*vector.Vector, n int) (_ int, err error) {
	c.rows = append(c.rows[:0], vector.Sequence(nil, n)...)
	done := make([]bool, len(columns))
	for i := range c.tests {
		t := &c.tests[i]
		if !done[t.place] {
			if err := c.load(t.place, columns[t.place], n, nil); err != nil {
				return 0, err
			}
		}
		c.rows, done[t.place] = t.keep(c.all[t.place], c.indexed[t.place], c.rows), true
	}
	if 2*len(c.rows) > n {
		c.rows = append(c.rows[:0], vector.Sequence(nil, n)...)
	}
	c.wanted = slices.Grow(c.wanted[:0], n)[:n]
	clear(c.wanted)
	for _, i := range c.rows {
		c.wanted[i] = true
	}
	for place, column := range columns {
		if done[place] {
			c.emit(place, out[place])
		} else if len(c.rows) == n {
			err = column.read(out[place], n)
		} else if err = c.load(place, column, n, c.wanted); err == nil {
			c.emit(place, out[place])
		}
		if err != nil {
			return 0, err
		}
	}
	return len(c.rows), nil
}

// load reads a column into c.all or c.indexed. It may omit the values of rows that are not wanted.
func (c *chosen) load(place int, column reader, n int, wanted []bool) error {
	v := c.all[place]
	v.Init(v.Type, n)
	f, flat := column.(*chunkReader)
	if !flat {
		return column.read(v, n)
	}
	f.wanted = wanted
	indexed, err := f.fillOrIndex(v, n)
	if f.wanted, c.indexed[place] = nil, nil; indexed {
		c.indexed[place] = f
	}
	return f.of.wrap(err)
}

// emit copies the wanted rows of a loaded column.
func (c *chosen) emit(place int, out *vector.Vector) {
	switch f := c.indexed[place]; {
	case len(c.rows) == 0: // out is used for the next batch, and must not keep this one's dictionary
	case f == nil:
		out.Take(c.all[place], c.rows, false)
	default:
		for k, i := range c.rows {
			f.at[k] = f.at[i]
		}
		f.materialize(out, f.at[:len(c.rows)])
	}
}
