package vector

import "datapunk/types"

// Batch is N rows, stored by column. If the selection vector Sel is not nil, only the rows that it lists are part of the batch.
// It lists them in order, each once.
type Batch struct {
	Cols []*Vector
	N    int
	Sel  []int32
}

// NewBatch makes an empty batch of flat columns with room for n rows.
func NewBatch(columns []*types.Type, n int) *Batch {
	b := &Batch{Cols: make([]*Vector, len(columns))}
	for i, t := range columns {
		b.Cols[i] = New(t, n)
	}
	return b
}

// Like makes an empty batch with columns of the same types.
func (b *Batch) Like() *Batch {
	like := &Batch{Cols: make([]*Vector, len(b.Cols))}
	for i, v := range b.Cols {
		like.Cols[i] = New(v.Type, 1)
	}
	return like
}

// Rows returns the number of selected rows.
func (b *Batch) Rows() int {
	if b.Sel != nil {
		return len(b.Sel)
	}
	return b.N
}

// Row returns the index of the k-th selected row.
func (b *Batch) Row(k int) int {
	if b.Sel != nil {
		return int(b.Sel[k])
	}
	return k
}

// HeapBytes returns the memory used by the out-of-line values of all columns.
func (b *Batch) HeapBytes() (n int) {
	for _, v := range b.Cols {
		n += v.HeapBytes()
	}
	return n
}

// Within returns how many of the first rows of sel have at most limit bytes of Width together, but at least one.
// Unlike Allocator.Fit it is exact, also for constants and for rows of very different widths.
func Within(limit int, cols []*Vector, sel []int32) int {
	total := 0
	for _, v := range cols {
		if v.phys == types.Bytes && len(v.heap.buffers) > 0 {
			views, mask := Of[View](v), v.Mask()
			for _, i := range sel {
				total += int(views[int(i)&mask].Len)
			}
		} else if v.phys == types.Numeric && v.form == decimals {
			for _, i := range sel {
				total += v.Width(int(i))
			}
		}
	}
	if total <= limit {
		return len(sel)
	}
	for k, i := range sel {
		for _, v := range cols {
			limit -= v.Width(int(i))
		}
		if limit < 0 {
			return max(k, 1)
		}
	}
	return len(sel)
}

// Selection returns Sel, or all rows written into buffer.
func (b *Batch) Selection(buffer []int32) []int32 {
	if b.Sel != nil {
		return b.Sel
	}
	return Sequence(buffer, b.N)
}

// identity is the shared selection 0, 1, 2, ... of a full batch.
var identity = func() []int32 {
	rows := make([]int32, Size)
	for i := range rows {
		rows[i] = int32(i)
	}
	return rows
}()

// Sequence returns the selection 0 to n-1, which must not be written. It uses buffer only if n exceeds Size.
func Sequence(buffer []int32, n int) []int32 {
	if n <= Size {
		return identity[:n]
	}
	buffer = buffer[:0]
	for i := range n {
		buffer = append(buffer, int32(i))
	}
	return buffer
}

// IsSequence reports whether sel is a prefix of the shared selection that Sequence returns.
func IsSequence(sel []int32) bool { return len(sel) > 0 && &sel[0] == &identity[0] }

// AppendRows copies the rows of src named by rows to the end of b.
func (b *Batch) AppendRows(src []*Vector, rows []int32) {
	for c, v := range b.Cols {
		v.Grow(b.N + len(rows))
		v.Gather(b.N, src[c], rows)
	}
	b.N += len(rows)
}

// RowError is an evaluation error at one row: rows before it are good, and the
// error is raised only when that row is asked for.
type RowError struct {
	Row int // index in the batch
	Err error
}

func (e *RowError) Error() string { return e.Err.Error() }

// Unwrap returns the error itself.
func (e *RowError) Unwrap() error { return e.Err }

// WithoutRow returns the cause of a *RowError, and any other error itself.
func WithoutRow(err error) error {
	if e, ok := err.(*RowError); ok {
		return e.Err
	}
	return err
}
