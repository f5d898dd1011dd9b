package connector

import (
	"datapunk/ingest/record"
	"datapunk/internal/pgerr"
	"datapunk/sql/fdw"
	"datapunk/sql/function"
)

// Migrator is a fdw.ChangeSource whose table states are definitions, so that a pipeline can follow migrations (decision 101).
//
// Its stream ends a batch where a definition changes, even within a transaction. The batch's records have the former columns, and
// those of the next batch the columns of the new state. Its streams and snapshots are Redeclarers, and a snapshot has its states
// before it is read.
type Migrator interface {
	SchemaReader
	// Definition decodes a state of one of a request's tables. It does not contact the source.
	Definition(env *function.Env, r fdw.ChangeRequest, table int, state string) (*Definition, error)
}

// Redeclarer is told that the pipeline has altered a foreign table. Later records name their fields by it.
type Redeclarer interface {
	Redeclare(table int, foreign *fdw.Table)
}

// Definition is a remote table at some position of the log.
type Definition struct {
	// Identity differs between a table and one that has replaced it.
	Identity int64
	Columns  []Column
	Cascades []record.Cascade // with the remote names of columns
	// Dropped means that the table was dropped or renamed. It has no further records.
	Dropped bool
}

// Column is a column of a Definition.
type Column struct {
	// ID stays when the column is renamed or altered, and is not used again in its table.
	ID   int
	Name string
	// Type is in PostgreSQL's syntax, or empty if it is not known. Custom describes it, or its element, if it is an enum or a domain.
	Type      string
	Custom    *CustomType
	Precise   string   // Type with the precision of seconds that it leaves open, or empty
	Collation []string // schema and name, unless it is the type's
	Generated string   // the expression of a column that records omit
	NotNull   bool
	Key       bool
	// Fill is the value of the rows that existed when the column was added, or nil for null.
	Fill *string
	// Hidden means that records have the column only if the foreign table declares it.
	Hidden bool
}

// CustomType is an enum with its labels in order, or a domain with its base type.
type CustomType struct {
	Schema, Name string
	Labels       []string `json:",omitempty"`
	Base         string   `json:",omitempty"`
}

// Recopy is the error for a migration that has changed rows, or whose place in the log is not known. A pipeline that follows
// migrations copies the tables again; others stop.
type Recopy struct {
	Tables []int
	Drift  *pgerr.Error
}

func (e *Recopy) Error() string { return e.Drift.Error() }
func (e *Recopy) Unwrap() error { return e.Drift }
