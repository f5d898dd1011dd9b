package node

import (
	"fmt"

	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/monitor/serverlog"
)

// block is that of PostgreSQL, in which it counts what it writes.
const block = 8 << 10

// checkpoints logs what the store writes to files in the words of PostgreSQL's checkpoints (log_checkpoints).
type checkpoints struct {
	*serverlog.Journal
	memory   int64   // of the node
	distance float64 // bytes of memory between two, as lately
}

// flushed hears of a flush. The store tells of one at a time.
func (c *checkpoints) flushed(f kv.Flush) {
	say := func(format string, args ...any) {
		c.Write(&serverlog.Line{Error: &pgerr.Error{Severity: "LOG", Message: fmt.Sprintf(format, args...)}, Backend: "checkpointer"})
	}
	why := "wal"
	if f.Asked {
		why = "immediate force wait"
	}
	switch {
	case !f.Done:
		say("checkpoint starting: %s", why)
	case f.Err != nil:
		say("checkpoint failed: %v", f.Err)
	default:
		if log := float64(f.Log); c.distance < log {
			c.distance = log
		} else {
			c.distance = 0.9*c.distance + 0.1*log
		}
		say("checkpoint complete: wrote %d buffers (%.1f%%); %d WAL file(s) added, %d removed, %d recycled; write=%.3f s, sync=%.3f s, total=%.3f s; "+
			"sync files=%d, longest=%.3f s, average=%.3f s; distance=%d kB, estimate=%d kB",
			f.Bytes/block, 100*float64(f.Bytes)/float64(c.memory), f.LogsAdded, f.LogsRemoved, f.LogsRecycled,
			f.Write.Seconds(), (f.Took - f.Write).Seconds(), f.Took.Seconds(), f.Files, 0.0, 0.0, f.Log>>10, int64(c.distance)>>10)
	}
}
