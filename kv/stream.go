package kv

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"
)

// Position is a place in the stream, counted in bytes: PostgreSQL's LSN. Positions only rise, also over a restart. Not
// every position has an entry.
type Position uint64

// String writes a position as PostgreSQL does.
func (p Position) String() string { return fmt.Sprintf("%X/%X", uint32(p>>32), uint32(p)) }

// Stream is the commits of a node in their order. The node keeps them only while somebody holds the stream, and only
// from the oldest hold on.
type Stream interface {
	// Ends tells how far the stream is written, and how far it is durable. Readers get only what is durable.
	Ends() (written, durable Position)
	// Newest is the last entry that the store has, without its steps: a backup lacks their files. It is zero if there is none.
	Newest() (Entry, error)
	// Flush makes durable what is written.
	Flush() error
	// Await returns when the durable end is past a position.
	Await(ctx context.Context, past Position) error

	// Hold keeps the stream from its end on, under a name that is free (ErrHeld). It waits for the transactions that began
	// to write before, so that every later commit is there whole. The hold is durable on return.
	//
	// seen, if not nil, is called with the snapshot that sees exactly the commits before the hold. A transaction may read
	// that snapshot (TxnOptions.Snapshot) if it takes its first View during the call.
	Hold(ctx context.Context, name string, note []byte, seen func(Timestamp) error) (Position, error)
	// Share makes another hold, under a name that is free, at the place of one that is there.
	Share(of, name string, note []byte) (Position, error)
	// Advance moves a hold forward and gives it another note, unless that is nil. A crash may take the last moves back.
	Advance(name string, to Position, note []byte) error
	// Lose makes a hold keep nothing any more. It stays in the list, so that its owner learns of it.
	Lose(name string) error
	// Release removes a hold, durably.
	Release(name string) error
	// Holds lists them by name.
	Holds() []Hold

	// Read calls fn with each entry that is committed at or after from, and ends at or before to. It is ErrGone if nobody
	// held them. The entry is good until fn returns.
	Read(ctx context.Context, from, to Position, fn func(*Entry) error) error
	// Landmarks is Read for the entries that have a landmark among their notes. It costs nothing for the others.
	Landmarks(ctx context.Context, from, to Position, fn func(*Entry) error) error

	// Redo does what an entry of another store's stream did. This store must have all that came before it, and no other
	// writer.
	Redo(ctx context.Context, e *Entry) error
}

// The errors of a Stream.
var (
	ErrHeld    = errors.New("kv: the name of a hold is in use")
	ErrNotHeld = errors.New("kv: no such hold")
	ErrGone    = errors.New("kv: that part of the stream is not kept")
)

// Hold is somebody's claim to the stream from a position on.
type Hold struct {
	Name string
	From Position
	Lost bool   // it keeps nothing any more
	Note []byte // the owner's
}

// Entry is one commit, or one change of a cell.
//
//	Start                          Commit     End
//	  │ step │ step │ … │ step       │ 8 bytes │
type Entry struct {
	Start, End Position
	XID        XID       // 0 for a cell
	At         Timestamp // likewise
	Time       time.Time // by the wall clock, in microseconds
	// Steps has the bytes from Start to Commit, which a StepReader takes apart.
	Steps io.ReaderAt
}

// CommitLen is how many positions lie between an entry's Commit and its End.
const CommitLen = 8

// Commit is the position at which the entry takes effect.
func (e *Entry) Commit() Position { return e.End - CommitLen }

// Size is how many bytes its steps have.
func (e *Entry) Size() int64 { return int64(e.Commit() - e.Start) }
