package fdw

import (
	"context"

	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
)

// ChangeSource is an optional interface of a Wrapper for a database with a log. One pipeline then carries many of its tables.
//
// To copy or verify tables, a pipeline opens a Snapshot, reads the changes up to its position, and then reads its rows. env is valid
// only during a call, and the results outlive the transaction. Every record has its Table.
type ChangeSource interface {
	// DescribeTables returns the tables as they are now. others are the names of the further tables in the first one's remote schema.
	DescribeTables(env *function.Env, r ChangeRequest) (tables []*record.Table, others []string, err error)
	// Snapshot checks the source's settings, and has it log the tables. Without a position, it replaces what the source keeps for the
	// consumer. No Stream of the consumer is open during the call, but one may be while the snapshot is read.
	Snapshot(env *function.Env, r ChangeRequest) (Snapshot, error)
	// Changes checks the settings, and follows the log from the position. A batch has a position only between transactions. If a table
	// changes in a way that records cannot express, Next fails with Drift.
	Changes(env *function.Env, r ChangeRequest) (Stream, error)
	// Release removes what the source keeps for the consumer. It succeeds if there is nothing.
	Release(env *function.Env, r ChangeRequest) error
}

// ChangeRequest is a StreamRequest for several tables of one server.
type ChangeRequest struct {
	Tables             []ChangeTable
	User               types.OID
	Consumer, Position string
	// Until, if not empty, is the position of a snapshot. The stream stops there, with a batch that has StreamBatch.End.
	Until string
	// Log is empty if all tables are copied.
	Log LogState
}

// LogState lets a source recognize its log, so that it can detect a restore. It belongs to no table, and survives a replay.
type LogState struct {
	Origin string `json:"origin,omitempty"` // the position at which all tables were last copied, if known
	State  string `json:"state,omitempty"`  // the last StreamBatch.LogState
}

// ChangeTable is a table of a ChangeRequest.
type ChangeTable struct {
	*Table
	// State is what the source has last asked to remember of it, such as its definition at the position. It may be empty.
	State string
	// Skip makes Changes ignore its rows and its DDL, since it is about to be copied.
	Skip bool
	// DeclaredOnly means that the pipeline ignores the columns which the foreign table lacks.
	DeclaredOnly bool
}

// Snapshot is the state of tables at one position of the log. A source without snapshots may return later versions of rows, if the
// changes after the position are whole rows.
type Snapshot interface {
	Position() string
	// Table returns the description of a table.
	Table(index int) *record.Table
	// Read returns a table's next rows, at most about max and 16 MB, and none at its end. Tables are read one after another.
	Read(ctx context.Context, index, max int) ([]record.Record, error)
	// State returns ChangeTable.State for a table that was read to its end.
	State(index int) string
	Close()
}

// Drift is the error for a table that has to be copied again.
func Drift(table *Table, format string, args ...any) *pgerr.Error {
	return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, format, args...).
		WithHint("Adapt foreign table \"%s\" and its target if necessary, and call datapunk.resync_pipeline for it.", table.Name)
}
