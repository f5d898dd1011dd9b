package stmt

import (
	"cmp"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/sql/bind"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/parser"
)

// UtilityTag returns the command tag of a utility statement that the session runs itself, else "".
func UtilityTag(node *pg.Node) string {
	switch n := node.Node.(type) {
	case *pg.Node_VariableSetStmt:
		if k := n.VariableSetStmt.Kind; k == pg.VariableSetKind_VAR_RESET || k == pg.VariableSetKind_VAR_RESET_ALL {
			return "RESET"
		}
		return "SET"
	case *pg.Node_VariableShowStmt:
		return "SHOW"
	case *pg.Node_ExplainStmt:
		return "EXPLAIN"
	case *pg.Node_CallStmt:
		return "CALL"
	case *pg.Node_DoStmt:
		return "DO"
	case *pg.Node_LockStmt:
		return "LOCK TABLE"
	case *pg.Node_PrepareStmt:
		return "PREPARE"
	case *pg.Node_ExecuteStmt:
		return "EXECUTE"
	case *pg.Node_DeallocateStmt:
		if n.DeallocateStmt.Name == "" {
			return "DEALLOCATE ALL"
		}
		return "DEALLOCATE"
	case *pg.Node_DeclareCursorStmt:
		return "DECLARE CURSOR"
	case *pg.Node_FetchStmt:
		if n.FetchStmt.Ismove {
			return "MOVE"
		}
		return "FETCH"
	case *pg.Node_ClosePortalStmt:
		if n.ClosePortalStmt.Portalname == "" {
			return "CLOSE CURSOR ALL"
		}
		return "CLOSE CURSOR"
	case *pg.Node_ListenStmt:
		return "LISTEN"
	case *pg.Node_UnlistenStmt:
		return "UNLISTEN"
	case *pg.Node_NotifyStmt:
		return "NOTIFY"
	case *pg.Node_CheckPointStmt:
		return "CHECKPOINT"
	case *pg.Node_ConstraintsSetStmt:
		return "SET CONSTRAINTS"
	case *pg.Node_CopyStmt:
		return "COPY"
	case *pg.Node_ReindexStmt:
		return "REINDEX"
	case *pg.Node_ClusterStmt:
		return "CLUSTER"
	case *pg.Node_VacuumStmt:
		if n.VacuumStmt.IsVacuumcmd {
			return "VACUUM"
		}
		return "ANALYZE"
	case *pg.Node_RefreshMatViewStmt:
		return "REFRESH MATERIALIZED VIEW"
	case *pg.Node_DiscardStmt:
		return "DISCARD " + strings.TrimPrefix(n.DiscardStmt.Target.String(), "DISCARD_")
	case *pg.Node_CreateTableAsStmt:
		if n.CreateTableAsStmt.Objtype == pg.ObjectType_OBJECT_MATVIEW {
			return "CREATE MATERIALIZED VIEW"
		}
		return "CREATE TABLE AS"
	}
	return ""
}

// LogTag returns the tag of a statement as the log has it.
func LogTag(node *pg.Node) string {
	switch n := node.Node.(type) {
	case *pg.Node_SelectStmt:
		if parser.IntoClause(n.SelectStmt) != nil {
			return "SELECT INTO"
		}
		return "SELECT"
	case *pg.Node_TruncateStmt:
		return "TRUNCATE TABLE"
	case *pg.Node_LoadStmt:
		return "LOAD"
	case *pg.Node_AlterSystemStmt:
		return "ALTER SYSTEM"
	case *pg.Node_TransactionStmt:
		return transactionTags[n.TransactionStmt.Kind]
	case *pg.Node_CreateRoleStmt:
		return "CREATE ROLE"
	case *pg.Node_AlterRoleStmt, *pg.Node_AlterRoleSetStmt:
		return "ALTER ROLE"
	case *pg.Node_DropRoleStmt:
		return "DROP ROLE"
	case *pg.Node_GrantRoleStmt:
		if n.GrantRoleStmt.IsGrant {
			return "GRANT ROLE"
		}
		return "REVOKE ROLE"
	case *pg.Node_CreatedbStmt:
		return "CREATE DATABASE"
	case *pg.Node_AlterDatabaseStmt, *pg.Node_AlterDatabaseSetStmt:
		return "ALTER DATABASE"
	case *pg.Node_DropdbStmt:
		return "DROP DATABASE"
	}
	return cmp.Or(bind.ChangeTag(node), UtilityTag(node), ddlbind.CommandTag(node), "???")
}

var transactionTags = map[pg.TransactionStmtKind]string{
	pg.TransactionStmtKind_TRANS_STMT_BEGIN: "BEGIN", pg.TransactionStmtKind_TRANS_STMT_START: "START TRANSACTION",
	pg.TransactionStmtKind_TRANS_STMT_COMMIT: "COMMIT", pg.TransactionStmtKind_TRANS_STMT_ROLLBACK: "ROLLBACK",
	pg.TransactionStmtKind_TRANS_STMT_SAVEPOINT: "SAVEPOINT", pg.TransactionStmtKind_TRANS_STMT_RELEASE: "RELEASE",
	pg.TransactionStmtKind_TRANS_STMT_ROLLBACK_TO: "ROLLBACK", pg.TransactionStmtKind_TRANS_STMT_PREPARE: "PREPARE TRANSACTION",
	pg.TransactionStmtKind_TRANS_STMT_COMMIT_PREPARED: "COMMIT PREPARED", pg.TransactionStmtKind_TRANS_STMT_ROLLBACK_PREPARED: "ROLLBACK PREPARED",
}

// CreateAsTag returns the command tag of CREATE TABLE AS or CREATE MATERIALIZED VIEW.
func CreateAsTag(n *pg.CreateTableAsStmt) string {
	if n.Objtype == pg.ObjectType_OBJECT_MATVIEW {
		return "CREATE MATERIALIZED VIEW"
	}
	return "CREATE TABLE AS"
}
