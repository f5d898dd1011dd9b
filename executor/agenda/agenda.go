// Package agenda queues the work that is deferred to the end of a statement or transaction: constraint checks,
// referential actions and AFTER triggers. It corresponds to PostgreSQL's after-trigger event queue.
//
// A statement may queue an event for each of millions of rows. What those events share is an op.Duty, which is
// allocated once, and each event adds only a short byte string, its note. Notes are packed into blocks, which spill to
// a temporary file beyond a memory limit.
//
// Invariants:
//
//	A1  Notes are taken in the order in which they were added.
//	A2  A copy of a Queue is a snapshot, unaffected by later changes to the original. Adding to a copy invalidates
//	    the original and its later copies, as rolling back to a savepoint does.
package agenda

import (
	"encoding/binary"
	"fmt"
	"iter"
	"slices"

	"datapunk/executor/op"
	"datapunk/executor/spill"
	"datapunk/internal/budget"
	"datapunk/internal/threshold"
)

// Queue is a FIFO queue of deferred events. Each consists of a duty (op.Duty), which says what to run, and a note, the
// bytes that are passed to it. The zero Queue is empty.
type Queue struct {
	first  block // the block that Take reads
	middle []block
	last   block // the block that Add appends to
}

// block holds consecutive events of a queue. Each is encoded in data as the index of its op.Duty in duties, the length
// of its note (the event's own bytes), and the note.
type block struct {
	duties []*op.Duty
	data   []byte // nil if the block has spilled
	at     int64  // the offset of a spilled block in the file
	size   int
}

const (
	// recent is how many of the duties last added to a block Add searches, so that events with the same op.Duty share
	// one slot in block.duties.
	recent = 16
	// maxPassed is how many consecutive events of other duties Upcoming passes over.
	maxPassed = 256
	// dutyBytes estimates the memory that one op.Duty keeps alive, for memory accounting.
	dutyBytes = 512
)

// Store holds the full blocks of a transaction's queues, in memory or in a temporary file.
type Store struct {
	// Space provides the temporary file, and the memory limit in its WorkMem and Spare.
	Space func() *spill.Space
	space *spill.Space
	file  *spill.File
	held  int64
	grown budget.Growth
}

// Close removes the file. The store may be used again, by other queues.
func (s *Store) Close() {
	s.space.Close()
	*s = Store{Space: s.Space}
}

// keep accounts for a full block, or spills it if the memory limit is reached.
func (s *Store) keep(b block) (_ block, err error) {
	if s.space == nil {
		s.space = s.Space()
	}
	if s.held < max(s.space.WorkMem, s.space.Spare) {
		s.held += int64(len(b.data))
		return b, s.grown.Add(len(b.data))
	}
	if s.file == nil {
		if s.file, err = s.space.Create(spill.Kept); err != nil {
			return b, err
		}
	}
	at := s.file.Size()
	_, err = s.file.Write(b.data)
	return block{duties: b.duties, at: at, size: len(b.data)}, err
}

// fetch returns a block with its data in memory.
func (s *Store) fetch(b block) (block, error) {
	if b.data != nil {
		s.held = max(s.held-int64(len(b.data)), 0)
		return b, nil
	}
	b.data = make([]byte, b.size)
	if _, err := s.file.ReadAt(b.data, b.at); err != nil {
		return b, fmt.Errorf("read temporary file: %w", err)
	}
	return b, nil
}

// Empty reports whether the queue has no notes.
func (q *Queue) Empty() bool { return len(q.first.data)+len(q.middle)+len(q.last.data) == 0 }

// Add appends an event that will run duty with the bytes in note. It copies the note.
func (q *Queue) Add(s *Store, duty *op.Duty, note []byte) error {
	if len(q.last.data) >= threshold.EventBlockBytes {
		full, err := s.keep(q.last)
		if err != nil {
			return err
		}
		q.middle, q.last = append(q.middle, full), block{}
	}
	b := &q.last
	if b.data == nil { // enough for the events of a short statement
		b.duties, b.data = make([]*op.Duty, 0, 4), make([]byte, 0, 256)
	}
	from := max(len(b.duties)-recent, 0)
	n := from + slices.Index(b.duties[from:], duty)
	if n < from {
		if err := s.grown.Add(dutyBytes); err != nil {
			return err
		}
		n, b.duties = len(b.duties), append(b.duties, duty)
	}
	data, err := budget.Grow(b.data, 2*binary.MaxVarintLen32+len(note))
	if err != nil {
		return err
	}
	b.data = append(binary.AppendUvarint(binary.AppendUvarint(data, uint64(n)), uint64(len(note))), note...)
	return nil
}

// Take removes the oldest event, and returns its duty (what to run) and its note (the argument). The queue must not be
// empty.
func (q *Queue) Take(s *Store) (duty *op.Duty, note []byte, err error) {
	switch {
	case len(q.first.data) > 0:
	case len(q.middle) == 0:
		q.first, q.last = q.last, block{}
	default:
		next, err := s.fetch(q.middle[0])
		if err != nil {
			return nil, nil, err
		}
		q.first, q.middle = next, q.middle[1:]
	}
	n, data := number(q.first.data)
	size, data := number(data)
	duty, note = q.first.duties[n], data[:size:size]
	if q.first.data = data[size:]; len(q.first.data) == 0 {
		q.first = block{}
	}
	return duty, note, nil
}

func number(data []byte) (int, []byte) {
	n, size := binary.Uvarint(data)
	return int(n), data[size:]
}

// Duties yields the op.Duty of every queued event, and perhaps of events that were just taken. A duty may be yielded
// several times.
func (q *Queue) Duties() iter.Seq[*op.Duty] {
	return func(yield func(*op.Duty) bool) {
		for _, b := range slices.Concat([]block{q.first, q.last}, q.middle) {
			for _, duty := range b.duties {
				if !yield(duty) {
					return
				}
			}
		}
	}
}

// Upcoming lets a duty look ahead in order to batch its work (op.Duty.Ahead). It yields taken, the note of the event
// that was just taken, and then the notes of the same duty's later events, up to the first block that has spilled. If
// the duty commutes, it stops at the first event that does not.
func (q *Queue) Upcoming(duty *op.Duty, taken []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		passed := 0
		within := func(b block) (more bool) {
			for rest := b.data; len(rest) > 0; {
				n, data := number(rest)
				size, data := number(data)
				if next := b.duties[n]; duty.Commutes && !next.Commutes || next == duty && !yield(data[:size:size]) {
					return false
				}
				// Each of many duties with few events must not search the whole queue.
				if passed++; b.duties[n] == duty {
					passed = 0
				} else if passed > maxPassed {
					return false
				}
				rest = data[size:]
			}
			return b.size == 0 || b.data != nil
		}
		if !yield(taken) || !within(q.first) {
			return
		}
		for _, b := range q.middle {
			if !within(b) {
				return
			}
		}
		within(q.last)
	}
}
