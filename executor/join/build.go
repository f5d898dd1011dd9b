package join

import (
	"slices"

	"datapunk/executor/hash"
	"datapunk/executor/op"
	"datapunk/executor/spill"
	"datapunk/internal/threshold"
	"datapunk/kv"
	"datapunk/planner/plan"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// build is the in-memory build side of a hash join: the right rows and their hash table.
type build struct {
	table   *hash.Table
	rows    *vector.Batch
	listed  *vector.Dictionary // dictionary for the string columns, or nil; see encode
	codes   []int32            // each row's dictionary code; if nil, the code is the row number
	ranges  *rangeIndex        // or nil
	arms    []*hash.Table      // of a disjunction, or nil
	matched marks              // rows that have matched, if the join type needs to know
}

// resetBuild empties the build side.
func (h *Hash) resetBuild() {
	var keys []*types.Type
	var collations []types.OID
	for i, k := range h.node.RightKeys {
		keys = append(keys, k.Type())
		collations = append(collations, h.node.Equals[i].InputCollation())
	}
	h.build = build{table: hash.New(keys, collations).Under(h.env), rows: op.NewBatch(h.node.Right.Output(), 1)}
	for k, place := range h.right.places { // a key that is a plain column is stored once
		if place < h.right.width && h.build.rows.Cols[place].Type == keys[k] {
			h.build.rows.Cols[place] = h.build.table.Keys.Cols[k]
		}
	}
	h.rest = 0
}

// fits reports whether n more rows fit into the build side's memory limit, and reserves the memory if so.
func (h *Hash) fits(n int) bool {
	b := &h.build
	bytes := b.table.Grown(n) + spill.Grown(b.rows, n)
	if h.narrowing != nil {
		bytes += h.narrowing.rowBytes() * int64(b.rows.N+n)
	}
	return h.memory.Claim(b.rows.N+n, bytes)
}

// add copies the selected right rows and their join keys to the build side.
func (h *Hash) add(cols, keys []*vector.Vector, sel []int32) error {
	h.build.table.Add(keys, sel)
	rows := h.build.rows
	for place, v := range rows.Cols {
		if !slices.Contains(h.build.table.Keys.Cols, v) {
			v.Grow(rows.N + len(sel))
			v.Gather(rows.N, cols[place], sel)
		}
	}
	rows.N += len(sel)
	h.buckets = max(h.buckets, h.build.table.Buckets())
	return h.memory.Hold(h.build.table.Grown(0) + spill.Size(h.build.rows))
}

// built finishes the build side and prepares it for probing.
func (h *Hash) built() {
	h.seal()
	if t := h.build.table; !t.Distinct() && plan.ReadsOnlyCatalogs(h.node.Right) {
		// Return duplicates in the order of PostgreSQL's catalog index scans.
		t.OldestFirst()
	}
	h.encode()
	if h.emitsUnmatchedRight() || h.node.Kind == logical.RightSemi {
		h.build.matched = make(marks, h.build.rows.N/32+1)
	}
}

// builtWithLargeFilters is builtWithFilters with large bitmaps, if the build side has many keys and the join has the memory.
func (h *Hash) builtWithLargeFilters(parallel bool) ([]*hash.Filter, error) {
	b := &h.build
	each := hash.LargeFilterBytes(b.rows.N)
	if each == 0 || len(h.node.Filters) == 0 {
		return h.builtWithFilters(parallel, 0), nil
	}
	size := b.table.Grown(0) + spill.Size(b.rows)
	if !h.memory.Claim(b.rows.N, size+each*int64(len(h.node.Filters))) {
		each = 0
	}
	list := h.builtWithFilters(parallel, each)
	for _, f := range list {
		size += min(int64(f.Size()), each)
	}
	return list, h.memory.Hold(size)
}

// builtWithFilters finishes the hash table, and returns the runtime filters on its keys for the probe-side scans. After
// a large parallel build the two are built concurrently, unless a key is of type numeric: reading such a column may
// change its representation, which would be a data race.
func (h *Hash) builtWithFilters(parallel bool, reserved int64) (list []*hash.Filter) {
	keys := h.build.table.Keys
	if !parallel || keys.N < threshold.MinParallelBuildRows || len(h.node.Filters) == 0 ||
		slices.ContainsFunc(keys.Cols, func(v *vector.Vector) bool { return v.Phys() == types.Numeric }) {
		h.built()
		return h.filters(0, reserved)
	}
	wait := op.RunAsync(func() error {
		list = h.filters(0, reserved)
		return nil
	})
	h.built()
	_ = wait() // it cannot fail
	return list
}

// sealCost is the approximate cost to find a slot for a row, in planner cost units.
const sealCost = 0.5

// seal builds the hash table's lookup structure over the rows added, in parallel if that pays off. The table of a
// spilled partition is built serially.
func (h *Hash) seal() {
	t := h.build.table
	if (h.node.Parallel || h.node.ParallelProbe || h.node.ParallelBuild) && !h.spilled && h.env.Session != nil {
		if _, workers, release := h.env.Session.ReserveWorkers(kv.Span{}, sealCost*float64(t.Len())); workers > 0 {
			defer release()
			t.SealParallel(workers, op.RunParallel)
			return
		}
	}
	t.Seal()
}
