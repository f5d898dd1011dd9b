// Package commit is the protocol for atomic commits and consistent snapshots across Raft groups. It does no I/O and starts no
// goroutine, so that it runs unchanged under deterministic simulation.
//
// Each group has timestamps of its own, so a snapshot of several groups is a cut: one local snapshot for each. Cuts are numbered by
// epochs, which are Lamport timestamps. A transaction that spans groups commits by two-phase commit with presumed abort. Its
// participants also agree on its epoch, as in Skeen's atomic multicast: each votes the latest cut that it has been asked for, and the
// maximum wins.
//
// Invariants:
//
//	C1  A transaction of epoch e is in cut n on all of its groups if e < n, and otherwise on none. So a group takes no cut above the
//	    vote of a pending transaction, and takes cut e before it commits one of epoch e.
//	C2  A transaction's epoch is at least that of any cut which preceded its reads, or its session's earlier commits.
//	C3  The primary's commit, which includes a decision record, is the commit point. A transaction that is neither open nor
//	    recorded on its primary has aborted.
//	C4  Epochs are not durable. A cut is valid only among leaders that were known before it began and still lead after it.
package commit

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"datapunk/kv"
)

// Epoch numbers a cut.
type Epoch uint64

// TxnID identifies a transaction in all groups. Origin is random for each process.
type TxnID struct{ Origin, Sequence uint64 }

// Scheduler provides concurrency.
type Scheduler interface {
	// Parallel calls fn for 0 to n-1 concurrently, and waits for all calls.
	Parallel(n int, fn func(i int))
	// Wait returns once a channel is closed.
	Wait(ctx context.Context, closed <-chan struct{}) error
}

// The errors of the protocol.
var (
	// ErrUnknown means that a commit may or may not have taken effect.
	ErrUnknown = errors.New("commit: the outcome is unknown")
	// ErrNotLeader means that the addressed leader leads no more, and has done nothing.
	ErrNotLeader = errors.New("commit: not the leader of the group")
	// ErrBlocked means that the outcome of a prepared transaction is needed, and its primary is unavailable.
	ErrBlocked = errors.New("commit: blocked by a transaction in doubt")
	// ErrExpired means that a cut is no longer kept.
	ErrExpired = errors.New("commit: the cut has expired")
)

// Participant is a transaction's part in one group, as its coordinator sees it.
type Participant interface {
	// Vote calls Leader.Vote. A secondary first makes its writes and locks durable.
	Vote(context.Context) (Epoch, error)
	// Raise calls Leader.Raise.
	Raise(context.Context, Epoch) error
	// Commit calls Leader.Decide on the primary, and Leader.Finish on a secondary.
	Commit(context.Context, Epoch) error
	// Abort rolls back. If that fails, recovery does.
	Abort(context.Context)
}

// Run commits a transaction at an epoch of at least after. The first participant is the primary, where the transaction must be open
// already. After any error but ErrUnknown the transaction has aborted.
func Run(ctx context.Context, s Scheduler, all []Participant, after Epoch) (Epoch, error) {
	votes := make([]Epoch, len(all))
	err := Each(s, len(all), func(i int) (err error) {
		votes[i], err = all[i].Vote(ctx)
		return err
	})
	epoch := max(after, slices.Max(votes))
	var behind []Participant // a low vote would block the cuts that other transactions wait for, and so in turn this one
	for i := 1; i < len(all); i++ {
		if votes[i] < epoch {
			behind = append(behind, all[i])
		}
	}
	if err == nil {
		err = Each(s, len(behind), func(i int) error { return behind[i].Raise(ctx, epoch) })
	}
	if err == nil {
		err = all[0].Commit(ctx, epoch)
	}
	switch {
	case err == nil:
		s.Parallel(len(all)-1, func(i int) { _ = all[i+1].Commit(ctx, epoch) }) // recovery finishes those that fail
	case !errors.Is(err, ErrUnknown):
		s.Parallel(len(all), func(i int) { all[i].Abort(ctx) })
	}
	return epoch, err
}

// CutReply is a group's part of a cut.
type CutReply struct {
	Snapshot kv.Timestamp
	// Prior is the latest cut that the group had been asked for before.
	Prior Epoch
}

// TakeCut takes a cut of n groups that has all commits acknowledged before the call. ask calls Leader.Cut. Any guess of an unused epoch
// is safe: a wrong one costs a second round.
func TakeCut(s Scheduler, n int, guess Epoch, ask func(group int, e Epoch) (CutReply, error)) (Epoch, []CutReply, error) {
	replies := make([]CutReply, n)
	round := func(e Epoch) error {
		return Each(s, n, func(i int) (err error) {
			replies[i], err = ask(i, e)
			return err
		})
	}
	err, epoch := round(guess), guess
	for _, r := range replies {
		epoch = max(epoch, r.Prior+1)
	}
	if err == nil && epoch != guess { // no group had been asked for this one when the call began
		err = round(epoch)
	}
	if err == nil && slices.ContainsFunc(replies, func(r CutReply) bool { return r.Snapshot == 0 }) {
		err = ErrExpired
	}
	return epoch, replies, err
}

// Each is Scheduler.Parallel for calls that may fail. It returns the first error.
func Each(s Scheduler, n int, fn func(i int) error) error {
	errs := make([]error, n)
	s.Parallel(n, func(i int) { errs[i] = fn(i) })
	return cmp.Or(errs...)
}
