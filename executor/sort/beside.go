package sort

import (
	"cmp"

	"datapunk/executor/op"
	"datapunk/executor/spill"
	"datapunk/types/vector"
)

// A sort that goes to disk keeps some goroutines until it is closed. While it reads, they order and write the runs. Then each merges
// some neighbouring runs, and the sort merges what they give. Each of them may hold as much as the sort itself.
//
//	            ┌─▶ helper ─▶ run 1, 3 …      run 1, 2 … ─▶ feed ─┐
//	Add ─▶ rows ┤                                                 ├─▶ merge ─▶ Next
//	            └─▶ helper ─▶ run 2, 4 …      run 9, 10 … ─▶ feed ┘

// helper is one of those goroutines, with a sorter of its own.
type helper struct {
	*Sorter
	wait func() error // for its run; nil: it writes none
	feed *feed
}

const (
	// spilledRows is how many rows a sort is thought to have once it goes to disk.
	spilledRows = 1 << 20
	// longRun is from how many rows on all goroutines order one run together. More runs of that length would take too much memory.
	longRun = 16 * shareRows
)

// engage hires the helpers, at the first run.
func (s *Sorter) engage() {
	if s.Hire == nil || !s.Drained || s.rows.N >= longRun {
		return
	}
	workers, release := s.Hire(spilledRows)
	if workers == 0 {
		return
	}
	s.dismiss = release
	for range workers {
		s.helpers = append(s.helpers, &helper{Sorter: NewSorter(s.space, s.types, s.keys, s.places, s.limit)})
	}
}

// handOver gives the rows in memory to the helper whose turn it is, and takes its empty batch.
func (s *Sorter) handOver() error {
	h := s.helpers[s.turn%len(s.helpers)]
	s.turn++
	if err := s.collect(h); err != nil {
		return err
	}
	s.rows, h.rows, s.best = h.rows, s.rows, false
	if err := cmp.Or(s.hold(), h.hold()); err != nil {
		return err
	}
	h.wait = op.Aside(h.write)
	return nil
}

// collect waits for a helper's run. Helpers are asked in their turn, so that the runs stay in the order of their rows.
func (s *Sorter) collect(h *helper) error {
	wait := h.wait
	if wait == nil {
		return nil
	}
	h.wait = nil
	err := wait()
	s.runs, s.disk = append(s.runs, h.runs...), s.disk+h.disk
	h.runs, h.disk = nil, 0
	return err
}

// collectAll waits for all runs.
func (s *Sorter) collectAll() (err error) {
	for i := range s.helpers {
		h := s.helpers[(s.turn+i)%len(s.helpers)]
		err = cmp.Or(err, s.collect(h))
		h.rows, h.order, h.scratch = nil, nil, nil
	}
	return err
}

// sources are what the last merge reads: the runs, or the feeds of the helpers.
func (s *Sorter) sources() (list []source, err error) {
	if len(s.helpers) < 2 || len(s.runs) < 2*len(s.helpers) {
		return readers(s.runs), nil
	}
	for i, h := range s.helpers {
		runs := s.runs[i*len(s.runs)/len(s.helpers) : (i+1)*len(s.runs)/len(s.helpers)]
		if err := h.memory.Hold(int64(len(runs)+feedAhead) * s.memory.RunBlock()); err != nil {
			return nil, err
		}
		h.feed = newFeed(h.Sorter, runs)
		list = append(list, h.feed)
	}
	return list, nil
}

// letGo ends the helpers.
func (s *Sorter) letGo() {
	_ = s.collectAll() // nobody wants the runs any more
	for _, h := range s.helpers {
		if h.feed != nil {
			h.feed.close()
		}
		h.Close()
	}
	if s.helpers = nil; s.dismiss != nil {
		s.dismiss()
		s.dismiss = nil
	}
}

// feed is a merge of some runs that goes on in another goroutine.
type feed struct {
	full, free chan *vector.Batch
	given      *vector.Batch
	stop       chan struct{}
	wait       func() error
}

// feedAhead is how many batches a feed has.
const feedAhead = 4

func newFeed(s *Sorter, runs []*spill.Run) *feed {
	f := &feed{full: make(chan *vector.Batch, feedAhead), free: make(chan *vector.Batch, feedAhead), stop: make(chan struct{})}
	for range feedAhead {
		f.free <- vector.NewBatch(s.types, 1)
	}
	f.wait = op.Aside(func() error {
		defer close(f.full)
		m, err := newMerge(s, readers(runs))
		for err == nil {
			select {
			case m.out = <-f.free:
			case <-f.stop:
				return nil
			}
			var b *vector.Batch
			if b, err = m.next(vector.Size); b == nil {
				break
			}
			f.full <- b
		}
		return err
	})
	return f
}

// Next is source's.
func (f *feed) Next() (*vector.Batch, error) {
	if f.given != nil {
		f.free <- f.given
	}
	if f.given = <-f.full; f.given == nil {
		return nil, f.wait()
	}
	return f.given, nil
}

func (f *feed) close() {
	close(f.stop)
	_ = f.wait() // Next has told of an error, if anybody came so far
}
