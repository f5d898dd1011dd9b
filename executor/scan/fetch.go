package scan

import (
	"datapunk/index"
	"datapunk/kv"
)

// fetching reads rows by their keys.
type fetching struct {
	wanted [][]byte // keys, in the order in which the rows are to come
	memory []byte   // of those that are put together
	rows   [][]byte // found
	keys   [][]byte // of these
	run    run
	note   func(key, row []byte) // found, which is made a value once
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

// decode decodes and filters the rows found.
func (s *Table) decode() error {
	f := &s.fetching
	if len(f.rows) >= several || s.node.Paths != nil {
		s.raw = append(s.raw[:0], f.rows...)
		return s.narrow(len(f.rows), func(i int) []byte { return f.keys[i] })
	}
	for i, row := range f.rows {
		if err := s.table.Decode(s.env.Txn, row, s.node.Numbers, s.batch.Cols, i); err != nil {
			return err
		}
		if s.node.RowMark {
			s.batch.Cols[len(s.node.Numbers)].SetBytes(i, f.keys[i])
		}
	}
	return s.filterRows(len(f.rows))
}
