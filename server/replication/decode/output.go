package decode

import (
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/note"
	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/charset"
	"datapunk/types/datetime"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// Output is a running output plugin. It receives each transaction of a database, and writes messages to a Sink.
type Output interface {
	// Binary reports whether its messages are binary rather than text.
	Binary() bool
	Begin(*Transaction) error
	Change(*Transaction, *Change) error
	Truncate(*Transaction, *note.Truncation) error
	// Message comes without Begin and Commit if it is not transactional.
	Message(*Transaction, *note.Message) error
	Commit(*Transaction) error
}

// Plugin starts an Output with the options that the reader gave.
type Plugin func(Session, []Option, Sink) (Output, error)

// Option is an option of an output plugin.
type Option struct {
	Name  string
	Value *string // nil if the name stood alone
}

// Sink receives the messages of an Output. It must not retain data.
type Sink func(at kv.Position, x kv.XID, data []byte) error

// Session is the interface through which an Output uses the decoding session.
type Session interface {
	Format() *format.Context
	Encoding() *charset.Set
	Debug(format string, args ...any)
	// Latest returns the current catalog.
	Latest() (catalog.Snapshot, error)
	// TypeName returns a type's name in a catalog, as format_type does.
	TypeName(catalog.Snapshot, *types.Type) string
	// Condition compiles a stored condition on the rows of a table.
	Condition(_ catalog.Snapshot, _ *desc.Relation, stored string) (func(Row) (bool, error), error)
}

// Transaction is a commit that is being read.
type Transaction struct {
	XID                kv.XID
	Start, Commit, End kv.Position
	Time               time.Time
	Timestamp          kv.Timestamp
	Origin             *note.Origin     // nil unless it applies a commit of another server
	Before             catalog.Snapshot // the catalog before the transaction

	// At and Catalog advance with each step.
	At      kv.Position
	Catalog catalog.Snapshot
}

// Row has a vector of one value for each column of a table. That of a dropped column is null.
type Row []*vector.Vector

// Change is a change to one row. Its rows are valid until the next change.
type Change struct {
	Kind  note.Kind // Inserted, Updated or Deleted
	Table *Table
	// Old has the replica identity columns, and nulls for the others. It is nil for an update that leaves them unchanged,
	// unless the identity is FULL.
	Old, New Row
}

// Micros converts a time to PostgreSQL's representation, µs since 2000.
func Micros(t time.Time) int64 { return int64(datetime.TimestampOf(t)) }
