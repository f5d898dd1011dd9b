package session

import (
	"strings"

	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	ddlbind "datapunk/sql/bind/ddl"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// What a function may run depends on who asked for it: one that is not volatile runs queries alone, and what
// runs for somebody else leaves nothing behind that would run for him later.

// sessionTags are the tags of statements that the session runs itself.
func sessionTag(node *pg.Node) string {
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

// tagOf is the tag of a statement that gives no rows of its own accord.
func (s *Session) tagOf(sql string, node *pg.Node) string {
	if tag := bind.ChangeTag(node); tag != "" {
		return tag
	}
	switch node.Node.(type) {
	case *pg.Node_SelectStmt:
		return "SELECT INTO"
	}
	if tag := sessionTag(node); tag != "" {
		return tag
	}
	if b, err := (language{s}).Binder(sql); err == nil {
		if change, err := ddlbind.New(b).Bind(node); err == nil {
			return change.Tag()
		}
	}
	return "this command"
}

// lasting are the statements whose effect outlives the function that runs them.
var lasting = map[string]string{"CLOSE CURSOR ALL": "CLOSE", "PREPARE": "PREPARE", "DEALLOCATE": "DEALLOCATE", "DEALLOCATE ALL": "DEALLOCATE", "LISTEN": "LISTEN",
	"UNLISTEN": "UNLISTEN", "DISCARD ALL": "DISCARD", "DISCARD PLANS": "DISCARD", "DISCARD SEQUENCES": "DISCARD", "DISCARD TEMP": "DISCARD"}

// unrestricted refuses such a statement in what runs for the owner of a table, say.
func (s *Session) unrestricted(node *pg.Node) error {
	if s.acting != restricted {
		return nil
	}
	if name := lasting[sessionTag(node)]; name != "" {
		return pgerr.Newf(pgerr.InsufficientPrivilege, "cannot execute %s within %s", name, restricted)
	}
	return nil
}
