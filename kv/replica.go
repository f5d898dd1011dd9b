package kv

import (
	"context"
	"errors"
)

// Log is what the stores of a cluster agree on: the records of their leaders, in one order.
type Log interface {
	// Read gives committed entries from an index on, at least one. It waits for the first.
	Read(ctx context.Context, from uint64) ([]LogEntry, error)
}

// LogEntry is some records that one leader proposed, back to back.
type LogEntry struct {
	Index, Term uint64
	Data        []byte
	// Change: it changes who the members are. A term begins with such an entry only if one member was made to go on alone.
	Change bool
}

// Tenure is the time for which one store leads. The log gets a prefix of what is proposed in it.
type Tenure interface {
	// Propose appends a record of two parts, which it copies. It never waits.
	Propose(head, rest []byte) (ticket uint64)
	// Await returns when a record and all before it are as durable as asked, or the tenure is over.
	Await(ctx context.Context, ticket uint64, d Durability) error
	// Admit waits while the log is far behind what was proposed.
	Admit(ctx context.Context) error
}

// Replica is a store as a member of a cluster. It begins as a follower, whose transactions write only what is Local.
// It may become the leader, and is then opened anew before it follows again. One goroutine calls it, but for Image
// and Depose.
//
//	open ──▶ follows ── Lead ──▶ leads ── Depose ──▶ closed
//	 ▲                                                 │
//	 └──────── takes back what the log lacks ──────────┘
type Replica interface {
	// Next is the index of the entry that Follow wants.
	Next() uint64
	// End is the position of the last record that was followed. It is 0 before the first.
	End() Position
	// Follow redoes committed entries; a leader only notes them. After an error the same entries may be tried again.
	// It is ErrDeposed if a leader meets an entry of a later term.
	Follow(ctx context.Context, entries []LogEntry, w Watcher) error
	// Lead lets transactions write. first is the first entry of the tenure, and all before it were followed. A store that
	// was alone so far becomes a member by it, once the transactions are over that write now. After ErrLockNotAvailable
	// it may be tried again: a reader has a lock that a prepared transaction needs.
	Lead(ctx context.Context, t Tenure, first LogEntry) error
	// Settle makes durable what was followed, and tells up to which index the store needs the log no more.
	Settle() (uint64, error)
	// Rest has a leader tell the log what it holds in memory alone, so that sequences go on without a gap.
	Rest() error
	// Image is DB.Image for another member: with the files of the stream, and with commits that no majority has yet.
	Image(dir string) error
	// Depose makes every call fail from now on. Only Close is left.
	Depose()
}

// Watcher hears what a follower redoes, to keep what the layers above hold in memory.
type Watcher interface {
	// Step hears of each step of some commits. Then comes Applied or Abandoned.
	Step(*Step) error
	// Applied is called as by Txn.OnCommit.
	Applied(Timestamp)
	Abandoned()
	// Shown says that readers see all that was applied. last is the leader's timestamp of the last commit.
	Shown(last Timestamp)
}

// The errors of a Replica.
var (
	// ErrDeposed: the store leads no more. From Commit it means that only the next leader knows the outcome.
	ErrDeposed = errors.New("kv: the store has lost its place as leader")
	// ErrInDoubt: the store has commits of which only the log can tell whether they count.
	ErrInDoubt = errors.New("kv: the store has led a cluster and did not stop cleanly")
)
