package stats

import (
	"sync"

	"datapunk/executor/tally"
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/backup"
	"datapunk/types/datetime"
	"datapunk/types/numeric"
)

// reading is the state of the node-wide counters at one time.
type reading struct {
	kv.Metrics
	Tables tally.Database
	At     datetime.Timestamp
}

// baseline holds the counters at the last reset of each target of pg_stat_reset_shared.
type baseline struct{ byTarget sync.Map }

func (e *Node) read() reading { return reading{e.storeCounters(), e.Tally.All(), e.Now()} }

func (e *Node) lastReset(target string) reading {
	if r, ok := e.baseline.byTarget.Load(target); ok {
		return r.(reading)
	}
	return reading{At: e.Start}
}

// ResetTime returns stats_reset for a target of pg_stat_reset_shared.
func (e *Node) ResetTime(target string) int64 { return int64(e.lastReset(target).At) }

// ResetServer implements pg_stat_reset_shared.
func (x *Reader) ResetServer(target string) error {
	snapshot, err := x.env.Catalog()
	if err != nil {
		return err
	}
	x.node.Collect()
	now := x.node.read()
	switch target {
	case "bgwriter":
		if !compat.CheckpointerStats.In(snapshot.Level()) {
			x.node.baseline.byTarget.Store("checkpointer", now)
		}
	case "archiver":
		if x.node.Archive != nil {
			x.node.Archive.SetCounts(backup.Counts{})
		}
	case "checkpointer", "io", "recovery_prefetch", "slru", "wal":
	default:
		return pgerr.Newf(pgerr.InvalidParameterValue, "unrecognized reset target: \"%s\"", target).
			WithHint(`Target must be "archiver", "bgwriter", "checkpointer", "io", "recovery_prefetch", "slru", or "wal".`)
	}
	x.node.baseline.byTarget.Store(target, now)
	return nil
}

// serverCounter reports the store's flushes as PostgreSQL's checkpoint counters.
func (e *Node) serverCounter(name string) (int64, bool) {
	before, now := e.lastReset("checkpointer").Flushes, e.storeCounters().Flushes
	switch name {
	case "bgwriter_timed_checkpoints":
		return now.Due - before.Due, true
	case "bgwriter_requested_checkpoints":
		return now.Asked - before.Asked, true
	case "checkpointer_num_performed":
		return now.Due + now.Asked - before.Due - before.Asked, true
	case "bgwriter_buf_written_checkpoints":
		return (now.Bytes - before.Bytes) / blockSize, true
	case "checkpoint_write_time":
		return (now.Write - before.Write).Microseconds(), true
	case "checkpoint_sync_time":
		return (now.Sync - before.Sync).Microseconds(), true
	case "bgwriter_stat_reset_time":
		return e.ResetTime("bgwriter"), true
	case "checkpointer_stat_reset_time":
		return e.ResetTime("checkpointer"), true
	}
	return 0, false
}

// WALRow returns the row of pg_stat_wal: commits are its records.
func (e *Node) WALRow() []any {
	before, now := e.lastReset("wal"), e.storeCounters()
	syncs := now.Syncs - before.Syncs
	return []any{now.Commits - before.Commits, 0, numeric.FromInt64(now.LogBytes - before.LogBytes), 0, syncs, syncs, 0.0, 0.0, int64(before.At)}
}

// IORows implements pg_stat_get_io. All reads of relations count for client backends, and memtable flushes are the checkpointer's writes.
// Operations that an LSM tree does not have are null.
func (e *Node) IORows() [][]any {
	const reads, writes, hits, fsyncs, reset = 3, 6, 14, 17, 19 // a count is followed by its bytes and its time in ms
	e.Collect()
	before, now := e.lastReset("io"), e.read()
	row := func(backend string) []any { return []any{backend, "relation", "normal", reset: int64(before.At)} }
	client, checkpointer := row("client backend"), row("checkpointer")

	a, b := before.Tables, now.Tables
	read := tally.Blocks{Touched: b.Touched - a.Touched, Disk: b.Disk - a.Disk}
	copy(client[reads:], []any{(read.Disk + blockSize - 1) / blockSize, numeric.FromInt64(read.Disk), float64(b.Time-a.Time) / 1000})
	client[hits] = blocks("hit", read, b.Fetched-a.Fetched)

	f, g := before.Flushes, now.Flushes
	copy(checkpointer[writes:], []any{(g.Bytes - f.Bytes) / blockSize, numeric.FromInt64(g.Bytes - f.Bytes), (g.Write - f.Write).Seconds() * 1000})
	copy(checkpointer[fsyncs:], []any{g.Due + g.Asked - f.Due - f.Asked, (g.Sync - f.Sync).Seconds() * 1000})
	return [][]any{client, checkpointer}
}
