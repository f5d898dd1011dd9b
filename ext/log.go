package ext

import "time"

// LogReader is implemented by the server's Host.
type LogReader interface {
	// RecentLog returns the latest entries of the node's server log, oldest first. The caller must not change them.
	RecentLog() []*LogEntry
}

// LogEntry is a message of the server log. Unknown fields are zero.
type LogEntry struct {
	Number                             int64 // counts from the start of the node
	Time                               time.Time
	Severity, SQLState                 string
	User, Database, Application, Peer  string
	PID                                int32
	Message, Detail, Hint, Context     string
	Statement, CommandTag, BackendType string
	QueryID                            int64
}
