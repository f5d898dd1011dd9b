package dataflow

import (
	"encoding/binary"

	"datapunk/types/vector"
)

// materialize keeps as many copies of each row in the Output as its weight says. A row's entry has the number of the first copy,
// and each further copy has an entry of its own.
func (c *Circuit) materialize(in *stream) {
	rows := c.newMultiset()
	pending := &consolidator{drain: func(changes []change) error {
		batch, err := decodeAll(in.cols, changes)
		for i := 0; i < len(changes) && err == nil; i++ {
			err = c.adjustCopies(rows, changes[i], in.unique, batch.Cols, i)
		}
		return err
	}}
	in.consume = func(changes []change) (err error) {
		for i := 0; i < len(changes) && err == nil; i++ {
			err = pending.add(changes[i].row, changes[i].weight)
		}
		return err
	}
	c.flushes = append(c.flushes, pending.flush)
}

func (c *Circuit) adjustCopies(rows multiset, ch change, unique bool, cols []*vector.Vector, i int) (err error) {
	first := entry{key: identity(ch.row)}
	if !unique || ch.weight < 0 { // otherwise it is new, and looking for an absent key is slow
		first, err = rows.get(first.key)
	}
	copyKey := func(n int64) string { return string(binary.BigEndian.AppendUint64([]byte(first.key), uint64(n))) }
	insert := func(n int64) error {
		number, err := c.Output.Insert(cols, i)
		if n == 0 || err != nil {
			first.extra = int64(number)
			return err
		}
		return rows.put(entry{key: copyKey(n), change: change{weight: 1}, extra: int64(number)})
	}
	remove := func(n int64) (err error) {
		e := first
		if n > 0 {
			if e, err = rows.get(copyKey(n)); err == nil {
				err = rows.put(entry{key: e.key})
			}
		}
		if err != nil {
			return err
		}
		return c.Output.Delete(uint64(e.extra), cols, i)
	}
	have, want := max(first.weight, 0), max(first.weight+ch.weight, 0)
	for ; have < want && err == nil; have++ {
		err = insert(have)
	}
	for ; have > want && err == nil; have-- {
		err = remove(have - 1)
	}
	if first.weight += ch.weight; err != nil {
		return err
	}
	return rows.put(first)
}
