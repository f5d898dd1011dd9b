package kv

import (
	"fmt"
	"time"
)

// CorruptionError describes damage in one file (XX001). errors.Is(err, ErrCorrupt) is true for it.
type CorruptionError struct {
	File   string // relative to the data directory
	Offset int64  // of the damaged block or record; -1 if the whole file is affected
	Reason string
	// Start and End bound the keys that the damaged block may hold, both inclusive. They are nil if unknown.
	Start, End []byte
	// Key is a key in the storage that the failed operation was reading, or nil.
	Key []byte
	// Detected is when a running store first met the damage.
	Detected time.Time
}

func (e *CorruptionError) Error() string {
	if e.Offset < 0 {
		return fmt.Sprintf("file %q is corrupt: %s", e.File, e.Reason)
	}
	return fmt.Sprintf("file %q is corrupt at offset %d: %s", e.File, e.Offset, e.Reason)
}

// Is makes errors.Is(err, ErrCorrupt) true.
func (e *CorruptionError) Is(target error) bool { return target == ErrCorrupt }
