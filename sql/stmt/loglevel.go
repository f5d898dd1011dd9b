package stmt

import (
	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/internal/stack"
)

// LogLevel is the class of a statement for log_statement.
type LogLevel int

// The levels. Each value of log_statement includes the lower ones.
const (
	None LogLevel = iota
	DDL
	Mod
	All
)

// LogLevelNames are the values of log_statement, by LogLevel.
var LogLevelNames = []string{"none", "ddl", "mod", "all"}

// LevelOf classifies a statement. prepared resolves the name in an EXECUTE, and may return nil.
func LevelOf(node *pg.Node, prepared func(name string) *pg.Node) LogLevel {
	switch n := node.Node.(type) {
	case *pg.Node_SelectStmt:
		if n.SelectStmt.IntoClause != nil {
			return DDL
		}
		return All
	case *pg.Node_InsertStmt, *pg.Node_UpdateStmt, *pg.Node_DeleteStmt, *pg.Node_MergeStmt, *pg.Node_TruncateStmt:
		return Mod
	case *pg.Node_CopyStmt:
		if n.CopyStmt.IsFrom {
			return Mod
		}
		return All
	case *pg.Node_PrepareStmt:
		return LevelOf(n.PrepareStmt.Query, prepared)
	case *pg.Node_ExecuteStmt:
		if p := prepared(n.ExecuteStmt.Name); p != nil && stack.Check() == nil {
			return LevelOf(p, prepared)
		}
		return All
	case *pg.Node_ExplainStmt:
		for _, o := range n.ExplainStmt.Options {
			if o.GetDefElem().GetDefname() == "analyze" {
				return LevelOf(n.ExplainStmt.Query, prepared)
			}
		}
		return All
	case *pg.Node_TransactionStmt, *pg.Node_DeclareCursorStmt, *pg.Node_ClosePortalStmt, *pg.Node_FetchStmt, *pg.Node_DoStmt, *pg.Node_CallStmt,
		*pg.Node_NotifyStmt, *pg.Node_ListenStmt, *pg.Node_UnlistenStmt, *pg.Node_LoadStmt, *pg.Node_VacuumStmt, *pg.Node_VariableSetStmt,
		*pg.Node_VariableShowStmt, *pg.Node_DiscardStmt, *pg.Node_LockStmt, *pg.Node_ConstraintsSetStmt, *pg.Node_CheckPointStmt, *pg.Node_ReindexStmt,
		*pg.Node_DeallocateStmt:
		return All
	}
	return DDL
}
