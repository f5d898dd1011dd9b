package session

import (
	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/stmt"
)

// This file restricts the statements of functions. A non-volatile function may run only queries. A security-restricted
// operation may leave no session state that could later run with the caller's privileges.

// tagOf returns a statement's command tag, without a row count.
func (s *Session) tagOf(sql string, node *pg.Node) string {
	if tag := bind.ChangeTag(node); tag != "" {
		return tag
	}
	switch node.Node.(type) {
	case *pg.Node_SelectStmt:
		return "SELECT INTO"
	}
	if tag := stmt.UtilityTag(node); tag != "" {
		return tag
	}
	if b, err := (language{s}).Binder(sql); err == nil {
		if change, err := ddlbind.New(b).Bind(node); err == nil {
			return change.Tag()
		}
	}
	return "this command"
}

// lasting maps the tags of statements whose effects outlive the function to their names in errors.
var lasting = map[string]string{"CLOSE CURSOR ALL": "CLOSE", "PREPARE": "PREPARE", "DEALLOCATE": "DEALLOCATE", "DEALLOCATE ALL": "DEALLOCATE", "LISTEN": "LISTEN",
	"UNLISTEN": "UNLISTEN", "DISCARD ALL": "DISCARD", "DISCARD PLANS": "DISCARD", "DISCARD SEQUENCES": "DISCARD", "DISCARD TEMP": "DISCARD"}

// checkRestrictedOperation refuses such a statement within a security-restricted operation.
func (s *Session) checkRestrictedOperation(node *pg.Node) error {
	if s.acting != restricted {
		return nil
	}
	if name := lasting[stmt.UtilityTag(node)]; name != "" {
		return pgerr.Newf(pgerr.InsufficientPrivilege, "cannot execute %s within %s", name, restricted)
	}
	return nil
}
