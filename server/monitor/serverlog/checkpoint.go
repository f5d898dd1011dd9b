package serverlog

import (
	"fmt"

	"datapunk/internal/pgerr"
	"datapunk/kv"
)

// blockSize is the unit in which PostgreSQL counts writes.
const blockSize = 8 << 10

// Checkpoints logs what the store writes to files in the words of PostgreSQL's checkpoints (log_checkpoints).
type Checkpoints struct {
	*Journal
	Memory   int64   // of the node
	distance float64 // moving estimate of the log bytes between two flushes
}

// Flushed logs a flush. The store reports one at a time.
func (c *Checkpoints) Flushed(f kv.Flush) {
	logf := func(format string, args ...any) {
		c.Write(&Line{Error: &pgerr.Error{Severity: "LOG", Message: fmt.Sprintf(format, args...)}, Backend: "checkpointer"})
	}
	why := "wal"
	if f.Asked {
		why = "immediate force wait"
	}
	switch {
	case !f.Done:
		logf("checkpoint starting: %s", why)
	case f.Err != nil:
		logf("checkpoint failed: %v", f.Err)
	default:
		if log := float64(f.Log); c.distance < log {
			c.distance = log
		} else {
			c.distance = 0.9*c.distance + 0.1*log
		}
		logf("checkpoint complete: wrote %d buffers (%.1f%%); %d WAL file(s) added, %d removed, %d recycled; write=%.3f s, sync=%.3f s, total=%.3f s; "+
			"sync files=%d, longest=%.3f s, average=%.3f s; distance=%d kB, estimate=%d kB",
			f.Bytes/blockSize, 100*float64(f.Bytes)/float64(c.Memory), f.LogsAdded, f.LogsRemoved, f.LogsRecycled,
			f.Write.Seconds(), (f.Took - f.Write).Seconds(), f.Took.Seconds(), f.Files, 0.0, 0.0, f.Log>>10, int64(c.distance)>>10)
	}
}
