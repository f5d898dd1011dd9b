package scan

import (
	"bytes"
	"slices"

	"datapunk/index"
	"datapunk/kv"
	"datapunk/types/rowcodec"
)

// fetching reads rows by their keys.
type fetching struct {
	wanted [][]byte // keys, in the order in which the rows are to come
	memory []byte   // of those that are put together
	rows   [][]byte // found
	keys   [][]byte // of these
	run    run
	note   func(key, row []byte) // found, which is made a value once

	pendingRows, pendingKeys [][]byte // found, but their large values did not fit the batch
}

// want notes a key that begins so.
func (f *fetching) want(prefix, rest []byte) []byte {
	start := len(f.memory)
	f.memory = append(append(f.memory, prefix...), rest...)
	key := f.memory[start:len(f.memory):len(f.memory)]
	f.wanted = append(f.wanted, key)
	return key
}

func (f *fetching) reset() {
	f.wanted, f.memory, f.rows, f.keys = f.wanted[:0], f.memory[:0], f.rows[:0], f.keys[:0]
}

func (f *fetching) found(key, row []byte) {
	f.rows, f.keys = append(f.rows, row), append(f.keys, key)
}

// fetch reads the wanted rows that are still there.
func (s *Table) fetch() error {
	if s.fetchPrefetched() {
		return nil
	}
	f := &s.fetching
	n, err := s.beside()
	if err != nil {
		return err
	}
	if f.note == nil {
		f.note = f.found
	}
	return s.env.View.GetEach(s.env.Context, f.wanted[n:], f.note)
}

// fetchEntries reads the rows of n entries of the index.
func (s *Table) fetchEntries(n, budget int) error {
	s.fetching.reset()
	for i := range n {
		if s.entries.conds != nil {
			i = s.entries.next()
		}
		rowKey, rest, ok := index.RowKeyOf(s.rows.Value(i))
		if !ok {
			return kv.ErrCorrupt
		}
		if s.exact != nil && !s.exact.Has(rest, s.form) {
			continue
		}
		key := s.fetching.want(s.table.Prefix, rowKey)
		if budget == 1 {
			s.last = append(s.last[:0], key...)
		}
	}
	if err := s.fetch(); err != nil {
		return err
	}
	s.tally.Now().Fetched += int64(len(s.fetching.rows))
	return s.decode()
}

// several rows are worth decoding column by column, and those columns that are in no condition only of the rows that
// are kept.
const several = 8

// decode decodes and filters the rows found, or as many as fit a batch.
func (s *Table) decode() error {
	f := &s.fetching
	if n := len(f.rows); n < 2 || !slices.ContainsFunc(f.rows, rowcodec.HasPointers) || s.table.Fitting(f.rows, s.node.StoredNumbers()) == n {
		return s.decodeFound()
	}
	for i, row := range f.rows {
		f.pendingRows, f.pendingKeys = append(f.pendingRows, bytes.Clone(row)), append(f.pendingKeys, bytes.Clone(f.keys[i]))
	}
	return s.decodePending(len(f.rows))
}

// decodePending decodes batches of up to budget pending rows, until the conditions keep a row or none is left.
func (s *Table) decodePending(budget int) error {
	for f := &s.fetching; len(f.pendingRows) > 0; {
		if err := s.env.Interrupt(); err != nil {
			return err
		}
		n := min(budget, s.table.Fitting(f.pendingRows, s.node.StoredNumbers()))
		f.rows, f.pendingRows = append(f.rows[:0], f.pendingRows[:n]...), f.pendingRows[n:]
		f.keys, f.pendingKeys = append(f.keys[:0], f.pendingKeys[:n]...), f.pendingKeys[n:]
		s.last = append(s.last[:0], f.keys[n-1]...)
		s.reset(n)
		if err := s.decodeFound(); err != nil || len(s.sel) > 0 || s.held != nil {
			return err
		}
	}
	return nil
}

func (s *Table) decodeFound() error {
	f := &s.fetching
	if len(f.rows) >= several || s.node.Paths != nil || s.tids != nil && len(f.rows) > 0 {
		s.raw = append(s.raw[:0], f.rows...)
		return s.narrow(len(f.rows), func(i int) []byte { return f.keys[i] })
	}
	for i, row := range f.rows {
		if err := s.table.Decode(s.values(), row, s.node.Numbers, s.batch.Cols, i); err != nil {
			return err
		}
		if s.node.RowMark {
			s.batch.Cols[len(s.node.Numbers)].SetBytes(i, f.keys[i])
		}
	}
	return s.filterRows(len(f.rows))
}
