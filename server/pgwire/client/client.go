// Package client defines the types that a session and its connection exchange, and the interface through which the session
// sends results. It lets server/session and server/pgwire work together without importing each other.
package client

import (
	"errors"

	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/vector"
)

// Column describes one column of a result, as RowDescription does.
type Column struct {
	Name   string
	Table  types.OID // of a plain table column, else 0
	Number int16
	Type   *types.Type
	Mod    int32
	Binary bool // sent in binary even in the simple protocol, as for a BINARY cursor
}

// Notification is a message that NOTIFY sends to the listening sessions.
type Notification struct {
	PID              int32 // of the sender
	Channel, Payload string
}

// Results receives the output of statements. A query calls Columns, then Batch for its rows, and then Complete.
type Results interface {
	Columns(cols []Column) error
	Batch(b *vector.Batch) error
	Complete(tag string) error
	Empty() error
	Notice(*pgerr.Error)
	// CopyIn asks the client for the data of a COPY with the given number of columns.
	CopyIn(columns int, binary bool) (CopySource, error)
	// CopyOut begins a COPY to the client; CopyData and CopyDone follow.
	CopyOut(columns int, binary bool) error
	CopyData(data []byte) error
	CopyDone() error
	// Parameter reports a setting that changed.
	Parameter(name, value string)
}

// CopySource provides the data of a COPY in chunks of any size, until it returns io.EOF.
type CopySource interface {
	Next() ([]byte, error)
	// Interrupt(true) unblocks a Next that is waiting for the client, after which Next is not called again. Interrupt(false)
	// follows once it has returned.
	Interrupt(now bool)
}

// Linker is implemented by Results that can exchange data with the client in both directions at once, as replication needs.
type Linker interface {
	// CopyBoth starts the exchange. Results.CopyDone ends it.
	CopyBoth() (Link, error)
}

// Link is a bidirectional COPY. One goroutine may receive while another sends.
type Link interface {
	CopySource
	// Send sends head and rest as one message. It may stay in a buffer until Flush.
	Send(head, rest []byte) error
	Flush() error
	// Break makes all sends fail, including one that is blocked. Any goroutine may call it.
	Break()
}

// ErrLeft is returned by a Link when the client has disconnected, with or without a Terminate message. Replication usually ends
// that way.
var ErrLeft = errors.New("the client has left")

// Replication is the option by which a client asks for a replication connection.
const Replication = "replication"
