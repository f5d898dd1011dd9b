// Package sort implements in-memory, external, top-N and incremental sorts, and the merge of sorted inputs.
//
// Rows in memory are radix sorted by abbreviated keys, with full comparisons only for ties; large inputs are first
// partitioned by a sample sort. Rows that exceed the memory budget are written as sorted runs, which a tree of losers
// merges.
//
// Invariants:
//
//	R1  The sort is stable, also when it spills: runs are written and merged in input order.
//	R2  An operator exceeds its memory by at most one batch. With a limit, it keeps only the rows that can still be
//	    among the first.
//	R3  Large values other than keys are written once, out of line, and only references to them are sorted.
package sort

import (
	"slices"

	"datapunk/executor/flow"
	"datapunk/executor/op"
	"datapunk/executor/spill"
	"datapunk/internal/budget"
	"datapunk/internal/optimization"
	"datapunk/internal/sliceutil"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/types"
	"datapunk/types/vector"
)

// Sort is the sort operator. It reads its input into a Sorter, which spills if necessary. Under a LIMIT it keeps only
// the top N rows, and if the input is sorted by a prefix of the keys it sorts incrementally.
type Sort struct {
	env         *op.Env
	in          op.Operator
	width       int
	types       []*types.Type // input columns, then computed keys
	cols        []*vector.Vector
	exprs       []*eval.Eval // of computed keys
	keys        []Key
	positions   []int
	top         *eval.Eval
	skip        *eval.Eval
	sorter      *Sorter
	spare       *vector.Batch    // the previous run's row buffer, for reuse; or nil
	incremental *incrementalSort // nil: the whole input is sorted at once
	node        *plan.Sort
	usage       budget.Usage
	out         vector.Batch
	large       *spill.OutOfLine // file that holds large non-key values, or nil
	unread      []int32          // rows of out that are still to be gathered
	gathered    *vector.Batch    // nil until it is needed
}

// New compiles the node's sort keys and returns a Sort over in.
func New(env *op.Env, node *plan.Sort, in op.Operator) (*Sort, error) {
	s := &Sort{env: env, in: in, node: node, width: len(node.Input.Output())}
	layout := plan.Layout(node.Input.Output())
	s.types = sliceutil.Map(node.Input.Output(), func(c plan.Column) *types.Type { return c.T })
	for _, k := range node.Keys {
		key := KeyOf(env, k.Expr, k.Desc, k.NullsFirst)
		if !env.Uses(optimization.AbbreviatedKeys) {
			key = Key{compare: key.compare, desc: key.desc, nullsFirst: key.nullsFirst}
		}
		s.keys = append(s.keys, key)
		if c, ok := k.Expr.(*expr.Column); ok {
			if place, ok := layout[c.ID]; ok {
				s.positions = append(s.positions, place)
				continue
			}
		}
		e, err := eval.Compile(k.Expr, layout, env.Env)
		if err != nil {
			return nil, err
		}
		s.positions = append(s.positions, len(s.types))
		s.exprs, s.types = append(s.exprs, e), append(s.types, k.Expr.Type())
	}
	bounds, err := op.Compile([]expr.Expr{node.Top, node.Skip}, nil, env)
	if err != nil {
		return nil, err
	}
	s.top, s.skip = bounds[0], bounds[1]
	if node.Presorted > 0 {
		s.incremental = &incrementalSort{keys: s.keys[:node.Presorted], places: s.positions[:node.Presorted]}
	}
	return s, nil
}

// Open reads and orders the input.
func (s *Sort) Open() error {
	s.close()
	limit, err := flow.Bound(s.top, "LIMIT")
	if err != nil {
		return err
	}
	skip, err := flow.Bound(s.skip, "OFFSET")
	if err != nil {
		return err
	}
	if limit >= 0 {
		if limit += max(skip, 0); limit < 0 || limit > 1<<40 {
			limit = -1 // so large that it is no limit
		}
	}
	s.sorter, s.spare = newSorter(s.env.Space, s.types, s.keys, s.positions, int(limit), s.spare), nil
	s.sorter.Interrupt = s.env.Interrupt
	if rows := min(s.node.Input.Estimate().Rows, 1<<30); s.incremental == nil && s.node.GroupLimit == nil && (limit < 0 || float64(4*limit) > rows) {
		s.sorter.Expected = int(rows)
	}
	if s.node.Cutoff != nil {
		if s.env.Cutoffs == nil {
			s.env.Cutoffs = map[*plan.TopNCutoff]*op.TopNCutoff{}
		}
		s.sorter.cutoff = &op.TopNCutoff{Rows: limit}
		s.env.Cutoffs[s.node.Cutoff] = s.sorter.cutoff
	}
	if s.env.Session != nil && s.incremental == nil {
		s.sorter.ReserveWorkers, s.sorter.Drained = s.reserveWorkers, s.env.RunsToCompletion
	}
	if err := s.in.Open(); err != nil {
		return err
	}
	if s.incremental != nil {
		s.incremental.begin(int(limit))
		return s.sortNextChunk()
	}
	if err := s.read(); err != nil {
		return err
	}
	s.in.Close()
	return s.finish()
}

// read passes all rows of the input to the sorter.
func (s *Sort) read() error {
	if f := s.node.GroupLimit; f != nil && s.keys[f.Keys].prefix != nil {
		return s.readGroupLimit()
	}
	var chunks op.Chunks
	return chunks.Drain(s.in, s.exprs, func(b *vector.Batch) error {
		cols, sel, err := s.columns(b)
		if err == nil {
			cols, err = s.storeLarge(cols, sel)
		}
		if err != nil {
			return err
		}
		return s.sorter.Add(cols, sel)
	})
}

// storeLarge writes large non-key values to a temporary file and returns the columns with short references in their
// place, so that sorting does not copy them. A top-N sort skips this, since it discards most rows.
func (s *Sort) storeLarge(cols []*vector.Vector, sel []int32) ([]*vector.Vector, error) {
	if s.large == nil && s.sorter.limit < 0 && s.env.Uses(optimization.SortByReference) &&
		slices.ContainsFunc(cols, func(v *vector.Vector) bool { return v.HeapBytes()+v.LentBytes() >= vector.Large }) {
		s.large = s.env.Space.NewOutOfLine(spill.Sort, s.types, s.positions)
	}
	if s.large == nil {
		return cols, nil
	}
	return s.large.Store(cols, sel)
}

// rowCost is the approximate cost of sorting per row, in planner cost units.
const rowCost = 0.5

// reserveWorkers reserves parallel workers for sorting the given number of rows. It gets none if they are too few.
func (s *Sort) reserveWorkers(rows int) (workers int, release func()) {
	_, workers, release = s.env.Session.ReserveWorkers(kv.Span{}, rowCost*float64(rows))
	return workers, release
}

// columns returns the columns of a batch, followed by the computed sort keys.
func (s *Sort) columns(b *vector.Batch) (cols []*vector.Vector, sel []int32, err error) {
	if err := s.env.Interrupt(); err != nil {
		return nil, nil, err
	}
	sel = b.Selection(nil)
	cols = append(s.cols[:0], b.Cols[:s.width]...)
	for _, e := range s.exprs {
		v, err := e.Run(b, sel)
		if err != nil {
			return nil, nil, vector.WithoutRow(err)
		}
		cols = append(cols, v)
	}
	s.cols = cols
	return cols, sel, nil
}

// finish sorts the rows once the whole input has been read.
func (s *Sort) finish() error {
	if err := s.sorter.Finish(); err != nil {
		return err
	}
	s.usage = budget.Usage{Kind: budget.Sort, Method: s.sorter.method(), Memory: s.sorter.memory.Peak(), Disk: s.sorter.disk}
	return nil
}

// method returns the sort method that EXPLAIN ANALYZE shows, under PostgreSQL's name for it.
func (s *Sorter) method() string {
	switch {
	case s.merge != nil:
		return "external merge"
	case s.cut:
		return "top-N heapsort"
	}
	return "quicksort"
}

// Next returns the rows in order.
func (s *Sort) Next(budget int) (*vector.Batch, error) {
	if s.sorter == nil {
		return nil, nil
	}
	if len(s.unread) > 0 {
		return s.gather(budget)
	}
	b, err := s.sorter.Next(budget)
	for b == nil && err == nil && s.incremental != nil && !s.incremental.ended {
		if err = s.sortNextChunk(); err == nil {
			b, err = s.sorter.Next(budget)
		}
	}
	if b == nil || err != nil {
		return nil, err
	}
	if s.incremental != nil {
		s.incremental.given(b.Rows())
	}
	s.out = vector.Batch{Cols: b.Cols[:s.width], N: b.N, Sel: b.Sel}
	if s.large.Used() || !slices.IsSorted(b.Sel) {
		s.unread = b.Selection(nil)
		return s.gather(budget)
	}
	return &s.out, nil
}

// gather copies the next unread rows into a batch in their sorted order, since an operator's selection must ascend (O5).
// It also reads back the large values that storeLarge had moved to a file.
func (s *Sort) gather(budget int) (b *vector.Batch, err error) {
	rows := s.unread[:min(budget, len(s.unread))]
	if s.large.Used() {
		if b, err = s.large.Load(s.env.Batches, s.out.Cols, rows); err != nil {
			return nil, err
		}
	} else {
		if s.gathered == nil {
			s.gathered = s.env.NewOutput(s.node.Input.Output())
		}
		b = s.gathered
		b.N = vector.Within(s.env.Batches.Limit(), s.out.Cols, rows)
		for c, v := range b.Cols {
			v.Init(s.out.Cols[c].Type, b.N)
			v.Gather(0, s.out.Cols[c], rows[:b.N])
		}
	}
	s.unread = s.unread[b.N:]
	return b, nil
}

// Usage implements op.Reporter.
func (s *Sort) Usage() budget.Usage { return s.usage }

// Close discards the rows.
func (s *Sort) Close() {
	s.in.Close()
	s.close()
}

func (s *Sort) close() {
	s.large.Close()
	s.large, s.unread = nil, nil
	if s.sorter != nil {
		if len(s.sorter.types) == len(s.types) {
			s.spare = s.sorter.spare()
		}
		s.sorter.Close()
		s.sorter = nil
	}
}
