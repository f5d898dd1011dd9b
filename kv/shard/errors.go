package shard

import (
	"context"
	"errors"
	"syscall"

	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/kv/shard/commit"
)

var (
	errFenced     = errors.New("shard: the fencing generation is outdated")
	errNotDrained = errors.New("shard: transactions have outlasted the freeze")
)

// sentinels are the errors that errors.Is still recognizes after an RPC has carried them to another node.
var sentinels = []error{kv.ErrSkipped, kv.ErrLockNotAvailable, kv.ErrLockTimeout, kv.ErrWriteConflict, kv.ErrDuplicateKey, kv.ErrReadOnly,
	commit.ErrUnknown, commit.ErrNotLeader, commit.ErrMoved, commit.ErrBlocked, kv.ErrTooOld, errNotDrained, errFenced, ErrDiverged, context.Canceled}

// exportError translates an error of a group's store for the session that coordinates the transaction. That session
// must not mistake it, for example kv.ErrClosed, for an error of its own store.
func exportError(group kv.GroupID, err error) error {
	if err == nil {
		return nil
	}
	var deadlock *kv.DeadlockError
	var serialization *kv.SerializationError
	switch {
	case errors.Is(err, kv.ErrClosed), errors.Is(err, kv.ErrDeposed):
		return commit.ErrNotLeader
	case errors.As(err, &deadlock):
		return errDeadlock(len(deadlock.Cycle))
	case errors.As(err, &serialization):
		return errRetry("could not serialize access due to read/write dependencies among transactions").WithDetail("Reason code: %s", serialization.Reason)
	case errors.Is(err, kv.ErrCorrupt):
		return pgerr.Newf(pgerr.DataCorrupted, "group %d: %v", group, err)
	case errors.Is(err, syscall.EIO):
		return pgerr.Newf(pgerr.IoError, "group %d: %v", group, err)
	}
	return err
}

// clientError converts errors of the commit protocol to SQL errors.
func clientError(group kv.GroupID, err error) error {
	switch {
	case err == nil:
	case leaderGone(err):
		return errRetry("could not continue the transaction because the leader of group %d has changed or is unreachable", group)
	case errors.Is(err, kv.ErrTooOld):
		return errRetry("the snapshot has expired in group %d", group)
	case errors.Is(err, commit.ErrMoved):
		return errors.Join(errRetry("could not continue the transaction because a shard has left group %d", group), err)
	case errors.Is(err, commit.ErrBlocked):
		return pgerr.Newf(pgerr.CannotConnectNow, "group %d is waiting for the outcome of a transaction whose deciding group is unavailable", group).WithHint(groupsHint)
	}
	return err
}

func isMoved(err error) bool { return err != nil && errors.Is(err, commit.ErrMoved) }

const groupsHint = "The view datapunk.raft_groups shows the state of each group."

func errRetry(format string, args ...any) *pgerr.Error {
	return pgerr.Newf(pgerr.TRSerializationFailure, format, args...).WithHint("The transaction might succeed if retried.")
}

func errDeadlock(transactions int) error {
	return pgerr.New(pgerr.TRDeadlockDetected, "deadlock detected").WithDetail("The cycle has %d distributed transactions.", transactions)
}

func errNoLeader(group kv.GroupID) error {
	return pgerr.Newf(pgerr.CannotConnectNow, "group %d has no reachable leader", group).WithHint(groupsHint)
}

func errUnknownOutcome() error {
	return pgerr.New(pgerr.TransactionResolutionUnknown, "the leader of a group was lost during the commit").
		WithDetail("The transaction has taken effect in all of its groups or in none.")
}

func errPlacementChanged() error {
	return errRetry("could not serialize access because a table was distributed or rewritten after the snapshot")
}

// ErrNeedsLeader returns the error for an operation that only a session on the meta leader can run. A client session
// reacts by moving to the leader.
func ErrNeedsLeader(what string) error {
	return pgerr.Newf(pgerr.FeatureNotSupported, "%s is not supported in a session with a local coordinator", what).
		WithHint(needsLeaderHint)
}

const needsLeaderHint = "Connect with datapunk.coordinator=leader."

// NeedsLeader reports whether an error is from ErrNeedsLeader.
func NeedsLeader(err error) bool {
	e, ok := errors.AsType[*pgerr.Error](err)
	return ok && e.Code == pgerr.FeatureNotSupported && e.Hint == needsLeaderHint
}
