package window

import (
	"datapunk/internal/threshold"
	"datapunk/types/vector"
)

// streamed computes a window without buffering its partitions, if all calls have kernels that stream. It keeps one
// input batch, and the few rows before it that lag and lead need.
type streamed struct {
	w             *Window
	behind, ahead int // the rows that must be at hand before and after a row
	// buffer holds those rows. Row numbers are positions in it, so they are negative for rows that have been dropped.
	// If the partition's first row is among these, position 0 has a copy of it.
	buffer, spare    *vector.Batch
	begins, newPeers []bool // by position: the row is the first of its partition, or of its peers
	done, ready      int    // the rows from done to ready can be returned
	// These describe the row before done: where its partition and its peers start, and the number of its peer group.
	partition, peers, group int
}

// newStreamed returns nil unless the window can be streamed. It leaves a single partition to parallel workers.
func newStreamed(w *Window) *streamed {
	if w.node.Parallel && len(w.node.Partition) == 0 {
		return nil
	}
	s := &streamed{w: w, behind: 1} // keys are compared with the previous row
	for _, c := range w.calls {
		if c.kernel == nil || !c.kernel.streams {
			return nil
		}
		s.behind, s.ahead = max(s.behind, -c.kernel.distance), max(s.ahead, c.kernel.distance)
	}
	if max(s.behind, s.ahead) > threshold.FirstWindowRows {
		return nil
	}
	s.buffer, s.spare = vector.NewBatch(w.types, 1), vector.NewBatch(w.types, 1)
	w.env.Batches.Own(s.buffer.Cols...)
	w.env.Batches.Own(s.spare.Cols...)
	return s
}

func (s *streamed) reset() {
	s.buffer.N, s.done, s.ready, s.partition, s.peers = 0, 0, 0, 0, 0
}

func (s *streamed) next(budget int) (*vector.Batch, error) {
	w := s.w
	for s.done == s.ready {
		if w.input.ended {
			return nil, nil
		}
		if err := s.load(); err != nil {
			return nil, err
		}
	}
	first, n := s.done, w.input.fit(min(budget, vector.Size, s.ready-s.done))
	f, end := &w.batch, first+n
	for end < min(first+n+s.ahead, s.buffer.N) && !s.begins[end] {
		end++
	}
	f.resize(first, n)
	fillRuns(f.partition, first, s.begins[first:], span{s.partition, end})
	if s.done, s.partition = first+n, f.partition[n-1].from; w.readsPeers {
		fillRuns(f.peers, first, s.newPeers[first:], span{s.peers, end})
		f.numberGroups(s.group)
		s.peers, s.group = f.peers[n-1].from, f.group[n-1]
	}
	for i, c := range w.calls {
		w.results[i].Init(c.node.T, s.done)
		if err := c.evaluate(f, s.buffer.Cols, w.results[i], first); err != nil {
			return nil, err
		}
	}
	return w.output(s.buffer.Cols, first, n), nil
}

// load drops the rows that are no longer needed, and appends the next input batch.
func (s *streamed) load() error {
	in := s.w.input
	if err := in.read(); err != nil {
		return err
	}
	if in.ended {
		s.ready = s.buffer.N
		return nil
	}
	added := in.left[:vector.Within(s.w.env.Batches.Limit(), in.cols, in.left)]
	dropped := max(s.done-s.behind-1, 0)
	kept := s.w.selection(dropped, s.buffer.N-dropped)
	for _, v := range s.spare.Cols {
		v.Init(v.Type, len(kept)+len(added))
	}
	if s.spare.N = 0; dropped > 0 && s.partition < dropped {
		s.spare.AppendRows(s.buffer.Cols, []int32{int32(max(s.partition, 0))})
		kept = kept[1:]
	}
	if len(kept) > 0 {
		s.spare.AppendRows(s.buffer.Cols, kept)
	}
	s.spare.AppendRows(in.cols, added)
	s.buffer, s.spare, in.left = s.spare, s.buffer, in.left[len(added):]
	s.done, s.partition, s.peers = s.done-dropped, s.partition-dropped, s.peers-dropped

	n := s.buffer.N
	all := s.w.selection(0, n)
	s.begins = resized(s.begins, n)
	clear(s.begins)
	in.keys.markChanges(s.buffer.Cols, all, s.begins)
	if s.w.readsPeers {
		s.newPeers = append(s.newPeers[:0], s.begins...)
		s.w.order.markChanges(s.buffer.Cols, all, s.newPeers)
	}
	// A row is ready if enough rows follow it, or the start of another partition.
	s.ready = n
	for s.ready > max(s.done, n-s.ahead) && (s.ready == n || !s.begins[s.ready]) {
		s.ready--
	}
	return s.w.env.Interrupt()
}
