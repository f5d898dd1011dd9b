package mvcc

import (
	"encoding/binary"

	"datapunk/kv"
)

// Flags are the first byte of a stored value.
type Flags uint8

// The flags of a stored version. Deleted marks a tombstone. Moved marks the tombstone of a row whose key was updated,
// and its payload is the new key. HasCommand means that a 4-byte command number precedes the payload; only the versions
// that a large transaction spills before its commit have it.
const (
	Deleted    Flags = 1 << 0
	Moved      Flags = 1 << 1
	HasCommand Flags = 1 << 4
	// First tells the commit that the key has no older version in the store, so there is no garbage to look for. It
	// exists only in memory.
	First Flags = 1 << 2
	// provisional and unresolved exist only in the row cache. Both mark a version that a large transaction spilled to
	// the store under a provisional timestamp. With provisional, the cached timestamp is that same one. With
	// unresolved, it is the commit timestamp, so the cache cannot reconstruct the version's key in the store.
	provisional Flags = 1 << 5
	unresolved  Flags = 1 << 7
	// staged exists only in the row cache too, and marks such a version before its commit (see Cache.Stage).
	staged Flags = 1 << 3
)

// AppendValue appends the stored form of a version's value: a byte of flags, then the payload.
func AppendValue(dst []byte, f Flags, payload []byte) []byte {
	return append(append(dst, byte(f&^First)), payload...)
}

// AppendRunValue is like AppendValue, for a version that a large transaction spills before its commit. It also stores
// the number of the writing command, which decides whether the transaction's own reads see the version.
func AppendRunValue(dst []byte, f Flags, command uint32, payload []byte) []byte {
	dst = append(dst, byte(f&^First|HasCommand))
	dst = binary.BigEndian.AppendUint32(dst, command)
	return append(dst, payload...)
}

// ParseValue decodes a stored value.
func ParseValue(stored []byte) (f Flags, command uint32, payload []byte, err error) {
	if len(stored) == 0 {
		return 0, 0, nil, kv.ErrCorrupt
	}
	f, payload = Flags(stored[0]), stored[1:]
	if f&HasCommand != 0 {
		if len(payload) < 4 {
			return 0, 0, nil, kv.ErrCorrupt
		}
		command, payload = binary.BigEndian.Uint32(payload), payload[4:]
	}
	return f, command, payload, nil
}
