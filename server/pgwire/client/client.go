// Package client is the letter between a session and the connection it serves:
// plain data, and the interface by which results go out. It exists so that neither
// server/session nor server/pgwire imports the other.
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
	Binary bool // it goes out so in the simple protocol, as all columns of a BINARY cursor do
}

// Notification is what NOTIFY of a session tells those that listen.
type Notification struct {
	PID              int32 // of the session
	Channel, Payload string
}

// Results takes what a statement gives, in order: Columns and Batches of a query,
// then Complete; or one of the others.
type Results interface {
	Columns(cols []Column) error
	Batch(b *vector.Batch) error
	Complete(tag string) error
	Empty() error
	Notice(*pgerr.Error)
	// CopyIn asks the client for the data of a COPY with so many columns; Next of
	// what it returns gives them until io.EOF.
	CopyIn(columns int, binary bool) (CopySource, error)
	// CopyOut begins a COPY to the client; CopyData and CopyDone follow.
	CopyOut(columns int, binary bool) error
	CopyData(data []byte) error
	CopyDone() error
	// Parameter reports a setting that changed.
	Parameter(name, value string)
}

// CopySource is the data of a COPY in pieces of any size; io.EOF ends it.
type CopySource interface {
	Next() ([]byte, error)
	// Interrupt ends a Next that waits for the client, after which there is no other. Interrupt(false) follows when
	// it has returned.
	Interrupt(now bool)
}

// Linker is Results that can exchange data with the client both ways at once, as replication does.
type Linker interface {
	// CopyBoth begins that. CopyDone of Results ends it.
	CopyBoth() (Link, error)
}

// Link is such an exchange. One goroutine may take the client's data while another sends.
type Link interface {
	CopySource
	// Send sends one piece, which is given in two parts. It may wait in a buffer until Flush.
	Send(head, rest []byte) error
	Flush() error
	// Break makes all sending fail, also one that waits for the client. Any goroutine may call it.
	Break()
}

// ErrLeft is what a Link says when the client has gone, with a word or without. That is how replication usually ends.
var ErrLeft = errors.New("the client has left")

// Replication is the option by which a client asks for a replication connection.
const Replication = "replication"
