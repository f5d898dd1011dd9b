package branch

import (
	"slices"

	"datapunk/executor/table"
	"datapunk/internal/budget"
)

// renumbering translates the row numbers of a table without a primary key across a rewrite, which keeps the order of the rows but
// closes the gaps between their numbers. The zero value changes none.
type renumbering struct{ before, after []uint64 }

func (n renumbering) of(number uint64) uint64 {
	if i, found := slices.BinarySearch(n.before, number); found {
		return n.after[i]
	}
	return number
}

// renumber sets w.numbers if the DDL has rewritten our table.
func (w *tableWriter) renumber() error {
	if w.ours == nil || len(w.keys) > 0 || w.replaces || w.target.Storage == w.ours.Desc.Storage {
		return nil
	}
	now, err := w.r.open(w.r.working())
	if err != nil {
		return err
	}
	if layout, _ := table.Layout(w.target, now.catalog); layout != nil && w.target.Compressed() {
		return errState("cannot merge changes to the rows of table %s, which has no primary key, together with its compression", w.tableMerge.name).
			WithHint("Give it the same storage parameters and columns on this branch first.")
	}
	rewritten, err := w.r.openTable(now, w.target)
	if err != nil {
		return err
	}
	var memory budget.Growth
	for numbers, t := range map[*[]uint64]*tableState{&w.numbers.before: w.ours, &w.numbers.after: rewritten} {
		for c, err := range w.r.newPair(t, nil).all() {
			if err == nil {
				err = memory.Add(16)
			}
			if err != nil {
				return err
			}
			*numbers = append(*numbers, c.number)
		}
	}
	if len(w.numbers.before) != len(w.numbers.after) {
		return errState("cannot merge table %s because its rows were changed by the DDL", w.tableMerge.name)
	}
	return nil
}
