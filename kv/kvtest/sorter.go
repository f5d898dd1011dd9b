package kvtest

import (
	"bytes"
	"slices"

	"datapunk/kv"
)

// sorter implements kv.Sorter in memory.
type sorter struct {
	rows   [][2][]byte
	sorted bool
}

func (*txn) NewSorter() kv.Sorter { return &sorter{} }

func (s *sorter) Add(key, value []byte) error {
	s.rows = append(s.rows, [2][]byte{bytes.Clone(key), bytes.Clone(value)})
	return nil
}

func (s *sorter) Next() (key, value []byte, err error) {
	if !s.sorted {
		slices.SortFunc(s.rows, func(a, b [2][]byte) int { return bytes.Compare(a[0], b[0]) })
	}
	if s.sorted = true; len(s.rows) > 0 {
		key, value, s.rows = s.rows[0][0], s.rows[0][1], s.rows[1:]
	}
	return key, value, nil
}

func (s *sorter) Close() {}
