package serverlog

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"datapunk/ext"
)

// Limits of the entries that are kept in memory.
const (
	recentBytes   = 4 << 20
	fieldBytes    = 32 << 10
	entryOverhead = 288
)

// recent holds the latest entries, oldest first.
type recent struct {
	entries []*ext.LogEntry
	bytes   int
	count   int64
}

// Recent returns the latest entries, oldest first.
func (j *Journal) Recent() []*ext.LogEntry {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Clone(j.mu.recent.entries)
}

func (r *recent) add(l *Line, c *Client, now time.Time) {
	r.count++
	e := &ext.LogEntry{Number: r.count, Time: now, Severity: severity(l.Error), SQLState: code(l.Error), User: c.User, Database: c.Database,
		Application: c.Application, Peer: remote(c), PID: c.PID, Message: l.Message, Statement: l.Statement, CommandTag: l.Tag,
		BackendType: backend(l), QueryID: l.Query}
	if l.Verbosity != "terse" {
		e.Detail, e.Hint, e.Context = cmp.Or(l.ForLog, l.Detail), l.Hint, l.Where
	}
	for _, field := range variableFields(e) {
		*field = clip(*field)
	}
	r.entries, r.bytes = append(r.entries, e), r.bytes+entrySize(e)
	for r.bytes > recentBytes {
		r.bytes -= entrySize(r.entries[0])
		r.entries[0] = nil
		r.entries = r.entries[1:]
	}
}

// variableFields returns the fields that may hold a client's text.
func variableFields(e *ext.LogEntry) [9]*string {
	return [...]*string{&e.User, &e.Database, &e.Application, &e.Message, &e.Detail, &e.Hint, &e.Context, &e.Statement, &e.CommandTag}
}

func entrySize(e *ext.LogEntry) int {
	size := entryOverhead
	for _, field := range variableFields(e) {
		size += len(*field)
	}
	return size
}

// clip returns a valid text value of limited length. It copies, since text may be part of a much longer string.
func clip(text string) string {
	if len(text) > fieldBytes {
		text = text[:fieldBytes] + "..."
	}
	return strings.Clone(strings.ToValidUTF8(strings.ReplaceAll(text, "\x00", "?"), "?"))
}
