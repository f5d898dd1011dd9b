package remote

import (
	"datapunk/sql/fdw"
	"datapunk/sql/function"
	"datapunk/types"
)

// Transaction is an open transaction of another session.
type Transaction struct {
	ID      string
	Process string // "" if it is prepared, which may have changed its ID
	// Writes reports whether it may have changed a table that the current transaction has read.
	Writes bool
}

// TransactionLister is a wrapper that can tell which transactions of a remote database may still commit.
type TransactionLister interface {
	OpenTransactions(env *function.Env, server *fdw.Server, user types.OID) ([]Transaction, error)
}

// OpenTransactionsSQL returns the fields of Transaction in PostgreSQL and Datapunk. It needs no privileges.
const OpenTransactionsSQL = `WITH locks AS MATERIALIZED (SELECT * FROM pg_catalog.pg_locks)
	SELECT pg_catalog.concat(l.virtualtransaction, ' ', a.xact_start), coalesce(l.pid::text, ''),
		pg_catalog.bool_or(l.mode IN ('RowExclusiveLock', 'ExclusiveLock', 'AccessExclusiveLock') AND l.granted AND own.relation IS NOT NULL)
	FROM locks l LEFT JOIN pg_catalog.pg_stat_activity a ON a.pid = l.pid
		LEFT JOIN (SELECT DISTINCT database, relation FROM locks WHERE pid = pg_catalog.pg_backend_pid() AND mode = 'AccessShareLock') own
		ON own.database = l.database AND own.relation = l.relation
	WHERE l.pid IS NULL OR l.pid <> pg_catalog.pg_backend_pid() AND a.datname = pg_catalog.current_database() GROUP BY 1, 2`
