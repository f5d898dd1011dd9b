package join

import (
	"cmp"

	"datapunk/executor/op"
	"datapunk/executor/spill"
	"datapunk/internal/sliceutil"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// Nested is a nested loop join. It runs a parameterized right side once for each left row, and materializes any other
// right side once.
type Nested struct {
	op.FilterStats
	env         *op.Env
	node        *plan.Join
	left, right op.Operator
	on          []*eval.Eval
	guards      []*eval.Eval // anti-join conditions on the left row alone; if one fails, the right side is not read
	params      []param
	// newRight builds the right side for a worker. It is nil if the join cannot run in parallel.
	newRight func(*op.Env) (op.Operator, error)
	isWorker bool

	batch   *vector.Batch
	at      int
	running bool
	hit     bool
	few     int         // right rows to request next in a semi-join or anti-join
	kept    *spill.Rows // the materialized right side, if it has no parameters
	partial bool        // the right side is open, and may have more rows for kept
	scan    *spill.Scan // reads kept for the current left row
	base    int         // position in kept of the batch that scan returned last
	matched []bool
	ended   bool
	rest    *spill.Scan // for a FULL join, reads kept again for the unmatched rows

	// Output rows accumulate in lefts and out until there are as many as the consumer has asked for, or the left batch
	// ends.
	lefts []int32 // the left row of each joined row
	out   *vector.Batch
	pair  *vector.Batch // input of the conditions: one left row with right rows
	asked []int         // the left columns that the conditions read
	sel   []int32
	held  error // raised after the joined rows are returned
}

// param is a left column that the right side uses as a parameter, with its position in the left batch.
type param struct {
	id    expr.ColumnID
	place int
}

// NewNested returns a nested loop join. another builds the right side for a worker, or is nil.
func NewNested(env *op.Env, node *plan.Join, left, right op.Operator, another func(*op.Env) (op.Operator, error)) (*Nested, error) {
	n := &Nested{env: env, node: node, left: left, right: right, newRight: another}
	layout := plan.Layout(node.Left.Output())
	n.params = sliceutil.Map(node.Params, func(id expr.ColumnID) param { return param{id, layout[id]} })
	both := append(append([]plan.Column(nil), node.Left.Output()...), node.Right.Output()...)
	var err error
	n.on, err = op.Compile(node.On, plan.Layout(both), env)
	if err != nil {
		return nil, err
	}
	if node.Kind == logical.Anti {
		k := leadingGuards(node)
		n.guards, n.on = n.on[:k], n.on[k:]
	}
	n.out, n.pair = env.NewOutput(both), &vector.Batch{Cols: make([]*vector.Vector, len(both))}
	needed := map[expr.ColumnID]bool{}
	for _, e := range node.On {
		expr.Columns(e, needed)
	}
	for i, c := range node.Left.Output() {
		if needed[c.ID] {
			n.asked = append(n.asked, i)
		}
	}
	return n, nil
}

// leadingGuards returns the number of leading join conditions that reference no right column and cannot raise an error.
// An anti-join tests these once per left row, before it reads the right side.
func leadingGuards(node *plan.Join) (n int) {
	right := func(id expr.ColumnID) bool { return plan.HasColumn(node.Right, id) }
	for n < len(node.On) && eval.Quiet(node.On[n]) && !expr.Mentions(node.On[n], right) {
		n++
	}
	return n
}

// mayMatch tests the join conditions that depend on the left row alone. If one fails, no right row can match.
func (n *Nested) mayMatch(row int) (bool, error) {
	for _, k := range n.asked {
		n.pair.Cols[k] = vector.NewConst(n.batch.Cols[k], row)
	}
	n.pair.N, n.pair.Sel = 1, nil
	return passes(n.guards, n.pair)
}

// Open opens the left side. An unparameterized right side is read once there is a left row, or in any case for a FULL
// join.
func (n *Nested) Open() error {
	if n.partial {
		n.right.Close()
	}
	n.forget()
	n.batch, n.running, n.ended, n.held, n.lefts = nil, false, false, nil, n.lefts[:0]
	if n.node.Kind == logical.Full {
		if err := n.keep(vector.Size); err != nil {
			return err
		}
		n.matched = make([]bool, n.kept.Len())
	}
	return n.left.Open()
}

// keep starts to materialize the right side.
func (n *Nested) keep(budget int) error {
	var columns []*types.Type
	for _, c := range n.node.Right.Output() {
		columns = append(columns, c.T)
	}
	n.kept = n.env.Space.NewRows(spill.Kept, columns)
	if err := n.right.Open(); err != nil {
		return err
	}
	n.scan, n.partial = n.kept.Scan(), true
	return n.keepMore(budget)
}

// keepMore reads more rows of the right side into the buffer n.kept. As long as only a few rows are wanted, as under
// EXISTS or LIMIT, it reads one small batch; otherwise it reads to the end.
func (n *Nested) keepMore(budget int) error {
	for {
		if n.kept.Len()+budget >= vector.Size || n.kept.Spilled() {
			budget = vector.Size
		}
		b, err := n.right.Next(budget)
		if err != nil {
			return err
		} else if b == nil {
			break
		}
		if err := cmp.Or(n.env.Interrupt(), n.kept.Add(b.Cols, b.Selection(nil))); err != nil {
			return err
		}
		if budget < vector.Size && b.Rows() > 0 && !n.kept.Spilled() {
			return nil
		}
	}
	n.partial = false
	n.right.Close()
	return n.kept.Finish()
}

// Next returns joined rows.
func (n *Nested) Next(budget int) (*vector.Batch, error) {
	budget = min(budget, vector.Size)
	// Only the right columns count toward the batch's memory limit.
	right := vector.Batch{Cols: n.out.Cols[len(n.node.Left.Output()):]}
	n.lefts = n.lefts[:0]
	for n.held == nil {
		if n.batch != nil && n.at >= n.batch.Rows() {
			if len(n.lefts) > 0 {
				return n.joined(), nil
			}
			n.batch = nil
			if err := n.env.Interrupt(); err != nil {
				return nil, err
			}
		}
		if n.batch == nil {
			if n.ended {
				return n.unmatched(budget)
			}
			ask := vector.Size
			if n.node.Rescans() || budget < vector.Size {
				ask = budget
			}
			b, err := n.left.Next(ask)
			if err != nil {
				return nil, err
			}
			if b == nil {
				n.ended = true
				continue
			}
			n.batch, n.at, n.running = b, 0, false
			if scan, ok := n.right.(prefetcher); ok && len(n.params) > 0 && b.Rows() > 1 {
				n.held = scan.Prefetch(b.Rows(), func(i int) { n.bind(b.Row(i)) })
			}
			continue
		}
		if n.held = n.step(budget - len(n.lefts)); len(n.lefts) >= budget || len(n.lefts) > 0 && n.env.Batches.Full(right.HeapBytes()) {
			return n.joined(), nil
		}
	}
	if len(n.lefts) > 0 {
		return n.joined(), nil
	}
	return nil, n.held
}

// step joins the current left row with up to budget further right rows.
func (n *Nested) step(budget int) error {
	row, kind := n.batch.Row(n.at), n.node.Kind
	if !n.running && len(n.guards) > 0 {
		if may, err := n.mayMatch(row); err != nil {
			return err
		} else if !may {
			n.add(row, nil, nil)
			n.at++
			return nil
		}
	}
	if !n.running {
		if err := n.start(row, budget); err != nil {
			return err
		}
	}
	if kind == logical.Semi || kind == logical.Anti {
		budget, n.few = n.few, min(4*n.few, vector.Size)
	}
	b, err := n.inner(budget)
	if err != nil {
		return err
	}
	if b == nil { // the right side is at its end for this row
		n.finish()
		if !n.hit && (kind == logical.Left || kind == logical.Full || kind == logical.Anti) {
			n.add(row, nil, nil)
		}
		return nil
	}
	sel, err := n.matching(row, b)
	if err != nil {
		return err
	}
	if len(sel) == 0 {
		return n.env.Interrupt()
	}
	n.hit = true
	switch kind {
	case logical.Semi:
		n.finish()
		n.add(row, nil, nil)
	case logical.Anti:
		n.finish()
	default:
		n.add(row, b, sel)
	}
	return nil
}

// start opens the right side for a left row.
func (n *Nested) start(row, budget int) error {
	n.running, n.hit, n.few = true, false, 1
	if !n.node.Rescans() && n.kept == nil {
		if kind := n.node.Kind; kind == logical.Semi || kind == logical.Anti {
			budget = n.few
		}
		if err := n.keep(budget); err != nil {
			return err
		}
		if kind := n.node.Kind; n.kept.Len() == 0 && (kind == logical.Inner || kind == logical.Semi) {
			n.ended = true // no further left row can match
		}
	}
	if n.kept != nil {
		n.scan.Rewind()
		return nil
	}
	n.bind(row)
	return n.right.Open()
}

// prefetcher is a parameterized right side, such as an index scan, that can fetch the matches of a whole batch of left
// rows at once. Prefetch calls bind(i) to set the parameters for the ith of n left rows.
type prefetcher interface {
	Prefetch(n int, bind func(i int)) error
}

// bind sets the right side's parameters from a left row.
func (n *Nested) bind(row int) {
	if n.env.Outer == nil {
		n.env.Outer = map[expr.ColumnID]*vector.Vector{}
	}
	for _, p := range n.params {
		n.env.Outer[p.id] = vector.NewConst(n.batch.Cols[p.place], row)
	}
	n.env.Epoch++
}

// inner returns the next right rows.
func (n *Nested) inner(budget int) (*vector.Batch, error) {
	if n.kept == nil {
		// Restore any parameter that is no longer set, so that the right side sees the current left row's values.
		if len(n.params) > 0 {
			row := n.batch.Row(n.at)
			for _, p := range n.params {
				if n.env.Outer[p.id] == nil {
					n.env.Outer[p.id] = vector.NewConst(n.batch.Cols[p.place], row)
				}
			}
		}
		return n.right.Next(budget)
	}
	if n.base = n.scan.At(); n.partial && n.base == n.kept.Len() {
		if err := n.keepMore(max(budget, n.base)); err != nil {
			return nil, err
		}
	}
	return n.scan.Next(budget)
}

func (n *Nested) finish() {
	n.running = false
	if scan, ok := n.right.(interface{ Pause() }); ok && n.kept == nil {
		scan.Pause()
	} else if n.kept == nil {
		n.right.Close()
	}
	n.at++
}

// matching returns the right rows that satisfy the join conditions with a left row.
func (n *Nested) matching(row int, b *vector.Batch) ([]int32, error) {
	sel := b.Selection(nil)
	kept := sel
	if len(n.on) > 0 {
		for _, k := range n.asked {
			n.pair.Cols[k] = vector.NewConst(n.batch.Cols[k], row)
		}
		copy(n.pair.Cols[len(n.node.Left.Output()):], b.Cols)
		n.pair.N, n.pair.Sel = b.N, b.Sel
		var err error
		if kept, err = eval.Filter(n.on, n.pair, sel, n.sel[:0]); err != nil {
			return nil, vector.WithoutRow(err)
		}
		n.CountFiltered(len(sel), len(kept))
		n.sel = kept
	}
	if n.matched != nil {
		at := 0
		for _, r := range kept {
			for sel[at] != r {
				at++
			}
			n.matched[n.base+at] = true
		}
	}
	return kept, nil
}

// add appends to the output the pairs of a left row with the selected right rows of b. If b is nil, it appends the left
// row once, with nulls for the right side.
func (n *Nested) add(row int, b *vector.Batch, sel []int32) {
	at, width := len(n.lefts), len(n.node.Left.Output())
	for range max(len(sel), 1) {
		n.lefts = append(n.lefts, int32(row))
	}
	if n.node.Kind == logical.Semi || n.node.Kind == logical.Anti {
		return
	}
	for k, c := range n.out.Cols[width:] {
		if at == 0 {
			c.Init(n.node.Out[width+k].T, len(n.lefts))
		}
		c.Grow(len(n.lefts))
		if b != nil {
			c.Gather(at, b.Cols[k], sel)
		} else {
			c.SetNull(at)
		}
	}
}

// joined returns the output rows accumulated by add, after filling in their left columns.
func (n *Nested) joined() *vector.Batch {
	width := len(n.node.Left.Output())
	half := n.node.Kind == logical.Semi || n.node.Kind == logical.Anti
	if half && !n.isWorker {
		return n.empty(&vector.Batch{Cols: n.batch.Cols[:width:width], N: n.batch.N, Sel: n.lefts})
	}
	for k, c := range n.out.Cols[:width] {
		c.Init(n.node.Out[k].T, len(n.lefts))
		c.Gather(0, n.batch.Cols[k], n.lefts)
	}
	n.out.N = len(n.lefts)
	if half {
		return n.empty(&vector.Batch{Cols: n.out.Cols[:width:width], N: n.out.N})
	}
	return n.out
}

// empty appends null right columns, for a semi-join or an anti-join.
func (n *Nested) empty(out *vector.Batch) *vector.Batch {
	for _, c := range n.node.Out[len(out.Cols):] {
		out.Cols = append(out.Cols, vector.NullConst(c.T))
	}
	return out
}

func (n *Nested) unmatched(budget int) (*vector.Batch, error) {
	if n.matched == nil {
		return nil, nil
	}
	if n.rest == nil {
		n.rest = n.kept.Scan()
	}
	var rows []int32
	var b *vector.Batch
	for len(rows) == 0 {
		at := n.rest.At()
		var err error
		if b, err = n.rest.Next(budget); b == nil || err != nil {
			return nil, err
		}
		for k, r := range b.Sel {
			if !n.matched[at+k] {
				rows = append(rows, r)
			}
		}
	}
	width := len(n.node.Left.Output())
	out := &vector.Batch{N: len(rows)}
	for k, c := range n.node.Out {
		if k < width {
			out.Cols = append(out.Cols, vector.NullConst(c.T))
			continue
		}
		v := vector.New(c.T, len(rows))
		v.Gather(0, b.Cols[k-width], rows)
		out.Cols = append(out.Cols, v)
	}
	return out, nil
}

// Close closes the inputs.
func (n *Nested) Close() {
	n.left.Close()
	n.right.Close()
	n.forget()
}

func (n *Nested) forget() {
	if n.kept != nil {
		n.kept.Close()
	}
	n.batch, n.kept, n.scan, n.rest, n.matched, n.partial = nil, nil, nil, nil, nil, false
}
