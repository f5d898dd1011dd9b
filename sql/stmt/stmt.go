// Package stmt classifies and normalizes parsed statements without a catalog: command tags, log_statement levels, and where a
// statement may run.
package stmt

import (
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/sql/parser"
)

// NonTransactional names a statement that may not be part of a transaction block.
func NonTransactional(n *pg.Node) string {
	switch n := n.Node.(type) {
	case *pg.Node_CreatedbStmt:
		return "CREATE DATABASE"
	case *pg.Node_DropdbStmt:
		return "DROP DATABASE"
	case *pg.Node_CreateTableSpaceStmt:
		return "CREATE TABLESPACE"
	case *pg.Node_DropTableSpaceStmt:
		return "DROP TABLESPACE"
	case *pg.Node_IndexStmt:
		if n.IndexStmt.Concurrent {
			return "CREATE INDEX CONCURRENTLY"
		}
	case *pg.Node_DropStmt:
		if n.DropStmt.Concurrent {
			return "DROP INDEX CONCURRENTLY"
		}
	}
	return ""
}

// EndsBlock reports whether a failed transaction accepts the statement.
func EndsBlock(n *pg.Node) bool {
	t := n.GetTransactionStmt()
	if t == nil {
		return false
	}
	switch t.Kind {
	case pg.TransactionStmtKind_TRANS_STMT_COMMIT, pg.TransactionStmtKind_TRANS_STMT_ROLLBACK, pg.TransactionStmtKind_TRANS_STMT_ROLLBACK_TO,
		pg.TransactionStmtKind_TRANS_STMT_PREPARE:
		return true
	}
	return false
}

// IsPlainSelect reports whether a statement is a SELECT without INTO.
func IsPlainSelect(node *pg.Node) bool {
	s := node.GetSelectStmt()
	return s != nil && s.IntoClause == nil
}

// InnerQuery returns the query that another statement runs, and whose parameters are therefore that statement's; nil if it has none.
func InnerQuery(n *pg.Node) *pg.Node {
	var q *pg.Node
	switch n := n.Node.(type) {
	case *pg.Node_ExplainStmt:
		q = n.ExplainStmt.Query
	case *pg.Node_DeclareCursorStmt:
		q = n.DeclareCursorStmt.Query
	case *pg.Node_CreateTableAsStmt:
		q = n.CreateTableAsStmt.Query
	default:
		return nil
	}
	if parser.IsQuery(q) {
		return q
	}
	return InnerQuery(SelectInto(q))
}

// IndexCommand returns the command number for pg_stat_progress_create_index.
func IndexCommand(node *pg.Node) int {
	if n := node.GetReindexStmt(); n != nil {
		if slices.ContainsFunc(n.Params, func(p *pg.Node) bool { return p.GetDefElem().Defname == "concurrently" }) {
			return 4
		}
		return 3
	}
	if node.GetIndexStmt().GetConcurrent() {
		return 2
	}
	return 1
}
