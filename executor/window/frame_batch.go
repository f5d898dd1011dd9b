package window

import (
	"slices"

	"datapunk/sql/logical"
)

// span is the range of rows [from, to).
type span struct{ from, to int }

// frameBatch is function.Frame for a batch of consecutive rows. It is the input of kernels.
type frameBatch struct {
	first     int // number of the first row
	partition []span
	// These are filled only if a kernel reads them.
	peers, frame []span
	group        []int // number of the peer group in its partition
}

func resized[T any](s []T, n int) []T { return slices.Grow(s[:0], n)[:n] }

// fill sets all elements of s to value.
func fill[T any](s []T, value T) {
	s[0] = value
	for n := 1; n < len(s); n *= 2 {
		copy(s[n:], s[:n])
	}
}

// resize prepares f for n rows, starting at row first.
func (f *frameBatch) resize(first, n int) {
	f.first, f.partition, f.peers, f.frame, f.group = first, resized(f.partition, n), resized(f.peers, n), resized(f.frame, n), resized(f.group, n)
}

// fillRuns sets each element of runs to the run of rows that contains row first+k. A run begins at each row for which
// starts is true. The first run begins at outer.from otherwise, and the last one ends at outer.to.
func fillRuns(runs []span, first int, starts []bool, outer span) {
	if starts = starts[:len(runs)]; !slices.Contains(starts, true) {
		fill(runs, outer)
		return
	}
	for k, start := range starts {
		if start {
			outer.from = first + k
		}
		runs[k].from = outer.from
	}
	for k := len(runs) - 1; k >= 0; k-- {
		if runs[k].to = outer.to; starts[k] {
			outer.to = first + k
		}
	}
}

// numberGroups fills f.group from the partitions and peers. previous is the group of the row before the first.
func (f *frameBatch) numberGroups(previous int) {
	if f.peers[len(f.peers)-1].from < f.first {
		fill(f.group, previous)
		return
	}
	for k, peers := range f.peers {
		if row := f.first + k; f.partition[k].from == row {
			previous = 0
		} else if peers.from == row {
			previous++
		}
		f.group[k] = previous
	}
}

// fillFrames fills f.frame from the partitions and peers. The frame clause must have no offsets unless it counts ROWS.
func (f *frameBatch) fillFrames(clause *logical.Frame, startOffset, endOffset int) {
	for k, partition := range f.partition {
		own := span{f.first + k, f.first + k + 1}
		if clause.Mode != logical.RowsMode {
			own = f.peers[k]
		}
		from := max(partition.from, min(bound(clause.Start, startOffset, own.from, partition), partition.to))
		f.frame[k] = span{from, max(from, min(bound(clause.End, endOffset, own.to, partition), partition.to))}
	}
}

// bound returns the start or end of a frame, which would be current for CURRENT ROW. It may lie outside of the partition.
func bound(b logical.Bound, offset, current int, partition span) int {
	switch b {
	case logical.UnboundedPreceding:
		return partition.from
	case logical.Preceding:
		return current - offset
	case logical.CurrentRow:
		return current
	case logical.Following:
		return current + offset
	}
	return partition.to
}
