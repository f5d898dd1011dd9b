// Package consensus keeps one log on several nodes, by Raft (go.etcd.io/raft/v3). It knows nothing of what the log says.
//
// Package core decides and package logfile keeps. This one gives them goroutines, a clock and connections.
// docs/format/log.md has the bytes.
//
// Invariants:
//
//	G1  One mutex guards the core. Nobody waits for a disk, a connection or a function of the owner's while holding it.
//	G2  What the core has decided is published before the mutex is given up, and so before any of its messages leaves.
//	G3  Entries have a connection of their own, and so has each image. Neither they nor the disk hold up a heartbeat.
package consensus

import (
	"context"
	"errors"
	"io"
	"net"
	"time"

	"datapunk/cluster/consensus/core"
	"datapunk/internal/clock"
)

type (
	// ID names a member. IDs begin at 1 and are never given again.
	ID = core.ID
	// Member is a node as the log knows it.
	Member = core.Member
	// Roster is the members, by ID.
	Roster = core.Roster
	// Policy is what the leader steers by.
	Policy = core.Policy
	// Status is what a member knows.
	Status = core.Status
	// Peer is what the leader knows of another member.
	Peer = core.Peer
)

var (
	ErrClosed    = errors.New("the member is closed")
	ErrDeposed   = errors.New("this member leads no more")
	ErrImage     = errors.New("the log begins after this entry")
	ErrNotLeader = core.ErrNotLeader
	ErrRemoved   = core.ErrRemoved
	ErrSetBack   = core.ErrSetBack
)

// Options of a member.
type Options struct {
	Dir      string
	Clock    clock.Clock   // nil: the machine's
	Election time.Duration // silence after which others stand, the same for all members; 0: one second
	// Dial opens a connection, which the other member hands to Serve. The caller has proved who is who. Members that were
	// removed must be let through, both ways: so they learn of it.
	Dial func(ctx context.Context, to Member) (net.Conn, error)
	// SendImage writes a copy of the state that has at least the entries that were released. ReceiveImage reads what that
	// wrote, to its end, and keeps it durably. The log begins anew only after it has returned nil.
	SendImage    func(ctx context.Context, w io.Writer) error
	ReceiveImage func(ctx context.Context, r io.Reader) error
	// Policy is asked now and then, so that it may change.
	Policy func() Policy
	// Room is an error while the disk has none for so many bytes more. May be nil.
	Room func(bytes int) error
	// Cramped tells that the owner refuses writes for want of room, though the log may have some. Another should lead. May be nil.
	Cramped func() bool
	Log     func(format string, args ...any) // for the operator: elections, members, images; no chatter
}

// Entry is a committed entry. Data is records of Propose back to back, and is empty in entries of the group's own.
// Nobody writes into Data afterwards.
type Entry struct {
	Index, Term uint64
	Data        []byte
	Change      bool // of the roster. Only Isolate begins a term with one.
}
