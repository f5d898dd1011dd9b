package session

import (
	"context"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/internal/pgerr"
	"datapunk/server/session/twophase"
)

// inBlock reports whether a statement shares its transaction: it is in a transaction block, a query of several statements, or a
// function.
func (s *Session) inBlock() bool { return s.block || s.several || s.calls.Inside() }

// preventInTransactionBlock refuses a command that manages its own transactions if it would share one, like PostgreSQL's PreventInTransactionBlock.
func (s *Session) preventInTransactionBlock(what string) error {
	switch {
	case s.block || s.several || len(s.savepoints) > 0:
		return pgerr.Newf(pgerr.ActiveSqlTransaction, "%s cannot run inside a transaction block", what)
	case s.calls.Inside():
		return pgerr.Newf(pgerr.ActiveSqlTransaction, "%s cannot be executed from a function", what)
	}
	return nil
}

// transaction runs a transaction control statement.
func (s *Session) transaction(ctx context.Context, n *pg.TransactionStmt) (string, error) {
	warn := func(code pgerr.Code, message string) {
		s.notice(&pgerr.Error{Severity: "WARNING", Code: code, Message: message})
	}
	mode := s.mode()
	if n.Chain && !s.block {
		word := "COMMIT"
		if n.Kind == pg.TransactionStmtKind_TRANS_STMT_ROLLBACK {
			word = "ROLLBACK"
		}
		return "", pgerr.Newf(pgerr.NoActiveSqlTransaction, "%s AND CHAIN can only be used in transaction blocks", word)
	}
	switch n.Kind {
	case pg.TransactionStmtKind_TRANS_STMT_BEGIN, pg.TransactionStmtKind_TRANS_STMT_START:
		tag := "BEGIN"
		if n.Kind == pg.TransactionStmtKind_TRANS_STMT_START {
			tag = "START TRANSACTION"
		}
		if s.block {
			warn(pgerr.ActiveSqlTransaction, "there is already a transaction in progress")
			return tag, s.modes(n.Options)
		}
		s.begin()
		err := s.modes(n.Options)
		s.block = err == nil
		return tag, err
	case pg.TransactionStmtKind_TRANS_STMT_COMMIT:
		s.stopTimeout()
		if !s.block {
			warn(pgerr.NoActiveSqlTransaction, "there is no transaction in progress")
			return "COMMIT", s.Sync(ctx) // commits the earlier statements of the message
		}
		if s.failed {
			s.closePortals()
			s.end()
			return "ROLLBACK", s.chain(n, mode)
		}
		if err := s.holdCursors(ctx); err != nil {
			s.closePortals()
			s.end()
			return "", err
		}
		s.closePortals()
		if err := s.commit(ctx); err != nil {
			return "", err
		}
		return "COMMIT", s.chain(n, mode)
	case pg.TransactionStmtKind_TRANS_STMT_ROLLBACK:
		if !s.block {
			warn(pgerr.NoActiveSqlTransaction, "there is no transaction in progress")
			s.closePortals()
			s.end()
			return "ROLLBACK", nil
		}
		s.closePortals()
		s.end()
		return "ROLLBACK", s.chain(n, mode)
	case pg.TransactionStmtKind_TRANS_STMT_SAVEPOINT:
		if !s.block {
			return "", pgerr.New(pgerr.NoActiveSqlTransaction, "SAVEPOINT can only be used in transaction blocks")
		}
		s.mark(n.SavepointName)
		return "SAVEPOINT", nil
	case pg.TransactionStmtKind_TRANS_STMT_RELEASE, pg.TransactionStmtKind_TRANS_STMT_ROLLBACK_TO:
		release := n.Kind == pg.TransactionStmtKind_TRANS_STMT_RELEASE
		if !s.block {
			what := "ROLLBACK TO SAVEPOINT"
			if release {
				what = "RELEASE SAVEPOINT"
			}
			return "", pgerr.Newf(pgerr.NoActiveSqlTransaction, "%s can only be used in transaction blocks", what)
		}
		at := -1
		for i := range s.savepoints {
			if s.savepoints[i].name == n.SavepointName {
				at = i
			}
		}
		if at < 0 {
			return "", pgerr.Newf(pgerr.SEInvalidSpecification, "savepoint \"%s\" does not exist", n.SavepointName)
		}
		if release {
			s.env.ReadOnly = s.savepoints[at].readOnly
			s.release(at)
			return "RELEASE", nil
		}
		return "ROLLBACK", s.backTo(at)
	case pg.TransactionStmtKind_TRANS_STMT_PREPARE:
		s.stopTimeout()
		return s.prepareTransaction(ctx, n.Gid)
	}
	return twophase.Finish(ctx, &s.envs.twophase, &s.engine.tables.Rows, n)
}

// stopTimeout exempts the end of a transaction, with its deferred triggers, from statement_timeout.
func (s *Session) stopTimeout() {
	if i := s.interrupt; i != nil && i.StopTimeout != nil {
		i.StopTimeout()
	}
}
