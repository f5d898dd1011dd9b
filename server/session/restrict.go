package session

import (
	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/internal/pgerr"
	"datapunk/sql/bind"
	ddlbind "datapunk/sql/bind/ddl"
	"datapunk/sql/stmt"
)

// What a function may run depends on who asked for it: one that is not volatile runs queries alone, and what
// runs for somebody else leaves nothing behind that would run for him later.

// tagOf is the tag of a statement that gives no rows of its own accord.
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

// lasting are the statements whose effect outlives the function that runs them.
var lasting = map[string]string{"CLOSE CURSOR ALL": "CLOSE", "PREPARE": "PREPARE", "DEALLOCATE": "DEALLOCATE", "DEALLOCATE ALL": "DEALLOCATE", "LISTEN": "LISTEN",
	"UNLISTEN": "UNLISTEN", "DISCARD ALL": "DISCARD", "DISCARD PLANS": "DISCARD", "DISCARD SEQUENCES": "DISCARD", "DISCARD TEMP": "DISCARD"}

// unrestricted refuses such a statement in what runs for the owner of a table, say.
func (s *Session) unrestricted(node *pg.Node) error {
	if s.acting != restricted {
		return nil
	}
	if name := lasting[stmt.UtilityTag(node)]; name != "" {
		return pgerr.Newf(pgerr.InsufficientPrivilege, "cannot execute %s within %s", name, restricted)
	}
	return nil
}
