package ext

import pg "github.com/pganalyze/pg_query_go/v6"

// UtilityHook lets an extension take over utility statements, as PostgreSQL's ProcessUtility_hook does.
type UtilityHook struct {
	// Wants is called for every utility statement except transaction control. The first extension that wants one gets it.
	Wants func(statement *pg.Node) bool
	// Run runs the statement in the current transaction and returns its tag. It may pass a changed copy to next, and then run SQL.
	Run func(s Session, statement *pg.Node, next func(*pg.Node) (tag string, err error)) (tag string, err error)
}
