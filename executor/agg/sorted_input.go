package agg

import (
	"math"
	"slices"

	"datapunk/executor/sort"
	"datapunk/executor/spill"
	"datapunk/internal/optimization"
	"datapunk/internal/sliceutil"
	"datapunk/sql/eval"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// sortedInput buffers the input of an aggregate with ORDER BY or DISTINCT, and sorts it by group, then by the call's
// sort keys.
type sortedInput struct {
	sorter *sort.Sorter
	direct *vector.Batch // direct arguments, which are the same in all rows of a group
	first  []int32       // each group's row in direct, or -1
	args   int
	keys   []sort.Key // for DISTINCT: rows equal in all these keys are duplicates
	places []int
	last   []*vector.Vector
	group  vector.Vector
	seen   *duplicateFilter // for DISTINCT, or nil
	// compute evaluates the direct arguments of an ordered-set aggregate, such as the fraction of percentile_cont.
	compute []*eval.Eval
	// expecter is set if the aggregate needs each group's number of non-null rows in advance. rows holds those numbers.
	expecter function.Expecter
	rows     []int64
	// collects is set for a grouped aggregate whose state grows with its input, such as array_agg. The size of the
	// buffered rows is then tracked, in total and per group, to limit how many groups are finalized at once.
	collects   bool
	bytes      int
	groupBytes []int
	// batch is the sorter's current output, and pending lists its rows that have not been passed to the aggregate yet.
	batch   *vector.Batch
	pending []int32
}

// newSortedInput returns an empty buffer. Its columns are the group, the arguments and the sort keys. Unless grouped is
// set, rows are not sorted by group.
func newSortedInput(space *spill.Space, c *call, g function.Aggregator, grouped bool) *sortedInput {
	k := &sortedInput{compute: c.direct, direct: &vector.Batch{}, args: len(c.node.Args), collects: grouped && collects(g)}
	k.expecter, _ = g.(function.Expecter)
	columns := []*types.Type{types.Int4}
	for _, e := range c.node.Direct {
		k.direct.Cols = append(k.direct.Cols, vector.New(e.Type(), 1))
	}
	for _, e := range c.node.Args {
		columns = append(columns, e.Type())
	}
	var keys []sort.Key
	var places []int
	if grouped {
		keys, places = append(keys, sort.NewKey(types.Int4, 0, false, false)), append(places, 0)
	}
	for i, o := range c.node.Order {
		keys, places = append(keys, c.order[i]), append(places, len(columns))
		columns = append(columns, o.Expr.Type())
	}
	if c.node.DistinctByOrder {
		k.keys, k.places = keys, places
	} else if c.node.Distinct {
		// Sort by all arguments, as PostgreSQL does for DISTINCT. That makes duplicates adjacent, and gives the same
		// order in results such as that of array_agg(DISTINCT x).
		if grouped {
			k.keys, k.places = append(k.keys, keys[0]), append(k.places, 0)
		}
		for i, e := range c.node.Args {
			key := sort.NewKey(e.Type(), c.run.Env.OrderCollation(e.Type(), e.Collation()), false, false)
			keys, places = append(keys, key), append(places, 1+i)
			k.keys, k.places = append(k.keys, key), append(k.places, 1+i)
		}
	}
	if c.node.Distinct && c.run.Env.Uses(optimization.HashedDistinct) {
		k.seen = newDuplicateFilter(space, c)
	}
	k.sorter = sort.NewSorter(space, columns, keys, places, -1)
	k.sorter.Interrupt = c.run.Env.Interrupt
	return k
}

// add implements inputBuffer. It evaluates the call's ORDER BY keys, and adds them to the sorter with the arguments.
func (k *sortedInput) add(c *call, b *vector.Batch, groups, sel []int32) error {
	orders := make([]*vector.Vector, len(c.orders))
	for i, e := range c.orders {
		var err error
		if arg := c.orderArgs[i]; arg >= 0 {
			orders[i] = c.vals[arg]
		} else if orders[i], err = e.Run(b, sel); err != nil {
			return vector.WithoutRow(err)
		}
	}
	return k.take(c, b, argRows{groups: groups, sel: sel, args: c.vals, n: b.N}, orders)
}

// put adds rows that come from another kind of input buffer. The call must be ordered by its arguments, if at all, and
// its direct arguments must reference no columns.
func (k *sortedInput) put(c *call, r argRows) error {
	return k.take(c, &vector.Batch{N: r.n}, r, r.args[:len(c.orders)])
}

func (k *sortedInput) take(c *call, b *vector.Batch, r argRows, orders []*vector.Vector) error {
	if len(c.direct) > 0 {
		if err := k.keep(b, r.groups, r.sel); err != nil {
			return err
		}
	}
	if k.expecter != nil {
		k.count(r.groups, r.args, r.sel)
	}
	if r = k.seen.filter(r); k.collects {
		k.weigh(r)
	}
	return k.sorter.Add(slices.Concat([]*vector.Vector{r.column(&k.group)}, r.args, orders), r.sel)
}

// drain passes all buffered rows to fn instead of feeding them to the aggregate.
func (k *sortedInput) drain(fn func(argRows) error) error {
	if err := k.sorter.Finish(); err != nil {
		return err
	}
	for {
		b, err := k.sorter.Next(vector.Size)
		if b == nil || err != nil {
			return err
		}
		rows := &vector.Batch{}
		rows.Cols = sliceutil.Map(b.Cols[:1+k.args], func(v *vector.Vector) *vector.Vector { return vector.New(v.Type, b.Rows()) })
		rows.AppendRows(b.Cols, b.Selection(nil))
		if err := fn(argRows{groups: vector.Of[int32](rows.Cols[0])[:rows.N], sel: rows.Selection(nil), args: rows.Cols[1:], n: rows.N}); err != nil {
			return err
		}
	}
}

// keep evaluates and stores the direct arguments, such as a percentile's fraction, for each group that is seen for the
// first time.
func (k *sortedInput) keep(b *vector.Batch, groups, sel []int32) error {
	var rows []int32
	for i, g := range groups {
		for len(k.first) <= int(g) {
			k.first = append(k.first, -1)
		}
		if k.first[g] < 0 {
			k.first[g] = int32(k.direct.N + len(rows))
			rows = append(rows, sel[i])
		}
	}
	if len(rows) == 0 {
		return nil
	}
	direct, err := run(k.compute, b, rows)
	if err == nil {
		k.direct.AppendRows(direct, rows)
	}
	return err
}

func (k *sortedInput) count(groups []int32, args []*vector.Vector, sel []int32) {
rows:
	for i, r := range sel {
		for _, v := range args {
			if v.Null(int(r)) {
				continue rows
			}
		}
		for len(k.rows) <= int(groups[i]) {
			k.rows = append(k.rows, 0)
		}
		k.rows[groups[i]]++
	}
}

// finish implements inputBuffer. It sorts the rows, and passes them to the aggregate, without duplicates for DISTINCT.
func (k *sortedInput) finish(c *call, g function.Aggregator, fed func() error) error {
	k.seen.close()
	if err := k.sorter.Finish(); err != nil {
		return err
	}
	for group, n := range k.rows {
		k.expecter.Expect(int32(group), n)
	}
	return k.feed(c, g, 0, math.MaxInt32, fed)
}

// feed passes the sorted rows of the groups [first, end) to the aggregate g, renumbering the groups so that first
// becomes 0. Rows of later groups are left for the next call.
func (k *sortedInput) feed(c *call, g function.Aggregator, first, end int32, fed func() error) error {
	var groups, firsts []int32
	// The aggregate takes its direct arguments first, followed by the aggregated ones.
	args := make([]*vector.Vector, len(k.direct.Cols))
	direct := len(args)
	for {
		if len(k.pending) == 0 {
			var err error
			if k.batch, err = k.sorter.Next(vector.Size); k.batch == nil || err != nil {
				k.close()
				return err
			}
			if k.pending = k.batch.Selection(nil); c.node.Distinct {
				firsts = k.distinct(k.batch, k.pending, firsts[:0])
				k.pending = firsts
			}
		}
		b, of := k.batch, vector.Of[int32](k.batch.Cols[0])
		groups = groups[:0]
		for _, r := range k.pending {
			if of[r] >= end {
				break
			}
			groups = append(groups, of[r]-first)
		}
		sel := k.pending[:len(groups)]
		k.pending = k.pending[len(sel):]
		for n, v := range k.direct.Cols {
			if len(sel) > 0 && groups[0] == groups[len(sel)-1] { // one copy is enough for one group
				args[n] = vector.NewConst(v, int(k.first[groups[0]]))
				continue
			}
			args[n] = vector.New(v.Type, b.N)
			for i, r := range sel {
				args[n].Set(int(r), v, int(k.first[groups[i]]))
			}
		}
		args = append(args[:direct], b.Cols[1:1+k.args]...)
		if len(sel) > 0 {
			if err := g.Add(groups, args, sel); err != nil {
				return vector.WithoutRow(err)
			}
		}
		if err := fed(); err != nil || len(k.pending) > 0 {
			return err
		}
	}
}

// distinct appends to out the rows of a sorted batch that differ from the preceding row, which may be the last row of
// the previous batch.
func (k *sortedInput) distinct(b *vector.Batch, sel, out []int32) []int32 {
	for i, r := range sel {
		if i > 0 && k.same(b.Cols, int(sel[i-1]), b.Cols, int(r)) || i == 0 && k.last != nil && k.same(k.last, 0, b.Cols, int(r)) {
			continue
		}
		out = append(out, r)
	}
	k.last = k.last[:0]
	for _, c := range b.Cols {
		k.last = append(k.last, vector.NewConst(c, int(sel[len(sel)-1])))
	}
	return out
}

func (k *sortedInput) same(a []*vector.Vector, i int, b []*vector.Vector, j int) bool {
	for n, p := range k.places {
		if k.keys[n].Between(a[p], i, b[p], j) != 0 {
			return false
		}
	}
	return true
}

func (k *sortedInput) close() {
	k.seen.close()
	k.sorter.Close()
}
