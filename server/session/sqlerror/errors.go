package sqlerror

import "datapunk/internal/pgerr"

// Cancelled ends a statement on request. Like the others it is a new value each time, since context is added to it.
func Cancelled() error {
	return pgerr.New(pgerr.QueryCanceled, "canceling statement due to user request")
}

// Timeout ends a statement at statement_timeout.
func Timeout() error {
	return pgerr.New(pgerr.QueryCanceled, "canceling statement due to statement timeout")
}

// Terminated ends a session.
func Terminated() error {
	return &pgerr.Error{Severity: "FATAL", Code: pgerr.AdminShutdown, Message: "terminating connection due to administrator command"}
}

// Deposed ends the sessions of a node that leads no more.
func Deposed() error {
	return &pgerr.Error{Severity: "FATAL", Code: pgerr.AdminShutdown, Message: "terminating connection because this node is no longer the leader",
		Hint: "Connect again: any node of the cluster takes the session."}
}

// DatabaseDropped ends a session on a follower whose database is gone.
func DatabaseDropped() error {
	return &pgerr.Error{Severity: "FATAL", Code: pgerr.DatabaseDropped, Message: "terminating connection due to conflict with recovery",
		Detail: "User was connected to a database that must be dropped."}
}

func errTooOld() error {
	return pgerr.New(pgerr.SnapshotTooOld, "the moment of datapunk.as_of is no longer kept").
		WithHint("The past is kept for as long as datapunk.history says, and not over a restart. datapunk.restore_table reaches as far as the archive.")
}

// ReadOnly refuses a command in a read-only transaction.
func ReadOnly(tag string) error {
	return pgerr.Newf(pgerr.ReadOnlySqlTransaction, "cannot execute %s in a read-only transaction", tag)
}

// Aborted refuses what a failed transaction does not accept.
func Aborted() error {
	return pgerr.New(pgerr.InFailedSqlTransaction, "current transaction is aborted, commands ignored until end of transaction block")
}

// CannotRun refuses a portal that has failed, has ended, or is being run further up.
func CannotRun(name string) error {
	return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, "portal \"%s\" cannot be run", name)
}

// NoStatement is the error for a prepared statement that there is none of.
func NoStatement(name string) error {
	err := pgerr.Newf(pgerr.InvalidSqlStatementName, "prepared statement \"%s\" does not exist", name)
	err.Routine = "FetchPreparedStatement"
	return err
}

// ChangedResult refuses a statement whose columns are no longer those that the client was told of.
// Drivers know it by the routine, and prepare the statement again.
func ChangedResult() error {
	err := pgerr.New(pgerr.FeatureNotSupported, "cached plan must not change result type")
	err.Routine = "RevalidateCachedQuery"
	return err
}

// NotVolatile refuses a command in a function that is not volatile.
func NotVolatile(command string) error {
	return pgerr.Newf(pgerr.FeatureNotSupported, "%s is not allowed in a non-volatile function", command)
}

// Within says that the place of an error is in a text of its own.
func Within(err error, sql string) error {
	if e, ok := err.(*pgerr.Error); ok && e.Position > 0 {
		e.InternalPosition, e.InternalQuery, e.Position = e.Position, sql, 0
	}
	return err
}

// InContext adds a line to an error's context. The error may be one that others get too.
func InContext(err error, line string) error {
	e := *pgerr.Of(err)
	if e.Where != "" {
		e.Where += "\n"
	}
	e.Where += line
	return &e
}
