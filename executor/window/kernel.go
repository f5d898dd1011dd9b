package window

import (
	"datapunk/internal/optimization"
	"datapunk/sql/expr"
	"datapunk/sql/logical"
	"datapunk/types"
	"datapunk/types/vector"
)

// windowKernel is the batch form of a built-in window function. It exists only for arguments that cannot raise an error.
// Exactly one of rank, pick and extreme is set.
type windowKernel struct {
	// rank writes the results of a ranking function to out, starting at position at.
	rank func(f *frameBatch, out *vector.Vector, at int)
	// pick sets rows to the rows whose first argument is the result, or to -1 where there is none.
	pick    func(f *frameBatch, rows []int32)
	extreme *slidingExtreme

	readsPeers, readsFrame bool
	// streams is set if a result depends only on the partition's first row, on the starts of peer groups so far, and on
	// the row at distance.
	streams  bool
	distance int
	rows     []int32
}

// newKernel returns the kernel of a call, or nil.
func newKernel(c *call) *windowKernel {
	n, clause := c.node, &c.w.node.Frame
	if !c.w.env.Uses(optimization.BatchedWindows) || !n.Func.IsBuiltin() || n.Filter != nil || clause.Exclude != logical.ExcludeNone {
		return nil
	}
	switch n.Func.Name {
	case "row_number":
		return &windowKernel{streams: true, rank: func(f *frameBatch, out *vector.Vector, at int) {
			values := vector.Of[int64](out)[at:]
			for k, partition := range f.partition {
				values[k] = int64(f.first + k - partition.from + 1)
			}
		}}
	case "rank":
		return &windowKernel{streams: true, readsPeers: true, rank: func(f *frameBatch, out *vector.Vector, at int) {
			values := vector.Of[int64](out)[at:]
			for k, partition := range f.partition {
				values[k] = int64(f.peers[k].from - partition.from + 1)
			}
		}}
	case "dense_rank":
		return &windowKernel{streams: true, readsPeers: true, rank: func(f *frameBatch, out *vector.Vector, at int) {
			values := vector.Of[int64](out)[at:]
			for k, group := range f.group {
				values[k] = int64(group + 1)
			}
		}}
	case "percent_rank":
		return &windowKernel{readsPeers: true, rank: func(f *frameBatch, out *vector.Vector, at int) {
			values := vector.Of[float64](out)[at:]
			for k, partition := range f.partition {
				values[k] = float64(f.peers[k].from-partition.from) / float64(max(partition.to-partition.from-1, 1))
			}
		}}
	case "cume_dist":
		return &windowKernel{readsPeers: true, rank: func(f *frameBatch, out *vector.Vector, at int) {
			values := vector.Of[float64](out)[at:]
			for k, partition := range f.partition {
				values[k] = float64(f.peers[k].to-partition.from) / float64(partition.to-partition.from)
			}
		}}
	case "ntile":
		if buckets, ok := constant(n.Args, 0); ok && buckets > 0 && n.T.Phys == types.Int32 {
			return ntile(buckets)
		}
	case "lag":
		if rows, ok := constant(n.Args, 1); ok {
			return shift(-rows)
		}
	case "lead":
		if rows, ok := constant(n.Args, 1); ok {
			return shift(rows)
		}
	case "first_value":
		if clause.Start == logical.UnboundedPreceding && clause.EndValue == nil {
			return &windowKernel{streams: true, pick: func(f *frameBatch, rows []int32) {
				for k, partition := range f.partition {
					rows[k] = int32(max(partition.from, 0)) // see streamed.buffer
				}
			}}
		}
		return nth(1)
	case "nth_value":
		if place, ok := constant(n.Args, 1); ok && place > 0 {
			return nth(place)
		}
	case "last_value":
		return &windowKernel{readsFrame: true, pick: func(f *frameBatch, rows []int32) {
			for k, frame := range f.frame {
				rows[k] = frame.find(frame.to - 1)
			}
		}}
	case "min", "max":
		if e := newSlidingExtreme(c); e != nil {
			return &windowKernel{readsFrame: true, extreme: e}
		}
	}
	return nil
}

// constant returns an integer argument, or 1 if it is omitted. ok is false unless it is a constant that is not null.
func constant(args []expr.Expr, i int) (value int, ok bool) {
	if i >= len(args) {
		return 1, true
	}
	c, ok := args[i].(*expr.Const)
	if !ok || c.Value.Null(0) {
		return 0, false
	}
	return int(vector.Of[int32](c.Value)[0]), true
}

// find returns row if s contains it, and otherwise -1.
func (s span) find(row int) int32 {
	if row < s.from || row >= s.to {
		return -1
	}
	return int32(row)
}

func shift(distance int) *windowKernel {
	return &windowKernel{streams: true, distance: distance, pick: func(f *frameBatch, rows []int32) {
		for k, partition := range f.partition {
			rows[k] = partition.find(f.first + k + distance)
		}
	}}
}

func nth(place int) *windowKernel {
	return &windowKernel{readsFrame: true, pick: func(f *frameBatch, rows []int32) {
		for k, frame := range f.frame {
			rows[k] = frame.find(frame.from + place - 1)
		}
	}}
}

func ntile(buckets int) *windowKernel {
	return &windowKernel{rank: func(f *frameBatch, out *vector.Vector, at int) {
		values := vector.Of[int32](out)[at:]
		bucket, end := 0, 0 // the previous row's, and where it ends
		for k, partition := range f.partition {
			if k == 0 || f.first+k == end {
				// The first rows mod buckets ones are a row larger.
				rows, row := partition.to-partition.from, f.first+k-partition.from
				if size, large := rows/buckets, rows%buckets; row < large*(size+1) {
					bucket = row/(size+1) + 1
					end = partition.from + bucket*(size+1)
				} else {
					bucket = (row-large)/size + 1
					end = partition.from + bucket*size + large
				}
			}
			values[k] = int32(bucket)
		}
	}}
}

// evaluate writes the results of the rows of f to out, starting at position at. The rows of f are positions in cols.
// If cols is nil, they are rows of the spilled partition.
func (c *call) evaluate(f *frameBatch, cols []*vector.Vector, out *vector.Vector, at int) error {
	k := c.kernel
	if k.rank != nil {
		k.rank(f, out, at)
		return nil
	}
	if k.rows = resized(k.rows, len(f.partition)); k.pick != nil {
		k.pick(f, k.rows)
	} else if err := k.extreme.pick(f, cols[c.columns[0]], k.rows); err != nil {
		return err
	}
	if cols == nil {
		return c.fetchSpilled(f.first, k.rows, out, at)
	}
	if out.Gather(at, cols[c.columns[0]], k.rows); c.hasDefault() {
		for i, row := range k.rows {
			if row < 0 {
				out.Set(at+i, cols[c.columns[2]], f.first+i)
			}
		}
	}
	return nil
}

// hasDefault reports whether a call with a kernel is lag or lead with a third argument.
func (c *call) hasDefault() bool { return len(c.columns) > 2 }

// fetchSpilled writes the first argument at the picked rows of a spilled partition to out, starting at position at.
// first is the row for which the first one was picked.
func (c *call) fetchSpilled(first int, picked []int32, out *vector.Vector, at int) error {
	for k, p := range picked {
		row, arg := int(p), 0
		if row < 0 && !c.hasDefault() {
			out.SetNull(at + k)
			continue
		} else if row < 0 {
			row, arg = first+k, 2
		}
		args, i, err := c.Args(row)
		if err != nil {
			return err
		}
		out.Set(at+k, args[arg], i)
	}
	return nil
}
