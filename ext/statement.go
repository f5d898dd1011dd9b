package ext

import (
	"time"

	"datapunk/internal/meter"
	"datapunk/types"
)

// StatementHook observes the statements that have run without an error. Both functions are required.
type StatementHook struct {
	// Wants says which statements of a session Done is to get. It is called again when one of the session's settings changes, and
	// must depend on nothing else. While it returns 0, the hook costs nothing per statement.
	Wants func(setting func(name string) string) StatementKinds
	// Done is called on the session's goroutine, by many sessions at once. It must be quick, and must not run SQL in the session.
	Done func(Host, Statement)
}

// StatementKinds is a set of kinds of statements.
type StatementKinds uint8

// The kinds of statements. PREPARE and DEALLOCATE are not reported, and EXECUTE is reported as the query that it runs.
const (
	Queries       StatementKinds = 1 << iota // SELECT, INSERT, UPDATE, DELETE and MERGE that a client sends
	Utilities                                // all others that a client sends
	NestedQueries                            // queries within functions, procedures and triggers
	// Plans is no kind of its own. It asks for Statement.CountsPlan.
	Plans
)

// Statement is one that has run.
type Statement struct {
	Kind           StatementKinds
	Text           string
	User, Database types.OID
	Duration       time.Duration
	Rows           int64 // returned or changed
	DatabaseName   string
	// Planning is the part of Duration in which a query was bound and planned. It is 0 if a cached plan was used.
	Planning time.Duration
	// CountsPlan says that the query was planned, and that the hook wants Plans in this session.
	CountsPlan bool
	Usage      StorageUsage
}

// StorageUsage has the counters of EXPLAIN's options BUFFERS and WAL.
type StorageUsage = meter.Usage
