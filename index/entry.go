package index

import (
	"bytes"
	"encoding/binary"

	"datapunk/types"
	"datapunk/types/vector"
)

// Entry is what an index has for one row.
type Entry struct {
	Key, Value []byte
	// HasNull: a key column is null, so that a unique index does not compare it.
	HasNull bool
	// Pending: it belongs to a ranked index, and is written under the lock of its key; or to inverted.Lists, which writes it.
	Pending bool
	// Bare is the length of the key without the row key.
	Bare int
	// More are the keys, in order, where a row has several entries. Then there is no Key, and all have the same Value.
	More [][]byte
}

// EntrySetter is an optional interface of an Index. SetEntry is Index.Entry in place, which saves bulk operations from
// copying an Entry several times for each row.
type EntrySetter interface {
	SetEntry(e *Entry, keys, cols []*vector.Vector, i int, rowKey []byte)
}

// Each calls fn for the key of every entry that a row has.
func (e *Entry) Each(fn func(key []byte) error) error {
	if e.Key != nil {
		return fn(e.Key)
	}
	for _, key := range e.More {
		if err := fn(key); err != nil {
			return err
		}
	}
	return nil
}

// Changes tells which of several entries a row loses and gets when others take the place of its old ones.
func Changes(old, next Entry) (gone, fresh [][]byte) {
	a, b := old.More, next.More
	for len(a) > 0 || len(b) > 0 {
		order := 0
		switch {
		case len(a) == 0:
			order = 1
		case len(b) == 0:
			order = -1
		default:
			order = bytes.Compare(a[0], b[0])
		}
		if order < 0 {
			gone = append(gone, a[0])
		} else if order > 0 {
			fresh = append(fresh, b[0])
		}
		if order <= 0 {
			a = a[1:]
		}
		if order >= 0 {
			b = b[1:]
		}
	}
	return gone, fresh
}

// AppendRowKey appends what every value begins with.
func AppendRowKey(dst, rowKey []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(rowKey))), rowKey...)
}

// RowKeyOf reads the row key from an entry's value; rest is what follows it.
func RowKeyOf(value []byte) (rowKey, rest []byte, ok bool) {
	n, used := binary.Uvarint(value)
	if used <= 0 || uint64(len(value)-used) < n {
		return nil, nil, false
	}
	return value[used : used+int(n)], value[used+int(n):], true
}

// AppendColumn appends a column's value; nil is NULL.
func AppendColumn(dst []byte, v *vector.Vector, i int) []byte {
	if v == nil || v.Null(i) {
		return append(dst, 0)
	}
	return vector.AppendDatum(append(dst, 1), v, i)
}

// Column reads a column of a type into row i of out[p], or passes over it (p < 0).
func Column(rest []byte, t *types.Type, out []*vector.Vector, p, i int) ([]byte, bool) {
	if len(rest) == 0 {
		return nil, false
	}
	if rest[0] == 0 {
		if p >= 0 {
			out[p].SetNull(i)
		}
		return rest[1:], true
	}
	if p >= 0 {
		return out[p].DecodeDatum(i, rest[1:])
	}
	return vector.New(t, 1).DecodeDatum(0, rest[1:])
}
