package txn

import (
	"bytes"
	"errors"

	"datapunk/kv"
)

// A stream that merges several groups has their loads as puts. Their compressed segments have the same keys, so a replay puts the
// rows of these instead (docs/format/column.md).

// segmentHeader follows the storage id in the key that begins such a segment.
const segmentHeader = "\xffblocks of"

// expander is the part of a kv.Decoder that reads a segment with a header.
type expander interface {
	Expand(id kv.StorageID, segment *kv.Batch, fn func(key, value []byte) error) error
}

// expansions has the current segment of each storage that is being loaded.
type expansions map[kv.StorageID]*kv.Batch

// redo reports whether a put belongs to such a load, and redoes it then.
func (x *expansions) redo(t *txn, put *kv.Step) (bool, error) {
	rest := put.Key[min(len(put.Key), kv.StorageLen):]
	if len(rest) == 0 || rest[0] != segmentHeader[0] {
		return false, nil
	}
	id, header, last := put.Storage(), bytes.HasPrefix(rest, []byte(segmentHeader)), kv.IsDirectoryKey(put.Key)
	segment := (*x)[id]
	switch {
	case segment == nil && !header:
		return false, nil
	case segment == nil:
		if segment = new(kv.Batch); *x == nil {
			*x = expansions{}
		}
		(*x)[id] = segment
	case header || last:
		decoder, ok := t.db().Decoder().(expander)
		if !ok {
			return true, errors.New("kv: the store was opened without a decoder for compressed storages")
		} else if err := decoder.Expand(id, segment, t.Put); err != nil {
			return true, err
		}
		segment.Reset()
	}
	if segment.Append(put.Key, put.Value); last {
		delete(*x, id)
	}
	return true, nil
}
