package backfill

import (
	"datapunk/executor/table"
	"datapunk/kv"
	"datapunk/types/keycodec"
	"datapunk/types/vector"
)

// sortedReader is reader in the order of some columns, and among equal rows in storage order. Its keys are not those of the rows.
func (x *Runner) sortedReader(t *table.Table, layout []table.KeyColumn, columns []int16) (next func() (*kv.Batch, error), done func(), err error) {
	sorter := x.Txn.NewSorter()
	if err := x.sort(sorter, t, layout); err != nil {
		sorter.Close()
		return nil, nil, err
	}
	free := batchRing(t, columns)
	return func() (*kv.Batch, error) {
		b := free()
		for b.Reset(); !b.Full(readRows); {
			key, row, err := sorter.Next()
			if key == nil {
				return b, err
			}
			b.Append(nil, row)
		}
		return b, x.Context.Err()
	}, sorter.Close, nil
}

func (x *Runner) sort(sorter kv.Sorter, t *table.Table, layout []table.KeyColumn) error {
	var numbers []int16
	var values []*vector.Vector
	for _, k := range layout {
		numbers, values = append(numbers, k.Number), append(values, vector.New(t.Types[k.Number-1], 1))
	}
	next, done := x.reader(t, nil, numbers)
	if !x.Txn.HasOverflow(t.Storage()) {
		next, done = prefetch(next, done)
	}
	defer done()
	var key []byte
	for rows := [][]byte(nil); ; rows = rows[:0] {
		batch, err := next()
		if err != nil || batch.Len() == 0 {
			return err
		}
		for i := range batch.Len() {
			rows = append(rows, batch.Value(i))
		}
		for _, v := range values {
			v.Init(v.Type, len(rows))
		}
		if err := t.DecodeRows(x.Txn, rows, vector.Sequence(nil, len(rows)), numbers, values); err != nil {
			return err
		}
		for i, row := range rows {
			key = append(key[:0], t.Prefix...)
			for k := range layout {
				key = keycodec.Append(key, layout[k].Column, values[k], i)
			}
			key = append(key, batch.Key(i)[len(t.Prefix):]...)
			if err := sorter.Add(key, row); err != nil {
				return err
			}
		}
	}
}
