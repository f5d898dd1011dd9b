package stats

import (
	"datapunk/internal/workload"
	"datapunk/kv"
	"datapunk/types/datetime"
)

// consolePage is the application_name of the console's own queries, which would crowd out the users'.
const consolePage = "console page"

// recording counts a client's statements with the times and under the lock that pg_stat_activity needs anyway.
type recording struct {
	recorder *workload.Recorder // nil for other backends; used under Backend.mu

	// Only the session uses these.
	running, omitText bool
	rows              int64
}

// RecordInto has the backend's statements counted. It is called before the backend is published.
func (b *Backend) RecordInto(totals *workload.Totals) {
	b.recorder = totals.NewRecorder(uint32(b.Database), uint32(b.Role))
}

// AddRows counts rows that the current statement has returned or changed.
func (b *Backend) AddRows(n int64) { b.rows += n }

// OmitText keeps the current statement's text out of the totals. It is for texts whose constants cannot be told from the rest.
func (b *Backend) OmitText() { b.omitText = true }

// endStatement records the current statement, if any. next reports whether another one starts. The caller holds mu.
func (b *Backend) endStatement(now datetime.Timestamp, next bool) {
	if b.running && b.recorder != nil && b.mu.application != consolePage {
		text := b.mu.Query
		if b.omitText {
			text = ""
		}
		b.recorder.Record(text, int64(max(now-b.mu.queryStart, 0)), b.rows)
	}
	b.running, b.omitText, b.rows = next, false, 0
}

// FlushStatements adds the backend's finished statements to the node's totals.
func (b *Backend) FlushStatements() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.recorder != nil {
		b.recorder.Flush()
	}
}

// CountClients returns how many of the backends serve clients, how many of those run a statement, and how many wait for a lock.
func (e *Node) CountClients(backends []*Backend) (clients, active, waiting int64) {
	running := map[kv.SessionID]bool{}
	for _, b := range backends {
		if status := b.Status(); b.recorder != nil && status.application != consolePage {
			if clients++; status.state == "active" {
				running[b.Locker] = true
			}
		}
	}
	if active = int64(len(running)); active > 0 {
		for _, l := range e.DB.Locks() {
			if !l.Granted {
				delete(running, l.Session)
			}
		}
	}
	return clients, active, active - int64(len(running))
}
