// Package agenda keeps what is to be done at the end of a statement or transaction: checks of constraints, actions of foreign
// keys, and triggers.
//
// A statement may leave something for each of millions of rows. So what these have in common is a Duty, which is made once, and
// each row adds a note of some bytes. Notes beyond a limit go to a temporary file.
//
// Invariants:
//
//	A1  Notes come out in the order in which they went in.
//	A2  A copy of a Queue has what the queue had then, whatever is added to the original or taken from it. After a copy
//	    has been added to, the original and its later copies are of no more use: so it is with savepoints.
package agenda

import (
	"encoding/binary"
	"fmt"
	"iter"
	"slices"

	"datapunk/executor/op"
	"datapunk/executor/spill"
	"datapunk/internal/room"
)

// Queue is notes in order. The zero Queue is empty.
type Queue struct {
	first  block // that notes are taken from
	middle []block
	last   block // that they are added to
}

// block is some notes: each the number of its duty, its length, and its bytes.
type block struct {
	duties []*op.Duty
	data   []byte // nil if it is in the file
	at     int64  // where it is there
	size   int
}

const (
	blockBytes = 64 << 10
	// recent is how many of a block's last duties a note may share.
	recent = 16
	// dutyBytes is about what a duty keeps alive.
	dutyBytes = 512
)

// Store is where the queues of a transaction keep their blocks.
type Store struct {
	// Space gives the file, and in WorkMem and Spare the bytes that may stay in memory.
	Space func() *spill.Space
	space *spill.Space
	file  *spill.File
	held  int64
	grown room.Growing
}

// Close removes the file. The store may be used again, by other queues.
func (s *Store) Close() {
	s.space.Close()
	*s = Store{Space: s.Space}
}

// keep takes a full block.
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

// fetch gives a block back.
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

// Empty tells whether there is no note.
func (q *Queue) Empty() bool { return len(q.first.data)+len(q.middle)+len(q.last.data) == 0 }

// Add copies a note to the end.
func (q *Queue) Add(s *Store, duty *op.Duty, note []byte) error {
	if len(q.last.data) >= blockBytes {
		full, err := s.keep(q.last)
		if err != nil {
			return err
		}
		q.middle, q.last = append(q.middle, full), block{}
	}
	b := &q.last
	from := max(len(b.duties)-recent, 0)
	n := from + slices.Index(b.duties[from:], duty)
	if n < from {
		if err := s.grown.Add(dutyBytes); err != nil {
			return err
		}
		n, b.duties = len(b.duties), append(b.duties, duty)
	}
	data, err := room.Grow(b.data, 2*binary.MaxVarintLen32+len(note))
	if err != nil {
		return err
	}
	b.data = append(binary.AppendUvarint(binary.AppendUvarint(data, uint64(n)), uint64(len(note))), note...)
	return nil
}

// Take takes the first note out of a queue that is not empty.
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

// Duties are those that the queue has notes of, and those whose last notes were just taken. Some may come several times.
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

// Upcoming returns a note that was just taken, and those of its duty that follow in the same block.
func (q *Queue) Upcoming(duty *op.Duty, taken []byte) iter.Seq[[]byte] {
	b := q.first
	return func(yield func([]byte) bool) {
		for more, rest := yield(taken), b.data; more && len(rest) > 0; {
			n, data := number(rest)
			size, data := number(data)
			more, rest = b.duties[n] != duty || yield(data[:size:size]), data[size:]
		}
	}
}
