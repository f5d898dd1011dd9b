package agg

import (
	"slices"

	"datapunk/executor/hash"
	"datapunk/executor/spill"
	"datapunk/internal/optimization"
	"datapunk/sql/function"
	"datapunk/types/vector"
)

// modeCounter finds the most frequent value of each group by counting in a hash table. If memory fills up, the rows go
// to an external sort instead.
type modeCounter struct {
	space   *spill.Space
	memory  *spill.Memory
	g       function.Aggregator
	grouped bool
	table   *hash.Table  // of groups, if grouped is set, and values
	counts  []int64      // by row of table
	sorted  *sortedInput // has all rows, once memory is full

	group vector.Vector
	found []int32
}

// countsMode reports whether a call is mode() of values that look alike if they are equal.
func countsMode(c *call) bool {
	return c.node.Func.IsBuiltin() && c.node.Func.Name == "mode" && !hasEqualVariants(c.node.Args[0]) && c.run.Env.Uses(optimization.HashedDistinct)
}

func newModeCounter(space *spill.Space, c *call, g function.Aggregator, grouped bool) *modeCounter {
	return &modeCounter{space: space, memory: space.Sorting(), g: g, grouped: grouped, table: hash.New(c.columns(grouped))}
}

func (m *modeCounter) add(c *call, b *vector.Batch, groups, sel []int32) error {
	r := argRows{groups: groups, sel: sel, args: c.vals, n: b.N}.notNull()
	if len(r.sel) == 0 {
		return nil
	}
	if m.sorted != nil {
		return m.sorted.put(c, r)
	}
	m.found = m.table.Groups(r.row(m.grouped, &m.group), r.n, r.sel, m.found)
	m.counts = append(m.counts, make([]int64, m.table.Len()-len(m.counts))...)
	for _, row := range m.found {
		m.counts[row]++
	}
	if size := m.table.Size() + int64(8*cap(m.counts)); !m.memory.Full(len(m.counts), size) {
		return m.memory.Hold(size)
	}
	return m.startSorting(c)
}

// startSorting passes each value to a sort as often as it was counted, and frees the table.
func (m *modeCounter) startSorting(c *call) error {
	m.sorted = newSortedInput(m.space, c, m.g, m.grouped)
	m.memory.Close()
	var rows []int32
	for row, count := range m.counts {
		for range count {
			if rows = append(rows, int32(row)); len(rows) == vector.Size {
				if err := m.each(c, rows, func(r argRows) error { return m.sorted.put(c, r) }); err != nil {
					return err
				}
				rows = rows[:0]
			}
		}
	}
	err := m.each(c, rows, func(r argRows) error { return m.sorted.put(c, r) })
	m.table, m.counts = nil, nil
	return err
}

// each passes copies of some rows of the table to fn, in batches of bounded size.
func (m *modeCounter) each(c *call, rows []int32, fn func(argRows) error) error {
	keys := m.table.Keys
	for len(rows) > 0 {
		n := vector.Within(vector.MaxBytes, keys.Cols, rows[:min(len(rows), vector.Size)])
		b := keys.Like()
		b.AppendRows(keys.Cols, rows[:n])
		r := argRows{groups: make([]int32, n), sel: vector.Sequence(nil, n), args: b.Cols[len(b.Cols)-1:], n: n}
		if m.grouped {
			copy(r.groups, vector.Of[int32](b.Cols[0]))
		}
		if err := fn(r); err != nil {
			return err
		}
		if err := c.run.Env.Interrupt(); err != nil {
			return err
		}
		rows = rows[n:]
	}
	return nil
}

// finish passes only the result of each group to the aggregate: the most frequent value that sorts first.
func (m *modeCounter) finish(c *call, g function.Aggregator, fed func() error) error {
	defer m.close()
	if m.sorted != nil {
		return m.sorted.finish(c, g, fed)
	}
	cols := m.table.Keys.Cols
	values, key := cols[len(cols)-1], &c.order[0]
	var best []int32 // by group: a row of the table, or -1
	for row, count := range m.counts {
		group := 0
		if m.grouped {
			group = int(vector.Of[int32](cols[0])[row])
		}
		for len(best) <= group {
			best = append(best, -1)
		}
		if b := best[group]; b < 0 || count > m.counts[b] || count == m.counts[b] && key.Between(values, row, values, int(b)) < 0 {
			best[group] = int32(row)
		}
	}
	return m.each(c, slices.DeleteFunc(best, func(row int32) bool { return row < 0 }), func(r argRows) error {
		if err := g.Add(r.groups, r.args, r.sel); err != nil {
			return vector.WithoutRow(err)
		}
		return fed()
	})
}

func (m *modeCounter) close() {
	if m.sorted != nil {
		m.sorted.close()
	}
	m.table, m.counts, m.sorted = nil, nil, nil
	m.memory.Close()
}
