package cursor

import (
	"datapunk/executor/spill"
	"datapunk/types"
	"datapunk/types/vector"
)

// kept stores the rows that a cursor has read.
type kept struct {
	space  *spill.Space
	before int64 // the number of earlier rows that were not stored
	rows   list
	keys   list // the rows' keys in their table, if known
	one    *vector.Vector
	sel    []int32
}

// list is a row buffer with its read position.
type list struct {
	*spill.Rows
	reader *spill.Cursor
}

func newList(space *spill.Space, columns []*types.Type) list {
	rows := space.NewRows(spill.Kept, columns)
	return list{rows, rows.Cursor()}
}

func newKept(source Source, before int64, keyed bool) *kept {
	k := &kept{space: source.Space(), before: before}
	if k.rows = newList(k.space, source.Types()); keyed {
		k.keys, k.one = newList(k.space, []*types.Type{types.Bytea}), vector.New(types.Bytea, 1)
	}
	return k
}

// keptOf keeps rows that are in memory already.
func keptOf(b *vector.Batch) *kept {
	rows := spill.RowsOf(b)
	return &kept{rows: list{rows, rows.Cursor()}}
}

// add keeps rows. With a key there is one row.
func (k *kept) add(b *vector.Batch, key func() []byte) error {
	if key != nil {
		k.one.Init(types.Bytea, 1)
		k.one.SetBytes(0, key())
		if err := k.keys.Add([]*vector.Vector{k.one}, []int32{0}); err != nil {
			return err
		}
	}
	return k.rows.Add(b.Cols, b.Selection(nil))
}

// key returns a copy of a row's key.
func (k *kept) key(row int64) ([]byte, error) {
	i, err := k.keys.reader.At(int(row - k.before - 1))
	if err != nil {
		return nil, err
	}
	return append([]byte(nil), k.keys.reader.Block.Cols[0].Bytes(i)...), nil
}

func (k *kept) forgetKeys() {
	if k.keys.Rows != nil {
		k.keys.Close()
		k.keys = list{}
	}
}

// give passes n rows to out, starting at first and moving by step, which is 1 or -1.
func (k *kept) give(first, n int64, step int, out Out) error {
	r := k.rows.reader
	for row := int(first - k.before - 1); n > 0 && out != nil; {
		if _, err := r.At(row); err != nil {
			return err
		}
		k.sel = k.sel[:0]
		for ; n > 0 && row >= r.First && row < r.End && len(k.sel) < vector.Size; row, n = row+step, n-1 {
			k.sel = append(k.sel, int32(row-r.First))
		}
		if err := out(&vector.Batch{Cols: r.Block.Cols, N: r.Block.N, Sel: k.sel}); err != nil {
			return err
		}
	}
	return nil
}

func (k *kept) close() { k.space.Close() }
