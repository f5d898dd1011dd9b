package parser

import pg "github.com/pganalyze/pg_query_go/v6"

// IsQuery reports whether a statement is planned and run by the executor: SELECT without INTO, VALUES, or a data-modifying
// statement.
func IsQuery(n *pg.Node) bool {
	switch q := n.Node.(type) {
	case *pg.Node_SelectStmt:
		return IntoClause(q.SelectStmt) == nil
	case *pg.Node_InsertStmt, *pg.Node_UpdateStmt, *pg.Node_DeleteStmt, *pg.Node_MergeStmt:
		return true
	}
	return false
}

// IntoClause finds the INTO of a SELECT, which a set operation has in its first part.
func IntoClause(n *pg.SelectStmt) *pg.IntoClause {
	for n.Larg != nil {
		n = n.Larg
	}
	return n.IntoClause
}
