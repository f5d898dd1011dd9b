package stats

import (
	"cmp"

	"datapunk/internal/compat"
	"datapunk/internal/wait"
)

// waitEvents has PostgreSQL's names for the events. since17 is set where version 17 changed the spelling.
var waitEvents = [wait.NumEvents]struct{ class, name, since17, description string }{
	wait.RowLock:         {"Lock", "tuple", "", "Waiting for a lock on a row"},
	wait.RelationLock:    {"Lock", "relation", "", "Waiting for a lock on a relation"},
	wait.AdvisoryLock:    {"Lock", "advisory", "", "Waiting for an advisory lock"},
	wait.TransactionLock: {"Lock", "virtualxid", "", "Waiting for another transaction to end"},
	wait.SafeSnapshot:    {"IPC", "SafeSnapshot", "", "Waiting for the snapshot of a READ ONLY DEFERRABLE transaction"},
	wait.WALSync:         {"IO", "WALSync", "WalSync", "Waiting for a commit to reach the disk"},
	wait.Raft:            {"IPC", "SyncRep", "", "Waiting for a Raft majority to confirm a commit"},
	wait.Admission:       {"IPC", "Admission", "", "Waiting in the queue of a concurrency limit"},
	wait.RateLimit:       {"Timeout", "RateLimit", "", "Delayed by a limit on statements or written bytes per second"},
	wait.CPUShare:        {"Timeout", "CpuShare", "", "Paused to stay within a CPU share"},
	wait.Sleep:           {"Timeout", "PgSleep", "", "Sleeping in pg_sleep"},
	wait.Remote:          {"Extension", "Extension", "", "Waiting for a foreign table or another server"},
	wait.ClientWrite:     {"Client", "ClientWrite", "", "Waiting for the client to accept data"},
	wait.TempRead:        {"IO", "BufFileRead", "BuffileRead", "Reading a temporary file"},
	wait.TempWrite:       {"IO", "BufFileWrite", "BuffileWrite", "Writing a temporary file"},
	wait.Gather:          {"IPC", "ExecuteGather", "", "Waiting for rows from parallel workers"},
	wait.ParallelFinish:  {"IPC", "ParallelFinish", "", "Waiting for parallel workers to finish"},
	wait.ClientRead:      {"Client", "ClientRead", "", "Waiting for the client's next message"},
}

// waitName returns wait_event_type and wait_event.
func waitName(e wait.Event, level compat.Level) (class, name string) {
	w := &waitEvents[e]
	if compat.WaitEventNames.In(level) {
		return w.class, cmp.Or(w.since17, w.name)
	}
	return w.class, w.name
}

// waitEvent returns what a backend in a state is waiting for, if anything.
func (b *Backend) waitEvent(state string) (wait.Event, bool) {
	if b.reportedWait != nil {
		return *b.reportedWait, true
	}
	e, waiting := b.Waits.Current()
	if state != "active" && (!waiting || e == wait.ClientWrite) { // the client may have the reply before the write returns
		return wait.ClientRead, true
	}
	return e, waiting
}

// WaitEvents implements pg_get_wait_events. It lists the events that pg_stat_activity can show.
func WaitEvents(level compat.Level) [][]any {
	rows := [][]any{
		{"Activity", "WalReceiverMain", "Following the leader of the cluster"},
		{"Activity", "WalSenderMain", "Sending the Raft log to a follower"},
	}
	for e := range wait.NumEvents {
		class, name := waitName(e, level)
		rows = append(rows, []any{class, name, waitEvents[e].description})
	}
	return rows
}
