package inverted

import (
	"context"
	"encoding/binary"
	"encoding/json"

	"datapunk/index"
	"datapunk/kv"
)

// RequestTag begins the package's requests to index.Groups.
const RequestTag = 'i'

// request is a search in a form that needs no catalog.
type request struct {
	Index, Rows []byte // key prefixes
	Back        bool
	Any         []conjunction
}

type conjunction struct {
	All   []demand
	Exact bool
}

// inGroups intersects the posting lists where they are stored, since each skip in a remote list would be a call. It may return nil.
func (q *request) inGroups(groups index.Groups) kv.Scanner {
	if groups == nil {
		return nil
	}
	return groups.SearchGroups(kv.StorageID(binary.BigEndian.Uint32(q.Rows)), kv.StorageID(binary.BigEndian.Uint32(q.Index)), q.Back, func() []byte {
		encoded, _ := json.Marshal(q) // all its types can be encoded
		return append([]byte{RequestTag}, encoded...)
	})
}

// ServeSearch answers a request in one group. owns tells the keys of that group's rows from those that a move has copied or left there.
func ServeSearch(view kv.View, owns func(key []byte) bool, encoded []byte) (kv.Scanner, error) {
	var q request
	if err := json.Unmarshal(encoded[1:], &q); err != nil {
		return nil, err
	}
	return &answer{Scanner: q.search(view.Scan), owns: owns, key: q.Rows}, nil
}

// answer gives each entry the key of its row.
type answer struct {
	kv.Scanner
	owns  func(key []byte) bool
	key   []byte
	found kv.Batch
}

func (a *answer) Next(ctx context.Context, batch *kv.Batch, limit int) error {
	for batch.Reset(); batch.Len() == 0; {
		if err := a.Scanner.Next(ctx, &a.found, limit); err != nil || a.found.Len() == 0 {
			return err
		}
		for i := range a.found.Len() {
			rowKey, _, ok := index.RowKeyOf(a.found.Value(i))
			if !ok {
				return kv.ErrCorrupt
			}
			if a.key = append(a.key[:kv.StorageLen], rowKey...); a.owns(a.key) {
				batch.Append(a.key, a.found.Value(i))
			}
		}
	}
	return nil
}
