package session

import (
	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/kv"
	"datapunk/sql/bind"
	"datapunk/sql/conceal"
	"datapunk/sql/readonly"
)

// onlyReads reports whether the session was opened as a read-only one (decision 112). Its dry runs may change their
// private store, but keep the setting, which refuses functions with other effects.
func (s *Session) onlyReads() bool {
	value, _ := s.vars.Lookup(readonly.Setting)
	return value == "on" && s.engine.dryRun == nil
}

// concealsSecrets reports whether the running statement may not read stored credentials. The server's own queries may.
func (s *Session) concealsSecrets() bool {
	value, _ := s.vars.Lookup(conceal.Setting)
	return value == "on" && s.calls.Origin().Kind != bind.FromSystem
}

// checkReadOnlyUtility refuses a utility statement in a read-only session, unless it is known to have no effect outside the
// session. The statements that it runs in turn are checked by themselves.
func (s *Session) checkReadOnlyUtility(sql string, node *pg.Node) error {
	if !s.onlyReads() {
		return nil
	}
	switch n := node.Node.(type) {
	case *pg.Node_VariableSetStmt, *pg.Node_VariableShowStmt, *pg.Node_ConstraintsSetStmt, *pg.Node_DiscardStmt, *pg.Node_UnlistenStmt,
		*pg.Node_PrepareStmt, *pg.Node_ExecuteStmt, *pg.Node_DeallocateStmt, *pg.Node_ExplainStmt, *pg.Node_CallStmt, *pg.Node_DoStmt,
		*pg.Node_DeclareCursorStmt, *pg.Node_FetchStmt, *pg.Node_ClosePortalStmt:
		return nil
	case *pg.Node_LockStmt:
		if kv.Mode(n.LockStmt.Mode) == kv.AccessShare {
			return nil
		}
	case *pg.Node_CopyStmt:
		if c := n.CopyStmt; !c.IsFrom && !c.IsProgram && c.Filename == "" {
			return nil
		}
	}
	return readonly.Refusal("execute " + s.tagOf(sql, node))
}
