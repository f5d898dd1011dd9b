package txn

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"datapunk/internal/threshold"
	"datapunk/kv/store"
)

// externalSort is an external merge sort. It sorts each list of rows separately, on a goroutine once there is more than
// one. When the sorted lists exceed a limit, it merges them into a file. The caller merges what is left at the end.
type externalSort struct {
	store *store.Store
	limit int           // bytes in memory
	lists chan *rowList // feeds the sorting goroutine; nil if none is running
	free  chan *rowList
	done  sync.WaitGroup
	// duplicate, if not nil, is set when equal keys meet in a list or file.
	duplicate *atomic.Bool

	// While the sorting goroutine runs, only it may access the following fields.
	sorted []*rowList
	spare  []*rowList
	order  []uint64
	size   int
	files  []spilledRows
	err    error
}

// spilledRows is a file of sorted rows, with a sparse index of keys and offsets.
type spilledRows struct {
	path  string
	marks []mark
}

type mark struct {
	key    []byte
	offset int64
}

const spillBuffer = 256 << 10

// usedLists passes the memory of one sort to the next, which saves the page faults of new memory.
var usedLists = sync.Pool{New: func() any { return new(rowList) }}

// start starts the goroutine that sorts the lists passed to hand.
func (s *externalSort) start() {
	s.lists, s.free = make(chan *rowList, 2), make(chan *rowList, 4)
	s.done.Go(func() {
		for l := range s.lists {
			s.sort(l)
			s.free <- l
		}
	})
}

// sort moves the rows of l into a new sorted list, leaving l empty.
func (s *externalSort) sort(l *rowList) {
	if s.err == nil {
		sorted := s.newList()
		if s.order = l.sorted(sorted, s.order); s.duplicate != nil && sorted.duplicate() >= 0 {
			s.duplicate.Store(true)
		}
		if s.size += l.size(); s.size > s.limit {
			s.err = s.spill()
		}
	}
	l.reset()
}

// newList appends an empty list to s.sorted, reusing a spare one if possible, and returns it.
func (s *externalSort) newList() *rowList {
	var l *rowList
	if n := len(s.spare); n > 0 {
		l, s.spare = s.spare[n-1], s.spare[:n-1]
	} else {
		l = usedLists.Get().(*rowList)
	}
	s.sorted = append(s.sorted, l)
	return l
}

// hand passes a full list of rows to the sorting goroutine, and returns an empty list for the caller to fill next.
func (s *externalSort) hand(l *rowList) *rowList {
	bytes, rows := len(l.data), l.len()
	s.lists <- l
	select {
	case l = <-s.free:
		return l
	default:
		l = usedLists.Get().(*rowList)
		l.data, l.rows = slices.Grow(l.data, min(bytes+bytes/16, threshold.LoadListBytes)), slices.Grow(l.rows, rows+rows/16)
		return l
	}
}

// finish waits until the sorting goroutine, if there is one, has sorted all lists and exited.
func (s *externalSort) finish() {
	if s.lists != nil {
		close(s.lists)
		s.done.Wait()
		s.lists = nil
	}
}

// discard stops the sorting goroutine, removes the temporary files, and gives up the lists.
func (s *externalSort) discard() {
	s.finish()
	for _, f := range s.files {
		s.store.RemoveSpill(f.path)
	}
	for len(s.free) > 0 {
		s.spare = append(s.spare, <-s.free)
	}
	for _, l := range append(s.sorted, s.spare...) {
		if l.reset(); cap(l.data) <= 2*threshold.LoadListBytes {
			usedLists.Put(l)
		}
	}
	s.files, s.sorted, s.spare = nil, nil, nil
}

// spill merges the lists in memory to a file.
func (s *externalSort) spill() (err error) {
	file, path, err := s.store.Spill(s.limit)
	if err != nil {
		return store.Wrap("spill load", err)
	}
	out := spilledRows{path: path}
	s.files = append(s.files, out)
	m := merger{}
	for _, l := range s.sorted {
		m.add(l.source(0))
	}
	w := bufio.NewWriterSize(file, spillBuffer)
	var last []byte // the previous key; it points into a list, so it needs no copy
	at, next := int64(0), int64(threshold.SortIndexBytes)
	for {
		r, err := m.next()
		if err != nil {
			return errors.Join(err, file.Close())
		}
		if r == nil {
			break
		}
		if at >= next {
			out.marks, next = append(out.marks, mark{slices.Clone(r.key), at}), at+threshold.SortIndexBytes
		}
		if s.duplicate != nil && bytes.Equal(r.key, last) {
			s.duplicate.Store(true)
		}
		last = r.key
		record := binary.AppendUvarint(w.AvailableBuffer(), uint64(len(r.key)))
		record = binary.AppendUvarint(record, uint64(len(r.value)))
		record = binary.AppendUvarint(record, uint64(r.version))
		record = append(record, r.key...)
		_, _ = w.Write(record) // Flush returns the error
		_, _ = w.Write(r.value)
		at += int64(len(record) + len(r.value))
	}
	s.files[len(s.files)-1] = out
	for _, l := range s.sorted {
		l.reset()
	}
	s.spare, s.sorted, s.size = append(s.spare, s.sorted...), s.sorted[:0], 0
	return store.Wrap("spill load", errors.Join(w.Flush(), file.Close()))
}
