// Package sqlerror converts the errors of the store and the system to those that clients see, and has the errors that end statements
// and sessions.
// The rest of the server raises the errors of PostgreSQL 15; Reword gives them the wording and SQLSTATE of a later level.
package sqlerror

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"

	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/command/locking"
	"datapunk/server/monitor/stats"
	"datapunk/sql/stmtenv"
	"datapunk/types/vector"
)

// Env extends the statement environment with this package's other dependencies on the session.
type Env struct {
	*stmtenv.Env
	Backends        func() []*stats.Backend
	CorruptionError func(err error) *pgerr.Error
	// HasLed reports whether the node is or was the leader of a cluster.
	HasLed func() bool
	// BackendOf returns the status of a session, or nil.
	BackendOf func(pid int32) *stats.Backend
}

// Translate turns what the engine raises into what a client sees.
func Translate(ctx context.Context, env *Env, err error) error {
	if row, ok := errors.AsType[*vector.RowError](err); ok {
		err = row.Err
	}
	if e, ok := errors.AsType[*pgerr.Error](err); ok {
		return Reword(env.Format().Level, e)
	}
	var deadlock *kv.DeadlockError
	var serialization *kv.SerializationError
	switch {
	case errors.As(err, &deadlock):
		d := pgerr.New(pgerr.TRDeadlockDetected, "deadlock detected").WithHint("See server log for query details.")
		pids := stats.PIDs(env.Backends())
		var lines, queries []string
		for i, l := range deadlock.Cycle {
			next := deadlock.Cycle[(i+1)%len(deadlock.Cycle)]
			lines = append(lines, fmt.Sprintf("Process %d waits for %s; blocked by process %d.", pids[l.Session], locking.DescribeWait(l, next.XID, pids[next.Session]), pids[next.Session]))
			queries = append(queries, fmt.Sprintf("Process %d: %s", pids[l.Session], queryOf(env, pids[l.Session])))
		}
		d.Detail = strings.Join(lines, "\n")
		d.ForLog = strings.Join(append(lines, queries...), "\n")
		return d
	case errors.Is(err, kv.ErrWriteConflict):
		return pgerr.New(pgerr.TRSerializationFailure, "could not serialize access due to concurrent update")
	case errors.As(err, &serialization):
		return pgerr.New(pgerr.TRSerializationFailure, "could not serialize access due to read/write dependencies among transactions").
			WithDetail("Reason code: %s", serialization.Reason).WithHint("The transaction might succeed if retried.")
	case errors.Is(err, kv.ErrLockTimeout):
		return pgerr.New(pgerr.LockNotAvailable, "canceling statement due to lock timeout")
	case errors.Is(err, kv.ErrLockNotAvailable):
		return pgerr.New(pgerr.LockNotAvailable, "could not obtain lock")
	case errors.Is(err, kv.ErrTooOld):
		return errTooOld()
	case errors.Is(err, kv.ErrReadOnly):
		return pgerr.New(pgerr.ReadOnlySqlTransaction, "cannot execute this statement in a read-only transaction")
	case errors.Is(err, kv.ErrDeposed):
		env.Terminate(Deposed())
		return &pgerr.Error{Severity: "FATAL", Code: pgerr.TransactionResolutionUnknown, Message: "this node lost its place as leader before a majority had the transaction",
			Detail: "The transaction may or may not have taken effect.", Hint: "Connect again, and look."}
	case errors.Is(err, kv.ErrClosed) && env.HasLed():
		env.Terminate(Deposed())
		return Deposed()
	case errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE):
		return pgerr.Newf(pgerr.InsufficientResources, "%v", err).WithHint("Raise the limit of open files (ulimit -n).")
	case errors.Is(err, syscall.EIO):
		return pgerr.Newf(pgerr.IoError, "%v", err)
	case errors.Is(err, kv.ErrCorrupt):
		return env.CorruptionError(err)
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		if cause := context.Cause(ctx); cause != nil && cause != err {
			if e, ok := errors.AsType[*pgerr.Error](cause); ok {
				return e
			}
		}
		return Cancelled()
	}
	return pgerr.Internal("%v", err)
}

// queryOf returns the statement that a session runs.
func queryOf(env *Env, pid int32) string {
	if b := env.BackendOf(pid); b != nil {
		return b.Status().Query
	}
	return "<backend information not available>"
}
