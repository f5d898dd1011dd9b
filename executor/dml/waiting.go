package dml

import (
	"bytes"

	"datapunk/executor/table"
	"datapunk/index"
	"datapunk/types/vector"
)

// UPDATE t SET id = id + 1 can do without a key being there twice if it changes the rows in the right
// order. PostgreSQL takes them as they happen to lie; here they lie by their key. So a row whose new
// key is another's waits until the others are changed.

// updated is a row with its new values.
type updated struct {
	w          *target
	row        *vector.Batch
	held       held
	old, fresh []*vector.Vector
	columns    []int16
}

// mostWaiting bounds the memory: further rows are changed at once, and fail.
const mostWaiting = 1 << 16

// settle changes rows that wait, some at a time: the last first, since they mostly wait for the next.
func (c *Change) settle() error {
	for n := 0; len(c.waiting) > 0 && n < vector.Size; {
		before := len(c.waiting)
		for i := before - 1; i >= 0 && n < vector.Size; i-- {
			u := c.waiting[i]
			taken, err := u.w.occupied(u.held.key, u.old, u.fresh, u.held.number)
			if err != nil {
				return err
			}
			if taken {
				continue
			}
			c.waiting = append(c.waiting[:i], c.waiting[i+1:]...)
			n++
			if err := c.store(u); err != nil {
				return err
			}
		}
		if len(c.waiting) == before {
			u := c.waiting[0]
			c.waiting = c.waiting[1:]
			return c.store(u) // which fails, unless another transaction frees the key
		}
	}
	return nil
}

// occupied tells whether the new key of a row, in the table or a unique index, is there.
func (w *Writer) occupied(key []byte, old, fresh []*vector.Vector, number uint64) (bool, error) {
	rowKey, next := key[len(w.Table.Prefix):], w.Table.RowKey(nil, fresh, 0, number)
	if !bytes.Equal(rowKey, next) {
		latest, err := w.env.Txn.Latest(w.env.Context, append(append([]byte(nil), w.Table.Prefix...), next...))
		if latest.Found || err != nil {
			return latest.Found, err
		}
	}
	for _, x := range w.Table.Indexes {
		if !x.Unique {
			continue
		}
		is, applies, err := w.entry(x, fresh, next)
		if err != nil {
			return false, err
		}
		if !applies || is.HasNull && !x.Desc.Index.NullsEqual {
			continue
		}
		was, had, err := w.entry(x, old, rowKey)
		if err != nil {
			return false, err
		}
		if had && bytes.Equal(was.Key, is.Key) {
			continue
		}
		if latest, err := w.env.Txn.Latest(w.env.Context, is.Key); latest.Found || err != nil {
			return latest.Found, err
		}
	}
	return false, nil
}

// entry is what an index has for a row.
func (w *Writer) entry(x *table.Index, cols []*vector.Vector, rowKey []byte) (e index.Entry, applies bool, err error) {
	keys, applies, err := w.indexKeys(x, cols, 0)
	if applies && err == nil {
		e = x.Entry(e, keys, cols, 0, rowKey)
	}
	return e, applies, err
}
