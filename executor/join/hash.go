package join

import (
	"slices"

	"datapunk/executor/hash"
	"datapunk/executor/op"
	"datapunk/executor/spill"
	"datapunk/internal/budget"
	"datapunk/internal/optimization"
	"datapunk/planner/plan"
	"datapunk/sql/eval"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// Hash is a hash join. It builds a hash table from the right side and probes it with the left.
type Hash struct {
	op.FilterStats
	env           *op.Env
	planned       *plan.Join
	node          *plan.Join // planned, with all keys; see withAllKeys
	narrowing     *narrowing // or nil
	left, right   *side
	peekLeft      func() (some bool, err error) // reports whether the left side has rows, before the build; or nil
	on            []*eval.Eval
	own           int   // number of leading output columns that come from the left side
	from          []int // for each output column, its position in its input
	memory        *spill.Memory
	build         build
	pending       []*partitionPair // spilled pairs still to join, the next one last
	workerPairs   []*partitionPair // spilled pairs that workers join
	resultMorsels bool             // the output of right rows has been split among workers
	isWorker      bool             // this is a clone that probes another join's table
	pass          *pass            // the current pass over a spilled pair, or nil

	batch  *vector.Batch // left rows being probed
	keys   []*vector.Vector
	first  []int32 // for each row of sel, its first matching build row, or -1
	unique bool    // no left row has a second match
	sel    []int32
	at     int   // position in sel of the next left row
	chain  int32 // that row's next candidate in the hash chain; -2 before the first
	hit    bool  // the current left row has met a match
	ended  bool  // the left side is at its end
	rest   int   // next right row to consider for output after probing

	pairL, pairR                 []int32
	pair, out                    *vector.Batch
	through                      vector.Batch // output that reuses the left batch's columns; see joinInPlace
	places                       []int32      // the matching build row of each left row
	handed                       bool         // SetOutput is in use, so out must not alias the left batch
	repeatable                   bool         // the non-key join conditions have no side effects
	matches, open, passed, codes []int32      // scratch
	residualColumns              []int        // columns that the residual conditions read

	// kept is set if the hash table, and its runtime filters in keptFilters, survive Close to be reused by the next
	// Open. The planner requests that with plan.Join.ReuseHashTable.
	kept        bool
	keptFilters []*hash.Filter

	spilled          bool
	buckets, batches int
	disk             int64
}

// NewHash returns a hash join that builds its table from right and probes it with left.
func NewHash(env *op.Env, node *plan.Join, left, right op.Operator) (*Hash, error) {
	h := &Hash{env: env, planned: node, node: node}
	if len(node.Search.NullSafe) > 0 || len(node.LeftKeys) == 0 {
		node = withAllKeys(node)
		h.node = node
	}
	switch {
	case !env.Uses(optimization.EmptyOuterSide) || !shouldPeek(node):
	case peekByRestart(node) && plan.Effects(node.Left).Repeatable():
		h.peekLeft = func() (bool, error) { return hasRows(left) }
	default:
		g := &peekedInput{Operator: left}
		left, h.peekLeft = g, g.look
	}
	var err error
	if h.left, err = newSide(env, node.Left, left, node.LeftKeys); err != nil {
		return nil, err
	}
	if h.right, err = newSide(env, node.Right, right, node.RightKeys); err != nil {
		return nil, err
	}
	h.out = env.NewOutput(node.Out)
	if h.from = node.OutputPositions(); !h.marksOnly() {
		h.own, _ = slices.BinarySearch(h.from, h.left.width)
		for k := h.own; k < len(h.from); k++ {
			h.from[k] -= h.left.width
		}
	}
	if len(node.On) == 0 {
		return h, nil
	}
	both := slices.Concat(node.Left.Output(), node.Right.Output())
	if h.on, err = op.Compile(node.On, plan.Layout(both), env); err != nil {
		return nil, err
	}
	h.repeatable = !slices.ContainsFunc(node.On, logical.Observable)
	h.pair, h.residualColumns = env.NewOutput(both), referencedColumns(node.On, both)
	h.narrowing, err = h.newNarrowing()
	return h, err
}

// withAllKeys returns a join in which the null-safe equalities are further keys. A join without any key gets a constant one.
func withAllKeys(node *plan.Join) *plan.Join {
	j := *node
	add := func(equal *expr.Call, left, right expr.Expr) {
		j.Equals = append(slices.Clip(j.Equals), equal)
		j.LeftKeys, j.RightKeys = append(slices.Clip(j.LeftKeys), left), append(slices.Clip(j.RightKeys), right)
	}
	for _, k := range node.Search.NullSafe {
		add(k.Equal, k.Left, k.Right)
		j.NullsEqual, j.On = true, slices.DeleteFunc(slices.Clone(j.On), func(c expr.Expr) bool { return c == k.Cond })
	}
	if len(j.LeftKeys) == 0 {
		zero := &expr.Const{Typing: expr.Of(types.Int4), Value: vector.NewConst(vector.New(types.Int4, 1), 0)}
		add(&expr.Call{}, zero, zero)
	}
	return &j
}

// Open reads the right side into the hash table and opens the left side. If the right rows do not fit into memory, it
// partitions both sides to disk instead.
func (h *Hash) Open() error {
	h.left.chunks.Reset()
	if h.kept {
		h.batch, h.ended, h.resultMorsels = nil, false, false
		return h.openLeft(h.keptFilters)
	}
	h.forget()
	h.memory = h.env.Space.HashingFor((h.node.Parallel || h.node.ParallelProbe) && h.env.RunsToCompletion)
	h.batch, h.ended, h.spilled, h.batches, h.buckets, h.disk = nil, false, false, 1, 0, 0
	h.resetBuild()
	if h.peekLeft != nil {
		if some, err := h.peekLeft(); !some || err != nil {
			h.ended = true
			return err
		}
	}
	if err := h.right.in.Open(); err != nil {
		return err
	}
	next, parallel := h.right.read(h.right.in, h.keepsNullKeys()), false
	if c, err := h.collect(); err != nil {
		return err
	} else if c != nil {
		defer c.close()
		if parallel, err = h.concatenate(c); err != nil {
			return err
		}
		next = c.replay(h.right)
	}
	for !parallel {
		b, cols, keys, sel, err := next()
		if err != nil {
			return err
		}
		if b == nil {
			break
		}
		for len(sel) > 0 {
			n := h.memory.Chunk(len(sel))
			if !h.fits(n) {
				given := false
				return h.spill(func() (*vector.Batch, []*vector.Vector, []*vector.Vector, []int32, error) {
					if !given {
						given = true
						return b, cols, keys, sel, nil
					}
					return next()
				})
			}
			if err := h.add(cols, keys, sel[:n]); err != nil {
				return err
			}
			sel = sel[n:]
		}
	}
	h.right.in.Close()
	filters, err := h.builtWithLargeFilters(parallel)
	if err != nil {
		return err
	}
	if err := h.indexCandidates(); err != nil {
		return err
	}
	if h.node.ReuseHashTable && h.env.Retained.Register(h) {
		h.kept, h.keptFilters = true, filters
	}
	return h.openLeft(filters)
}

// source is an iterator over a join input. Each call returns the next batch with its columns, its evaluated join keys
// and the rows to use. The batch is nil at the end.
type source = func() (b *vector.Batch, cols, keys []*vector.Vector, sel []int32, err error)

// keepsNullKeys reports whether right rows with a null key must be stored, because the join returns unmatched right
// rows or treats nulls as equal.
func (h *Hash) keepsNullKeys() bool { return h.emitsUnmatchedRight() || h.node.NullsEqual }

// openLeft publishes the runtime filters and opens the probe side.
func (h *Hash) openLeft(filters []*hash.Filter) error {
	if h.build.rows.N == 0 && !h.outer() { // no left row can match
		h.ended = true
		return nil
	}
	h.publishFilters(filters)
	return h.left.in.Open()
}

// filters builds the runtime filters, with which probe-side scans drop rows that cannot match, from the build rows in
// memory. If the join is spilling and more keys will be added, later is their expected total; otherwise it is 0.
// reserved is the memory that each filter may have beyond the usual.
func (h *Hash) filters(later int, reserved int64) (list []*hash.Filter) {
	t := h.build.table
	for _, f := range h.node.Filters {
		keys, under := t.Keys.Cols[f.Key], h.node.Equals[f.Key].InputCollation()
		if later == 0 {
			list = append(list, hash.NewFilterOf(keys, t.Len(), h.node.Left.Estimate().Rows, reserved, under))
			continue
		}
		filter := hash.NewFilter(later, under)
		filter.Add(keys, t.Len(), vector.Sequence(nil, t.Len()))
		list = append(list, filter)
	}
	return list
}

// publishFilters makes runtime filters visible to the scans below the left side.
func (h *Hash) publishFilters(list []*hash.Filter) {
	if h.env.RuntimeFilters == nil && len(list) > 0 {
		h.env.RuntimeFilters = map[*plan.RuntimeFilter]*hash.Filter{}
	}
	for i, f := range list {
		h.env.RuntimeFilters[h.node.Filters[i]] = f
	}
}

// Next returns joined rows.
func (h *Hash) Next(budget int) (*vector.Batch, error) {
	budget = min(budget, vector.Size)
	for {
		if h.batch == nil {
			if done, err := h.markParallel(); err != nil {
				return nil, err
			} else if done {
				h.ended = true
			}
			if h.ended || h.spilled && h.pass == nil {
				if h.ended && (h.isWorker || h.resultMorsels) {
					return nil, nil
				}
				if h.ended {
					if out := h.remaining(budget, h.build.rows.N); out != nil {
						return out, nil
					}
				}
				more, err := h.start()
				if err != nil {
					return nil, err
				}
				if !more {
					h.ended = true
					h.build.matched = nil
					return nil, nil
				}
			}
			if err := h.read(); err != nil {
				return nil, err
			}
			if h.batch == nil {
				h.ended = true
				continue
			}
		}
		if err := h.env.Interrupt(); err != nil {
			return nil, err
		}
		out, err := h.probe(budget)
		if err != nil {
			return nil, err
		}
		if out != nil {
			return out, nil
		}
	}
}

// read fetches the next batch of left rows, from the input or from a spilled partition, and looks up the first match of
// each in the hash table. It leaves h.batch nil at the end.
func (h *Hash) read() error {
	var b *vector.Batch
	var err error
	if h.pass != nil {
		b, err = h.pass.left.Next()
	} else {
		b, err = h.left.next(vector.Size)
	}
	if b == nil || err != nil {
		return err
	}
	sel := b.Selection(nil)
	if h.pass != nil {
		h.keys = h.left.kept(b)
	} else if h.keys, err = h.left.keys(b, sel); err != nil {
		return err
	}
	h.batch, h.sel, h.at, h.chain, h.hit = b, sel, 0, -2, false
	h.first, _ = h.build.table.Lookup(h.keys, b.N, sel, h.first)
	h.unique = h.build.table.Distinct()
	if h.keepsNullKeys() && !h.planned.NullsEqual {
		h.unmatchNulls(h.keys[:len(h.planned.LeftKeys)])
	}
	if h.narrowing != nil {
		h.narrow()
	}
	return nil
}

// probe joins rows of the current left batch with their matches, until it has budget pairs or the batch is exhausted.
// It returns nil if that yields no output rows.
func (h *Hash) probe(budget int) (*vector.Batch, error) {
	if h.marksOnly() {
		return nil, h.mark()
	}
	h.pairL, h.pairR = h.pairL[:0], h.pairR[:0]
	budget = h.env.Batches.Fit(budget, h.batch, h.build.rows)
	kind := h.node.Kind
	// Inner and right joins need not know whether a given left row has matched, so they can collect many pairs first
	// and test the non-key conditions on all of them at once.
	together := kind == logical.Inner || kind == logical.Right
	simple := len(h.on) == 0 || together
	// If a spilled right partition is too large for memory, it is loaded in chunks. A left row without a match in this
	// chunk may then have matched in an earlier one, or may match in a later one.
	chunked := h.pass != nil && h.pass.met != nil
	outer := h.outer() && (!chunked || h.pass.last)
	switch whole := h.at == 0 && h.chain == -2 && len(h.sel) <= budget; {
	case chunked:
	case (kind == logical.Left || kind == logical.Full) && (h.narrowed() || !simple && h.repeatable && !h.unique):
		if err := h.pairOuter(budget); err != nil {
			return nil, err
		}
		budget = 0 // nothing is left for the loop
	case together && h.narrowed():
		h.pairCandidates(budget)
	case together && h.unique && whole:
		h.pairFirsts()
	case together:
		h.pairChains(budget)
	case whole && h.single():
		if err := h.pairSingles(); err != nil {
			return nil, err
		}
	}
	for h.at < len(h.sel) && len(h.pairL) < budget {
		i := h.sel[h.at]
		row := int32(-1)
		if h.chain == -2 {
			h.hit = chunked && h.pass.met.Get(h.pass.first+int(i))
			if h.hit && (kind == logical.Semi || kind == logical.Anti) {
				h.next()
				continue
			}
			row = h.first[h.at]
		} else if h.chain >= 0 && !h.unique {
			row = h.following(i, h.chain)
		}
		if row >= 0 {
			pass := simple
			if !simple {
				var err error
				if pass, err = h.test(int(i), row); err != nil {
					return nil, err
				}
			}
			h.chain = row
			if !pass {
				h.CountFiltered(1, 0)
				continue
			}
			h.hit = true
			if chunked {
				h.pass.met.Set(h.pass.first + int(i))
			}
			switch kind {
			case logical.Semi:
				h.emit(i, row)
				h.next()
			case logical.Anti:
				h.next()
			default:
				if h.build.matched != nil && !together {
					h.build.matched.set(row)
				}
				h.emit(i, row)
			}
			continue
		}
		if !h.hit && outer {
			h.emit(i, -1)
		}
		h.next()
	}
	done := h.at >= len(h.sel)
	if together {
		if err := h.keep(); err != nil {
			return nil, err
		}
		if h.build.matched != nil {
			for _, row := range h.pairR {
				h.build.matched.set(row)
			}
		}
	}
	var out *vector.Batch
	if len(h.pairL) > 0 {
		out = h.joined()
	}
	if done {
		h.probed()
	}
	return out, nil
}

// probed finishes the current left batch.
func (h *Hash) probed() {
	if h.pass != nil {
		h.pass.first += h.batch.N
	}
	h.batch = nil
}

func (h *Hash) emit(left, right int32) {
	h.pairL, h.pairR = append(h.pairL, left), append(h.pairR, right)
}

func (h *Hash) next() {
	h.at++
	h.chain = -2
}

// test reports whether one pair of a left row and a build row satisfies the non-key join conditions.
func (h *Hash) test(left int, right int32) (bool, error) {
	for k, c := range h.pair.Cols {
		c.Init(c.Type, 1)
		if k < h.left.width {
			c.Set(0, h.batch.Cols[k], left)
		} else {
			c.Set(0, h.build.rows.Cols[k-h.left.width], int(right))
		}
	}
	h.pair.N = 1
	return passes(h.on, h.pair)
}

// Usage implements op.Reporter.
func (h *Hash) Usage() budget.Usage {
	u := budget.Usage{Kind: budget.HashJoin, Disk: h.disk, Buckets: h.buckets, Batches: h.batches}
	if h.memory != nil {
		u.Memory = h.memory.Peak()
	}
	return u
}

// Close closes the inputs and frees the hash table, unless it is kept for the next Open.
func (h *Hash) Close() {
	h.left.in.Close()
	if !h.kept {
		h.right.in.Close()
		h.forget()
	}
}

// Release implements op.Releaser.
func (h *Hash) Release() {
	h.kept, h.keptFilters = false, nil
	h.forget()
}

// forget frees the hash table and any spilled partitions, and withdraws the join's runtime filters.
func (h *Hash) forget() {
	for _, f := range h.node.Filters {
		delete(h.env.RuntimeFilters, f)
	}
	if h.pass != nil {
		h.pass.pair.release()
	}
	for _, p := range append(h.pending, h.workerPairs...) {
		p.release()
	}
	h.workerPairs, h.resultMorsels = nil, false
	h.pending, h.pass, h.build, h.batch = nil, nil, build{}, nil
	if h.memory != nil {
		h.memory.Close()
	}
}
