package logfile

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"sort"
)

// ErrGone is Read's for an entry that the log does not have.
var ErrGone = errors.New("the entry is not in the log")

// Read gives entries from an index on: at least one, at most count, and about maxBytes of them.
func (l *Log) Read(from uint64, count, maxBytes int) ([]Entry, error) {
	m := &l.mu
	for {
		m.Lock()
		i := sort.Search(len(m.runs), func(i int) bool { return m.runs[i].next() > from })
		if from <= m.base || i == len(m.runs) || m.runs[i].first > from {
			m.Unlock()
			return nil, ErrGone
		}
		r, cuts := m.runs[i], m.cuts
		places, n := r.places[from-r.first:], 1
		for n < len(places) && n < count && int(places[n]-places[0]) < maxBytes {
			n++
		}
		if n < len(places) {
			r.end = places[n]
		}
		r.first, r.places = from, slices.Clone(places[:n])
		m.Unlock()

		entries, err := l.readRun(r)
		m.Lock()
		same := cuts == m.cuts
		m.Unlock()
		if err == nil || same { // otherwise the file may have been taken away meanwhile
			return entries, err
		}
	}
}

func (l *Log) readRun(r run) ([]Entry, error) {
	file, err := l.o.Disk.Open(segmentName(r.segment), false)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	buf := make([]byte, r.end-r.places[0])
	if _, err := file.ReadAt(buf, int64(r.places[0])); err != nil && err != io.EOF {
		return nil, err
	}
	entries := make([]Entry, len(r.places))
	for i, at := range r.places {
		e, ok := decodeEntry(buf[at-r.places[0]:])
		if !ok || e.Index != r.first+uint64(i) {
			return nil, l.damaged(r.segment, fmt.Errorf("no whole entry at byte %d", at))
		}
		entries[i] = e
	}
	return entries, nil
}
