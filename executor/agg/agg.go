// Package agg implements hash aggregation, and streaming aggregation of sorted input.
//
// When the groups fill the memory budget, no new groups are created. Rows of existing groups are still aggregated, and
// the others spill to hash partitions. After the groups in memory have been returned, each partition is aggregated in
// the same way. In parallel, each worker builds a partial aggregate (partial.go). DISTINCT calls and percentiles buffer
// their input outside the groups, and spill it separately (distinct_spill.go, percentile_spill.go). So do aggregates
// whose state grows with each row, once memory is full (collector.go).
//
// Invariants:
//
//	A1  All rows of a group are aggregated in one pass, in input order.
//	A2  Grouping expressions are evaluated once per row; those that are not plain columns spill with the row.
//	    Arguments are evaluated in the pass that aggregates the row.
//	A3  A grouping set without keys has one group, and never spills.
//	A4  If the input is sorted by some keys, groups are returned as soon as these change, unless rows have spilled.
package agg

import (
	"slices"

	"datapunk/executor/flow"
	"datapunk/executor/hash"
	"datapunk/executor/op"
	"datapunk/executor/sort"
	"datapunk/executor/spill"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// Aggregate is the aggregation operator. It builds one hash table for each grouping set, and returns groups in order of
// first appearance.
type Aggregate struct {
	env          *op.Env
	node         *plan.Aggregate
	in           op.Operator
	keys         []*eval.Eval
	dependent    []*eval.Eval
	calls        []*call
	width        int
	types        []*types.Type // of a spilled row: the input's columns, then computed keys and dependents
	positions    []int         // of the keys and dependent columns in a spilled row
	memory       *spill.Memory
	sets         []*groupingSet
	at           int                // index of the grouping set being returned
	row          int                // its next group
	readingSpill bool               // the groups built from the input have been returned
	stream       *stream            // nil unless the input is sorted by some keys
	unmerged     *unmergedGroups    // groups returned directly from workers' tables, or nil
	spillWorkers *flow.SpillWorkers // aggregate the spilled partitions, or nil
	resident     *residentGroups    // in-memory groups that spillWorkers start from, or nil
	isWorker     bool               // this is a worker of another Aggregate
	workers      int                // among which the input is divided, or 0
	out          *vector.Batch

	buckets, batches                 int
	disk                             int64
	bufferMeter                      *spill.Meter // usage of all input buffers, including the workers'; or nil
	partialMemory, spillWorkerMemory int64        // peak bytes held by workers
}

// call is one aggregate call.
type call struct {
	node      *expr.Aggregate
	args      []*eval.Eval
	direct    []*eval.Eval
	inSets    [][]*eval.Eval // direct arguments per grouping set; nil if there are none
	filter    *eval.Eval
	branches  *branches // set if the argument is a CASE that is aggregated by branch
	order     []sort.Key
	orders    []*eval.Eval
	orderArgs []int // for each of orders, the argument that is the same volatile expression, or -1
	run       function.Call
	vals      []*vector.Vector
	// The rows of the current batch that pass the FILTER clause, and their groups.
	rows, groups []int32
}

// New compiles the node's keys and aggregate calls, and returns an Aggregate over in.
func New(env *op.Env, node *plan.Aggregate, in op.Operator) (*Aggregate, error) {
	a := &Aggregate{env: env, node: node, in: in, width: len(node.Input.Output())}
	layout := plan.Layout(node.Input.Output())
	a.types = sliceutil.Map(node.Input.Output(), func(c plan.Column) *types.Type { return c.T })
	for _, e := range append(append([]expr.Expr(nil), node.Keys...), node.Dependent...) {
		if c, ok := e.(*expr.Column); ok {
			if place, ok := layout[c.ID]; ok {
				a.positions = append(a.positions, place)
				continue
			}
		}
		a.positions = append(a.positions, len(a.types))
		a.types = append(a.types, e.Type())
	}
	var err error
	if a.keys, err = op.Compile(node.Keys, layout, env); err != nil {
		return nil, err
	}
	if a.dependent, err = op.Compile(node.Dependent, layout, env); err != nil {
		return nil, err
	}
	for _, n := range node.Calls {
		c := &call{node: n, vals: make([]*vector.Vector, len(n.Args))}
		if n.Func.Impl == nil || n.Func.Impl.Agg == nil {
			return nil, pgerr.Unsupported("aggregate %s", n.Func.Signature())
		}
		if c.args, err = op.Compile(n.Args, layout, env); err != nil {
			return nil, err
		}
		if n.Filter != nil {
			if c.filter, err = eval.Compile(n.Filter, layout, env.Env); err != nil {
				return nil, err
			}
		}
		if c.branches, err = newBranches(n, layout, env); err != nil {
			return nil, err
		}
		var order []function.Order
		for _, o := range n.Order {
			e, err := eval.Compile(o.Expr, layout, env.Env)
			if err != nil {
				return nil, err
			}
			c.orders = append(c.orders, e)
			c.orderArgs = append(c.orderArgs, slices.IndexFunc(n.Args, func(a expr.Expr) bool { return eval.Volatile(a) && expr.Equal(a, o.Expr) }))
			c.order = append(c.order, sort.KeyOf(env, o.Expr, o.Desc, o.NullsFirst))
			order = append(order, function.Order{Desc: o.Desc, NullsFirst: o.NullsFirst})
		}
		if c.direct, err = op.Compile(n.Direct, layout, env); err != nil {
			return nil, err
		}
		c.run = function.Call{Func: n.Func, Return: n.T, Mod: n.M, Collation: n.C, Variadic: n.Variadic, Order: order, Env: env.Env.Env}
		for _, e := range append(append([]expr.Expr(nil), n.Direct...), n.Args...) {
			c.run.Args = append(c.run.Args, e.Type())
			if c.run.Collation == 0 {
				c.run.Collation = e.Collation()
			}
		}
		if c.inSets, err = directInSets(node, n, layout, env); err != nil {
			return nil, err
		}
		a.calls = append(a.calls, c)
	}
	a.out = env.NewOutput(a.node.Out)
	return a, nil
}

// newWorkerAggregate returns a second Aggregate for the same plan node, which a parallel worker of a runs over in.
func (a *Aggregate) newWorkerAggregate(env *op.Env, in op.Operator) (*Aggregate, error) {
	other, err := New(env, a.node, in)
	if err == nil {
		other.isWorker, other.bufferMeter = true, a.bufferMeter
	}
	return other, err
}

// Open reads and aggregates the whole input. If the input is sorted by grouping keys, it leaves the reading to Next.
func (a *Aggregate) Open() error {
	if err := a.begin(); err != nil {
		return err
	}
	if err := a.in.Open(); err != nil {
		return err
	}
	if a.stream = newStream(a.node); a.stream != nil {
		return nil // Next reads the input, since only it knows how many groups are wanted
	}
	if done, err := a.aggregateParallel(); err != nil {
		return err
	} else if !done {
		if err := op.Drain(a.in, a.read); err != nil {
			return err
		}
	}
	return a.done()
}

// begin creates the empty state of each grouping set.
func (a *Aggregate) begin() error {
	a.reclaim()
	a.memory = a.env.Space.HashingFor(a.node.ParallelPartial && a.env.RunsToCompletion && !a.isWorker)
	a.at, a.row, a.readingSpill, a.buckets, a.batches, a.disk, a.partialMemory, a.spillWorkerMemory = 0, 0, false, 0, 1, 0, 0, 0
	if !a.isWorker && len(a.keys) > 0 && slices.ContainsFunc(a.calls, (*call).needsBuffer) {
		a.bufferMeter = new(spill.Meter)
	}
	lists := a.node.Sets
	if lists == nil {
		all := make([]int, len(a.keys))
		for i := range all {
			all[i] = i
		}
		lists = [][]int{all}
	}
	grown := budget.Growth{Stop: a.env.Interrupt} // thousands of empty tables with many keys are large too
	for place, list := range lists {
		s, err := a.newSet(place, list)
		if err != nil {
			return err
		}
		a.sets = append(a.sets, s)
		if err := grown.Add(int(s.table.Size())); err != nil {
			return err
		}
	}
	return nil
}

// done finishes the grouping sets after the last input row has been read.
func (a *Aggregate) done() error {
	a.in.Close()
	for _, s := range a.sets {
		// A grouping set without keys has one group even if the input is empty.
		if len(s.keys) == 0 && s.groups == 0 {
			s.groups = 1
			for i, g := range s.aggs {
				g.Grow(1)
				if err := a.calls[i].empty(g, s); err != nil {
					return err
				}
			}
		}
		if err := a.finish(s, a.sets); err != nil {
			return err
		}
	}
	return nil
}

// empty passes the direct arguments, such as the 0.5 of percentile_cont(0.5), to an aggregate that has received no
// rows, since it must still validate them.
func (c *call) empty(g function.Aggregator, s *groupingSet) error {
	e, ok := g.(function.Expecter)
	if !ok {
		return nil
	}
	direct, err := constants(c.directIn(s))
	if err != nil {
		return err
	}
	return e.Empty(0, direct)
}

// constants evaluates an ordered-set aggregate's direct arguments when there is no input row to evaluate them on.
func constants(args []*eval.Eval) (direct []*vector.Vector, err error) {
	direct = make([]*vector.Vector, len(args))
	for i, d := range args {
		if direct[i], err = d.Value(); err != nil {
			return nil, err
		}
	}
	return direct, nil
}

// finish runs after the input, or one spilled partition, has been read. It feeds the aggregates of s the rows that were
// buffered for them, as for DISTINCT or ORDER BY calls. sets lists all grouping sets whose memory is charged.
func (a *Aggregate) finish(s *groupingSet, sets []*groupingSet) error {
	a.memory.Unclaim()
	fed := func() error {
		s.added++
		if err := a.memory.Hold(size(sets)); err != nil {
			return err
		}
		return a.env.Interrupt()
	}
	for i, c := range a.calls {
		var err error
		if k := s.deferred(i); k != nil {
			k.seen.close()
			err = k.sorter.Finish()
		} else if s.buffers[i] != nil {
			err = s.buffers[i].finish(c, s.aggs[i], fed)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// read groups one batch of the input.
func (a *Aggregate) read(b *vector.Batch) error {
	for rest := b.Selection(nil); len(rest) > 0; {
		sel := rest[:eval.Fit(eval.Fit(len(rest), a.keys...), a.dependent...)]
		keys, err := run(a.keys, b, sel)
		if err != nil {
			return err
		}
		if err := a.group(b, keys, sel); err != nil {
			return err
		}
		rest = rest[len(sel):]
	}
	return nil
}

// group aggregates input rows whose grouping keys have already been evaluated.
func (a *Aggregate) group(b *vector.Batch, keys []*vector.Vector, sel []int32) error {
	extra, err := run(a.dependent, b, sel)
	if err != nil {
		return err
	}
	row := b.Cols[:a.width:a.width]
	for i, p := range a.positions {
		if p >= a.width {
			if i < len(keys) {
				row = append(row, keys[i])
			} else {
				row = append(row, extra[i-len(keys)])
			}
		}
	}
	return a.addChunks(b, row, keys, extra, sel, a.sets)
}

// nextPartition aggregates the next spilled partition of s, and reports whether there was one.
func (a *Aggregate) nextPartition(s *groupingSet) (bool, error) {
	more, err := s.overflow.Next()
	if !more || err != nil {
		return false, err
	}
	if err := a.reset(s); err != nil {
		return false, err
	}
	return true, a.aggregatePartition(s)
}

// aggregatePartition aggregates the current spilled partition of s.
func (a *Aggregate) aggregatePartition(s *groupingSet) error {
	if err := a.regroup(s.overflow, []*groupingSet{s}); err != nil {
		return err
	}
	return a.finish(s, []*groupingSet{s})
}

// regroup reads the current spilled partition of from, and aggregates its rows into the given grouping sets.
func (a *Aggregate) regroup(from *hash.Overflow, sets []*groupingSet) error {
	vals := make([]*vector.Vector, len(a.positions))
	for {
		b, err := from.Read()
		if b == nil || err != nil {
			return err
		}
		for i, p := range a.positions {
			vals[i] = b.Cols[p]
		}
		if err := a.addChunks(b, b.Cols, vals[:len(a.keys)], vals[len(a.keys):], vector.Sequence(nil, b.N), sets); err != nil {
			return err
		}
	}
}

// addChunks adds rows in chunks that are small enough for the memory limit to be checked in time.
func (a *Aggregate) addChunks(b *vector.Batch, row, keys, extra []*vector.Vector, sel []int32, sets []*groupingSet) error {
	for len(sel) > 0 {
		n := a.memory.Chunk(len(sel))
		if err := a.add(b, row, keys, extra, sel[:n], sets); err != nil {
			return err
		}
		sel = sel[n:]
	}
	return a.env.Interrupt()
}

// add aggregates the selected rows into each of the given grouping sets.
func (a *Aggregate) add(b *vector.Batch, row, keys, extra []*vector.Vector, sel []int32, sets []*groupingSet) error {
	for _, s := range sets {
		mine := make([]*vector.Vector, len(s.keys))
		for i, k := range s.keys {
			mine[i] = keys[k]
		}
		before := s.groups
		var rows, into []int32
		var err error
		if a.stream != nil && a.stream.whole {
			rows, into = sel, a.stream.assign(s, mine, sel)
			s.groups = s.table.Len()
		} else if rows, into, err = s.assign(mine, row, b.N, sel); err != nil {
			return err
		}
		if len(extra) > 0 {
			s.keep(extra, rows, into, before)
		}
		for i := range a.calls {
			s.aggs[i].Grow(s.groups)
			if len(rows) == 0 {
				continue
			}
			if err := a.addToCall(s, i, b, rows, into, sets); err != nil {
				return err
			}
		}
		a.presize(s, len(sel))
		s.added++
		a.buckets = max(a.buckets, s.table.Buckets())
	}
	return a.account(sets)
}

// account charges the memory of the grouping sets to the operator. Once that reaches the limit it marks them as full,
// so that rows of new groups spill.
func (a *Aggregate) account(sets []*groupingSet) error {
	if !slices.ContainsFunc(sets, (*groupingSet).growing) {
		return a.memory.Hold(size(sets))
	}
	groups := 0
	for _, s := range sets {
		groups = max(groups, s.groups)
	}
	full, err := a.memory.HoldGrowing(groups+1, size(sets))
	if full {
		for _, s := range sets {
			s.full = len(s.keys) > 0 && s.table.Len() > 0 && s.overflow.CanSpill()
			a.deferCollectors(s)
		}
	}
	return err
}

// run evaluates expressions over the selected rows. An error is raised at once, since aggregation reads all rows
// anyway.
func run(list []*eval.Eval, b *vector.Batch, sel []int32) ([]*vector.Vector, error) {
	out := make([]*vector.Vector, len(list))
	for i, e := range list {
		v, err := e.Run(b, sel)
		if err != nil {
			return nil, vector.WithoutRow(err)
		}
		out[i] = v
	}
	return out, nil
}

// addToCall passes the selected rows to one aggregate call of s, or to the call's buffer if it has one, as for DISTINCT
// or ORDER BY. groups holds each row's group. sets lists all grouping sets whose memory is charged.
func (a *Aggregate) addToCall(s *groupingSet, call int, b *vector.Batch, sel, groups []int32, sets []*groupingSet) (err error) {
	c, g := a.calls[call], s.aggs[call]
	if c.filter != nil {
		if sel, groups, err = c.filtered(b, sel, groups); err != nil {
			return vector.WithoutRow(err)
		}
	}
	if len(sel) == 0 {
		return nil
	}
	if len(sel) > 1 {
		prefetch(g, groups)
	}
	if s.buffers[call] == nil && c.branches.apply(g, sel) {
		return vector.WithoutRow(c.branches.add(b, sel, groups, g))
	}
	for evaluated := 0; ; {
		if evaluated == 0 {
			if evaluated, err = c.evaluate(b, sel, s.buffers[call]); err != nil {
				return err
			}
		}
		n, collecting := evaluated, s.buffers[call] == nil && collects(g)
		if collecting { // the state copies each value, even a shared one
			n = vector.Within(a.env.Batches.Limit(), c.vals, sel[:n])
		}
		vector.AssumeSelection(sel[:n], 0, c.vals...)
		if held := s.buffers[call]; held != nil {
			err = held.add(c, b, groups[:n], sel[:n])
		} else {
			err = g.Add(groups[:n], c.vals, sel[:n])
		}
		if sel, groups, evaluated = sel[n:], groups[n:], evaluated-n; err != nil || len(sel) == 0 {
			return err
		}
		if collecting {
			s.added++
			if err := a.account(sets); err != nil {
				return err
			}
		}
	}
}

// evaluate computes the call's arguments into c.vals, and returns the number of leading rows of sel that it has
// evaluated. That is fewer than all if the results would exceed the memory limit of one batch.
func (c *call) evaluate(b *vector.Batch, sel []int32, held inputBuffer) (n int, err error) {
	n = eval.Fit(len(sel), c.args...)
	if _, sorted := held.(*sortedInput); sorted { // other buffers never evaluate the sort keys
		n = eval.Fit(n, c.orders...)
	}
	for i, e := range c.args {
		if c.vals[i], err = e.Run(b, sel[:n]); err != nil {
			return 0, vector.WithoutRow(err)
		}
	}
	return n, nil
}

// filtered returns the rows that meet the call's FILTER, and their groups.
func (c *call) filtered(b *vector.Batch, sel, groups []int32) (rows, of []int32, err error) {
	v, err := c.filter.Run(b, sel)
	if err != nil {
		return nil, nil, err
	}
	c.rows, c.groups = slices.Grow(c.rows[:0], len(sel)), slices.Grow(c.groups[:0], len(sel))
	rows, of = c.rows[:len(sel)], c.groups[:len(sel)]
	ones, mask, n := vector.Of[uint8](v), v.Mask(), 0
	for k, i := range sel {
		rows[n], of[n] = i, groups[k]
		n += int(ones[int(i)&mask]&1) &^ v.Nulls.Bit(int(i)&mask)
	}
	return rows[:n], of[:n], nil
}

// Next returns the result rows of the next groups.
func (a *Aggregate) Next(budget int) (*vector.Batch, error) {
	budget = min(budget, vector.Size)
	if a.unmerged != nil {
		return a.unmerged.next(a, budget)
	}
	if a.stream != nil && a.stream.enough == 0 {
		if a.stream.enough = budget; budget == vector.Size { // a full batch: all groups may be wanted
			a.stream.enough = firstGroups
		}
		if err := a.readSorted(); err != nil {
			return nil, err
		}
	}
	for a.at < len(a.sets) {
		s := a.sets[a.at]
		if a.spillWorkers != nil {
			defer a.count()
			return a.spillWorkers.Next(budget)
		}
		n := min(budget, s.groups-a.row)
		if s.table != nil {
			n = s.fit(a.env.Batches, a.row, n)
		}
		if n <= 0 && a.stream != nil && !a.stream.ended {
			if err := a.more(s); err != nil {
				return nil, err
			}
			continue
		}
		if n <= 0 {
			if err := a.next(s); err != nil {
				return nil, err
			}
			continue
		}
		a.row += n
		return a.emitGroups(s, a.row-n, n)
	}
	return nil, nil
}

// emitGroups returns the output rows of n groups of s, starting at group from.
func (a *Aggregate) emitGroups(s *groupingSet, from, n int) (*vector.Batch, error) {
	rows := make([]int32, n)
	for i := range rows {
		rows[i] = int32(from + i)
	}
	at := 0
	for k := range a.keys {
		col := a.column(at, n)
		place := -1
		for i, key := range s.keys {
			if key == k {
				place = i
			}
		}
		if place >= 0 {
			col.Gather(0, s.table.Keys.Cols[place], rows)
		} else {
			for i := range n {
				col.SetNull(i)
			}
		}
		at++
	}
	for k := range a.dependent {
		a.column(at, n).Gather(0, s.dependent.Cols[k], rows)
		at++
	}
	for i, g := range s.aggs {
		first, groups := from, s.groups
		if s.deferred(i) != nil {
			var err error
			if g, err = a.complete(s, i, from, n); err != nil {
				return nil, err
			}
			first, groups = 0, n
		}
		if err := budget.Check(resultSize(g, n, groups)); err != nil {
			return nil, err
		}
		if err := g.Result(first, n, a.column(at, n)); err != nil {
			return nil, vector.WithoutRow(err)
		}
		at++
	}
	for _, keys := range a.node.Grouping {
		bits := int32(0)
		for _, k := range keys {
			bits <<= 1
			in := false
			for _, have := range s.keys {
				in = in || have == k
			}
			if !in {
				bits |= 1
			}
		}
		col := a.column(at, n)
		for i := range n {
			vector.Of[int32](col)[i] = bits
		}
		at++
	}
	a.out.N, a.out.Sel = n, nil
	return a.out, nil
}

func (a *Aggregate) column(at, n int) *vector.Vector {
	a.out.Cols[at].Init(a.node.Out[at].T, n)
	return a.out.Cols[at]
}

// next advances once the groups of s have been returned: first to the in-memory groups of the other grouping sets, then
// to the spilled partitions, set by set.
func (a *Aggregate) next(s *groupingSet) error {
	a.row = 0
	if a.readingSpill {
		if hired, err := a.startSpillWorkers(s); hired || err != nil {
			return err
		}
		more, err := a.nextPartition(s)
		if a.count(); more || err != nil {
			return err
		}
	}
	s.groups, s.table, s.dependent, s.aggs = 0, nil, nil, nil
	if a.at++; a.at == len(a.sets) && !a.readingSpill {
		a.at, a.readingSpill = 0, true
	}
	return nil
}

// count totals the batches, disk bytes and spill worker memory of all grouping sets, for EXPLAIN ANALYZE.
func (a *Aggregate) count() {
	a.batches, a.disk, a.spillWorkerMemory = 1, 0, 0
	for _, s := range a.sets {
		a.batches, a.disk, a.spillWorkerMemory = a.batches+s.overflow.Batches()-1, a.disk+s.overflow.Disk(), a.spillWorkerMemory+s.overflow.WorkerMemory()
	}
}

// Usage implements op.Reporter.
func (a *Aggregate) Usage() budget.Usage {
	if len(a.keys) == 0 || a.memory == nil {
		return budget.Usage{}
	}
	var memory, disk int64
	if a.bufferMeter != nil {
		memory, disk = a.bufferMeter.Usage()
	}
	return budget.Usage{Kind: budget.HashGroup, Memory: a.memory.Peak() + a.partialMemory + a.spillWorkerMemory + memory, Disk: a.disk + disk, Buckets: a.buckets, Batches: a.batches}
}

// Close discards the groups.
func (a *Aggregate) Close() {
	a.in.Close()
	a.reclaim()
}

func (a *Aggregate) reclaim() {
	a.spillWorkers.Close()
	if a.spillWorkers = nil; a.resident != nil {
		for _, s := range a.resident.partials {
			s.reclaim()
		}
		a.resident = nil
	}
	for _, s := range a.sets {
		s.close()
		s.overflow.Close()
	}
	if a.sets = nil; a.unmerged != nil {
		for _, s := range a.unmerged.partials {
			s.reclaim()
		}
		a.unmerged = nil
	}
	if a.memory != nil {
		a.memory.Close()
	}
}

// resultSize estimates the temporary bytes that aggregator g needs to compute the results of a subset of its groups.
// The parameter some is the number of groups in the subset, and all is the total number.
func resultSize(g function.Aggregator, some, all int) int64 {
	size := g.Size
	if c, ok := g.(function.Collector); ok {
		size = c.Collected
	}
	return 2 * int64(size()) * int64(some) / int64(max(all, 1))
}

func prefetch(g function.Aggregator, groups []int32) {
	if p, ok := g.(function.Prefetcher); ok {
		p.Prefetch(groups)
	}
}
