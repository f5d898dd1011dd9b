package decode

import (
	"bytes"

	"datapunk/kv"
)

// largeValues holds the large values of one row change. They come just before the row in the stream: new ones as writes, older ones as notes.
type largeValues struct {
	stored map[kv.ValueID][]byte
	stale  bool // their row has been seen
}

func (l *largeValues) add(id, stored []byte) error {
	if len(id) != len(kv.ValueID{}) {
		return kv.ErrCorrupt
	}
	if l.stale || l.stored == nil {
		*l = largeValues{stored: map[kv.ValueID][]byte{}}
	}
	l.stored[kv.ValueID(id)] = bytes.Clone(stored)
	return nil
}

// ReadOverflow implements kv.OverflowReader.
func (l *largeValues) ReadOverflow(key []byte, use func([]byte) error) (bool, error) {
	stored, ok := l.stored[kv.ValueID(key[kv.StorageLen:])]
	if !ok {
		return false, nil
	}
	return true, use(stored)
}
