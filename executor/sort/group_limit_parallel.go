package sort

import (
	"slices"
	"sync"

	"datapunk/executor/op"
	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/vector"
)

// readGroupLimit reads the input, and passes to the sorter only the rows that may be among the first of their groups.
// In a parallel plan each worker filters its own morsels.
func (s *Sort) readGroupLimit() error {
	if in, ok := s.in.(op.Splittable); ok && s.node.ParallelFilter && s.env.RunsToCompletion {
		parts, err := in.Split(op.SplitRequest{Cost: s.node.Est.SharedWork()})
		if err != nil {
			return err
		}
		if parts != nil {
			return s.readGroupLimitParallel(in, parts)
		}
	}
	w := &groupLimitWorker{sort: s, filter: newGroupLimitFilter(s, s.types, s.sorter.Add)}
	defer w.filter.memory.Close()
	if err := op.Drain(s.in, w.add); err != nil {
		return err
	}
	return w.filter.flush()
}

// readGroupLimitParallel filters the input on parallel workers, which add the surviving rows to the shared sorter in
// any order. To keep the sort stable, it appends the number of each row's morsel as a last sort key.
func (s *Sort) readGroupLimitParallel(in op.Splittable, parts *op.Morsels) error {
	t := s.sorter
	t.positions, t.keys = append(slices.Clip(t.positions), len(t.types)), append(slices.Clip(t.keys), NewKey(types.Int4, 0, false, false))
	t.types, t.rows.Cols = append(slices.Clip(t.types), types.Int4), append(t.rows.Cols, vector.New(types.Int4, 1))
	var adding sync.Mutex
	emit := func(cols []*vector.Vector, sel []int32) error {
		adding.Lock()
		defer adding.Unlock()
		return t.Add(cols, sel)
	}
	var filters []*groupLimitFilter
	defer func() {
		for _, f := range filters {
			f.memory.Close()
		}
	}()
	err := parts.Run(s.env, func(env *op.Env) (op.Worker, error) {
		from, err := in.Clone(env)
		if err != nil {
			return nil, err
		}
		clone, err := New(env, s.node, from)
		if err != nil {
			return nil, err
		}
		f := newGroupLimitFilter(clone, t.types, emit)
		filters = append(filters, f)
		return &groupLimitWorker{sort: clone, filter: f, from: from}, nil
	})
	for _, f := range filters {
		if err == nil {
			err = f.flush()
		}
	}
	return err
}

// groupLimitWorker feeds rows to a groupLimitFilter.
type groupLimitWorker struct {
	sort   *Sort // computes the keys
	filter *groupLimitFilter
	from   op.Clone       // nil in a serial sort
	morsel *vector.Vector // the current morsel's number, as a constant column
}

// Do implements op.Worker.
func (w *groupLimitWorker) Do(number int, morsel kv.Span) error {
	w.morsel = vector.Value(types.Int4, int32(number))
	w.from.StartMorsel(morsel)
	return op.Drain(w.from, w.add)
}

// Close implements op.Worker.
func (w *groupLimitWorker) Close() { w.from.Close() }

func (w *groupLimitWorker) add(b *vector.Batch) error {
	cols, sel, err := w.sort.columns(b)
	if err != nil {
		return err
	}
	if w.from != nil {
		cols = append(cols, w.morsel)
	}
	return w.filter.add(cols, b.N, sel)
}
